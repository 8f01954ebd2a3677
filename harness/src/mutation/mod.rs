//! Mutation testing for suites: grades variants of a correct program, one item at a time.
//!
//! `target` splits a suite into items and observes the correct program in each. `derive` decides
//! from these observations which items a variant affects, and builds its command. `outcome`
//! compares the results with the expectation. [`wrapper`] is the process that implements the
//! variants of programs on stdin and stdout.

mod cluster;
mod derive;
mod outcome;
mod target;
pub mod wrapper;

use std::path::Path;

use checker::Verdict;
use results::VerdictDocument;
use results::document::CheckedVariant;

use crate::grade::{GradeRequest, GradeWatcher, grade_item};
use crate::stop::Stops;
pub use derive::derive;
use outcome::{Deviation, Untested};
pub use target::{Baseline, Target};

/// A program to compare with the correct one: a variant, a bug, or a program of `--broken`.
#[derive(Debug)]
pub struct Mutant {
    name: String,
    is_correct: bool,
    /// The grading for each target, or `None` where the mutant cannot differ from the original.
    requests: Vec<Option<GradeRequest>>,
    /// The explanation if there is no grading at all.
    untested: Option<Untested>,
}

impl Mutant {
    /// Creates a mutant that must lose points, from its grading for each target.
    #[must_use]
    pub fn broken(name: &str, requests: Vec<Option<GradeRequest>>) -> Self {
        Self {
            name: name.to_owned(),
            is_correct: false,
            requests,
            untested: None,
        }
    }

    /// Grades the mutant, with the results in `dir`. With `is_quick`, skips the items that can no
    /// longer change the outcome. Returns `None` if the grading was interrupted.
    pub async fn check(
        &self,
        baselines: &[Baseline],
        dir: &Path,
        is_quick: bool,
        watcher: &mut dyn GradeWatcher,
        stop: &mut Stops,
    ) -> Option<CheckedVariant> {
        let mut deviations: Vec<Deviation<'_>> = Vec::new();
        for (baseline, request) in baselines.iter().zip(&self.requests) {
            let target = &baseline.target;
            let exception = target.exception(&self.name);
            // After an excused failure, a correct variant can still fail an item without an excuse.
            let is_decided = deviations.iter().any(|earlier| {
                let can_worsen = earlier.exception.is_some() && exception.is_none();
                earlier.verdict == Verdict::Invalid && !(self.is_correct && can_worsen)
            });
            let Some(request) = request.as_ref().filter(|_| !(is_quick && is_decided)) else {
                continue;
            };
            let result = grade_item(&target.below(dir, request), watcher, stop).await?;
            if result.verdict > baseline.result.verdict {
                // A broken variant that is `unknown` in complete runs has lost the item's points.
                let is_complete = |run: &VerdictDocument| run.is_complete() && run.error.is_none();
                let is_caught = !self.is_correct
                    && !result.runs.is_empty()
                    && result.runs.iter().all(is_complete);
                deviations.push(Deviation {
                    item: &target.id,
                    verdict: if is_caught {
                        Verdict::Invalid
                    } else {
                        result.verdict
                    },
                    note: result.note,
                    exception,
                });
            }
        }
        let is_graded = self.requests.iter().any(Option::is_some);
        Some(CheckedVariant {
            record: is_graded.then(|| dir.display().to_string()),
            ..outcome::classify(self, &deviations, self.exception(baselines))
        })
    }

    /// Returns an exception that covers every affected item, or every item if none is affected.
    fn exception<'a>(&self, baselines: &'a [Baseline]) -> Option<&'a str> {
        let affected = baselines.iter().zip(&self.requests);
        let affected = affected.filter(|(_, request)| request.is_some() || self.untested.is_some());
        let all = affected.map(|(baseline, _)| baseline.target.exception(&self.name));
        all.collect::<Option<Vec<_>>>()?.first().copied()
    }
}
