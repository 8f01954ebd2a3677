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
pub(super) struct StepOrderCheck {
    sagas: BTreeMap<String, SagaState>,
}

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
            let skipped = steps[..index]
                .iter()
                .find(|other| !self.done.contains(other))?;
            return Some(format!("do {step} before {skipped} was done"));
        }

        let not_undone = steps[index + 1..]
            .iter()
            .find(|other| self.done.contains(other) && !self.undone.contains(other))?;
        Some(format!(
            "undo {step} before the later step {not_undone} was undone"
        ))
    }

    /// Returns the reason why the result of `call` is wrong, or `None` if it is correct.
    fn check_result(&self, call: &CompletedOp<'_>, run: &CheckContext) -> Option<String> {
        let amount = call.request["amount"].as_u64()?;
        if call.response["result"] == "aborted" {
            return self.check_abort(amount, run);
        }
        if amount > MAX_AMOUNT {
            return Some(format!("a charge of {amount} should have failed"));
        }
        if let Some(step) = self.undone.first() {
            return Some(format!("step {step} was undone"));
        }
        let steps = call.request["steps"].as_array()?;
        let missing = steps.iter().find(|step| !self.done.contains(step))?;
        Some(format!("no other node had confirmed step {missing}"))
    }

    /// Returns the reason why a saga with this amount should not have been aborted, if any.
    fn check_abort(&self, amount: u64, run: &CheckContext) -> Option<String> {
        // A coordinator may give up on a node that it cannot reach.
        if run.is_unreliable {
            return None;
        }
        if amount <= MAX_AMOUNT {
            return Some(format!("a charge of {amount} should have succeeded"));
        }
        if !self.requested.contains(&"charge".into()) {
            return Some("no other node was asked to run the charge step".to_owned());
        }
        None
    }
}

impl ExerciseCheck for StepOrderCheck {
    const NAME: &str = "steps";
    const PASS_SUMMARY: &str = "Steps were executed and undone in order, and every saga's result \
        was consistent with its steps.";
    const UNTESTED_REASON: &str = "no saga completed";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let id = canonical_json(&call.request["saga"]);
        let saga = self.sagas.remove(&id).unwrap_or_default();
        if !call.op.is_ok() {
            return;
        }

        run.tested += 1;
        if let Some(reason) = saga.check_result(call, run) {
            let node = call.node();
            let result = to_plain_string(&call.response["result"]);
            let summary = format!("Wrong result: {node} {result} saga {id}, but {reason}.");
            run.anomalies.push_with(|| call.anomaly(summary));
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent, run: &mut CheckContext) {
        if message.kind != MessageEventKind::Send {
            return;
        }

        let body = parse_body(&message.body);
        let id = canonical_json(&body["saga"]);
        let step = &body["step"];
        let request = run
            .pending_requests()
            .find(|request| canonical_json(&request["saga"]) == id);
        let Some(steps) = request.and_then(|request| request["steps"].as_array()) else {
            return;
        };

        let saga = self.sagas.entry(id.clone()).or_default();
        let kind = to_plain_string(&body["type"]);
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
        let must_be_ordered = kind == "do" || (kind == "undo" && !run.is_unreliable);
        if must_be_ordered && let Some(action) = saga.check_order(&kind, step, steps) {
            let summary = format!(
                "Wrong order: in saga {id}, {} sent a request to {action}.",
                message.src
            );
            run.anomalies
                .push_with(|| message_anomaly(message, None, summary));
        }
    }
}
