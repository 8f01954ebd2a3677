//! The fingerprints of the cells of a grade. A cell is the result of one program in one item.
//!
//! A cell is current while three fingerprints are unchanged: that of its item, that of its program,
//! and that of the options which all cells share.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use results::writing::Inputs;
use sandbox::lookup;
use workloads::suite::{Item, ItemKind};

use super::layout::SubmissionLayout;
use super::worker::suite_access;
use super::{GradeRequest, GradeTarget};
use crate::prepare::scenario::add_scenario;
use crate::prepare::{BuildOptions, Upload, add_given_program};
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::{network_consents, sandbox_inputs};
use crate::program::{Program, Settings};
use crate::run::environment::current_exe_hash;
use crate::supervisor::cancellation::RunLimits;

/// Computes the fingerprints of one command.
pub(crate) struct CellHasher<'a> {
    /// The files that may lie next to an input, but are none: the suite, the roster, the results
    /// and the exports, and the submissions of a class.
    pub(crate) excluded: Vec<PathBuf>,
    pub(crate) settings: &'a Settings,
}

impl CellHasher<'_> {
    /// Starts a fingerprint that is the same on all machines of a sharded class.
    pub(crate) fn start(&self) -> Fingerprint {
        let mut fingerprint = Fingerprint::portable(self.settings);
        for path in &self.excluded {
            fingerprint.exclude(path);
        }
        fingerprint
    }

    /// Returns the inputs of every program's cells for the items of `request`.
    pub(crate) fn suite_inputs(
        &self,
        request: &GradeRequest,
        layout: Option<&SubmissionLayout>,
        target: &GradeTarget,
        limits: RunLimits,
    ) -> Inputs {
        let mut shared = self.start();
        shared.add_value(&(target.seed, target.clock.is_virtual(), target.verify));
        shared.add_value(&(limits, sandbox_inputs(self.settings), layout));
        shared.add_environment();

        let mut inputs = Inputs {
            splitbrain: current_exe_hash(self.settings),
            shared: shared.finish(),
            consents: network_consents(self.settings).collect(),
            ..Inputs::default()
        };
        for item in &request.suite.items {
            let mut alone = request.clone();
            alone.retain_items(std::slice::from_ref(&item.id));
            inputs.items.insert(item.id.clone(), self.item_hash(&alone));
        }
        inputs
    }

    /// Returns the fingerprint of a request with a single item.
    fn item_hash(&self, request: &GradeRequest) -> String {
        let mut fingerprint = self.start();
        for nested in request.with_nested() {
            let suite = &nested.suite;
            fingerprint.add_value(&(&suite.name, suite.calibrate, suite.challenges.outline()));
            // The rules of a nested suite are part of its result.
            if suite.name != request.suite.name {
                fingerprint.add_value(&suite.notes);
            }
            for item in &suite.items {
                self.add_item(&mut fingerprint, item);
            }
        }

        let access = suite_access(request, &BuildOptions::default(), &[], self.settings);
        for program in &access.programs {
            add_given_program(
                &mut fingerprint,
                program,
                &request.suite.name,
                self.settings,
            );
        }
        fingerprint.finish()
    }

    fn add_item(&self, fingerprint: &mut Fingerprint, item: &Item) {
        // New weights need no runs.
        fingerprint.add_value(&Item {
            points: 0,
            ..item.clone()
        });

        let ItemKind::Run(run) = &item.kind else {
            return;
        };
        let Ok(scenario) = workloads::resolve_scenario(&run.options) else {
            return;
        };
        add_scenario(fingerprint, scenario, self.settings);
        for path in scenario.workload.programs() {
            let program = Program::new(path, &[]);
            add_given_program(fingerprint, &program, "model", self.settings);
        }
    }

    /// Returns the fingerprint of the options for building a submission and of its `args`, with
    /// the files that they name.
    pub(crate) fn options_hash(
        &self,
        request: &GradeRequest,
        options: &BuildOptions,
        args: &[String],
    ) -> String {
        let mut fingerprint = self.start();
        fingerprint.add_value(&(options, args));
        options.add_command_to(&mut fingerprint);

        let without_bin = Program::new("", args);
        let nested = request.with_nested().into_iter();
        for program in variants(nested.map(|nested| (nested, &without_bin))) {
            fingerprint.add_program(&program.to_absolute(Path::new("."), self.settings));
        }
        fingerprint.finish()
    }

    /// Returns the fingerprint of the programs of `--bin` and `--dir` in `request`.
    pub(crate) fn given_hash(&self, request: &GradeRequest, target: &GradeTarget) -> String {
        let mut fingerprint = self.start();
        fingerprint.add_value(&(&target.build, target.shrinks));
        target.build.add_command_to(&mut fingerprint);

        let nested = request.with_nested();
        let dirs = nested.iter().filter_map(|part| part.programs_dir.as_ref());
        for dir in BTreeSet::from_iter(dirs.chain(&target.dir)) {
            fingerprint.add_project(dir);
        }
        let programs = nested
            .iter()
            .filter_map(|&part| Some((part, part.program.as_ref()?)));
        for program in variants(programs) {
            fingerprint.add_value(&program.args);
            add_given_program(
                &mut fingerprint,
                &program,
                &request.suite.name,
                self.settings,
            );
        }
        fingerprint.finish()
    }

    /// Returns the fingerprint of the submission at `path`, which a single `grade` names.
    pub(crate) fn submission_hash(
        &self,
        request: &GradeRequest,
        target: &GradeTarget,
        path: &Path,
        args: &[String],
    ) -> String {
        let mut fingerprint = self.start();
        let options = self.options_hash(request, &target.build, args);
        fingerprint.add_value(&(options, target.shrinks));
        // A script runs in place, where it can also read the files that a copy leaves out.
        if lookup::is_dir(path) {
            fingerprint.add_project(path);
        } else {
            Upload::new(path).add_to(&mut fingerprint);
        }
        fingerprint.finish()
    }
}

/// Returns the distinct forms that each program takes in the items of its request. A program
/// without placeholders has one, however many items there are.
fn variants<'a>(programs: impl Iterator<Item = (&'a GradeRequest, &'a Program)>) -> Vec<Program> {
    let mut variants = Vec::new();
    for (request, program) in programs {
        for item in &request.suite.items {
            for label in item.labels() {
                let variant = program.given_for_item(label, request.suite.workload_name(item));
                if !variants.contains(&variant) {
                    variants.push(variant);
                }
            }
        }
    }
    variants
}
