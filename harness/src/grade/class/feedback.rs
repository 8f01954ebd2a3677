//! Writes the pages to hand back, for `--feedback`.

use std::collections::BTreeSet;
use std::io::{self, Cursor, Write};
use std::path::Path;

use results::Exit;
use results::document::{ClassDocument, Submission};
use results::outcome::{CommandOutcome, ResultDocument, resolve_submission_dir};
use results::render::LinkBase;
use results::run_dir::{REPORT_FILE, read_text};
use results::writing::{Export, ExportDir, is_stream};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::names::{ExportedName, System};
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
    let pages = name_pages(class);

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
    if !submission.is_missing()
        && let Ok(page) = read_text(&dir.join(REPORT_FILE))
    {
        return Ok(page);
    }
    let document = ResultDocument::Grade(submission.grade.clone());
    let outcome = CommandOutcome { dir, document };
    Ok(report_page(&outcome, &LinkBase::default(), settings)?.render())
}

/// Returns the relative path of each page. They are distinct, even if case is ignored.
pub(super) fn name_pages(class: &ClassDocument) -> Vec<(String, &Submission)> {
    let mut exported_names = class.submissions.iter().filter_map(exported_name);
    let is_from_moodle = exported_names.any(|name| name.system == System::Moodle);

    let mut used = BTreeSet::new();
    let mut pages = Vec::new();
    for submission in &class.submissions {
        let has_news = !submission.is_missing() || submission.grade.adjustment.is_some();
        if !submission.is_finished() || !has_news {
            continue;
        }
        for mut stem in page_stems(submission, is_from_moodle) {
            while !used.insert(stem.to_lowercase()) {
                stem.push('~');
            }
            pages.push((stem + ".html", submission));
        }
    }
    pages
}

/// Returns the paths, without an extension, under which the authors of `submission` get its page.
/// Canvas and Moodle find the student by the IDs in them.
fn page_stems(submission: &Submission, is_from_moodle: bool) -> Vec<String> {
    if is_from_moodle && !submission.students.is_empty() {
        let students = submission.students.iter();
        return students
            .map(|student| moodle_stem(&student.name, &student.id))
            .collect();
    }

    let stem = exported_name(submission).and_then(|name| match name.system {
        System::Moodle if !name.id.is_empty() => Some(moodle_stem(&name.author, &name.id)),
        System::Canvas {
            file_id: Some(file_id),
            ..
        } => Some(format!("{}_{file_id}_feedback", to_file_name(&name.owner))),
        _ => None,
    });
    vec![stem.unwrap_or_else(|| to_file_name(&submission.label()))]
}

fn exported_name(submission: &Submission) -> Option<ExportedName> {
    ExportedName::parse(submission.merged.first()?)
}

/// Moodle splits the name of the folder at its underscores.
fn moodle_stem(name: &str, id: &str) -> String {
    let name = if name.is_empty() { "Participant" } else { name };
    let name = to_file_name(name).replace('_', " ");
    format!("{name}_{}_assignsubmission_file_/{name}", to_file_name(id))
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
