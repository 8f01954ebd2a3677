//! The program and output flags, shared by `test` and `grade`.

use std::path::PathBuf;

use clap::Args;

use super::clock_choice::ClockChoice;
use super::format::Format;
use super::limit_flags::LimitFlags;
use super::report_flags::ReportFlags;

/// Arguments shared by `test` and `grade`.
#[derive(Debug, Args)]
pub(crate) struct ProgramArgs {
    /// The node program: an executable, a source file, a project directory or an archive.
    ///
    /// Sources are built if necessary. Each node runs in its own working directory.
    #[arg(long, value_name = "PATH")]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the node program.
    #[arg(last = true, value_name = "ARGS")]
    pub(crate) args: Vec<String>,

    /// Random seed [default: chosen at random]
    ///
    /// The same seed generates the same operations and faults. SEED can be a decimal number, a hex
    /// number (0x...) or a git hash.
    #[arg(long, value_name = "SEED")]
    pub(crate) seed: Option<workloads::random::Seed>,

    /// Write the results to DIR instead of under runs/.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Clock to use. Virtual time is deterministic and skips idle periods. `auto` selects virtual
    /// time if it is available.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockChoice::Auto)]
    pub(crate) time: ClockChoice,

    /// Execute each run twice to verify that it is deterministic (virtual time only). A passing run
    /// is reported as UNKNOWN if the second execution differs.
    #[arg(long)]
    pub(crate) verify: bool,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    pub(crate) reports: ReportFlags,
}
