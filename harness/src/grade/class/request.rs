//! The inputs for grading a class.

use std::path::{Path, PathBuf};

use results::Exit;
use results::campaign::Shard;
use results::outcome::{EXPORT_DIR, read_class_file};
use sandbox::lookup;
use workloads::suite::{ItemKind, Suite};

use super::dry_run::{SubmissionPlan, plan_all};
use super::overrides::apply_overrides;
use super::roster::{Roster, RosterEntry};
use super::{Gradebook, StudentTable};
use crate::error::FatalError;
use crate::grade::layout::SubmissionLayout;
use crate::grade::worker::suite_access;
use crate::grade::{GradeRequest, GradeTarget, SuiteSource};
use crate::os::list_dir;
use crate::prepare::scenario::add_scenario;
use crate::prepare::{Export, add_given_program, custom_model, is_archive};
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::ScratchDir;
use crate::program::{Program, Settings};
use crate::run::store::{DEFAULT_STORE_DIR, result_dir, stored_results};
use crate::workers::LimitFlags;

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
    /// The part of the submissions to grade.
    pub(crate) shard: Shard,
    /// Arguments for every program.
    pub(crate) args: Vec<String>,
    /// The file with the options of individual submissions.
    pub(crate) overrides: Option<PathBuf>,
    /// The directory of the results, if the user chose one.
    pub(crate) out: Option<PathBuf>,
    /// The students, if the teacher has a roster.
    pub(crate) table: Option<StudentTable>,
    pub(crate) gradebook: Option<Gradebook>,
    /// The roster, the overrides and the exports. They are not submissions, and none may see them.
    pub(crate) teacher_files: Vec<PathBuf>,
}

impl<S: SuiteSource> ClassRequest<S> {
    /// Returns what would run for each submission, without building or running anything.
    pub(crate) fn dry_run(&self, settings: &Settings) -> Result<Vec<SubmissionPlan>, FatalError> {
        let (layout, template) = self.validate(settings)?;
        let whole = self.whole_template(&template, settings)?;
        let scratch = ScratchDir::create(settings)?;
        // Report missing submissions with the same error as a real run.
        self.location()?;
        let mut roster = self.load_roster(scratch.path(), &layout, &whole.suite)?;
        roster.entries.retain(|entry| !entry.uploads.is_empty());
        Ok(plan_all(&roster.entries, &layout, &self.suite, settings)?)
    }

    /// Validates the suite once, so that its errors are not repeated for every submission. Returns
    /// the expected layout of a submission, and the request for a placeholder.
    pub(super) fn validate(
        &self,
        settings: &Settings,
    ) -> Result<(SubmissionLayout, GradeRequest), FatalError> {
        let (layout, template) =
            SubmissionLayout::new(&self.source, &self.suite, &self.target, settings)?;
        layout.validate(&self.target.build, &self.args)?;
        Ok((layout, template))
    }

    /// Returns the request for a placeholder with all items of the suite, given that for the
    /// selected ones. Fingerprints use it, so that they do not depend on `--item`.
    pub(super) fn whole_template(
        &self,
        template: &GradeRequest,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError> {
        let Some(source) = self.source.without_selection() else {
            return Ok(template.clone());
        };
        let suite = source.load(settings)?;
        let (_, whole) = SubmissionLayout::new(&source, &suite, &self.target, settings)?;
        Ok(whole)
    }

    /// Returns the canonical path of the submissions.
    pub(super) fn location(&self) -> Result<PathBuf, FatalError> {
        self.submissions.canonicalize().map_err(|error| {
            let message = format!("--all {}: {error}", self.submissions.display());
            FatalError::new(Exit::NoInput, message)
        })
    }

    /// Returns the directory of the results. By default, that is the newest one with the same
    /// settings.
    pub(super) fn result_dir(&self, settings_hash: &str) -> Result<PathBuf, FatalError> {
        let suite = &self.suite.name;
        let has_same_settings = |dir: &PathBuf| {
            read_class_file(dir)
                .is_ok_and(|class| class.suite == *suite && class.settings_hash == settings_hash)
        };
        let out = self.out.clone();
        let out = out.or_else(|| stored_results().find(has_same_settings));
        Ok(result_dir(
            out,
            &format!("class-{suite}"),
            self.target.seed,
        )?)
    }

    /// Lists the submissions of the shard. If they are in an archive, first unpacks it below `dir`.
    pub(super) fn load_roster(
        &self,
        dir: &Path,
        layout: &SubmissionLayout,
        whole: &Suite,
    ) -> Result<Roster, FatalError> {
        let mut excluded = self.teacher_files.clone();
        let mut roster = if lookup::is_file(&self.submissions) && is_archive(&self.submissions) {
            self.list_archive(dir, &excluded)?
        } else {
            excluded.push(self.out.clone().unwrap_or(DEFAULT_STORE_DIR.into()));
            excluded.extend(self.suite_file());
            let paths = list_dir(&self.submissions).map_err(|error| {
                let dir = self.submissions.display();
                let message = format!("cannot read the --all directory {dir}: {error}");
                FatalError::new(Exit::NoInput, message)
            })?;
            Roster::new(&paths, &excluded, self.table.as_ref(), &self.target.build)
        };
        if !roster.has_submissions() {
            let message = format!("no submissions found in {}", self.submissions.display());
            return Err(FatalError::new(Exit::NothingToRun, message));
        }

        if let Some(file) = &self.overrides {
            apply_overrides(&mut roster.entries, file, whole)?;
        }
        for entry in &roster.entries {
            layout.validate(&entry.options, &entry.args)?;
        }

        roster.select(self.shard);
        if !roster.has_submissions() {
            let message = format!("shard {} has no submissions. Use fewer shards", self.shard);
            return Err(FatalError::new(Exit::NothingToRun, message));
        }
        Ok(roster)
    }

    fn suite_file(&self) -> Option<PathBuf> {
        Some(PathBuf::from(self.source.name())).filter(|path| lookup::is_file(path))
    }

    /// Unpacks the archive of all submissions below `dir`, and lists them.
    fn list_archive(&self, dir: &Path, excluded: &[PathBuf]) -> Result<Roster, FatalError> {
        let archive = &self.submissions;
        let mut export = Export::unpack(archive, &dir.join(EXPORT_DIR)).map_err(|error| {
            let message = format!("cannot unpack {}: {error}", archive.display());
            FatalError::new(Exit::BadData, message)
        })?;

        let mut roster = Roster::new(
            &export.paths,
            excluded,
            self.table.as_ref(),
            &self.target.build,
        );
        for entry in &mut roster.entries {
            for upload in &mut entry.uploads {
                upload.damage = export.damage.remove(upload.path());
            }
        }
        Ok(roster)
    }

    /// Returns the fingerprint of the suite and the options, which identifies the results of the
    /// submissions at `location`.
    pub(super) fn settings_hash(
        &self,
        template: &GradeRequest,
        location: &Path,
        settings: &Settings,
    ) -> String {
        let mut fingerprint = Fingerprint::local(settings);
        fingerprint.add_value(&(location, self.shard));
        self.add_settings(&mut fingerprint, template);
        fingerprint.finish()
    }

    fn add_settings(&self, fingerprint: &mut Fingerprint, template: &GradeRequest) {
        let target = &self.target;
        fingerprint.add_value(&(target.seed, target.clock.is_virtual(), target.verify));
        fingerprint.add_value(&(&self.limits, &self.args));
        for request in template.with_nested() {
            // New weights need no runs.
            let mut suite = request.suite.clone();
            suite.items.iter_mut().for_each(|item| item.points = 0);
            fingerprint.add_value(&suite);
        }
    }

    /// Returns the fingerprint of everything that the grades of all submissions depend on.
    pub(super) fn shared_inputs_hash(
        &self,
        template: &GradeRequest,
        settings: &Settings,
    ) -> String {
        let mut fingerprint = self.start_fingerprint(settings);
        self.add_settings(&mut fingerprint, template);
        fingerprint.add_environment();
        custom_model::add_approved(&mut fingerprint, settings);

        for program in suite_access(template, &self.target.build, &self.args, settings).programs {
            add_given_program(&mut fingerprint, &program, &self.suite.name, settings);
        }
        for request in template.with_nested() {
            for item in &request.suite.items {
                if let ItemKind::Run(run) = &item.kind
                    && let Ok(scenario) = workloads::resolve_scenario(&run.options)
                {
                    add_scenario(&mut fingerprint, scenario, settings);
                }
            }
        }
        fingerprint.finish()
    }

    /// Returns the fingerprint on which all shards of a class agree.
    pub(super) fn plan_hash(
        roster: &Roster,
        whole: &GradeRequest,
        item_ids: &[String],
        shared_hash: &str,
        settings: &Settings,
    ) -> String {
        let mut entries: Vec<_> = roster.entries.iter().chain(&roster.other_shards).collect();
        entries.sort_by_key(|entry| &entry.name);

        let mut fingerprint = Fingerprint::portable(settings);
        fingerprint.add_value(&(shared_hash, item_ids));
        for request in whole.with_nested() {
            fingerprint.add_value(&request.suite);
        }
        for entry in entries {
            fingerprint.add_value(&(&entry.name, &entry.options, &entry.args));
            fingerprint.add_value(&(&entry.students, &entry.adjustment));
        }
        fingerprint.finish()
    }

    /// Returns the fingerprint of everything that the grade of one submission depends on.
    pub(super) fn inputs_hash(
        &self,
        entry: &RosterEntry,
        shared_hash: &str,
        settings: &Settings,
    ) -> String {
        let mut options = self.start_fingerprint(settings);
        options.add_value(&(&entry.options, &entry.args));
        entry.options.add_command_to(&mut options);
        options.add_program(&Program::new("", &entry.args).to_absolute(Path::new("."), settings));

        let mut fingerprint = Fingerprint::local(settings);
        fingerprint.add_value(&(shared_hash, options.finish()));
        for upload in &entry.uploads {
            upload.add_to(&mut fingerprint);
        }
        fingerprint.finish()
    }

    /// Starts a fingerprint of the teacher's files. Those of the students may be next to them.
    fn start_fingerprint(&self, settings: &Settings) -> Fingerprint {
        let mut fingerprint = Fingerprint::portable(settings);
        let others = self.teacher_files.iter().chain(&self.out);
        for path in others.chain([&self.submissions]).chain(&self.suite_file()) {
            fingerprint.exclude(path);
        }
        fingerprint
    }
}
