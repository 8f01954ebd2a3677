//! Grades a correct program and its mutants against a suite.

use std::collections::BTreeSet;
use std::path::PathBuf;

use results::document::SuiteCheckDocument;
use workloads::Variant;
use workloads::random::Seed;

use super::reference::{ACK_ONLY_NODE, is_reference_bug, reference_program};
use super::{Baseline, Mutant, MutationTarget, derive_mutant};
use crate::error::FatalError;
use crate::grade::{GradeObserver, GradeRequest, check_start};
use crate::program::Settings;
use crate::supervisor::cancellation::Cancellation;

/// The programs with which a suite is checked.
pub(crate) struct SuiteCheck<'a> {
    pub(crate) correct: GradeRequest,
    /// The command and the grading request for each `--broken` program.
    pub(crate) broken: Vec<(&'a str, GradeRequest)>,
    /// The variants of the correct program to grade.
    pub(crate) variants: Vec<Variant>,
    /// The variants that the user has named, which must not be left out.
    pub(crate) named_variants: &'a [String],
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
        settings: &Settings,
    ) -> Result<Option<SuiteCheckDocument>, FatalError> {
        self.require_start("the correct program", &self.correct, cancellation, settings)
            .await?;
        for (name, request) in &self.broken {
            self.require_start(name, request, cancellation, settings)
                .await?;
        }

        let baseline_dir = self.dir.join("0");
        let mut baselines = Vec::new();
        for target in MutationTarget::split_request(&self.correct) {
            let baseline = target
                .run_baseline(&baseline_dir, &self.seeds, progress, cancellation, settings)
                .await;
            match baseline {
                Some(baseline) => baselines.push(baseline),
                None => return Ok(None),
            }
        }

        let mut variants = Vec::new();
        for (number, mutant) in (1..).zip(self.collect_mutants(&baselines, settings)?) {
            let dir = self.dir.join(number.to_string());
            let variant = mutant
                .check(
                    &baselines,
                    &dir,
                    &self.seeds,
                    self.fail_fast,
                    progress,
                    cancellation,
                    settings,
                )
                .await;
            match variant {
                Some(variant) => variants.push(variant),
                None => return Ok(None),
            }
        }

        let items = baselines.iter().map(Baseline::to_row).collect();
        let suite = &self.correct.suite.name;
        Ok(Some(SuiteCheckDocument::new(suite, items, variants)))
    }

    /// Fails if the program of `request` does not pass the startup check.
    async fn require_start(
        &self,
        name: &str,
        request: &GradeRequest,
        cancellation: &mut Cancellation,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let mut request = request.clone();
        request.dir.clone_from(&self.dir);
        if let Some(start) = check_start(&request, cancellation, settings).await {
            let message = format!(
                "cannot check the suite, because {name} failed at startup: {}",
                start.summary
            );
            return Err(FatalError::usage(message));
        }
        Ok(())
    }

    fn collect_mutants(
        &self,
        baselines: &[Baseline],
        settings: &Settings,
    ) -> Result<Vec<Mutant>, FatalError> {
        let mut mutants = Vec::new();
        for variant in &self.variants {
            let name = variant.as_str();
            if let Some(mutant) = derive_mutant(*variant, baselines, settings)? {
                mutants.push(mutant);
            } else if self.named_variants.iter().any(|named| named == name) {
                let reason = "no item of this suite supports it";
                return Err(FatalError::ignored_flag(
                    &format!("--variant {name}"),
                    reason,
                ));
            }
        }
        for (name, request) in &self.broken {
            let requests = MutationTarget::split_request(request)
                .into_iter()
                .map(|target| Some(target.request))
                .collect();
            mutants.push(Mutant::new_broken(name, requests));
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
    let mut names = BTreeSet::new();
    for target in targets {
        for bug in target.bugs().iter().filter(|bug| !bug.rare) {
            names.insert(bug.name.as_str());
        }
    }

    let mut mutants = Vec::new();
    for name in names {
        let mut requests = Vec::new();
        for target in targets {
            requests.push(request_with_bug(target, name)?);
        }
        mutants.push(Mutant::new_broken(name, requests));
    }

    if mutants.is_empty() {
        let program = reference_program(ACK_ONLY_NODE, None)?;
        let requests: Vec<_> = targets
            .iter()
            .map(|target| target.request_with_program(program.clone()))
            .collect();
        if requests.iter().any(Option::is_some) {
            mutants.push(Mutant::new_broken(ACK_ONLY_NODE, requests));
        }
    }
    Ok(mutants)
}

/// Returns the request that grades a program with the bug `name`, if that applies to `target`.
fn request_with_bug(
    target: &MutationTarget,
    name: &str,
) -> Result<Option<GradeRequest>, FatalError> {
    let Some(bug) = target.bugs().iter().find(|bug| bug.name == name) else {
        return Ok(None);
    };
    if is_reference_bug(bug) {
        let program = reference_program(&bug.node, Some(name))?;
        return Ok(target.request_with_program(program));
    }

    let Some(mut program) = target.request.program.clone() else {
        return Ok(None);
    };
    program.args.extend(["--bug".to_owned(), name.to_owned()]);
    Ok(target.request_with_program(program))
}
