//! Compares the operations and messages that explanations cite with the ground truth.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind};
use engine::plan::Plan;
use harness::run::simulate;
use serde_json::Value;
use support::sample;
use workloads::checks::RunReport;
use workloads::event::{MessageEvent, MessageEventKind, NodeEventKind};
use workloads::fault::Fault;
use workloads::random::Seed;
use workloads::{Event, RunOptions, workload_by_name};

use super::cluster::{NodeBehavior, Replication, SimulatedCluster};

const WORKLOADS: [&str; 4] = ["g-counter", "pn-counter", "broadcast", "g-set"];

/// The maximum number of adds, and of messages, that an explanation cites.
const MAX_CITED: usize = 10;

fn run_options(workload: &str, node_count: usize, rate: f64, nemesis: &[Fault]) -> RunOptions {
    let defaults = &workload_by_name(workload).expect("built in").options;
    RunOptions {
        node_count,
        rate,
        time_limit: 5.0,
        nemesis: nemesis.to_vec(),
        nemesis_interval: 1.0,
        ..defaults.clone()
    }
}

/// The operations (by index), inter-node messages (by ID) and kills of a run.
#[derive(Default)]
struct RunLog {
    ops: BTreeMap<u64, Operation>,
    messages: BTreeMap<u64, MessageEvent>,
    delivered: BTreeSet<u64>,
    /// The node and the time in nanoseconds of each kill.
    kills: Vec<(String, u64)>,
}

impl RunLog {
    fn push(&mut self, event: &Event) {
        match event {
            Event::Complete(op) => {
                self.ops.insert(op.invocation.index, Operation::clone(op));
            }
            Event::Message(message) if message.is_internal => {
                self.messages.insert(message.id, message.clone());
                if message.kind == MessageEventKind::Deliver {
                    self.delivered.insert(message.id);
                }
            }
            Event::Node(node) if matches!(node.kind, NodeEventKind::Killed) => {
                self.kills.push((node.node.to_string(), node.time_ns));
            }
            _ => {}
        }
    }

    /// Returns the adds and the reads that an anomaly cites.
    fn cited_ops(&self, anomaly: &Anomaly) -> (Vec<&Operation>, Vec<&Operation>) {
        anomaly
            .ops
            .iter()
            .map(|index| &self.ops[index])
            .partition(|op| op.invocation.f != "read")
    }

    /// Returns the messages between nodes that an anomaly cites.
    fn cited_messages(&self, anomaly: &Anomaly) -> Vec<&MessageEvent> {
        anomaly
            .messages
            .iter()
            .filter_map(|id| self.messages.get(id))
            .collect()
    }

    /// Returns the messages that other nodes sent to `node`.
    fn messages_to(&self, node: &str) -> Vec<&MessageEvent> {
        self.messages
            .values()
            .filter(|message| *message.dest == *node)
            .collect()
    }

    /// Returns whether `anomaly` cites all `messages`, or has no room for more.
    fn cites_all(&self, anomaly: &Anomaly, messages: &[&MessageEvent]) -> bool {
        self.cited_messages(anomaly).len() >= MAX_CITED
            || messages
                .iter()
                .all(|message| anomaly.messages.contains(&message.id))
    }

    /// Asserts that every message that `anomaly` cites satisfies `is_relevant`.
    fn assert_cites_only(&self, anomaly: &Anomaly, is_relevant: impl Fn(&MessageEvent) -> bool) {
        for message in self.cited_messages(anomaly) {
            assert!(
                is_relevant(message),
                "cites an unrelated message: {anomaly:?}"
            );
        }
    }

    /// Asserts that every message that `anomaly` cites satisfies `is_relevant`. Then finds the
    /// `reads` whose node received none of the relevant messages sent to it, and returns whether
    /// the anomaly cites those dropped messages. Returns `None` if there are none.
    fn check_messages(
        &self,
        anomaly: &Anomaly,
        reads: &[&Operation],
        is_relevant: impl Fn(&MessageEvent) -> bool,
    ) -> Option<bool> {
        self.assert_cites_only(anomaly, &is_relevant);

        let mut dropped = Vec::new();
        for read in reads {
            let mut carriers = self.messages_to(&read.invocation.node);
            carriers.retain(|message| is_relevant(message));
            let has_arrived = carriers
                .iter()
                .any(|message| self.delivered.contains(&message.id));
            if !has_arrived {
                dropped.extend(carriers);
            }
        }

        if dropped.is_empty() {
            return None;
        }
        Some(self.cites_all(anomaly, &dropped))
    }
}

fn update_anomalies(report: &RunReport) -> impl Iterator<Item = &Anomaly> {
    const KINDS: [&str; 3] = ["lost-add", "phantom-add", "lost-element"];
    report
        .checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .filter(|anomaly| KINDS.contains(&anomaly.kind.as_str()))
}

/// Asserts that an anomaly cites no unrelated add or message. Returns whether it cites all affected
/// adds and dropped messages, or `None` if dropped messages did not cause it.
fn check_explanation(
    anomaly: &Anomaly,
    log: &RunLog,
    cluster: &SimulatedCluster<'_>,
) -> Option<bool> {
    let (adds, reads) = log.cited_ops(anomaly);
    let updates = |message: &MessageEvent| cluster.updates_by_message[&message.id].iter();
    if anomaly.kind == AnomalyKind::LostElement {
        let element = &adds.first()?.invocation.value;
        let is_relevant =
            |message: &MessageEvent| updates(message).any(|update| *element == update.value);
        return log.check_messages(anomaly, &reads, is_relevant);
    }

    let node = &reads.first()?.invocation.node;
    let is_miscounted = |op: &&Operation| {
        let request = op.invocation.message.expect("a request");
        op.invocation.value != 0 && cluster.apply_count(node, request) != 1
    };
    assert!(
        adds.iter().all(is_miscounted),
        "cites an unrelated add: {anomaly:?}"
    );

    let miscounted: Vec<_> = log
        .ops
        .values()
        .filter(|op| op.is_ok() && op.invocation.f == "add")
        .filter(is_miscounted)
        .collect();
    let requests: BTreeSet<u64> = miscounted
        .iter()
        .filter_map(|op| op.invocation.message)
        .collect();
    log.assert_cites_only(anomaly, |message| {
        updates(message).any(|update| requests.contains(&update.request))
    });

    // A drop explains only an update that the node neither applied nor received.
    let mut lost_requests = requests;
    lost_requests.retain(|request| cluster.apply_count(node, *request) == 0);
    for message in log.messages_to(node) {
        if log.delivered.contains(&message.id) {
            for update in updates(message) {
                lost_requests.remove(&update.request);
            }
        }
    }
    let mut dropped = log.messages_to(node);
    dropped
        .retain(|message| updates(message).any(|update| lost_requests.contains(&update.request)));

    let are_reads_final = reads.iter().all(|read| read.invocation.is_final);
    if dropped.is_empty() || !are_reads_final {
        return None;
    }
    let cites_all_adds = adds.len() == miscounted.len().min(MAX_CITED);
    Some(cites_all_adds && log.cites_all(anomaly, &dropped))
}

/// The quality of the first explanation in a run that involves dropped messages.
struct RunResult {
    is_complete: bool,
    description: String,
}

/// Asserts that at least 95% of the explanations are complete.
#[expect(
    clippy::print_stdout,
    reason = "the statistics are shown with --nocapture"
)]
fn assert_mostly_complete(results: &[RunResult]) {
    let incomplete: Vec<_> = results
        .iter()
        .filter(|result| !result.is_complete)
        .map(|result| &result.description)
        .collect();
    let total = results.len();
    let complete = total - incomplete.len();

    println!("{complete} of {total} runs with dropped messages name the right ones");
    assert!(total >= 5, "only {total} runs dropped relevant messages");
    assert!(complete * 100 >= total * 95, "{incomplete:#?}");
}

#[test]
fn explanations_are_accurate_for_unknown_message_formats() {
    use Fault::{Duplicate, Kill, Loss, Oneway, Partition, Reorder};
    use Replication::{Batch, Careless, FullState, Once, OwnState, Relay, RetryOnce};
    let strategies = [Once, Batch, OwnState, FullState, Relay, RetryOnce, Careless];
    let faults: [&[Fault]; 5] = [
        &[Partition],
        &[Loss],
        &[Oneway, Reorder],
        &[Partition, Duplicate],
        &[Loss, Kill],
    ];

    let mut results = Vec::new();
    for run in 0..sample::count(140, 1000) {
        let index = run as usize;
        let mut random = Seed(run).stream("program");
        let behavior = NodeBehavior {
            replication: strategies[index % strategies.len()],
            is_opaque: random.random_bool(0.5),
            is_chatty: random.random_bool(0.5),
        };
        let node_count = 2 + random.below(4) as usize;
        let rate = 5.0 + random.below(20) as f64;
        let workload = WORKLOADS[index % WORKLOADS.len()];
        let options = run_options(workload, node_count, rate, faults[index % faults.len()]);
        let plan = Plan::generate(vec!["node".to_owned()], Seed(run), options).expect("a plan");

        let mut cluster = SimulatedCluster::new(&plan, behavior);
        let mut log = RunLog::default();
        let report = cluster.run(&mut |event| log.push(event));

        let mut first_result = None;
        for anomaly in update_anomalies(&report) {
            if let Some(is_complete) = check_explanation(anomaly, &log, &cluster) {
                first_result.get_or_insert(RunResult {
                    is_complete,
                    description: format!("run {run}, {behavior:?}: {}", anomaly.summary),
                });
            }
        }
        if let Some(result) = first_result
            && behavior.replication != Careless
        {
            results.push(result);
        }
    }

    assert_mostly_complete(&results);
}

#[test]
fn explanations_are_accurate_for_zoo_bugs() {
    let bugs: Vec<_> = WORKLOADS
        .iter()
        .flat_map(|name| &workload_by_name(name).expect("built in").bugs)
        .collect();
    let no_retry = bugs
        .iter()
        .find(|bug| bug.name == "no-retry")
        .expect("in the zoo");

    let mut results = Vec::new();
    for run in 0..sample::count(60, 1000) {
        let bug = if run % 4 == 0 {
            no_retry
        } else {
            bugs[(run - run / 4) as usize % bugs.len()]
        };

        // Always add partitions. Most of the messages that they drop are unrelated to the bug, and
        // the explanation must not cite those.
        let mut nemesis = vec![Fault::Partition];
        nemesis.extend(
            bug.nemesis
                .iter()
                .filter(|fault| **fault != Fault::Partition),
        );
        let options = run_options(&bug.node, 2 + run as usize % 3, 15.0, &nemesis);

        let mut log = RunLog::default();
        let mut sink = |event: &Event| log.push(event);
        let report = simulate(&bug.node, Some(&bug.name), Seed(run), options, &mut sink);

        let mut first_result = None;
        for anomaly in update_anomalies(&report.expect("a run")) {
            if let Some(is_complete) = check_zoo_explanation(anomaly, &log, &bug.name) {
                first_result.get_or_insert(RunResult {
                    is_complete,
                    description: format!("run {run}: {}", anomaly.summary),
                });
            }
        }
        if let Some(result) = first_result {
            results.push(result);
        }
    }

    assert_mostly_complete(&results);
}

/// Like `check_explanation`, but derives the ground truth from the bug and the reference nodes'
/// message format.
fn check_zoo_explanation(anomaly: &Anomaly, log: &RunLog, bug: &str) -> Option<bool> {
    let (adds, reads) = log.cited_ops(anomaly);
    if anomaly.kind == AnomalyKind::LostElement {
        let element = &adds.first()?.invocation.value;
        return log.check_messages(anomaly, &reads, |message| {
            let body: Value = serde_json::from_str(message.body.get()).expect("JSON");
            body["messages"]
                .as_array()
                .is_some_and(|elements| elements.contains(element))
        });
    }

    let reader = &reads.first()?.invocation.node;
    for add in adds.iter().map(|add| &add.invocation) {
        let is_erased = |(node, time_ns): &(String, u64)| {
            *time_ns >= add.time_ns && (node == reader || *node == add.node)
        };
        let is_lost = match bug {
            "local-only" => add.node != *reader,
            "forgets-on-kill" => log.kills.iter().any(is_erased),
            _ => false,
        };
        assert!(is_lost, "cites an unrelated add in {bug}: {anomaly:?}");
    }
    None
}
