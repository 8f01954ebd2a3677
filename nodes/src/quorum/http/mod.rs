//! The HTTP replica and client programs. This is the only part of the crate that uses the network,
//! environment variables and tokio.
//!
//! - `environment`: the addresses of a program and its peers.
//! - `api`: URL paths and responses.
//! - `http_client`: HTTP requests with a timeout.
//! - `server`: connects a replica to its peers, its clients and its storage.
//! - `client`: a client that makes two PUTs and two GETs, and writes the results to a file.

mod api;
mod client;
mod environment;
mod http_client;
mod server;

use std::io;

pub use client::{ClientError, RESULT_FILE};
pub use environment::EnvironmentError;
pub use server::STORAGE_FILE;

use super::UnknownBugError;
use super::bugs::find_bug;
use environment::Environment;

/// An error from running the replica or the client.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// The requested bug does not exist.
    #[error(transparent)]
    UnknownBug(#[from] UnknownBugError),
    /// The environment variables are missing or invalid.
    #[error(transparent)]
    Environment(#[from] EnvironmentError),
    /// A step of the client failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The replica cannot listen on its port.
    #[error("cannot listen on 127.0.0.1:{port}: {error}")]
    Listen {
        /// The port.
        port: u16,
        /// The underlying I/O error.
        error: io::Error,
    },
    /// Another replica is using the storage directory.
    #[error("another replica is using this directory. Start each replica in its own directory")]
    StorageInUse,
    /// A storage or socket operation failed.
    #[error("I/O error: {0}")]
    Io(#[from] io::Error),
}

/// Runs a replica until it receives `SIGTERM` or `SIGINT`. The replica is configured by environment
/// variables and stores its data in the working directory.
///
/// # Errors
///
/// Fails if `bug` is unknown, the environment variables are invalid, the port cannot be bound, or
/// storage fails.
pub fn run_replica(bug: Option<&str>) -> Result<(), HttpError> {
    // An unknown bug is reported even if the environment is not set up.
    if let Some(name) = bug {
        find_bug(name)?;
    }

    let environment = Environment::from_vars(std::env::vars_os())?;
    let directory = std::env::current_dir()?;
    build_runtime()?.block_on(server::run(&environment, &directory, bug))
}

/// Runs the client. It writes `k1=alpha` through peer0 and `k2=beta` through peer1, reads both keys
/// from peer2, and saves the values to [`RESULT_FILE`] in the working directory.
///
/// # Errors
///
/// Fails if a peer is not configured in the environment, or if a step fails.
pub fn run_client() -> Result<(), HttpError> {
    let environment = Environment::from_vars(std::env::vars_os())?;
    let directory = std::env::current_dir()?;
    build_runtime()?.block_on(client::run(&environment, &directory))?;
    Ok(())
}

fn build_runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}
