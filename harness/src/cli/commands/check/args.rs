//! The arguments of `splitbrain check`.

use std::path::PathBuf;

use clap::Args;

use crate::cli::flags::format::Format;
use crate::cli::flags::level_name::LevelName;
use crate::cli::flags::model_name::{ModelName, ModelNameParser};

/// Arguments for `splitbrain check`.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// A history in JSON or Jepsen's EDN (`-` for stdin), a Jepsen store directory, or a run
    /// directory.
    ///
    /// A run directory is rechecked with all of its workload's checks.
    pub(super) file: PathBuf,

    /// Data type to check the history against (see `splitbrain list models`), or the path of a
    /// custom model.
    ///
    /// If you omit this option, the model is detected from the functions in the history.
    #[arg(long, value_parser = ModelNameParser, hide_possible_values = true)]
    pub(super) model: Option<ModelName>,

    /// Consistency or isolation level to check [default: the model's strongest]
    ///
    /// If you omit this option and the history is invalid, the report shows which weaker levels
    /// hold. See `splitbrain list models` for the levels that each model supports.
    #[arg(long, value_enum, hide_possible_values = true)]
    pub(super) level: Option<LevelName>,

    /// Let the checks of the other levels use the full time and memory limits.
    #[arg(long)]
    pub(super) all_levels: bool,

    /// Whether to read values as Jepsen's independent [key, value] pairs [default: detected]
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", hide_possible_values = true)]
    pub(super) independent: Option<bool>,

    /// Keep the order of the file, even if `time` contradicts it.
    #[arg(long)]
    pub(super) ignore_time: bool,

    /// Allow the accounts of a bank to be overdrawn.
    #[arg(long)]
    pub(super) allow_negative: bool,

    /// Initial value of each register, or the initial balances or total of a bank, as JSON.
    #[arg(long, value_name = "VALUE", default_value = "null")]
    pub(super) initial: String,

    /// Assume that a cas fails only if the register does not hold the expected value. By default, a
    /// failed cas means only that the register was not changed.
    #[arg(long)]
    pub(super) failed_cas_found_another: bool,

    /// Check the history as it streams in, and stop at the first violation. This is useful when
    /// reading from a pipe that stays open.
    #[arg(long, conflicts_with_all = ["independent", "level"], requires = "model")]
    pub(super) stop_on_violation: bool,

    /// Number of permits in a semaphore.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(super) permits: u32,

    /// Report UNKNOWN if the search has not finished after S seconds.
    #[arg(long, value_name = "S")]
    pub(super) timeout: Option<u64>,

    /// Memory limit for the search, in MiB.
    #[arg(long, value_name = "MIB", default_value_t = 1024)]
    pub(super) memory_limit: usize,

    /// Write an HTML report that visualizes the violation.
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,

    /// Write the dependency cycles in Graphviz's DOT language.
    #[arg(long, value_name = "FILE")]
    pub(super) dot: Option<PathBuf>,

    /// Write a valid operation order for each linearizable object, as a list of op numbers.
    #[arg(long, value_name = "FILE")]
    pub(super) order: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}
