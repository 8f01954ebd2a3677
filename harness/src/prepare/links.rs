//! Refuses the paths whose symbolic links would let a submission choose what it can read.

use std::path::Path;

use super::error::{PrepareError, PrepareErrorKind};
use crate::sandbox_policy::{find_outward_link, is_within, submission_root};

/// Fails if the absolute `path` starts in a submission and ends outside of it. The submission is
/// the copy that contains `path`, or else `folder`.
pub(super) fn refuse_escape(path: &Path, folder: Option<&Path>) -> Result<(), PrepareError> {
    let Some(root) = submission_root(path).or(folder) else {
        return Ok(());
    };
    if !path.starts_with(root) || !path.exists() || is_within(path, root) {
        return Ok(());
    }
    let message = format!("{} leads out of the submission", path.display());
    Err(PrepareError::new(PrepareErrorKind::Unreadable, message))
}

/// Like [`refuse_escape`], but the submission may start at any component of `path`.
pub(crate) fn refuse_outward_link(path: &Path) -> Result<(), PrepareError> {
    if let Some(root) = submission_root(path) {
        refuse_escape(path, None)?;
        return refuse_links_in(root);
    }
    refuse_links_in(path)
}

fn refuse_links_in(path: &Path) -> Result<(), PrepareError> {
    let Some(link) = find_outward_link(path) else {
        return Ok(());
    };
    let message = format!(
        "{} is a symbolic link that leads out of its directory. If you trust it, name its target.",
        link.display()
    );
    Err(PrepareError::new(PrepareErrorKind::Unreadable, message))
}
