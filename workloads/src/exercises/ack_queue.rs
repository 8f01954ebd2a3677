//! `ack-queue`: a queue may not deny a job that it has.

use std::collections::{BTreeMap, BTreeSet};

use checker::integer;

use super::{Call, Check, MILLISECOND_NS, Run, TOLERANCE_NS, seconds};

/// `receive` returns null only if every job is hidden, and `ack` fails only for a job that is gone.
#[derive(Default)]
pub(super) struct Available {
    /// The jobs that are certainly in the queue, each with the time from which it is visible.
    visible_ns: BTreeMap<i128, u64>,
    /// The jobs that were handed out before their `enqueue` completed. They are not tracked.
    received_early: BTreeSet<i128>,
    /// The time until which a `receive` with an unknown outcome may hide any job.
    uncertain_ns: u64,
}

impl Available {
    fn on_empty_receive(&self, call: &Call<'_>, run: &mut Run) {
        run.tested += 1;
        let mut visible = self.visible_ns.iter().filter(|(_, visible_ns)| {
            run.timed_ns(self.uncertain_ns.max(**visible_ns), call.start_ns()) > TOLERANCE_NS
        });
        // Each pending request may have taken one job.
        if let Some((job, visible_ns)) = visible.nth(run.pending.len()) {
            let summary = format!(
                "Job withheld: {} returned no job, but job {job} should have been visible for \
                 {:.3} s.",
                call.node(),
                seconds(call.start_ns() - visible_ns)
            );
            run.findings.add(|| call.anomaly(summary));
        }
    }

    fn on_ack(&mut self, job: i128, call: &Call<'_>, run: &mut Run) {
        let is_same = |other: &serde_json::Value| other["job"] == call.request["job"];
        let is_contested = run.pending.values().any(|(_, request)| is_same(request));
        if self.visible_ns.remove(&job).is_some() && call.response["code"] == 20 && !is_contested {
            run.findings.add(|| {
                call.anomaly(format!(
                    "Ack refused: {} returned error 20 for job {job}, although no worker had \
                     acknowledged that job yet.",
                    call.node()
                ))
            });
        }
    }
}

impl Check for Available {
    const NAME: &str = "available";
    const PASSED: &str = "The queue delivered a job whenever one was visible.";
    const UNTESTED: &str = "the queue was never empty";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        let shown_again_ns = call.end_ns() + run.setting("hidden_ms") * MILLISECOND_NS;
        let jobs = [&call.request, &call.response].map(|body| integer(&body["job"]));
        match (call.request["type"].as_str(), jobs) {
            (Some("enqueue"), [Some(job), _]) if call.op.is_ok() => {
                let was_received = self.received_early.remove(&job);
                if !was_received {
                    self.visible_ns.insert(job, call.end_ns());
                }
            }
            (Some("receive"), _) if call.op.is_info() => self.uncertain_ns = shown_again_ns,
            (Some("receive"), [_, Some(job)]) => match self.visible_ns.get_mut(&job) {
                Some(visible_ns) => *visible_ns = shown_again_ns,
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
