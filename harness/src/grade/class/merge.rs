//! Combines the shards of a class.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use checker::report::Verdict;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, ItemResult, Submission};
use results::outcome::{
    CLASS_FILE, CommandOutcome, ResultDocument, SUBMISSIONS_DIR, submission_dir, write_class_file,
};
use results::run_dir::{DirLock, OwnFiles, ResultKind, remove_result, resolve_subdir};
use results::writing::{Inputs, Regrade};
use sandbox::lookup;
use workloads::random::Seed;

use super::StudentTable;
use super::files::Copies;
use super::record::record_of;
use crate::error::FatalError;
use crate::run::store::{claim_dir, result_dir};
use crate::workers::Reporter;

/// The results of one shard, or of an earlier merge.
struct ShardResult {
    dir: PathBuf,
    class: ClassDocument,
}

/// Combines the results in `dirs`, which must not be empty, with those that are already in `out`.
/// Their files are linked. A submission whose shard is missing is listed as not graded. `table`
/// replaces the stored roster. Also returns the output directory and the lock on it.
pub(crate) fn merge(
    dirs: &[PathBuf],
    out: Option<PathBuf>,
    table: Option<&StudentTable>,
    reporter: &dyn Reporter,
) -> Result<(PathBuf, ClassDocument, DirLock), FatalError> {
    let earlier_merge = out
        .iter()
        .filter(|dir| lookup::exists(dir.join(CLASS_FILE)));
    let shards = earlier_merge
        .chain(dirs)
        .map(|dir| read_shard(dir))
        .collect::<Result<Vec<_>, _>>()?;
    let chosen = choose_grades(&shards)?;

    let mut class = shards[0].class.clone();
    class.settings_hash.clear();
    class.submissions = chosen
        .values()
        .map(|&(_, submission)| submission.clone())
        .collect();
    for name in std::mem::take(&mut class.other_shards) {
        if !chosen.contains_key(name.as_str()) {
            class.submissions.push(missing_submission(
                name,
                &shards[0].class.submissions[0].grade,
            ));
        }
    }
    class.submissions.sort_by_cached_key(Submission::label);
    merge_records(&mut class, &shards, &chosen, table)?;

    let dir = result_dir(out, &format!("class-{}", class.suite), Seed(0))?;
    let lock = claim_dir(&dir, ResultKind::Class)?;
    resolve_subdir(&dir, SUBMISSIONS_DIR)?;
    write_class_file(&dir, &class)?;
    Inputs::read(&shards[0].dir)?.write(&dir)?;
    for (shard_dir, submission) in chosen.into_values() {
        let target = submission_dir(&dir, submission);
        if submission.is_missing() || shard_dir.canonicalize()? == dir.canonicalize()? {
            continue;
        }
        let source = submission_dir(shard_dir, submission);
        if let Err(error) = link_grade(&source, &target, &submission.grade) {
            let name = &submission.name;
            reporter.info(&format!(
                "The score of {name} was merged, but not all files: {error}"
            ));
        }
    }
    for file in class.record.iter().flat_map(|record| &record.files) {
        for shard in &shards {
            Copies(&dir).take_from(Copies(&shard.dir), file)?;
        }
    }
    let ShardResult { dir, class } = read_shard(&dir)?;
    Ok((dir, class, lock))
}

/// Gives the record of `class` the facts about each file from the shard that has graded it.
fn merge_records(
    class: &mut ClassDocument,
    shards: &[ShardResult],
    chosen: &BTreeMap<&str, (&Path, &Submission)>,
    table: Option<&StudentTable>,
) -> Result<(), FatalError> {
    if let Some(table) = table {
        if !class.has_roster() {
            let reason = "the shards were graded without it";
            return Err(FatalError::ignored_flag("--roster", reason));
        }
        if class.record.is_none() {
            class.record = Some(record_of(class, &[]));
        }
        class.record.get_or_insert_default().roster = Some(table.text.clone());
    }
    let Some(record) = &mut class.record else {
        return Ok(());
    };

    let mut dirs_by_name = BTreeMap::new();
    for (dir, row) in chosen.values() {
        let names = row.merged.iter().chain([&row.name]);
        dirs_by_name.extend(names.map(|name| (name, *dir)));
    }
    let mut graded_files = BTreeMap::new();
    for shard in shards {
        let files = shard.class.record.iter().flat_map(|record| &record.files);
        let own = files.filter(|file| dirs_by_name.get(&file.name) == Some(&shard.dir.as_path()));
        graded_files.extend(own.map(|file| ((&file.name, file.is_latin1), file)));
    }
    for file in &mut record.files {
        if let Some(&graded) = graded_files.get(&(&file.name, file.is_latin1)) {
            *file = graded.clone();
        }
    }
    record.pending.clear();
    Ok(())
}

/// Replaces the results of a submission in `target` with those of its `grade` in `source`.
fn link_grade(source: &Path, target: &Path, grade: &GradeDocument) -> std::io::Result<()> {
    remove_result(target)?;
    if Regrade(source).is_open() && !grade.inputs_hash.is_empty() {
        return Err(std::io::Error::other(
            "a regrade of its shard has not ended",
        ));
    }
    OwnFiles::of_result(source)?.link_into(target)
}

fn read_shard(path: &Path) -> Result<ShardResult, FatalError> {
    let CommandOutcome { dir, document } = CommandOutcome::open(path)?;
    match document {
        ResultDocument::Class(class) if !class.submissions.is_empty() => {
            Ok(ShardResult { dir, class })
        }
        _ => {
            let message = format!("{} is not a result of `grade --all`", path.display());
            Err(FatalError::new(Exit::BadData, message))
        }
    }
}

/// Returns the most complete grade of each submission, with the directory of its shard.
fn choose_grades(
    shards: &[ShardResult],
) -> Result<BTreeMap<&str, (&Path, &Submission)>, FatalError> {
    let mut chosen = BTreeMap::new();
    for ShardResult { dir, class } in shards {
        if class.plan_hash != shards[0].class.plan_hash {
            let subject = "the suite, the list of submissions, an option, a variable or the binary";
            return Err(mismatch_error(&shards[0].dir, dir, subject));
        }

        for submission in &class.submissions {
            let best = chosen
                .entry(submission.name.as_str())
                .or_insert((dir.as_path(), submission));
            let (best_dir, best_submission) = *best;
            if submission.is_finished()
                && best_submission.is_finished()
                && submission.grade.inputs_hash != best_submission.grade.inputs_hash
            {
                return Err(mismatch_error(
                    best_dir,
                    dir,
                    &format!("the files of {}", submission.name),
                ));
            }
            if rank(submission) > rank(best_submission) {
                *best = (dir, submission);
            }
        }
    }
    Ok(chosen)
}

/// Orders two grades of one submission. If both are complete, a violation outranks a pass, so that
/// the order of the shards does not matter.
fn rank(submission: &Submission) -> impl Ord {
    let grade = &submission.grade;
    (
        submission.is_finished(),
        !grade.is_worth_retrying(),
        std::cmp::Reverse(grade.points),
    )
}

fn mismatch_error(first: &Path, second: &Path, subject: &str) -> FatalError {
    let message = format!(
        "{} and {} differ in {subject}. No files were changed.",
        first.display(),
        second.display()
    );
    FatalError::new(Exit::BadData, message)
}

/// Returns an ungraded submission with the same items as `example`.
fn missing_submission(name: String, example: &GradeDocument) -> Submission {
    let items = example.items.iter().map(|item| ItemResult {
        cause: "not-run".into(),
        note: "its shard is missing".to_owned(),
        visibility: item.visibility.clone(),
        ..ItemResult::new(&item.id, &item.title, Verdict::Unknown, item.max_points)
    });
    let grade = GradeDocument::new(&example.suite, &example.title, &[], items.collect());
    Submission {
        name,
        merged: Vec::new(),
        students: Vec::new(),
        is_late: false,
        contents_hash: String::new(),
        grade,
    }
}
