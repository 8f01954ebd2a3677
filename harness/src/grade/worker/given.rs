//! The subject of a single `grade`.

use std::path::{Path, PathBuf};

use results::document::GradeDocument;
use serde::{Deserialize, Serialize};
use workloads::suite::Suite;

use super::{GradeTask, Prepared, Project, Subject};
use crate::grade::SuiteSource;
use crate::grade::layout::SubmissionLayout;
use crate::prepare::{PrepareError, Upload, Workspace, prepare_program};
use crate::program::Settings;
use crate::supervisor::cancellation::RunLimits;

/// The programs that `--bin` and `--dir` name. All of their results are kept.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum GivenProgram {
    /// A directory or an archive, which is graded as it would be in a class.
    Submission {
        path: PathBuf,
        layout: SubmissionLayout,
        args: Vec<String>,
    },
    /// The program of `--bin`, with the other programs of a scenario in `--dir`.
    Named,
}

impl Subject for GivenProgram {
    const KIND: &'static str = "program";
    const IS_RESUMABLE: bool = false;

    async fn prepare<S: SuiteSource>(
        task: &GradeTask<S, Self>,
        suite: &Suite,
        limits: RunLimits,
        settings: &Settings,
    ) -> Result<Prepared, PrepareError> {
        let Self::Submission { path, layout, args } = &task.subject else {
            return prepare_named(task, suite, limits, settings).await;
        };

        let options = &task.target.build;
        let uploads = [Upload::new(path)];
        let project = Project {
            workspace: Workspace::open_cached(&uploads, options, &layout.expected, settings)
                .await?,
            // The path alone would not reproduce a custom build.
            original: options.build.is_none().then_some(path),
            layout,
            options,
            args,
        };
        let mut prepared = project.prepare(task, suite, limits).await?;
        if options.is_automatic() {
            prepared.request.replay = task.suite.command(&task.target, settings);
        }

        // Other commands wait for the cache until the workspace is dropped.
        prepared.workspace = None;
        Ok(prepared)
    }

    /// Names the user's directory in place of its copy.
    fn finish(
        &self,
        _: &Path,
        mut grade: GradeDocument,
        prepared: Option<Prepared>,
        _: &Settings,
    ) -> GradeDocument {
        if let Self::Submission { path, .. } = self
            && prepared.is_some_and(|prepared| prepared.request.program.is_none())
        {
            grade.bin = vec![path.display().to_string()];
        }
        grade
    }
}

async fn prepare_named<S: SuiteSource>(
    task: &GradeTask<S, GivenProgram>,
    suite: &Suite,
    limits: RunLimits,
    settings: &Settings,
) -> Result<Prepared, PrepareError> {
    let mut target = task.target.clone();
    let mut request = task.request(suite, &target, settings)?;
    if request.needs_item_programs(&target.build, settings) {
        request
            .prepare_given(&target.build, limits, task.has_started_program(), settings)
            .await?;
    } else if let Some(given) = target.program.take() {
        target.program = Some(prepare_program(given, &suite.name, &target.build, settings).await?);
        request = task.request(suite, &target, settings)?;
    }
    Ok(Prepared {
        request,
        workspace: None,
        doubt: None,
    })
}
