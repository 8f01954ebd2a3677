//! The `ack-queue` exercise: a queue must not withhold a visible job.

use std::collections::{BTreeMap, BTreeSet};

use checker::json_integer;
use protocol::error_code::KEY_DOES_NOT_EXIST;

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
        let mut visible = self.visible_ns.iter().filter(|&(_, &visible_ns)| {
            let certain_since_ns = self.uncertain_until_ns.max(visible_ns);
            run.reliable_elapsed_ns(certain_since_ns, call.start_ns()) > TOLERANCE_NS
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

    fn on_enqueue(&mut self, job: i128, call: &CompletedOp<'_>) {
        let was_received = self.received_early.remove(&job);
        if !was_received {
            self.visible_ns.insert(job, call.end_ns());
        }
    }

    fn on_receive(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let visible_again_ns = call.end_ns() + run.init_field("hidden_ms") * NANOS_PER_MILLI;
        if call.op.is_info() {
            self.uncertain_until_ns = visible_again_ns;
        } else if let Some(job) = json_integer(&call.response["job"]) {
            if let Some(visible_ns) = self.visible_ns.get_mut(&job) {
                *visible_ns = visible_again_ns;
            } else {
                self.received_early.insert(job);
            }
        } else if call.op.is_ok() {
            self.on_empty_receive(call, run);
        }
    }

    fn on_ack(&mut self, job: i128, call: &CompletedOp<'_>, run: &mut CheckContext) {
        let was_queued = self.visible_ns.remove(&job).is_some();
        let is_contested = run
            .pending_requests()
            .any(|request| request["job"] == call.request["job"]);
        if was_queued && call.response["code"] == KEY_DOES_NOT_EXIST && !is_contested {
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
        let kind = &call.request["type"];
        if kind == "receive" {
            self.on_receive(call, run);
        } else if let Some(job) = json_integer(&call.request["job"]) {
            if kind == "enqueue" && call.op.is_ok() {
                self.on_enqueue(job, call);
            } else if kind == "ack" {
                self.on_ack(job, call, run);
            }
        }
    }

    fn on_kill(&mut self, _: &str) {
        self.visible_ns.clear();
    }
}
