//! Compares the results of a mutant with the expectation.

use UntestedReason::{CoverageGap, NotApplicable};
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
    if mutant.is_correct {
        classify_correct(mutant, &failed, &undecided)
    } else {
        classify_broken(mutant, &failed, &undecided, exception)
    }
}

/// Classifies a mutant that the suite must pass.
fn classify_correct(
    mutant: &Mutant,
    failed: &[&Deviation<'_>],
    undecided: &[&Deviation<'_>],
) -> VariantResult {
    if let Some(NotApplicable(reason) | CoverageGap(reason)) = mutant.untested {
        return row(mutant, VariantOutcome::NotApplicable, &[], reason);
    }

    let (excused, unexcused): (Vec<&Deviation<'_>>, Vec<_>) = failed
        .iter()
        .partition(|deviation| deviation.exception.is_some());
    if let Some(first) = unexcused.first() {
        row(mutant, VariantOutcome::Failed, &unexcused, &first.note)
    } else if let Some(reason) = excused.first().and_then(|first| first.exception) {
        row(mutant, VariantOutcome::Forbidden, &excused, reason)
    } else if let Some(first) = undecided.first() {
        row(mutant, VariantOutcome::Unknown, undecided, &first.note)
    } else {
        row(mutant, VariantOutcome::Passed, &[], "")
    }
}

/// Classifies a mutant that the suite must catch.
fn classify_broken(
    mutant: &Mutant,
    failed: &[&Deviation<'_>],
    undecided: &[&Deviation<'_>],
    exception: Option<&str>,
) -> VariantResult {
    if let Some(NotApplicable(reason)) = mutant.untested {
        row(mutant, VariantOutcome::NotApplicable, &[], reason)
    } else if let Some(first) = failed.first() {
        row(mutant, VariantOutcome::Caught, failed, &first.note)
    } else if let Some(reason) = exception {
        row(mutant, VariantOutcome::Allowed, &[], reason)
    } else if let Some(first) = undecided.first() {
        row(mutant, VariantOutcome::Unknown, undecided, &first.note)
    } else if let Some(CoverageGap(reason)) = mutant.untested {
        row(mutant, VariantOutcome::Survived, &[], reason)
    } else {
        row(mutant, VariantOutcome::Survived, &[], "")
    }
}

/// Builds the result of a mutant, which lists the items of `deviations`.
fn row(
    mutant: &Mutant,
    outcome: VariantOutcome,
    deviations: &[&Deviation<'_>],
    reason: &str,
) -> VariantResult {
    VariantResult {
        name: mutant.name.clone(),
        outcome,
        items: deviations
            .iter()
            .map(|deviation| deviation.item.to_owned())
            .collect(),
        reason: reason.to_owned(),
        record: None,
        unstable: Vec::new(),
    }
}
