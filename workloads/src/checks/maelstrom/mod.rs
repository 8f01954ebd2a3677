//! Detects failures that Maelstrom would accept, in order to mention that in the report and to
//! implement `--lenient`.
//!
//! Maelstrom's rules are applied to the same run, and only after one of Splitbrain's checks has
//! failed.

mod histories;
#[cfg(test)]
mod tests;

use checker::history::History;
use checker::report::{AnomalyKind, CheckCategory, CheckResult};
use checker::{Guarantee, ModelKind, Settings, Verdict};

use crate::checks::Stats;
use crate::checks::side_channel::SIDE_CHANNEL;

/// The protocol violations that Maelstrom treats as no response.
pub(super) const MALFORMED_RESPONSES: [AnomalyKind; 4] = [
    AnomalyKind::MissingInReplyTo,
    AnomalyKind::BadInReplyTo,
    AnomalyKind::UnsolicitedReply,
    AnomalyKind::MalformedReply,
];

/// Returns the reason that Maelstrom accepts a history that violates `guarantee`, or `None` if
/// Maelstrom also rejects it.
pub(crate) fn history_pass_reason(
    guarantee: Guarantee,
    settings: &Settings,
    history: &History,
) -> Option<&'static str> {
    match guarantee.model {
        ModelKind::GSet => histories::passes_set_full(history)
            .then_some("it only requires each element to appear in the last read across all nodes"),
        ModelKind::Counter => histories::has_valid_final_sums(history)
            .then_some("it checks only final reads and treats every error as a timeout"),
        ModelKind::Kv => histories::passes_without_null_reads(guarantee, settings, history)
            .then_some("it ignores reads that return null or error 20"),
        ModelKind::ListAppend | ModelKind::RwRegister => {
            histories::passes_without_own_writes(guarantee, settings, history)
                .then_some("below read atomic, it lets a transaction miss its own writes")
        }
        _ => None,
    }
}

/// Returns the reason that Maelstrom accepts a run in which `check` failed, or `None` if Maelstrom
/// also rejects it.
fn pass_reason(check: &CheckResult, workload: &str, stats: &Stats) -> Option<String> {
    let has_only = |kinds: &[AnomalyKind]| {
        check
            .anomalies
            .iter()
            .all(|anomaly| kinds.contains(&anomaly.kind))
    };

    // Maelstrom's `stats` check requires one success per function. Only `echo` requires a response
    // to every request.
    let may_time_out = workload != "echo" && stats.by_f.values().all(|counts| counts.ok > 0);

    let reason = match check.name.as_str() {
        // A user's rule may have any name.
        _ if has_only(&[AnomalyKind::BrokenRule]) => return None,
        "protocol" if has_only(&MALFORMED_RESPONSES) => {
            "it treats a malformed response as no response"
        }
        "progress" if may_time_out && has_only(&[AnomalyKind::NoAnswer, AnomalyKind::Stuck]) => {
            "it requires only one response to each kind of request"
        }
        SIDE_CHANNEL => "it allows nodes to share files",
        super::CAS_CHECK_NAME => "it ignores failed operations",
        "committed-offsets" => "its clients never use committed offsets",
        "isolation" if workload == "txn-rw-register" && has_only(&[AnomalyKind::ThinAirRead]) => {
            "it allows a register read to return any value, such as 0 instead of null"
        }
        "convergence" if has_only(&[AnomalyKind::LostWrite, AnomalyKind::Diverged]) => {
            "it makes no final reads of transactional stores"
        }
        _ => check.maelstrom_passes.as_deref()?,
    };
    Some(reason.to_owned())
}

/// Returns whether Maelstrom's verdict on a failure of this check can depend on the rest of the
/// run. Keep it in line with [`pass_reason`].
pub(super) fn may_excuse_check(name: &str) -> bool {
    matches!(
        name,
        "protocol" | "progress" | super::CAS_CHECK_NAME | "committed-offsets" | "convergence"
    )
}

/// Like [`may_excuse_check`], for the models of [`history_pass_reason`].
pub(super) fn may_excuse_model(model: ModelKind) -> bool {
    matches!(model, ModelKind::GSet | ModelKind::Counter | ModelKind::Kv)
}

/// Like [`may_excuse_check`], for an anomaly in the history of any other model.
pub(super) fn may_excuse_anomaly(kind: AnomalyKind) -> bool {
    matches!(kind, AnomalyKind::Internal | AnomalyKind::ThinAirRead)
}

/// Returns whether a check has found a wrong history, or requests without a valid response.
fn may_follow_from_malformed_response(check: &CheckResult) -> bool {
    let mut kinds = check.anomalies.iter().map(|anomaly| anomaly.kind);
    check.category == CheckCategory::Workload || kinds.any(|kind| kind == AnomalyKind::NoAnswer)
}

/// Marks the failed checks that Maelstrom would pass.
///
/// With `--lenient`, these failures become warnings. Otherwise, if no other check failed, their
/// advice says that Maelstrom would pass the run.
pub(crate) fn apply_rules(
    checks: &mut [CheckResult],
    workload: &str,
    is_lenient: bool,
    stats: &Stats,
) {
    let failures: Vec<_> = checks
        .iter_mut()
        .filter(|check| check.verdict() == Verdict::Invalid)
        .map(|check| (pass_reason(check, workload, stats), check))
        .collect();
    let passes_all = failures.iter().all(|(reason, _)| reason.is_some());
    let has_consequence = failures
        .iter()
        .any(|(reason, check)| reason.is_none() && may_follow_from_malformed_response(check));

    for (reason, check) in failures {
        let Some(reason) = reason else {
            continue;
        };
        // If the run fails anyway, report the likelier cause.
        if has_consequence && check.category == CheckCategory::Protocol {
            continue;
        }

        if is_lenient {
            let warning = format!(
                "Warning: {} Maelstrom accepts this because {reason}. Use --strict to treat it as \
                 a failure.",
                check.summary
            );
            check.excuse(warning);
        } else if passes_all {
            check.advice = Some(format!(
                "Maelstrom would pass this because {reason}. Use --lenient to apply Maelstrom's \
                 rules."
            ));
        }
        check.maelstrom_passes = Some(reason);
    }
}
