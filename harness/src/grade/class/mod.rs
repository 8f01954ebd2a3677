//! Grades a directory of submissions in parallel, for `grade --all`.
//!
//! The directory of the results is the record of the class, and each command edits it:
//!
//! ```text
//! named inputs + record ──► rows ──► stale cells run ──► record ──► exports
//! ```
//!
//! - `listing`, `files`: the submitted files, and the copies from which they can be graded again.
//! - `table`, `columns`, `names`, `attempts`: the students, and the files that belong to each.
//! - `request`, `record`, `overrides`, `roster`: combine the named inputs with the remembered ones.
//! - `update`: decides what each row needs.
//! - `commit`, `changes`: replace the record, and say which scores differ.
//! - `gradebook`, `scale`, `feedback`: write what goes back to the learning management system.

mod attempts;
mod changes;
mod columns;
mod commit;
mod dry_run;
mod feedback;
mod files;
mod gradebook;
mod listing;
mod merge;
mod names;
mod overrides;
mod record;
mod request;
mod retention;
mod roster;
mod scale;
mod submission;
mod table;
#[cfg(test)]
mod tests;
mod update;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use checker::formatting::{format_truncated_list, pluralize};
use results::Exit;
use results::document::{ClassDocument, GradeDocument, ItemResult, Record};
use results::outcome::{EXPORT_DIR, SUBMISSIONS_DIR, read_class_file, submission_dir};
use results::quote::escape_control;
use results::run_dir::{DirLock, ResultKind, remove_tree, resolve_subdir};
use results::writing::{Inputs, keep_previous};
use serde_json::json;

use super::SuiteSource;
use super::cells::CellHasher;
use super::regrade::{ItemSelection, check_suite, usable};
use super::resume::Resume;
use super::worker::{GradeListener, GradeTask, grade_all, suite_access};
use crate::error::FatalError;
use crate::program::Settings;
use crate::program::fingerprint::installed::InstalledFiles;
use crate::program::sandbox_policy::Trust;
use crate::run::store::{claim_dir, result_dir};
use crate::workers::{EventLog, Executor, ProgressLine, Reporter};
use commit::Transaction;
pub(crate) use dry_run::SubmissionPlan;
pub(crate) use feedback::write_feedback;
use files::Copies;
pub(crate) use gradebook::Gradebook;
pub(crate) use merge::merge;
use record::track_adjustments;
pub(crate) use record::unproven_grants;
pub(crate) use request::{ClassRequest, find_stored_class};
use request::{Templates, location_hash};
use roster::{Roster, RosterEntry};
pub(crate) use submission::ClassSubmission;
pub(crate) use table::StudentTable;
use update::{Planner, Update, to_row};

/// The number of submissions that a message names.
const MAX_NAMED_SUBMISSIONS: usize = 5;

/// The state of grading. `roster` has the order of the class's rows.
pub(crate) struct ClassGrader<'a, S> {
    request: &'a ClassRequest<S>,
    _lock: DirLock,
    templates: Templates,
    roster: Vec<RosterEntry>,
    /// The class as of the last command that has ended.
    earlier: Option<ClassDocument>,
    transaction: Transaction,
    /// The paths that no program may see.
    private_paths: Vec<PathBuf>,
    installed: InstalledFiles,
}

/// The end of a command that grades a class.
pub(crate) struct GradedClass {
    /// The directory of the results.
    pub(crate) dir: PathBuf,
    /// The grades. They are those of the directory, unless the command was interrupted.
    pub(crate) class: ClassDocument,
    /// Lists the scores that the command has changed.
    pub(crate) changes: Option<String>,
    /// The outcome of saving the class.
    pub(crate) saved: Result<(), FatalError>,
    _lock: DirLock,
}

impl<'a, S: SuiteSource> ClassGrader<'a, S> {
    /// Locks the directory of the results, and finds the cells that must run.
    pub(crate) fn open(
        request: &'a ClassRequest<S>,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let templates = request.validate(settings)?;
        let name = format!("class-{}", request.suite.name);
        let dir = result_dir(request.dir.clone(), &name, request.target.seed)?;
        let lock = claim_dir(&dir, ResultKind::Class)?;
        resolve_subdir(&dir, SUBMISSIONS_DIR)?;
        let earlier = usable(read_class_file(&dir).map(Some), reporter)?;
        if let Some(earlier) = &earlier {
            check_suite(&dir, &earlier.suite, &request.suite)?;
        }

        remove_tree(&dir.join(EXPORT_DIR))?;
        let (roster, record) = request.combine(earlier.as_ref(), &dir, &templates, settings)?;
        let mut grader = Self {
            private_paths: request.private_paths(&record),
            transaction: Transaction::new(dir, request.suite.name.clone()),
            installed: InstalledFiles::new(settings),
            roster: Vec::new(),
            _lock: lock,
            request,
            templates,
            earlier,
        };
        grader.plan(roster, record, reporter, settings)?;
        Ok(grader)
    }

    /// Decides what each row needs, and sets aside the grades that will be replaced.
    fn plan(
        &mut self,
        mut roster: Roster,
        mut record: Record,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<(), FatalError> {
        let request = self.request;
        let whole = &self.templates.whole;
        let dir = self.transaction.dir.clone();
        let was_omitted = |id: &str| record.omitted_items.iter().any(|omitted| omitted == id);
        let items = ItemSelection::new(&request.suite, &whole.suite, &was_omitted);
        record.omitted_items.clone_from(&items.omitted);
        for entries in [&mut roster.entries, &mut roster.other_shards] {
            track_adjustments(entries, &mut record.overrides, Copies(&dir), settings);
        }

        let mut excluded = self.private_paths.clone();
        excluded.extend(request.suite_file().into_iter().chain([dir.clone()]));
        let hasher = CellHasher { excluded, settings };
        let layout = Some(&self.templates.whole_layout);
        let shared = hasher.suite_inputs(whole, layout, &request.target, request.limits);

        let class = &mut self.transaction.class;
        class.settings_hash = location_hash(&request.submissions, request.shard);
        class.plan_hash = plan_hash(&roster, &record, &shared, request, whole, &hasher);
        class.other_shards = Vec::from_iter(roster.other_shards.iter().map(|row| row.name.clone()));
        class.ignored = std::mem::take(&mut roster.ignored);
        class.record = Some(record);
        self.check_shard()?;

        let mut planner = Planner {
            dir: &dir,
            committed: Planner::index(self.earlier.as_ref()),
            items: &items,
            whole,
            args: &request.args,
            hasher: &hasher,
            resume: Resume::new(&items, &shared, ItemResult::is_worth_retrying, settings),
            reporter,
            hashes: BTreeMap::new(),
        };
        for entry in &mut roster.entries {
            let (row, update) = planner.plan(entry)?;
            self.transaction.push(row, update);
        }
        let mut resume = planner.resume;

        self.keep_other_version(&shared.splitbrain, reporter)?;
        self.transaction
            .begin(self.earlier.as_ref(), reporter, settings)?;
        let version = Inputs {
            splitbrain: shared.splitbrain.clone(),
            ..Inputs::default()
        };
        version.write(&dir)?;
        for (file, _) in roster.entries.iter().flat_map(|entry| &entry.files) {
            Copies(&dir).save(file)?;
        }

        self.report(&roster, reporter);
        resume.report(reporter);
        self.installed = resume.installed;
        self.roster = roster.entries;
        Ok(())
    }

    /// Refuses to replace the results of another shard.
    fn check_shard(&self) -> Result<(), FatalError> {
        let class = &self.transaction.class;
        let Some(earlier) = self
            .earlier
            .as_ref()
            .filter(|known| known.plan_hash == class.plan_hash)
        else {
            return Ok(());
        };
        let others = BTreeSet::from_iter(&class.other_shards);
        let mut submitted = earlier.submissions.iter().filter(|row| !row.is_missing());
        if submitted.any(|row| others.contains(&row.name)) {
            let dir = self.transaction.dir.display();
            let message = format!("{dir} already contains another shard. Choose another --out.");
            return Err(FatalError::new(Exit::CannotCreate, message));
        }
        Ok(())
    }

    /// Keeps the earlier grades available, if they are not from this `version`.
    fn keep_other_version(&self, version: &str, reporter: &dyn Reporter) -> Result<(), FatalError> {
        let dir = &self.transaction.dir;
        if self.transaction.has_saved_grades() && Inputs::read(dir)?.splitbrain != version {
            let previous = keep_previous(dir)?;
            reporter.info(&format!(
                "The earlier grades are from another version of Splitbrain. They stay in {}.",
                previous.display()
            ));
        }
        Ok(())
    }

    /// Says how much is to do, and where the class differs from what the command names.
    fn report(&self, roster: &Roster, reporter: &dyn Reporter) {
        let list = |names: Vec<&String>| {
            let names = names
                .into_iter()
                .map(|name| escape_control(name).into_owned());
            format_truncated_list(names, MAX_NAMED_SUBMISSIONS)
        };

        let remaining = self.transaction.runs().count();
        let submitted = roster
            .entries
            .iter()
            .filter(|entry| !entry.files.is_empty());
        if let kept @ 1.. = submitted.count() - remaining {
            let dir = self.transaction.dir.display();
            let kept = pluralize(kept, "grade");
            reporter.info(&format!(
                "Resuming {dir}: {kept} unchanged, {remaining} to do."
            ));
        }
        if !roster.kept_later.is_empty() {
            reporter.info(&format!(
                "Keeping the later files of {}. To go back, ignore those files in --overrides.",
                list(roster.kept_later.iter().collect())
            ));
        }
        if !roster.unused_keys.is_empty() {
            reporter.info(&format!(
                "Warning: the overrides of {} have no effect, because the class has no such row.",
                list(roster.unused_keys.iter().collect())
            ));
        }
    }

    /// Runs the stale cells, and replaces the record unless that is interrupted. `log` receives a
    /// `submission` event for each submission that is graded.
    pub(crate) fn grade(
        mut self,
        log: EventLog<'_>,
        executor: &mut Executor,
    ) -> Result<GradedClass, FatalError> {
        let settings = executor.settings.clone();
        let rows = Vec::from_iter(self.transaction.runs().map(|(index, _)| index));
        let mut progress = executor.reporter.progress("submissions");
        progress.set_total(rows.len(), None);

        let dir = self.transaction.dir.clone();
        let tasks = self.tasks(&settings);
        let suite = &self.request.suite;
        let mut writer = GradeWriter {
            grader: &mut self,
            rows,
            settings: &settings,
            progress,
            log,
        };
        let result = grade_all(
            tasks,
            suite,
            &dir.join(SUBMISSIONS_DIR),
            &mut writer,
            executor,
        );
        drop(writer);
        // The next command replaces any leftovers.
        let _ = remove_tree(&dir.join(EXPORT_DIR));
        result?;

        let reporter = &*executor.reporter;
        let mut changes = None;
        let saved = if executor.signal_exit().is_some() {
            self.transaction.interrupt(reporter, &settings)
        } else {
            let class = &self.transaction.class;
            changes = self
                .earlier
                .and_then(|known| changes::describe_changes(&known, class));
            self.transaction.commit(reporter, &settings)
        };
        Ok(GradedClass {
            dir,
            class: self.transaction.class,
            changes,
            saved: saved.map_err(FatalError::from),
            _lock: self._lock,
        })
    }

    fn tasks(&self, settings: &Settings) -> Vec<GradeTask<S, ClassSubmission>> {
        let mut tasks = Vec::new();
        for (index, run) in self.transaction.runs() {
            let mut entry = self.roster[index].clone();
            entry.args.extend_from_slice(&self.request.args);
            let row = &self.transaction.class.submissions[index];
            let dir = submission_dir(&self.transaction.dir, row);

            let template = &self.templates.selected;
            let mut access = suite_access(template, &entry.options, &entry.args, settings);
            access.hidden.clone_from(&self.private_paths);
            access.hidden.push(self.transaction.dir.clone());
            access.writable.push(dir.clone());
            let uploads = entry.uploads.iter();
            access
                .uploads
                .extend(uploads.flat_map(|upload| std::path::absolute(upload.path())));

            let mut unadjusted = row.grade.clone();
            unadjusted.adjust(None);
            tasks.push(GradeTask {
                suite: self.request.source.clone(),
                target: self.request.target.clone(),
                subject: ClassSubmission {
                    entry,
                    layout: self.templates.layout.clone(),
                },
                dir,
                ids: run.ids.clone(),
                all_items: unadjusted.items,
                trust: Trust::Submission,
                is_watched: false,
                jobs: 1,
                steps: BTreeMap::new(),
                spent: Duration::ZERO,
                access,
            });
        }
        tasks
    }
}

/// Returns the fingerprint on which all shards of a class agree.
fn plan_hash<S>(
    roster: &Roster,
    record: &Record,
    shared: &Inputs,
    request: &ClassRequest<S>,
    whole: &super::GradeRequest,
    hasher: &CellHasher<'_>,
) -> String {
    let mut entries = Vec::from_iter(roster.entries.iter().chain(&roster.other_shards));
    entries.sort_by_key(|entry| &entry.name);

    let mut fingerprint = hasher.start();
    fingerprint.add_value(&(shared.hash(), &shared.consents, &record.omitted_items));
    fingerprint.add_value(&hasher.options_hash(whole, &request.target.build, &request.args));
    for nested in whole.with_nested() {
        fingerprint.add_value(&nested.suite);
    }
    for entry in entries {
        fingerprint.add_value(&(&entry.name, &entry.options, &entry.args));
        fingerprint.add_value(&(&entry.students, &entry.adjustment));
    }
    fingerprint.finish()
}

/// Saves each grade as soon as it is final.
struct GradeWriter<'a, 'b, S> {
    grader: &'a mut ClassGrader<'b, S>,
    /// The row of each task.
    rows: Vec<usize>,
    settings: &'a Settings,
    progress: Box<dyn ProgressLine>,
    log: EventLog<'a>,
}

impl<S> GradeListener for GradeWriter<'_, '_, S> {
    fn on_installed_files(&mut self, task_index: usize, paths: Vec<String>) {
        let grader = &mut *self.grader;
        if let Update::Run(run) = &mut grader.transaction.updates[self.rows[task_index]] {
            grader.installed.record(&mut run.inputs.installed, paths);
        }
    }

    fn on_grade(&mut self, task_index: usize, grade: GradeDocument) -> Result<(), FatalError> {
        if grade.interrupted {
            return Ok(());
        }
        let grader = &mut *self.grader;
        let index = self.rows[task_index];
        let row = to_row(
            &grader.roster[index],
            grade.clone(),
            &grader.templates.whole,
        );
        let has_pages = row.grade.has_same_results(&grade);
        let name = row.name.clone();
        let event = json!({"name": name, "points": row.grade.score(), "verdict": row.verdict()});

        self.progress.on_job_finished(&name, row.verdict());
        if let Err(error) = grader
            .transaction
            .finish_run(index, row, has_pages, self.settings)
        {
            self.progress
                .println(&format!("The grade of {name} was not saved: {error}"));
        }
        (self.log)("submission", event)
    }
}
