//! The scenarios that ship with Splitbrain.

/// A scenario that ships with Splitbrain.
#[derive(Debug, Clone, Copy)]
pub struct BuiltInScenario {
    /// The name of the scenario.
    pub name: &'static str,
    /// The TOML source.
    pub text: &'static str,
    /// The name and the contents of its adapter, and of its workload file if it has one.
    pub files: &'static [(&'static str, &'static str)],
}

impl BuiltInScenario {
    /// Returns the TOML source with its files in an `[embedded]` table, so that it runs anywhere.
    #[must_use]
    pub fn self_contained_text(&self) -> String {
        let quoted = |text: &str| serde_json::Value::from(text);
        let lines = self
            .files
            .iter()
            .map(|(name, text)| match name.ends_with(".toml") {
                true => format!("workload = {}\n", quoted(text)),
                false => format!("files.{} = {}\n", quoted(name), quoted(text)),
            });
        match self.files {
            [] => self.text.to_owned(),
            _ => format!("{}\n[embedded]\n{}", self.text, lines.collect::<String>()),
        }
    }
}

macro_rules! built_in {
    ($($dir:literal $name:literal $(+ $file:literal)*,)+) => {
        /// All built-in scenarios.
        pub const BUILT_IN: &[BuiltInScenario] = &[$(BuiltInScenario {
            name: $name,
            text: include_str!(concat!("../../../scenarios/", $dir, $name, ".toml")),
            files: &[$(($file, include_str!(concat!("../../../scenarios/", $dir, $file))),)*],
        },)+];
    };
}

built_in! {
    "" "gossip-max",
    "" "gossip-max-split",
    "" "quorum-kv",
    "" "quorum-kv-http",
    "" "quorum-kv-no-quorum",
    "" "quorum-kv-open",
    "" "quorum-kv-split",
    "" "static-files",
    "" "static-files-split",
    "servers/" "etcd-stale-reads" + "etcd_adapter.py",
    "servers/" "etcd-lease-lock" + "etcd_adapter.py" + "mutex.toml",
    "servers/" "etcd-linearizable" + "etcd_adapter.py",
    "servers/" "redis-sentinel" + "redis_adapter.py",
    "servers/" "redis-appendfsync" + "redis_adapter.py",
    "servers/" "postgres-repeatable-read" + "postgres_adapter.py",
    "servers/" "postgres-serializable" + "postgres_adapter.py",
    "servers/" "postgres-async-commit" + "postgres_adapter.py",
    "servers/" "postgres-sync-commit" + "postgres_adapter.py",
    "servers/" "zookeeper-stale-reads" + "zookeeper_adapter.py",
    "servers/" "zookeeper-sync-reads" + "zookeeper_adapter.py",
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
            let loaded = crate::load_workload(built_in.name, &built_in.self_contained_text());
            let loaded = loaded.unwrap_or_else(|errors| panic!("{}: {errors}", built_in.name));
            let scenario = loaded.scenario.expect("a scenario");
            assert_eq!(scenario.name, built_in.name);
            assert!(scenario.max_points() > 0 || scenario.deployment.is_some());
        }
    }
}
