//! The flags that configure a run. They correspond to the keys of a run item in a suite file.

use clap::Args;
use workloads::options::{Flag, argument_name, canonical_key};
use workloads::{RunOptions, Scenario};

use super::option_flags::OptionFlags;
use super::strictness::{Strictness, refuse_ignored};
use crate::cli::FatalError;

/// Command-line overrides for the fields of [`RunOptions`]. Omitted flags keep their defaults.
#[derive(Debug, Args)]
pub(crate) struct RunFlags {
    /// Workload name or file [default: lin-kv]
    ///
    /// See `splitbrain list workloads`.
    #[arg(short, long, value_name = "NAME")]
    workload: Option<String>,

    #[command(flatten)]
    options: OptionFlags<false>,

    /// Jepsen's form of `--node-count`. Only the number of names matters.
    #[arg(short, long, alias = "node", hide = true, value_delimiter = ',')]
    nodes: Vec<String>,

    /// The same, as a file with one name per line. This is their number.
    #[arg(long, hide = true, value_parser = count_names)]
    nodes_file: Option<usize>,

    /// Set a run option by its key in suite files, such as nemesis_delay=2s or max_msgs_per_op=30
    /// (repeatable). Overrides flags that take one value. An empty VALUE unsets the option.
    #[arg(long = "option", value_name = "KEY=VALUE")]
    assignments: Vec<String>,

    #[command(flatten)]
    _jepsen: JepsenFlags,

    #[command(flatten)]
    pub(crate) strictness: Strictness,
}

/// Jepsen flags that are accepted for compatibility and ignored, as in Maelstrom.
#[derive(Debug, Args)]
struct JepsenFlags {
    #[arg(long, hide = true, aliases = ["password", "ssh-private-key"])]
    username: Option<String>,
    #[arg(long, hide = true)]
    #[arg(aliases = ["strict-host-key-checking", "leave-db-running", "logging-json"])]
    no_ssh: bool,
}

fn count_names(file: &str) -> std::io::Result<usize> {
    Ok(crate::os::read_text(file.as_ref())?
        .split_whitespace()
        .count())
}

impl RunFlags {
    /// Returns the workload name or file, if `-w` was given.
    pub(crate) fn workload(&self) -> Option<&str> {
        self.workload.as_deref()
    }

    /// Returns a usage error if one of the flags has no effect on a run with `options`.
    pub(crate) fn validate(
        &self,
        scenario: &Scenario,
        options: &RunOptions,
    ) -> Result<(), FatalError> {
        options
            .validate()
            .map_err(|error| FatalError::usage(error.to_string()))?;

        // A number of nodes, or a list with spaces, would count as one node.
        if let [name] = self.nodes.as_slice()
            && (name.parse::<u32>().is_ok() || name.contains(' '))
        {
            let error = "--nodes takes names such as n1,n2,n3. For a number, use --node-count";
            return Err(FatalError::usage(error));
        }

        let assigned_keys = self.assigned_keys();
        // Repeating a flag adds to its list, so replacing the list would come as a surprise.
        let is_replaced = |&(key, flag, _): &(&str, Flag, &str)| {
            matches!(flag, Flag::List(_)) && assigned_keys.contains(&key)
        };
        let mut given = self.options.given().chain(self.strictness.options.given());
        if let Some((key, ..)) = given.find(is_replaced) {
            let flag = argument_name(key);
            let error = format!("both {flag} and --option set `{key}`: remove one of them");
            return Err(FatalError::usage(error));
        }

        refuse_ignored(&scenario.ignored_options(options, |key| self.sets(key)))
    }

    /// Returns whether a flag sets the option with this key.
    pub(crate) fn sets(&self, key: &str) -> bool {
        let is_implied = match key {
            "workload" => self.workload.is_some(),
            "node_count" => self.named_node_count().is_some(),
            _ => false,
        };
        is_implied
            || self.options.sets(key)
            || self.strictness.sets(key)
            || self.assigned_keys().contains(&key)
    }

    /// Returns a flag that is given, other than those of [`Strictness`].
    pub(crate) fn find_flag_of_run(&self) -> Option<String> {
        let own_flags = [
            ("--option", !self.assignments.is_empty()),
            ("--nodes", !self.nodes.is_empty()),
            ("--nodes-file", self.nodes_file.is_some()),
            ("--workload", self.workload.is_some()),
        ];
        match own_flags.iter().find(|(_, is_given)| *is_given) {
            Some((flag, _)) => Some((*flag).to_owned()),
            None => Some(argument_name(self.options.given().next()?.0)),
        }
    }

    /// Returns the number of nodes that Jepsen's flags name, if any is given.
    fn named_node_count(&self) -> Option<usize> {
        let is_given = !self.nodes.is_empty() || self.nodes_file.is_some();
        is_given.then(|| self.nodes.len() + self.nodes_file.unwrap_or(0))
    }

    fn assigned_keys(&self) -> Vec<&str> {
        self.assignments
            .iter()
            .filter_map(|assignment| assignment.split_once('='))
            .map(|(key, _)| canonical_key(key))
            .collect()
    }

    /// Builds the run options. Omitted flags take their values from `default`.
    pub(crate) fn to_options(&self, default: &RunOptions) -> Result<RunOptions, FatalError> {
        let mut options = default.clone();
        options.node_count = self.named_node_count().unwrap_or(options.node_count);
        self.options.apply(&mut options);
        self.strictness.apply(&mut options);
        for assignment in &self.assignments {
            let invalid = |error| FatalError::usage(format!("--option {assignment}: {error}"));
            options.assign(assignment).map_err(invalid)?;
        }
        Ok(options)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use clap::Parser;
    use workloads::random::Seed;
    use workloads::{load_workload, resolve_scenario};

    use super::*;
    use crate::cli::args::{Cli, Command};
    use crate::program::Program;
    use crate::program::Settings;
    use crate::run::{ExecutionMode, test_command};

    /// Two values for every option. The first is not the default.
    const VALUES: [(&str, &str, &str); 43] = [
        ("availability", "0.5", "'total'"),
        ("concurrency", "7", "'2n'"),
        ("date", "'today'", "'2030-06-01'"),
        ("duplicate", "0.25", "0"),
        ("explore", "3", "8"),
        ("file_system", "'strict'", "'ext4'"),
        ("init_timeout", "300", "1"),
        ("key_count", "2", "9"),
        ("latency", "0", "1e-6"),
        ("latency_dist", "'uniform'", "'constant'"),
        ("lenient", "true", "false"),
        ("level", "'read-committed'", "['serializable']"),
        ("liveness", "'majority'", "'all'"),
        ("loss", "0.1", "0"),
        ("max_idle", "0.001", "0.002"),
        ("max_latency_max", "600", "0.5"),
        ("max_latency_median", "400", "0.5"),
        ("max_msgs_per_op", "20", "0"),
        ("max_stall", "1", "64"),
        ("max_txn_length", "2", "10"),
        ("max_writes_per_key", "3", "100"),
        ("nemesis", "['kill', 'partition']", "['loss']"),
        ("nemesis_after", "'rename'", "'a: sync *.wal'"),
        ("nemesis_delay", "200", "1.5"),
        ("nemesis_duration", "0.01", "10"),
        ("nemesis_interval", "2", "0.5"),
        ("nemesis_packets", "10", "500"),
        ("nemesis_target", "['leader', 'node']", "['sender']"),
        ("node_count", "3", "1"),
        ("power_at_sync", "0", "12"),
        ("rate", "0", "100.5"),
        ("recovery", "0", "2.5"),
        ("rounds", "3", "1000"),
        ("scans", "true", "false"),
        ("service_failure", "0.1", "0"),
        ("services", "false", "true"),
        ("stop_on_violation", "true", "false"),
        ("time_limit", "20", "0.001"),
        ("timeout", "100", "1"),
        ("topology", "'tree4'", "'grid'"),
        ("unsynced_boot", "true", "false"),
        ("uptime_gap", "100", "0.5"),
        ("without", "['progress']", "['availability', 'progress']"),
    ];

    /// Asserts that the rerun command of `options` parses, and yields them again.
    fn assert_round_trip(options: &RunOptions, defaults: &RunOptions) {
        let program = Program::new("node", &[]);
        let command = test_command(
            &program,
            Seed(1),
            options,
            ExecutionMode::Default,
            Path::new("run"),
            &Settings::unsandboxed(),
        );
        let parsed = Cli::try_parse_from(shlex::split(&command).expect("valid quoting"));
        let Command::Test(args) = parsed.expect(&command).command else {
            panic!("{command}");
        };
        let actual = args.run.to_options(defaults).expect(&command);
        let scenario = resolve_scenario(options).expect("a scenario");
        args.run.validate(scenario, &actual).expect(&command);
        assert_eq!(
            actual,
            scenario.without_ignored_options(options),
            "{command}"
        );
    }

    /// Returns the options of a workload file in which the option `key` has an effect. `line` is
    /// added to its `[options]`.
    fn load_options(key: &str, line: &str) -> RunOptions {
        let base = match key {
            "scans" => "txn-rw-register",
            "topology" => "broadcast",
            _ => "txn-list-append",
        };
        // Some options have an effect only together with another.
        let context = match key {
            "latency_dist" => "latency = 5",
            "max_stall" => "explore = 2",
            "nemesis" => "",
            _ => "nemesis = ['delay', 'power']",
        };

        let text = format!("workload.extends = '{base}'\n[options]\n{context}\n{line}");
        load_workload("w.toml", &text).expect(line).options.clone()
    }

    #[test]
    fn rerun_command_reproduces_every_option() {
        let schema = workloads::campaign::schema();
        let keys: Vec<&String> = schema["properties"]["run"]["items"]["properties"]
            .as_object()
            .expect("the keys of a run")
            .keys()
            .filter(|key| *key != "workload")
            .collect();
        assert_eq!(keys, VALUES.map(|(key, ..)| key));

        for (key, first, second) in VALUES {
            // No workload file can use this option, because it needs a scenario with tests.
            if key == "nemesis_packets" {
                continue;
            }

            let with_default = load_options(key, "");
            let with_first = load_options(key, &format!("{key} = {first}"));
            let with_second = load_options(key, &format!("{key} = {second}"));
            assert_ne!(
                with_first.to_fields().get(key),
                with_default.to_fields().get(key)
            );

            let variants = [with_default, with_first, with_second];
            // A workload file may have any value as its default, and a run may have any other.
            for defaults in &variants {
                for options in &variants {
                    let options = RunOptions {
                        workload_text: defaults.workload_text.clone(),
                        ..options.clone()
                    };
                    assert_round_trip(&options, defaults);
                }
            }
        }
    }
}
