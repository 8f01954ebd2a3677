//! The flags that configure a run. They correspond to the keys of a run item in a suite file.

use clap::Args;
use serde::Serialize;
use serde_json::json;
use workloads::fault::Fault;
use workloads::options::duration::{Millis, Seconds};
use workloads::options::{
    Concurrency, ConsistencyModels, LatencyDist, Liveness, NemesisTarget, Topology,
    UnknownNameError, canonical_key,
};
use workloads::{RunOptions, Scenario};

use super::strictness::{Strictness, refuse_ignored, sets_field};
use crate::cli::FatalError;

/// Command-line overrides for the fields of [`RunOptions`]. Omitted flags keep their defaults.
#[derive(Debug, Args, Serialize)]
pub(crate) struct RunFlags {
    /// Workload name or file [default: lin-kv]
    ///
    /// See `splitbrain list workloads`.
    #[arg(short, long, value_name = "NAME")]
    workload: Option<String>,

    /// Number of nodes [default: 5]
    #[arg(long, value_name = "N")]
    node_count: Option<usize>,

    /// Jepsen's form of `--node-count`. Only the number of names matters.
    #[arg(short, long, alias = "node", hide = true, value_delimiter = ',')]
    nodes: Vec<String>,

    /// The same, as a file with one name per line. This is their number.
    #[arg(long, hide = true, value_parser = count_names)]
    nodes_file: Option<usize>,

    /// Number of clients, such as 10, or 2n for two per node [default: 1n]
    #[arg(long, value_name = "N")]
    concurrency: Option<Concurrency>,

    /// Total operations per second [default: 5]
    #[arg(long, value_name = "R", allow_negative_numbers = true)]
    rate: Option<f64>,

    /// Test duration (bare number: s) [default: 60s]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<f64>::parse)]
    #[arg(allow_negative_numbers = true)]
    time_limit: Option<f64>,

    /// Search in N rounds, each with its own load, conflicts and faults, and each followed by final
    /// reads. --time-limit then limits each round.
    #[arg(long, value_name = "N")]
    rounds: Option<u32>,

    /// Mean latency between nodes (bare number: ms) [default: a random delay of up to 10ms, or
    /// 0.25ms on sockets]
    #[arg(long, value_name = "DURATION", value_parser = Millis::<f64>::parse)]
    #[arg(allow_negative_numbers = true)]
    latency: Option<f64>,

    /// Latency distribution: constant, uniform or exponential [default: constant]
    #[arg(long, value_name = "DIST")]
    latency_dist: Option<LatencyDist>,

    /// Faults to inject, such as partition,kill, or none.
    ///
    /// See `splitbrain list faults` [default: none]
    #[arg(long, value_name = "FAULTS", value_parser = parse_faults)]
    nemesis: Option<Vec<FaultList>>,

    /// Mean duration of each fault and each gap between faults (bare number: s) [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = Seconds::<f64>::parse)]
    #[arg(allow_negative_numbers = true)]
    nemesis_interval: Option<f64>,

    /// Require a successful write at the end on one node (any) or on every node (all), or leave a
    /// minority broken and require one on the others (majority).
    #[arg(long, value_name = "NODES")]
    liveness: Option<Liveness>,

    /// Comma-separated targets of the faults: node, leader, sender (of a rare message), client,
    /// majority or all [default: node]
    #[arg(long, value_name = "TARGETS", value_delimiter = ',')]
    nemesis_target: Option<Vec<NemesisTarget>>,

    /// Topology for the broadcast workload: grid, line, total, tree, tree2, tree3 or tree4
    /// [default: grid]
    #[arg(long, value_name = "SHAPE")]
    topology: Option<Topology>,

    /// Number of keys in use at a time, for workloads that have keys.
    #[arg(long, value_name = "N")]
    key_count: Option<usize>,

    /// Number of writes to a key before it is retired, for log and transaction workloads
    /// [default: 16]
    #[arg(long, value_name = "N")]
    max_writes_per_key: Option<u32>,

    /// Maximum number of micro-operations per transaction [default: 4]
    #[arg(long, value_name = "N")]
    max_txn_length: Option<u32>,

    /// Comma-separated consistency or isolation levels that must hold, such as causal or
    /// serializable (see `splitbrain list models`) [default: the workload's level]
    #[arg(long, alias = "consistency-models", value_name = "LEVELS")]
    level: Vec<ConsistencyModels>,

    /// Probability that a message between nodes is lost, until the faults heal [default: 0]
    #[arg(long, value_name = "P", allow_negative_numbers = true)]
    loss: Option<f64>,

    /// Probability that a message between nodes is duplicated [default: 0]
    #[arg(long, value_name = "P", allow_negative_numbers = true)]
    duplicate: Option<f64>,

    /// Client request timeout (bare number: ms) [default: 5s]
    #[arg(long, value_name = "DURATION", value_parser = Millis::<u64>::parse)]
    timeout: Option<u64>,

    /// Timeout for a node's response to init (bare number: ms) [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = Millis::<u64>::parse)]
    init_timeout: Option<u64>,

    /// Randomize thread scheduling to expose races (virtual time only). A thread is suspended at
    /// one in every N locks, system calls and wake-ups (N defaults to 8). Go, C and C++ sources are
    /// built with the race detector. Each seed produces a different schedule.
    #[arg(long, value_name = "N", num_args = 0..=1, default_missing_value = "8")]
    explore: Option<u32>,

    /// Stop the run at the first definite violation.
    #[arg(long)]
    stop_on_violation: bool,

    /// Set a run option by its key in suite files, such as nemesis_delay=2s or max_msgs_per_op=30
    /// (repeatable). Overrides flags that take one value. An empty VALUE unsets the option.
    #[arg(long = "option", value_name = "KEY=VALUE")]
    assignments: Vec<String>,

    #[command(flatten)]
    #[serde(skip)]
    _jepsen: JepsenFlags,

    #[command(flatten)]
    #[serde(flatten)]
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

/// The value of `--nemesis`: a comma-separated list of faults.
#[derive(Debug, Clone, Serialize)]
struct FaultList(Vec<Fault>);

/// Parses a comma-separated list of faults, ignoring whitespace and empty entries.
fn parse_faults(text: &str) -> Result<FaultList, UnknownNameError> {
    let mut faults = Vec::new();
    for word in text.split(',').map(str::trim) {
        if !word.is_empty() && word != "none" {
            faults.push(word.parse()?);
        }
    }
    Ok(FaultList(faults))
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
        let sets_list = |key: &str| sets_field(self, key) && json!(self)[key].is_array();
        if let Some(key) = assigned_keys.iter().find(|key| sets_list(key)) {
            let flag = key.replace('_', "-");
            let error = format!("both --{flag} and --option set `{key}`: remove one of them");
            return Err(FatalError::usage(error));
        }

        refuse_ignored(&scenario.ignored_options(options, |key| self.sets(key)))
    }

    /// Returns whether a flag sets the option with this key.
    pub(crate) fn sets(&self, key: &str) -> bool {
        let is_implied = match key {
            "node_count" => self.named_node_count().is_some(),
            "lenient" => sets_field(self, "strict"),
            _ => false,
        };
        is_implied || sets_field(self, key) || self.assigned_keys().contains(&key)
    }

    /// Returns a flag that is given, other than those of [`Strictness`].
    pub(crate) fn find_flag_of_run(&self) -> Option<String> {
        let strictness = json!(self.strictness);
        let fields = json!(self);
        let mut keys = fields.as_object()?.keys();
        let key = keys.find(|key| strictness.get(key).is_none() && sets_field(self, key))?;
        Some(match key.as_str() {
            "assignments" => "--option".to_owned(),
            _ => format!("--{}", key.replace('_', "-")),
        })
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
        let default = default.clone();
        let node_count = self.node_count.or(self.named_node_count());
        let nemesis = match &self.nemesis {
            Some(lists) => lists
                .iter()
                .flat_map(|FaultList(faults)| faults)
                .copied()
                .collect(),
            None => default.nemesis,
        };

        let mut options = RunOptions {
            node_count: node_count.unwrap_or(default.node_count),
            concurrency: self.concurrency.unwrap_or(default.concurrency),
            rate: self.rate.unwrap_or(default.rate),
            time_limit: self.time_limit.unwrap_or(default.time_limit),
            rounds: self.rounds.or(default.rounds),
            latency: self.latency.or(default.latency),
            latency_dist: self.latency_dist.unwrap_or(default.latency_dist),
            nemesis,
            nemesis_interval: self.nemesis_interval.unwrap_or(default.nemesis_interval),
            nemesis_target: self
                .nemesis_target
                .clone()
                .unwrap_or(default.nemesis_target),
            liveness: self.liveness.or(default.liveness),
            topology: self.topology.unwrap_or(default.topology),
            key_count: self.key_count.or(default.key_count),
            max_writes_per_key: self
                .max_writes_per_key
                .unwrap_or(default.max_writes_per_key),
            max_txn_length: self.max_txn_length.unwrap_or(default.max_txn_length),
            level: ConsistencyModels::union(&self.level).or(default.level),
            loss: self.loss.unwrap_or(default.loss),
            duplicate: self.duplicate.unwrap_or(default.duplicate),
            timeout: self.timeout.unwrap_or(default.timeout),
            init_timeout: self.init_timeout.unwrap_or(default.init_timeout),
            explore: self.explore.or(default.explore),
            stop_on_violation: self.stop_on_violation || default.stop_on_violation,
            ..default
        };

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

    #[test]
    fn parses_comma_separated_faults() {
        let FaultList(faults) =
            parse_faults(" partition , kill,loss").expect("the fault list is valid");
        assert_eq!(faults, [Fault::Partition, Fault::Kill, Fault::Loss]);

        for text in ["", "none"] {
            let FaultList(faults) = parse_faults(text).expect("an empty list is valid");
            assert_eq!(faults, []);
        }

        insta::assert_snapshot!(
            parse_faults("partition,kil").expect_err("`kil` is not a fault"),
            @"unknown fault `kil`: did you mean kill?"
        );
    }
}
