//! The flags that write the files for a learning management system, shared by `grade` and `report`.

use std::path::PathBuf;

use checker::formatting::{format_list, pluralize};
use clap::Args;
use results::outcome::{CommandOutcome, ResultDocument};
use results::writing::Export;

use crate::cli::FatalError;
use crate::cli::output::Output;
use crate::grade::class::{Gradebook, write_feedback};
use crate::program::Settings;
use crate::program::fingerprint::record_output;

/// The files of a class that go back to the system.
#[derive(Debug, Args)]
pub(crate) struct LmsArgs {
    /// For a class with a roster: write the points as a table that its system imports.
    ///
    /// A student who has not submitted, or has an undecided item, gets no points.
    #[arg(long, value_name = "FILE")]
    pub(super) gradebook: Option<PathBuf>,

    /// The column of --gradebook for the points [default: the title of the suite]
    ///
    /// It is added if the roster does not have it. Otherwise the points are scaled to its maximum.
    #[arg(long, value_name = "TITLE", requires = "gradebook")]
    pub(super) column: Option<String>,

    /// For a class: write each student's page into this directory or `.zip` file.
    ///
    /// If the submissions are from Canvas or Moodle, it can be uploaded there.
    #[arg(long, value_name = "PATH")]
    feedback: Option<PathBuf>,
}

impl LmsArgs {
    /// Returns the paths that these flags write.
    pub(crate) fn outputs(&self) -> Vec<PathBuf> {
        self.gradebook
            .iter()
            .chain(&self.feedback)
            .cloned()
            .collect()
    }

    /// Returns a usage error if any of the flags is given. Call this for a result that is no class.
    pub(super) fn refuse(&self) -> Result<(), FatalError> {
        let flag = match (&self.gradebook, &self.feedback) {
            (Some(_), _) => "--gradebook",
            (None, Some(_)) => "--feedback",
            (None, None) => return Ok(()),
        };
        Err(FatalError::ignored_flag(
            flag,
            "only the results of `grade --all` have students",
        ))
    }

    /// Writes the requested files for the class in `outcome`.
    pub(super) fn write(
        &self,
        outcome: &CommandOutcome,
        output: &Output,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let ResultDocument::Class(class) = &outcome.document else {
            return self.refuse();
        };

        if let Some(path) = &self.gradebook {
            let titles = [class.title(), &class.suite];
            let gradebook =
                Gradebook::of_record(class.record.as_ref(), self.column.as_deref(), titles)?;
            let filled = gradebook.fill(class)?;
            Export::Gradebook.write(path, &filled.bytes)?;
            record_output(path);
            output.info(&format!("{} {}", path.display(), filled.summary));
        }
        if let Some(path) = &self.feedback {
            let pages = pluralize(write_feedback(path, &outcome.dir, class, settings)?, "page");
            output.info(&format!("{} has {pages} to hand back.", path.display()));
        }

        let omitted = class.omitted_items();
        if !omitted.is_empty() && !self.outputs().is_empty() {
            output.info(&format!(
                "No grade is complete, because --item has left out {}. Grade the class without \
                 --item, or with a suite that has only the items that count.",
                format_list(omitted)
            ));
        }
        Ok(())
    }
}
