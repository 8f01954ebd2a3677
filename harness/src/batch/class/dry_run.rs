//! Lists what would run for each submission, for `grade --all --dry-run`.

use std::io;

use results::quote::shell_quote;
use serde::Serialize;

use super::roster::RosterEntry;
use super::submission::Layout;
use crate::supervisor::prepare::{PrepareError, Workspace};

/// The plan for one submission. Paths are relative to the submission's top directory.
#[derive(Default, Serialize)]
pub(crate) struct SubmissionPlan {
    name: String,
    /// The entry point, unless the suite runs the whole directory or a custom build creates it.
    program: Option<String>,
    /// The custom build command, or the tool that builds the program.
    build: Option<String>,
    command: Vec<String>,
    /// The reason why the submission would not be graded.
    pub(crate) error: Option<String>,
}

/// Unpacks each submission into a temporary directory and returns its plan. Runs no builds.
pub(super) fn plan_all(
    roster: &[RosterEntry],
    layout: &Layout,
    exercise: &str,
) -> io::Result<Vec<SubmissionPlan>> {
    let mut plans = Vec::new();
    for entry in roster {
        let mut plan = SubmissionPlan {
            name: entry.name.clone(),
            build: entry.options.build.clone(),
            ..SubmissionPlan::default()
        };
        let dir = tempfile::tempdir()?;
        let workspace = Workspace::stage(&entry.uploads, dir.path(), &layout.expected);
        let detected =
            workspace.and_then(|workspace| match layout.needs_program(&workspace.root) {
                // The result of a custom build is not known in advance.
                true if entry.options.build.is_none() => plan.detect(&workspace, entry, exercise),
                _ => Ok(()),
            });
        plan.error = detected.err().map(|error| error.message);
        plans.push(plan);
    }
    Ok(plans)
}

impl SubmissionPlan {
    fn detect(
        &mut self,
        workspace: &Workspace,
        entry: &RosterEntry,
        exercise: &str,
    ) -> Result<(), PrepareError> {
        let recipe = workspace.detect(exercise, &entry.options)?;
        let root = format!("{}/", workspace.root.display());
        self.program = Some(recipe.entry.display().to_string());
        self.build = recipe.build_tool().map(str::to_owned);
        self.command = recipe
            .command()
            .iter()
            .map(|word| word.replace(&root, ""))
            .collect();
        self.command.extend(entry.args.clone());
        recipe.check_tools()
    }

    /// Returns the name, the program, the build and the command.
    pub(crate) fn to_row(&self) -> Vec<String> {
        let command = match (&self.error, &self.command[..], &self.build) {
            (Some(error), ..) => format!("not graded: {error}"),
            (None, [], Some(_)) => "chosen after the build".to_owned(),
            (None, [], None) => "the suite's commands".to_owned(),
            (None, words, _) => Vec::from_iter(words.iter().map(|it| shell_quote(it))).join(" "),
        };
        let [program, build] =
            [&self.program, &self.build].map(|it| it.clone().unwrap_or_default());
        vec![self.name.clone(), program, build, command]
    }
}
