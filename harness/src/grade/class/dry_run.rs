//! Lists what would run for each submission, for `grade --all --dry-run`.

use std::io;

use results::quote::shell_quote;
use serde::Serialize;
use workloads::suite::{Item, Suite};

use super::roster::RosterEntry;
use crate::grade::Finder;
use crate::grade::layout::{SubmissionLayout, check_files};
use crate::prepare::{PrepareError, Recipe, Workspace};
use crate::program::Settings;
use crate::program::sandbox_policy::ScratchDir;

/// The plan for one program of a submission. Paths are relative to the submission's top directory.
#[derive(Clone, Default, Serialize)]
pub(crate) struct SubmissionPlan {
    name: String,
    /// The items that its name or a setting gives it, if each item has its own program.
    #[serde(skip_serializing_if = "Option::is_none")]
    items: Option<Vec<String>>,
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
    layout: &SubmissionLayout,
    suite: &Suite,
    settings: &Settings,
) -> io::Result<Vec<SubmissionPlan>> {
    let mut plans = Vec::new();
    for entry in roster {
        let dir = ScratchDir::create(settings)?;
        match Workspace::stage(&entry.uploads, dir.path(), &layout.expected, settings) {
            Ok(workspace) => plans.extend(plan_submission(&workspace, entry, layout, suite)),
            Err(error) => plans.push(SubmissionPlan {
                name: entry.name.clone(),
                error: Some(error.message),
                ..SubmissionPlan::default()
            }),
        }
    }
    Ok(plans)
}

/// Returns the plan of an unpacked submission, or one per program if the items may differ in that.
fn plan_submission(
    workspace: &Workspace,
    entry: &RosterEntry,
    layout: &SubmissionLayout,
    suite: &Suite,
) -> Vec<SubmissionPlan> {
    let mut plan = SubmissionPlan {
        name: entry.name.clone(),
        build: workspace.custom_build(&entry.options).cloned(),
        ..SubmissionPlan::default()
    };
    // The result of a custom build is not known in advance.
    if plan.build.is_some() {
        return vec![plan];
    }
    if !layout.needs_program(&workspace.root) {
        let mut own_items = suite.items.iter().filter(|item| !item.is_sub_suite());
        let error = own_items.find_map(|item| check_files(item, &workspace.root, false).err());
        plan.error = error.map(|error| error.message);
        return vec![plan];
    }

    if !layout.has_item_programs(workspace, &entry.options) {
        match workspace.detect(&suite.name, &entry.options) {
            Ok(recipe) => plan.set_recipe(workspace, entry, &recipe),
            Err(error) => plan.error = Some(error.message),
        }
        return vec![plan];
    }

    plan.items = Some(Vec::new());
    plan_programs(&plan, workspace, entry, suite)
}

/// Returns a copy of `blank` for each program that an item may run, and for each error.
fn plan_programs(
    blank: &SubmissionPlan,
    workspace: &Workspace,
    entry: &RosterEntry,
    suite: &Suite,
) -> Vec<SubmissionPlan> {
    let mut plans: Vec<SubmissionPlan> = Vec::new();
    let mut add = |choice: Result<Recipe, PrepareError>, item: Option<&Item>| {
        let mut plan = blank.clone();
        match choice {
            Ok(recipe) => plan.set_recipe(workspace, entry, &recipe),
            Err(error) => plan.error = Some(error.message),
        }
        let is_same =
            |known: &SubmissionPlan| known.program == plan.program && known.error == plan.error;
        let same = match plans.iter().position(is_same) {
            Some(index) => &mut plans[index],
            None => plans.push_mut(plan),
        };
        let ids = same.items.get_or_insert_default();
        ids.extend(item.map(|item| item.id.clone()));
    };

    let finder = Finder::new(workspace, &entry.options, &[]);
    let mut needs_probes = false;
    for item in &suite.items {
        let choice = if item.is_sub_suite() {
            None
        } else {
            finder.find_by_name(suite, item).transpose()
        };
        match choice {
            Some(choice) => add(choice, Some(item)),
            None => needs_probes = true,
        }
    }

    if needs_probes {
        let candidates = workspace.candidates(&entry.options);
        for path in candidates.paths() {
            add(candidates.choose(&[path], &workspace.settings), None);
        }
        if let Some(error) = candidates.find_gap() {
            add(Err(error), None);
        }
    }
    plans
}

impl SubmissionPlan {
    fn set_recipe(&mut self, workspace: &Workspace, entry: &RosterEntry, recipe: &Recipe) {
        let root = format!("{}/", workspace.root.display());
        self.program = Some(recipe.entry.display().to_string());
        self.build = recipe.build_tool().map(str::to_owned);
        self.command = recipe
            .command()
            .iter()
            .map(|word| word.replace(&root, ""))
            .collect();
        self.command.extend(entry.args.clone());
        if let Err(error) = recipe.check_tools(&workspace.settings) {
            self.error = Some(error.message);
        }
    }

    /// Returns the name, the program, the build and the command.
    pub(crate) fn to_row(&self) -> Vec<String> {
        let name = match self.items.as_deref() {
            None => self.name.clone(),
            Some([]) => format!("{}, by probing", self.name),
            Some([item]) => format!("{}, item {item}", self.name),
            Some(items) => format!("{}, items {}", self.name, items.join(" ")),
        };
        let program = self.program.clone().unwrap_or_default();
        let build = self.build.clone().unwrap_or_default();
        vec![name, program, build, self.describe_command()]
    }

    /// Returns the command line, or the reason why there is none.
    fn describe_command(&self) -> String {
        if let Some(error) = &self.error {
            return if self.items.is_some() {
                error.clone()
            } else {
                format!("not graded: {error}")
            };
        }

        if !self.command.is_empty() {
            let words: Vec<_> = self.command.iter().map(|word| shell_quote(word)).collect();
            words.join(" ")
        } else if self.build.is_some() {
            "chosen after the build".to_owned()
        } else {
            "the suite's commands".to_owned()
        }
    }
}
