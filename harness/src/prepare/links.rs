//! Refuses the paths whose symbolic links would let a submission choose what it can read.

use std::path::Path;

use sandbox::lookup;

use super::error::{PrepareError, PrepareErrorKind};
use crate::program::Settings;
use crate::program::sandbox_policy::{find_outward_link, is_within, submission_root};

/// The part of a path that a submission controls. The copy of a submission always counts.
#[derive(Clone, Copy)]
pub(crate) enum UntrustedPart<'a> {
    /// The part below this folder of a submission, if there is one.
    Below(Option<&'a Path>),
    /// The submission may start at any component.
    Unknown,
}

/// Fails if the untrusted part of the absolute `path` leads out of the submission.
pub(crate) fn refuse_outward_link(
    path: &Path,
    part: UntrustedPart<'_>,
    settings: &Settings,
) -> Result<(), PrepareError> {
    let root = match part {
        UntrustedPart::Below(folder) => submission_root(path).or(folder),
        UntrustedPart::Unknown => submission_root(path),
    };
    if let Some(root) = root
        && path.starts_with(root)
        && lookup::exists(path)
        && !is_within(path, root)
    {
        let message = format!("{} leads out of the submission", path.display());
        return Err(PrepareError::new(PrepareErrorKind::Unreadable, message));
    }

    let unchecked_part = root.unwrap_or(path);
    if matches!(part, UntrustedPart::Unknown)
        && let Some(link) = find_outward_link(unchecked_part, settings)
    {
        let message = format!(
            "{} is a symbolic link that leads out of its directory. If you trust it, name its \
             target.",
            link.display()
        );
        return Err(PrepareError::new(PrepareErrorKind::Unreadable, message));
    }
    Ok(())
}
