//! The source locations that stack traces name.

use std::fmt;

/// Parts of the paths of runtimes and libraries.
const LIBRARY_PATH_PARTS: &[&str] = &[
    "/lib/python",
    "-packages/",
    "/node_modules/",
    "node:",
    "/go/src/",
    "/lib/go",
    "/sdk/go",
    "/src/runtime/",
    "/src/sync/",
    "/src/internal/",
    "/vendor/",
    // Modules of Go and of the JDK have this before their version.
    "@",
    "/rustc/",
    "/rustlib/",
    "/registry/src/",
    "/usr/include/",
    "/usr/src/debug/",
    "<",
];

/// A line of a source file. It is displayed as `FILE:LINE`, without directories.
pub(super) struct Location {
    pub(super) path: String,
    pub(super) line: u32,
}

impl Location {
    /// Parses `FILE:LINE`, ignoring any further colon-separated parts such as a column.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split(':');
        let path = parts.next().filter(|path| path.contains('.'))?;
        let line = parts.next()?.parse().ok()?;
        Some(Self {
            path: path.to_owned(),
            line,
        })
    }
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", base_name(&self.path), self.line)
    }
}

/// Returns whether a source file belongs to a runtime or a library.
pub(super) fn is_library_path(path: &str) -> bool {
    LIBRARY_PATH_PARTS.iter().any(|part| path.contains(part))
}

/// Returns the part of `path` after its last slash.
pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
