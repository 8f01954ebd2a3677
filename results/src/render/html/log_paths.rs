//! Removes the references to a run's logs from the page of a student, who does not get them.

use super::layout::split_first_sentence;
use crate::document::ItemResult;

/// Removes the sentences that refer to the logs of a run, for a reader who does not get them.
pub(super) fn remove_log_paths(items: &mut [ItemResult]) {
    for item in items {
        remove_log_sentences(&mut item.note);
        remove_log_paths(&mut item.items);
        for check in item.runs.iter_mut().flat_map(|run| &mut run.checks) {
            for steps in check.anomalies.iter_mut().map(|anomaly| &mut anomaly.steps) {
                steps.retain(|step| !names_log(&step.text));
            }
        }
    }
}

fn names_log(sentence: &str) -> bool {
    sentence.contains(".stderr.log")
}

/// Keeps the first sentence in any case, because it states the failure.
fn remove_log_sentences(text: &mut String) {
    if !names_log(text) {
        return;
    }
    let (first, mut rest) = split_first_sentence(text);
    let mut kept = vec![first];
    while !rest.is_empty() {
        let (sentence, later) = split_first_sentence(rest);
        kept.extend((!names_log(sentence)).then_some(sentence));
        rest = later;
    }
    *text = kept.join(" ");
}
