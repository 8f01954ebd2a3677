//! Detects wrongly rejected compare-and-set operations. The register models miss these, because
//! they ignore failed operations.
//!
//! Clients write every value only once. If a key is known to hold a value before a `cas` starts and
//! again after it ends, it held that value throughout, so a `cas` from that value must succeed.

use checker::canonical_json;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use rustc_hash::FxHashMap;

use crate::checks::CAS_CHECK_NAME;
use crate::monitor::{Monitor, MonitorFactory};

/// The CAS monitors, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("cas/linearizable", |_| CasMonitor::boxed(false)),
    ("cas/sequential", |_| CasMonitor::boxed(true)),
];

const KEY_DOES_NOT_EXIST: i64 = 20;
const PRECONDITION_FAILED: i64 = 22;

/// A `(client, key, value)` triple that states that a key held a value, with the key and value as
/// canonical JSON. The client is set only for sequential consistency, which orders only each
/// client's own operations.
type RegisterState = (Option<u64>, String, String);

#[derive(Default)]
struct CasMonitor {
    is_per_client: bool,
    /// For each key and value, the first operation that proved that the key held the value.
    first_seen: FxHashMap<RegisterState, Operation>,
    /// For each key and value, the first rejected `cas` from that value that started after the
    /// value was seen.
    rejected: FxHashMap<RegisterState, Operation>,
    anomalies: AnomalyCollector,
}

impl CasMonitor {
    fn boxed(is_per_client: bool) -> Box<dyn Monitor> {
        Box::new(Self {
            is_per_client,
            ..Self::default()
        })
    }

    fn on_rejection(&mut self, state: RegisterState, op: &Operation, code: i64) {
        let first_seen = self.first_seen.get(&state);
        let Some(before) =
            first_seen.filter(|before| before.completion.index < op.invocation.index)
        else {
            return;
        };
        if code == PRECONDITION_FAILED {
            self.rejected.entry(state).or_insert_with(|| op.clone());
            return;
        }
        let ((_, key, value), node) = (state, &op.invocation.node);
        let summary = format!(
            "Wrongly rejected CAS on key {key}: {node} returned error 20 (key does not exist), \
             but the key already held {value}."
        );
        let anomaly = || Anomaly::new(AnomalyKind::RefusedCas, summary);
        self.anomalies
            .push_with(|| anomaly().with_op(before).with_op(op));
    }

    /// Handles an operation that observed the key and value in `state`. Reports an anomaly if a
    /// `cas` from that value was rejected between the first observation and this one.
    fn on_observation(&mut self, state: &RegisterState, op: &Operation) {
        if let (Some(before), Some(cas)) = (self.first_seen.get(state), self.rejected.get(state))
            && cas.completion.index < op.invocation.index
        {
            let ((_, key, value), node) = (state, &cas.invocation.node);
            let summary = format!(
                "Wrongly rejected CAS on key {key}: {node} returned error 22 for a CAS from \
                 {value}, but other operations observed {value} both before and after the CAS."
            );
            let (anomaly, ops) = (
                Anomaly::new(AnomalyKind::RefusedCas, summary),
                [before, cas, op],
            );
            (self.anomalies).push_with(|| ops.into_iter().fold(anomaly, Anomaly::with_op));
            self.rejected.remove(state);
        }
    }
}

impl Monitor for CasMonitor {
    fn name(&self) -> &'static str {
        CAS_CHECK_NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        let (argument, result) = (&op.invocation.value, &op.completion.value);
        let client = self.is_per_client.then_some(op.invocation.process);
        let key = op.invocation.key.as_ref().map(canonical_json);
        let state = |value| {
            (
                client,
                key.clone().unwrap_or_default(),
                canonical_json(value),
            )
        };
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        let (observed, resulting) = match (op.invocation.f.as_str(), code) {
            ("cas", Some(code @ (KEY_DOES_NOT_EXIST | PRECONDITION_FAILED))) => {
                return self.on_rejection(state(&argument[0]), op, code);
            }
            _ if !op.is_ok() => return,
            ("read", _) if !result.is_null() => (Some(result), result),
            ("write", _) => (None, argument),
            ("cas", _) => (Some(&argument[0]), &argument[1]),
            _ => return,
        };
        if let Some(observed) = observed {
            self.on_observation(&state(observed), op);
        }
        self.first_seen
            .entry(state(resulting))
            .or_insert_with(|| op.clone());
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        std::mem::take(&mut self.anomalies).into_result(
            CAS_CHECK_NAME,
            "No CAS was refused while its key held the expected value.",
        )
    }
}
