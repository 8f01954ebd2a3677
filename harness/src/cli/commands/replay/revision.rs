//! Reads the scenario of a plan as it is today.

use std::path::Path;

use checker::formatting::format_list;
use engine::plan::Plan;
use results::quote::escape_control;
use workloads::campaign::Revision;
use workloads::loader::FileLoader;
use workloads::resolve_scenario;

use crate::cli::{FatalError, scenario};
use crate::program::Settings;
use crate::rerun::replay::runner::RevisedPlan;

/// The relation between a scenario file and the copy in a plan.
pub(super) enum ScenarioState {
    /// They agree, or the plan has no such file.
    Unchanged,
    /// The file is gone, as this sentence says.
    Missing(String),
    Revised(Box<RevisedPlan>),
    /// The plan cannot run the file, for the reason in this sentence.
    Incompatible(String),
}

impl ScenarioState {
    /// Compares `plan` with `file`. Call this only once the user trusts the plan, which names it.
    pub(super) fn read(
        plan: &Plan,
        file: Option<&Path>,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let Some(file) = file else {
            return Ok(Self::Unchanged);
        };
        let cwd = std::env::current_dir()?;
        let path = file
            .strip_prefix(&cwd)
            .or(file.strip_prefix("."))
            .unwrap_or(file);
        let path = path.to_string_lossy();
        let name = escape_control(&path);
        if !file.is_file() {
            let sentence = format!("{name} does not exist, so the plan has run its own copy.");
            return Ok(Self::Missing(sentence));
        }

        let today = scenario::load(&FileLoader::default(), "".as_ref(), &path, settings)?;
        let incompatible =
            |reason| Self::Incompatible(format!("The plan no longer fits {name}: {reason}."));
        let revision = match Revision::new(resolve_scenario(&plan.options)?, &today) {
            Ok(Some(revision)) => revision,
            Ok(None) => return Ok(Self::Unchanged),
            Err(errors) => {
                let messages = errors.errors.iter().map(|error| error.message.as_str());
                return Ok(incompatible(Vec::from_iter(messages).join("; ")));
            }
        };

        let changes = format_list(&revision.changes);
        Ok(match plan.with_scenario(&revision.scenario) {
            Ok(plan) => Self::Revised(Box::new(RevisedPlan {
                plan,
                change: format!("{name} changed in {changes}, and ran as it is today"),
            })),
            Err(error) => incompatible(error.to_string()),
        })
    }
}
