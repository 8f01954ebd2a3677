//! The thread switches that were forced.

use crate::document::{SwitchEvidence, ThreadKind, ThreadSwitch};
use crate::render::blocks::{Block, Log, LogKind};

pub(super) fn block(switches: &SwitchEvidence) -> Option<Block> {
    let SwitchEvidence { total, shown } = switches;
    let title = if shown.len() == *total {
        "Thread switches forced to simulate a busy machine".to_owned()
    } else {
        format!(
            "{} of {total} thread switches forced to simulate a busy machine (`splitbrain \
             shrink` finds those that matter)",
            shown.len()
        )
    };
    let lines = shown.iter().flat_map(describe_switch).collect();
    Log::block(LogKind::Facts, title, lines)
}

fn describe_switch(switch: &ThreadSwitch) -> Vec<String> {
    let ThreadSwitch { node, place, .. } = switch;
    let kind = match switch.kind {
        ThreadKind::Thread => "thread",
        ThreadKind::Goroutine => "goroutine",
    };
    let action = match switch.duration / 1_000 {
        0 => "was preempted".to_owned(),
        microseconds @ ..1_000 => format!("stalled for {microseconds} µs"),
        microseconds => format!("stalled for {} ms", microseconds / 1_000),
    };

    let time_s = switch.time as f64 / 1e9;
    let mut lines = vec![format!(
        "{time_s:.6} s, {node}: a {kind} {action} at {place}"
    )];
    for (ordinal, places) in ["second", "third"].iter().zip(&switch.meanwhile) {
        let places = join_places(places);
        lines.push(format!("  meanwhile a {ordinal} {kind} ran {places}"));
    }
    lines
}

/// Joins places, and names a file only once for consecutive lines.
fn join_places(places: &[String]) -> String {
    let mut words = Vec::new();
    let mut previous_file = None;
    for place in places {
        let parts = place.rsplit_once(':');
        match parts {
            Some((file, line)) if previous_file == Some(file) => words.push(line),
            _ => words.push(place),
        }
        previous_file = parts.map(|(file, _)| file);
    }
    words.join(", ")
}
