//! The skeleton of a page, and the navigation bar of `splitbrain serve`.

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::layout::{render_code_spans, running_headline};
use crate::quote::escape_control;

const STYLE: &str = include_str!("page.css");
/// Blocks all external resources, even if program output manages to inject markup. An export
/// recognizes an earlier page by the end of this text.
const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; \
    script-src 'unsafe-inline'; img-src data:; connect-src 'self'; form-action 'self'";

/// The title and the contents of a page.
#[derive(Debug)]
pub struct HtmlPage {
    title: String,
    body: Markup,
}

impl HtmlPage {
    pub(super) fn new(title: impl Into<String>, body: Markup) -> Self {
        Self {
            title: title.into(),
            body,
        }
    }

    /// Creates a page that explains why a result cannot be shown.
    #[must_use]
    pub fn notice(title: &str, text: &str) -> Self {
        let body = html! { div.text { h1 { (title) } p { (render_code_spans(text)) } } };
        Self::new(title, body)
    }

    /// Creates the page of a run or a grade that has no result yet.
    #[must_use]
    pub fn running() -> Self {
        let headline = running_headline(&[], "The result will appear here.");
        Self::new("Running", html! { div.text { (headline) } })
    }

    /// Renders the complete document, as it is saved to a file.
    #[must_use]
    pub fn render(&self) -> String {
        self.render_below(&html! {})
    }

    /// Renders the complete document for a server, whose front page has the URL `front_page`.
    #[must_use]
    pub fn render_with_navigation(&self, navigation: &Navigation, front_page: &str) -> String {
        let version = blake3::hash(self.body.0.as_bytes()).to_hex();
        self.render_below(&navigation.render(front_page, &version))
    }

    fn render_below(&self, bar: &Markup) -> String {
        let document = html! {
            (DOCTYPE)
            html lang="en" {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                    link rel="icon" href="data:,";
                    title { (self.title) }
                    style { (PreEscaped(STYLE)) }
                }
                body { (bar) main { (self.body) } }
            }
        };
        document.into_string()
    }
}

/// The bar that `splitbrain serve` shows at the top of a page. Saved reports have none, because
/// they are often sent to someone on their own. All URLs are relative to the front page.
#[derive(Debug, Clone, Default)]
pub struct Navigation {
    /// The label and the URL of each enclosing page, outermost first.
    pub trail: Vec<(String, String)>,
    /// The label and the URL of related pages.
    pub related: Vec<(String, String)>,
    /// Whether the page may change, so that it should keep itself current.
    pub is_live: bool,
}

impl Navigation {
    /// Renders the bar of a page. `version` changes with the contents of the page.
    fn render(&self, front_page: &str, version: &str) -> Markup {
        html! {
            nav.bar aria-label="Site" data-live=[self.is_live.then_some(version)] {
                span.trail {
                    a href=(front_page) { b { "Splitbrain" } }
                    (navigation_links(&self.trail, front_page))
                }
                span { (navigation_links(&self.related, front_page)) }
            }
            @if self.is_live { script { (PreEscaped(include_str!("script/live.js"))) } }
        }
    }
}

/// Renders a link for each label and URL.
fn navigation_links(links: &[(String, String)], front_page: &str) -> Markup {
    html! {
        @for (label, url) in links {
            a href={ (front_page) (url) } { (escape_control(label)) }
        }
    }
}
