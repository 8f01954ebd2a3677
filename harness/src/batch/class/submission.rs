//! Grades one submission of a class, inside a worker process.

use std::io;
use std::path::{Path, PathBuf};

use results::document::GradeDocument;
use results::outcome::STAFF_REPORT_FILE;
use results::run_dir::{PROGRAMS_DIR, REPORT_FILE, disk_usage, remove_tree, trim_to_size};
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use workloads::suite::{Item, Suite};

use super::roster::RosterEntry;
use crate::batch::grade::{GradeRequest, GradeTarget, SuiteSource, unprepared_grade};
use crate::batch::grade_worker::{GradeTask, Prepared, Subject};
use crate::driver::cancellation::RunLimits;
use crate::prepare::{BuildOptions, PrepareError, PrepareErrorKind, Workspace};
use crate::program::Program;
use crate::run::report::save_grade_reports;

/// Maximum size of the logs, journals and reports of a submission while it is being graded.
const MAX_RESULT_BYTES: u64 = 256 << 20;
/// Maximum size of all files of a graded submission. It leaves a part of 5 MB for `grade.json`.
const MAX_KEPT_BYTES: u64 = 4_400_000;

/// One student's files. They are copied to the results, of which only a part is kept.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ClassSubmission {
    pub(super) entry: RosterEntry,
    pub(super) layout: Layout,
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
            let partial_target = GradeTarget {
                program,
                dir,
                ..target.clone()
            };
            source.request(suite, &partial_target).is_ok()
        };
        Self {
            expected: named_paths(request)
                .iter()
                .filter_map(|path| top_level_name(path))
                .collect(),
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
        let has_expected = self
            .expected
            .iter()
            .any(|name| lookup::exists(root.join(name)));
        self.requires_program || (self.accepts_program && !has_expected)
    }
}

/// Returns the paths in a submission that scenarios and items name, also in nested suites.
fn named_paths(request: &GradeRequest) -> Vec<String> {
    let mut paths = Vec::new();
    for request in request.with_nested() {
        let items = &request.suite.items;
        for scenario in items.iter().filter_map(Item::network_scenario) {
            if let Ok(layout) = scenario.layout(&scenario.options) {
                paths.extend(
                    layout
                        .processes
                        .into_iter()
                        .filter_map(|process| process.dir),
                );
            }
        }
        paths.extend(items.iter().filter_map(|item| item.program.clone()));
    }
    paths
}

/// Returns the first component of a relative path, unless it is `.`.
fn top_level_name(path: &str) -> Option<String> {
    let name = path.trim_start_matches("./").split('/').next()?;
    (name != ".").then(|| name.to_owned())
}

impl Subject for ClassSubmission {
    const KIND: &'static str = "submission";

    fn clear(&self, dir: &Path, kept_steps: &[&PathBuf]) -> io::Result<()> {
        if kept_steps.is_empty() {
            remove_tree(dir)?;
            return std::fs::create_dir(dir);
        }

        for entry in dir.read_dir()? {
            let path = entry?.path();
            if !kept_steps.iter().any(|step| step.starts_with(&path)) {
                remove_tree(&path)?;
            }
        }
        Ok(())
    }

    async fn prepare<S: SuiteSource>(
        task: &GradeTask<S, Self>,
        suite: &Suite,
        limits: RunLimits,
    ) -> Result<Prepared, PrepareError> {
        let Self { entry, layout } = &task.subject;
        let options = &entry.options;
        let workspace = Workspace::stage(&entry.uploads, &task.dir, &layout.expected)?;
        workspace.run_custom_build(options).await?;

        let has_item_programs = layout.has_item_programs(&workspace, options);
        let mut target = task.target.clone();
        target.dir = Some(workspace.root.clone());
        if has_item_programs {
            target.program = Some(Program::new(&workspace.root, &entry.args));
        } else if layout.needs_program(&workspace.root) {
            let recipe = workspace.detect(&suite.name, options)?;
            let mut program = workspace.build(&recipe, options).await?;
            program.push_args(&entry.args);
            target.program = Some(program);
        }

        let mut request = task.request(suite, &target)?;
        if has_item_programs {
            request
                .prepare_from(&workspace, None, options, limits)
                .await?;
        }
        Ok(Prepared {
            request,
            workspace: Some(workspace),
        })
    }

    fn on_item_finish(&self, dir: &Path) {
        trim_to_size(dir, &[PROGRAMS_DIR], fair_share(dir).min(MAX_RESULT_BYTES));
    }

    /// Also writes the HTML reports. The parent process writes `grade.json`.
    fn finish(
        &self,
        dir: &Path,
        mut grade: GradeDocument,
        prepared: Option<Prepared>,
    ) -> GradeDocument {
        if let Some(Prepared { request, workspace }) = prepared
            && let Some(workspace) = workspace
        {
            if self.entry.options.build.is_none() {
                workspace.remove_build_output();
            }
            // A wrong guess must not become the student's score.
            let is_guess = request.program.is_some() && request.item_programs.is_empty();
            if is_guess
                && grade.score() == Some(0)
                && !grade.interrupted
                && let Some(reason) = workspace.doubt(&request.suite.name, &self.entry.options)
            {
                let error = PrepareError::new(PrepareErrorKind::AmbiguousProgram, reason);
                grade = unprepared_grade(&request.suite, &error);
            }
        }

        grade.bin = vec![self.entry.name.clone()];
        trim_to_size(dir, &[], fair_share(dir));
        // Best effort: the score does not depend on the saved reports.
        let _ = save_grade_reports(dir, &grade);

        let reports = [REPORT_FILE, STAFF_REPORT_FILE];
        let report_bytes = reports.iter().map(|name| disk_usage(&dir.join(name))).sum();
        let remaining = MAX_KEPT_BYTES.saturating_sub(report_bytes);
        trim_to_size(dir, &reports, remaining.max(MAX_KEPT_BYTES / 2));
        grade
    }
}

/// Returns a quarter of the disk space that would be free without `dir`, in bytes. A submission
/// that keeps no more than this leaves room for the others.
fn fair_share(dir: &Path) -> u64 {
    let Ok(disk) = nix::sys::statvfs::statvfs(dir) else {
        return u64::MAX;
    };
    // Some file systems report no sizes.
    if disk.blocks() == 0 {
        return u64::MAX;
    }

    let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    let share = (free_bytes + u128::from(disk_usage(dir))) / 4;
    share.try_into().unwrap_or(u64::MAX)
}
