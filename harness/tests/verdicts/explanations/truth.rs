//! Compares the operations and messages that explanations name with the ground truth.
//!
//! `EXPLANATION_RUNS` sets the number of runs of each test.

use std::collections::{BTreeMap, BTreeSet};

use checker::run::{Anomaly, Operation};
use harness::plan::Plan;
use harness::run::simulate;
use serde_json::Value;
use workloads::event::{MessageEvent, MessageStep, NodeEventKind};
use workloads::options::Fault;
use workloads::random::Seed;
use workloads::run_checks::Judgement;
use workloads::{Event, RunOptions, workload_by_name};

use super::cluster::{Cluster, Design, Program};

const WORKLOADS: [&str; 4] = ["g-counter", "pn-counter", "broadcast", "g-set"];

/// The number of adds, and of messages, above which an explanation names only some.
const MAX_NAMED: usize = 10;

fn runs(default: u64) -> std::ops::Range<u64> {
    0..std::env::var("EXPLANATION_RUNS").map_or(default, |runs| runs.parse().expect("a number"))
}

fn options(workload: &str, node_count: usize, rate: f64, nemesis: &[Fault]) -> RunOptions {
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

/// The operations of a run by index, and its messages between nodes by id.
#[derive(Default)]
struct Record {
    ops: BTreeMap<u64, Operation>,
    messages: BTreeMap<u64, MessageEvent>,
    delivered: BTreeSet<u64>,
    kills: Vec<(String, u64)>,
}

impl Record {
    fn push(&mut self, event: &Event) {
        match event {
            Event::Complete(op) => _ = self.ops.insert(op.invocation.index, (**op).clone()),
            Event::Message(message) if message.between_nodes => {
                self.messages.insert(message.id, message.clone());
                self.delivered
                    .extend((message.step == MessageStep::Deliver).then_some(message.id));
            }
            Event::Node(node) if matches!(node.kind, NodeEventKind::Killed) => {
                self.kills.push((node.node.to_string(), node.time_ns));
            }
            _ => {}
        }
    }

    /// Returns the adds and the reads that an anomaly names.
    fn named(&self, anomaly: &Anomaly) -> (Vec<&Operation>, Vec<&Operation>) {
        let ops = anomaly.ops.iter().map(|op| &self.ops[op]);
        ops.partition(|op| op.invocation.f != "read")
    }

    /// Asserts that the named messages carried a wrong update. If messages that carried one to
    /// `nodes` were dropped, returns whether the anomaly names them.
    fn check_messages(
        &self,
        anomaly: &Anomaly,
        nodes: &[&Operation],
        carried: impl Fn(&MessageEvent) -> bool,
    ) -> Option<bool> {
        let named = anomaly
            .messages
            .iter()
            .filter_map(|id| self.messages.get(id));
        assert!(
            named.clone().all(&carried),
            "an innocent message: {anomaly:?}"
        );
        let to = |node: &str| {
            self.messages
                .values()
                .filter(|m| *m.dest == *node)
                .collect::<Vec<_>>()
        };
        let carriers = nodes
            .iter()
            .map(|read| to(&read.invocation.node))
            .map(|mut all| {
                all.retain(|message| carried(message));
                all
            });
        let never_delivered =
            |all: &Vec<&MessageEvent>| all.iter().all(|m| !self.delivered.contains(&m.id));
        let dropped: Vec<_> = carriers.filter(never_delivered).flatten().collect();
        let is_named = |message: &&MessageEvent| anomaly.messages.contains(&message.id);
        (!dropped.is_empty()).then(|| named.count() >= MAX_NAMED || dropped.iter().all(is_named))
    }
}

fn anomalies(judgement: &Judgement) -> impl Iterator<Item = &Anomaly> {
    let all = judgement.checks.iter().flat_map(|check| &check.anomalies);
    all.filter(|anomaly| ["lost-add", "phantom-add", "lost-element"].contains(&&*anomaly.kind))
}

/// Asserts that an anomaly names nothing innocent. If drops caused it, returns whether it names all
/// affected adds and dropped messages.
fn check(anomaly: &Anomaly, record: &Record, cluster: &Cluster<'_>) -> Option<bool> {
    let (adds, reads) = record.named(anomaly);
    let updates = |message: &MessageEvent| cluster.carried[&message.id].iter();
    if anomaly.kind == "lost-element" {
        let element = &adds.first()?.invocation.value;
        let carried = |message: &MessageEvent| updates(message).any(|update| *element == update.1);
        return record.check_messages(anomaly, &reads, carried);
    }
    let node = &reads.first()?.invocation.node;
    let is_wrong = |op: &&Operation| {
        let request = op.invocation.message.expect("a request");
        op.invocation.value != 0 && cluster.count(node, request) != 1
    };
    assert!(adds.iter().all(is_wrong), "an innocent add: {anomaly:?}");
    let acknowledged = record
        .ops
        .values()
        .filter(|op| op.is_ok() && op.invocation.f == "add");
    let wrong: Vec<_> = acknowledged.filter(is_wrong).collect();
    let requests: BTreeSet<u64> = wrong
        .iter()
        .filter_map(|op| op.invocation.message)
        .collect();
    let carried =
        |message: &MessageEvent| updates(message).any(|update| requests.contains(&update.0));
    record.check_messages(anomaly, &[], carried);
    let is_lost = |request: &u64| cluster.count(node, *request) == 0 && requests.contains(request);
    let arrived = record
        .messages
        .values()
        .filter(|m| *m.dest == **node && record.delivered.contains(&m.id));
    let arrived: BTreeSet<u64> = arrived.flat_map(updates).map(|update| update.0).collect();
    let mut dropped = record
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
    let named = anomaly
        .messages
        .iter()
        .filter(|id| record.messages.contains_key(id));
    let has_drops = named.count() >= MAX_NAMED || dropped.all(|m| anomaly.messages.contains(&m.id));
    Some(has_drops && adds.len() == wrong.len().min(MAX_NAMED))
}

#[expect(
    clippy::print_stdout,
    reason = "the figures are shown with --nocapture"
)]
fn assert_mostly_right(results: &[(bool, String)]) {
    let incomplete: Vec<_> = results
        .iter()
        .filter(|run| !run.0)
        .map(|run| &run.1)
        .collect();
    let (right, all) = (results.len() - incomplete.len(), results.len());
    println!("{right} of {all} runs with dropped messages name the right ones");
    assert!(all >= 5 && right * 100 >= all * 95, "{incomplete:#?}");
}

#[test]
fn explanations_are_true_for_unknown_message_formats() {
    use Design::{Batch, Careless, FullState, Once, OwnState, Relay, RetryOnce};
    use Fault::{Duplicate, Kill, Loss, Oneway, Partition, Reorder};
    let designs = [Once, Batch, OwnState, FullState, Relay, RetryOnce, Careless];
    let faults: [&[Fault]; 5] = [
        &[Partition],
        &[Loss],
        &[Oneway, Reorder],
        &[Partition, Duplicate],
        &[Loss, Kill],
    ];
    let mut results = Vec::new();
    for run in runs(140) {
        let (at, mut random) = (run as usize, Seed(run).stream("program"));
        let program = Program {
            design: designs[at % 7],
            is_opaque: random.probability(0.5),
            is_chatty: random.probability(0.5),
        };
        let (node_count, rate) = (2 + random.below(4) as usize, 5.0 + random.below(20) as f64);
        let options = options(WORKLOADS[at % 4], node_count, rate, faults[at % 5]);
        let plan = Plan::draw(vec!["node".to_owned()], Seed(run), options).expect("a plan");
        let (mut cluster, mut record) = (Cluster::new(&plan, program), Record::default());
        let judgement = cluster.run(&mut |event| record.push(event));
        let checked = |anomaly| Some((check(anomaly, &record, &cluster)?, &anomaly.summary));
        let checked: Vec<_> = anomalies(&judgement).filter_map(checked).collect();
        if let Some((is_right, summary)) = checked.first().filter(|_| program.design != Careless) {
            results.push((*is_right, format!("run {run}, {program:?}: {summary}")));
        }
    }
    assert_mostly_right(&results);
}

#[test]
fn explanations_are_true_for_the_zoo() {
    let bugs = WORKLOADS.map(|name| &workload_by_name(name).expect("built in").bugs);
    let bugs: Vec<_> = bugs.into_iter().flatten().collect();
    let no_retry = bugs
        .iter()
        .find(|bug| bug.name == "no-retry")
        .expect("in the zoo");
    let mut results = Vec::new();
    for run in runs(60) {
        let bug = if run % 4 == 0 {
            no_retry
        } else {
            bugs[(run - run / 4) as usize % bugs.len()]
        };
        // Most drops are harmless here, and must not be blamed.
        let mut nemesis = vec![Fault::Partition];
        nemesis.extend(
            bug.nemesis
                .iter()
                .filter(|fault| **fault != Fault::Partition),
        );
        let options = options(bug.node, 2 + run as usize % 3, 15.0, &nemesis);
        let mut record = Record::default();
        let mut sink = |event: &Event| record.push(event);
        let judgement = simulate(bug.node, Some(bug.name), Seed(run), options, &mut sink);
        let mut checked = Vec::new();
        for anomaly in anomalies(&judgement.expect("a run")) {
            let is_right = check_zoo(anomaly, &record, bug.name);
            checked
                .extend(is_right.map(|right| (right, format!("run {run}: {}", anomaly.summary))));
        }
        results.extend(checked.into_iter().next());
    }
    assert_mostly_right(&results);
}

/// Like [`check`], with the truth taken from the bug and the known format of the reference nodes.
fn check_zoo(anomaly: &Anomaly, record: &Record, bug: &str) -> Option<bool> {
    let (adds, reads) = record.named(anomaly);
    if anomaly.kind == "lost-element" {
        let element = &adds.first()?.invocation.value;
        return record.check_messages(anomaly, &reads, |message| {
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
            "forgets-on-kill" => record.kills.iter().any(is_erased),
            _ => false,
        };
        assert!(is_lost, "an innocent add in {bug}: {anomaly:?}");
    }
    None
}
