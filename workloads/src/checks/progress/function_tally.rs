//! The outcomes of the operations of one function, and the anomaly if none was acknowledged.

use std::collections::BTreeMap;

use checker::history::{ErrorCause, ErrorName, OpError, Operation};
use checker::report::{Anomaly, AnomalyKind};

/// The outcome counts for the operations of one function.
#[derive(Debug, Default)]
pub(super) struct FunctionTally {
    pub(super) invoked: u64,
    pub(super) ok: u64,
    pub(super) errors: BTreeMap<ErrorName, u64>,
    /// Whether an operation was invoked after the earlier faults had stopped excusing a failure.
    pub(super) has_outlasted_faults: bool,
    /// Whether an operation has failed in a way that it never does with a correct program.
    pub(super) has_wrong_error: bool,
    /// The first operation that was not acknowledged, as evidence.
    first_failure: Option<Anomaly>,
    /// The first HTTP response that did not show success.
    first_http_error: Option<OpError>,
}

impl FunctionTally {
    /// Counts the outcome of an operation, and keeps the first failures as evidence.
    pub(super) fn on_complete(&mut self, op: &Operation) {
        if op.is_ok() {
            self.ok += 1;
        }
        let Some(error) = &op.completion.error else {
            return;
        };

        *self.errors.entry(error.name.clone()).or_default() += 1;
        if self.first_failure.is_none() {
            self.first_failure = Some(Anomaly::new(AnomalyKind::NoAnswer, "").with_op(op));
        }
        let is_http_error = matches!(error.cause, Some(ErrorCause::HttpResponse { .. }));
        if is_http_error && self.first_http_error.is_none() {
            self.first_http_error = Some(error.clone());
        }
    }

    pub(super) fn to_anomaly(&self, kind: &str) -> Anomaly {
        let errors: Vec<String> = self
            .errors
            .iter()
            .map(|(name, count)| format!("{count} {name}"))
            .collect();
        let advice = match &self.first_http_error {
            Some(error) => format!(
                "The first response had {}. {}",
                error.message(),
                http_hint(error)
            ),
            None if self.errors.keys().eq([&ErrorName::Timeout]) => {
                format!("The program hangs, or does not respond to {kind}.")
            }
            None => format!("Check that the program handles {kind} and responds to every request."),
        };

        let summary = format!(
            "No {kind} was ever acknowledged ({} sent: {}). {advice}",
            self.invoked,
            errors.join(", ")
        );
        match self.first_failure.clone() {
            Some(evidence) => Anomaly {
                summary,
                ..evidence
            },
            None => Anomaly::new(AnomalyKind::NoAnswer, summary),
        }
    }
}

/// Returns the likely cause of an HTTP response that did not show success, and what to do.
fn http_hint(error: &OpError) -> &'static str {
    match error.code {
        Some(404 | 405 | 501) => {
            "If the program uses another path or method, change `invoke` in the workload."
        }
        Some(400 | 411 | 415 | 422) => {
            "If the program expects another body, change `invoke` in the workload."
        }
        Some(200..300) => "If the program's response is right, change `ok` in the workload.",
        _ => "See nodes/NAME.stderr.log in the run directory.",
    }
}
