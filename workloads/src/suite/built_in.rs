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

#[cfg(test)]
mod tests {
    use super::super::ItemKind;
    use super::*;

    fn suites() -> impl Iterator<Item = Suite> {
        BUILT_IN.iter().map(|built_in| {
            let suite = built_in
                .parse()
                .unwrap_or_else(|e| panic!("{}: {e}", built_in.name));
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
    fn suites_take_under_a_minute() {
        // Complete courses and rare Raft bugs need minutes of run time, which take seconds in
        // virtual time.
        let has_clients = |it: &crate::RunOptions| {
            crate::resolve_scenario(it).is_ok_and(|it| it.transport.is_some())
        };
        let long = ["raft", "gossip-glomers", "maelstrom"];
        for suite in suites().filter(|suite| !long.contains(&suite.name.as_str())) {
            let seconds = suite.items.iter().map(|item| match &item.kind {
                // A scenario without clients ends with its last task or check.
                ItemKind::Run(run) if !has_clients(&run.options) => 0.5,
                // Correct nodes converge within about two seconds.
                ItemKind::Run(run) => run.options.time_limit + 2.0,
                _ => 0.5,
            });
            let total: f64 = seconds.sum();
            assert!(total < 60.0, "{}: {total}", suite.name);
        }
    }

    #[test]
    fn task_suites_start_with_two_transcripts() {
        for name in ["counter", "lww-kv", "vector-kv", "anti-entropy"] {
            let suite = suites()
                .find(|suite| suite.name == name)
                .expect("the suite is built in");
            let transcripts = suite.items[..2].iter().filter_map(|item| match &item.kind {
                ItemKind::Transcript(case) => Some(case),
                _ => None,
            });
            assert_eq!(transcripts.count(), 2, "{name}");
        }
        assert_eq!(built_in("g-counter").map(|s| s.name), Some("counter"));
        assert!(built_in("nothing").is_none());
    }
}
