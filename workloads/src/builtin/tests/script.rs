//! Runs a monitor on a short script of events.
//!
//! A script is a list of steps, separated by semicolons. Values use TOML's inline syntax.
//!
//! | Step | Meaning |
//! |---|---|
//! | `n0 write@x 'a' -> {ts=1}` | An operation on node `n0`. The key and argument are optional. |
//! | `n0 read -> fail {code=20}` | An operation that definitely fails. |
//! | `n0 read -> timeout` | An operation whose effect is unknown. |
//! | `n0 read -> pending` | An operation that stays pending until the script ends. |
//! | `n0>n1 {type='vote'}` | A message between nodes, which is delivered at once. |
//! | `init {rate=2}` | The body of `init`. |
//! | `wait 60` | Advances the clock by 60 ms. Every step also takes 1 ms. |
//! | `final` | Starts the final phase. |

use std::sync::Arc;

use checker::Verdict;
use checker::history::{Invocation, OpError};
use checker::report::AnomalyKind;
use serde_json::{Value, json};

use crate::event::{Event, MessageEvent, MessageEventKind};
use crate::monitor::{Monitor, MonitorFactory};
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

/// Asserts the outcome of the monitor `name` for each case. A case continues the script `prefix`.
#[track_caller]
pub(super) fn assert_outcomes(name: &str, prefix: &str, cases: &[(&str, Outcome)]) {
    let mut monitors = crate::builtin::MONITORS.iter().copied().flatten();
    let (_, factory) = monitors.find(|(other, _)| *other == name).expect(name);
    for (script, expected) in cases {
        let result = Run::new(*factory).play(&format!("{prefix}; {script}"));
        let actual = match result.verdict {
            Verdict::Valid => Outcome::Pass,
            Verdict::Unknown => Outcome::Unknown,
            Verdict::Invalid => Outcome::Fail(result.anomalies[0].kind),
        };
        assert_eq!(actual, *expected, "{script}: {}", result.summary);
    }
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
    recorder: OpRecorder,
    /// The operations that complete at the end, with their clients.
    pending: Vec<(usize, Invocation)>,
    next_message_id: u64,
    time_ns: u64,
    is_final: bool,
}

impl Run {
    fn new(factory: MonitorFactory) -> Self {
        let options = RunOptions {
            node_count: NODE_IDS.len(),
            ..RunOptions::default()
        };
        let setup = RunSetup {
            options: &options,
            node_ids: &NODE_IDS.map(String::from),
        };
        Self {
            monitor: factory(&setup),
            recorder: OpRecorder::new(0),
            pending: Vec::new(),
            next_message_id: 0,
            time_ns: 0,
            is_final: false,
        }
    }

    fn play(mut self, script: &str) -> checker::report::CheckResult {
        let steps: Vec<&str> = script.split(';').map(str::trim).collect();
        self.recorder = OpRecorder::new(steps.len());
        for (client, step) in steps.into_iter().enumerate() {
            self.time_ns += NANOS_PER_MILLI;
            let (word, rest) = step.split_once(' ').unwrap_or((step, ""));
            match (word, word.split_once('>')) {
                ("", _) => {}
                ("final", _) => self.is_final = true,
                ("wait", _) => self.time_ns += rest.parse::<u64>().expect(rest) * NANOS_PER_MILLI,
                ("init", _) => _ = self.send("c0", "n0", &parse_value(rest)),
                (_, Some((src, dest))) => _ = self.send(src, dest, &parse_value(rest)),
                (node, None) => self.run_op(client, node, rest),
            }
        }
        for (client, op) in std::mem::take(&mut self.pending) {
            self.complete(client, op, OpOutcome::Info(op_error(None)), None);
        }
        self.monitor.finish()
    }

    fn run_op(&mut self, client: usize, node: &str, step: &str) {
        let (request, response) = step.split_once(" -> ").expect(step);
        let op = self.invoke(client, node, request);
        match response {
            "pending" => self.pending.push((client, op)),
            "timeout" => self.complete(client, op, OpOutcome::Info(op_error(None)), None),
            _ => {
                let failure = response.strip_prefix("fail ");
                let body = parse_value(failure.unwrap_or(response));
                let message = self.send(node, "c1", &body);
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
        self.monitor.on_event(&Event::Invoke(Box::new(op.clone())));
        let mut body = op.value.as_object().cloned().unwrap_or_default();
        body.insert("type".to_owned(), f.into());
        self.send("c1", node, &body.into());
        op
    }

    fn complete(&mut self, client: usize, op: Invocation, outcome: OpOutcome, id: Option<u64>) {
        let op = (self.recorder).complete(client, op, outcome, id, self.time_ns);
        self.monitor.on_event(&Event::Complete(Box::new(op)));
    }

    /// Sends and delivers a message, and returns its ID.
    fn send(&mut self, src: &str, dest: &str, body: &Value) -> u64 {
        let id = self.next_message_id;
        self.next_message_id += 1;
        for kind in [MessageEventKind::Send, MessageEventKind::Deliver] {
            self.monitor.on_event(&Event::Message(MessageEvent {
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
