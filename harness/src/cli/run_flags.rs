//! The flags that say what a run is like; each is a key of a suite's run item as well.

use clap::Args;
use workloads::RunOptions;
use workloads::options::{Concurrency, ConsistencyModels, Fault, LatencyDist, Topology};

use super::strictness::Strictness;

/// One flag for each field of [`RunOptions`]; what is not given keeps its default.
#[derive(Debug, Args)]
#[command(next_help_heading = "Run")]
pub(crate) struct RunFlags {
    /// Which workload: one of `splitbrain list workloads`, or a file such as ./my.toml.
    #[arg(short, long, default_value = "lin-kv")]
    workload: String,

    /// How many nodes; they are called n0, n1, ... [default: 5]
    #[arg(long, value_name = "N")]
    node_count: Option<usize>,

    /// As in Jepsen: one node for each name in a comma list. They are called n0, n1, ... all the
    /// same.
    #[arg(
        short,
        long,
        visible_alias = "node",
        value_name = "NAMES",
        value_delimiter = ','
    )]
    nodes: Vec<String>,

    /// How many clients: a number, or 2n for two per node. [default: 1n]
    #[arg(long, value_name = "N")]
    concurrency: Option<Concurrency>,

    /// Operations per second over all clients. [default: 5]
    #[arg(long, value_name = "R", allow_negative_numbers = true)]
    rate: Option<f64>,

    /// How long clients issue operations, in seconds. [default: 60]
    #[arg(long, value_name = "S", allow_negative_numbers = true)]
    time_limit: Option<f64>,

    /// Mean latency between nodes, in milliseconds. [default: up to 10 ms, drawn for each message]
    #[arg(long, value_name = "MS", allow_negative_numbers = true)]
    latency: Option<f64>,

    /// How latencies are distributed: constant, uniform or exponential. [default: constant]
    #[arg(long, value_name = "DIST")]
    latency_dist: Option<LatencyDist>,

    /// The faults to inject: a comma list of `splitbrain list faults`. [default: none]
    #[arg(long, value_name = "FAULTS", value_parser = faults)]
    nemesis: Option<Faults>,

    /// Mean time between the beginning or end of faults, in seconds. [default: 10]
    #[arg(long, value_name = "S", allow_negative_numbers = true)]
    nemesis_interval: Option<f64>,

    /// Who is whose neighbour in broadcast: grid, line, total, tree, tree2, tree3 or tree4.
    /// [default: grid]
    #[arg(long, value_name = "SHAPE")]
    topology: Option<Topology>,

    /// How many keys are in use at a time, where a workload has keys.
    #[arg(long, value_name = "N")]
    key_count: Option<usize>,

    /// How often a key is written before a new one replaces it, in logs and transactions.
    /// [default: 16]
    #[arg(long, value_name = "N")]
    max_writes_per_key: Option<u32>,

    /// The most micro-operations in a transaction. [default: 4]
    #[arg(long, value_name = "N")]
    max_txn_length: Option<u32>,

    /// The isolation levels that transactions must keep, as a comma list: read-uncommitted,
    /// read-committed, snapshot-isolation, serializable, ... [default: strict-serializable]
    #[arg(long, value_name = "MODELS")]
    consistency_models: Option<ConsistencyModels>,

    /// The probability that a message between nodes is lost. [default: 0]
    #[arg(long, value_name = "P", allow_negative_numbers = true)]
    loss: Option<f64>,

    /// The probability that a message between nodes arrives twice. [default: 0]
    #[arg(long, value_name = "P", allow_negative_numbers = true)]
    duplicate: Option<f64>,

    /// The probability that a request to a service (lin-kv, ...) is refused or lost, or that its
    /// outcome is unknown. [default: 0]
    #[arg(long, value_name = "P", allow_negative_numbers = true)]
    service_failure: Option<f64>,

    /// How long a client waits for an answer, in milliseconds. [default: 5000]
    #[arg(long, value_name = "MS")]
    timeout: Option<u64>,

    /// How long a node may take to answer init, in milliseconds. [default: 10000]
    #[arg(long, value_name = "MS")]
    init_timeout: Option<u64>,

    /// The most messages between nodes per operation that are accepted.
    #[arg(long, value_name = "X", allow_negative_numbers = true)]
    max_msgs_per_op: Option<f64>,

    /// The greatest median latency that is accepted, in milliseconds.
    #[arg(long, value_name = "MS", allow_negative_numbers = true)]
    max_latency_median: Option<f64>,

    /// The greatest latency that is accepted, in milliseconds.
    #[arg(long, value_name = "MS", allow_negative_numbers = true)]
    max_latency_max: Option<f64>,

    /// Run threads in an order drawn from the seed, giving way at one in N system calls, to find
    /// what a fair order never shows; with --test-count, another order each time (virtual time
    /// only). N is 8 when it is not given.
    #[arg(long, value_name = "N", num_args = 0..=1, default_missing_value = "8")]
    explore: Option<u32>,

    /// End the run at the first violation that is certain, instead of going on to its end.
    #[arg(long)]
    stop_on_violation: bool,

    #[command(flatten)]
    _jepsen: JepsenFlags,

    #[command(flatten)]
    strictness: Strictness,
}

/// Flags that Maelstrom inherits from Jepsen and that mean nothing there either.
#[derive(Debug, Args)]
struct JepsenFlags {
    #[arg(long, hide = true, aliases = ["password", "ssh-private-key"])]
    username: Option<String>,
    #[arg(long, hide = true, aliases = ["strict-host-key-checking", "leave-db-running", "logging-json"])]
    no_ssh: bool,
}

/// A comma list of faults.
#[derive(Debug, Clone)]
struct Faults(Vec<Fault>);

/// Reads a comma list with or without spaces; the empty list is no fault.
fn faults(text: &str) -> Result<Faults, String> {
    let words = text
        .split(',')
        .map(str::trim)
        .filter(|word| !word.is_empty());
    words.map(str::parse).collect::<Result<_, _>>().map(Faults)
}

impl RunFlags {
    /// The name of the workload, or its file.
    pub(super) fn workload(&self) -> &str {
        &self.workload
    }

    /// The options of the run; those that are not given are these, or the usual ones.
    pub(super) fn options(&self, default: Option<&RunOptions>) -> RunOptions {
        let default = default.cloned().unwrap_or_default();
        let named = Some(self.nodes.len()).filter(|count| *count > 0);
        let mut options = RunOptions {
            workload: self.workload.clone(),
            workload_text: default.workload_text,
            node_count: self.node_count.or(named).unwrap_or(default.node_count),
            concurrency: self.concurrency.unwrap_or(default.concurrency),
            rate: self.rate.unwrap_or(default.rate),
            time_limit: self.time_limit.unwrap_or(default.time_limit),
            latency: self.latency.or(default.latency),
            latency_dist: self.latency_dist.unwrap_or(default.latency_dist),
            nemesis: self
                .nemesis
                .as_ref()
                .map_or(default.nemesis, |f| f.0.clone()),
            nemesis_interval: self.nemesis_interval.unwrap_or(default.nemesis_interval),
            topology: self.topology.unwrap_or(default.topology),
            key_count: self.key_count.or(default.key_count),
            max_writes_per_key: self
                .max_writes_per_key
                .unwrap_or(default.max_writes_per_key),
            max_txn_length: self.max_txn_length.unwrap_or(default.max_txn_length),
            consistency_models: self
                .consistency_models
                .clone()
                .or(default.consistency_models),
            loss: self.loss.unwrap_or(default.loss),
            duplicate: self.duplicate.unwrap_or(default.duplicate),
            services: default.services,
            service_failure: self.service_failure.unwrap_or(default.service_failure),
            timeout: self.timeout.unwrap_or(default.timeout),
            init_timeout: self.init_timeout.unwrap_or(default.init_timeout),
            max_msgs_per_op: self.max_msgs_per_op.or(default.max_msgs_per_op),
            max_latency_median: self.max_latency_median.or(default.max_latency_median),
            max_latency_max: self.max_latency_max.or(default.max_latency_max),
            explore: self.explore.or(default.explore),
            stop_on_violation: self.stop_on_violation || default.stop_on_violation,
            ..default
        };
        self.strictness.apply(&mut options);
        options
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_are_a_comma_list_with_or_without_spaces() {
        let list = faults(" partition , kill,loss").expect("faults").0;
        assert_eq!(list, [Fault::Partition, Fault::Kill, Fault::Loss]);
        assert_eq!(faults("").expect("none").0, []);
        assert!(
            faults("partition,kil")
                .expect_err("unknown")
                .contains("did you mean kill")
        );
    }
}
