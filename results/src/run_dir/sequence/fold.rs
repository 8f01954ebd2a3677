//! Merges repeated messages, as little as is needed to fit the run on a screen.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::format_seconds;
use strum::VariantArray;

use super::describe::join;
use super::steps::Step;
use crate::document::SequenceRow;

/// The number of lines that fit on a screen together with the rest of a report.
pub(super) const SCREEN_LINES: usize = 22;
/// The number of lines that are preferable to hiding messages without gaining a single screen.
const MAX_COMPLETE_LINES: usize = 3 * SCREEN_LINES;
/// The room for a message and its outcome in a line of 80 columns.
const LINE_CHARS: usize = 55;

/// The steps that count as repetitions. They always have the same type and fate.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
enum Folding {
    /// Equal messages on one link, with no operation on their recipient between them. An old
    /// message that is sent again can undo that operation.
    BetweenOperations,
    /// Equal messages on one link.
    OnLink,
    /// Equal messages between any nodes.
    AcrossLinks,
    /// Messages on one link whose contents may differ, as those of numbered heartbeats do.
    ByTypeOnLink,
    /// Messages between any nodes whose contents may differ.
    ByType,
}

/// Returns `steps` with fewer repetitions.
pub(super) fn fold(steps: &[Step]) -> Vec<Step> {
    let mut choices = Vec::new();
    for folding in Folding::VARIANTS {
        let folded = folding.apply(steps);
        if count_lines(&folded) <= SCREEN_LINES {
            return folded;
        }
        choices.push((*folding, folded));
    }

    // No folding gains a single screen.
    let is_complete = |(folding, _): &(Folding, Vec<Step>)| *folding <= Folding::AcrossLinks;
    let is_readable = |choice: &(Folding, Vec<Step>)| {
        is_complete(choice) && count_lines(&choice.1) <= MAX_COMPLETE_LINES
    };
    if choices.iter().any(is_readable) {
        choices.retain(is_complete);
    }
    let shortest = choices
        .into_iter()
        .map(|(_, folded)| folded)
        .min_by_key(|folded| count_lines(folded));
    shortest.unwrap_or_default()
}

/// Estimates the lines that `steps` take in a terminal.
pub(super) fn count_lines(steps: &[Step]) -> usize {
    let length = |step: &Step| step.row.text.len() + step.row.outcome.len();
    steps.iter().map(|step| 1 + length(step) / LINE_CHARS).sum()
}

impl Folding {
    fn apply(self, steps: &[Step]) -> Vec<Step> {
        let mut kept = BTreeMap::new();
        for group in self.group(steps) {
            let first = group[0];
            let last = group[group.len() - 1];
            let mut step = steps[first].clone();

            let is_same = |index: &usize| has_same_content(&steps[*index], &steps[first]);
            if !group.iter().all(is_same) {
                let mut last_step = steps[last].clone();
                if group.len() > 2 {
                    last_step.row.text += &format!(" (after {} of this type)", group.len() - 2);
                }
                kept.insert(last, last_step);
            } else if group.len() > 1 {
                let end = format_seconds(steps[last].row.time);
                let link = |index: &usize| steps[*index].row.route();
                let count = group.len();
                step.row.text += &match BTreeSet::from_iter(group.iter().map(link)).len() {
                    1 => format!(" ({count}× until {end})"),
                    links => format!(" (and {} more on {links} links until {end})", count - 1),
                };
                step.row.outcome = join(&[&step.fate, &step.response]);
            }
            kept.insert(first, step);
        }

        merge_recipients(kept.into_values())
    }

    /// Returns the indices of the steps, with each one's repetitions in the same group.
    fn group(self, steps: &[Step]) -> Vec<Vec<usize>> {
        let mut groups = Vec::new();
        let mut repetitions: BTreeMap<_, Vec<usize>> = BTreeMap::new();
        let mut last_changes = BTreeMap::new();
        for (index, step) in steps.iter().enumerate() {
            if let Some(node) = &step.changed_node
                && self == Self::BetweenOperations
            {
                last_changes.insert(node, index);
            }
            let Some((kind, dest)) = step.kind.as_ref().zip(step.row.dests.first()) else {
                groups.push(vec![index]);
                continue;
            };

            let content = (self < Self::ByTypeOnLink).then_some((&step.row.text, &step.response));
            let spans_links = matches!(self, Self::AcrossLinks | Self::ByType);
            let link = (!spans_links).then_some((&step.row.src, dest));
            let period = last_changes.get(dest).copied();
            let key = (link, kind, &step.fate, content, period);
            repetitions.entry(key).or_default().push(index);
        }

        groups.extend(repetitions.into_values());
        groups
    }
}

fn has_same_content(step: &Step, other: &Step) -> bool {
    step.row.text == other.row.text && step.response == other.response
}

/// Makes one row of a message that a node has sent to several others.
fn merge_recipients(steps: impl Iterator<Item = Step>) -> Vec<Step> {
    let mut merged: Vec<Step> = Vec::new();
    for step in steps {
        let row = &step.row;
        let is_copy = |previous: &SequenceRow| {
            step.kind.is_some()
                && format_seconds(previous.time) == format_seconds(row.time)
                && (&previous.src, &previous.text) == (&row.src, &row.text)
                && previous.outcome == row.outcome
                && !previous.dests.contains(&row.dests[0])
        };
        match merged.last_mut() {
            Some(previous) if is_copy(&previous.row) => previous.row.dests.extend(step.row.dests),
            _ => merged.push(step),
        }
    }
    merged
}
