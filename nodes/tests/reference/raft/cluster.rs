//! A cluster under partitions, lost, duplicated and delayed messages, crashes and power loss.
//!
//! Time advances in ticks. A tick is 1 ms for the fast variants and 10 ms for the slow ones.

use std::collections::{BTreeMap, BTreeSet};

use nodes::{Instance, InstanceConfig, Outputs, SyncPolicy, build};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};

use super::invariants::{Invariants, TEMPORARILY_UNAVAILABLE, Violation, entries, number, require};

const FAULT_TICKS: u64 = 5000;
/// The time to recover, and then the time to respond: twice the longest election backoff.
const RECOVERY_TICKS: u64 = 2400;
/// The maximum delay of a duplicated message.
const MAX_DUPLICATE_DELAY_TICKS: u64 = 500;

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

/// A message in flight between two nodes.
struct Packet {
    src: usize,
    dest: usize,
    line: Vec<u8>,
}

impl Packet {
    /// Returns whether the message is a `request_vote`, without parsing it.
    fn is_vote_request(&self) -> bool {
        let pattern = b"\"request_vote\"";
        self.line
            .windows(pattern.len())
            .any(|window| window == pattern)
    }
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
    /// The messages in flight, by delivery tick.
    network: BTreeMap<u64, Vec<Packet>>,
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
        loss: choose(&mut rng, &[0.0, 0.05, 0.2]),
        trigger_rate: choose(&mut rng, &[0.0, 0.2, 0.6]),
        max_latency_ticks: choose(&mut rng, &[2, 10, 30]),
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

/// Returns one of `choices` at random.
fn choose<T: Copy>(rng: &mut ChaCha8Rng, choices: &[T]) -> T {
    choices[rng.random_range(0..choices.len())]
}

impl Cluster<'_> {
    fn run_faults(&mut self) -> Result<(), Violation> {
        let fault_interval = choose(&mut self.rng, &[50, 300, 1500]);
        let crash_rate = choose(&mut self.rng, &[0.0, 0.002, 0.02]);
        self.heal()?;

        while self.tick < FAULT_TICKS {
            let node = self.rng.random_range(0..self.hosts.len());
            if self.rng.random_ratio(1, fault_interval) {
                match self.rng.random_range(0..5) {
                    0 => self.hosts[node].instance = None,
                    1 => self.restart(node)?,
                    2 => self.heal()?,
                    _ => self.partition_at_random(),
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
        self.loss = 0.0;
        self.trigger_rate = 0.0;
        self.max_latency_ticks = 2;
        self.heal()?;
        for _ in 0..RECOVERY_TICKS {
            self.step(0.0)?;
        }

        let mut requests = BTreeSet::new();
        for node in 0..self.hosts.len() {
            for is_read in [true, false] {
                let id = self.request(node, is_read)?;
                requests.insert(id);
            }
        }

        let deadline = FAULT_TICKS + 2 * RECOVERY_TICKS;
        while !requests.is_subset(&self.served) {
            require(self.tick < deadline, Violation::Unavailable)?;
            self.step(0.0)?;
        }
        Ok(())
    }

    /// Puts each node on a random side of the partition.
    fn partition_at_random(&mut self) {
        for host in &mut self.hosts {
            host.side = self.rng.random_bool(0.5);
        }
    }

    /// Cuts `leader` off, alone or with one other node.
    fn isolate(&mut self, leader: usize) {
        let companion = self.rng.random_range(0..self.hosts.len());
        let is_alone = self.rng.random_bool(0.3);
        for (node, host) in self.hosts.iter_mut().enumerate() {
            host.side = node == leader || (node == companion && !is_alone);
        }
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
        let init = json!({"type": "init", "node_id": ids[node], "node_ids": ids});
        self.send(node, &init)
    }

    fn request(&mut self, node: usize, is_read: bool) -> Result<u64, Violation> {
        let body = self.invariants.request(is_read);
        self.send(node, &body)?;
        Ok(number(&body["msg_id"]))
    }

    fn send(&mut self, node: usize, body: &Value) -> Result<(), Violation> {
        let line = json!({"src": "c0", "dest": format!("n{node}"), "body": body});
        self.deliver(node, line.to_string().as_bytes())
    }

    fn deliver(&mut self, node: usize, line: &[u8]) -> Result<(), Violation> {
        let Some(instance) = &mut self.hosts[node].instance else {
            return Ok(());
        };
        let outputs = instance.on_line(self.tick * self.tick_ns, line);
        self.route(node, &outputs)
    }

    /// Advances one tick. A node restarts after a message with probability `crash_rate`.
    fn step(&mut self, crash_rate: f64) -> Result<(), Violation> {
        self.tick += 1;
        let arrivals = self.network.remove(&self.tick).unwrap_or_default();
        for packet in arrivals {
            if self.hosts[packet.src].side != self.hosts[packet.dest].side {
                continue;
            }
            self.deliver(packet.dest, &packet.line)?;

            let restart_rate = if packet.is_vote_request() {
                self.trigger_rate
            } else {
                crash_rate
            };
            if self.rng.random_bool(restart_rate) {
                self.restart(packet.dest)?;
            }
        }

        let now_ns = self.tick * self.tick_ns;
        for node in 0..self.hosts.len() {
            if let Some(instance) = &mut self.hosts[node].instance
                && let Some(deadline_ns) = instance.next_deadline_ns()
                && deadline_ns <= now_ns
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
            self.route_message(src, line)?;
        }
        Ok(())
    }

    /// Checks a message from the node `src`, and transmits it if it is for another node.
    fn route_message(&mut self, src: usize, line: &[u8]) -> Result<(), Violation> {
        let message: Value = serde_json::from_slice(line).expect("JSON");
        let dest = message["dest"].as_str().expect("an ID");
        let body = &message["body"];
        let Some(dest_index) = dest.strip_prefix('n') else {
            return self.on_client_response(body);
        };

        if let Some(kind) = body["type"].as_str() {
            self.run.seen.insert(kind.to_owned());
        }
        if body["type"] == "append_entries" {
            self.on_append_entries(src, body)?;
        }
        self.transmit(src, dest_index.parse().expect("a node index"), line);
        Ok(())
    }

    /// Records and checks a response to a client.
    fn on_client_response(&mut self, body: &Value) -> Result<(), Violation> {
        if body["code"] != TEMPORARILY_UNAVAILABLE {
            self.served.insert(number(&body["in_reply_to"]));
        }
        self.invariants.on_response(body)
    }

    /// Checks a request. If it is the first with its term or configuration, may cut the leader off,
    /// alone or with one other node.
    fn on_append_entries(&mut self, src: usize, body: &Value) -> Result<(), Violation> {
        let latest_voters = entries(body)
            .iter()
            .rev()
            .find_map(|entry| entry.get("voters"));
        if latest_voters.is_some() {
            self.run.seen.insert("voters".to_owned());
        }

        let term = number(&body["term"]);
        let configuration = latest_voters.map(Value::to_string);
        let is_first = self.announced.insert((term, configuration));
        if is_first && self.rng.random_bool(self.trigger_rate) {
            self.isolate(src);
        }

        self.invariants.on_append_entries(src, body)
    }

    /// Sends a message, which may be lost. It may also be duplicated with a long delay.
    fn transmit(&mut self, src: usize, dest: usize, line: &[u8]) {
        let is_delivered = self.rng.random_bool(1.0 - self.loss);
        if is_delivered {
            self.enqueue(src, dest, line, self.max_latency_ticks);
        }

        let is_duplicated = self.rng.random_bool(self.loss);
        if is_duplicated {
            self.enqueue(src, dest, line, MAX_DUPLICATE_DELAY_TICKS);
        }
    }

    /// Schedules the delivery of a message after a random delay.
    fn enqueue(&mut self, src: usize, dest: usize, line: &[u8], max_delay_ticks: u64) {
        let delivery_tick = self.tick + self.rng.random_range(1..=max_delay_ticks);
        let packet = Packet {
            src,
            dest,
            line: line.to_vec(),
        };
        self.network.entry(delivery_tick).or_default().push(packet);
    }
}
