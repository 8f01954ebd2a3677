//! The programs of a project that has several, and the evidence for choosing among them.

use std::path::Path;

use super::entry_point;
use super::error::PrepareError;
use super::project::{Project, SourceFile};
use super::recipe::Recipe;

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
        self.files.iter().map(|it| it.path.as_path())
    }

    /// Returns the recipe of the most likely program among `paths`.
    ///
    /// # Errors
    ///
    /// Fails if there is none, or if several are equally likely.
    pub fn choose(&self, paths: &[&Path]) -> Result<Recipe, PrepareError> {
        let files = self
            .files
            .iter()
            .filter(|it| paths.contains(&&*it.path))
            .collect();
        Ok(Recipe::new(
            &self.project,
            entry_point::choose(&self.project, files, "")?,
        ))
    }

    /// Returns whether `entry`, or a module that it may use, contains one of `words`. Case and
    /// underscores are ignored, so that `add_ok` finds `AddOk`.
    #[must_use]
    pub fn mentions(&self, entry: &Path, words: &[String]) -> bool {
        let letters = |text: &str| text.to_lowercase().replace('_', "").replace('\'', "\"");
        let belongs_to = |file: &SourceFile, other: &SourceFile| {
            file.path == other.path
                || file.path.starts_with(other.dir()) && !entry.starts_with(other.dir())
        };
        let may_use = |file: &&SourceFile| {
            file.path == entry
                || !file.is_auxiliary() && !self.files.iter().any(|it| belongs_to(file, it))
        };
        let mut texts = self
            .project
            .files
            .iter()
            .filter(may_use)
            .map(|it| letters(&it.text));
        texts.any(|text| words.iter().any(|word| text.contains(&letters(word))))
    }

    /// Returns the error for a project in which a program may have been overlooked, because it has
    /// none or uses a language that is not built automatically.
    #[must_use]
    pub fn find_gap(&self) -> Option<PrepareError> {
        (self.files.is_empty() || self.project.unsupported.is_some())
            .then(|| entry_point::no_program_error(&self.project))
    }
}
