//! Continuations: plans that repeat a run up to a message and then diverge from it.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use workloads::fault::Fault;
use workloads::random::Seed;

use super::{Plan, PlanError, PlannedFault, Trigger};

/// Number of fault schedules from which a continuation picks the best match for each fault kind.
const CANDIDATE_SCHEDULES: u64 = 24;

/// The point at which a run switches to another seed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fork {
    /// The ID of the last message that is sent as in the original run. Its latency and loss are
    /// already sampled from the new seed.
    pub message: u64,
    /// The new seed of the network, the clients and the services.
    pub seed: Seed,
    /// The time since the start of the run after which the run stops, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_ns: Option<u64>,
}

/// The state of the random faults of one kind at some time.
struct FaultState {
    is_active: bool,
    /// The time at which one of them last started or ended, or 0.
    since_ns: u64,
}

impl Plan {
    /// Returns a plan that is identical up to `fork.message`, which is sent `at_ns` after the start
    /// of the main phase, and is resampled from there on.
    ///
    /// Scripted faults and faults that have started are kept. A fault that is still waiting for a
    /// message or a sync has had no effect yet, so it is only kept if `was_triggered` returns true
    /// for its index. The exception is a plan with random thread scheduling (`explore`), in which
    /// every timer changes the schedule, including those of a waiting fault.
    ///
    /// For each kind of fault, the rest of the schedule comes from a newly generated plan. Of
    /// several such plans, the one whose state at `at_ns` is the most similar is used, which
    /// approximates sampling the future conditional on the past (approximate Bayesian computation).
    ///
    /// # Errors
    ///
    /// Fails if the options are invalid.
    pub fn continuation(
        &self,
        fork: Fork,
        at_ns: u64,
        was_triggered: impl Fn(usize) -> bool,
    ) -> Result<Self, PlanError> {
        let mut candidates = Vec::new();
        for number in 0..CANDIDATE_SCHEDULES {
            let seed = fork.seed.nth(number);
            candidates.push(Self::generate(Vec::new(), seed, self.options.clone())?);
        }

        let mut plan = self.clone();
        plan.fork = Some(fork);
        plan.faults = self.faults_kept_at(at_ns, &was_triggered);
        plan.faults.extend(candidates[0].packet_faults_after_fork());
        if !self.layout.is_driven_by_tests() {
            plan.resample_faults(self, &candidates, at_ns);
        }

        for fault in &mut plan.faults {
            if fault.is_drawn() {
                self.confine_damage(fault);
            }
        }
        plan.sort_faults();
        Ok(plan)
    }

    /// Returns the faults that a continuation from `at_ns` keeps.
    fn faults_kept_at(
        &self,
        at_ns: u64,
        was_triggered: &dyn Fn(usize) -> bool,
    ) -> Vec<PlannedFault> {
        let mut faults = Vec::new();
        for (index, fault) in self.faults.iter().enumerate() {
            if !fault.is_drawn() || fault.is_crash_point() {
                faults.push(fault.clone());
                continue;
            }

            let has_begun = fault.begin_ns <= at_ns;
            let has_affected_run = match fault.trigger {
                Trigger::Message(_) | Trigger::Sync { .. } => {
                    was_triggered(index) || (self.options.explore.is_some() && has_begun)
                }
                Trigger::Packet { .. } => was_triggered(index),
                _ => has_begun,
            };
            if has_affected_run {
                faults.push(fault.clone());
            }
        }
        faults
    }

    /// Continues each kind of fault after `at_ns` like the candidate that is closest to `original`.
    fn resample_faults(&mut self, original: &Self, candidates: &[Self], at_ns: u64) {
        let mut kinds = BTreeSet::new();
        for planned in &original.faults {
            kinds.insert(planned.fault);
        }

        for kind in kinds {
            let original_state = original.fault_state(kind, at_ns);
            let closest = candidates.iter().min_by_key(|candidate| {
                let state = candidate.fault_state(kind, at_ns);
                let differs_in_activity = state.is_active != original_state.is_active;
                let distance_ns = state.since_ns.abs_diff(original_state.since_ns);
                (differs_in_activity, distance_ns)
            });
            if let Some(closest) = closest {
                self.splice_faults(closest, kind, at_ns);
            }

            // The mere presence of a fault can affect the whole run, as power loss does for disks.
            if self.random_faults(kind).next().is_none() {
                self.faults.extend(original.random_faults(kind).cloned());
            }
        }
    }

    fn random_faults(&self, kind: Fault) -> impl Iterator<Item = &PlannedFault> {
        self.faults
            .iter()
            .filter(move |fault| fault.fault == kind && fault.is_drawn())
    }

    /// Returns the state of the random faults of this kind at `at_ns`.
    fn fault_state(&self, kind: Fault, at_ns: u64) -> FaultState {
        let is_active = self.random_faults(kind).any(|fault| fault.spans(at_ns));
        let since_ns = self
            .random_faults(kind)
            .flat_map(|fault| [fault.begin_ns, fault.end_ns])
            .filter(|&change_ns| change_ns <= at_ns)
            .max()
            .unwrap_or(0);
        FaultState {
            is_active,
            since_ns,
        }
    }

    /// Continues the schedule of one fault kind after `at_ns` with that of `source`.
    fn splice_faults(&mut self, source: &Self, kind: Fault, at_ns: u64) {
        let counterpart = source.random_faults(kind).find(|fault| fault.spans(at_ns));
        let mut healed_ns = at_ns;
        for fault in &mut self.faults {
            if fault.fault != kind || !fault.is_drawn() || !fault.spans(at_ns) {
                continue;
            }
            // The plan does not show when a fault with another trigger has started.
            if fault.trigger == Trigger::MainPhase
                && let Some(counterpart) = counterpart
            {
                fault.end_ns = counterpart.end_ns;
            }
            healed_ns = healed_ns.max(fault.end_ns);
        }

        for fault in source.random_faults(kind) {
            if fault.begin_ns > healed_ns {
                self.faults.push(fault.clone());
            }
        }
    }
}

impl PlannedFault {
    fn spans(&self, at_ns: u64) -> bool {
        (self.begin_ns..self.end_ns).contains(&at_ns)
    }
}

#[cfg(test)]
mod tests {
    use workloads::RunOptions;

    use super::super::Until;
    use super::*;
    use crate::plan::echo_options;

    fn plan() -> Plan {
        let options = RunOptions {
            nemesis: vec![Fault::Partition, Fault::Kill],
            time_limit: 20.0,
            nemesis_interval: 1.0,
            ..echo_options()
        };
        Plan::generate(Vec::new(), Seed(1), options).expect("valid options")
    }

    fn continuation(plan: &Plan, seed: u64, at_ns: u64) -> Plan {
        let fork = Fork {
            message: 9,
            seed: Seed(seed << 32),
            stop_ns: None,
        };
        plan.continuation(fork, at_ns, |index| index < 8)
            .expect("valid options")
    }

    /// Returns the part of the fault schedule up to `at_ns`.
    fn faults_until(plan: &Plan, at_ns: u64) -> Vec<PlannedFault> {
        let mut faults = plan.faults.clone();
        faults.retain(|fault| fault.begin_ns <= at_ns);
        for fault in &mut faults {
            fault.end_ns = fault.end_ns.min(at_ns);
        }
        faults
    }

    #[test]
    fn keeps_the_past_and_resamples_the_future() {
        let plan = plan();
        let active = &plan.faults[8];
        let at_ns = active.begin_ns + 1000;

        for seed in 1..20 {
            let forked = continuation(&plan, seed, at_ns);
            assert_eq!(forked.validate(), Ok(()));
            assert_eq!(faults_until(&forked, at_ns), faults_until(&plan, at_ns));
            assert_ne!(forked.faults[8].end_ns, active.end_ns);

            let future = &forked.faults[9..];
            assert!(future.len() > 4);
            assert!(future.iter().all(|fault| !plan.faults.contains(fault)));

            let same_kind: Vec<_> = forked.random_faults(active.fault).collect();
            for pair in same_kind.windows(2) {
                assert!(pair[0].end_ns < pair[1].begin_ns);
            }
        }
    }

    #[test]
    fn keeps_scripted_faults() {
        let mut plan = plan();
        plan.faults[8].until = Until::Elapsed;
        for at_ns in [0, plan.faults[8].begin_ns + 1] {
            let forked = continuation(&plan, 1, at_ns);
            assert!(forked.faults.contains(&plan.faults[8]));
        }
    }

    #[test]
    fn keeps_a_waiting_fault_only_after_its_trigger_or_with_random_scheduling() {
        let mut plan = plan();
        for fault in &mut plan.faults[7..9] {
            fault.trigger = Trigger::Sync {
                number: 1,
                timeout_ns: Some(1),
            };
        }
        let forked = continuation(&plan, 1, plan.faults[8].begin_ns + 1);
        assert!(forked.faults.contains(&plan.faults[7]));
        assert!(!forked.faults.contains(&plan.faults[8]));

        plan.options.explore = Some(4);
        let forked = continuation(&plan, 1, plan.faults[8].begin_ns + 1);
        assert!(forked.faults.contains(&plan.faults[8]));
    }

    #[test]
    fn keeps_a_fault_kind_that_would_otherwise_disappear() {
        let mut late = plan().faults[0].clone();
        late.begin_ns = 19_999_000_000;
        late.end_ns = 20_000_000_000;
        let plan = plan().with_faults(vec![late]);
        assert_eq!(continuation(&plan, 1, 19_990_000_000).faults, plan.faults);
    }
}
