//! Withdraws the failures that the simulated machine or the sandbox may have caused.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyCategory, AnomalyKind, CheckResult};
use engine::plan::Plan;
use results::document::TimeMode;
use workloads::fault::ProcessState;

use super::clock::Reproducibility;
use crate::driver::NodeReport;

/// The errors of OpenSSL, Go, Java, Node.js, rustls and GnuTLS for a certificate from the future,
/// reduced to their letters.
const FUTURE_CERTIFICATE_ERRORS: [&str; 4] = [
    "notyetvalid",
    "notvalidyet",
    "validitycheckfailed",
    "notyetactivated",
];

const FUTURE_CERTIFICATE: &str = "a certificate is not yet valid at the simulated date. Set \
    date = \"today\" in [options], or pass --option date=today";

/// The signs of a refusal by the sandbox, in real time, where no tracer sees it.
const SANDBOX_ERRORS: [(&[&str], &str); 2] = [
    (
        &["filetoolarge", "sigxfsz"],
        "the sandbox limits the length of a file (--disk-limit)",
    ),
    (
        &["errno38", "oserror38", "iouring"],
        "the sandbox denies some system calls, such as io_uring (--sandbox off)",
    ),
];

/// Makes each failed check UNKNOWN that a refusal can explain, and adds warnings to a failed run.
pub(super) fn apply(
    checks: &mut [CheckResult],
    plan: &Plan,
    nodes: &[NodeReport],
    run: &mut Reproducibility,
) {
    if checks.iter().all(|check| check.verdict() == Verdict::Valid) {
        return;
    }

    let output = error_letters(checks, nodes);
    let has_any = |signs: &[&str]| signs.iter().any(|sign| output.contains(sign));
    let mut refusals = run.refusals.clone();
    if run.mode == TimeMode::Virtual
        && output.contains("cert")
        && has_any(&FUTURE_CERTIFICATE_ERRORS)
    {
        run.warnings.push(FUTURE_CERTIFICATE.to_owned());
        if plan.options.date.is_none() {
            refusals.push(FUTURE_CERTIFICATE.to_owned());
        }
    }

    if run.mode == TimeMode::Real && crate::program::sandbox_policy::active_layers().is_some() {
        for (signs, refusal) in SANDBOX_ERRORS {
            if has_any(signs) {
                refusals.push(refusal.to_owned());
            }
        }
        if plan
            .faults
            .iter()
            .any(|planned| planned.fault.definition().process_state == ProcessState::Down)
        {
            run.warnings
                .push("in real time, a restart empties /tmp and /dev/shm".to_owned());
        }
    }

    let Some(refusal) = refusals.first() else {
        return;
    };
    for check in checks {
        if check.verdict() == Verdict::Invalid && check.anomalies.iter().all(is_failure_to_work) {
            check.set_unknown(format!(
                "Not tested: {refusal}. That may explain the following. {}",
                check.summary
            ));
        }
    }
}

/// Returns whether a program has stopped, or has not done what a scenario's check expects. An
/// inconsistent history is a bug on any machine.
fn is_failure_to_work(anomaly: &Anomaly) -> bool {
    use AnomalyKind::{NoFile, NoTraffic, WrongAnswer, WrongExit, WrongFile};

    let is_scenario_check = matches!(
        anomaly.kind,
        NoFile | NoTraffic | WrongAnswer | WrongExit | WrongFile
    );
    is_scenario_check || anomaly.kind.category() != AnomalyCategory::Safety
}

/// Returns the digits and lowercase letters of the failures and of the programs' last errors.
fn error_letters(checks: &[CheckResult], nodes: &[NodeReport]) -> String {
    let summaries = checks.iter().map(|check| &check.summary);
    let errors = nodes.iter().flat_map(|node| &node.stderr_tail);
    summaries
        .chain(errors)
        .flat_map(|line| line.chars())
        .filter(char::is_ascii_alphanumeric)
        .map(|letter| letter.to_ascii_lowercase())
        .collect()
}
