//! `echo`: a node answers with what it was sent. The first thing a program can get right.

use checker::run::{Anomaly, CheckResult, Findings, Operation};
use protocol::number;

use crate::monitor::{Monitor, NewMonitor};
use crate::words::counted;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] = &[("echo", |_| Box::<EchoMonitor>::default())];

/// Every answer carries the value that was sent. Any JSON value may be sent; numbers are compared
/// by value.
#[derive(Debug, Default)]
struct EchoMonitor {
    answers: u64,
    mismatches: Findings,
}

impl EchoMonitor {
    const NAME: &str = "echo";
}

impl Monitor for EchoMonitor {
    fn name(&self) -> &'static str {
        Self::NAME
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }
        self.answers += 1;
        let (sent, answered) = (&op.invocation.value, &op.completion.value);
        if !number::same(sent, answered) {
            self.mismatches.add(|| {
                let node = &op.invocation.node;
                let summary =
                    format!("Echo mismatch: {node} returned {answered}, expected {sent}.");
                Anomaly::new("echo-mismatch", summary).with_op(op)
            });
        }
    }

    fn is_violated(&self) -> bool {
        !self.mismatches.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let otherwise = format!(
            "Every response matched its request ({} checked).",
            counted(self.answers, "response")
        );
        std::mem::take(&mut self.mismatches)
            .into_result(Self::NAME, &otherwise)
            .if_tested(self.answers, "no echo request succeeded")
            .with_figure("answers", self.answers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::monitor::judge_by;
    use checker::Verdict;
    use checker::run::test_history::TestHistory;
    use serde_json::Value;

    fn judge(sent: &str, answered: &str) -> CheckResult {
        let json = |text: &str| -> Value { serde_json::from_str(text).expect("json") };
        let mut history = TestHistory::new();
        history.ok("n0", "echo", json(sent), json(answered));
        judge_by(&mut EchoMonitor::default(), history)
    }

    #[test]
    fn the_same_value_in_another_spelling_is_an_echo() {
        for (sent, answered) in [
            (r#""Please echo 35""#, r#""Please echo \u0033\u0035""#),
            (r#"{"a":[1,{}],"b":null}"#, r#"{"b":null,"a":[1.0,{}]}"#),
            ("9007199254740993", "9007199254740993"),
        ] {
            assert_eq!(judge(sent, answered).verdict, Verdict::Valid, "{sent}");
        }
    }

    #[test]
    fn another_value_is_a_mismatch() {
        for (sent, answered) in [
            (r#""Please echo 35""#, r#""please echo 35""#),
            (r#""""#, "null"),
            ("9007199254740993", "9007199254740992"),
            (r#"{"a":1}"#, r#"{"a":1,"b":2}"#),
        ] {
            let result = judge(sent, answered);
            assert_eq!(result.verdict, Verdict::Invalid, "{sent}");
            assert_eq!(result.anomalies[0].kind, "echo-mismatch");
            assert_eq!(result.anomalies[0].ops, [0]);
        }
        assert_eq!(
            judge("\"a\"", "\"b\"").summary,
            "Echo mismatch: n0 returned \"b\", expected \"a\"."
        );
    }
}
