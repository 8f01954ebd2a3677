//! The place of the teacher's files, which no search path may expose.

use std::path::{Path, PathBuf};

use super::files::real_path;
use crate::program::Settings;

/// The suite, the submissions of a class and the current directory. Solutions lie next to those.
pub(super) struct Course {
    /// Their canonical paths.
    paths: Vec<PathBuf>,
    is_graded: bool,
}

impl Course {
    pub(super) fn of(settings: &Settings) -> Self {
        let mut paths = settings.sources.read_files();
        paths.extend(settings.sources.models().into_iter().map(PathBuf::from));
        // A replay loads no suite, but its plan names the course.
        paths.extend_from_slice(&settings.course_paths);
        paths.push(".".into());
        Self {
            paths: paths.iter().map(|path| real_path(path)).collect(),
            is_graded: settings.trust().is_graded(),
        }
    }

    /// Returns whether `dir` contains a part of the course.
    pub(super) fn is_in(&self, dir: &Path) -> bool {
        let dir = real_path(dir);
        self.paths.iter().any(|path| path.starts_with(&dir))
    }

    /// Returns whether `dir` contains a part of the course that the programs must not see.
    pub(super) fn is_hidden_in(&self, dir: &Path) -> bool {
        self.is_graded && self.is_in(dir)
    }
}
