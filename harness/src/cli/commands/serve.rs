//! `splitbrain serve`: serves the dashboard.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use clap::Args;
use results::Exit;
use tokio::net::TcpListener;

use crate::cli::FatalError;
use crate::cli::output::Output;
use crate::dashboard::{self, Token};
use crate::program::Settings;
use crate::run::store::DEFAULT_STORE_DIR;
use crate::workers::build_runtime;

/// Arguments of `splitbrain serve`.
#[derive(Debug, Args)]
pub(crate) struct ServeArgs {
    /// Results directory.
    #[arg(default_value = DEFAULT_STORE_DIR)]
    dir: PathBuf,

    /// Port to listen on, or 0 for any free port.
    #[arg(short, long, default_value_t = 8080)]
    port: u16,

    /// Address to listen on. Others who can reach it still need the printed URL.
    #[arg(short = 'b', long, default_value = "127.0.0.1")]
    host: String,
}

/// Prints the URL, then serves the store until the process is terminated.
pub(crate) fn run(
    args: &ServeArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let dir_error = |error: &dyn std::fmt::Display| {
        FatalError::new(Exit::NoInput, format!("{}: {error}", args.dir.display()))
    };
    let root = match args.dir.canonicalize() {
        // The first result will create it.
        Err(error)
            if error.kind() == ErrorKind::NotFound && args.dir == Path::new(DEFAULT_STORE_DIR) =>
        {
            std::env::current_dir()?.join(DEFAULT_STORE_DIR)
        }
        result => result.map_err(|error| dir_error(&error))?,
    };
    let token = Token::generate()?;
    let front_page = token.front_page();
    let routes = dashboard::routes(root, token, settings).map_err(|error| dir_error(&error))?;

    let ServeArgs { host, port, .. } = args;
    let bind_error = |error| {
        let message = format!(
            "cannot listen on port {port} of {host}: {error}. Use --port 0 for any free port."
        );
        FatalError::new(Exit::Io, message)
    };
    build_runtime()?.block_on(async {
        let listener = TcpListener::bind((host.as_str(), *port))
            .await
            .map_err(bind_error)?;
        output.print(&format!("http://{}{front_page}\n", listener.local_addr()?))?;
        axum::serve(listener, routes).await?;
        Ok(Exit::Valid)
    })
}
