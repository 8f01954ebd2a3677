//! The elements that the script fills, and the script.

use maud::{Markup, PreEscaped, html};

use super::data::packed;
use crate::trace::Trace;

const STYLE: &str = include_str!("viewer.css");
const SCRIPT: &str = concat!(
    include_str!("script/dom.js"),
    include_str!("script/model.js"),
    include_str!("script/rows.js"),
    include_str!("script/diagram.js"),
    include_str!("script/bars.js"),
    include_str!("script/strip.js"),
    include_str!("script/panel.js"),
    include_str!("script/main.js"),
);
const KEYS: &str = "Keys: arrows step, Enter unfolds, n next anomaly, a all messages, o operations, \
                    / find. In the strip, drag to zoom, or press + and −.";

/// The viewer of a trace.
pub(super) fn viewer(trace: &Trace) -> Markup {
    html! {
        style { (PreEscaped(STYLE)) }
        noscript { p.text { "Messages and operations are shown by a script, which is off." } }
        div #viewer hidden {
            div #time {
                div #strip tabindex="0" role="slider" aria-label="Time in the run" {}
                button #whole hidden { "Whole run" }
            }
            div.split {
                div #stage {
                    div #tools {
                        div #views role="group" aria-label="View" {
                            button #folded { "What is wrong" }
                            button #all { "All messages" }
                            button #ops { "Operations" }
                        }
                        input #find type="search" placeholder="Find a value" aria-label="Find";
                        select #party aria-label="Participant" {}
                        select #kind aria-label="Type of message" {}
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
                    section #nearby {}
                    section #log {}
                    section.soft {
                        @if trace.left_out > 0 {
                            p { (trace.left_out) " messages far from the evidence are left out." }
                        }
                        p { (KEYS) }
                    }
                }
            }
        }
        script #data type="application/octet-stream" { (PreEscaped(packed(trace))) }
        script type="module" { (PreEscaped(SCRIPT)) }
    }
}
