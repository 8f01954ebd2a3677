//! Derives the verdict of a run. See "Facts decide a verdict" in `docs/internals/decisions.md`.

use checker::Verdict;
use checker::formatting::shorten_values;
use checker::report::{AnomalyCategory, AnomalyKind, CheckCategory, CheckResult};

use super::{Circumstances, StopReason, VerdictDocument};

/// The name of the check that reports a limit of the simulation.
pub const SIMULATION_CHECK_NAME: &str = "simulation";

/// The result of [`conclude`].
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct Conclusion {
    /// The verdict of the run. It is invalid exactly if one of `checks` is.
    pub verdict: Verdict,
    /// The reason for the verdict.
    pub summary: String,
    /// The checks, without the violations that the circumstances explain.
    pub checks: Vec<CheckResult>,
}

/// Concludes a run. No other code withdraws a violation because of the machine.
///
/// Concluding the returned checks again changes nothing, so a caller may add one later.
#[must_use]
pub fn conclude(mut checks: Vec<CheckResult>, circumstances: &Circumstances) -> Conclusion {
    for check in &mut checks {
        shorten_explanations(check);
        if check.verdict() == Verdict::Invalid
            && let Some(excuse) = find_excuse(check, circumstances)
        {
            check.set_unknown(format!(
                "Not tested: {excuse}. That may explain the following. {}",
                check.summary
            ));
        }
    }
    if checks
        .iter()
        .all(|check| check.name != SIMULATION_CHECK_NAME)
    {
        checks.extend(simulation_check(&circumstances.blind_spots));
    }

    let mut verdict = Verdict::merge(checks.iter().map(CheckResult::verdict));
    let mut summary = VerdictDocument::summarize(&checks);
    if verdict != Verdict::Invalid
        && let Some(obstacle) = describe_obstacle(circumstances)
    {
        verdict = Verdict::Unknown;
        summary = obstacle;
    }
    Conclusion {
        verdict,
        summary,
        checks,
    }
}

/// Shortens long values here, so that no workload has to.
fn shorten_explanations(check: &mut CheckResult) {
    check.summary = shorten_values(&check.summary);
    for anomaly in &mut check.anomalies {
        anomaly.summary = shorten_values(&anomaly.summary);
        for step in &mut anomaly.steps {
            step.text = shorten_values(&step.text);
        }
    }
}

/// Returns the circumstance that may have caused every anomaly of a failed check.
fn find_excuse<'a>(check: &CheckResult, circumstances: &'a Circumstances) -> Option<&'a String> {
    let has_only = |is_explained: fn(AnomalyKind) -> bool| {
        check
            .anomalies
            .iter()
            .all(|anomaly| is_explained(anomaly.kind))
    };
    match &circumstances.stop_reason {
        // After a full disk or a fault of the tracer, even the history is in doubt.
        Some(StopReason::HostFailure(failure)) => Some(failure),
        Some(StopReason::HostOrProgram(suspicion)) if has_only(is_failure_to_work) => {
            Some(suspicion)
        }
        Some(StopReason::Interrupt(signal))
            if circumstances.may_share_signal && has_only(is_failure_to_work) =>
        {
            Some(signal)
        }
        _ if has_only(can_follow_refusal) => circumstances.refusals.first(),
        _ => None,
    }
}

/// Returns whether a program has stopped or left its work undone, as opposed to responding wrongly.
fn is_failure_to_work(kind: AnomalyKind) -> bool {
    use AnomalyKind::{
        BadInReplyTo, DuplicateReply, MalformedReply, MissingInReplyTo, NoFile, NoTraffic,
        UnsolicitedReply, WrongExit, WrongFile,
    };

    match kind {
        NoFile | NoTraffic | WrongExit | WrongFile => true,
        BadInReplyTo | DuplicateReply | MalformedReply | MissingInReplyTo | UnsolicitedReply => {
            false
        }
        _ => kind.category() != AnomalyCategory::Safety,
    }
}

/// A server that was denied a feature may also respond to a scenario's request with an error.
fn can_follow_refusal(kind: AnomalyKind) -> bool {
    is_failure_to_work(kind) || kind == AnomalyKind::WrongAnswer
}

/// Describes the circumstance that keeps a run from passing, whatever its checks say.
fn describe_obstacle(circumstances: &Circumstances) -> Option<String> {
    match &circumstances.stop_reason {
        Some(StopReason::HostFailure(cause) | StopReason::HostOrProgram(cause)) => {
            Some(format!("the program could not be tested: {cause}"))
        }
        Some(cause) => Some(format!("the run was stopped early: {cause}")),
        None => {
            let error = circumstances.error.as_ref()?;
            Some(format!("the run could not be recorded: {error}"))
        }
    }
}

/// Returns a check that keeps the run from passing, if the simulation had a blind spot.
fn simulation_check(blind_spots: &[String]) -> Option<CheckResult> {
    let (blind_spot, others) = blind_spots.split_first()?;
    let more = match others.len() {
        0 => String::new(),
        count => format!(" ({count} more like this)"),
    };

    let summary = format!(
        "Not tested on {blind_spot}{more}. A bug could go unnoticed. Configure the program \
             to avoid this, or use another fault."
    );
    let check = CheckResult::unknown(SIMULATION_CHECK_NAME, summary);
    Some(check.with_category(CheckCategory::Setup))
}

#[cfg(test)]
mod tests {
    use checker::report::Anomaly;

    use super::*;

    /// Returns the verdicts of a passed check and of four failed ones.
    fn verdicts(circumstances: &Circumstances) -> String {
        let failed = |kind| CheckResult::from_anomaly("check", Anomaly::new(kind, "anomaly"));
        let checks = [
            checker::testing::passed_check("check", "passed"),
            failed(AnomalyKind::Exited),
            failed(AnomalyKind::WrongAnswer),
            failed(AnomalyKind::MalformedReply),
            failed(AnomalyKind::EchoMismatch),
        ];

        let mut labels = Vec::new();
        for check in &checks {
            let conclusion = conclude(vec![check.clone()], circumstances);
            assert_eq!(
                conclude(conclusion.checks.clone(), circumstances),
                conclusion
            );
            labels.push(conclusion.verdict.label());
        }
        labels.join(" ")
    }

    #[test]
    fn circumstances_withdraw_only_what_they_explain() {
        let text = || "cause".to_owned();
        let none = Circumstances::default;
        let stopped = |reason| Circumstances {
            stop_reason: Some(reason),
            ..none()
        };

        for (circumstances, expected) in [
            (none(), "PASS FAIL FAIL FAIL FAIL"),
            (
                stopped(StopReason::Interrupt(text())),
                "UNKNOWN FAIL FAIL FAIL FAIL",
            ),
            (
                Circumstances {
                    may_share_signal: true,
                    ..stopped(StopReason::Interrupt(text()))
                },
                "UNKNOWN UNKNOWN FAIL FAIL FAIL",
            ),
            (
                stopped(StopReason::Limit(text())),
                "UNKNOWN FAIL FAIL FAIL FAIL",
            ),
            (
                stopped(StopReason::WallLimit(text())),
                "UNKNOWN FAIL FAIL FAIL FAIL",
            ),
            (
                stopped(StopReason::HostOrProgram(text())),
                "UNKNOWN UNKNOWN FAIL FAIL FAIL",
            ),
            (
                stopped(StopReason::HostFailure(text())),
                "UNKNOWN UNKNOWN UNKNOWN UNKNOWN UNKNOWN",
            ),
            (
                Circumstances {
                    refusals: vec![text()],
                    ..none()
                },
                "PASS UNKNOWN UNKNOWN FAIL FAIL",
            ),
            (
                Circumstances {
                    blind_spots: vec![text()],
                    ..none()
                },
                "UNKNOWN FAIL FAIL FAIL FAIL",
            ),
            (
                Circumstances {
                    error: Some(text()),
                    ..none()
                },
                "UNKNOWN FAIL FAIL FAIL FAIL",
            ),
        ] {
            assert_eq!(verdicts(&circumstances), expected, "{circumstances:?}");
        }
    }
}
