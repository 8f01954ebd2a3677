//! The suites that ship with Splitbrain.

use super::Suite;
use crate::loader::scenarios::resolve_built_in;
use crate::syntax::toml_file::FileErrors;

/// A suite that ships with Splitbrain.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInSuite {
    /// The name of the suite.
    pub name: &'static str,
    /// Alternative names.
    pub aliases: &'static [&'static str],
    /// The TOML source.
    pub text: &'static str,
}

impl BuiltInSuite {
    /// Parses the suite.
    ///
    /// # Errors
    ///
    /// Fails if the embedded file is invalid, which a unit test rules out.
    pub fn parse(&self) -> Result<Suite, FileErrors> {
        Suite::parse(self.text, &resolve_built_in)
    }
}

macro_rules! built_in {
    ($($name:literal $aliases:expr,)+) => {
        /// All built-in suites, in listing order.
        pub const BUILT_IN: &[BuiltInSuite] = &[$(BuiltInSuite {
            name: $name,
            aliases: &$aliases,
            text: include_str!(concat!("../../suites/", $name, ".toml")),
        },)+];
    };
}

built_in! {
    "echo" [],
    "unique-ids" [],
    "broadcast" [],
    "counter" ["g-counter"],
    "g-set" [],
    "pn-counter" [],
    "or-set" [],
    "lin-kv" [],
    "raft" [],
    "kafka" [],
    "txn-rw-register" [],
    "lww-kv" [],
    "vector-kv" [],
    "anti-entropy" [],
    "gossip-glomers" [],
    "maelstrom" [],
    "quorum-kv" [],
    "quorum-kv-http" [],
    "static-files" [],
    "gossip-max" [],
}

/// Returns the built-in suite with this name or alias.
#[must_use]
pub fn built_in(name: &str) -> Option<&'static BuiltInSuite> {
    BUILT_IN
        .iter()
        .find(|suite| suite.name == name || suite.aliases.contains(&name))
}

/// Returns whether the built-in suite with this name stands in for Maelstrom's own tests.
#[must_use]
pub fn repeats_maelstrom(name: &str) -> bool {
    matches!(name, "gossip-glomers" | "maelstrom")
}

#[cfg(test)]
mod tests {
    use super::super::{Item, ItemKind};
    use super::*;

    fn suites() -> impl Iterator<Item = Suite> {
        BUILT_IN.iter().map(|built_in| {
            let suite = built_in
                .parse()
                .unwrap_or_else(|errors| panic!("{}: {errors}", built_in.name));
            assert_eq!(suite.name, built_in.name);
            suite
        })
    }

    #[test]
    fn every_suite_totals_100_points() {
        for suite in suites() {
            assert_eq!(suite.max_points(), 100, "{}", suite.name);
        }
    }

    #[test]
    fn every_suite_has_a_search_with_all_checks() {
        let defaults = crate::built_in_workloads().map(Suite::from_workload);
        let defaults = defaults.filter(|suite| built_in(&suite.name).is_none());
        for suite in suites().chain(defaults) {
            let search = suite.items.iter().find(|item| item.id == "search");
            assert_eq!(search.is_none(), repeats_maelstrom(&suite.name));
            if let Some(ItemKind::Run(run)) = search.map(|item| &item.kind) {
                assert!(run.options.without.is_empty(), "{}", suite.name);
            }
        }
    }

    /// Estimates the seconds of run time that an item takes.
    fn duration_s(item: &Item) -> f64 {
        const BRIEF_S: f64 = 0.5;

        let ItemKind::Run(run) = &item.kind else {
            return BRIEF_S;
        };
        match crate::resolve_scenario(&run.options) {
            // Correct nodes converge within about two seconds.
            Ok(scenario) if scenario.transport.is_some() => run.options.time_limit + 2.0,
            // A scenario without clients ends with its last task or check.
            _ => BRIEF_S,
        }
    }

    #[test]
    fn suites_take_under_a_minute_besides_their_long_outage_and_search() {
        // Complete courses and rare Raft bugs need minutes of run time, which take seconds in
        // virtual time.
        let long = ["raft", "gossip-glomers", "maelstrom"];
        for suite in suites().filter(|suite| !long.contains(&suite.name.as_str())) {
            let total_s: f64 = suite
                .items
                .iter()
                .filter(|item| item.id != "long-outage" && item.id != "search")
                .map(duration_s)
                .sum();
            assert!(total_s < 60.0, "{}: {total_s}", suite.name);
        }
    }

    #[test]
    fn task_suites_start_with_two_transcripts() {
        for name in ["counter", "lww-kv", "vector-kv", "anti-entropy"] {
            let suite = built_in(name).expect("built in").parse().expect("a suite");
            for item in &suite.items[..2] {
                assert!(matches!(item.kind, ItemKind::Transcript(_)), "{name}");
            }
        }

        assert_eq!(built_in("g-counter").expect("an alias").name, "counter");
        assert!(built_in("nothing").is_none());
    }
}
