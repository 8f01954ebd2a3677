//! The directory in which a submission is built and run, as it appears in recorded paths.

/// The name of that directory.
pub const WORKSPACE_NAME: &str = "splitbrain-submission";

/// Returns a path in the copy of a submission relative to its root, and any other path as it is.
pub(crate) fn strip_workspace(path: &str) -> &str {
    let Some((_, in_workspace)) = path.split_once(&format!("/{WORKSPACE_NAME}/")) else {
        return path;
    };
    // The directory of the copy comes first.
    in_workspace
        .split_once(['/', '#'])
        .map_or(".", |(_, in_copy)| in_copy)
}
