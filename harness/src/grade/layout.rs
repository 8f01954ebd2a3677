//! The files that a suite expects in a submission.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use sandbox::lookup;
use serde::{Deserialize, Serialize};
use workloads::scenario::built_in;
use workloads::suite::{Item, ItemKind, Suite};

use super::{GradeRequest, GradeTarget, SuiteSource};
use crate::error::FatalError;
use crate::prepare::{BuildOptions, PrepareError, PrepareErrorKind, Workspace, top_level_names};
use crate::program::{Program, Settings};

/// The form of submission that a suite expects: a program that Splitbrain finds, or the files that
/// the suite's own commands name.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SubmissionLayout {
    /// The top-level files and directories that the suite's items and scenarios name.
    pub(crate) expected: Vec<String>,
    /// Whether some items run the default program.
    requires_program: bool,
    /// Whether one program can take the place of all commands. Only those of built-in scenarios
    /// are ever replaced.
    accepts_program: bool,
    /// Whether the suite expects a program for each item.
    has_challenges: bool,
}

impl SubmissionLayout {
    /// Validates `suite`. Returns its layout, and the request for a placeholder submission.
    pub(crate) fn new(
        source: &impl SuiteSource,
        suite: &Suite,
        base: &GradeTarget,
        settings: &Settings,
    ) -> Result<(Self, GradeRequest), FatalError> {
        let request_for = |program: Option<Program>, dir: Option<PathBuf>| {
            let target = GradeTarget {
                replaces_commands: dir.is_none(),
                program,
                dir,
                ..base.clone()
            };
            source.request(suite, &target, settings)
        };
        let placeholder = || Some(Program::new("", &[]));
        let template = request_for(placeholder(), Some(".".into()))?;

        let mut paths = Vec::new();
        let mut has_own_commands = false;
        for request in template.with_nested() {
            for item in &request.suite.items {
                paths.extend(required_paths(item, false));
                paths.extend(item.program.clone());
                has_own_commands |= item.program.is_some() || has_users_commands(item);
            }
        }

        let layout = Self {
            expected: top_level_names(&paths),
            requires_program: request_for(None, Some(".".into())).is_err(),
            accepts_program: !has_own_commands && request_for(placeholder(), None).is_ok(),
            has_challenges: template.has_challenges(),
        };
        Ok((layout, template))
    }

    /// Refuses the settings of a program that no item would run.
    pub(crate) fn validate(
        &self,
        options: &BuildOptions,
        args: &[String],
    ) -> Result<(), FatalError> {
        const REASON: &str = "the suite has its own command for every item";
        if self.requires_program || self.accepts_program {
            Ok(())
        } else if options.pattern.is_some() {
            Err(FatalError::ignored_flag("--program", REASON))
        } else if !args.is_empty() {
            Err(FatalError::ignored_flag(
                "an argument for the program",
                REASON,
            ))
        } else {
            Ok(())
        }
    }

    /// Returns whether the items of the suite may run different programs of a submission.
    pub(crate) fn has_item_programs(&self, workspace: &Workspace, options: &BuildOptions) -> bool {
        let has_choices = self.has_challenges
            || options.has_placeholder()
            || !options.item_patterns.is_empty()
            || !workspace.file.program.is_empty();
        has_choices && self.needs_program(&workspace.root)
    }

    /// Returns whether an entry point must be found in the submission at `root`.
    pub(crate) fn needs_program(&self, root: &Path) -> bool {
        self.requires_program || self.replaces_commands(root)
    }

    /// Returns whether the program at `root` runs in every role, because it has no files for them.
    pub(crate) fn replaces_commands(&self, root: &Path) -> bool {
        self.accepts_program
            && !self
                .expected
                .iter()
                .any(|name| lookup::exists(root.join(name)))
    }
}

/// Checks that `dir` has the files that the commands of `item` need. With `has_bin`, the background
/// processes need none.
pub(crate) fn check_files(item: &Item, dir: &Path, has_bin: bool) -> Result<(), PrepareError> {
    let required = Vec::from_iter(required_paths(item, has_bin));
    let Some(missing) = required.iter().find(|path| !lookup::exists(dir.join(path))) else {
        return Ok(());
    };

    let message = format!(
        "the submission has no {missing}. The expected layout is: {}",
        required.join(", ")
    );
    Err(PrepareError::new(PrepareErrorKind::WrongLayout, message))
}

fn required_paths(item: &Item, has_bin: bool) -> BTreeSet<String> {
    if let ItemKind::Run(run) = &item.kind
        && let Some(scenario) = item.network_scenario()
        && let Ok(layout) = scenario.layout(&run.options)
    {
        scenario.required_paths(&layout, has_bin)
    } else {
        BTreeSet::new()
    }
}

/// Returns whether an item runs commands from a user's scenario file.
fn has_users_commands(item: &Item) -> bool {
    item.network_scenario().is_some_and(|scenario| {
        !scenario.needs_bin() && built_in(&scenario.options.workload).is_none()
    })
}
