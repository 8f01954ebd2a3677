//! Renders the faults that came before the failure of a server.

use checker::formatting::{format_seconds, pluralize};

use super::list::render_list;
use super::style::Style;
use super::text::format_paragraph;
use crate::document::{FaultHistory, PastFault};

/// Renders at most `limit` faults, and what reruns have shown about them.
pub(super) fn render_faults(history: &FaultHistory, limit: usize, style: Style) -> String {
    let shown = select(history, limit);
    let mut rows = Vec::new();
    for fault in &shown {
        let mut text = fault.text.clone();
        for effect in &fault.effects {
            text += &format!(". {effect}");
        }
        let end = fault.end.map(format_seconds).unwrap_or_default();
        rows.push(vec![format_seconds(fault.time), end, text]);
    }

    let mut notes = Vec::new();
    if shown.len() < history.total {
        let omitted = pluralize(history.total - shown.len(), "more fault");
        notes.push(format!("`splitbrain log` shows {omitted}."));
    }
    notes.push(history.describe_reruns());

    let mut text = "Faults before the failure:\n".to_owned();
    text += &render_list(&["from", "until", "fault"], &rows, style);
    let notes = notes.join(" ");
    if !notes.trim().is_empty() {
        text += &format_paragraph(notes.trim(), 0, style.columns());
    }
    text
}

/// Returns all faults if they fit. Otherwise it returns those that changed stored data, or else the
/// latest of the needed kinds.
fn select(history: &FaultHistory, limit: usize) -> Vec<&PastFault> {
    let mut faults = Vec::from_iter(&history.listed);
    if faults.len() <= limit {
        return faults;
    }

    if faults.iter().any(|fault| fault.changes_data) {
        // Damage stays, so the first one matters as much as the last.
        faults.retain(|fault| fault.changes_data);
        faults.truncate(limit);
        return faults;
    }
    if faults
        .iter()
        .any(|fault| history.needed.contains(&fault.kind))
    {
        faults.retain(|fault| history.needed.contains(&fault.kind));
    }
    faults.split_off(faults.len().saturating_sub(limit))
}
