//! Finds and builds the programs of a submission. A single grade and a class both come here, so a
//! student gets the score that the teacher will see.

use std::path::Path;

use workloads::suite::Suite;

use super::{GradeTask, Prepared, Subject};
use crate::grade::layout::SubmissionLayout;
use crate::grade::{GradeTarget, SuiteSource};
use crate::prepare::{BuildOptions, PrepareError, Workspace, run_in_place};
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, join_entry};
use crate::supervisor::cancellation::RunLimits;

/// A submission that has been copied, and whose custom build has run.
pub(crate) struct Project<'a> {
    pub(crate) workspace: Workspace,
    /// The user's own files, if a replay should use their current version instead of the copy.
    pub(crate) original: Option<&'a Path>,
    pub(crate) layout: &'a SubmissionLayout,
    pub(crate) options: &'a BuildOptions,
    /// The arguments for its programs.
    pub(crate) args: &'a [String],
}

impl Project<'_> {
    /// Returns the request that grades the submission.
    pub(crate) async fn prepare<S: SuiteSource, P: Subject>(
        self,
        task: &GradeTask<S, P>,
        suite: &Suite,
        limits: RunLimits,
    ) -> Result<Prepared, PrepareError> {
        let workspace = &self.workspace;
        // Only a copy is marked as a submission. In place, a search for its manifest could go on
        // into the course.
        let may_use_original = task.trust != Trust::Submission;
        let unchanged_dir = self
            .original
            .filter(|dir| may_use_original && workspace.is_exact_copy_of(dir));
        let mut target = GradeTarget {
            program: None,
            dir: Some(unchanged_dir.unwrap_or(&workspace.root).to_owned()),
            replaces_commands: self.layout.replaces_commands(&workspace.root),
            ..task.target.clone()
        };

        let mut doubt = None;
        let has_item_programs = self.layout.has_item_programs(workspace, self.options);
        if has_item_programs {
            target.program = Some(Program::new(
                self.original.unwrap_or(&workspace.root),
                self.args,
            ));
        } else if self.layout.needs_program(&workspace.root) {
            target.program = Some(self.build_program(&suite.name, unchanged_dir).await?);
            doubt = workspace.doubt(&suite.name, self.options);
        }

        let mut request = task.request(suite, &target, &self.workspace.settings)?;
        if has_item_programs {
            request
                .prepare_from(
                    workspace,
                    self.original,
                    self.options,
                    limits,
                    task.has_started_program(),
                )
                .await?;
        }
        Ok(Prepared {
            request,
            workspace: Some(self.workspace),
            doubt,
        })
    }

    /// Builds the only program. A script runs in `unchanged_dir`, so that errors name its own
    /// files.
    async fn build_program(
        &self,
        exercise: &str,
        unchanged_dir: Option<&Path>,
    ) -> Result<Program, PrepareError> {
        let recipe = self.workspace.detect(exercise, self.options)?;
        let in_place = unchanged_dir
            .and_then(|dir| std::path::absolute(dir).ok())
            .and_then(|dir| run_in_place(&dir, exercise, self.options, &self.workspace.settings));
        let mut program = match in_place {
            Some(script) => script.into_program(&self.workspace.settings)?,
            None => self.workspace.build(&recipe, self.options).await?,
        };

        if let Some(original) = self.original {
            let source = if self.options.is_automatic() {
                original.to_owned()
            } else {
                join_entry(original, &recipe.entry)
            };
            program.source = Some(Box::new(Program::new(source, &[])));
        }
        program.push_args(self.args);
        Ok(program)
    }
}
