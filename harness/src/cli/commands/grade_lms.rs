//! The flags of `grade` that exchange files with a learning management system.

use std::path::PathBuf;

use checker::formatting::pluralize;
use clap::Args;
use results::Exit;
use results::document::ClassDocument;
use results::outcome::{CommandOutcome, ResultDocument, write_class_file};
use results::writing::Export;

use crate::cli::FatalError;
use crate::cli::flags::program_args::ProgramArgs;
use crate::cli::output::Output;
use crate::grade::class::{Gradebook, StudentTable, write_feedback};
use crate::program::Settings;
use crate::program::fingerprint::record_output;

/// The roster that comes from the system, and the files that go back to it.
#[derive(Debug, Args)]
pub(crate) struct LmsArgs {
    /// With --all: match the submissions with the students in this CSV file, by their IDs.
    ///
    /// It is the gradebook that Canvas exports, Moodle's grading worksheet, or a table with the
    /// columns `id` and `name`.
    #[arg(long, value_name = "FILE", requires = "class")]
    pub(super) roster: Option<PathBuf>,

    /// Write the table of --roster with the points filled in, ready to import.
    ///
    /// The cell of a student who has not submitted, or has an undecided item, stays as it is.
    #[arg(long, value_name = "FILE", requires = "roster")]
    gradebook: Option<PathBuf>,

    /// The column of --gradebook for the points [default: the title of the suite]
    ///
    /// It is added if the table does not have it. Otherwise the points are scaled to its maximum.
    #[arg(long, value_name = "TITLE", requires = "gradebook")]
    column: Option<String>,

    /// With --all: write each student's page into this directory or `.zip` file.
    ///
    /// If the submissions are from Canvas or Moodle, it can be uploaded there.
    #[arg(long, value_name = "PATH", requires = "class")]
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

    pub(super) fn read_roster(&self) -> Result<Option<StudentTable>, FatalError> {
        self.roster.as_deref().map(StudentTable::read).transpose()
    }

    /// Returns the gradebook, if one is wanted. `suite_titles` are the title and the name.
    pub(super) fn to_gradebook(
        &self,
        table: Option<&StudentTable>,
        suite_titles: [&str; 2],
    ) -> Result<Option<Gradebook>, FatalError> {
        let Some((path, table)) = self.gradebook.as_ref().zip(table) else {
            return Ok(None);
        };
        Gradebook::new(path, table.clone(), self.column.as_deref(), suite_titles).map(Some)
    }

    /// Returns the gradebook for shards that have been merged into `class`.
    pub(super) fn to_merged_gradebook(
        &self,
        table: Option<&StudentTable>,
        class: &ClassDocument,
    ) -> Result<Option<Gradebook>, FatalError> {
        if table.is_some() && !class.has_roster() {
            let reason = "the shards were graded without it";
            return Err(FatalError::ignored_flag("--roster", reason));
        }
        let title = &class.submissions[0].grade.title;
        self.to_gradebook(table, [title, &class.suite])
    }

    /// Saves `class` in `dir`, prints its table, and writes all exports. The table and the reports
    /// appear even if the class cannot be saved.
    pub(super) fn publish(
        &self,
        (dir, class): (PathBuf, ClassDocument),
        gradebook: Option<Gradebook>,
        program: &ProgramArgs,
        output: &Output,
        settings: &Settings,
    ) -> Result<Exit, FatalError> {
        let filled = gradebook
            .map(|gradebook| gradebook.fill(&class))
            .transpose()?;
        let save_result = write_class_file(&dir, &class);
        let outcome = CommandOutcome {
            dir,
            document: ResultDocument::Class(class),
        };
        let reports = &program.reports;
        let exit = reports.print_and_publish(&outcome, program.format, output, settings)?;

        if let Some((filled, path)) = filled.zip(self.gradebook.as_ref()) {
            Export::Gradebook.write(path, &filled.bytes)?;
            record_output(path);
            output.info(&filled.summary);
        }
        if let Some(path) = &self.feedback
            && let ResultDocument::Class(class) = &outcome.document
        {
            let pages = pluralize(write_feedback(path, &outcome.dir, class, settings)?, "page");
            output.info(&format!("{} has {pages} to hand back.", path.display()));
        }
        save_result?;
        Ok(exit)
    }
}
