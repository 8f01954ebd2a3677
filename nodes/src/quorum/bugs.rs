//! The bugs that can be injected into a quorum replica. The workload file describes them.

use strum::EnumString;

/// An injectable bug. Its `--bug` name is the name of the variant in kebab case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString)]
#[strum(serialize_all = "kebab-case")]
pub(super) enum BugKind {
    WriteOne,
    ReadOne,
    VersionTie,
    NoReadRepair,
    AckBeforeReplication,
    AloneWhenCut,
}

/// The error returned when no replica bug has the given name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("node quorum-kv has no bug named {0:?}")]
pub struct UnknownBugError(pub String);

/// Looks up a bug by its `--bug` name.
pub(super) fn find_bug(name: &str) -> Result<BugKind, UnknownBugError> {
    name.parse().map_err(|_| UnknownBugError(name.to_owned()))
}
