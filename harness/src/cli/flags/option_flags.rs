//! The flags that the run options declare for themselves.

use std::collections::BTreeMap;

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgGroup, ArgMatches, Args, Command, FromArgMatches};
use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::options::{
    AssignError, DECLARATIONS, Declaration, Flag, MAELSTROM_LEVEL_KEY, argument_name,
};

/// The options whose flags `grade` has too, and a campaign even with a file.
const STRICTNESS_KEYS: [&str; 4] = ["lenient", "availability", "recovery", "without"];

/// The clap group of those flags.
pub(crate) const STRICTNESS_GROUP: &str = "strictness";

/// The flags of the [`STRICTNESS_KEYS`], or else those of all other options.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct OptionFlags<const IS_STRICTNESS: bool> {
    /// The text of each flag that is given, by key. Each is valid for [`RunOptions::set`].
    texts: BTreeMap<String, String>,
}

impl<const IS_STRICTNESS: bool> OptionFlags<IS_STRICTNESS> {
    /// Returns the options that these flags can set, each with the form of its flag.
    fn declared() -> impl Iterator<Item = (&'static Declaration, Flag)> {
        DECLARATIONS
            .iter()
            .filter(|option| STRICTNESS_KEYS.contains(&option.key) == IS_STRICTNESS)
            .filter_map(|option| Some((option, option.flag?)))
    }

    /// Returns the key, the form and the text of each flag that is given.
    pub(super) fn given(&self) -> impl Iterator<Item = (&'static str, Flag, &str)> {
        Self::declared().filter_map(|(option, flag)| {
            Some((option.key, flag, self.texts.get(option.key)?.as_str()))
        })
    }

    /// Returns whether the flag of the option `key` is given.
    pub(super) fn sets(&self, key: &str) -> bool {
        self.texts.contains_key(key)
    }

    pub(super) fn apply(&self, options: &mut RunOptions) {
        for (key, text) in &self.texts {
            options.set(key, text).expect("the text has been parsed");
        }
    }
}

impl<const IS_STRICTNESS: bool> FromArgMatches for OptionFlags<IS_STRICTNESS> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut flags = Self::default();
        flags.update_from_arg_matches(matches)?;
        Ok(flags)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        for (option, _) in Self::declared() {
            if matches.value_source(option.key) != Some(ValueSource::CommandLine) {
                continue;
            }
            let texts = matches.get_many::<String>(option.key).into_iter().flatten();
            let text = Vec::from_iter(texts.map(String::as_str)).join(",");
            // Valid lists may not be valid together, if one of them is written in JSON.
            let text = normalize(option.key, &text).map_err(|error| {
                let flag = argument_name(option.key);
                clap::Error::raw(
                    clap::error::ErrorKind::ValueValidation,
                    format!("{flag}: {error}\n"),
                )
            })?;
            self.texts.insert(option.key.to_owned(), text);
        }
        Ok(())
    }
}

impl<const IS_STRICTNESS: bool> Args for OptionFlags<IS_STRICTNESS> {
    fn augment_args(command: Command) -> Command {
        let command = command.args(Self::declared().map(|(option, flag)| to_arg(option, flag)));
        if IS_STRICTNESS {
            let group = ArgGroup::new(STRICTNESS_GROUP).multiple(true);
            command.group(group.args(STRICTNESS_KEYS))
        } else {
            command
        }
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

fn to_arg(option: &'static Declaration, flag: Flag) -> Arg {
    let description = option.description();
    let summary = description.split("\n\n").next().unwrap_or_default();
    let mut arg = Arg::new(option.key)
        .long(option.key.replace('_', "-"))
        .help(summary.trim_end_matches('.').to_owned())
        .value_parser(|text: &str| normalize(option.key, text));
    if summary != description {
        arg = arg.long_help(description);
    }
    if option.key == "level" {
        arg = arg.alias(MAELSTROM_LEVEL_KEY.replace('_', "-"));
    }

    match flag {
        Flag::Value(name) => arg.value_name(name).allow_negative_numbers(true),
        Flag::List(name) => arg.value_name(name).action(ArgAction::Append),
        Flag::Optional { name, implied } => arg
            .value_name(name)
            .num_args(0..=1)
            .default_missing_value(implied),
        Flag::Switch => arg.action(ArgAction::SetTrue),
    }
}

/// Returns the usual spelling of a valid value of the option `key`.
fn normalize(key: &str, text: &str) -> Result<String, AssignError> {
    let mut options = RunOptions::default();
    options.set(key, text)?;
    Ok(options.get(key))
}

/// Adds the default of its option to the help of a flag of `splitbrain test`. Other commands take
/// their defaults from suites and campaigns.
pub(crate) fn add_default_to_help(mut arg: Arg) -> Arg {
    let option = DECLARATIONS
        .iter()
        .find(|option| arg.get_id() == option.key);
    let Some(default) = option.and_then(Declaration::default_text) else {
        return arg;
    };

    let extend = |help: String| format!("{} [default: {default}]", help.trim_end_matches('.'));
    if let Some(help) = arg.get_long_help().map(ToString::to_string) {
        arg = arg.long_help(extend(help));
    }
    let help = arg.get_help().map(ToString::to_string);
    arg.help(extend(help.unwrap_or_default()))
}
