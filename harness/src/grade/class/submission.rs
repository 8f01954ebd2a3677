//! Grades one submission of a class, inside a worker process.

use std::io;
use std::path::Path;

use results::document::{GradeDocument, ItemResult};
use results::run_dir::OwnFiles;
use serde::{Deserialize, Serialize};
use workloads::suite::Suite;

use super::retention;
use super::roster::RosterEntry;
use crate::grade::SuiteSource;
use crate::grade::layout::SubmissionLayout;
use crate::grade::worker::{GradeTask, Prepared, Project, Subject};
use crate::prepare::{PrepareError, Workspace};
use crate::program::Settings;
use crate::supervisor::cancellation::RunLimits;

/// One student's files. Only a part of their results is kept.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ClassSubmission {
    pub(super) entry: RosterEntry,
    pub(super) layout: SubmissionLayout,
}

impl Subject for ClassSubmission {
    const KIND: &'static str = "submission";

    fn clear(&self, dir: &Path, ids: &[String]) -> io::Result<()> {
        OwnFiles::of_items(dir, ids)?.remove()
    }

    async fn prepare<S: SuiteSource>(
        task: &GradeTask<S, Self>,
        suite: &Suite,
        limits: RunLimits,
        settings: &Settings,
    ) -> Result<Prepared, PrepareError> {
        let Self { entry, layout } = &task.subject;
        let options = &entry.options;
        let workspace =
            Workspace::open_for_student(&entry.uploads, options, &layout.expected, settings)
                .await?;

        let project = Project {
            workspace,
            original: None,
            layout,
            options,
            args: &entry.args,
        };
        project.prepare(task, suite, limits).await
    }

    fn on_item_finish(&self, dir: &Path, items: &[ItemResult]) {
        retention::limit_while_grading(dir, items);
    }

    fn student_args<S: SuiteSource>(task: &GradeTask<S, Self>) -> Option<Vec<String>> {
        let RosterEntry { options, args, .. } = &task.subject.entry;
        let mut words = task.suite.portable_args(&task.target);
        for (flag, value) in [("--program", &options.pattern), ("--build", &options.build)] {
            if let Some(value) = value {
                words.extend([flag.to_owned(), value.clone()]);
            }
        }
        if !args.is_empty() {
            words.push("--".to_owned());
            words.extend_from_slice(args);
        }
        Some(words)
    }

    /// Also writes the HTML reports. The parent process writes `grade.json`.
    fn finish(
        &self,
        dir: &Path,
        mut grade: GradeDocument,
        prepared: Option<Prepared>,
        settings: &Settings,
    ) -> GradeDocument {
        // A replay builds the program again, unless that needs the teacher's command.
        let workspace = prepared.and_then(|prepared| prepared.workspace);
        let output_dir = workspace.as_ref().map(Workspace::output_dir);
        let omitted = output_dir.filter(|_| self.entry.options.build.is_none());

        grade.bin = vec![self.entry.label()];
        // The command names the copy, which is only a cache.
        grade.replay.clear();
        retention::finish(dir, &grade, omitted.as_slice(), settings);
        grade
    }
}
