//! The web pages of `splitbrain serve`: a dashboard for the run store.
//!
//! Pages are rendered on demand, each on its own thread. Files are never served directly, because
//! the programs under test can write to the store.

mod live_index;
mod reports;
mod token;

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use axum::Router;
use axum::extract::rejection::QueryRejection;
use axum::extract::{self, Query, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::get;
use results::render::{Dashboard, DashboardQuery, HtmlPage, Navigation};
use results::store::{Index, IndexError};

use crate::program::Settings;
use live_index::LiveIndex;
pub(crate) use token::Token;

/// The response to a request without the token.
const REFUSAL: &str =
    "The token is missing or wrong. Open the URL that `splitbrain serve` printed.\n";

/// The response to an authorized request.
struct Page {
    status: StatusCode,
    html: HtmlPage,
    navigation: Navigation,
}

impl Page {
    /// Creates a page that only shows a message.
    fn notice(status: StatusCode, title: &str, text: &str) -> Self {
        Self {
            status,
            html: HtmlPage::notice(title, text),
            navigation: Navigation::default(),
        }
    }
}

/// Returns an entry of the navigation bar.
fn link(label: &str, url: &str) -> (String, String) {
    (label.to_owned(), url.to_owned())
}

/// Returns the routes of the dashboard for the store at the canonical path `root`.
pub(crate) fn routes(
    root: PathBuf,
    token: Token,
    settings: &Settings,
) -> Result<Router, IndexError> {
    Ok(Router::new()
        .route("/", get(handle_request))
        .route("/{*path}", get(handle_request))
        .with_state((LiveIndex::start(root)?, token, settings.clone())))
}

async fn handle_request(
    State((index, token, settings)): State<(Arc<LiveIndex>, Token, Settings)>,
    path: Option<extract::Path<String>>,
    query: Result<Query<DashboardQuery>, QueryRejection>,
    headers: HeaderMap,
) -> Response {
    if !is_addressed_directly(&headers) {
        return StatusCode::FORBIDDEN.into_response();
    }
    let full_path = path.map(|path| path.0).unwrap_or_default();
    let Some(path) = token.strip_from(&full_path) else {
        return (StatusCode::FORBIDDEN, REFUSAL).into_response();
    };

    // The relative links of the front page need its final slash.
    let front_page = token.front_page();
    if !full_path.contains('/') {
        return Redirect::to(&front_page).into_response();
    }

    let path = path.to_owned();
    let render = move || match query {
        Ok(query) if path.is_empty() => render_dashboard(&index, &query),
        Ok(query) => reports::render(&index, &path, &query, &settings),
        Err(_) => Page::notice(
            StatusCode::BAD_REQUEST,
            "This address is not valid",
            "The part after the question mark has a mistake. Remove it, or follow a link above.",
        ),
    };
    let mut page = match tokio::task::spawn_blocking(render).await {
        Ok(page) => page,
        Err(error) => internal_error(&error),
    };

    if page.navigation.related.is_empty() {
        page.navigation.related = vec![
            link("Runs", "?view=runs"),
            link("Campaigns and classes", "?view=results"),
        ];
    }
    let html = page
        .html
        .render_with_navigation(&page.navigation, &front_page);
    (page.status, Html(html)).into_response()
}

/// Returns whether the `Host` header is an address or `localhost`. Any other name may be a DNS
/// rebinding attack.
fn is_addressed_directly(headers: &HeaderMap) -> bool {
    let host = headers
        .get(header::HOST)
        .map(|value| Authority::try_from(value.as_bytes()));
    let Some(Ok(authority)) = host else {
        return false;
    };
    let name = authority.host().trim_matches(['[', ']']);
    name == "localhost" || name.parse::<IpAddr>().is_ok()
}

fn internal_error(error: &dyn std::fmt::Display) -> Page {
    Page::notice(
        StatusCode::INTERNAL_SERVER_ERROR,
        "This page cannot be shown",
        &error.to_string(),
    )
}

fn render_dashboard(live: &Arc<LiveIndex>, query: &DashboardQuery) -> Page {
    let is_current = live.refresh();
    let dashboard = match load_dashboard(&live.index, query, is_current) {
        Ok(dashboard) => dashboard,
        Err(error) => return internal_error(&error),
    };

    Page {
        status: StatusCode::OK,
        html: dashboard.to_page(),
        navigation: Navigation {
            is_live: true,
            ..Navigation::default()
        },
    }
}

/// Queries the index. If that fails, rebuilds the index and tries once more.
fn load_dashboard(
    index: &Index,
    query: &DashboardQuery,
    is_current: bool,
) -> Result<Dashboard, IndexError> {
    let load = || {
        Ok(Dashboard {
            query: query.clone(),
            runs: index.runs(&query.to_filter())?,
            batches: index.batches()?,
            names: index.names()?,
            is_indexing: !is_current,
        })
    };
    if let Ok(dashboard) = load() {
        return Ok(dashboard);
    }

    index.rebuild()?;
    load()
}
