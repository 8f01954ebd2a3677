//! Grades one submission of a class, inside a worker process.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use results::Exit;
use results::document::{GradeDocument, ItemResult};
use results::run_dir::{PROGRAMS_DIR, disk_usage, remove_tree, trim_to_size};
use serde::{Deserialize, Serialize};
use workloads::suite::{Item, Suite};

use super::roster::RosterEntry;
use crate::batch::error::FatalError;
use crate::batch::executor::{Executor, Task};
use crate::batch::grade::{
    GradeObserver, GradeRequest, GradeTarget, SuiteSource, grade, placeholder_grade,
    unprepared_grade,
};
use crate::driver::cancellation::{Cancellation, RunLimits};
use crate::run::report::save_grade_reports;
use crate::supervisor::Program;
use crate::supervisor::prepare::{BuildOptions, PrepareError, PrepareErrorKind, Workspace};

/// Maximum size of the logs, journals and reports of a submission while it is being graded.
const MAX_RESULT_BYTES: u64 = 256 << 20;
/// Maximum size of all files of a graded submission. It leaves a part of 5 MB for `grade.json`.
const MAX_KEPT_BYTES: u64 = 4_400_000;

/// The parameters for grading one submission.
#[derive(Serialize, Deserialize)]
pub(crate) struct GradeTask<S> {
    pub(super) suite: S,
    /// The settings of all runs. The program and its directory come from the submission.
    pub(super) target: GradeTarget,
    pub(super) entry: RosterEntry,
    pub(super) layout: Layout,
    /// The name of the submission's directory in the results.
    pub(super) dir_name: String,
    /// Paths that the submission must not see, such as the other submissions.
    pub(super) hidden: Vec<OsString>,
}

/// The form of submission that a suite expects: one program, or a directory with one for each role.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Layout {
    /// The top-level files and directories that the suite's items and scenarios name.
    pub(super) expected: Vec<String>,
    /// Whether some items run the default program.
    requires_program: bool,
    /// Whether one program is enough for all items.
    accepts_program: bool,
    /// Whether the suite expects a program for each item.
    has_challenges: bool,
}

impl Layout {
    /// Derives the layout from `suite`. `request` must have been built for it.
    pub(super) fn new(
        source: &impl SuiteSource,
        suite: &Suite,
        target: &GradeTarget,
        request: &GradeRequest,
    ) -> Self {
        let is_enough = |program: Option<Program>, dir: Option<PathBuf>| {
            let mut target = target.clone();
            (target.program, target.dir) = (program, dir);
            source.request(suite, &target).is_ok()
        };
        let (mut paths, mut pending) = (Vec::new(), vec![request]);
        while let Some(request) = pending.pop() {
            let scenarios = request
                .suite
                .items
                .iter()
                .filter_map(Item::network_scenario);
            let layouts = scenarios.filter_map(|it| it.layout(&it.options).ok());
            paths.extend(layouts.flat_map(|it| it.processes).filter_map(|it| it.dir));
            paths.extend(
                request
                    .suite
                    .items
                    .iter()
                    .filter_map(|item| item.program.clone()),
            );
            pending.extend(request.sub_suites.values());
        }
        let first = |path: &String| {
            Some(
                path.trim_start_matches("./")
                    .split('/')
                    .next()
                    .filter(|it| *it != ".")?
                    .to_owned(),
            )
        };
        Self {
            expected: paths.iter().filter_map(first).collect(),
            has_challenges: request.has_challenges(),
            requires_program: !is_enough(None, Some(".".into())),
            accepts_program: suite.items.iter().all(|item| item.program.is_none())
                && is_enough(Some(Program::new("", &[])), None),
        }
    }

    /// Returns whether the items of the suite may run different programs of a submission.
    pub(super) fn has_item_programs(&self, workspace: &Workspace, options: &BuildOptions) -> bool {
        let has_choices =
            self.has_challenges || options.has_placeholder() || !workspace.file.program.is_empty();
        has_choices && self.needs_program(&workspace.root)
    }

    /// Returns whether an entry point must be found in the submission at `root`.
    pub(super) fn needs_program(&self, root: &Path) -> bool {
        let has_expected = self.expected.iter().any(|name| root.join(name).exists());
        self.requires_program || self.accepts_program && !has_expected
    }
}

impl<S: SuiteSource> Task for GradeTask<S> {
    const KIND: &'static str = "submission";
    const IS_SUBMISSION: bool = true;
    type Output = GradeDocument;

    fn hidden_paths(&self) -> Vec<PathBuf> {
        self.hidden.iter().map(PathBuf::from).collect()
    }

    fn execute(self, dir: &Path, executor: &mut Executor) -> Result<GradeDocument, FatalError> {
        let dir = dir.join(&self.dir_name);
        remove_tree(&dir).and_then(|()| std::fs::create_dir(&dir))?;
        executor.block_on(async |stop| self.grade(&dir, stop).await)
    }
}

impl<S: SuiteSource> GradeTask<S> {
    /// Builds and grades the submission, and writes its HTML reports. The parent process writes
    /// `grade.json`, so a worker that outlives a killed parent never leaves a grade behind.
    async fn grade(
        &self,
        dir: &Path,
        cancellation: &mut Cancellation,
    ) -> Result<GradeDocument, FatalError> {
        let suite = self.suite.load()?;
        let prepared = tokio::select! {
            prepared = self.prepare(dir, &suite, cancellation.limits) => prepared,
            cause = cancellation.cancelled() =>
                return Err(FatalError::new(Exit::Terminated, cause.to_string())),
        };
        let mut document = match prepared {
            Err(error) => unprepared_grade(&suite, &error),
            Ok((mut request, workspace)) => {
                request.dir = dir.to_owned();
                let document = grade(&request, &mut ResultTrimmer(dir), cancellation).await;
                if self.entry.options.build.is_none() {
                    workspace.remove_build_output();
                }
                let is_zero = document.score() == Some(0)
                    && request.program.is_some()
                    && request.item_programs.is_empty();
                match is_zero
                    .then(|| workspace.doubt(&suite.name, &self.entry.options))
                    .flatten()
                {
                    // A wrong guess must not become the student's score.
                    Some(reason) => {
                        let cause = PrepareErrorKind::AmbiguousProgram;
                        placeholder_grade(&suite, cause.verdict(), cause.as_str(), &reason)
                    }
                    None => document,
                }
            }
        };
        document.bin = vec![self.entry.name.clone()];
        trim_to_size(dir, &[], fair_share(dir));
        // Best effort: the score does not depend on the saved reports.
        let _ = save_grade_reports(dir, &document);
        trim_to_size(dir, &[], MAX_KEPT_BYTES);
        Ok(document)
    }

    async fn prepare(
        &self,
        dir: &Path,
        suite: &Suite,
        limits: RunLimits,
    ) -> Result<(GradeRequest, Workspace), PrepareError> {
        let RosterEntry {
            uploads,
            options,
            args,
            ..
        } = &self.entry;
        let workspace = Workspace::stage(uploads, dir, &self.layout.expected)?;
        workspace.run_custom_build(options).await?;
        let has_item_programs = self.layout.has_item_programs(&workspace, options);

        let mut program = None;
        if has_item_programs {
            program = Some(Program::new(&workspace.root, args));
        } else if self.layout.needs_program(&workspace.root) {
            let recipe = workspace.detect(&suite.name, options)?;
            let built = program.insert(workspace.build(&recipe, options).await?);
            built.push_args(args);
        }
        let target = GradeTarget {
            program,
            dir: Some(workspace.root.clone()),
            ..self.target.clone()
        };
        let mut request = self
            .suite
            .request(suite, &target)
            .map_err(|it| PrepareError::new(PrepareErrorKind::NoProgram, it.message))?;
        if has_item_programs {
            request
                .prepare_from(&workspace, None, options, limits)
                .await?;
        }
        Ok((request, workspace))
    }
}

/// An observer that limits the size of a submission's results after each item.
struct ResultTrimmer<'a>(&'a Path);

impl GradeObserver for ResultTrimmer<'_> {
    fn on_item_finish(&mut self, _: &ItemResult) {
        let max_bytes = fair_share(self.0).min(MAX_RESULT_BYTES);
        trim_to_size(self.0, &[PROGRAMS_DIR], max_bytes);
    }
}

/// Returns a quarter of the disk space that would be free without `dir`, in bytes. A submission
/// that keeps no more than this leaves room for the others.
fn fair_share(dir: &Path) -> u64 {
    let disk = nix::sys::statvfs::statvfs(dir).ok();
    // Some file systems report no sizes.
    let disk = disk.filter(|disk| disk.blocks() > 0);
    let free = disk.map(|it| u128::from(it.blocks_available()) * u128::from(it.fragment_size()));
    let share = free.map(|free| (free + u128::from(disk_usage(dir))) / 4);
    share
        .and_then(|share| share.try_into().ok())
        .unwrap_or(u64::MAX)
}
