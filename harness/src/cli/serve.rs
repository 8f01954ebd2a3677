//! `splitbrain serve`: the store in a browser, on the loopback address.
//!
//! Pages are made on request. No file is served as it is: programs write into the store.

use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

use axum::Router;
use axum::extract::{self, RawQuery, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use clap::Args;
use results::Exit;
use results::campaign::{CampaignDir, RECORDS};
use results::outcome::Outcome;
use results::render::{Links, store_page};
use results::run_dir::{Hold, PLAN, REPORT};
use results::store::{self, Filter};

use super::Failure;
use super::output::Output;
use super::store::RUNS;
use crate::report::page;

/// Number of runs, and of campaigns and gradings, on the first page.
const LISTED: u32 = 100;
/// After this time a page about something that is under way is loaded again.
const REFRESH_S: &str = "2";

/// `splitbrain serve`.
#[derive(Debug, Args)]
pub(crate) struct ServeArgs {
    /// Results directory.
    #[arg(default_value = RUNS)]
    dir: PathBuf,

    /// Port to listen on, or 0 for any free port.
    #[arg(long, default_value_t = 8080)]
    port: u16,
}

pub(super) fn run(args: &ServeArgs, output: &Output) -> Result<Exit, Failure> {
    let missing = |error| Failure::new(Exit::NoInput, format!("{}: {error}", args.dir.display()));
    let root = args.dir.canonicalize().map_err(missing)?;
    let routes = Router::new()
        .route("/", get(answer))
        .route("/{*path}", get(answer))
        .with_state(root);
    super::runtime()?.block_on(async {
        let taken = |error| {
            Failure::new(
                Exit::Io,
                format!(
                    "cannot listen on port {}: {error}. Use --port 0 for any free port.",
                    args.port
                ),
            )
        };
        let listener = tokio::net::TcpListener::bind((Ipv4Addr::LOCALHOST, args.port))
            .await
            .map_err(taken)?;
        output.print(&format!("http://{}/\n", listener.local_addr()?))?;
        axum::serve(listener, routes).await?;
        Ok(Exit::Valid)
    })
}

async fn answer(
    State(root): State<PathBuf>,
    path: Option<extract::Path<String>>,
    RawQuery(verdict): RawQuery,
    headers: HeaderMap,
) -> Response {
    // A page elsewhere could point a name of its own at this address.
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok()?.split(':').next());
    if !matches!(host, Some("127.0.0.1" | "localhost")) {
        return StatusCode::FORBIDDEN.into_response();
    }
    match path.map_or_else(|| index(&root, verdict), |path| result(&root, &path)) {
        Some((page, true)) => ([(header::REFRESH, REFRESH_S)], Html(page)).into_response(),
        Some((page, false)) => Html(page).into_response(),
        None => (
            StatusCode::NOT_FOUND,
            "No result found. The run may still be in progress.\n",
        )
            .into_response(),
    }
}

/// The first page, and whether anything is under way.
fn index(root: &Path, verdict: Option<String>) -> Option<(String, bool)> {
    let (runs, count) = store::list(
        root,
        &Filter {
            verdict,
            limit: LISTED,
            ..Filter::default()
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
        .filter(|dir| dir.join(RECORDS).exists() || dir.join(REPORT).exists());
    let dirs = named.chain(store::entries(root).into_iter().map(|entry| entry.path));
    let groups = dirs
        .filter(|dir| !dir.join(PLAN).exists())
        .take(LISTED as usize)
        .map(|dir| {
            let path = dir
                .strip_prefix(root)
                .ok()
                .filter(|_| dir != root)
                .unwrap_or(Path::new("."));
            (
                path.display().to_string(),
                Hold::is_taken(&dir).then(|| progress(&dir)),
            )
        });
    let groups: Vec<_> = groups.collect();
    Some((
        store_page(&groups, &runs, count),
        groups.iter().any(|(_, progress)| progress.is_some()),
    ))
}

/// How many runs of a campaign or submissions of a class are done, and how many there are.
fn progress(dir: &Path) -> [usize; 2] {
    if let Ok(records) = CampaignDir(dir).read() {
        let cells = records.manifest.cells.iter().enumerate();
        let own = cells.map(|(at, cell)| {
            (0..cell.planned)
                .filter(|run| records.manifest.shard.has(at, *run))
                .count()
        });
        return [records.runs.len(), own.sum()];
    }
    let submissions = dir
        .join(results::outcome::SUBMISSIONS)
        .read_dir()
        .into_iter()
        .flatten()
        .flatten();
    let [done, all] = submissions.fold([0, 0], |[done, all], one| {
        [
            done + usize::from(one.path().join(REPORT).exists()),
            all + 1,
        ]
    });
    [done, all.max(1)]
}

fn result(root: &Path, path: &str) -> Option<(String, bool)> {
    let dir = root
        .join(path.strip_suffix(REPORT)?)
        .canonicalize()
        .ok()
        .filter(|dir| dir.starts_with(root))?;
    Some((
        page(&Outcome::open(&dir).ok()?, &Links::default()).ok()?,
        Hold::is_taken(&dir),
    ))
}
