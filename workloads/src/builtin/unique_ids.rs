//! The `unique-ids` workload: nodes must generate IDs that never repeat, even across crashes and
//! partitions.

use std::collections::hash_map::DefaultHasher;
use std::hash::Hasher;

use checker::canonical_json;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use rustc_hash::FxHashMap;

use crate::monitor::{Monitor, MonitorFactory};

/// The monitors of this workload, by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[("unique-ids", |_| Box::<UniqueIdsMonitor>::default())];

/// Checks that no two acknowledged operations return the same ID. Numbers are compared by value.
#[derive(Debug, Default)]
struct UniqueIdsMonitor {
    first_seen: FxHashMap<u128, FirstOccurrence>,
    nodes: Vec<String>,
    acknowledged: u64,
    duplicates: AnomalyCollector,
}

/// The first operation that returned an ID. One is stored per ID, so it must stay small.
#[derive(Debug, Clone, Copy)]
struct FirstOccurrence {
    op: u64,
    node: u32,
}

impl UniqueIdsMonitor {
    const NAME: &str = "unique-ids";

    fn intern_node(&mut self, node: &str) -> u32 {
        let known = self.nodes.iter().position(|known| known == node);
        let number = known.unwrap_or_else(|| {
            self.nodes.push(node.to_owned());
            self.nodes.len() - 1
        });
        number as u32
    }

    fn report_duplicate(&mut self, op: &Operation, first: FirstOccurrence) {
        let first_node = &self.nodes[first.node as usize];
        self.duplicates.push_with(|| {
            let (node, value) = (&op.invocation.node, &op.completion.value);
            let summary = format!(
                "Duplicate ID: op {} on {first_node} and op {} on {node} both returned {value}.",
                first.op + 1,
                op.invocation.index + 1
            );
            let mut anomaly = Anomaly::new(AnomalyKind::DuplicateId, summary);
            anomaly.ops.push(first.op);
            anomaly.nodes.push(first_node.clone());
            anomaly.with_op(op)
        });
    }
}

impl Monitor for UniqueIdsMonitor {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }
        self.acknowledged += 1;
        let key = fingerprint(&canonical_json(&op.completion.value));
        let node = self.intern_node(&op.invocation.node);
        match self.first_seen.get(&key).copied() {
            Some(first) => self.report_duplicate(op, first),
            None => {
                let op = op.invocation.index;
                self.first_seen.insert(key, FirstOccurrence { op, node });
            }
        }
    }

    fn is_violated(&self) -> bool {
        !self.duplicates.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let duplicates = self.duplicates.count();
        let pass_summary = format!("Every ID was unique ({} checked).", self.acknowledged);
        std::mem::take(&mut self.duplicates)
            .into_result(Self::NAME, &pass_summary)
            .require_coverage(self.acknowledged, "no ID was returned")
            .with_stat("acknowledged", self.acknowledged)
            .with_stat("duplicates", duplicates)
    }
}

/// Returns a 128-bit hash of `text`, which saves memory when there are millions of long IDs.
/// Combines two runs of the standard hasher with different prefixes. The probability of a collision
/// among a million IDs is below 2^-88.
fn fingerprint(text: &str) -> u128 {
    let half = |prefix: u8| {
        let mut hasher = DefaultHasher::new();
        hasher.write_u8(prefix);
        hasher.write(text.as_bytes());
        u128::from(hasher.finish())
    };
    half(0) << 64 | half(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::monitor::run_monitor;
    use checker::testing::{TestEvent, TestHistory};
    use serde_json::Value;

    fn check_responses(responses: &[(&str, &str)]) -> CheckResult {
        let mut history = TestHistory::new();
        for (node, response) in responses {
            let response: Value =
                serde_json::from_str(response).expect("the response is valid JSON");
            history.ok(node, "generate", (), response);
        }
        run_monitor(&mut UniqueIdsMonitor::default(), history)
    }

    #[test]
    fn different_values_of_any_type_pass() {
        let responses = [("n0", "1"), ("n1", "\"1\""), ("n0", "[1]"), ("n1", "1.5")];
        let result = check_responses(&responses);
        assert_eq!(result.summary, "Every ID was unique (4 checked).");
    }

    #[test]
    fn duplicate_reports_both_operations() {
        let result = check_responses(&[("n0", "7"), ("n1", "8"), ("n2", "7.0"), ("n0", "7")]);
        assert_eq!(result.anomalies.len(), 2);
        assert_eq!(result.anomalies[0].kind, AnomalyKind::DuplicateId);
        assert_eq!(result.anomalies[0].ops, [0, 4]);
        assert_eq!(result.anomalies[0].nodes, ["n0", "n2"]);
        insta::assert_snapshot!(
            result.anomalies[0].summary,
            @"Duplicate ID: op 1 on n0 and op 5 on n2 both returned 7.0."
        );
        assert_eq!(result.figures["duplicates"], 2);
    }

    #[test]
    fn duplicate_names_original_node_first() {
        let result = check_responses(&[("n0", "1"), ("n1", "2"), ("n2", "3"), ("n1", "3")]);
        assert_eq!(result.anomalies[0].nodes, ["n2", "n1"]);
        assert_eq!(result.anomalies[0].messages, [6, 7]);
    }

    #[test]
    fn duplicate_is_detected_immediately() {
        let mut check = UniqueIdsMonitor::default();
        assert_eq!((check.name(), check.is_violated()), ("unique-ids", false));
        let mut history = TestHistory::new();
        history.ok("n0", "generate", (), 1);
        history.ok("n0", "generate", (), 1);
        assert!(!run_monitor(&mut check, history).anomalies.is_empty());
        let mut check = UniqueIdsMonitor::default();
        for (n, is_violated) in [(1, false), (2, false), (1, true)] {
            let mut history = TestHistory::new();
            history.ok("n0", "generate", (), n);
            for step in history.into_events() {
                if let TestEvent::Complete(op) = step {
                    check.on_complete(&op);
                }
            }
            assert_eq!(check.is_violated(), is_violated);
        }
    }

    #[test]
    fn ignores_unacknowledged_operations() {
        let mut history = TestHistory::new();
        history.ok("n0", "generate", (), 1);
        history.info("n0", "generate", 1);
        let result = run_monitor(&mut UniqueIdsMonitor::default(), history);
        assert_eq!(result.figures["acknowledged"], 1);
        assert!(result.anomalies.is_empty());
    }
}
