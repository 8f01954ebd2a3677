//! The command-line interface. Results go to stdout, and everything else goes to stderr.
//!
//! A command parses its arguments, calls a lower layer, and prints the result.
//!
//! - `args`: declares the global flags and the full set of subcommands.
//! - `commands`: one module for each subcommand, with its arguments.
//! - `flags`: flags and flag values that several commands share.
//! - `output`: terminal output, progress lines, help and man pages.
//! - `outputs`: refuses to write over an input or a file of the user.
//! - `logging`: the debug log, which `SPLITBRAIN_LOG` enables.
//! - `names`, `workload`, `suite`, `program`, `store`: find workloads, suites, programs and stored
//!   runs.

mod args;
mod check_programs;
mod commands;
mod flags;
mod logging;
mod names;
mod output;
mod outputs;
mod program;
mod scenario;
mod shipped_files;
mod store;
mod submission;
mod suite;
mod workload;

use std::process::ExitCode;

use clap::{ArgMatches, CommandFactory, FromArgMatches};
use results::Exit;

use crate::error::{FatalError, catch_internal};
use crate::os::terminal;
use crate::program::Settings;
use crate::program::fingerprint::record_output;
use args::{Cli, Command};

/// Parses the command line, runs the subcommand and returns its exit code.
pub fn main() -> ExitCode {
    std::panic::set_hook(Box::new(terminal::print_panic));
    // Exits with code 2 on a usage error, and with code 0 after printing help or the version.
    let matches = output::help::get_matches(Cli::command);
    let mut cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.exit());
    if let Some((_, command)) = matches.subcommand() {
        record_seed_notation(command);
    }
    cli.color.apply();
    // `node` and `variant` run as programs under test. The harness records their stderr, so do not
    // write the debug log to it.
    if !matches!(cli.command, Command::Node { .. } | Command::Variant(_)) {
        logging::init();
    }

    let exit = match catch_internal(|| run(&mut cli, &matches)) {
        Ok(exit) => exit,
        Err(FatalError { exit, message }) => {
            terminal::eprintln(&format!("splitbrain: {message}"));
            exit
        }
    };
    exit.into()
}

/// Records how `--seed` was written, so that output uses the same notation.
fn record_seed_notation(command: &ArgMatches) {
    if let Ok(Some(mut values)) = command.try_get_raw("seed")
        && let Some(text) = values.next_back()
    {
        results::seed::set_cli_arg(&text.to_string_lossy());
    }
}

/// Decides about the sandbox of the programs that a command starts.
fn init_sandbox(command: &Command, output: &output::Output) -> Result<Settings, FatalError> {
    let (limits, out) = match command {
        Command::Test(args) => (&args.program.limits, &args.program.out),
        Command::Grade(args) if args.merge.is_empty() => (&args.program.limits, &args.program.out),
        Command::CheckSuite(args) => (&args.limits, &None),
        Command::Replay(args) => (&args.limits, &args.out),
        Command::Shrink(args) => (&args.limits, &args.out),
        Command::Debug(args) => (&args.limits, &None),
        Command::Campaign(args) if args.merge.is_empty() => (&args.limits, &args.out),
        // These start at most the user's own custom model. `log` sets up a sandbox if it replays.
        Command::Campaign(_)
        | Command::Check(_)
        | Command::Doctor
        | Command::Explain { .. }
        | Command::Generate(_)
        | Command::Grade(_)
        | Command::List { .. }
        | Command::Log(_)
        | Command::New { .. }
        | Command::Prune(_)
        | Command::Report(_)
        | Command::Serve(_) => return Ok(Settings::unsandboxed()),
        // A node is already in a sandbox, and a worker gets the settings of its parent.
        Command::Node { .. } | Command::Variant(_) | Command::Worker(_) => {
            return Ok(Settings::unsandboxed());
        }
    };

    // `grade` puts this error into its reports.
    if !matches!(command, Command::Grade(_)) {
        crate::program::require_utf8_dirs(out.as_slice())
            .map_err(|error| FatalError::new(Exit::Config, error.to_string()))?;
    }
    let mut settings = limits.init_sandbox(out.as_slice())?;
    settings.announces_builds = !output.quiet && !output.progress;
    if matches!(command, Command::Test(args) if args.is_command()) {
        crate::program::sandbox_policy::pass_compiler_variables(&mut settings);
    }

    // The report of a campaign or of `grade --all` covers many runs, possibly from several
    // machines, so print this machine's sandbox status up front.
    let has_many_runs = match command {
        Command::Campaign(_) => true,
        Command::Grade(args) => args.all.is_some() && !args.dry_run,
        _ => false,
    };
    if has_many_runs {
        let sandbox = crate::program::sandbox_policy::current_sandbox_info(false, &settings);
        output.info(&format!("Sandbox: {sandbox}"));
    }
    Ok(settings)
}

/// Keeps the files to which a command writes its results from counting as inputs.
fn record_outputs(command: &Command) {
    let mut files = match command {
        Command::Test(args) => args.program.reports.files(),
        Command::Grade(args) => [args.program.reports.files(), args.lms.outputs()].concat(),
        Command::Campaign(args) => args.reports.files(),
        Command::Replay(args) => args.reports.files(),
        Command::Shrink(_) | Command::Report(_) | Command::Log(_) => Vec::new(),
        // The output of a command such as `explain` may become an input.
        _ => return,
    };

    files.extend(["/dev/stdout".into(), "/dev/stderr".into()]);
    for file in &files {
        record_output(file);
    }
}

/// Returns whether a command of the user usually adds to the caches.
fn fills_caches(command: &Command) -> bool {
    matches!(
        command,
        Command::Test(_)
            | Command::Grade(_)
            | Command::CheckSuite(_)
            | Command::Campaign(_)
            | Command::Replay(_)
            | Command::Shrink(_)
    )
}

fn run(cli: &mut Cli, matches: &ArgMatches) -> Result<Exit, FatalError> {
    if let Command::Test(args) = &mut cli.command {
        args.adopt_words()?;
    }
    let output = output::Output::new(cli.quiet, cli.verbose);
    outputs::check(matches)?;
    if let Command::Grade(args) = &mut cli.command
        && let Some((_, matches)) = matches.subcommand()
    {
        commands::grade_recall::recall(args, matches, &output)?;
    }
    record_outputs(&cli.command);
    let settings = &init_sandbox(&cli.command, &output)?;
    let result = match &cli.command {
        Command::Test(args) => commands::test::run(args, &output, settings),
        Command::Grade(args) => commands::grade::run(args, &output, settings),
        Command::CheckSuite(args) => commands::check_suite::run(args, &output, settings),
        Command::Variant(args) => commands::check_suite::run_variant(args),
        Command::Check(args) => commands::check::run(args, &output, settings),
        Command::Replay(args) => commands::replay::run(args, &output, settings),
        Command::Log(args) => commands::log::run(args, &output, settings),
        Command::Debug(args) => commands::debug::run(args, &output, settings),
        Command::Shrink(args) => commands::shrink::run(args, &output, settings),
        Command::Campaign(args) => commands::campaign::run(args, &output, settings),
        Command::Report(args) => commands::report::run(args, &output, settings),
        Command::Serve(args) => commands::serve::run(args, &output, settings),
        Command::Prune(args) => store::prune(args, &output),
        Command::Worker(args) => commands::worker::run(args, &output),
        Command::List { what, filters } => commands::list::run(*what, filters, &output, settings),
        Command::Explain { name, file } => commands::explain::run(name, *file, &output, settings),
        Command::Node { name, bug } => commands::node::run(name, bug.as_deref()),
        Command::New {
            language,
            workload,
            dir,
        } => commands::new::run(language, workload, dir.as_deref(), &output, settings),
        Command::Doctor => commands::doctor::run(&output),
        Command::Generate(kind) => commands::generate::run(kind, Cli::command(), &output, settings),
    };

    // This comes last, so that the entries which the command has used are guarded.
    if fills_caches(&cli.command) {
        crate::program::cache::trim();
    }
    result
}
