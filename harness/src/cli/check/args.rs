//! The arguments of `splitbrain check`.

use std::path::PathBuf;

use clap::Args;

use crate::cli::args::Format;
use crate::cli::level_name::LevelName;
use crate::cli::model_name::ModelName;

/// `splitbrain check`.
#[derive(Debug, Args)]
pub(crate) struct CheckArgs {
    /// The history, in JSON Lines or in Jepsen's EDN; `-` is stdin. The directory of a run is
    /// judged again by all checks of its workload.
    pub(super) file: PathBuf,

    /// What the history is about; the directory of a run says it itself.
    #[arg(long, value_enum)]
    pub(super) model: Option<ModelName>,

    /// Ask for this level of consistency. Without it the question is whether the history is
    /// linearizable, and if it is not, which weaker levels hold.
    #[arg(long, value_enum)]
    pub(super) level: Option<LevelName>,

    /// Values are [key, value], as Jepsen's `independent` writes them: many objects in one history.
    #[arg(long)]
    pub(super) independent: bool,

    /// What a register holds before anything is written, as JSON.
    #[arg(long, value_name = "VALUE", default_value = "null")]
    pub(super) initial: String,

    /// A cas that ended with `fail` found another value than it compared with. Without this it did
    /// nothing, for whatever reason.
    #[arg(long)]
    pub(super) failed_cas_found_another: bool,

    /// Judge while the history comes, and stop at the first violation: for pipes that do not end.
    #[arg(long, conflicts_with_all = ["independent", "level"])]
    pub(super) stop_on_violation: bool,

    /// How many can hold a semaphore at once.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(super) permits: u32,

    /// Stop after this many seconds; what is not decided by then is unknown.
    #[arg(long, value_name = "S")]
    pub(super) timeout: Option<u64>,

    /// Use at most so much memory for a search, in megabytes.
    #[arg(long, value_name = "MB", default_value_t = 1024)]
    pub(super) memory: usize,

    /// Write a page for a browser as well, with a drawing of what is wrong.
    #[arg(long, value_name = "FILE")]
    pub(super) html: Option<PathBuf>,

    /// Write a linearization of each object that has one: the lines in which operations begin, in
    /// the order in which they took effect.
    #[arg(long, value_name = "FILE")]
    pub(super) order: Option<PathBuf>,

    /// What to print on stdout.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}
