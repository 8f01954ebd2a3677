//! Compares the results of a mutant with the expectation.

use checker::Verdict;
use results::document::{VariantOutcome, VariantResult};

use super::Mutant;

/// An item in which the mutant has a worse verdict than the correct program.
pub(super) struct Deviation<'a> {
    pub(super) item: &'a str,
    pub(super) verdict: Verdict,
    pub(super) note: String,
    /// The declared reason why the mutant may have the opposite of its usual result in this item,
    /// if the suite or workload gives one.
    pub(super) exception: Option<&'a str>,
}

/// The reason why a variant affects no item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UntestedReason {
    /// The task or the program has nothing that the variant could change.
    NotApplicable(&'static str),
    /// The variant could behave differently, but no item exercises it. A broken variant survives.
    CoverageGap(&'static str),
}

/// Classifies a mutant by its deviations, and leaves `record` and `unstable` unset. `exception` is
/// the result of `Mutant::common_exception`.
pub(super) fn classify(
    mutant: &Mutant,
    deviations: &[Deviation<'_>],
    exception: Option<&str>,
) -> VariantResult {
    let (failed, undecided): (Vec<_>, Vec<_>) = deviations
        .iter()
        .partition(|deviation| deviation.verdict == Verdict::Invalid);
    let (excused, unexcused): (Vec<_>, Vec<_>) = failed
        .iter()
        .partition(|deviation| deviation.exception.is_some());
    let row = |outcome, items: &[&Deviation<'_>], reason: Option<&str>| VariantResult {
        name: mutant.name.clone(),
        outcome,
        items: items
            .iter()
            .map(|deviation| deviation.item.to_owned())
            .collect(),
        reason: reason
            .or(items.first().map(|deviation| deviation.note.as_str()))
            .unwrap_or_default()
            .to_owned(),
        record: None,
        unstable: Vec::new(),
    };
    match (mutant.is_correct, mutant.untested) {
        (_, Some(UntestedReason::NotApplicable(reason)))
        | (true, Some(UntestedReason::CoverageGap(reason))) => {
            row(VariantOutcome::NotApplicable, &[], Some(reason))
        }
        (false, _) if !failed.is_empty() => row(VariantOutcome::Caught, &failed, None),
        (false, _) if exception.is_some() => row(VariantOutcome::Allowed, &[], exception),
        (true, _) if !unexcused.is_empty() => row(VariantOutcome::Failed, &unexcused, None),
        (true, _) if !excused.is_empty() => {
            row(VariantOutcome::Forbidden, &excused, excused[0].exception)
        }
        _ if !undecided.is_empty() => row(VariantOutcome::Unknown, &undecided, None),
        (false, Some(UntestedReason::CoverageGap(reason))) => {
            row(VariantOutcome::Survived, &[], Some(reason))
        }
        (false, None) => row(VariantOutcome::Survived, &[], None),
        (true, None) => row(VariantOutcome::Passed, &[], None),
    }
}
