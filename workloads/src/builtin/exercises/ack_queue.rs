//! The `ack-queue` exercise: a queue must not withhold a visible job.

use std::collections::{BTreeMap, BTreeSet};

use checker::json_integer;

use super::{CheckContext, CompletedOp, ExerciseCheck, NANOS_PER_MILLI, TOLERANCE_NS, ns_to_secs};

/// Checks that `receive` returns null only if every job is hidden, and that `ack` fails only for a
/// job that is no longer queued.
#[derive(Default)]
pub(super) struct AvailabilityCheck {
    /// The IDs of the jobs that are certainly in the queue, each with the time from which the job
    /// is visible to `receive`.
    visible_ns: BTreeMap<i128, u64>,
    /// The jobs that were received before their `enqueue` completed. They are not tracked.
    received_early: BTreeSet<i128>,
    /// The time until which an indeterminate `receive` may be hiding any job.
    uncertain_until_ns: u64,
}

impl AvailabilityCheck {
    fn on_empty_receive(&self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        run.tested += 1;
        let mut visible = self.visible_ns.iter().filter(|(_, visible_ns)| {
            run.reliable_elapsed_ns(self.uncertain_until_ns.max(**visible_ns), call.start_ns())
                > TOLERANCE_NS
        });
        // Each pending request may have taken one job.
        if let Some((job, visible_ns)) = visible.nth(run.pending.len()) {
            let summary = format!(
                "Job withheld: {} returned no job, but job {job} should have been visible for \
                 {:.3} s.",
                call.node(),
                ns_to_secs(call.start_ns() - visible_ns)
            );
            run.anomalies.push_with(|| call.anomaly(summary));
        }
    }

    fn on_ack(&mut self, job: i128, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let is_same = |other: &serde_json::Value| other["job"] == call.request["job"];
        let is_contested = run.pending.values().any(|(_, request)| is_same(request));
        if self.visible_ns.remove(&job).is_some() && call.response["code"] == 20 && !is_contested {
            run.anomalies.push_with(|| {
                call.anomaly(format!(
                    "Ack refused: {} returned error 20 for job {job}, although no worker had \
                     acknowledged that job yet.",
                    call.node()
                ))
            });
        }
    }
}

impl ExerciseCheck for AvailabilityCheck {
    const NAME: &str = "available";
    const PASS_SUMMARY: &str = "The queue delivered a job whenever one was visible.";
    const UNTESTED_REASON: &str = "the queue was never empty";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let visible_again_ns = call.end_ns() + run.init_field("hidden_ms") * NANOS_PER_MILLI;
        let jobs = [&call.request, &call.response].map(|body| json_integer(&body["job"]));
        match (call.request["type"].as_str(), jobs) {
            (Some("enqueue"), [Some(job), _]) if call.op.is_ok() => {
                let was_received = self.received_early.remove(&job);
                if !was_received {
                    self.visible_ns.insert(job, call.end_ns());
                }
            }
            (Some("receive"), _) if call.op.is_info() => self.uncertain_until_ns = visible_again_ns,
            (Some("receive"), [_, Some(job)]) => match self.visible_ns.get_mut(&job) {
                Some(visible_ns) => *visible_ns = visible_again_ns,
                None => _ = self.received_early.insert(job),
            },
            (Some("receive"), _) if call.op.is_ok() => self.on_empty_receive(call, run),
            (Some("ack"), [Some(job), _]) => self.on_ack(job, call, run),
            _ => {}
        }
    }

    fn on_kill(&mut self, _: &str) {
        self.visible_ns.clear();
    }
}
