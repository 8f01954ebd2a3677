//! The command line: what is asked for, and where the answers go.
//!
//! Results go to stdout, everything else to stderr. One file a command; `args` declares them all.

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

/// A command that could not do its job: what to say, and the exit code.
#[derive(Debug)]
pub(crate) struct Failure {
    exit: Exit,
    message: String,
}

impl Failure {
    fn new(exit: Exit, message: impl Into<String>) -> Self {
        Self {
            exit,
            message: message.into(),
        }
    }

    /// With a further line.
    fn and(self, line: &str) -> Self {
        Self::new(self.exit, format!("{}\n{line}", self.message))
    }

    fn usage(message: impl Into<String>) -> Self {
        Self::new(Exit::Usage, message)
    }

    /// A workload, suite, scenario or campaign file that failed validation.
    fn invalid_file(kind: &str, name: &str, errors: &FileErrors) -> Self {
        let message = format!("invalid {kind} file {name}:\n\n{errors}");
        Self::new(Exit::Config, message)
    }
}

impl From<SerializeError> for Failure {
    fn from(error: SerializeError) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

/// A document that cannot be written is our fault.
impl From<serde_json::Error> for Failure {
    fn from(error: serde_json::Error) -> Self {
        Self::new(Exit::Internal, error.to_string())
    }
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::new(Exit::Io, error.to_string())
    }
}

#[expect(clippy::disallowed_methods, reason = "dates in names and reports")]
fn now() -> jiff::Zoned {
    jiff::Zoned::now()
}

/// The runtime of a command that starts processes.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
}

/// Runs the program with the arguments of this process.
#[must_use]
pub fn main() -> ExitCode {
    // Usage errors end here with code 2, help and version with 0.
    let matches = help::get_matches();
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    remember_seed(&matches);
    cli.color.apply();
    let exit = match run(&cli) {
        Ok(exit) => exit,
        Err(Failure { exit, message }) => {
            anstream::eprintln!(
                "splitbrain: {}",
                results::render::without_commands(&message)
            );
            exit
        }
    };
    exit.into()
}

/// Records how `--seed` was written, so that output uses the same notation.
fn remember_seed(matches: &ArgMatches) {
    let command = matches.subcommand().map(|(_, command)| command);
    let values = command.and_then(|command| command.try_get_raw("seed").ok().flatten());
    if let Some(text) = values.and_then(|mut values| values.next_back()) {
        results::seed::set_given(&text.to_string_lossy());
    }
}

/// Sets up the sandbox, if the command runs programs.
fn confine(command: &Command, output: &output::Output) -> Result<(), Failure> {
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
    limits.confine(out.as_slice())?;
    // Their tables are about many runs, perhaps of several machines.
    if matches!(command, Command::Campaign(_))
        || matches!(command, Command::Grade(args) if args.all.is_some())
    {
        output.say(&format!("Sandbox: {}", crate::confine::confinement(false)));
    }
    Ok(())
}

fn run(cli: &Cli) -> Result<Exit, Failure> {
    let output = output::Output::of(cli);
    confine(&cli.command, &output)?;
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
        Command::Completions { shell } => manual::completions(*shell),
        Command::Man => manual::man(),
    }
}
