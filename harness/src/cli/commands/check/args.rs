//! The arguments of `splitbrain check`.

use std::path::PathBuf;

use clap::Args;

use crate::cli::flags::format::Format;
use crate::cli::flags::level_name::LevelName;
use crate::cli::flags::model_name::ModelName;

/// Arguments for `splitbrain check`.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// A history in JSON Lines or Jepsen EDN (`-` for stdin), or a run directory.
    ///
    /// A run directory is rechecked with all of its workload's checks.
    pub(super) file: PathBuf,

    /// Data type to check the history against (see `splitbrain list models`).
    ///
    /// Not needed for a run directory.
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(super) model: Option<ModelName>,

    /// Consistency level to check [default: linearizable]
    ///
    /// If you omit this option and a register history is not linearizable, the report shows which
    /// weaker levels hold. See `splitbrain list models` for the levels that each model supports.
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(super) level: Option<LevelName>,

    /// Read values as Jepsen's independent [key, value] pairs.
    #[arg(long)]
    pub(super) independent: bool,

    /// Initial value of each register, as JSON.
    #[arg(long, value_name = "VALUE", default_value = "null")]
    pub(super) initial: String,

    /// Assume that a cas fails only if the register does not hold the expected value. By default, a
    /// failed cas means only that the register was not changed.
    #[arg(long)]
    pub(super) failed_cas_found_another: bool,

    /// Check the history as it streams in, and stop at the first violation. This is useful when
    /// reading from a pipe that stays open.
    #[arg(long, conflicts_with_all = ["independent", "level"])]
    pub(super) stop_on_violation: bool,

    /// Number of permits in a semaphore.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(super) permits: u32,

    /// Report UNKNOWN if the search has not finished after S seconds.
    #[arg(long, value_name = "S")]
    pub(super) timeout: Option<u64>,

    /// Memory limit for the search, in megabytes.
    #[arg(long, value_name = "MB", default_value_t = 1024)]
    pub(super) memory: usize,

    /// Write an HTML report that visualizes the violation.
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,

    /// Write a valid operation order for each linearizable object, as a list of op numbers.
    #[arg(long, value_name = "FILE")]
    pub(super) order: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}
