//! Grades a correct program and its mutants against a suite.

use std::collections::BTreeSet;
use std::path::PathBuf;

use results::document::SuiteCheckDocument;
use workloads::Variant;
use workloads::random::Seed;

use super::reference::{ACK_ONLY_NODE, is_reference_bug, reference_program};
use super::{Baseline, Mutant, MutationTarget, derive_mutant};
use crate::batch::error::FatalError;
use crate::batch::grade::{GradeObserver, GradeRequest, check_start};
use crate::driver::cancellation::Cancellation;

/// The programs with which a suite is checked.
pub(crate) struct SuiteCheck<'a> {
    pub(crate) correct: GradeRequest,
    /// The command and the grading request for each `--broken` program.
    pub(crate) broken: Vec<(&'a str, GradeRequest)>,
    /// The variants of the correct program to grade.
    pub(crate) variants: Vec<Variant>,
    /// Whether to also grade the bugs that the workload files list.
    pub(crate) includes_bugs: bool,
    /// Whether to stop grading a mutant at its first failed item.
    pub(crate) fail_fast: bool,
    /// The seeds with which every program is graded. Never empty.
    pub(crate) seeds: Vec<Seed>,
    /// The directory of the results.
    pub(crate) dir: PathBuf,
}

impl SuiteCheck<'_> {
    /// Grades the correct program and all mutants. Returns `None` if interrupted.
    pub(crate) async fn run(
        &self,
        progress: &mut dyn GradeObserver,
        cancellation: &mut Cancellation,
    ) -> Result<Option<SuiteCheckDocument>, FatalError> {
        let broken = self.broken.iter().map(|(name, request)| (*name, request));
        for (name, request) in [("the correct program", &self.correct)]
            .into_iter()
            .chain(broken)
        {
            let mut request = request.clone();
            request.dir.clone_from(&self.dir);
            if let Some(start) = check_start(&request, cancellation).await {
                let message = format!(
                    "cannot check the suite, because {name} failed at startup: {}",
                    start.summary
                );
                return Err(FatalError::usage(message));
            }
        }
        let mut baselines = Vec::new();
        for target in MutationTarget::split_request(&self.correct) {
            match target
                .run_baseline(&self.dir.join("0"), &self.seeds, progress, cancellation)
                .await
            {
                Some(baseline) => baselines.push(baseline),
                None => return Ok(None),
            }
        }
        let mut variants = Vec::new();
        for (number, mutant) in (1..).zip(self.collect_mutants(&baselines)?) {
            let dir = self.dir.join(number.to_string());
            let checked = mutant.check(
                &baselines,
                &dir,
                &self.seeds,
                self.fail_fast,
                progress,
                cancellation,
            );
            match checked.await {
                Some(variant) => variants.push(variant),
                None => return Ok(None),
            }
        }
        let items = baselines.iter().map(Baseline::to_row).collect();
        let suite = &self.correct.suite.name;
        Ok(Some(SuiteCheckDocument::new(suite, items, variants)))
    }

    fn collect_mutants(&self, baselines: &[Baseline]) -> Result<Vec<Mutant>, FatalError> {
        let mut mutants = Vec::new();
        for variant in &self.variants {
            mutants.extend(derive_mutant(*variant, baselines)?);
        }
        for (name, request) in &self.broken {
            let targets = MutationTarget::split_request(request).into_iter();
            let requests = targets.map(|target| Some(target.request));
            mutants.push(Mutant::new_broken(name, requests.collect()));
        }
        if self.includes_bugs {
            mutants.extend(bug_mutants(&MutationTarget::split_request(&self.correct))?);
        }
        if mutants.is_empty() {
            return Err(FatalError::usage(
                "missing --broken DIR: specify a directory of broken programs, laid out like --dir",
            ));
        }
        Ok(mutants)
    }
}

/// Returns a mutant for each bug listed in the workload files. If there are none, falls back to
/// `ACK_ONLY_NODE`, a node that only acknowledges requests.
fn bug_mutants(targets: &[MutationTarget]) -> Result<Vec<Mutant>, FatalError> {
    let bugs = targets.iter().flat_map(MutationTarget::bugs);
    let names = bugs.filter(|bug| !bug.rare).map(|bug| bug.name.as_str());
    let mut mutants = Vec::new();
    for name in names.collect::<BTreeSet<_>>() {
        let mut requests = Vec::new();
        for target in targets {
            let program = match target.bugs().iter().find(|bug| bug.name == name) {
                Some(bug) if is_reference_bug(bug) => {
                    Some(reference_program(&bug.node, Some(name))?)
                }
                Some(_) => target.request.program.clone().map(|mut program| {
                    program.args.extend(["--bug", name].map(String::from));
                    program
                }),
                None => None,
            };
            requests.push(program.and_then(|program| target.request_with_program(program)));
        }
        mutants.push(Mutant::new_broken(name, requests));
    }
    if mutants.is_empty() {
        let program = reference_program(ACK_ONLY_NODE, None)?;
        let requests = targets
            .iter()
            .map(|target| target.request_with_program(program.clone()));
        let requests: Vec<_> = requests.collect();
        if requests.iter().any(Option::is_some) {
            mutants.push(Mutant::new_broken(ACK_ONLY_NODE, requests));
        }
    }
    Ok(mutants)
}
