//! Mutation testing for suites: grades variants of a correct program, one item at a time.
//!
//! - `target` splits a suite into items and records a baseline of the correct program for each.
//! - `derive` uses the baselines to decide which items a variant affects, and builds its command.
//! - `outcome` compares the results with the expectation.
//! - `suite_check` grades all of them, and `reference` provides the built-in nodes as programs.
//! - [`wrapper`] is the process that implements variants by intercepting stdin and stdout.

mod cluster;
mod derive;
mod outcome;
pub(crate) mod reference;
pub(crate) mod suite_check;
mod target;
pub mod wrapper;

use std::path::Path;

use checker::Verdict;
use results::VerdictDocument;
use results::document::{ItemResult, UnstableItem, VariantResult};
use workloads::random::Seed;

use super::{GradeObserver, GradeRequest};
use crate::program::Settings;
use crate::supervisor::cancellation::Cancellation;
pub use derive::derive_mutant;
use outcome::{Deviation, UntestedReason};
pub use target::{Baseline, MutationTarget};

/// A program to compare with the correct one: a built-in variant, a reference node with an injected
/// bug, or a program passed with `--broken`.
#[derive(Debug)]
pub struct Mutant {
    name: String,
    is_correct: bool,
    /// The grade request for each target, or `None` where the mutant cannot differ from the
    /// original.
    requests: Vec<Option<GradeRequest>>,
    /// The reason why the mutant affects no item, if that is the case.
    untested: Option<UntestedReason>,
}

impl Mutant {
    /// Creates an incorrect mutant, which the suite must catch, from a grade request per target.
    #[must_use]
    pub fn new_broken(name: &str, requests: Vec<Option<GradeRequest>>) -> Self {
        Self {
            name: name.to_owned(),
            is_correct: false,
            requests,
            untested: None,
        }
    }

    /// Grades the mutant and writes the results to `dir`. If `is_quick`, skips items that can no
    /// longer change the outcome. Returns `None` if grading was interrupted.
    #[expect(
        clippy::too_many_arguments,
        reason = "the last three are those of `grade`"
    )]
    pub async fn check(
        &self,
        baselines: &[Baseline],
        dir: &Path,
        seeds: &[Seed],
        is_quick: bool,
        observer: &mut dyn GradeObserver,
        stop: &mut Cancellation,
        settings: &Settings,
    ) -> Option<VariantResult> {
        let mut deviations: Vec<Deviation<'_>> = Vec::new();
        let mut unstable = Vec::new();
        for (baseline, request) in baselines.iter().zip(&self.requests) {
            let Some(request) = request else {
                continue;
            };
            let target = &baseline.target;
            let exception = target.exception(&self.name);
            if is_quick && self.is_decided(&deviations, exception) {
                continue;
            }

            let results = target
                .grade(request, dir, seeds, observer, stop, settings)
                .await?;
            let points: Vec<_> = results.iter().map(|result| result.points).collect();
            if points.iter().any(|score| *score != points[0]) {
                unstable.push(UnstableItem {
                    id: target.id.clone(),
                    points,
                });
            }

            let result = self.decisive_result(results);
            if result.verdict > baseline.result.verdict {
                deviations.push(Deviation {
                    item: &target.id,
                    verdict: self.deviation_verdict(&result),
                    note: result.note,
                    exception,
                });
            }
        }

        let is_graded = self.requests.iter().any(Option::is_some);
        Some(VariantResult {
            unstable,
            record: is_graded.then(|| dir.display().to_string()),
            ..outcome::classify(self, &deviations, self.common_exception(baselines))
        })
    }

    /// Returns whether an item with the given `exception` can no longer change the outcome.
    ///
    /// One failed item usually decides the outcome. But if the suite declares an exception for that
    /// failure, a correct variant must still be run on the items that have no exception.
    fn is_decided(&self, deviations: &[Deviation<'_>], exception: Option<&str>) -> bool {
        deviations.iter().any(|earlier| {
            let can_worsen = self.is_correct && earlier.exception.is_some() && exception.is_none();
            earlier.verdict == Verdict::Invalid && !can_worsen
        })
    }

    /// Chooses among the results of one item. The item must pass a correct mutant, and catch a
    /// broken one, with every seed.
    fn decisive_result(&self, results: Vec<ItemResult>) -> ItemResult {
        let result = if self.is_correct {
            results.into_iter().max_by_key(|result| result.verdict)
        } else {
            results.into_iter().min_by_key(|result| result.verdict)
        };
        result.expect("there is at least one seed")
    }

    /// Returns the verdict for a result that is worse than that of the correct program.
    fn deviation_verdict(&self, result: &ItemResult) -> Verdict {
        // An `unknown` verdict from complete runs costs points, so it counts as caught.
        let is_complete =
            |run: &VerdictDocument| run.is_complete() && run.circumstances.error.is_none();
        let is_caught =
            !self.is_correct && !result.runs.is_empty() && result.runs.iter().all(is_complete);
        if is_caught {
            Verdict::Invalid
        } else {
            result.verdict
        }
    }

    /// Returns the reason for the exception if the suite or workload declares one for this mutant
    /// in every item that it affects. If it affects no item, every item must declare one.
    fn common_exception<'a>(&self, baselines: &'a [Baseline]) -> Option<&'a str> {
        let mut first_reason = None;
        for (baseline, request) in baselines.iter().zip(&self.requests) {
            if request.is_some() || self.untested.is_some() {
                let reason = baseline.target.exception(&self.name)?;
                first_reason.get_or_insert(reason);
            }
        }
        first_reason
    }
}
