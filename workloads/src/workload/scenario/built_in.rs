//! The scenarios that ship with Splitbrain.

use super::Scenario;
use crate::syntax::toml_file::FileErrors;

/// A scenario that ships with Splitbrain.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInScenario {
    /// The name of the scenario.
    pub name: &'static str,
    /// The TOML source.
    pub text: &'static str,
}

impl BuiltInScenario {
    /// Parses the scenario.
    ///
    /// # Errors
    ///
    /// Fails if the embedded file is invalid, which a unit test rules out.
    pub fn parse(&self) -> Result<Scenario, FileErrors> {
        Scenario::parse(self.text)
    }
}

macro_rules! built_in {
    ($($name:literal,)+) => {
        /// All built-in scenarios.
        pub const BUILT_IN: &[BuiltInScenario] = &[$(BuiltInScenario {
            name: $name,
            text: include_str!(concat!("../../../scenarios/", $name, ".toml")),
        },)+];
    };
}

built_in! {
    "gossip-max",
    "gossip-max-split",
    "quorum-kv",
    "quorum-kv-http",
    "quorum-kv-no-quorum",
    "quorum-kv-open",
    "quorum-kv-split",
    "static-files",
    "static-files-split",
}

/// Returns the built-in scenario with this name.
#[must_use]
pub fn built_in(name: &str) -> Option<&'static BuiltInScenario> {
    BUILT_IN.iter().find(|scenario| scenario.name == name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_scenarios_parse_with_matching_names() {
        for built_in in BUILT_IN {
            let scenario = built_in.parse();
            let scenario = scenario.unwrap_or_else(|errors| panic!("{}: {errors}", built_in.name));
            assert_eq!(scenario.name, built_in.name);
            assert!(scenario.max_points() > 0);
        }
    }
}
