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

use crate::cli::flags::option_flags::add_default_to_help;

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
    let error = match root().try_get_matches() {
        Ok(matches) => return matches,
        Err(error) => error,
    };

    let has_short_help_flag = std::env::args_os()
        .take_while(|arg| arg != "--")
        .any(|arg| arg == "-h");
    let layout = match error.kind() {
        ErrorKind::DisplayHelp if !has_short_help_flag => Layout::Full,
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            Layout::Brief
        }
        kind => escaped_usage_error(root(), kind).exit(),
    };

    // `clap` returns the help as an error.
    match build_command(root(), layout).try_get_matches() {
        Err(help) => help.exit(),
        Ok(_) => error.exit(),
    }
}

/// Repeats a usage error with escaped arguments. `clap` prints them directly, and a wildcard may
/// have expanded to the name of someone else's file.
fn escaped_usage_error(root: Command, kind: ErrorKind) -> clap::Error {
    let args = std::env::args_os().map(|arg| escape_for_terminal(&arg.to_string_lossy()));
    match root.try_get_matches_from(args) {
        Err(error) => error,
        Ok(_) => clap::Error::new(kind),
    }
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
        Arg::new(name)
            .short(short)
            .long(name)
            .global(true)
            .action(action)
            .help(help)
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
    let mut command = group_flags(command, page);
    if command.get_name() == "test" {
        command = command.mut_args(add_default_to_help);
    }
    if layout == Layout::Manual {
        return command;
    }

    let template = help_template(&command, page, layout);
    let command = command
        .help_template(template)
        .mut_args(|arg| compact_help(arg, layout));
    match layout {
        Layout::Brief => hide_nonessential(command, page),
        _ => command,
    }
}

fn help_template(command: &Command, page: &HelpPage, layout: Layout) -> String {
    let style = command.get_styles().get_header();
    let mut template = format!("{{about}}\n\n{style}Examples:{style:#}\n");
    for (purpose, line) in &page.examples {
        if layout != Layout::Brief {
            template += &format!("  # {purpose}\n");
        }
        template += &format!("  {line}\n");
    }

    template += "\n{usage-heading} {usage}";
    // In the brief layout, a command without arguments has nothing to list.
    let has_arguments = command.get_arguments().next().is_some() || command.has_subcommands();
    if layout != Layout::Brief || has_arguments {
        template += "\n\n{all-args}";
    }
    template + "{after-help}"
}

/// The place of a flag in the help. The variants are in the order in which they are printed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FlagPlace {
    Essential { index: usize },
    Ungrouped,
    Grouped { group: usize, index: usize },
    Global,
}

impl HelpPage {
    /// Returns the first place at which this page lists a flag, or else its default place.
    fn place_of(&self, flag: &Arg) -> FlagPlace {
        let find_in = |names: &str| {
            names
                .split(' ')
                .position(|name| flag.get_long() == Some(name))
        };

        if let Some(index) = find_in(&self.essential) {
            return FlagPlace::Essential { index };
        }
        for (group, name) in self.groups.iter().enumerate() {
            if let Some(index) = find_in(&HELP.group[name].flags) {
                return FlagPlace::Grouped { group, index };
            }
        }
        if flag.is_global_set() {
            FlagPlace::Global
        } else {
            FlagPlace::Ungrouped
        }
    }

    /// Returns the heading for a flag at `place`, or `None` for the default heading.
    fn heading_of(&self, place: FlagPlace) -> Option<&'static str> {
        match place {
            FlagPlace::Essential { .. } | FlagPlace::Ungrouped => None,
            FlagPlace::Grouped { group, .. } => Some(&HELP.group[&self.groups[group]].heading),
            FlagPlace::Global => Some(GLOBAL_HEADING),
        }
    }
}

/// Sorts the flags and assigns their headings: essential, ungrouped, grouped, and global.
fn group_flags(mut command: Command, page: &HelpPage) -> Command {
    let mut flags: Vec<_> = command
        .get_arguments()
        .filter(|arg| !arg.is_positional())
        .map(|flag| (page.place_of(flag), flag.get_id().clone()))
        .collect();
    flags.sort_by_key(|(place, _)| *place);

    // `mut_arg` moves the flag to the end, and clap prints headings in order of first use.
    for (order, (place, id)) in flags.into_iter().enumerate() {
        let heading = page.heading_of(place);
        command = command.mut_arg(id, |arg| arg.help_heading(heading).display_order(order));
    }
    command
}

/// Merges an argument's long help and possible values into its short help. If any argument had
/// long help, clap would spread every flag over three or more lines.
fn compact_help(arg: Arg, layout: Layout) -> Arg {
    let help = match arg.get_long_help() {
        Some(long_help) if layout == Layout::Full => Some(long_help),
        _ => arg.get_help(),
    };
    let paragraphs = help.map(ToString::to_string).unwrap_or_default();
    let mut text = paragraphs
        .replace("]\n\n", "]. ")
        .replace("\n\n", " ")
        .trim_end_matches('.')
        .to_owned();

    let takes_values = arg.get_action().takes_values();
    let values = arg.get_possible_values();
    if takes_values && !arg.is_hide_possible_values_set() && !values.is_empty() {
        if arg.is_positional()
            && layout == Layout::Full
            && let Some(table) = format_value_table(&values)
        {
            text += &format!(":{table}");
        } else {
            let names: Vec<&str> = values.iter().map(PossibleValue::get_name).collect();
            text += &format!(" [values: {}]", names.join(", "));
        }
    }

    arg.help(text)
        .long_help(None)
        .hide_possible_values(takes_values)
}

/// Formats each value with its help on a new line. Returns `None` if a value has no help.
fn format_value_table(values: &[PossibleValue]) -> Option<String> {
    let width = values
        .iter()
        .map(|value| value.get_name().len())
        .max()
        .unwrap_or(0);

    let mut table = String::new();
    for value in values {
        let help = value.get_help()?;
        table += &format!("\n  {:width$}  {help}", value.get_name());
    }
    Some(table)
}

/// Hides all but the essential flags and subcommands, and points to `--help` for the rest.
fn hide_nonessential(command: Command, page: &HelpPage) -> Command {
    let is_essential = |name: &str| page.essential.split(' ').any(|other| other == name);
    let other_commands: Vec<&str> = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set())
        .map(Command::get_name)
        .filter(|name| !is_essential(name))
        .collect();
    let footer = if other_commands.is_empty() {
        let name = command.get_name();
        format!("Run `splitbrain {name} --help` for all options.")
    } else {
        let names = other_commands.join(", ");
        format!("More commands: {names}. Run `splitbrain --help` for details.")
    };

    command
        .after_help(footer)
        .mut_args(|arg| {
            if arg.get_long().is_none_or(is_essential) {
                arg
            } else {
                arg.hide(true)
            }
        })
        .mut_subcommands(|subcommand| {
            if is_essential(subcommand.get_name()) {
                subcommand
            } else {
                subcommand.hide(true)
            }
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
            let has_flag = command
                .get_arguments()
                .any(|arg| arg.get_long() == Some(name));
            has_flag || command.find_subcommand(name).is_some()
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
