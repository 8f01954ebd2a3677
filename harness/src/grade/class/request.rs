//! The inputs that a command names for a class, and their combination with its record.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use checker::Verdict;
use results::Exit;
use results::campaign::Shard;
use results::document::{ClassDocument, Record};
use results::outcome::read_class_file;
use workloads::suite::Suite;

use super::attempts::group_by_owner;
use super::dry_run::{SubmissionPlan, plan_all};
use super::files::{ClassFile, Copies};
use super::listing::{Listing, Source};
use super::names::NameMatcher;
use super::overrides::OverrideTargets;
use super::record::{grants_tag, record_of};
use super::roster::{Roster, RosterInputs};
use super::{Gradebook, StudentTable};
use crate::error::FatalError;
use crate::grade::layout::SubmissionLayout;
use crate::grade::regrade::{item_ids, usable};
use crate::grade::{GradeRequest, GradeTarget, SuiteSource, placeholder_grade};
use crate::program::Settings;
use crate::program::sandbox_policy::ScratchDir;
use crate::run::store::{DEFAULT_STORE_DIR, stored_results};
use crate::supervisor::cancellation::RunLimits;
use crate::workers::Reporter;

/// The submissions, the suite and the settings for grading a class.
pub(crate) struct ClassRequest<S> {
    /// The directory or archive of the submissions.
    pub(crate) submissions: PathBuf,
    pub(crate) source: S,
    /// The suite that `source` loads.
    pub(crate) suite: Suite,
    /// The settings of all runs, without a program or directory.
    pub(crate) target: GradeTarget,
    pub(crate) limits: RunLimits,
    /// The part of the submissions to grade.
    pub(crate) shard: Shard,
    /// Arguments for every program.
    pub(crate) args: Vec<String>,
    /// The flags behind these settings, for the next command.
    pub(crate) flags: BTreeMap<String, Vec<String>>,
    /// The names of the remembered inputs to drop, such as `roster`.
    pub(crate) forgotten: Vec<String>,
    /// The file with the options of individual submissions.
    pub(crate) overrides: Option<PathBuf>,
    /// The directory of the results, unless they are new and go into the store.
    pub(crate) dir: Option<PathBuf>,
    /// The students, if the command names a roster.
    pub(crate) table: Option<StudentTable>,
    /// The column for the points, if the command names one.
    pub(crate) column: Option<String>,
    /// Whether the command writes a gradebook.
    pub(crate) has_gradebook: bool,
    /// The roster, the overrides and the exports. They are not submissions, and none may see them.
    pub(crate) teacher_files: Vec<PathBuf>,
}

/// The suite of a class, as requests for a placeholder in place of a submission.
pub(super) struct Templates {
    /// The layout and the request for the selected items.
    pub(super) layout: SubmissionLayout,
    pub(super) selected: GradeRequest,
    /// The same for all items. Fingerprints use them, so that they do not depend on `--item`.
    pub(super) whole_layout: SubmissionLayout,
    pub(super) whole: GradeRequest,
}

/// Returns the hash by which a command without `--out` finds the results that it continues.
pub(super) fn location_hash(submissions: &Path, shard: Shard) -> String {
    let location = submissions.canonicalize().unwrap_or_default();
    let text = format!("{shard} {}", location.display());
    format!("blake3:{}", blake3::hash(text.as_bytes()))
}

/// Returns the newest class in the store that has graded `submissions` with the suite `name`.
pub(crate) fn find_stored_class(name: &str, submissions: &Path, shard: Shard) -> Option<PathBuf> {
    let hash = location_hash(submissions, shard);
    stored_results().find(|dir| {
        read_class_file(dir).is_ok_and(|class| class.suite == name && class.settings_hash == hash)
    })
}

impl<S: SuiteSource> ClassRequest<S> {
    /// Returns what would run for each submission, without building or running anything.
    pub(crate) fn dry_run(
        &self,
        reporter: &dyn Reporter,
        settings: &Settings,
    ) -> Result<Vec<SubmissionPlan>, FatalError> {
        let templates = self.validate(settings)?;
        let scratch = ScratchDir::create(settings)?;
        let mut earlier = None;
        if let Some(dir) = &self.dir {
            earlier = usable(read_class_file(dir).map(Some), reporter)?;
        }

        let (mut roster, _) =
            self.combine(earlier.as_ref(), scratch.path(), &templates, settings)?;
        // The scratch directory has no copies, so only the files that the command names are found.
        let copies = Copies(scratch.path());
        let entries = &mut roster.entries;
        entries.retain_mut(|entry| !entry.files.is_empty() && entry.locate(copies, settings));
        Ok(plan_all(entries, &templates.layout, &self.suite, settings)?)
    }

    /// Validates the suite once, so that its errors are not repeated for every submission.
    pub(super) fn validate(&self, settings: &Settings) -> Result<Templates, FatalError> {
        let target = &self.target;
        let (layout, selected) =
            SubmissionLayout::new(&self.source, &self.suite, target, settings)?;
        layout.validate(&target.build, &self.args)?;
        self.source_of_files().location()?;

        let (whole_layout, whole) = match self.source.without_selection() {
            Some(source) => {
                SubmissionLayout::new(&source, &source.load(settings)?, target, settings)?
            }
            None => (layout.clone(), selected.clone()),
        };
        Ok(Templates {
            layout,
            selected,
            whole_layout,
            whole,
        })
    }

    fn source_of_files(&self) -> Source<'_> {
        Source(&self.submissions)
    }

    /// Replaces the inputs of the `earlier` class that this command names. Returns the rows of the
    /// shard, and the new record. An archive of the class is unpacked below `dir`.
    pub(super) fn combine(
        &self,
        earlier: Option<&ClassDocument>,
        dir: &Path,
        templates: &Templates,
        settings: &Settings,
    ) -> Result<(Roster, Record), FatalError> {
        let whole = &templates.whole.suite;
        let mut record = match earlier {
            Some(class) => record_of(class, &item_ids(whole)),
            None => Record {
                omitted_items: item_ids(whole),
                ..Record::default()
            },
        };
        let table = self.choose_table(earlier, &mut record)?;
        let listing = self.list_files(table.as_ref(), &mut record, dir, settings)?;

        let recorded = record.files.iter().cloned().map(ClassFile::recorded);
        let files = Vec::from_iter(recorded.chain(listing.files));
        let names = Vec::from_iter(files.iter().map(|file| file.facts.name.as_str()));
        let matcher = NameMatcher::new(table.as_ref(), &whole.title, &names);
        let mut owners = group_by_owner(files, &matcher);
        let inputs = RosterInputs {
            table: table.as_ref(),
            options: &self.target.build,
            expected: &templates.whole_layout.expected,
        };
        inputs.add_missing_students(&mut owners);

        if self.forgets("overrides") {
            record.overrides.clear();
        }
        if let Some(file) = &self.overrides {
            let targets = OverrideTargets {
                owners: &Vec::from_iter(owners.iter().map(|owned| inputs.keys(owned))),
                items: &placeholder_grade(whole, Verdict::Unknown, "", "").items,
                earlier: &record.overrides,
            };
            record.overrides = targets.read(file)?;
        }
        record.flags.clone_from(&self.flags);
        record.grants_tag = grants_tag(&record, settings);

        let mut roster = Roster::new(owners, &inputs, &mut record)?;
        roster.ignored.splice(..0, listing.ignored);
        self.select_shard(&mut roster, &templates.layout)?;
        Ok((roster, record))
    }

    fn forgets(&self, name: &str) -> bool {
        self.forgotten.iter().any(|forgotten| forgotten == name)
    }

    /// Returns the roster that counts, and enters it and its column in `record`.
    fn choose_table(
        &self,
        earlier: Option<&ClassDocument>,
        record: &mut Record,
    ) -> Result<Option<StudentTable>, FatalError> {
        let has_lost_roster =
            earlier.is_some_and(|class| class.record.is_none() && class.has_roster());
        if has_lost_roster && self.table.is_none() && !self.forgets("roster") {
            return Err(FatalError::usage(
                "an earlier version of Splitbrain has graded this class with a roster, and has not \
                 stored it. Pass --roster once more",
            ));
        }

        let known = record.roster.take().filter(|_| !self.forgets("roster"));
        let table = match &self.table {
            Some(table) => Some(table.clone()),
            None => known.as_deref().map(StudentTable::restore).transpose()?,
        };
        record.roster = table.as_ref().map(|table| table.text.clone());
        let known_column = record.column.take().filter(|_| !self.forgets("column"));
        record.column = self.column.clone().or(known_column);

        // A mistake in the gradebook is reported before anything runs.
        if self.has_gradebook {
            let titles = [self.suite.title.as_str(), &self.suite.name];
            Gradebook::of_record(Some(record), None, titles)?;
        }
        Ok(table)
    }

    /// Lists the files that the command names. Enters the private paths in `record`.
    fn list_files(
        &self,
        table: Option<&StudentTable>,
        record: &mut Record,
        dir: &Path,
        settings: &Settings,
    ) -> Result<Listing, FatalError> {
        let absolute_paths = self.teacher_files.iter().flat_map(std::path::absolute);
        let texts = absolute_paths.filter_map(|path| path.into_os_string().into_string().ok());
        record.teacher_files.extend(texts);

        let mut excluded = Vec::from_iter(record.teacher_files.iter().map(PathBuf::from));
        excluded.extend_from_slice(&self.teacher_files);
        excluded.push(self.dir.clone().unwrap_or(DEFAULT_STORE_DIR.into()));
        excluded.extend(self.suite_file());

        let known_names = BTreeSet::from_iter(record.files.iter().map(|file| file.name.as_str()));
        let matcher = NameMatcher::new(table, &self.suite.title, &[]);
        let is_submission = |name: &str| {
            let found = matcher.find(name);
            known_names.contains(name) || found.exported.is_some() || !found.rows.is_empty()
        };
        let source = self.source_of_files();
        let listing = source.list(dir, &excluded, &is_submission, settings)?;
        record
            .sources
            .insert(source.location()?.to_string_lossy().into_owned());
        Ok(listing)
    }

    fn select_shard(
        &self,
        roster: &mut Roster,
        layout: &SubmissionLayout,
    ) -> Result<(), FatalError> {
        if !roster.has_submissions() {
            let message = format!("no submissions found in {}", self.submissions.display());
            return Err(FatalError::new(Exit::NothingToRun, message));
        }
        for entry in &roster.entries {
            layout.validate(&entry.options, &entry.args)?;
        }

        roster.select(self.shard);
        if !roster.has_submissions() {
            let message = format!("shard {} has no submissions. Use fewer shards", self.shard);
            return Err(FatalError::new(Exit::NothingToRun, message));
        }
        Ok(())
    }

    /// Returns the path of the suite, unless it is built in.
    pub(super) fn suite_file(&self) -> Option<PathBuf> {
        Some(PathBuf::from(self.source.name())).filter(|path| sandbox::lookup::is_file(path))
    }

    /// Returns the paths that no program may see, apart from the suite and the results.
    pub(super) fn private_paths(&self, record: &Record) -> Vec<PathBuf> {
        let recorded = record.sources.iter().chain(&record.teacher_files);
        let mut paths = Vec::from_iter(recorded.map(PathBuf::from));
        paths.extend_from_slice(&self.teacher_files);
        paths.push(self.submissions.clone());
        paths
    }
}
