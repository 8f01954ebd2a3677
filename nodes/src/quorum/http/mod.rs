//! Replicas and their client as processes that speak HTTP: the only part of this crate that uses
//! the network, the environment and tokio.
//!
//! - `environment`: the addresses of a program and its peers.
//! - `api`: paths and responses.
//! - `caller`: HTTP requests with a timeout.
//! - `server`: connects a replica to its peers, its clients and its storage.
//! - `client`: two PUTs, two GETs and a file.

mod api;
mod caller;
mod client;
mod environment;
mod server;

use std::io;

pub use client::{ClientError, RESULT};
pub use environment::EnvironmentError;
pub use server::STORAGE;

use super::UnknownBug;
use super::zoo::flaw_named;
use environment::Environment;

/// Why a program of the store failed.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// There is no such bug.
    #[error(transparent)]
    Unknown(#[from] UnknownBug),
    /// The environment variables are not usable.
    #[error(transparent)]
    Environment(#[from] EnvironmentError),
    /// A step of the client failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The replica cannot listen on its port.
    #[error("cannot listen on 127.0.0.1:{port}: {why}")]
    Port {
        /// The port.
        port: u16,
        /// The system's error.
        why: io::Error,
    },
    /// Another process uses this storage.
    #[error("another replica is using this directory. Start each replica in its own directory")]
    InUse,
    /// Storage or sockets failed.
    #[error("I/O error: {0}")]
    Io(#[from] io::Error),
}

/// Runs a replica by its environment variables, with its storage in the working directory, until
/// SIGTERM or SIGINT.
///
/// # Errors
/// When there is no such bug, the variables are not usable, or the port or the storage fails.
pub fn run_replica(bug: Option<&str>) -> Result<(), HttpError> {
    // An unknown bug is reported even if the environment is not set up.
    bug.map(flaw_named).transpose()?;
    let environment = Environment::of(std::env::vars_os())?;
    let directory = std::env::current_dir()?;
    runtime()?.block_on(server::run(&environment, &directory, bug))
}

/// Runs the client: PUT k1=alpha by peer0 and k2=beta by peer1, GET both from peer2, and write the
/// values to [`RESULT`] in the working directory.
///
/// # Errors
/// When the environment does not name the peers, or a step fails.
pub fn run_client() -> Result<(), HttpError> {
    let environment = Environment::of(std::env::vars_os())?;
    let directory = std::env::current_dir()?;
    Ok(runtime()?.block_on(client::run(&environment, &directory))?)
}

fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}
