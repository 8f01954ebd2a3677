//! Writes the pages to hand back, for `--feedback`.

use std::collections::BTreeSet;
use std::io::{self, Cursor, Write};
use std::path::Path;

use results::Exit;
use results::document::{ClassDocument, Submission};
use results::outcome::{CommandOutcome, ResultDocument, find_saved_grade, resolve_submission_dir};
use results::render::LinkBase;
use results::run_dir::{REPORT_FILE, read_text};
use results::writing::{Export, ExportDir, is_stream};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::names::{ExportedName, NameMatcher, System, canvas, moodle};
use super::table::StudentTable;
use crate::error::FatalError;
use crate::program::Settings;
use crate::program::fingerprint::record_output;
use crate::run::report::report_page;

/// The length at which a student's name is cut. File systems allow 255 bytes.
const MAX_NAME_BYTES: usize = 150;

/// Writes each student's page of the class in `class_dir` to `path`, which is a zip file or else a
/// directory. Returns the number of pages.
pub(crate) fn write_feedback(
    path: &Path,
    class_dir: &Path,
    class: &ClassDocument,
    settings: &Settings,
) -> Result<usize, FatalError> {
    let cannot_write = |error: io::Error| {
        let message = format!("--feedback {}: {error}", path.display());
        FatalError::new(Exit::CannotCreate, message)
    };
    let pages = name_pages(class)?;

    let is_zip = path
        .extension()
        .is_some_and(|extension| extension.eq_ignore_ascii_case("zip"));
    if !is_zip && !is_stream(path)? {
        let names = Vec::from_iter(pages.iter().map(|(name, _)| Path::new(name)));
        let dir = ExportDir::begin(Export::Feedback, path, &names)?;
        for (name, submission) in &pages {
            let page = student_page(class_dir, submission, settings)?;
            record_output(&dir.write(name.as_ref(), page.as_bytes())?);
        }
        return Ok(pages.len());
    }

    // A pipe cannot seek, as the writer must.
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_level(Some(1));
    for (name, submission) in &pages {
        let page = student_page(class_dir, submission, settings)?;
        let started = archive.start_file(name, options).map_err(io::Error::from);
        started
            .and_then(|()| archive.write_all(page.as_bytes()))
            .map_err(cannot_write)?;
    }
    let bytes = archive.finish().map_err(io::Error::from)?.into_inner();
    Export::Feedback.write(path, &bytes)?;
    record_output(path);
    Ok(pages.len())
}

/// Returns the page that a student may see. The saved one is preferred, because the recordings of
/// its diagrams may have been deleted since.
fn student_page(
    class_dir: &Path,
    submission: &Submission,
    settings: &Settings,
) -> Result<String, FatalError> {
    let dir = resolve_submission_dir(class_dir, submission)?;
    // An earlier version has headed an adjusted page by the points of the program.
    if !submission.is_missing()
        && submission.grade.adjustment.is_none()
        && let Some(saved_dir) = find_saved_grade(&dir, &submission.grade)?
        && let Ok(page) = read_text(&saved_dir.join(REPORT_FILE))
    {
        return Ok(page);
    }
    let document = ResultDocument::Grade(submission.grade.clone());
    let outcome = CommandOutcome { dir, document };
    Ok(report_page(&outcome, &LinkBase::default(), settings)?.render())
}

/// Returns the relative path of each page. They are distinct, even if case is ignored.
pub(super) fn name_pages(class: &ClassDocument) -> Result<Vec<(String, &Submission)>, FatalError> {
    let roster = class
        .record
        .as_ref()
        .and_then(|record| record.roster.as_deref());
    let table = roster.map(StudentTable::restore).transpose()?;
    let matcher = NameMatcher::new(table.as_ref(), class.title(), &[]);
    let exported_name = |submission: &Submission| {
        let mut names = submission.merged.iter();
        names.find_map(|name| matcher.find(name).exported)
    };

    // In a group assignment, Moodle would take the ID of a student for that of a group.
    let has_groups = table.as_ref().is_none_or(|table| !table.groups.is_empty());
    let mut exported_names = class.submissions.iter().filter_map(exported_name);
    let takes_ids = !has_groups && exported_names.any(|name| name.system == System::Moodle);

    let mut used = BTreeSet::new();
    let mut pages = Vec::new();
    for submission in class.current_submissions() {
        if submission.is_missing() && submission.grade.adjustment.is_none() {
            continue;
        }
        let mut stem = page_stem(submission, exported_name(submission), takes_ids);
        while !used.insert(stem.to_lowercase()) {
            stem.push('~');
        }
        pages.push((stem + ".html", submission));
    }
    Ok(pages)
}

/// Returns the path, without an extension, under which the authors of `submission` get its page.
/// Canvas and Moodle find them by the IDs in it. If Moodle `takes_ids` of students, it also finds
/// those whose files it has not named.
fn page_stem(submission: &Submission, name: Option<ExportedName>, takes_ids: bool) -> String {
    let for_moodle = |author: &str, id: &str| {
        let author = if author.is_empty() {
            moodle::ANONYMOUS
        } else {
            author
        };
        moodle::feedback_stem(&to_file_name(author), &to_file_name(id))
    };
    let stem = match (name, &submission.students[..]) {
        (Some(name), _) if name.system == System::Moodle && !name.id.is_empty() => {
            Some(for_moodle(&name.author, &name.id))
        }
        (Some(name), _) => canvas::feedback_stem(&ExportedName {
            author: to_file_name(&name.author),
            ..name
        }),
        (None, [student]) if takes_ids => Some(for_moodle(&student.name, &student.id)),
        (None, _) => None,
    };
    stem.unwrap_or_else(|| to_file_name(&submission.label()))
}

/// Replaces the characters that Linux, macOS or Windows treats specially in the name of a file.
fn to_file_name(name: &str) -> String {
    let is_special = |c: char| c.is_control() || r#"/\:*?"<>|"#.contains(c);
    let name = name[..name.floor_char_boundary(MAX_NAME_BYTES)].replace(is_special, "_");
    match name.strip_prefix('.') {
        Some(rest) => format!("_{rest}"),
        None => name,
    }
}
