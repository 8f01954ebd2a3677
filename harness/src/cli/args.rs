//! The clap definitions of the global flags and the list of subcommands.

use std::path::PathBuf;

use clap::{Parser, Subcommand};

use super::commands::{
    campaign, check, check_suite, debug, generate, grade, list, log, replay, report, serve, shrink,
    test, worker,
};
use super::flags::color_when::ColorWhen;
use super::store;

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
    /// Test a program with a workload or scenario, optionally under faults.
    Test(Box<test::TestArgs>),
    /// Score a program or a directory of submissions against a suite.
    Grade(Box<grade::GradeArgs>),
    /// Search for failures across many seeds, workloads and faults.
    Campaign(Box<campaign::CampaignArgs>),
    /// Test a suite against correct and broken programs.
    CheckSuite(check_suite::CheckSuiteArgs),
    /// Run a program as one of the variants of `check-suite`.
    #[command(hide = true)]
    Variant(check_suite::VariantArgs),
    /// Check a recorded history against a consistency model.
    Check(check::CheckArgs),
    /// Re-run a recorded test and verify that it reproduces exactly.
    Replay(replay::ReplayArgs),
    /// Print the operations, messages, faults and logs of a run as one timeline.
    Log(log::LogArgs),
    /// Replay a run up to a point, and open gdb or pdb there.
    Debug(debug::DebugArgs),
    /// Reduce a failed run to a smaller one that fails the same way.
    Shrink(shrink::ShrinkArgs),
    /// Generate reports from saved results, or compare two results.
    Report(report::ReportArgs),
    /// Start a local web server for browsing saved results.
    Serve(serve::ServeArgs),
    /// Delete old results and cached builds by age, count or total size.
    Prune(store::PruneArgs),
    /// Execute one task of a batch, such as a run of a campaign.
    #[command(hide = true)]
    Worker(worker::WorkerArgs),
    /// List workloads, suites, faults, models or past runs.
    #[command(arg_required_else_help = true)]
    List {
        /// The kind of item to list.
        #[arg(value_enum, value_name = "KIND")]
        what: list::ListKind,
        #[command(flatten)]
        filters: store::RunFilters,
    },
    /// Explain an anomaly, workload, suite, model, consistency level or fault.
    Explain {
        /// An anomaly, workload, suite, model, consistency level or fault.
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
    /// Create a starter node, an exercise, or a scenario for a server.
    New {
        /// python, go, java, javascript, rust or labrpc.
        ///
        /// labrpc is an adapter for raft.go from the MIT 6.5840 labs.
        language: String,
        /// A workload or a suite, by its name (see `splitbrain list`) or its file.
        ///
        /// `exercise` writes a workload, a check, a suite and a solution for a teacher to edit.
        /// `server` writes a server scenario with an adapter, and the name of a built-in server
        /// scenario copies that one. `model` writes a custom model.
        workload: String,
        /// Directory to create [default: the workload's name]
        dir: Option<PathBuf>,
    },
    /// Check support for virtual time, sandboxing and node languages.
    Doctor,
    /// Generate a JSON Schema, shell completions, the man page or an autograder.
    #[command(
        subcommand,
        subcommand_value_name = "KIND",
        subcommand_help_heading = "Kinds"
    )]
    Generate(generate::GenerateKind),
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use regex::Regex;

    use super::*;

    fn parse(line: &str) -> Result<String, clap::Error> {
        let words = std::iter::once("splitbrain").chain(line.split(' '));
        Cli::try_parse_from(words).map(|cli| format!("{cli:?}"))
    }

    #[test]
    fn aliases_and_bare_numbers_keep_their_meaning() {
        for (old, new) in [
            ("test --test-count 3", "test --seeds 3"),
            ("test --consistency-models causal", "test --level causal"),
            ("test --timeout 200", "test --timeout 0.2s"),
            ("check h --timeout 120", "check h --timeout 2m"),
        ] {
            assert_eq!(parse(old).unwrap(), parse(new).unwrap());
        }
    }

    #[test]
    fn every_duration_takes_a_unit_and_documents_its_bare_number() {
        let bare_unit = Regex::new(r"\(bare number: (m?s|min)\)").unwrap();
        let root = Cli::command();
        for command in root.get_subcommands().filter(|sub| !sub.is_hide_set()) {
            let start = match command.get_name() {
                "list" => "list runs".to_owned(),
                name => format!("{name} file"),
            };
            for flag in command.get_arguments() {
                let help = flag.get_help().unwrap_or_default().to_string();
                assert!(!help.contains("seconds"), "use a DURATION: {help}");
                if flag.get_value_names() != Some(&["DURATION".into()]) {
                    continue;
                }

                let line = format!("{start} --{} 7", flag.get_long().unwrap());
                parse(&format!("{line}h")).unwrap();
                let documented = bare_unit
                    .captures(&help)
                    .map(|unit| parse(&format!("{line}{}", &unit[1])).unwrap());
                assert_eq!(parse(&line).ok(), documented, "{line}");
            }
        }
    }
}
