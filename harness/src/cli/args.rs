//! The clap definitions of the subcommands and their arguments.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

use super::commands::{campaign, check, check_suite, report, serve};
use super::flags::limit_flags::LimitFlags;
use super::flags::report_flags::ReportFlags;
use super::flags::run_flags::RunFlags;
use super::store;
use crate::batch::BuildOptions;
use crate::run::ClockMode;

/// A Jepsen-style test harness and consistency checker with deterministic replay.
#[derive(Debug, Parser)]
#[command(
    name = "splitbrain",
    version,
    propagate_version = true,
    args_override_self = true,
    max_term_width = 100
)]
pub(crate) struct Cli {
    /// The subcommand to run.
    #[command(subcommand)]
    pub(crate) command: Command,

    /// When to use color.
    #[arg(long, value_enum, value_name = "WHEN", default_value_t = ColorWhen::Auto, global = true)]
    pub(crate) color: ColorWhen,

    /// Do not print progress or hints.
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(crate) quiet: bool,

    /// Print full reports and log node problems to stderr as they happen.
    #[arg(short, long, global = true)]
    pub(crate) verbose: bool,
}

/// The subcommands of `splitbrain`.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Test a node program with one workload, optionally under faults.
    Test(Box<TestArgs>),
    /// Score a program or a directory of submissions against a suite.
    Grade(Box<GradeArgs>),
    /// Search for failures across many seeds, workloads and faults.
    Campaign(campaign::CampaignArgs),
    /// Merge the results of a sharded campaign.
    Merge(campaign::MergeArgs),
    /// Test a suite against correct and broken programs.
    CheckSuite(check_suite::CheckSuiteArgs),
    /// Run a program as one of the variants of `check-suite`.
    #[command(hide = true)]
    Variant(check_suite::VariantArgs),
    /// Test programs that communicate over TCP, with fault injection.
    Cluster(ClusterArgs),
    /// Check a recorded history against a consistency model.
    Check(check::CheckArgs),
    /// Re-run a recorded test and verify that it reproduces exactly.
    Replay(ReplayArgs),
    /// Reduce a failed run to a smaller one that fails the same way.
    Shrink(ShrinkArgs),
    /// Generate reports from saved results, or compare two results.
    Report(report::ReportArgs),
    /// Start a local web server for browsing saved results.
    Serve(serve::ServeArgs),
    /// Delete old results by age, count or total size.
    Prune(store::PruneArgs),
    /// Run one job of a campaign or of `grade --all`.
    #[command(hide = true)]
    Worker { command: i32, dir: PathBuf },
    /// List workloads, suites, faults, models or past runs.
    List {
        /// The kind of item to list.
        #[arg(value_enum, value_name = "KIND")]
        what: ListKind,
        #[command(flatten)]
        filters: store::RunFilters,
    },
    /// Explain an anomaly, workload, model, consistency level or fault.
    Explain {
        /// An anomaly, workload, model, consistency level or fault.
        name: String,
        /// Print the workload's TOML file for use as a template.
        #[arg(long)]
        file: bool,
    },
    /// Run a built-in reference node, optionally with an injected bug.
    Node {
        /// The node to run (see `splitbrain list nodes`).
        name: String,
        /// Bug to inject (see `splitbrain list bugs`).
        #[arg(long)]
        bug: Option<String>,
    },
    /// Create a starter node for a workload.
    New {
        /// python, go, javascript, rust or labrpc.
        ///
        /// labrpc is an adapter for raft.go from the MIT 6.5840 labs.
        language: String,
        /// A workload name (see `splitbrain list workloads`) or file.
        workload: String,
        /// Directory to create [default: the workload's name]
        dir: Option<PathBuf>,
    },
    /// Check support for virtual time, sandboxing and node languages.
    Doctor,
    /// Print the JSON Schema of a result document or an input file.
    Schema {
        /// The document or file type.
        #[arg(value_enum)]
        name: SchemaName,
    },
    /// Print a shell completion script.
    Completions {
        /// The target shell.
        #[arg(value_enum)]
        shell: Shell,
    },
    /// Print the man page in roff format.
    Man,
}

/// Arguments for `splitbrain test`.
#[derive(Debug, Args)]
pub(crate) struct TestArgs {
    /// Workload, network and fault options.
    #[command(flatten)]
    pub(crate) run: RunFlags,

    /// Run up to N times with different seeds, stopping at the first run that does not pass. The
    /// JSON output includes every run.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) test_count: u32,

    /// Print the last lines of each node's stderr after the run.
    #[arg(long)]
    pub(crate) log_stderr: bool,

    /// Log every message when it is sent.
    #[arg(long)]
    pub(crate) log_net_send: bool,

    /// Log every message when it is delivered.
    #[arg(long)]
    pub(crate) log_net_recv: bool,

    /// Program and output options.
    #[command(flatten)]
    pub(crate) program: ProgramArgs,
}

/// Arguments for `splitbrain grade`.
#[derive(Debug, Args)]
pub(crate) struct GradeArgs {
    /// A suite name (see `splitbrain list suites`) or a TOML file.
    ///
    /// You can also pass a workload name or workload file.
    pub(crate) suite: String,

    /// Run only this item (repeatable).
    #[arg(long, value_name = "ID")]
    pub(crate) item: Vec<String>,

    /// Show every failed item in full.
    ///
    /// By default, each distinct failure is shown once.
    #[arg(long)]
    pub(crate) full: bool,

    /// Directory of programs, used by clusters and by items that specify their own program.
    /// DIR is never modified. If you also pass --bin, its program replaces the cluster's background
    /// processes.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,

    /// Grade each file or folder in DIR as one submission.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["bin", "dir", "full"])]
    pub(crate) all: Option<PathBuf>,

    /// With --all: number of submissions to grade in parallel [default: one per CPU]
    #[arg(short, long, value_name = "N", requires = "all", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) jobs: Option<u16>,

    #[command(flatten)]
    pub(crate) recipe: BuildOptions,

    #[command(flatten)]
    pub(crate) strictness: super::flags::strictness::Strictness,

    /// Program and output options.
    #[command(flatten)]
    pub(crate) program: ProgramArgs,
}

/// Arguments for `splitbrain cluster`.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// A scenario name (see `splitbrain list scenarios`) or file.
    pub(crate) scenario: String,

    /// Directory of programs [default: .]
    ///
    /// The scenario specifies a subdirectory for each program. The programs run in a copy of DIR,
    /// so the original is never modified.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,

    /// Run this program in place of every background process.
    ///
    /// Each instance gets its own directory, and build steps are skipped.
    #[arg(long, value_name = "PATH")]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(crate) args: Vec<String>,

    /// Random seed (decimal, hex or a git hash).
    ///
    /// The seed determines which requests the clients send and which connections a lossy link
    /// drops.
    #[arg(long)]
    pub(crate) seed: Option<workloads::random::Seed>,

    /// Write the results to DIR instead of under runs/.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    pub(crate) reports: ReportFlags,
}

/// Arguments for `splitbrain replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The run to replay [default: runs/latest]
    ///
    /// RUN can be a run directory, its verdict.json, or a bundle from `report --bundle`.
    pub(crate) run: Option<PathBuf>,

    /// Run this program instead of the recorded one.
    ///
    /// Use this option to replay a bundle or a run whose program has moved.
    #[arg(long, value_name = "PATH")]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(crate) args: Vec<String>,

    /// Write the replay to DIR and keep it.
    ///
    /// By default, the replay is written next to the original run and deleted if the two match.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Clock to use. An exact replay requires virtual time.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockChoice::Auto)]
    pub(crate) time: ClockChoice,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Arguments for `splitbrain shrink`.
#[derive(Debug, Args)]
pub(crate) struct ShrinkArgs {
    /// The failed run to shrink [default: runs/latest]
    ///
    /// RUN can be a run directory or its verdict.json.
    pub(crate) run: Option<PathBuf>,

    /// Run this program instead of the recorded one.
    #[arg(long, value_name = "PATH")]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(crate) args: Vec<String>,

    /// Write the shrunk run to DIR [default: RUN-shrunk]
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Maximum number of runs to try.
    #[arg(long, value_name = "N", default_value_t = 500)]
    pub(crate) max_runs: u32,

    /// Maximum search time in seconds.
    #[arg(long, value_name = "S", default_value_t = 300)]
    pub(crate) max_seconds: u64,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,
}

/// Arguments shared by `test` and `grade`.
#[derive(Debug, Args)]
pub(crate) struct ProgramArgs {
    /// The node program.
    ///
    /// Each node runs in its own working directory.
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
    /// time if it is available. Transcript items always run in real time.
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

/// Output format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable text.
    Human,
    /// One JSON document.
    Json,
}

/// The value of `--time`, which selects virtual or real time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ClockChoice {
    /// Virtual time if this machine supports it, otherwise real time.
    Auto,
    /// Simulated clock: deterministic, skips idle time.
    Virtual,
    /// The system clock.
    Real,
}

impl ClockChoice {
    /// Converts the flag value to the corresponding `ClockMode`.
    pub(crate) fn to_clock_mode(self) -> ClockMode {
        match self {
            Self::Auto => ClockMode::Auto,
            Self::Virtual => ClockMode::Virtual,
            Self::Real => ClockMode::Real,
        }
    }
}

/// The kind of item that `splitbrain list` prints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListKind {
    /// Workloads for `test -w`.
    Workloads,
    /// Faults for `test --nemesis`.
    Faults,
    /// Suites for `grade`.
    Suites,
    /// Scenarios for `cluster`.
    Scenarios,
    /// Models for `check --model`, with their consistency levels.
    Models,
    /// Reference nodes for `node`.
    Nodes,
    /// Bugs for `node --bug`.
    Bugs,
    /// Protocol error codes.
    Errors,
    /// Anomalies that checks can report.
    Anomalies,
    /// Past runs under runs/.
    Runs,
}

/// The document or file type whose JSON Schema `splitbrain schema` prints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum SchemaName {
    /// `verdict.json` and `test --format json`.
    Verdict,
    /// `test --test-count N --format json`.
    Tests,
    /// `grade --format json`.
    Grade,
    /// `environment.json`.
    Environment,
    /// `check --format json`.
    Check,
    /// `grade --all --format json`.
    Class,
    /// `campaign.json` and `campaign --format json`.
    CampaignResult,
    /// A campaign file.
    Campaign,
    /// A suite file.
    Suite,
    /// A scenario file.
    Scenario,
    /// A workload file.
    Workload,
}

/// The value of `--color`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ColorWhen {
    /// On a terminal, unless `NO_COLOR` is set.
    Auto,
    /// Always.
    Always,
    /// Never.
    Never,
}

impl ColorWhen {
    /// Sets the global color choice for stdout and stderr.
    pub(crate) fn apply(self) {
        match self {
            Self::Auto => {}
            Self::Always => anstream::ColorChoice::Always.write_global(),
            Self::Never => anstream::ColorChoice::Never.write_global(),
        }
    }
}
