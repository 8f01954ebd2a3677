//! The globs that select a program. A submission can write its own, so matching takes linear time.

use std::path::Path;

use globset::{GlobBuilder, GlobSet};

/// Maximum length of a glob.
const MAX_PATTERN_BYTES: usize = 2048;

/// A glob for paths that are relative to the root of a project.
pub(crate) struct PathPattern(GlobSet);

/// The error for a glob that cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum PatternError {
    #[error("the pattern is longer than {MAX_PATTERN_BYTES} bytes")]
    TooLong,
    #[error(transparent)]
    Syntax(#[from] globset::Error),
}

impl PathPattern {
    /// Parses a glob, in which `*` matches within one name and `**` across directories.
    pub(crate) fn new(text: &str) -> Result<Self, PatternError> {
        if text.len() > MAX_PATTERN_BYTES {
            return Err(PatternError::TooLong);
        }
        let glob = GlobBuilder::new(text.trim_start_matches("./"))
            .literal_separator(true)
            .backslash_escape(false)
            .build()?;
        Ok(Self(GlobSet::builder().add(glob).build()?))
    }

    pub(super) fn matches(&self, path: &Path) -> bool {
        self.0.is_match(path)
    }
}
