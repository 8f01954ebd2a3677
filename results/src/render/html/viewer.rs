//! The interactive trace viewer: its HTML skeleton and the script that fills it in.

use checker::formatting::pluralize;
use maud::{Markup, PreEscaped, html};

use super::data::encode_trace;
use crate::trace::Trace;

const STYLE: &str = include_str!("viewer.css");
const SCRIPT: &str = concat!(
    include_str!("script/dom.js"),
    include_str!("script/search.js"),
    include_str!("script/model.js"),
    include_str!("script/rows.js"),
    include_str!("script/diagram.js"),
    include_str!("script/bars.js"),
    include_str!("script/strip.js"),
    include_str!("script/panel.js"),
    include_str!("script/main.js"),
);

/// Describes the keys for the views that `trace` has.
fn keyboard_help(trace: &Trace) -> String {
    let has_messages = !trace.events.is_empty();
    let keys = [
        (true, "arrow keys to move"),
        (has_messages, "Enter to expand"),
        (trace.anomalies.len() > 1, "n for the next anomaly"),
        (has_messages, "a for all messages"),
        (has_messages && !trace.ops.is_empty(), "o for operations"),
        (has_messages, "/ to search"),
    ];
    let keys = Vec::from_iter(keys.iter().filter_map(|(has, key)| has.then_some(*key)));
    let mut text = format!("Keyboard: {}.", keys.join(", "));
    if has_messages {
        text += " To zoom the timeline, drag across it or press + and −.";
    }
    text
}

/// Renders the viewer, with its styles, script and encoded trace inlined.
pub(super) fn render_viewer(trace: &Trace) -> Markup {
    html! {
        style { (PreEscaped(STYLE)) }
        noscript { p.text { "Enable JavaScript to view messages and operations." } }
        div #viewer hidden {
            div #time {
                div #strip tabindex="0" role="slider" aria-label="Timeline" {}
                button #whole hidden { "Reset zoom" }
            }
            div.split {
                div #stage {
                    div #tools {
                        div #views role="group" aria-label="View" {
                            button #folded { "Evidence" }
                            button #all { "All messages" }
                            button #ops { "Operations" }
                        }
                        input #find type="search" placeholder="Search" aria-label="Search";
                        select #party aria-label="Participant" {}
                        select #kind aria-label="Message type" {}
                        select #key aria-label="Key" {}
                        span #count.soft role="status" {}
                    }
                    div #diagram tabindex="0" role="listbox" aria-label="Messages" {}
                    div #history {
                        p #legend.soft {}
                        div #bars tabindex="0" role="listbox" aria-label="Operations" {}
                    }
                }
                div #panel.side {
                    section #findings {}
                    section #detail {}
                    section #log {}
                    section #nearby {}
                    section.soft {
                        @if trace.omitted_messages > 0 {
                            @let omitted = pluralize(trace.omitted_messages, "message");
                            p { "This report omits " (omitted) " to limit its size." }
                        }
                        p { (keyboard_help(trace)) }
                    }
                }
            }
        }
        script #data type="application/octet-stream" { (PreEscaped(encode_trace(trace))) }
        script type="module" { (PreEscaped(SCRIPT)) }
    }
}
