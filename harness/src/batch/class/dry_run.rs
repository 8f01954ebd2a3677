//! Lists what would run for each submission, for `grade --all --dry-run`.

use std::io;

use results::quote::shell_quote;
use serde::Serialize;
use workloads::suite::Suite;

use super::roster::RosterEntry;
use super::submission::Layout;
use crate::batch::grade::Finder;
use crate::prepare::{PrepareError, Recipe, Workspace};

/// The plan for one submission, or for one of its items. Paths are relative to the submission's top
/// directory.
#[derive(Clone, Default, Serialize)]
pub(crate) struct SubmissionPlan {
    name: String,
    /// The item, if each has its own program.
    #[serde(skip_serializing_if = "Option::is_none")]
    item: Option<String>,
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
    suite: &Suite,
) -> io::Result<Vec<SubmissionPlan>> {
    let mut plans = Vec::new();
    for entry in roster {
        let mut plan = SubmissionPlan {
            name: entry.name.clone(),
            ..SubmissionPlan::default()
        };
        let dir = tempfile::tempdir()?;
        let workspace = match Workspace::stage(&entry.uploads, dir.path(), &layout.expected) {
            Ok(workspace) => workspace,
            Err(error) => {
                plans.push(SubmissionPlan {
                    error: Some(error.message),
                    ..plan
                });
                continue;
            }
        };
        plan.build = workspace.custom_build(&entry.options).cloned();
        let mut add = |item, found: Result<Option<Recipe>, PrepareError>| {
            let mut plan = SubmissionPlan {
                item,
                ..plan.clone()
            };
            let result = found
                .and_then(|it| it.map_or(Ok(()), |it| plan.set_recipe(&workspace, entry, &it)));
            plan.error = result.err().map(|error| error.message);
            plans.push(plan);
        };
        // The result of a custom build is not known in advance.
        if plan.build.is_some() || !layout.needs_program(&workspace.root) {
            add(None, Ok(None));
        } else if layout.has_item_programs(&workspace, &entry.options) {
            let finder = Finder::new(&workspace, &entry.options, &[]);
            for item in &suite.items {
                let found = if item.is_sub_suite() {
                    Ok(None)
                } else {
                    finder.find_by_name(suite, item)
                };
                add(Some(item.id.clone()), found);
            }
        } else {
            add(
                None,
                workspace.detect(&suite.name, &entry.options).map(Some),
            );
        }
    }
    Ok(plans)
}

impl SubmissionPlan {
    fn set_recipe(
        &mut self,
        workspace: &Workspace,
        entry: &RosterEntry,
        recipe: &Recipe,
    ) -> Result<(), PrepareError> {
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
            (Some(error), ..) if self.item.is_some() => error.clone(),
            (Some(error), ..) => format!("not graded: {error}"),
            (None, [], Some(_)) => "chosen after the build".to_owned(),
            (None, [], None) if self.item.is_some() => "chosen by probing, if any".to_owned(),
            (None, [], None) => "the suite's commands".to_owned(),
            (None, words, _) => Vec::from_iter(words.iter().map(|it| shell_quote(it))).join(" "),
        };
        let [program, build] =
            [&self.program, &self.build].map(|it| it.clone().unwrap_or_default());
        let mut name = self.name.clone();
        name.extend(self.item.iter().map(|it| format!(", item {it}")));
        vec![name, program, build, command]
    }
}
