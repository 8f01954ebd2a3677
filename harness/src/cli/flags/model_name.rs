//! The model names that `splitbrain check` accepts on the command line.

use checker::models::ModelKind;
use clap::ValueEnum;
use clap::builder::PossibleValue;

/// A built-in model of the checker, wrapped so that clap can parse it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ModelName(pub(crate) ModelKind);

const COUNT: usize = ModelKind::ALL.len();

static ALL: [ModelName; COUNT] = {
    let mut all = [ModelName(ModelKind::Register); COUNT];
    let mut index = 0;
    while index < COUNT {
        all[index] = ModelName(ModelKind::ALL[index]);
        index += 1;
    }
    all
};

impl ValueEnum for ModelName {
    fn value_variants<'a>() -> &'a [Self] {
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        Some(PossibleValue::new(self.0.as_str()).help(self.0.description()))
    }
}
