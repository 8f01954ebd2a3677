//! Where Maelstrom passes what fails here: for the sentence that says so, and for `--lenient`.
//!
//! Its rules are applied to the same run, and only after one of our checks has failed.

mod histories;
#[cfg(test)]
mod tests;

use checker::recorded::History;
use checker::run::{Anomaly, CheckResult};
use checker::{Guarantee, ModelKind, Settings, Verdict};

use crate::run_checks::Stats;
use crate::side_channel::SIDE_CHANNEL;
use crate::workload::Workload;

/// The workloads that Maelstrom has.
const WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];

/// The figure of a failed check that Maelstrom would pass: a clause that says why.
pub const PASSES: &str = "maelstrom_passes";

/// The check of transactions. It cannot pass as long as cycles are not looked for.
const ISOLATION: &str = "isolation";

/// Whether a workload is one of Maelstrom's, or extends one.
pub(crate) fn has_workload(workload: &Workload) -> bool {
    workload.base.is_some_and(|base| WORKLOADS.contains(&base))
}

/// Why Maelstrom passes a history that breaks its guarantee, if it does.
pub(crate) fn passes_history(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> Option<&'static str> {
    match guarantee.model {
        ModelKind::GSet => histories::set_full(history)
            .then_some("it only requires each element to appear in the last read across all nodes"),
        ModelKind::Counter => histories::final_sums(history)
            .then_some("it checks only final reads and treats every error as a timeout"),
        ModelKind::Kv => histories::without_null_reads(guarantee, settings, history)
            .then_some("it ignores reads that return null or error 20"),
        _ => None,
    }
}

/// Why Maelstrom passes a run in which this check has failed, if it does.
fn passes(check: &CheckResult, workload: &str, stats: &Stats) -> Option<String> {
    let has_only = |kinds: &[&str]| {
        let mut anomalies = check.anomalies.iter();
        anomalies.all(|anomaly| kinds.contains(&anomaly.kind.as_str()))
    };
    // Its check `stats` wants one success of each function; `echo` wants nothing else.
    let may_time_out = workload != "echo" && stats.by_f.values().all(|f| f.ok > 0);
    let unreadable = [
        "missing-in-reply-to",
        "bad-in-reply-to",
        "reply-to-nobody",
        "malformed-reply",
    ];
    let why = match check.name.as_str() {
        "protocol" if has_only(&unreadable) => "it treats a malformed response as no response",
        "progress" if may_time_out && has_only(&["no-answer", "stuck"]) => {
            "it requires only one response to each kind of request"
        }
        SIDE_CHANNEL => "it allows nodes to share files",
        crate::cas::NAME => "it ignores failed operations",
        "committed-offsets" => "its clients never use committed offsets",
        ISOLATION if workload == "txn-rw-register" && has_only(&["thin-air-read"]) => {
            "it allows a register read to return any value, such as 0 instead of null"
        }
        _ => check.figures.get(PASSES)?.as_str()?,
    };
    Some(why.to_owned())
}

/// Makes a message storm `unknown`. Maelstrom's rules allow it, but it ends a run in virtual time.
fn excuse_message_storm(check: &mut CheckResult) {
    let is_storm = |anomaly: &Anomaly| anomaly.kind == "message-storm";
    if !check.anomalies.is_empty() && check.anomalies.iter().all(is_storm) {
        (check.verdict, check.anomalies) = (Verdict::Unknown, Vec::new());
        check.summary += " Maelstrom has no such limit. Use --time real to complete the run.";
    }
}

/// Marks the failed checks that Maelstrom would pass. They pass with `--lenient`; otherwise, if
/// nothing else has failed, their summaries say that this is stricter.
pub(crate) fn compare(checks: &mut [CheckResult], workload: &str, is_lenient: bool, stats: &Stats) {
    if is_lenient {
        checks.iter_mut().for_each(excuse_message_storm);
    }
    let failed = checks.iter_mut().filter(|c| c.verdict == Verdict::Invalid);
    let failed: Vec<_> = failed
        .map(|check| (passes(check, workload, stats), check))
        .collect();
    let passes_all = failed.iter().all(|(why, _)| why.is_some());
    for (why, check) in failed {
        let Some(why) = why else { continue };
        if is_lenient {
            check.summary = format!(
                "Warning: {} Maelstrom accepts this because {why}. Use --strict to treat it as a \
                 failure.",
                check.summary
            );
            (check.verdict, check.anomalies) = (Verdict::Valid, Vec::new());
            if check.name == ISOLATION {
                check.verdict = Verdict::Unknown;
                check.summary.insert_str(0, "Cycles were not checked. ");
            }
        } else if passes_all {
            check.summary += &format!(
                " Maelstrom would pass this because {why}. Use --lenient to apply Maelstrom's \
                 rules."
            );
        }
        check.figures.insert(PASSES.to_owned(), why.into());
    }
}
