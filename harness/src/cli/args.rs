//! All commands and their arguments.

use std::path::PathBuf;

use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

use super::limit_flags::LimitFlags;
use super::report_flags::ReportFlags;
use super::run_flags::RunFlags;
use super::{campaign, check, check_suite, report, serve, store};
use crate::batch::Recipe;
use crate::run::Clock;

/// Finds out whether a distributed program is right: runs your node program, alone or in a
/// cluster, under faults, and judges the answers.
#[derive(Debug, Parser)]
#[command(
    name = "splitbrain",
    version,
    propagate_version = true,
    args_override_self = true,
    max_term_width = 100
)]
pub(crate) struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub(super) command: Command,

    /// When to use colours.
    #[arg(long, value_enum, default_value_t = ColorWhen::Auto, global = true)]
    pub(super) color: ColorWhen,

    /// Say less on stderr: no progress, no hints.
    #[arg(short, long, global = true, conflicts_with = "verbose")]
    pub(super) quiet: bool,

    /// Print full reports, and log the problems of nodes to stderr as they happen.
    #[arg(short, long, global = true)]
    pub(super) verbose: bool,
}

/// The commands.
#[derive(Debug, Subcommand)]
pub(crate) enum Command {
    /// Run one workload against one node program, under faults, and judge it.
    Test(Box<TestArgs>),
    /// Run a whole suite against one program, or a class, and print the table with points.
    Grade(Box<GradeArgs>),
    /// Search for failures: programs, workloads and faults over many seeds.
    Campaign(campaign::CampaignArgs),
    /// Join the shards of a campaign.
    Merge(campaign::MergeArgs),
    /// Test a suite with broken and correct variants of a correct program.
    CheckSuite(check_suite::CheckSuiteArgs),
    /// Run a program as one of the variants of `check-suite`.
    #[command(hide = true)]
    Variant(check_suite::VariantArgs),
    /// Run a cluster of programs that talk over TCP, disturb their links, and judge what they did.
    Cluster(ClusterArgs),
    /// Judge a recorded history.
    Check(check::CheckArgs),
    /// Do a recorded run again and say whether it is the same, line by line.
    Replay(ReplayArgs),
    /// Find a smaller run that fails in the same way as a recorded one.
    Shrink(ShrinkArgs),
    /// Write pages and other formats of earlier results, or compare two.
    Report(report::ReportArgs),
    /// Browse the results on this machine.
    Serve(serve::ServeArgs),
    /// Remove old results, by age, number or size.
    Prune(store::PruneArgs),
    /// One job of a campaign or a class.
    #[command(hide = true)]
    Worker { command: i32, dir: PathBuf },
    /// List what there is.
    List {
        /// What to list.
        #[arg(value_enum)]
        what: ListWhat,
        #[command(flatten)]
        filters: store::RunFilters,
    },
    /// Say what an anomaly means, with a small example, or what a workload demands.
    Explain {
        /// The anomaly's name, as it stands in a verdict; or a workload.
        name: String,
        /// Print the file of a workload, to copy and change it.
        #[arg(long)]
        file: bool,
    },
    /// Be a reference node, on stdin and stdout or over HTTP, or one that is broken on purpose.
    Node {
        /// Which node: one of `splitbrain list nodes`.
        name: String,
        /// What shall be broken: one of `splitbrain list bugs`.
        #[arg(long)]
        bug: Option<String>,
    },
    /// Write a starter node that answers `init` and nothing else.
    New {
        /// python, go, javascript or rust; or labrpc, the adapter for a raft.go of MIT 6.5840.
        language: String,
        /// The workload that it will be for: one of `splitbrain list workloads`, or a file.
        workload: String,
        /// Where to write it; the workload's name by default.
        dir: Option<PathBuf>,
    },
    /// Say what this machine allows, and how to get what it lacks.
    Doctor,
    /// Print a machine-readable schema.
    Schema {
        /// Which document it describes.
        #[arg(value_enum)]
        name: SchemaName,
    },
    /// Print a script that completes commands and flags in a shell.
    Completions {
        /// Which shell.
        #[arg(value_enum)]
        shell: Shell,
    },
    /// Print the manual page, in roff.
    Man,
}

/// `splitbrain test`.
#[derive(Debug, Args)]
pub(crate) struct TestArgs {
    /// The run.
    #[command(flatten)]
    pub(super) run: RunFlags,

    /// Run this many times, with seed after seed, until a run is not valid. The JSON document then
    /// has all runs.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    pub(super) test_count: u32,

    /// Show what nodes write to stderr.
    #[arg(long)]
    pub(super) log_stderr: bool,

    /// Show every message as it is sent.
    #[arg(long)]
    pub(super) log_net_send: bool,

    /// Show every message as it is delivered.
    #[arg(long)]
    pub(super) log_net_recv: bool,

    /// The node program and where results go.
    #[command(flatten)]
    pub(super) program: ProgramArgs,
}

/// `splitbrain grade`.
#[derive(Debug, Args)]
pub(crate) struct GradeArgs {
    /// One of `splitbrain list suites`, or the path of a suite or of a workload file.
    pub(super) suite: String,

    /// Run only this item, by its id in the table; can be given several times.
    #[arg(long, value_name = "ID")]
    pub(super) item: Vec<String>,

    /// Show everything about every item that failed, instead of each cause once.
    #[arg(long)]
    pub(super) full: bool,

    /// The directory with the programs that items name, or with those of a cluster. Nothing is
    /// written in it. With --bin, that program runs in the place of all of a cluster that are not
    /// in the foreground.
    #[arg(long, value_name = "DIR")]
    pub(super) dir: Option<PathBuf>,

    /// Grade every file and folder in this directory as one submission.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["bin", "dir", "full"])]
    pub(super) all: Option<PathBuf>,

    /// With --all: how many submissions at a time; by default one for each processor.
    #[arg(short, long, value_name = "N", requires = "all", value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(super) jobs: Option<u16>,

    #[command(flatten)]
    pub(super) recipe: Recipe,

    #[command(flatten)]
    pub(super) strictness: super::strictness::Strictness,

    /// The node program and where results go.
    #[command(flatten)]
    pub(super) program: ProgramArgs,
}

/// `splitbrain cluster`.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// One of `splitbrain list scenarios`, or the path of a scenario file.
    pub(super) scenario: String,

    /// The directory with the programs, each in the directory that the scenario names. It is
    /// copied; nothing is written in it. By default it is this one, if anything in it is needed.
    #[arg(long, value_name = "DIR")]
    pub(super) dir: Option<PathBuf>,

    /// A program to run in the place of all that run in the background, each in a directory of its
    /// own; nothing is built then.
    #[arg(long, value_name = "PATH")]
    pub(super) bin: Option<PathBuf>,

    /// Arguments for the program of --bin.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(super) args: Vec<String>,

    /// Decides which connections a lossy link loses and what clients ask: a number, 0x..., or a git
    /// hash.
    #[arg(long)]
    pub(super) seed: Option<workloads::random::Seed>,

    /// Write the run directory here instead of below runs/.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,

    /// How the result is printed.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,

    #[command(flatten)]
    pub(super) reports: ReportFlags,
}

/// `splitbrain replay`.
#[derive(Debug, Args)]
pub(crate) struct ReplayArgs {
    /// The directory of a run, as below runs/ (runs/latest), its verdict.json, or the file of
    /// `report --bundle`.
    pub(super) run: PathBuf,

    /// The program, if it is not where it was; a run in one file needs it.
    #[arg(long, value_name = "PATH")]
    pub(super) bin: Option<PathBuf>,

    /// Arguments for the program of --bin.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(super) args: Vec<String>,

    /// Write the replay here and keep it. By default it stands beside the run, and is removed when
    /// it is the same.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,

    /// Which clock the replay has; in real time it cannot be the same.
    #[arg(long, value_enum, default_value_t = Time::Auto)]
    pub(super) time: Time,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,
}

/// `splitbrain shrink`.
#[derive(Debug, Args)]
pub(crate) struct ShrinkArgs {
    /// The directory of a run that is invalid, or its verdict.json.
    pub(super) run: PathBuf,

    /// Run this program instead of the recorded one.
    #[arg(long, value_name = "PATH")]
    pub(super) bin: Option<PathBuf>,

    /// Arguments for that program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(super) args: Vec<String>,

    /// Write the smallest run here instead of beside the run, as RUN-shrunk.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,

    /// Try at most this many smaller runs.
    #[arg(long, value_name = "N", default_value_t = 500)]
    pub(super) max_runs: u32,

    /// Try for at most this many seconds.
    #[arg(long, value_name = "S", default_value_t = 300)]
    pub(super) max_seconds: u64,

    /// What to print on stdout.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,
}

/// What `test` and `grade` share.
#[derive(Debug, Args)]
pub(crate) struct ProgramArgs {
    /// The node program; every node runs it in a directory of its own.
    #[arg(long, value_name = "PATH")]
    pub(super) bin: Option<PathBuf>,

    /// Arguments for the node program.
    #[arg(last = true, value_name = "ARGS")]
    pub(super) args: Vec<String>,

    /// The seed that decides operations and faults: a number, 0x..., or a git hash. Drawn and
    /// printed when it is not given.
    #[arg(long, value_name = "SEED")]
    pub(super) seed: Option<workloads::random::Seed>,

    /// Write the run directory here instead of below runs/.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,

    /// What to print on stdout.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,

    /// Which clock runs have. In virtual time a minute takes about a second, and the same seed
    /// gives the same bytes; transcripts run in real time.
    #[arg(long, value_enum, default_value_t = Time::Auto)]
    pub(super) time: Time,

    /// Do every run twice and say whether it was the same; a run that was not is not valid but
    /// unknown (virtual time only).
    #[arg(long)]
    pub(super) verify: bool,

    /// How long a run may take.
    #[command(flatten)]
    pub(super) limits: LimitFlags,

    #[command(flatten)]
    pub(super) reports: ReportFlags,
}

/// What to print on stdout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Tables and sentences.
    Human,
    /// One JSON document.
    Json,
}

/// Which clock runs have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Time {
    /// Virtual if this machine allows it.
    Auto,
    /// One that stands still while nodes compute.
    Virtual,
    /// The machine's.
    Real,
}

impl Time {
    pub(super) fn clock(self) -> Clock {
        match self {
            Self::Auto => Clock::Auto,
            Self::Virtual => Clock::Virtual,
            Self::Real => Clock::Real,
        }
    }
}

/// What `list` lists.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListWhat {
    /// What can be tested.
    Workloads,
    /// What the nemesis can do.
    Faults,
    /// What can be graded.
    Suites,
    /// Clusters of programs over TCP.
    Scenarios,
    /// The reference nodes.
    Nodes,
    /// What can be broken in them.
    Bugs,
    /// The error codes of the protocol.
    Errors,
    /// What can be found wrong.
    Anomalies,
    /// The runs below runs/.
    Runs,
}

/// Which document a schema describes.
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

/// When to use colours.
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
    /// Makes the choice known to all that print.
    pub(super) fn apply(self) {
        match self {
            Self::Auto => {}
            Self::Always => anstream::ColorChoice::Always.write_global(),
            Self::Never => anstream::ColorChoice::Never.write_global(),
        }
    }
}
