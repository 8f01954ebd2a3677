//! The description of a directory that programs can change without an effect on the original.

use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The first kind of use for which the tracer copies a file. Lesser uses go to the original.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum CopyOn {
    /// Any use, because the sandbox hides the original.
    Lookup,
    /// Opening it. Locks and later writes then work as for any file of the run.
    Open,
    /// Changing it. This suits installed packages, which are large.
    Change,
}

/// Returns the rule for an entry of the lower directory, or `None` if programs do not see it. The
/// arguments are its real path, whether it is a directory, and the rule of its parent.
pub type CopyRule = Rc<dyn Fn(&Path, bool, CopyOn) -> Option<CopyOn>>;

/// A private, writable view of a directory, as with overlayfs. All paths are canonical.
#[derive(Clone)]
pub struct Layer {
    /// The path at which programs see the directory. It need not exist.
    pub path: PathBuf,
    /// The original, which is never changed.
    pub lower: PathBuf,
    /// The directory for the copies. Its entries take precedence over those of `lower`.
    pub upper: PathBuf,
    /// The rule of the directory itself.
    pub copy_on: CopyOn,
    /// The rule of each entry.
    pub rule: CopyRule,
}
