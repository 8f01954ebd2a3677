//! The inputs for grading a class.

use std::path::{Path, PathBuf};

use results::Exit;
use results::outcome::EXPORT_DIR;
use serde_json::json;
use workloads::suite::{ItemKind, Suite};

use super::dry_run::{SubmissionPlan, plan_all};
use super::roster::{self, Roster};
use super::submission::Layout;
use crate::batch::error::FatalError;
use crate::batch::executor::LimitFlags;
use crate::batch::grade::{GradeRequest, GradeTarget, SuiteSource};
use crate::batch::store::DEFAULT_STORE_DIR;
use crate::os::list_dir;
use crate::prepare::{Export, hash_sources, is_archive};
use crate::program::Program;

/// The submissions, the suite and the settings for grading a class.
pub(crate) struct ClassRequest<S> {
    /// The directory or archive of the submissions.
    pub(crate) submissions: PathBuf,
    pub(crate) source: S,
    /// The suite that `source` loads.
    pub(crate) suite: Suite,
    /// The settings of all runs, without a program or directory.
    pub(crate) target: GradeTarget,
    pub(crate) limits: LimitFlags,
    /// Arguments for every program.
    pub(crate) args: Vec<String>,
    /// The file with the options of individual submissions.
    pub(crate) overrides: Option<PathBuf>,
    /// The directory of the results, if the user chose one.
    pub(crate) out: Option<PathBuf>,
    /// Further files that the command writes, which are not submissions.
    pub(crate) report_files: Vec<PathBuf>,
}

impl<S: SuiteSource> ClassRequest<S> {
    /// Returns what would run for each submission, without building or running anything.
    pub(crate) fn dry_run(&self) -> Result<Vec<SubmissionPlan>, FatalError> {
        let (layout, _) = self.validate()?;
        let scratch = tempfile::tempdir()?;
        // Report missing submissions with the same error as a real run.
        self.location()?;
        let roster = self.load_roster(scratch.path())?;
        Ok(plan_all(&roster.entries, &layout, &self.suite)?)
    }

    /// Validates the suite once, so that its errors are not repeated for every submission. Returns
    /// the expected layout of a submission, and the request for a placeholder.
    pub(super) fn validate(&self) -> Result<(Layout, GradeRequest), FatalError> {
        let target = GradeTarget {
            program: Some(Program::new("", &[])),
            dir: Some(".".into()),
            ..self.target.clone()
        };
        let request = self.source.request(&self.suite, &target)?;
        let layout = Layout::new(&self.source, &self.suite, &target, &request);
        Ok((layout, request))
    }

    /// Returns the canonical path of the submissions.
    pub(super) fn location(&self) -> Result<PathBuf, FatalError> {
        self.submissions.canonicalize().map_err(|error| {
            let message = format!("--all {}: {error}", self.submissions.display());
            FatalError::new(Exit::NoInput, message)
        })
    }

    /// Lists the submissions. If they are in an archive, first unpacks it below `dir`.
    pub(super) fn load_roster(&self, dir: &Path) -> Result<Roster, FatalError> {
        let mut excluded = self.report_files.clone();
        if let Some(file) = &self.overrides {
            excluded.push(file.clone());
        }

        let mut roster = if self.submissions.is_file() && is_archive(&self.submissions) {
            self.list_archive(dir, &excluded)?
        } else {
            excluded.push(self.out.clone().unwrap_or(DEFAULT_STORE_DIR.into()));
            let suite_file = PathBuf::from(self.source.name());
            if suite_file.is_file() {
                excluded.push(suite_file);
            }
            let paths = list_dir(&self.submissions).map_err(|error| {
                let dir = self.submissions.display();
                let message = format!("cannot read the --all directory {dir}: {error}");
                FatalError::new(Exit::NoInput, message)
            })?;
            Roster::new(&paths, &excluded, &self.target.build)
        };
        if roster.entries.is_empty() {
            let message = format!("no submissions found in {}", self.submissions.display());
            return Err(FatalError::new(Exit::NothingToRun, message));
        }

        if let Some(file) = &self.overrides {
            roster::apply_overrides(&mut roster.entries, file)?;
        }
        Ok(roster)
    }

    /// Unpacks the archive of all submissions below `dir`, and lists them.
    fn list_archive(&self, dir: &Path, excluded: &[PathBuf]) -> Result<Roster, FatalError> {
        let archive = &self.submissions;
        let mut export = Export::unpack(archive, &dir.join(EXPORT_DIR)).map_err(|error| {
            let message = format!("cannot unpack {}: {error}", archive.display());
            FatalError::new(Exit::BadData, message)
        })?;

        let mut roster = Roster::new(&export.paths, excluded, &self.target.build);
        for entry in &mut roster.entries {
            for upload in &mut entry.uploads {
                upload.damage = export.damage.remove(upload.path());
            }
        }
        Ok(roster)
    }

    /// Describes everything that affects the grades of all submissions.
    pub(super) fn describe_settings(&self, request: &GradeRequest) -> String {
        let options = json!([
            env!("CARGO_PKG_VERSION"),
            // The options of the build are hashed for each submission.
            (self.target.seed, self.target.clock, self.target.verify),
            self.limits,
            self.args
        ]);

        let mut text = options.to_string();
        for request in request.with_nested() {
            text += &format!("{:?}", request.suite.items);
            for item in &request.suite.items {
                if let ItemKind::Transcript(case) = &item.kind {
                    text.extend(case.peers.values().map(|peer| hash_sources(peer)));
                }
            }
        }
        text
    }
}
