//! The programs of a project that has several.

use std::path::Path;

use super::bundle::Bundle;
use super::entry_point;
use super::error::PrepareError;
use super::project::{Project, SourceFile};
use super::recipe::Recipe;
use crate::program::Settings;

/// The files of a project that could be nodes. Paths are relative to its root.
pub struct Candidates {
    project: Project,
    files: Vec<SourceFile>,
}

impl Candidates {
    pub(super) fn new(project: Project) -> Self {
        let files = entry_point::plausible_files(&project, None)
            .into_iter()
            .cloned()
            .collect();
        Self { project, files }
    }

    /// Returns the entry points.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().map(|file| file.path.as_path())
    }

    /// Returns the recipe of the most likely program among `paths`.
    ///
    /// # Errors
    ///
    /// Fails if there is none, or if several are equally likely.
    pub fn choose(&self, paths: &[&Path], settings: &Settings) -> Result<Recipe, PrepareError> {
        let files = self
            .files
            .iter()
            .filter(|file| paths.contains(&file.path.as_path()))
            .collect();
        let entry = entry_point::choose(&self.project, files, "")?;
        Ok(Recipe::new(&self.project, entry, settings))
    }

    /// Returns a sign that the program at `entry` is not the student's.
    #[must_use]
    pub fn find_bundle(
        &self,
        entry: &Path,
        names_exercise: &dyn Fn(&Path) -> bool,
    ) -> Option<Bundle> {
        Bundle::detect(&self.project, entry, names_exercise)
    }

    /// Returns the error for a project in which a program may have been overlooked, because it has
    /// none or uses a language that is not built automatically.
    #[must_use]
    pub fn find_gap(&self) -> Option<PrepareError> {
        let has_gap = self.files.is_empty() || self.project.unsupported.is_some();
        has_gap.then(|| entry_point::no_program_error(&self.project))
    }
}
