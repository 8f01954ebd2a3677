//! `splitbrain serve`: a web UI for the run store, on the loopback address.
//!
//! Pages are rendered on demand. Files are never served directly, because the programs under test
//! can write to the store.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use axum::Router;
use axum::extract::{self, RawQuery, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use clap::Args;
use results::Exit;
use results::campaign::{CampaignDir, RECORDS_FILE};
use results::outcome::CommandOutcome;
use results::render::{LinkBase, store_page};
use results::run_dir::{DirLock, PLAN_FILE, REPORT_FILE};
use results::store::{self, RunFilter};

use crate::cli::CliError;
use crate::cli::output::Output;
use crate::cli::store::DEFAULT_STORE_DIR;
use crate::run::report::render_html;

/// Maximum number of runs on the index page. The list of campaign and `grade` results is limited to
/// the same number.
const MAX_INDEX_ENTRIES: u32 = 100;
/// Auto-refresh interval of pages whose results are still in progress, in seconds.
const REFRESH_INTERVAL_S: &str = "2";

/// Arguments of `splitbrain serve`.
#[derive(Debug, Args)]
pub(crate) struct ServeArgs {
    /// Results directory.
    #[arg(default_value = DEFAULT_STORE_DIR)]
    dir: PathBuf,

    /// Port to listen on, or 0 for any free port.
    #[arg(long, default_value_t = 8080)]
    port: u16,
}

/// Prints the URL, then serves the store until the process is terminated.
pub(crate) fn run(args: &ServeArgs, output: &Output) -> Result<Exit, CliError> {
    let dir_error =
        |error| CliError::new(Exit::NoInput, format!("{}: {error}", args.dir.display()));
    let root = args.dir.canonicalize().map_err(dir_error)?;
    let routes = Router::new()
        .route("/", get(handle_request))
        .route("/{*path}", get(handle_request))
        .with_state(root);
    crate::cli::build_runtime()?.block_on(async {
        let bind_error = |error| {
            CliError::new(
                Exit::Io,
                format!(
                    "cannot listen on port {}: {error}. Use --port 0 for any free port.",
                    args.port
                ),
            )
        };
        let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, args.port))
            .await
            .map_err(bind_error)?;
        output.print(&format!("http://{}/\n", listener.local_addr()?))?;
        axum::serve(listener, routes).await?;
        Ok(Exit::Valid)
    })
}

async fn handle_request(
    State(root): State<PathBuf>,
    path: Option<extract::Path<String>>,
    RawQuery(verdict): RawQuery,
    headers: HeaderMap,
) -> Response {
    // Checking the `Host` header prevents DNS rebinding attacks.
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok()?.split(':').next());
    if !matches!(host, Some("127.0.0.1" | "localhost")) {
        return StatusCode::FORBIDDEN.into_response();
    }
    match path.map_or_else(
        || render_index(&root, verdict),
        |path| render_report(&root, &path),
    ) {
        Some((page, true)) => ([(header::REFRESH, REFRESH_INTERVAL_S)], Html(page)).into_response(),
        Some((page, false)) => Html(page).into_response(),
        None => (
            StatusCode::NOT_FOUND,
            "No result found. The run may still be in progress.\n",
        )
            .into_response(),
    }
}

/// Renders the index page, optionally only for runs with the given verdict. Returns the HTML and
/// whether any campaign or `grade` command is still in progress.
fn render_index(root: &Path, verdict: Option<String>) -> Option<(String, bool)> {
    let (runs, count) = store::list_runs(
        root,
        &RunFilter {
            verdict,
            limit: MAX_INDEX_ENTRIES,
            ..RunFilter::default()
        },
    )
    .ok()?;
    let named = root
        .read_dir()
        .ok()?
        .flatten()
        .map(|entry| entry.path())
        .filter(|dir| !dir.is_symlink());
    let named = named
        .chain([root.to_owned()])
        .filter(|dir| dir.join(RECORDS_FILE).exists() || dir.join(REPORT_FILE).exists());
    let dirs = named.chain(
        store::list_entries(root)
            .into_iter()
            .map(|entry| entry.path),
    );
    let groups = dirs
        .filter(|dir| !dir.join(PLAN_FILE).exists())
        .take(MAX_INDEX_ENTRIES as usize)
        .map(|dir| {
            let path = dir
                .strip_prefix(root)
                .ok()
                .filter(|_| dir != root)
                .unwrap_or(Path::new("."));
            (
                path.display().to_string(),
                DirLock::is_locked(&dir).then(|| progress(&dir)),
            )
        });
    let groups: Vec<_> = groups.collect();
    Some((
        store_page(&groups, &runs, count),
        groups.iter().any(|(_, progress)| progress.is_some()),
    ))
}

/// Returns `[completed, total]` for the runs of a campaign or the submissions of `grade --all`.
fn progress(dir: &Path) -> [usize; 2] {
    if let Ok(records) = CampaignDir(dir).read() {
        let cells = records.manifest.cells.iter().enumerate();
        let shard_counts = cells.map(|(index, cell)| {
            (0..cell.planned)
                .filter(|run| records.manifest.shard.contains(index, *run))
                .count()
        });
        return [records.runs.len(), shard_counts.sum()];
    }
    let submissions = dir
        .join(results::outcome::SUBMISSIONS_DIR)
        .read_dir()
        .into_iter()
        .flatten()
        .flatten();
    let [done, all] = submissions.fold([0, 0], |[done, all], entry| {
        [
            done + usize::from(entry.path().join(REPORT_FILE).exists()),
            all + 1,
        ]
    });
    [done, all.max(1)]
}

/// Renders the report at `path`, which must be inside `root`. Returns the HTML and whether the
/// result is still in progress.
fn render_report(root: &Path, path: &str) -> Option<(String, bool)> {
    let dir = root
        .join(path.strip_suffix(REPORT_FILE)?)
        .canonicalize()
        .ok()
        .filter(|dir| dir.starts_with(root))?;
    Some((
        render_html(&CommandOutcome::open(&dir).ok()?, &LinkBase::default()).ok()?,
        DirLock::is_locked(&dir),
    ))
}
