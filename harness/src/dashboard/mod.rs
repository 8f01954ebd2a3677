//! The web pages of `splitbrain serve`: a dashboard for the run store.
//!
//! Pages are rendered on demand, each on its own thread. Files are never served directly, because
//! the programs under test can write to the store.

mod live_index;
mod reports;
mod token;

use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::extract::{self, Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use results::render::{Dashboard, DashboardQuery, Navigation, notice_page};
use results::store::IndexError;

use live_index::LiveIndex;
pub(crate) use token::Token;

/// The response to a request without the token.
const REFUSAL: &str =
    "The token is missing or wrong. Open the URL that `splitbrain serve` printed.\n";

/// A status code, a complete page, and the navigation bar to add to it.
type Page = (StatusCode, String, Navigation);

/// Returns the routes of the dashboard for the store at the canonical path `root`.
pub(crate) fn routes(root: PathBuf, token: Token) -> Result<Router, IndexError> {
    Ok(Router::new()
        .route("/", get(handle_request))
        .route("/{*path}", get(handle_request))
        .with_state((LiveIndex::start(root)?, token)))
}

async fn handle_request(
    State((index, token)): State<(Arc<LiveIndex>, Token)>,
    path: Option<extract::Path<String>>,
    Query(query): Query<DashboardQuery>,
    headers: HeaderMap,
) -> Response {
    // Checking the `Host` header prevents DNS rebinding attacks.
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok()?.split(':').next());
    if !matches!(host, Some("127.0.0.1" | "localhost")) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let Some(path) = path.as_ref().and_then(|path| token.strip_from(path)) else {
        return (StatusCode::FORBIDDEN, REFUSAL).into_response();
    };

    let path = path.to_owned();
    let render = move || match path.as_str() {
        "" => render_dashboard(&index, query),
        path => reports::render(&index.root, path),
    };
    let page = tokio::task::spawn_blocking(render).await;
    let (status, page, mut navigation) = page.unwrap_or_else(|error| internal_error(&error));
    let views = [
        ("Runs", "/?view=runs"),
        ("Campaigns and classes", "/?view=results"),
    ];
    if navigation.related.is_empty() {
        navigation.related = views
            .map(|(label, url)| (label.to_owned(), url.to_owned()))
            .into();
    }
    let page = token.add_to_links(&navigation.add_to(&page));
    (status, Html(page)).into_response()
}

fn internal_error(error: &dyn std::fmt::Display) -> Page {
    let page = notice_page("This page cannot be shown", &error.to_string());
    (
        StatusCode::INTERNAL_SERVER_ERROR,
        page,
        Navigation::default(),
    )
}

fn render_dashboard(live: &Arc<LiveIndex>, query: DashboardQuery) -> Page {
    let (is_current, index) = (live.refresh(), &live.index);
    let load = || {
        Ok((
            index.runs(&query.to_filter())?,
            index.batches()?,
            index.names()?,
        ))
    };
    let (runs, batches, names) =
        match load().or_else(|_: IndexError| index.rebuild().and_then(|()| load())) {
            Ok(loaded) => loaded,
            Err(error) => return internal_error(&error),
        };
    let navigation = Navigation {
        is_live: !is_current || batches.iter().any(|batch| batch.progress.is_some()),
        ..Navigation::default()
    };
    let dashboard = Dashboard {
        query,
        runs,
        batches,
        names,
        is_indexing: !is_current,
    };
    (StatusCode::OK, dashboard.render(), navigation)
}
