//! Parses the `--level` flag of `splitbrain check`.

use std::sync::LazyLock;

use checker::{Isolation, Level};
use clap::ValueEnum;
use clap::builder::PossibleValue;

/// A wrapper that implements clap's `ValueEnum` for consistency levels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LevelName(pub(crate) Level);

static ALL: LazyLock<Vec<LevelName>> = LazyLock::new(|| {
    let isolation = Isolation::ALL.iter().copied().map(Level::Isolation);
    Level::ALL
        .into_iter()
        .chain(isolation)
        .map(LevelName)
        .collect()
});

impl ValueEnum for LevelName {
    fn value_variants<'a>() -> &'a [Self] {
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let value = PossibleValue::new(self.0.as_str());
        Some(match self.0 {
            Level::Isolation(level) => value.aliases(level.aliases()),
            _ => value,
        })
    }
}
