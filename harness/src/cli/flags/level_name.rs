//! Parses the `--level` flag of `splitbrain check`.

use std::sync::LazyLock;

use checker::Level;
use clap::ValueEnum;
use clap::builder::PossibleValue;

/// A wrapper that implements clap's `ValueEnum` for consistency levels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LevelName(pub(crate) Level);

static ALL: LazyLock<[LevelName; Level::ALL.len()]> = LazyLock::new(|| Level::ALL.map(LevelName));

impl ValueEnum for LevelName {
    fn value_variants<'a>() -> &'a [Self] {
        &*ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let Self(level) = self;
        Some(PossibleValue::new(level.as_str()).aliases(level.aliases()))
    }
}
