//! Completes the command line of `grade --all` with the flags that its class remembers.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::PathBuf;

use checker::formatting::format_list;
use clap::parser::ValueSource;
use clap::{ArgMatches, Args, CommandFactory, FromArgMatches};
use results::campaign::Shard;
use results::document::Record;
use results::outcome::read_record;
use results::quote::shell_quote;

use super::campaign::resolve_shard;
use super::grade::GradeArgs;
use crate::cli::args::Cli;
use crate::cli::output::Output;
use crate::cli::{FatalError, suite};
use crate::grade::class::{find_stored_class, unproven_grants};
use crate::program::Settings;

/// The name for the arguments after `--`.
const PROGRAM_ARGS: &str = "args";

/// The flags that can change a grade, except those with which the user accepts a risk.
const REMEMBERED_FLAGS: [&str; 18] = [
    PROGRAM_ARGS,
    "availability",
    "build",
    "build-limit",
    "cpu-limit",
    "disk-limit",
    "env",
    "lenient",
    "memory-limit",
    "program",
    "recovery",
    "sandbox-read",
    "seed",
    "strict",
    "time",
    "verify",
    "wall-limit",
    "without",
];
/// The flags of which one replaces the other.
const OPPOSITE_FLAGS: [&str; 2] = ["lenient", "strict"];

/// The values of flags, by their names.
type Flags = BTreeMap<String, Vec<String>>;

/// Returns the values of `--forget`.
pub(super) fn forgettable_names() -> Vec<&'static str> {
    [&["column", "overrides", "roster"][..], &REMEMBERED_FLAGS].concat()
}

/// The facts about a class that a command needs before it sets up the sandbox.
#[derive(Debug, Clone)]
pub(super) struct Recalled {
    pub(super) shard: Shard,
    /// The directory of the results, unless they are new and go into the store.
    pub(super) dir: Option<PathBuf>,
    /// The given and the remembered flags.
    pub(super) flags: Flags,
}

/// Adds the remembered flags to `args`, if they are those of a class. `matches` is their origin.
pub(crate) fn recall(
    args: &mut GradeArgs,
    matches: &ArgMatches,
    output: &Output,
) -> Result<(), FatalError> {
    let Some((name, submissions)) = args.suite.as_ref().zip(args.all.as_ref()) else {
        return Ok(());
    };
    let settings = Settings::unsandboxed();
    let shard = resolve_shard(args.shard.as_deref(), output)?;
    let dir = match &args.program.out {
        Some(out) => Some(out.clone()),
        None => find_stored_class(&suite::load(name, &settings)?.name, submissions, shard),
    };

    let mut record = Record::default();
    if let Some(dir) = &dir {
        // The grader reports a class that is damaged or has a later format.
        record = match read_record(dir) {
            Err(error) if error.exit_code() == results::Exit::Io => return Err(error.into()),
            result => result.ok().flatten().unwrap_or_default(),
        };
    }

    let mut flags = given_flags(matches);
    let is_replaced = |name: &str| {
        let is_opposite = |flag: &str| OPPOSITE_FLAGS.contains(&flag);
        let mut given = flags.keys().chain(&args.forget);
        given.any(|given| given == name || (is_opposite(given) && is_opposite(name)))
            || (name == "overrides" && args.overrides.is_some())
    };
    let mut unproven = unproven_grants(&record, &settings);
    unproven.retain(|name| !is_replaced(name));
    refuse_grants(&unproven)?;

    let mut kept = record.flags;
    kept.retain(|name, _| REMEMBERED_FLAGS.contains(&name.as_str()) && !is_replaced(name));
    if !kept.is_empty() {
        *args = parse_with(&kept, output)?;
    }
    flags.append(&mut kept);
    args.recalled = Some(Recalled { shard, dir, flags });
    Ok(())
}

/// Returns those of the [`REMEMBERED_FLAGS`] that the command line has.
fn given_flags(matches: &ArgMatches) -> Flags {
    let command = GradeArgs::augment_args(clap::Command::new("grade"));
    let mut flags = Flags::new();
    for arg in command.get_arguments() {
        let id = arg.get_id().as_str();
        let name = arg.get_long().unwrap_or(id);
        if REMEMBERED_FLAGS.contains(&name)
            && matches.value_source(id) == Some(ValueSource::CommandLine)
        {
            let values = matches.get_raw(id).into_iter().flatten();
            let values = values.filter(|_| arg.get_action().takes_values());
            let texts = values.map(|value| value.to_string_lossy().into_owned());
            flags.insert(name.to_owned(), texts.collect());
        }
    }
    flags
}

fn refuse_grants(names: &[&str]) -> Result<(), FatalError> {
    let Some(first) = names.first() else {
        return Ok(());
    };
    let flags = Vec::from_iter(names.iter().map(|&name| match name {
        PROGRAM_ARGS => "arguments after `--`".to_owned(),
        _ => format!("--{name}"),
    }));
    let error = FatalError::usage(format!(
        "this class was last graded with {}, by another user or in another directory. Such inputs \
         give programs access to your files or variables, so they are not taken over",
        format_list(&flags)
    ));
    Err(error.with_hint(&format!(
        "Pass them again, or drop them, as in --forget {first}."
    )))
}

/// Parses the command line again, with these further `flags`.
fn parse_with(flags: &Flags, output: &Output) -> Result<GradeArgs, FatalError> {
    let mut added = Vec::new();
    for (name, values) in flags.iter().filter(|(name, _)| *name != PROGRAM_ARGS) {
        added.extend(values.is_empty().then(|| format!("--{name}")));
        added.extend(values.iter().map(|value| format!("--{name}={value}")));
    }
    if let Some(values) = flags.get(PROGRAM_ARGS) {
        added.push("--".to_owned());
        added.extend_from_slice(values);
    }
    let text = Vec::from_iter(added.iter().map(|word| shell_quote(word))).join(" ");

    let mut words = Vec::from_iter(std::env::args_os());
    let end = words
        .iter()
        .position(|word| word == "--")
        .unwrap_or(words.len());
    words.splice(end..end, added.into_iter().map(OsString::from));
    let parsed = Cli::command()
        .try_get_matches_from(words)
        .and_then(|matches| {
            let (_, matches) = matches.subcommand().expect("the command is `grade`");
            crate::cli::record_seed_notation(matches);
            GradeArgs::from_arg_matches(matches)
        });

    let args = parsed.map_err(|error| {
        let cause = error.to_string();
        let cause = cause.lines().next().unwrap_or_default();
        FatalError::usage(format!(
            "cannot use the earlier flags of this class, {text}\n{cause}"
        ))
        .with_hint("Pass another value, or drop the flag with --forget NAME.")
    })?;
    output.info(&format!("Using the earlier flags of this class: {text}"));
    Ok(args)
}
