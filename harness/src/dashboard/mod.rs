//! The web pages of `splitbrain serve`: a dashboard for the run store.
//!
//! Pages are rendered on demand, each on its own thread. Files are never served directly, because
//! the programs under test can write to the store.

mod live_index;
mod reports;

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

/// A status code, a complete page, and the navigation bar to add to it.
type Page = (StatusCode, String, Navigation);

/// Returns the routes of the dashboard for the store at the canonical path `root`.
pub(crate) fn routes(root: PathBuf) -> Result<Router, IndexError> {
    Ok(Router::new()
        .route("/", get(handle_request))
        .route("/{*path}", get(handle_request))
        .with_state(LiveIndex::start(root)?))
}

async fn handle_request(
    State(index): State<Arc<LiveIndex>>,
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
    let render = move || match path {
        Some(path) => reports::render(&index.root, &path),
        None => render_dashboard(&index, query),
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
    (status, Html(navigation.add_to(&page))).into_response()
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
