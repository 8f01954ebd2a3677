//! Runs a monitor on a short script of events.
//!
//! A script is a list of steps, separated by semicolons. Values use TOML's inline syntax.
//!
//! | Step | Meaning |
//! |---|---|
//! | `n0 write@x 'a' -> {ts=1}` | An operation on node `n0`. The key and argument are optional. |
//! | `n0 read -> fail {code=20}` | An operation that definitely fails. |
//! | `n0 read -> timeout` | An operation whose effect is unknown. |
//! | `n0 read -> pending` | An operation that stays pending until a `reply` or the end. |
//! | `reply {ts=1}` | The response to the latest pending operation. |
//! | `*n0 read -> 1` | An operation that [`assert_anomaly`] expects as evidence. |
//! | `n0>n1 {type='vote'}` | A message between nodes, which is delivered at once. |
//! | `init {rate=2}` | The body of `init`. |
//! | `wait 60` | Advances the clock by 60 ms. Every step also takes 1 ms. |
//! | `final` | Starts the final phase. |
//! | `partition`, `skew`, `heal` | Starts or ends a fault, without affecting any other step. |
//! | `without ties` | Disables another check for the whole run. |

use std::sync::Arc;

use checker::Verdict;
use checker::history::{Invocation, OpError};
use checker::report::{AnomalyKind, CheckResult};
use serde_json::{Value, json};

use crate::event::{Event, FaultEvent, MessageEvent, MessageEventKind};
use crate::fault::{Fault, FaultSpec};
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;
use crate::{OpOutcome, OpRecorder, RunOptions, RunSetup};

const NODE_IDS: [&str; 2] = ["n0", "n1"];
const NANOS_PER_MILLI: u64 = 1_000_000;

/// The verdict of a monitor, with the kind of its first anomaly.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Pass,
    Unknown,
    Fail(AnomalyKind),
}

/// The state of a monitor at the end of a script.
pub(super) struct Report {
    pub(super) result: CheckResult,
    /// Whether the monitor would have let the final phase end.
    pub(super) has_converged: bool,
    /// The history indices of the operations that are marked with `*`.
    marked_ops: Vec<u64>,
}

impl Report {
    pub(super) fn outcome(&self) -> Outcome {
        match self.result.verdict() {
            Verdict::Valid => Outcome::Pass,
            Verdict::Unknown => Outcome::Unknown,
            Verdict::Invalid => Outcome::Fail(self.result.anomalies[0].kind),
        }
    }
}

/// Runs the monitor `name` on `script`.
pub(super) fn play(name: &str, script: &str) -> Report {
    let steps: Vec<&str> = script.split(';').map(str::trim).collect();
    let monitor = create_monitor(name, &parse_options(&steps));

    let mut run = Run::new(monitor, steps.len());
    for (client, step) in steps.into_iter().enumerate() {
        run.run_step(client, step);
    }
    run.finish()
}

/// Asserts the outcome of the monitor `name` for each case. A case continues the script `prefix`.
#[track_caller]
pub(super) fn assert_outcomes(name: &str, prefix: &str, cases: &[(&str, Outcome)]) {
    for (case, expected) in cases {
        let script = format!("{prefix}; {case}");
        let report = play(name, &script);
        let summary = &report.result.summary;
        assert_eq!(report.outcome(), *expected, "{name}: {script}: {summary}");
    }
}

/// Asserts that the monitor `name` reports one anomaly of this kind, which names `nodes` and whose
/// evidence is the operations that are marked with `*`.
#[track_caller]
pub(super) fn assert_anomaly(name: &str, script: &str, kind: AnomalyKind, nodes: &[&str]) {
    let report = play(name, script);
    let mut anomalies = report.result.anomalies;
    anomalies.retain(|anomaly| anomaly.kind == kind);
    assert_eq!(anomalies.len(), 1, "{script}: {}", report.result.summary);

    let anomaly = &mut anomalies[0];
    anomaly.ops.sort_unstable();
    anomaly.nodes.sort_unstable();
    assert_eq!(anomaly.ops, report.marked_ops, "{script}");
    assert_eq!(anomaly.nodes, nodes, "{script}");
}

fn parse_options(steps: &[&str]) -> RunOptions {
    let mut options = RunOptions {
        node_count: NODE_IDS.len(),
        ..RunOptions::default()
    };

    for &step in steps {
        if let Some(check) = step.strip_prefix("without ") {
            options.without.push(check.to_owned());
        }
    }
    options
}

fn create_monitor(name: &str, options: &RunOptions) -> Box<dyn Monitor> {
    let (_, factory) = crate::builtin::MONITORS
        .iter()
        .copied()
        .flatten()
        .find(|(other, _)| *other == name)
        .expect(name);
    factory(&RunSetup {
        options,
        node_ids: &NODE_IDS.map(String::from),
    })
}

/// Parses an inline TOML value. An empty string is `null`.
fn parse_value(text: &str) -> Value {
    match text {
        "" => Value::Null,
        _ => json!(text.parse::<toml::Value>().expect(text)),
    }
}

fn op_error(code: Option<i64>) -> OpError {
    OpError {
        code,
        ..OpOutcome::malformed_error()
    }
}

/// The state of a script while it runs. Every operation has its own client.
struct Run {
    monitor: Box<dyn Monitor>,
    faults: FaultTimeline,
    recorder: OpRecorder,
    /// The operations that have not completed, with their clients.
    pending: Vec<(usize, Invocation)>,
    marked_ops: Vec<u64>,
    next_message_id: u64,
    time_ns: u64,
    is_final: bool,
}

impl Run {
    fn new(monitor: Box<dyn Monitor>, client_count: usize) -> Self {
        Self {
            monitor,
            faults: FaultTimeline::default(),
            recorder: OpRecorder::new(client_count),
            pending: Vec::new(),
            marked_ops: Vec::new(),
            next_message_id: 0,
            time_ns: 0,
            is_final: false,
        }
    }

    fn run_step(&mut self, client: usize, step: &str) {
        self.time_ns += NANOS_PER_MILLI;
        let (word, rest) = step.split_once(' ').unwrap_or((step, ""));
        if let Some((src, dest)) = word.split_once('>') {
            self.send(src, dest, &parse_value(rest));
            return;
        }

        match word {
            "" | "without" => {}
            "final" => self.is_final = true,
            "wait" => self.time_ns += rest.parse::<u64>().expect(rest) * NANOS_PER_MILLI,
            "partition" => self.set_fault(Fault::Partition, true),
            "skew" => self.set_fault(Fault::Skew, true),
            "heal" => {
                let latest = self.faults.windows().last().expect("a fault has started");
                self.set_fault(latest.spec.kind, false);
            }
            "init" => {
                self.send("c0", "n0", &parse_value(rest));
            }
            "reply" => {
                let (waiting_client, op) = self.pending.pop().expect("a pending operation");
                self.respond(waiting_client, op, rest);
            }
            node => self.run_op(client, node, rest),
        }
    }

    fn finish(mut self) -> Report {
        for (client, op) in std::mem::take(&mut self.pending) {
            self.respond(client, op, "timeout");
        }

        let has_converged = self.monitor.has_converged();
        let is_violated = self.monitor.is_violated();
        let result = self.monitor.finish();
        assert!(
            !is_violated || result.verdict() == Verdict::Invalid,
            "the monitor would stop a run that it does not fail: {result:?}"
        );

        Report {
            result,
            has_converged,
            marked_ops: self.marked_ops,
        }
    }

    fn emit(&mut self, event: &Event) {
        self.faults.on_event(event);
        self.monitor.on_event(event, &self.faults);
    }

    fn set_fault(&mut self, kind: Fault, is_start: bool) {
        let spec = FaultSpec::new(kind, Vec::new());

        self.emit(&Event::Fault(FaultEvent {
            time_ns: self.time_ns,
            id: 0,
            is_start,
            spec: Box::new(spec),
        }));
    }

    fn run_op(&mut self, client: usize, node: &str, step: &str) {
        let (request, response) = step.split_once(" -> ").expect(step);
        let op = self.invoke(client, node.trim_start_matches('*'), request);
        if node.starts_with('*') {
            self.marked_ops.push(op.index);
        }
        self.respond(client, op, response);
    }

    fn respond(&mut self, client: usize, op: Invocation, response: &str) {
        match response {
            "pending" => self.pending.push((client, op)),
            "timeout" => self.complete(client, op, OpOutcome::Info(op_error(None)), None),
            _ => {
                let failure = response.strip_prefix("fail ");
                let body = parse_value(failure.unwrap_or(response));
                let message = self.send(&op.node, "c1", &body);
                let outcome = match failure {
                    Some(_) => OpOutcome::Fail(op_error(body["code"].as_i64())),
                    None => OpOutcome::Ok(body),
                };
                self.complete(client, op, outcome, Some(message));
            }
        }
    }

    /// Invokes an operation and sends its request, whose fields are those of the argument.
    fn invoke(&mut self, client: usize, node: &str, request: &str) -> Invocation {
        let (name, argument) = request.split_once(' ').unwrap_or((request, ""));
        let (f, key) = match name.split_once('@') {
            Some((f, key)) => (f, Some(key.into())),
            None => (name, None),
        };

        let (index, process) = self.recorder.invoke(client);
        let op = Invocation {
            index,
            time_ns: self.time_ns,
            process,
            f: f.to_owned(),
            key,
            value: parse_value(argument),
            node: node.to_owned(),
            message: Some(self.next_message_id),
            is_final: self.is_final,
        };

        self.emit(&Event::Invoke(Box::new(op.clone())));
        let mut body = op.value.as_object().cloned().unwrap_or_default();
        body.insert("type".to_owned(), f.into());
        self.send("c1", node, &body.into());
        op
    }

    fn complete(&mut self, client: usize, op: Invocation, outcome: OpOutcome, id: Option<u64>) {
        let op = self
            .recorder
            .complete(client, op, outcome, id, self.time_ns);
        self.emit(&Event::Complete(Box::new(op)));
    }

    /// Sends and delivers a message, and returns its ID.
    fn send(&mut self, src: &str, dest: &str, body: &Value) -> u64 {
        let id = self.next_message_id;
        self.next_message_id += 1;
        for kind in [MessageEventKind::Send, MessageEventKind::Deliver] {
            self.emit(&Event::Message(MessageEvent {
                time_ns: self.time_ns,
                id,
                kind,
                src: src.into(),
                dest: dest.into(),
                is_internal: NODE_IDS.contains(&src) && NODE_IDS.contains(&dest),
                body: Arc::from(serde_json::value::to_raw_value(body).expect("JSON")),
                note: None,
            }));
        }
        id
    }
}
