//! The layout of `-h`, `--help` and the man page.
//!
//! The argument structs declare the flags and their descriptions. This module adds the examples
//! and headings from `help.toml`. It does so only when help is requested, to keep startup fast.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::sync::LazyLock;

use clap::builder::PossibleValue;
use clap::error::ErrorKind;
use clap::{Arg, ArgAction, ArgMatches, Command};
use results::render::escape_for_terminal;
use serde::Deserialize;

static HELP: LazyLock<HelpFile> =
    LazyLock::new(|| toml::from_str(include_str!("help.toml")).expect("the help file is valid"));

/// The contents of `help.toml`, whose header describes the keys.
#[derive(Deserialize)]
struct HelpFile {
    group: BTreeMap<String, FlagGroup>,
    command: BTreeMap<String, HelpPage>,
}

#[derive(Deserialize)]
struct FlagGroup {
    heading: String,
    flags: String,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct HelpPage {
    essential: String,
    groups: Vec<String>,
    examples: Vec<(String, String)>,
}

const GLOBAL_HEADING: &str = "Global options";

/// The level of detail of the help output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Layout {
    /// `-h`: the essential flags, on one screen of 80 by 24 characters.
    Brief,
    /// `--help`: all flags, in two columns.
    Full,
    /// The man page, which also describes each possible value.
    Manual,
}

/// Parses the arguments of this process. Exits after printing help, the version or a usage error.
pub(crate) fn get_matches(root: fn() -> Command) -> ArgMatches {
    root().try_get_matches().unwrap_or_else(|error| {
        let mut flags = std::env::args_os().take_while(|arg| arg != "--");
        let layout = match error.kind() {
            ErrorKind::DisplayHelp if !flags.any(|arg| arg == "-h") => Layout::Full,
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                Layout::Brief
            }
            _ => escaped_usage_error(root(), error.kind()).exit(),
        };
        let help = build_command(root(), layout).try_get_matches().err();
        help.unwrap_or(error).exit()
    })
}

/// Repeats a usage error with escaped arguments. `clap` prints them directly, and a wildcard may
/// have expanded to the name of someone else's file.
fn escaped_usage_error(root: Command, kind: ErrorKind) -> clap::Error {
    let args = std::env::args_os().map(|arg| escape_for_terminal(&arg.to_string_lossy()));
    let error = root.try_get_matches_from(args).err();
    error.unwrap_or_else(|| clap::Error::new(kind))
}

/// Writes the man page of `root`, followed by a page for each subcommand.
pub(crate) fn write_man_pages(root: Command, out: &mut dyn Write) -> io::Result<()> {
    let mut root = build_command(root, Layout::Manual);
    root.build();
    for command in std::iter::once(&root).chain(root.get_subcommands()) {
        let Some(page) = HELP.command.get(command.get_name()) else {
            continue;
        };
        clap_mangen::Man::new(command.clone()).render(out)?;
        writeln!(out, ".SH EXAMPLES")?;
        for (purpose, line) in &page.examples {
            writeln!(out, ".TP\n\\fB{}\\fR\n{purpose}", line.replace('-', "\\-"))?;
        }
    }
    Ok(())
}

/// Formats the help of `root` and its subcommands for `layout`.
fn build_command(root: Command, layout: Layout) -> Command {
    // The automatic help and version flags cannot be given a heading.
    let flag = |name: &'static str, short, action, help: &'static str| {
        let flag = Arg::new(name).short(short).long(name).global(true);
        flag.action(action).help(help)
    };
    let help = "Print help (-h for a summary, --help for all options)";
    let root = root
        .disable_help_flag(true)
        .disable_version_flag(true)
        .disable_help_subcommand(layout == Layout::Brief)
        .arg(flag("help", 'h', ArgAction::Help, help))
        .arg(flag("version", 'V', ArgAction::Version, "Print version"))
        .mut_subcommands(|command| apply_layout(command, layout));
    apply_layout(root, layout)
}

fn apply_layout(command: Command, layout: Layout) -> Command {
    let Some(page) = HELP.command.get(command.get_name()) else {
        return command;
    };
    let command = group_flags(command, page);
    if layout == Layout::Manual {
        return command;
    }
    let template = help_template(&command, page, layout);
    let command = command.help_template(template);
    let command = command.mut_args(|arg| compact_help(arg, layout));
    match layout {
        Layout::Brief => hide_nonessential(command, page),
        _ => command,
    }
}

fn help_template(command: &Command, page: &HelpPage, layout: Layout) -> String {
    let examples = page.examples.iter().map(|(purpose, line)| match layout {
        Layout::Brief => format!("  {line}\n"),
        _ => format!("  # {purpose}\n  {line}\n"),
    });
    let examples: String = examples.collect();
    let style = command.get_styles().get_header();
    let head = format!("{{about}}\n\n{style}Examples:{style:#}\n{examples}");
    // In the brief layout, a command without arguments has nothing to list.
    match layout == Layout::Brief
        && command.get_arguments().next().is_none()
        && !command.has_subcommands()
    {
        true => head + "\n{usage-heading} {usage}{after-help}",
        false => head + "\n{usage-heading} {usage}\n\n{all-args}{after-help}",
    }
}

/// Sorts the flags and assigns their headings: essential, ungrouped, grouped, and global.
fn group_flags(mut command: Command, page: &HelpPage) -> Command {
    let essential = page.essential.split(' ').map(|flag| (0, None, flag));
    let grouped = page.groups.iter().flat_map(|name| {
        let FlagGroup { heading, flags } = &HELP.group[name];
        flags
            .split(' ')
            .map(|flag| (2, Some(heading.as_str()), flag))
    });
    let listed: Vec<_> = essential.chain(grouped).collect();
    let sort_key = |arg: &Arg| match listed.iter().position(|l| arg.get_long() == Some(l.2)) {
        Some(index) => (listed[index].0, index, listed[index].1),
        None if arg.is_global_set() => (3, 0, Some(GLOBAL_HEADING)),
        None => (1, 0, None),
    };
    let flags = command.get_arguments().filter(|arg| !arg.is_positional());
    let mut flags: Vec<_> = flags
        .map(|arg| (sort_key(arg), arg.get_id().clone()))
        .collect();
    flags.sort_by_key(|(place, _)| *place);
    // `mut_arg` moves the flag to the end, and clap prints headings in order of first use.
    for (order, ((_, _, heading), id)) in flags.into_iter().enumerate() {
        command = command.mut_arg(id, |arg| arg.help_heading(heading).display_order(order));
    }
    command
}

/// Merges an argument's long help and possible values into its short help. If any argument had
/// long help, clap would spread every flag over three or more lines.
fn compact_help(arg: Arg, layout: Layout) -> Arg {
    let long = arg.get_long_help().filter(|_| layout == Layout::Full);
    let text = long.or(arg.get_help()).map(ToString::to_string);
    let text = text.unwrap_or_default().replace("]\n\n", "]. ");
    let mut text = text.replace("\n\n", " ").trim_end_matches('.').to_owned();
    let values = arg.get_possible_values();
    if arg.get_action().takes_values() && !arg.is_hide_possible_values_set() && !values.is_empty() {
        let names: Vec<&str> = values.iter().map(PossibleValue::get_name).collect();
        let width = names.iter().map(|name| name.len()).max().unwrap_or(0);
        let row = |value: &PossibleValue| {
            Some(format!(
                "\n  {:width$}  {}",
                value.get_name(),
                value.get_help()?
            ))
        };
        text += &match values.iter().map(row).collect::<Option<String>>() {
            Some(rows) if arg.is_positional() && layout == Layout::Full => format!(":{rows}"),
            _ => format!(" [values: {}]", names.join(", ")),
        };
    }
    let takes_values = arg.get_action().takes_values();
    arg.help(text)
        .long_help(None)
        .hide_possible_values(takes_values)
}

/// Hides all but the essential flags and subcommands, and points to `--help` for the rest.
fn hide_nonessential(command: Command, page: &HelpPage) -> Command {
    let is_essential = |name: &str| page.essential.split(' ').any(|other| other == name);
    let visible = command.get_subcommands().filter(|sub| !sub.is_hide_set());
    let others: Vec<&str> = visible.map(Command::get_name).collect();
    let others: Vec<&str> = others.into_iter().filter(|n| !is_essential(n)).collect();
    let footer = match others.is_empty() {
        true => format!(
            "Run `splitbrain {} --help` for all options.",
            command.get_name()
        ),
        false => format!(
            "More commands: {}. Run `splitbrain --help` for details.",
            others.join(", ")
        ),
    };
    command
        .after_help(footer)
        .mut_args(|arg| match arg.get_long().is_none_or(is_essential) {
            true => arg,
            false => arg.hide(true),
        })
        .mut_subcommands(|sub| match is_essential(sub.get_name()) {
            true => sub,
            false => sub.hide(true),
        })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::Cli;
    use clap::{CommandFactory, Parser};

    #[test]
    fn every_layout_is_a_valid_command() {
        for layout in [Layout::Brief, Layout::Full, Layout::Manual] {
            build_command(Cli::command(), layout).debug_assert();
        }
    }

    #[test]
    fn every_command_has_examples_that_parse() {
        let root = Cli::command();
        let visible = root.get_subcommands().filter(|sub| !sub.is_hide_set());
        for name in visible.chain([&root]).map(Command::get_name) {
            let examples = &HELP.command[name].examples;
            assert!((2..=4).contains(&examples.len()), "{name}");
            for (_, line) in examples {
                let words = line
                    .split(' ')
                    .take_while(|word| !["|", ">"].contains(word));
                if let Err(error) = Cli::try_parse_from(words) {
                    panic!("{line}: {error}");
                }
                assert!(line.split(' ').any(|word| word == name), "{line}");
            }
        }
    }

    #[test]
    fn pages_name_only_existing_flags_and_commands() {
        let root = Cli::command();
        let has = |command: &Command, name: &str| {
            let mut flags = command.get_arguments().filter_map(Arg::get_long);
            flags.any(|flag| flag == name) || command.find_subcommand(name).is_some()
        };
        for (command, page) in &HELP.command {
            let subcommand = root.find_subcommand(command).unwrap_or(&root);
            assert_eq!(subcommand.get_name(), command);
            for name in page.essential.split_whitespace() {
                assert!(has(subcommand, name), "{command}: {name}");
            }
        }
        for name in HELP.group.values().flat_map(|group| group.flags.split(' ')) {
            assert!(root.get_subcommands().any(|sub| has(sub, name)), "{name}");
        }
    }
}
