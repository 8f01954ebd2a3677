//! Tests the `kafka` checks against a brute-force oracle on random histories, and against correct
//! programs that vary in every way that the specification allows.

mod correct_servers;
mod oracle;

use std::collections::BTreeSet;

use checker::Verdict;
use checker::history::{Invocation, OpError};
use serde_json::Value;
use workloads::checks::RunChecks;
use workloads::{Event, OpOutcome, OpRecorder, RunSetup};

/// The combined result of the `log` and `committed-offsets` checks.
struct Outcome {
    verdict: Verdict,
    anomaly_kinds: BTreeSet<String>,
}

/// Feeds instantly completing operations to the checks of a `kafka` run.
struct CheckDriver {
    checks: RunChecks<'static>,
    recorder: OpRecorder,
    is_final: bool,
}

impl CheckDriver {
    fn new(setup: &RunSetup<'_>) -> Self {
        let kafka = workloads::scenario_by_name("kafka").expect("built in");
        let layout = kafka.layout(setup.options).expect("a layout");
        Self {
            checks: RunChecks::new(kafka, setup.options, &layout),
            recorder: OpRecorder::new(setup.options.client_count()),
            is_final: false,
        }
    }

    fn record(
        &mut self,
        slot: usize,
        function: &str,
        key: Option<Value>,
        value: Value,
        response: OpOutcome,
    ) {
        let (index, process) = self.recorder.invoke(slot);
        let invocation = Invocation {
            index,
            time_ns: 0,
            process,
            f: function.to_owned(),
            key,
            value,
            node: "n0".to_owned(),
            message: None,
            is_final: self.is_final,
        };
        self.checks
            .on_event(&Event::Invoke(Box::new(invocation.clone())));

        let op = self.recorder.complete(slot, invocation, response, None, 0);
        self.checks.on_event(&Event::Complete(Box::new(op)));
    }

    /// Ends the run, and returns the result of its checks.
    fn finish(self) -> Outcome {
        let mut checks = self.checks.finish().checks;
        checks.retain(|check| ["log", "committed-offsets"].contains(&check.name.as_str()));

        let anomalies = checks.iter().flat_map(|check| &check.anomalies);
        Outcome {
            verdict: Verdict::merge(checks.iter().map(|check| check.verdict())),
            anomaly_kinds: anomalies.map(|anomaly| anomaly.kind.to_string()).collect(),
        }
    }
}

fn dummy_error() -> OpError {
    OpOutcome::malformed_error()
}
