//! The `echo` workload, in which a node responds with the value that it received. This is the
//! simplest workload.

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::number;

use crate::monitor::{Monitor, MonitorFactory};

/// The monitors of this workload, keyed by the names that workload files use.
pub(crate) const MONITORS: &[(&str, MonitorFactory)] =
    &[("echo", |_| Box::<EchoMonitor>::default())];

/// Checks that every response contains the value of its request. The value may be any JSON, and
/// numbers are compared by value.
#[derive(Debug, Default)]
struct EchoMonitor {
    response_count: u64,
    mismatches: AnomalyCollector,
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

        self.response_count += 1;
        let sent = &op.invocation.value;
        let received = &op.completion.value;
        if !number::json_eq(sent, received) {
            self.mismatches.push_with(|| {
                let node = &op.invocation.node;
                let summary =
                    format!("Echo mismatch: {node} returned {received}, expected {sent}.");
                Anomaly::new(AnomalyKind::EchoMismatch, summary).with_op(op)
            });
        }
    }

    fn is_violated(&self) -> bool {
        !self.mismatches.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary = "Every response matched its request.";
        let evidence =
            Evidence::new(self.response_count, "response").ok_or("no echo request succeeded");
        std::mem::take(&mut self.mismatches)
            .into_result(Self::NAME, pass_summary, evidence)
            .with_stat("answers", self.response_count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::monitor::run_monitor;
    use checker::Verdict;
    use checker::testing::TestHistory;
    use serde_json::Value;

    fn check_echo(sent: &str, received: &str) -> CheckResult {
        let json = |text: &str| -> Value { serde_json::from_str(text).expect("json") };
        let mut history = TestHistory::new();
        history.ok("n0", "echo", json(sent), json(received));
        run_monitor(&mut EchoMonitor::default(), history)
    }

    #[test]
    fn accepts_equivalent_json() {
        for (sent, received) in [
            (r#""Please echo 35""#, r#""Please echo \u0033\u0035""#),
            (r#"{"a":[1,{}],"b":null}"#, r#"{"b":null,"a":[1.0,{}]}"#),
            ("9007199254740993", "9007199254740993"),
        ] {
            assert_eq!(
                check_echo(sent, received).verdict(),
                Verdict::Valid,
                "{sent}"
            );
        }
    }

    #[test]
    fn different_value_is_a_mismatch() {
        for (sent, received) in [
            (r#""Please echo 35""#, r#""please echo 35""#),
            (r#""""#, "null"),
            ("9007199254740993", "9007199254740992"),
            (r#"{"a":1}"#, r#"{"a":1,"b":2}"#),
        ] {
            let result = check_echo(sent, received);
            assert_eq!(result.verdict(), Verdict::Invalid, "{sent}");
            assert_eq!(result.anomalies[0].kind, AnomalyKind::EchoMismatch);
            assert_eq!(result.anomalies[0].ops, [0]);
        }

        insta::assert_snapshot!(
            check_echo("\"a\"", "\"b\"").summary,
            @r#"Echo mismatch: n0 returned "b", expected "a"."#
        );
    }
}
