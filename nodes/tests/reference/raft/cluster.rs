//! A cluster under partitions, lost, duplicated and delayed messages, crashes and power loss.
//!
//! Time advances in ticks. A tick is 1 ms for the fast variants and 10 ms for the slow ones.

use std::collections::{BTreeMap, BTreeSet};

use nodes::{Instance, InstanceConfig, Outputs, SyncPolicy, build};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::invariants::{Invariants, Violation, number, require};

const FAULT_TICKS: u64 = 5000;
/// The time to recover, and then the time to respond: twice the longest election backoff.
const RECOVERY_TICKS: u64 = 2400;

/// The outcome of a simulation.
pub(crate) struct Run {
    pub(crate) result: Result<(), Violation>,
    pub(crate) stderr: String,
    /// The types of the messages between nodes, and `voters` if a configuration entry was sent.
    pub(crate) seen: BTreeSet<String>,
}

#[derive(Default)]
struct Host {
    instance: Option<Instance>,
    storage: Vec<u8>,
    synced_len: usize,
    /// Nodes can communicate if they are on the same side of the partition.
    side: bool,
}

struct Cluster<'a> {
    node: &'a str,
    bug: Option<&'a str>,
    rng: ChaCha8Rng,
    tick: u64,
    tick_ns: u64,
    loss: f64,
    /// The probability of a fault right after a vote, an election or a configuration entry.
    trigger_rate: f64,
    max_latency_ticks: u64,
    hosts: Vec<Host>,
    /// The source, destination and line of the messages in flight, by delivery tick.
    network: BTreeMap<u64, Vec<(usize, usize, Vec<u8>)>>,
    invariants: Invariants,
    /// The terms and configurations that leaders have sent.
    announced: BTreeSet<(u64, Option<String>)>,
    /// The IDs of the requests that have a response other than error 11.
    served: BTreeSet<u64>,
    run: Run,
}

/// Runs a cluster with faults, heals it, and then sends a read and an update to every node.
pub(crate) fn simulate(node: &str, bug: Option<&str>, node_count: usize, seed: u64) -> Run {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let mut cluster = Cluster {
        node,
        bug,
        tick: 0,
        tick_ns: if node.ends_with("slow") {
            10_000_000
        } else {
            1_000_000
        },
        loss: [0.0, 0.05, 0.2][rng.random_range(0..3)],
        trigger_rate: [0.0, 0.2, 0.6][rng.random_range(0..3)],
        max_latency_ticks: [2, 10, 30][rng.random_range(0..3)],
        rng,
        hosts: (0..node_count).map(|_| Host::default()).collect(),
        network: BTreeMap::new(),
        invariants: Invariants::default(),
        announced: BTreeSet::new(),
        served: BTreeSet::new(),
        run: Run {
            result: Ok(()),
            stderr: String::new(),
            seen: BTreeSet::new(),
        },
    };
    cluster.run.result = cluster.run_faults().and_then(|()| cluster.run_recovery());
    cluster.run
}

impl Cluster<'_> {
    fn run_faults(&mut self) -> Result<(), Violation> {
        let fault_interval = [50, 300, 1500][self.rng.random_range(0..3)];
        let crash_rate = [0.0, 0.002, 0.02][self.rng.random_range(0..3)];
        self.heal()?;
        while self.tick < FAULT_TICKS {
            let node = self.rng.random_range(0..self.hosts.len());
            if self.rng.random_ratio(1, fault_interval) {
                match self.rng.random_range(0..5) {
                    0 => self.hosts[node].instance = None,
                    1 => self.restart(node)?,
                    2 => self.heal()?,
                    _ => self
                        .hosts
                        .iter_mut()
                        .for_each(|it| it.side = self.rng.random_bool(0.5)),
                }
            }
            if self.rng.random_ratio(1, 20) {
                let is_read = self.rng.random_bool(0.5);
                self.request(node, is_read)?;
            }
            self.step(crash_rate)?;
        }
        Ok(())
    }

    fn run_recovery(&mut self) -> Result<(), Violation> {
        (self.loss, self.trigger_rate, self.max_latency_ticks) = (0.0, 0.0, 2);
        self.heal()?;
        (0..RECOVERY_TICKS).try_for_each(|_| self.step(0.0))?;
        let mut requests = BTreeSet::new();
        for node in 0..self.hosts.len() {
            requests.extend([self.request(node, true)?, self.request(node, false)?]);
        }
        while !requests.is_subset(&self.served) {
            require(
                self.tick < FAULT_TICKS + 2 * RECOVERY_TICKS,
                Violation::Unavailable,
            )?;
            self.step(0.0)?;
        }
        Ok(())
    }

    fn heal(&mut self) -> Result<(), Violation> {
        for node in 0..self.hosts.len() {
            self.hosts[node].side = false;
            if self.hosts[node].instance.is_none() {
                self.restart(node)?;
            }
        }
        Ok(())
    }

    /// Restarts a node with only the storage that it has synced.
    fn restart(&mut self, node: usize) -> Result<(), Violation> {
        let host = &mut self.hosts[node];
        host.storage.truncate(host.synced_len);
        let config = InstanceConfig {
            seed: self.rng.random(),
            wall_offset_ns: 0,
            storage: &host.storage,
        };
        host.instance = Some(build(self.node, self.bug, config).expect("a reference node"));
        let ids: Vec<_> = (0..self.hosts.len()).map(|id| format!("n{id}")).collect();
        self.send(
            node,
            &json!({"type": "init", "node_id": ids[node], "node_ids": ids}),
        )
    }

    fn request(&mut self, node: usize, is_read: bool) -> Result<u64, Violation> {
        let body = self.invariants.request(is_read);
        self.send(node, &body).map(|()| number(&body["msg_id"]))
    }

    fn send(&mut self, node: usize, body: &Value) -> Result<(), Violation> {
        let line = json!({"src": "c0", "dest": format!("n{node}"), "body": body});
        self.deliver(node, line.to_string().as_bytes())
    }

    fn deliver(&mut self, node: usize, line: &[u8]) -> Result<(), Violation> {
        let instance = self.hosts[node].instance.as_mut();
        let outputs = instance.map(|it| it.on_line(self.tick * self.tick_ns, line));
        self.route(node, &outputs.unwrap_or_default())
    }

    /// Advances one tick. A node restarts after a message with probability `crash_rate`.
    fn step(&mut self, crash_rate: f64) -> Result<(), Violation> {
        self.tick += 1;
        for (src, dest, line) in self.network.remove(&self.tick).unwrap_or_default() {
            if self.hosts[src].side == self.hosts[dest].side {
                self.deliver(dest, &line)?;
                let is_vote = line.windows(14).any(|it| it == b"\"request_vote\"");
                if self.rng.random_bool(if is_vote {
                    self.trigger_rate
                } else {
                    crash_rate
                }) {
                    self.restart(dest)?;
                }
            }
        }
        let now_ns = self.tick * self.tick_ns;
        for node in 0..self.hosts.len() {
            if let Some(instance) = &mut self.hosts[node].instance
                && instance.next_deadline_ns().is_some_and(|at| at <= now_ns)
            {
                let outputs = instance.on_timer(now_ns);
                self.route(node, &outputs)?;
            }
        }
        Ok(())
    }

    fn route(&mut self, src: usize, outputs: &Outputs) -> Result<(), Violation> {
        let host = &mut self.hosts[src];
        host.storage.extend(&outputs.stored);
        let policy = host.instance.as_ref().map(Instance::sync_policy);
        if !outputs.stored.is_empty() && policy == Some(SyncPolicy::BeforeSending) {
            host.synced_len = host.storage.len();
        }
        self.run.stderr += &String::from_utf8_lossy(&outputs.stderr);
        for line in outputs.lines() {
            let message: Value = serde_json::from_slice(line).expect("JSON");
            let (dest, body) = (message["dest"].as_str().expect("an ID"), &message["body"]);
            let Some(dest) = dest.strip_prefix('n') else {
                if body["code"] != 11 {
                    self.served.insert(number(&body["in_reply_to"]));
                }
                self.invariants.on_response(body)?;
                continue;
            };
            self.run
                .seen
                .extend(body["type"].as_str().map(str::to_owned));
            if body["type"] == "append_entries" {
                self.on_append_entries(src, body)?;
            }
            self.transmit(src, dest.parse().expect("a node index"), line);
        }
        Ok(())
    }

    /// Checks a request. If it is the first with its term or configuration, may cut the leader off,
    /// alone or with one other node.
    fn on_append_entries(&mut self, src: usize, body: &Value) -> Result<(), Violation> {
        let entries = body["entries"].as_array().into_iter().flatten();
        let voters = entries.filter_map(|entry| entry.get("voters")).next_back();
        self.run.seen.extend(voters.map(|_| "voters".to_owned()));
        if self
            .announced
            .insert((number(&body["term"]), voters.map(Value::to_string)))
            && self.rng.random_bool(self.trigger_rate)
        {
            let other = self.rng.random_range(0..self.hosts.len());
            let minority = [
                src,
                if self.rng.random_bool(0.3) {
                    src
                } else {
                    other
                },
            ];
            for (node, host) in self.hosts.iter_mut().enumerate() {
                host.side = minority.contains(&node);
            }
        }
        self.invariants.on_append_entries(src, body)
    }

    /// Sends a message, which may be lost. It may also be duplicated with a long delay.
    fn transmit(&mut self, src: usize, dest: usize, line: &[u8]) {
        for (probability, max_ticks) in
            [(1.0 - self.loss, self.max_latency_ticks), (self.loss, 500)]
        {
            if self.rng.random_bool(probability) {
                let at = self.tick + self.rng.random_range(1..=max_ticks);
                self.network
                    .entry(at)
                    .or_default()
                    .push((src, dest, line.to_vec()));
            }
        }
    }
}
