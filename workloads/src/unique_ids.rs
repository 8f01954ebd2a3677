//! `unique-ids`: nodes give out ids that never repeat, also after a crash and during a partition.

use std::collections::hash_map::DefaultHasher;
use std::hash::Hasher;

use checker::canonical;
use checker::run::{Anomaly, CheckResult, Findings, Operation};
use rustc_hash::FxHashMap;

use crate::monitor::{Monitor, NewMonitor};

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] =
    &[("unique-ids", |_| Box::<UniqueMonitor>::default())];

/// No two acknowledged operations return the same value. Numbers are compared by value.
#[derive(Debug, Default)]
struct UniqueMonitor {
    first_of: FxHashMap<u128, First>,
    nodes: Vec<String>,
    acknowledged: u64,
    duplicates: Findings,
}

/// The first operation that returned a value; kept small, because there is one for every value.
#[derive(Debug, Clone, Copy)]
struct First {
    op: u64,
    node: u32,
}

impl UniqueMonitor {
    const NAME: &str = "unique-ids";

    fn node_number(&mut self, node: &str) -> u32 {
        let known = self.nodes.iter().position(|known| known == node);
        let number = known.unwrap_or_else(|| {
            self.nodes.push(node.to_owned());
            self.nodes.len() - 1
        });
        number as u32
    }

    fn duplicate(&mut self, op: &Operation, first: First) {
        let first_node = &self.nodes[first.node as usize];
        self.duplicates.add(|| {
            let (node, value) = (&op.invocation.node, &op.completion.value);
            let summary = format!(
                "Duplicate ID: op {} on {first_node} and op {} on {node} both returned {value}.",
                first.op + 1,
                op.invocation.index + 1
            );
            let mut anomaly = Anomaly::new("duplicate-id", summary);
            anomaly.ops.push(first.op);
            anomaly.nodes.push(first_node.clone());
            anomaly.with_op(op)
        });
    }
}

impl Monitor for UniqueMonitor {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }
        self.acknowledged += 1;
        let key = fingerprint(&canonical(&op.completion.value));
        let node = self.node_number(&op.invocation.node);
        match self.first_of.get(&key).copied() {
            Some(first) => self.duplicate(op, first),
            None => {
                let op = op.invocation.index;
                self.first_of.insert(key, First { op, node });
            }
        }
    }

    fn is_violated(&self) -> bool {
        !self.duplicates.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let duplicates = self.duplicates.count();
        let otherwise = format!("Every ID was unique ({} checked).", self.acknowledged);
        std::mem::take(&mut self.duplicates)
            .into_result(Self::NAME, &otherwise)
            .if_tested(self.acknowledged, "no ID was returned")
            .with_figure("acknowledged", self.acknowledged)
            .with_figure("duplicates", duplicates)
    }
}

/// A hash of 128 bits instead of the text, because there may be a million long ones. Two runs of
/// the standard hasher with different prefixes: a collision among a million texts has a probability
/// below 2^-88.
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
    use crate::monitor::judge_by;
    use checker::run::test_history::{Step, TestHistory};
    use serde_json::Value;

    fn judge(answers: &[(&str, &str)]) -> CheckResult {
        let mut history = TestHistory::new();
        for (node, answer) in answers {
            let answer: Value = serde_json::from_str(answer).expect("json");
            history.ok(node, "generate", (), answer);
        }
        judge_by(&mut UniqueMonitor::default(), history)
    }

    #[test]
    fn different_values_of_any_type_pass() {
        let answers = [("n0", "1"), ("n1", "\"1\""), ("n0", "[1]"), ("n1", "1.5")];
        let result = judge(&answers);
        assert_eq!(result.summary, "Every ID was unique (4 checked).");
    }

    #[test]
    fn the_same_value_twice_names_both() {
        let result = judge(&[("n0", "7"), ("n1", "8"), ("n2", "7.0"), ("n0", "7")]);
        assert_eq!(result.anomalies.len(), 2);
        assert_eq!(result.anomalies[0].kind, "duplicate-id");
        assert_eq!(result.anomalies[0].ops, [0, 4]);
        assert_eq!(result.anomalies[0].nodes, ["n0", "n2"]);
        assert_eq!(
            result.anomalies[0].summary,
            "Duplicate ID: op 1 on n0 and op 5 on n2 both returned 7.0."
        );
        assert_eq!(result.figures["duplicates"], 2);
    }

    #[test]
    fn who_had_returned_it_first_is_told() {
        let result = judge(&[("n0", "1"), ("n1", "2"), ("n2", "3"), ("n1", "3")]);
        assert_eq!(result.anomalies[0].nodes, ["n2", "n1"]);
        assert_eq!(result.anomalies[0].messages, [6, 7]);
    }

    #[test]
    fn a_duplicate_is_certain_at_once() {
        let mut check = UniqueMonitor::default();
        assert_eq!((check.name(), check.is_violated()), ("unique-ids", false));
        let mut history = TestHistory::new();
        history.ok("n0", "generate", (), 1);
        history.ok("n0", "generate", (), 1);
        assert!(!judge_by(&mut check, history).anomalies.is_empty());
        let mut check = UniqueMonitor::default();
        for (n, is_violated) in [(1, false), (2, false), (1, true)] {
            let mut history = TestHistory::new();
            history.ok("n0", "generate", (), n);
            for step in history.into_steps() {
                if let Step::Complete(op) = step {
                    check.on_complete(&op);
                }
            }
            assert_eq!(check.is_violated(), is_violated);
        }
    }

    #[test]
    fn what_was_not_acknowledged_does_not_count() {
        let mut history = TestHistory::new();
        history.ok("n0", "generate", (), 1);
        history.info("n0", "generate", 1);
        let result = judge_by(&mut UniqueMonitor::default(), history);
        assert_eq!(result.figures["acknowledged"], 1);
        assert!(result.anomalies.is_empty());
    }
}
