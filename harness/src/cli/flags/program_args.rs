//! The program and output flags, shared by `test` and `grade`.

use std::path::PathBuf;

use clap::Args;
use clap::builder::FalseyValueParser;
use workloads::random::Seed;

use super::format::Format;
use super::report_flags::ReportFlags;
use crate::cli::FatalError;
use crate::cli::program::bin_parser;
use crate::program::Program;
use crate::supervisor::ClockMode;
use crate::workers::LimitFlags;

/// The prefixes of our flags that are unlikely to be meant for the program under test.
const DISTINCTIVE_FLAGS: [&str; 12] = [
    "--availability",
    "--consistency-models",
    "--crash-points",
    "--duplicate",
    "--explore",
    "--latency-dist",
    "--liveness",
    "--loss",
    "--nemesis",
    "--node-count",
    "--test-count",
    "--time-limit",
];

/// Returns an argument for the program that was probably meant for Splitbrain.
pub(crate) fn find_own_flag(args: &[String]) -> Option<&String> {
    args.iter()
        .find(|arg| DISTINCTIVE_FLAGS.iter().any(|flag| arg.starts_with(flag)))
}

/// Arguments shared by `test` and `grade`.
#[derive(Debug, Args)]
pub(crate) struct ProgramArgs {
    /// The node program: an executable, a source file, a project directory or an archive.
    ///
    /// Sources are built if necessary. Each node runs in its own working directory.
    #[arg(long, value_name = "PATH", value_parser = bin_parser())]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the node program.
    ///
    /// For `test` without --bin and a workload, a command to run as a test, in a copy of the
    /// current directory.
    #[arg(last = true, value_name = "ARGS")]
    pub(crate) args: Vec<String>,

    /// Random seed [default: random, but 1 for grade]
    ///
    /// The same seed generates the same operations and faults. SEED can be a decimal number, a hex
    /// number (0x...) or a git hash. The items of a suite may have fixed seeds instead.
    #[arg(long, value_name = "SEED")]
    pub(crate) seed: Option<Seed>,

    /// Write the results to DIR instead of under runs/.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Clock to use. Virtual time is deterministic and skips idle periods. `auto` selects virtual
    /// time if it is available.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockMode::Auto)]
    pub(crate) time: ClockMode,

    /// Execute each run twice to verify that it is deterministic (virtual time only). A passing run
    /// is reported as UNKNOWN if the second execution differs.
    #[arg(long)]
    pub(crate) verify: bool,

    /// Report a failed run as it is, without searching for a smaller one.
    #[arg(long, env = "SPLITBRAIN_NO_SHRINK", value_parser = FalseyValueParser::new())]
    pub(crate) no_shrink: bool,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    pub(crate) reports: ReportFlags,
}

impl ProgramArgs {
    /// Returns a usage error for an argument that has no effect. `has_program` is whether the
    /// command line names any program to run.
    pub(crate) fn validate(&self, has_program: bool) -> Result<(), FatalError> {
        if !has_program && !self.args.is_empty() {
            let args = format!("`-- {}`", self.args.join(" "));
            return Err(FatalError::ignored_flag(&args, "--bin is missing"));
        }
        if let Some(flag) = find_own_flag(&self.args) {
            let error = FatalError::ignored_flag(flag, "everything after `--` goes to the program");
            return Err(error
                .with_hint("Move it before `--`. If the program needs it, use a wrapper script."));
        }

        if self.verify && !self.time.is_virtual() {
            return Err(FatalError::ignored_flag(
                "--verify",
                "runs in real time are not deterministic",
            ));
        }
        Ok(())
    }

    /// Returns the program given by `--bin`, if any.
    pub(crate) fn to_program(&self) -> Option<Program> {
        self.bin.as_ref().map(|bin| Program::new(bin, &self.args))
    }
}

/// Generates a random seed. The seed has only 32 bits, so that it is easy to copy.
pub(crate) fn random_seed() -> Seed {
    let now = crate::run::store::now().timestamp().as_nanosecond();
    let hash = blake3::hash(format!("{now} {}", std::process::id()).as_bytes());
    let bytes = hash.as_bytes();
    let number = u32::from_le_bytes([bytes[0], bytes[1], bytes[2], bytes[3]]);
    Seed(u64::from(number))
}
