//! Recognizes directories whose programs may have come with a course instead of from the student.
//!
//! No file says who wrote it. These signs therefore only raise a doubt, and only if the submission
//! has other programs. They never cost points.

use std::path::Path;

use super::project::{Project, static_regex};

/// A sign that a directory holds someone else's programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bundle {
    /// The directory's name says so.
    Demos,
    /// It has its own README or license, and programs that are named after exercises.
    SeparateProject,
}

impl Bundle {
    /// Examines the directories above the program `entry`. One that `names_exercise` is the
    /// student's, as `3a/` with a README or `counter-demo/` are.
    pub(super) fn detect(
        project: &Project,
        entry: &Path,
        names_exercise: &dyn Fn(&Path) -> bool,
    ) -> Option<Self> {
        let demo_word = static_regex!(r"(?i)(^|[^a-z])(demos?|examples|samples?)($|[^a-z])");

        let mut bundle = None;
        for dir in entry.ancestors().skip(1) {
            let Some(name) = dir.file_name() else {
                break;
            };
            if demo_word.is_match(&name.to_string_lossy()) && !names_exercise(dir) {
                return Some(Self::Demos);
            }
            if project.documented_dirs.contains(dir) && !names_exercise(dir) {
                bundle = names_exercise(entry).then_some(Self::SeparateProject);
            }
        }
        bundle
    }
}

/// Returns whether `path` is a README or a license.
pub(super) fn is_project_document(path: &Path) -> bool {
    let stem = path.file_stem().unwrap_or_default();
    stem.eq_ignore_ascii_case("readme") || stem.eq_ignore_ascii_case("license")
}
