//! The `saga` exercise: checks the order of steps and compensations, and the result.

use std::collections::BTreeMap;

use checker::canonical_json;
use serde_json::Value;

use super::{CheckContext, CompletedOp, ExerciseCheck, message_anomaly, parse_body};
use crate::event::{MessageEvent, MessageEventKind};
use crate::syntax::pattern::to_plain_string;

/// The largest amount for which the `charge` step succeeds.
const MAX_AMOUNT: u64 = 1000;

/// Checks that steps run in order, that they are undone in reverse order, and that the result is
/// consistent with them.
#[derive(Default)]
pub(super) struct StepOrderCheck(BTreeMap<String, SagaState>);

/// The progress of one saga according to the messages between nodes, as lists of step names.
#[derive(Default)]
struct SagaState {
    requested: Vec<Value>,
    done: Vec<Value>,
    undone: Vec<Value>,
}

impl SagaState {
    /// Describes the violation if a `do` or `undo` request for `step` is out of order.
    fn check_order(&self, kind: &str, step: &Value, steps: &[Value]) -> Option<String> {
        let index = steps.iter().position(|other| other == step)?;
        if kind == "do" {
            let (mut earlier, done) = (steps[..index].iter(), &self.done);
            let skipped = earlier.find(|other| !done.contains(other))?;
            return Some(format!("do {step} before {skipped} was done"));
        }
        let mut later = steps[index + 1..].iter();
        let not_undone =
            later.find(|other| self.done.contains(other) && !self.undone.contains(other))?;
        Some(format!(
            "undo {step} before the later step {not_undone} was undone"
        ))
    }

    /// Returns the reason why the result of `call` is wrong, or `None` if it is correct.
    fn check_result(&self, call: &CompletedOp<'_>, run: &CheckContext) -> Option<String> {
        let amount = call.request["amount"].as_u64()?;
        if call.response["result"] == "aborted" {
            // A coordinator may give up on a node that it cannot reach.
            return match (run.is_unreliable, amount > MAX_AMOUNT) {
                (true, _) => None,
                (false, false) => Some(format!("a charge of {amount} should have succeeded")),
                (false, true) => (!self.requested.contains(&"charge".into()))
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

impl ExerciseCheck for StepOrderCheck {
    const NAME: &str = "steps";
    const PASS_SUMMARY: &str = "Steps were executed and undone in order, and every saga's result was \
        consistent with its steps.";
    const UNTESTED_REASON: &str = "no saga completed";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let id = canonical_json(&call.request["saga"]);
        let saga = self.0.remove(&id).unwrap_or_default();
        run.tested += u64::from(call.op.is_ok());
        if let Some(reason) = saga.check_result(call, run).filter(|_| call.op.is_ok()) {
            let (node, result) = (call.node(), to_plain_string(&call.response["result"]));
            let summary = format!("Wrong result: {node} {result} saga {id}, but {reason}.");
            run.anomalies.push_with(|| call.anomaly(summary));
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut CheckContext) {
        if message.kind != MessageEventKind::Send {
            return;
        }
        let body = parse_body(&message.body);
        let (id, step) = (canonical_json(&body["saga"]), &body["step"]);
        let mut requests = run.pending.values().map(|(_, request)| request);
        let request = requests.find(|request| canonical_json(&request["saga"]) == id);
        let Some(steps) = request.and_then(|request| request["steps"].as_array()) else {
            return;
        };
        let (saga, kind) = (
            self.0.entry(id.clone()).or_default(),
            to_plain_string(&body["type"]),
        );
        let seen = match kind.as_str() {
            "do" => &mut saga.requested,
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
            run.anomalies
                .push_with(|| message_anomaly(message, None, summary));
        }
    }
}
