//! Detects wrongly rejected compare-and-set operations. The register models miss these, because
//! they ignore failed operations.
//!
//! Clients write every value only once. If a key is known to hold a value before a `cas` starts and
//! again after it ends, it held that value throughout, so a `cas` from that value must succeed.

use checker::canonical_json;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::error_code::{KEY_DOES_NOT_EXIST, PRECONDITION_FAILED};
use rustc_hash::FxHashMap;

use super::op_fields::error_code;
use crate::checks::CAS_CHECK_NAME;
use crate::monitor::{Monitor, MonitorFactory};

/// The CAS monitors, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] = &[
    ("cas/linearizable", |_| CasMonitor::boxed(false)),
    ("cas/sequential", |_| CasMonitor::boxed(true)),
];

/// The fact that a key held a value. Both are canonical JSON.
#[derive(PartialEq, Eq, Hash)]
struct RegisterState {
    /// Set only for sequential consistency, which orders only each client's own operations.
    client: Option<u64>,
    key: String,
    value: String,
}

#[derive(Default)]
struct CasMonitor {
    is_per_client: bool,
    /// For each key and value, the first operation that proved that the key held the value.
    first_seen: FxHashMap<RegisterState, Operation>,
    /// For each key and value, the first rejected `cas` from that value that started after the
    /// value was seen.
    rejected: FxHashMap<RegisterState, Operation>,
    /// The number of `cas` operations that were accepted or rejected.
    decided_count: u64,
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
        let Some(before) = self.first_seen.get(&state) else {
            return;
        };
        if before.completion.index >= op.invocation.index {
            return;
        }

        if code == PRECONDITION_FAILED {
            self.rejected.entry(state).or_insert_with(|| op.clone());
            return;
        }

        let RegisterState { key, value, .. } = state;
        let node = &op.invocation.node;
        let summary = format!(
            "Wrongly rejected CAS on key {key}: {node} returned error 20 (key does not exist), \
             but the key already held {value}."
        );
        let anomaly = Anomaly::new(AnomalyKind::RefusedCas, summary);
        self.anomalies
            .push_with(|| anomaly.with_op(before).with_op(op));
    }

    /// Handles an operation that observed the key and value in `state`. Reports an anomaly if a
    /// `cas` from that value was rejected between the first observation and this one.
    fn on_observation(&mut self, state: &RegisterState, op: &Operation) {
        if let Some(before) = self.first_seen.get(state)
            && let Some(cas) = self.rejected.get(state)
            && cas.completion.index < op.invocation.index
        {
            let RegisterState { key, value, .. } = state;
            let node = &cas.invocation.node;
            let summary = format!(
                "Wrongly rejected CAS on key {key}: {node} returned error 22 for a CAS from \
                 {value}, but other operations observed {value} both before and after the CAS."
            );
            let anomaly = Anomaly::new(AnomalyKind::RefusedCas, summary);
            self.anomalies
                .push_with(|| anomaly.with_op(before).with_op(cas).with_op(op));
            self.rejected.remove(state);
        }
    }
}

impl Monitor for CasMonitor {
    fn name(&self) -> &'static str {
        CAS_CHECK_NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        let argument = &op.invocation.value;
        let result = &op.completion.value;
        let client = self.is_per_client.then_some(op.invocation.process);
        let key = op.invocation.key.as_ref().map(canonical_json);
        let state_with = |value| RegisterState {
            client,
            key: key.clone().unwrap_or_default(),
            value: canonical_json(value),
        };

        if op.invocation.f == "cas"
            && let Some(code @ (KEY_DOES_NOT_EXIST | PRECONDITION_FAILED)) = error_code(op)
        {
            self.decided_count += 1;
            self.on_rejection(state_with(&argument[0]), op, code);
            return;
        }
        if !op.is_ok() {
            return;
        }

        let value_after = match op.invocation.f.as_str() {
            "read" if !result.is_null() => {
                self.on_observation(&state_with(result), op);
                result
            }
            "write" => argument,
            "cas" => {
                self.decided_count += 1;
                self.on_observation(&state_with(&argument[0]), op);
                &argument[1]
            }
            _ => return,
        };
        self.first_seen
            .entry(state_with(value_after))
            .or_insert_with(|| op.clone());
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn is_optional(&self) -> bool {
        // The `progress` check requires a successful `cas` if the workload does.
        true
    }

    fn finish(&mut self) -> CheckResult {
        let evidence = Evidence::new(self.decided_count, "operation").ok_or("no CAS completed");
        std::mem::take(&mut self.anomalies).into_result(
            CAS_CHECK_NAME,
            "No CAS was refused while its key held the expected value.",
            evidence,
        )
    }
}
