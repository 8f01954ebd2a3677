//! The command-line interface.
//!
//! Results go to stdout, and everything else goes to stderr. Each subcommand has its own module,
//! and `args` declares the full set of subcommands.

mod again;
mod args;
mod campaign;
mod check;
mod check_suite;
mod class;
mod cluster;
mod concepts;
mod doctor;
mod explain;
mod grade;
mod help;
mod interrupt;
mod level_name;
mod limit_flags;
mod list;
mod manual;
mod model_name;
mod names;
mod new;
mod node;
mod output;
mod progress;
mod replay;
mod report;
mod report_flags;
mod run_flags;
mod schema;
mod serve;
mod shrink;
mod store;
mod strictness;
mod suite;
mod test;
mod worker;
mod workload;

use std::process::ExitCode;

use clap::{ArgMatches, FromArgMatches};
use results::Exit;
use results::render::SerializeError;
use workloads::toml_file::FileErrors;

use args::{Cli, Command};

/// An error that ends a command, with the message to print and the exit code.
#[derive(Debug)]
pub(crate) struct CliError {
    exit: Exit,
    message: String,
}

impl CliError {
    fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self {
            exit,
            message: message.into(),
        }
    }

    /// Appends a line to the message.
    fn with_hint(self, line: &str) -> Self {
        Self::new(self.exit, format!("{}\n{line}", self.message))
    }

    fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// Creates the error for a workload, suite, scenario or campaign file that failed validation.
    fn invalid_file(kind: &str, name: &str, errors: &FileErrors) -> Self {
        let message = format!("invalid {kind} file {name}:\n\n{errors}");
        Self::new(Exit::Config, message)
    }
}

impl From<SerializeError> for CliError {
    fn from(error: SerializeError) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

/// Treats a JSON serialization failure as an internal error.
impl From<serde_json::Error> for CliError {
    fn from(error: serde_json::Error) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

impl From<std::io::Error> for CliError {
    fn from(error: std::io::Error) -> Self {
        Self::new(Exit::Io, error.to_string())
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "directory names and reports include the date"
)]
fn now() -> jiff::Zoned {
    jiff::Zoned::now()
}

/// Builds the single-threaded Tokio runtime for commands that spawn processes.
fn build_runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

/// Parses the command line, runs the subcommand and returns its exit code.
#[must_use]
pub fn main() -> ExitCode {
    // Exits with code 2 on a usage error, and with code 0 after printing help or the version.
    let matches = help::get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    record_seed_notation(&matches);
    cli.color.apply();
    let exit = match run(&cli) {
        Ok(exit) => exit,
        Err(CliError { exit, message }) => {
            anstream::eprintln!(
                "splitbrain: {}",
                results::render::escape_workflow_commands(&message)
            );
            exit
        }
    };
    exit.into()
}

/// Records how `--seed` was written, so that output uses the same notation.
fn record_seed_notation(matches: &ArgMatches) {
    let command = matches.subcommand().map(|(_, command)| command);
    let values = command.and_then(|command| command.try_get_raw("seed").ok().flatten());
    if let Some(text) = values.and_then(|mut values| values.next_back()) {
        results::seed::set_cli_arg(&text.to_string_lossy());
    }
}

/// Sets up the sandbox, if the command runs programs.
fn init_sandbox(command: &Command, output: &output::Output) -> Result<(), CliError> {
    let (limits, out) = match command {
        Command::Test(args) => (&args.program.limits, &args.program.out),
        Command::Grade(args) => (&args.program.limits, &args.program.out),
        Command::CheckSuite(args) => (&args.limits, &None),
        Command::Cluster(args) => (&args.limits, &args.out),
        Command::Replay(args) => (&args.limits, &args.out),
        Command::Shrink(args) => (&args.limits, &args.out),
        Command::Campaign(args) => (&args.limits, &args.out),
        _ => return Ok(()),
    };
    limits.init_sandbox(out.as_slice())?;
    // These reports cover many runs, possibly from several machines, so print the sandbox status
    // here.
    if matches!(command, Command::Campaign(_))
        || matches!(command, Command::Grade(args) if args.all.is_some())
    {
        output.info(&format!(
            "Sandbox: {}",
            crate::confine::current_confinement(false)
        ));
    }
    Ok(())
}

fn run(cli: &Cli) -> Result<Exit, CliError> {
    let output = output::Output::from_cli(cli);
    init_sandbox(&cli.command, &output)?;
    match &cli.command {
        Command::Test(args) => test::run(args, &output),
        Command::Grade(args) => grade::run(args, &output),
        Command::CheckSuite(args) => check_suite::run(args, &output),
        Command::Variant(args) => check_suite::run_variant(args),
        Command::Cluster(args) => cluster::run(args, &output),
        Command::Check(args) => check::run(args, &output),
        Command::Replay(args) => replay::run(args, &output),
        Command::Shrink(args) => shrink::run(args, &output),
        Command::Campaign(args) => campaign::run(args, &output),
        Command::Merge(args) => campaign::merge(args, &output),
        Command::Report(args) => report::run(args, &output),
        Command::Serve(args) => serve::run(args, &output),
        Command::Prune(args) => store::prune(args, &output),
        Command::Worker { command, dir } => worker::run(*command, dir, &output),
        Command::List { what, filters } => list::run(*what, filters, &output),
        Command::Explain { name, file } => explain::run(name, *file, &output),
        Command::Node { name, bug } => node::run(name, bug.as_deref()),
        Command::New {
            language,
            workload,
            dir,
        } => new::run(language, workload, dir.as_deref(), &output),
        Command::Doctor => doctor::run(&output),
        Command::Schema { name } => schema::run(*name, &output),
        Command::Completions { shell } => manual::print_completions(*shell),
        Command::Man => manual::print_man_pages(),
    }
}
