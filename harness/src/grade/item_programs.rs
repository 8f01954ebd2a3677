//! Prepares a program for each item, if the items of a suite do not all run the same one.

use std::path::Path;

use sandbox::lookup;
use workloads::suite::{Item, Suite};

use super::GradeRequest;
use super::deadline::within;
use super::finder::Finder;
use super::probe::Prober;
use crate::os::Deadline;
use crate::prepare::{
    BuildOptions, PROJECT_FILE, PrepareError, PrepareErrorKind, Upload, Workspace, is_project,
    prepare_program,
};
use crate::program::{Program, Settings, has_placeholder, join_entry, split_entry};
use crate::supervisor::cancellation::RunLimits;

/// The program of one item.
#[derive(Debug, Clone)]
pub struct ItemProgram {
    /// The entry point as shown to the user, or an empty string if none was found.
    pub(super) name: String,
    pub(super) program: Result<Program, PrepareError>,
}

impl From<PrepareError> for ItemProgram {
    fn from(error: PrepareError) -> Self {
        Self {
            name: String::new(),
            program: Err(error),
        }
    }
}

impl GradeRequest {
    /// Returns whether a project may have a separate program for each item of the suite.
    pub(crate) fn has_challenges(&self) -> bool {
        if !self.suite.challenges.is_empty() {
            return true;
        }
        self.suite
            .items
            .iter()
            .filter(|item| item.program.is_none())
            .filter_map(|item| self.sub_suites.get(&item.id))
            .any(Self::has_challenges)
    }

    /// Returns whether the program that the user named stands for a different one in each item.
    pub(crate) fn needs_item_programs(&self, options: &BuildOptions, settings: &Settings) -> bool {
        let Some(given) = &self.program else {
            return false;
        };
        let has_choices = self.has_challenges()
            || options.has_placeholder()
            || lookup::exists(given.bin.join(PROJECT_FILE));
        has_placeholder(&given.bin.to_string_lossy())
            || (is_project(given, settings) && has_choices)
    }

    /// Prepares the program of each item from the one that the user named. It `is_recognized` as an
    /// attempt at the suite if it has a program for an item that is not graded now.
    pub(crate) async fn prepare_given(
        &mut self,
        options: &BuildOptions,
        limits: RunLimits,
        is_recognized: bool,
        settings: &Settings,
    ) -> Result<(), PrepareError> {
        let Some(given) = self.program.clone() else {
            return Ok(());
        };
        if is_project(&given, settings) {
            let uploads = [Upload::new(&given.bin)];
            let workspace = Workspace::open_cached(&uploads, options, &[], settings).await?;
            // `--bin` alone would not reproduce a custom build.
            let source = options.build.is_none().then_some(&*given.bin);
            return self
                .prepare_from(&workspace, source, options, limits, is_recognized)
                .await;
        }

        let deadline = self.deadline;
        let prepare = async |suite: &Suite, item: &Item| {
            let workload = suite.workload_name(item);
            let build = prepare_with_placeholders(&given, item, workload, options, settings);
            let result = within(Deadline::next_turn(deadline), Box::pin(build)).await;
            result.unwrap_or_else(ItemProgram::from)
        };
        self.assign(is_recognized, prepare).await
    }

    /// Finds and builds the program of each item in `workspace`. If the user has the project at
    /// `source`, the runs record that, so that a replay builds its current files.
    pub(crate) async fn prepare_from(
        &mut self,
        workspace: &Workspace,
        source: Option<&Path>,
        options: &BuildOptions,
        limits: RunLimits,
        is_recognized: bool,
    ) -> Result<(), PrepareError> {
        let args = match &self.program {
            Some(program) => program.args.clone(),
            None => Vec::new(),
        };
        let mut finder = Finder::new(workspace, options, &args);
        finder.deadline = self.deadline;
        let prober = Prober {
            clock: self.clock,
            limits,
            deadline: self.deadline,
        };

        let is_recognized = is_recognized || finder.has_named_program(&self.suite);
        self.assign(is_recognized, async |suite, item| {
            let (recipe, subcommand) = match finder.find(suite, item, prober).await {
                Ok(found) => found,
                Err(error) => return error.into(),
            };

            let mut program = finder.build(&recipe).await;
            if let Ok(program) = &mut program {
                if let Some(project) = source {
                    let entry = join_entry(project, &recipe.entry);
                    program.source = Some(Box::new(Program::new(entry, &args)));
                }
                program.push_args(subcommand.as_slice());
            }

            let name = match subcommand {
                Some(subcommand) => format!("{} {subcommand}", recipe.entry.display()),
                None => recipe.entry.display().to_string(),
            };
            ItemProgram { name, program }
        })
        .await?;
        self.has_unbuilt_candidate = finder.has_failed_build();
        Ok(())
    }

    /// Calls `prepare` for each item that runs the default program, also in nested suites.
    ///
    /// Fails if no item has a program, unless the project `is_recognized` as an attempt at the
    /// suite. A wrong pattern or an unusual layout must not become a score of zero.
    async fn assign(
        &mut self,
        mut is_recognized: bool,
        mut prepare: impl AsyncFnMut(&Suite, &Item) -> ItemProgram,
    ) -> Result<(), PrepareError> {
        let mut pending = vec![self];
        let mut first_missing = None;
        while let Some(request) = pending.pop() {
            let suite = &request.suite;
            for item in suite.items.iter().filter(|item| !item.is_sub_suite()) {
                if !request.replaces_cluster_programs
                    && item
                        .network_scenario()
                        .is_some_and(|scenario| !scenario.needs_bin())
                {
                    continue;
                }

                let prepared = prepare(suite, item).await;
                match &prepared.program {
                    Err(error) if error.kind == PrepareErrorKind::NotAttempted => {
                        first_missing.get_or_insert_with(|| error.clone());
                    }
                    _ => is_recognized = true,
                }
                request.item_programs.insert(item.id.clone(), prepared);
            }

            for (id, sub_suite) in &mut request.sub_suites {
                let has_own_program = suite
                    .items
                    .iter()
                    .any(|item| item.id == *id && item.program.is_some());
                if !has_own_program {
                    pending.push(sub_suite);
                }
            }
        }

        if !is_recognized && let Some(error) = first_missing {
            return Err(PrepareError {
                kind: PrepareErrorKind::NoProgram,
                ..error
            });
        }
        Ok(())
    }
}

/// Prepares the first existing program that `given` names with one of the item's labels filled in.
async fn prepare_with_placeholders(
    given: &Program,
    item: &Item,
    workload: &str,
    options: &BuildOptions,
    settings: &Settings,
) -> ItemProgram {
    let candidates = item
        .labels()
        .map(|label| given.given_for_item(label, workload));
    for candidate in &candidates {
        let bin = candidate.to_absolute(Path::new("."), settings).bin;
        let (path, _) = split_entry(&bin);
        if lookup::exists(path) {
            return ItemProgram {
                name: candidate.bin.display().to_string(),
                program: prepare_program(candidate.clone(), workload, options, settings).await,
            };
        }
    }

    let reason = format!("{} does not exist", candidates[0].bin.display());
    PrepareError::not_attempted(&reason).into()
}
