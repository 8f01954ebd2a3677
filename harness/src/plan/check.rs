//! Validates plans that are read from a file. They may have been edited, so only consistent plans
//! with all numbers in range are run.

use workloads::options::{LONGEST_MS, LONGEST_S};

use super::{ClockChange, FaultAction, LinkEffect, Plan, PlanError, PlannedFault, validate};

/// The schema that is read and written.
pub(super) const SCHEMA: &str = "splitbrain/plan/1";

impl Plan {
    /// Checks that a run can follow this plan.
    ///
    /// # Errors
    /// The first contradiction or number out of range.
    pub fn check(&self) -> Result<(), PlanError> {
        if self.schema != SCHEMA {
            let schema = &self.schema;
            return Err(PlanError::Impossible(format!(
                "unsupported format `{schema}`, expected `{SCHEMA}`"
            )));
        }
        validate(&self.options)?;
        let nodes = self.options.node_count;
        if self.node_ids != self.options.node_ids() {
            let ids = self.node_ids.len();
            return Err(PlanError::Impossible(format!(
                "node_ids (length {ids}) must be n0, n1, ... and match node_count ({nodes})"
            )));
        }
        for (n, fault) in self.faults.iter().enumerate() {
            if let Some(what) = fault.impossible(nodes) {
                let n = n + 1;
                return Err(PlanError::Impossible(format!("fault {n} {what}")));
            }
        }
        Ok(())
    }
}

impl PlannedFault {
    /// Why this fault cannot occur in a cluster of `nodes` nodes; `None` if it can.
    fn impossible(&self, nodes: usize) -> Option<String> {
        const LONGEST_NS: u64 = LONGEST_S as u64 * 1_000_000_000;
        if self.begin_ns > self.end_ns || self.end_ns > LONGEST_NS {
            let (begin, end) = (self.begin_ns, self.end_ns);
            return Some(format!("has an invalid time range: {begin} ns to {end} ns"));
        }
        if let Some(node) = self.action.nodes().into_iter().find(|node| *node >= nodes) {
            return Some(format!(
                "targets node {node}, but the highest node index is {}",
                nodes - 1
            ));
        }
        let is_possible = match &self.action {
            FaultAction::Links { effect, .. } => effect.is_possible(),
            FaultAction::Skew { change, .. } => change.is_possible(),
            FaultAction::Kill(_) | FaultAction::Pause(_) => true,
        };
        (!is_possible).then(|| format!("has a value that is out of range: {}", self.what))
    }
}

impl LinkEffect {
    fn is_possible(self) -> bool {
        let shares = [
            self.loss_percent,
            self.duplicate_percent,
            self.reorder_percent,
        ];
        shares.iter().all(|share| *share <= 100) && self.reorder_ms.max(self.delay_ms) <= LONGEST_MS
    }
}

impl ClockChange {
    /// Clocks never run backwards, nor more than twice as fast.
    fn is_possible(self) -> bool {
        self.offset_ns.unsigned_abs() / 1_000_000 <= LONGEST_MS
            && self.drift_ppm.unsigned_abs() < 1_000_000
    }
}

#[cfg(test)]
mod tests {
    use workloads::RunOptions;
    use workloads::options::Fault;
    use workloads::random::Seed;

    use super::*;

    #[test]
    fn an_impossible_plan_is_refused() {
        let options = RunOptions {
            nemesis: vec![Fault::Partition, Fault::Kill, Fault::Skew],
            ..RunOptions::default()
        };
        let drawn = Plan::draw(vec!["./node".to_owned()], Seed(1), options).expect("a plan");
        assert_eq!(drawn.check(), Ok(()));
        type Edit = fn(&mut Plan);
        let edits: [(Edit, &str); 7] = [
            (
                |p| p.schema = "splitbrain/plan/9".to_owned(),
                "unsupported format",
            ),
            (
                |p| p.options.node_count = 1_000_000_000,
                "--node-count must be",
            ),
            (|p| p.options.rate = -1.0, "--rate must be"),
            (
                |p| p.node_ids.clear(),
                "node_ids (length 0) must be n0, n1, ... and match node_count (5)",
            ),
            (
                |p| p.faults[0].action = FaultAction::Kill(vec![7]),
                "fault 1 targets node 7, but the highest node index is 4",
            ),
            (
                |p| p.faults[0].end_ns = u64::MAX,
                "fault 1 has an invalid time range",
            ),
            (
                |p| {
                    let change = ClockChange {
                        offset_ns: i64::MIN,
                        drift_ppm: 0,
                    };
                    let nodes = vec![0];
                    p.faults[0].action = FaultAction::Skew { nodes, change };
                },
                "fault 1 has a value that is out of range",
            ),
        ];
        for (edit, expected) in edits {
            let mut plan = drawn.clone();
            edit(&mut plan);
            let error = plan.check().expect_err(expected).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
