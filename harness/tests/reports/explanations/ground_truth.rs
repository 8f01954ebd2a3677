//! Compares the operations and messages that explanations cite with the ground truth.
//!
//! `EXPLANATION_RUNS` sets the number of runs in each test.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind};
use harness::plan::Plan;
use harness::run::simulate;
use serde_json::Value;
use workloads::checks::RunReport;
use workloads::event::{MessageEvent, MessageEventKind, NodeEventKind};
use workloads::fault::Fault;
use workloads::random::Seed;
use workloads::{Event, RunOptions, workload_by_name};

use super::cluster::{NodeBehavior, Replication, SimulatedCluster};

const WORKLOADS: [&str; 4] = ["g-counter", "pn-counter", "broadcast", "g-set"];

/// The maximum number of adds, and of messages, that an explanation cites.
const MAX_CITED: usize = 10;

fn seeds(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("EXPLANATION_RUNS").map_or(default, |runs| runs.parse().expect("a number"))
}

fn run_options(workload: &str, node_count: usize, rate: f64, nemesis: &[Fault]) -> RunOptions {
    RunOptions {
        node_count,
        rate,
        time_limit: 5.0,
        nemesis: nemesis.to_vec(),
        nemesis_interval: 1.0,
        ..workload_by_name(workload)
            .expect("built in")
            .options
            .clone()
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
            Event::Complete(op) => _ = self.ops.insert(op.invocation.index, (**op).clone()),
            Event::Message(message) if message.is_internal => {
                self.messages.insert(message.id, message.clone());
                self.delivered
                    .extend((message.kind == MessageEventKind::Deliver).then_some(message.id));
            }
            Event::Node(node) if matches!(node.kind, NodeEventKind::Killed) => {
                self.kills.push((node.node.to_string(), node.time_ns));
            }
            _ => {}
        }
    }

    /// Returns the adds and the reads that an anomaly cites.
    fn cited_ops(&self, anomaly: &Anomaly) -> (Vec<&Operation>, Vec<&Operation>) {
        let ops = anomaly.ops.iter().map(|op| &self.ops[op]);
        ops.partition(|op| op.invocation.f != "read")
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
        let cited = anomaly
            .messages
            .iter()
            .filter_map(|id| self.messages.get(id));
        assert!(
            cited.clone().all(&is_relevant),
            "cites an unrelated message: {anomaly:?}"
        );
        let messages_to = |node: &str| {
            self.messages
                .values()
                .filter(|m| *m.dest == *node)
                .collect::<Vec<_>>()
        };
        let carriers = reads
            .iter()
            .map(|read| messages_to(&read.invocation.node))
            .map(|mut all| {
                all.retain(|message| is_relevant(message));
                all
            });
        let never_delivered =
            |all: &Vec<&MessageEvent>| all.iter().all(|m| !self.delivered.contains(&m.id));
        let dropped: Vec<_> = carriers.filter(never_delivered).flatten().collect();
        let is_cited = |message: &&MessageEvent| anomaly.messages.contains(&message.id);
        (!dropped.is_empty()).then(|| cited.count() >= MAX_CITED || dropped.iter().all(is_cited))
    }
}

fn update_anomalies(report: &RunReport) -> impl Iterator<Item = &Anomaly> {
    let all = report.checks.iter().flat_map(|check| &check.anomalies);
    all.filter(|anomaly| {
        ["lost-add", "phantom-add", "lost-element"].contains(&anomaly.kind.as_str())
    })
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
            |message: &MessageEvent| updates(message).any(|update| *element == update.1);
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
    let acknowledged = log
        .ops
        .values()
        .filter(|op| op.is_ok() && op.invocation.f == "add");
    let miscounted: Vec<_> = acknowledged.filter(is_miscounted).collect();
    let requests: BTreeSet<u64> = miscounted
        .iter()
        .filter_map(|op| op.invocation.message)
        .collect();
    let is_relevant =
        |message: &MessageEvent| updates(message).any(|update| requests.contains(&update.0));
    log.check_messages(anomaly, &[], is_relevant);
    let is_lost =
        |request: &u64| cluster.apply_count(node, *request) == 0 && requests.contains(request);
    let arrived = log
        .messages
        .values()
        .filter(|m| *m.dest == **node && log.delivered.contains(&m.id));
    let arrived: BTreeSet<u64> = arrived.flat_map(updates).map(|update| update.0).collect();
    let mut dropped = log
        .messages
        .values()
        .filter(|message| {
            let is_cause =
                updates(message).any(|update| is_lost(&update.0) && !arrived.contains(&update.0));
            *message.dest == **node && is_cause
        })
        .peekable();
    dropped
        .peek()
        .filter(|_| reads.iter().all(|read| read.invocation.is_final))?;
    let cited = anomaly
        .messages
        .iter()
        .filter(|id| log.messages.contains_key(id));
    let has_drops = cited.count() >= MAX_CITED || dropped.all(|m| anomaly.messages.contains(&m.id));
    Some(has_drops && adds.len() == miscounted.len().min(MAX_CITED))
}

/// Asserts that at least 95% of the explanations are complete. Each result is
/// `(is complete, description of the run)`.
#[expect(
    clippy::print_stdout,
    reason = "the statistics are shown with --nocapture"
)]
fn assert_mostly_complete(results: &[(bool, String)]) {
    let incomplete: Vec<_> = results
        .iter()
        .filter(|run| !run.0)
        .map(|run| &run.1)
        .collect();
    let (complete, total) = (results.len() - incomplete.len(), results.len());
    println!("{complete} of {total} runs with dropped messages name the right ones");
    assert!(
        total >= 5 && complete * 100 >= total * 95,
        "{incomplete:#?}"
    );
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
    for run in seeds(140) {
        let (at, mut random) = (run as usize, Seed(run).stream("program"));
        let behavior = NodeBehavior {
            replication: strategies[at % 7],
            is_opaque: random.random_bool(0.5),
            is_chatty: random.random_bool(0.5),
        };
        let (node_count, rate) = (2 + random.below(4) as usize, 5.0 + random.below(20) as f64);
        let options = run_options(WORKLOADS[at % 4], node_count, rate, faults[at % 5]);
        let plan = Plan::generate(vec!["node".to_owned()], Seed(run), options).expect("a plan");
        let (mut cluster, mut log) = (SimulatedCluster::new(&plan, behavior), RunLog::default());
        let report = cluster.run(&mut |event| log.push(event));
        let checked = |anomaly| {
            Some((
                check_explanation(anomaly, &log, &cluster)?,
                &anomaly.summary,
            ))
        };
        let checked: Vec<_> = update_anomalies(&report).filter_map(checked).collect();
        if let Some((is_complete, summary)) =
            checked.first().filter(|_| behavior.replication != Careless)
        {
            results.push((*is_complete, format!("run {run}, {behavior:?}: {summary}")));
        }
    }
    assert_mostly_complete(&results);
}

#[test]
fn explanations_are_accurate_for_zoo_bugs() {
    let bugs = WORKLOADS.map(|name| &workload_by_name(name).expect("built in").bugs);
    let bugs: Vec<_> = bugs.into_iter().flatten().collect();
    let no_retry = bugs
        .iter()
        .find(|bug| bug.name == "no-retry")
        .expect("in the zoo");
    let mut results = Vec::new();
    for run in seeds(60) {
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
        let mut checked = Vec::new();
        for anomaly in update_anomalies(&report.expect("a run")) {
            let is_complete = check_zoo_explanation(anomaly, &log, &bug.name);
            checked.extend(
                is_complete.map(|complete| (complete, format!("run {run}: {}", anomaly.summary))),
            );
        }
        results.extend(checked.into_iter().next());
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
                .is_some_and(|all| all.contains(element))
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
