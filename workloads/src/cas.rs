//! Refused compare-and-set operations, which the models of registers ignore.
//!
//! Clients write every value once. So if a key is known to hold a value before a `cas` starts and
//! again after it ends, the key held that value throughout, and a `cas` from it must succeed.

use checker::canonical;
use checker::run::{Anomaly, CheckResult, Findings, Operation};
use rustc_hash::FxHashMap;

use crate::monitor::{Monitor, NewMonitor};

/// The monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[
    ("cas/linearizable", |_| Refusals::boxed(false)),
    ("cas/sequential", |_| Refusals::boxed(true)),
];

/// The name of the check.
pub(crate) const NAME: &str = "cas";

const KEY_DOES_NOT_EXIST: i64 = 20;
const PRECONDITION_FAILED: i64 = 22;

/// The client, if only its own operations are ordered, and the key and the value as JSON.
type Held = (Option<u64>, String, String);

#[derive(Default)]
struct Refusals {
    is_per_client: bool,
    /// The first operation that showed each value.
    shown: FxHashMap<Held, Operation>,
    /// For each value, the first refused `cas` from it that started after it was shown.
    refused: FxHashMap<Held, Operation>,
    findings: Findings,
}

impl Refusals {
    fn boxed(is_per_client: bool) -> Box<dyn Monitor> {
        Box::new(Self {
            is_per_client,
            ..Self::default()
        })
    }

    fn on_refusal(&mut self, held: Held, op: &Operation, code: i64) {
        let shown = self.shown.get(&held);
        let Some(before) = shown.filter(|before| before.completion.index < op.invocation.index)
        else {
            return;
        };
        if code == PRECONDITION_FAILED {
            self.refused.entry(held).or_insert_with(|| op.clone());
            return;
        }
        let ((_, key, value), node) = (held, &op.invocation.node);
        let summary = format!(
            "Wrongly rejected CAS on key {key}: {node} returned error 20 (key does not exist), \
             but the key already held {value}."
        );
        let anomaly = || Anomaly::new("refused-cas", summary);
        self.findings.add(|| anomaly().with_op(before).with_op(op));
    }

    /// Handles an operation that found a value in its key.
    fn on_found(&mut self, held: &Held, op: &Operation) {
        if let (Some(before), Some(cas)) = (self.shown.get(held), self.refused.get(held))
            && cas.completion.index < op.invocation.index
        {
            let ((_, key, value), node) = (held, &cas.invocation.node);
            let summary = format!(
                "Wrongly rejected CAS on key {key}: {node} returned error 22 for a CAS from \
                 {value}, but other operations observed {value} both before and after the CAS."
            );
            let (anomaly, ops) = (Anomaly::new("refused-cas", summary), [before, cas, op]);
            (self.findings).add(|| ops.into_iter().fold(anomaly, Anomaly::with_op));
            self.refused.remove(held);
        }
    }
}

impl Monitor for Refusals {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        let (argument, result) = (&op.invocation.value, &op.completion.value);
        let client = self.is_per_client.then_some(op.invocation.process);
        let key = op.invocation.key.as_ref().map(canonical);
        let held = |value| (client, key.clone().unwrap_or_default(), canonical(value));
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        let (found, left) = match (op.invocation.f.as_str(), code) {
            ("cas", Some(code @ (KEY_DOES_NOT_EXIST | PRECONDITION_FAILED))) => {
                return self.on_refusal(held(&argument[0]), op, code);
            }
            _ if !op.is_ok() => return,
            ("read", _) if !result.is_null() => (Some(result), result),
            ("write", _) => (None, argument),
            ("cas", _) => (Some(&argument[0]), &argument[1]),
            _ => return,
        };
        if let Some(found) = found {
            self.on_found(&held(found), op);
        }
        self.shown.entry(held(left)).or_insert_with(|| op.clone());
    }

    fn is_violated(&self) -> bool {
        !self.findings.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        std::mem::take(&mut self.findings).into_result(
            NAME,
            "No CAS was refused while its key held the expected value.",
        )
    }
}
