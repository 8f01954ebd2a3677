//! `saga`: the order of steps and of their compensations, and the result.

use std::collections::BTreeMap;

use checker::canonical;
use serde_json::Value;

use super::{Call, Check, Run, message_anomaly, parse};
use crate::event::{MessageEvent, MessageStep};
use crate::pattern::text_of;

/// The greatest amount that can be charged.
const MAX_AMOUNT: u64 = 1000;

/// Steps are done in order and undone in reverse order, and the result matches them.
#[derive(Default)]
pub(super) struct Steps(BTreeMap<String, Saga>);

/// The messages about one saga, as lists of step names.
#[derive(Default)]
struct Saga {
    asked: Vec<Value>,
    done: Vec<Value>,
    undone: Vec<Value>,
}

impl Saga {
    /// Returns the violation, if any, in a request for one of `steps`.
    fn check_order(&self, kind: &str, step: &Value, steps: &[Value]) -> Option<String> {
        let index = steps.iter().position(|other| other == step)?;
        if kind == "do" {
            let (mut earlier, done) = (steps[..index].iter(), &self.done);
            let skipped = earlier.find(|other| !done.contains(other))?;
            return Some(format!("do {step} before {skipped} was done"));
        }
        let mut later = steps[index + 1..].iter();
        let kept = later.find(|other| self.done.contains(other) && !self.undone.contains(other))?;
        Some(format!(
            "undo {step} before the later step {kept} was undone"
        ))
    }

    /// Returns the reason why the result of `call` is wrong, if it is.
    fn check_result(&self, call: &Call<'_>, run: &Run) -> Option<String> {
        let amount = call.request["amount"].as_u64()?;
        if call.response["result"] == "aborted" {
            // A coordinator may give up on a node that it cannot reach.
            return match (run.is_unreliable, amount > MAX_AMOUNT) {
                (true, _) => None,
                (false, false) => Some(format!("a charge of {amount} should have succeeded")),
                (false, true) => (!self.asked.contains(&"charge".into()))
                    .then(|| "no other node was asked to run the charge step".to_owned()),
            };
        }
        if amount > MAX_AMOUNT {
            return Some(format!("a charge of {amount} should have failed"));
        }
        if let Some(step) = self.undone.first() {
            return Some(format!("step {step} was undone"));
        }
        let mut steps = call.request["steps"].as_array()?.iter();
        let missing = steps.find(|step| !self.done.contains(step))?;
        Some(format!("no other node had confirmed step {missing}"))
    }
}

impl Check for Steps {
    const NAME: &str = "steps";
    const PASSED: &str = "Steps were executed and undone in order, and every saga's result was \
        consistent with its steps.";
    const UNTESTED: &str = "no saga completed";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        let id = canonical(&call.request["saga"]);
        let saga = self.0.remove(&id).unwrap_or_default();
        run.tested += u64::from(call.op.is_ok());
        if let Some(reason) = saga.check_result(call, run).filter(|_| call.op.is_ok()) {
            let (node, result) = (call.node(), text_of(&call.response["result"]));
            let summary = format!("Wrong result: {node} {result} saga {id}, but {reason}.");
            run.findings.add(|| call.anomaly(summary));
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut Run) {
        if message.step != MessageStep::Send {
            return;
        }
        let body = parse(&message.body);
        let (id, step) = (canonical(&body["saga"]), &body["step"]);
        let mut requests = run.pending.values().map(|(_, request)| request);
        let request = requests.find(|request| canonical(&request["saga"]) == id);
        let Some(steps) = request.and_then(|request| request["steps"].as_array()) else {
            return;
        };
        let (saga, kind) = (
            self.0.entry(id.clone()).or_default(),
            text_of(&body["type"]),
        );
        let seen = match kind.as_str() {
            "do" => &mut saga.asked,
            "do_ok" => &mut saga.done,
            "undo" => &mut saga.undone,
            _ => return,
        };
        if seen.contains(step) || !steps.contains(step) {
            return;
        }
        seen.push(step.clone());
        // After a timeout, a coordinator cannot know which steps were done.
        let is_ordered = kind == "do" || kind == "undo" && !run.is_unreliable;
        if let Some(action) = saga.check_order(&kind, step, steps).filter(|_| is_ordered) {
            let summary = format!(
                "Wrong order: in saga {id}, {} sent a request to {action}.",
                message.src
            );
            run.findings.add(|| message_anomaly(message, None, summary));
        }
    }
}
