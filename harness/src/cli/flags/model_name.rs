//! The values of `splitbrain check --model`.

use std::ffi::OsStr;
use std::path::PathBuf;

use checker::{Level, ModelKind};
use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};

/// The names of Jepsen's checkers that are a model at a particular level.
pub(crate) const JEPSEN_CHECKERS: [(&str, ModelKind, Level); 3] = [
    ("set-full", ModelKind::GSet, Level::Eventual),
    ("total-queue", ModelKind::Queue, Level::AtLeastOnce),
    ("long-fork", ModelKind::RwRegister, Level::SnapshotIsolation),
];

/// A model that was named on the command line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ModelName {
    /// A built-in model, and the level to check unless `--level` is given.
    BuiltIn(ModelKind, Level),
    /// The path of a program.
    Program(PathBuf),
}

/// Parses a [`ModelName`]. A value that contains `/` or `.` is a path.
#[derive(Clone)]
pub(crate) struct ModelNameParser;

/// Returns each name of a built-in model, with the model and its default level.
fn built_in() -> impl Iterator<Item = (&'static str, ModelKind, Level)> {
    ModelKind::ALL
        .iter()
        .map(|model| (model.as_str(), *model, model.default_level()))
        .chain(JEPSEN_CHECKERS)
}

impl TypedValueParser for ModelNameParser {
    type Value = ModelName;

    fn parse_ref(
        &self,
        command: &clap::Command,
        arg: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<ModelName, clap::Error> {
        if let Some((_, model, level)) = built_in().find(|(name, ..)| value == *name) {
            return Ok(ModelName::BuiltIn(model, level));
        }

        if !value.to_string_lossy().contains(['/', '.']) {
            // This fails with a list of the names and a suggestion.
            PossibleValuesParser::new(built_in().map(|(name, ..)| name))
                .parse_ref(command, arg, value)?;
        }
        Ok(ModelName::Program(value.into()))
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let values =
            built_in().map(|(name, model, _)| PossibleValue::new(name).help(model.description()));
        Some(Box::new(values))
    }
}
