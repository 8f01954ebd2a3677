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
        let generate = |n| Self::generate(Vec::new(), fork.seed.nth(n), self.options.clone());
        let candidates: Result<Vec<Self>, _> = (0..CANDIDATE_SCHEDULES).map(generate).collect();
        let candidates = candidates?;
        let mut plan = self.clone();
        plan.fork = Some(fork);
        let is_kept = |(index, fault): &(usize, PlannedFault)| match fault.trigger {
            _ if !fault.is_drawn() || fault.is_crash_point() => true,
            Trigger::Message(_) | Trigger::Sync { .. } => {
                was_triggered(*index) || self.options.explore.is_some() && fault.begin_ns <= at_ns
            }
            Trigger::Packet { .. } => was_triggered(*index),
            _ => fault.begin_ns <= at_ns,
        };
        let kept = plan.faults.into_iter().enumerate().filter(is_kept);
        plan.faults = kept.map(|(_, fault)| fault).collect();
        let kinds: BTreeSet<Fault> = self.faults.iter().map(|fault| fault.fault).collect();
        plan.faults.extend(candidates[0].packet_faults_after_fork());
        for kind in kinds
            .into_iter()
            .filter(|_| !self.layout.is_driven_by_tests())
        {
            let (is_active, since_ns) = self.fault_state(kind, at_ns);
            let distance = |candidate: &&Self| {
                let (is_also_active, also_since_ns) = candidate.fault_state(kind, at_ns);
                (
                    is_also_active != is_active,
                    also_since_ns.abs_diff(since_ns),
                )
            };
            if let Some(closest) = candidates.iter().min_by_key(distance) {
                plan.splice_faults(closest, kind, at_ns);
            }
            // The mere presence of a fault can affect the whole run, as power loss does for disks.
            if plan.random_faults(kind).next().is_none() {
                plan.faults.extend(self.random_faults(kind).cloned());
            }
        }
        plan.faults
            .iter_mut()
            .filter(|it| it.is_drawn())
            .for_each(|it| self.confine_damage(it));
        plan.faults.sort_by_key(|fault| fault.begin_ns);
        Ok(plan)
    }

    fn random_faults(&self, kind: Fault) -> impl Iterator<Item = &PlannedFault> {
        let faults = self.faults.iter();
        faults.filter(move |fault| fault.fault == kind && fault.is_drawn())
    }

    /// Returns whether a random fault of this kind is active at `at_ns`, and the time at which one
    /// last started or ended.
    fn fault_state(&self, kind: Fault, at_ns: u64) -> (bool, u64) {
        let is_active = self.random_faults(kind).any(|it| it.spans(at_ns));
        let changes = self
            .random_faults(kind)
            .flat_map(|it| [it.begin_ns, it.end_ns]);
        let since_ns = changes.filter(|ns| *ns <= at_ns).max();
        (is_active, since_ns.unwrap_or(0))
    }

    /// Continues the schedule of one fault kind after `at_ns` with that of `source`.
    fn splice_faults(&mut self, source: &Self, kind: Fault, at_ns: u64) {
        let counterpart = source.random_faults(kind).find(|it| it.spans(at_ns));
        let mut healed_ns = at_ns;
        for fault in &mut self.faults {
            if fault.fault != kind || !fault.is_drawn() || !fault.spans(at_ns) {
                continue;
            }
            // The plan does not show when a fault with another trigger has started.
            if let (Some(counterpart), Trigger::MainPhase) = (counterpart, &fault.trigger) {
                fault.end_ns = counterpart.end_ns;
            }
            healed_ns = healed_ns.max(fault.end_ns);
        }
        let later = source.random_faults(kind);
        self.faults
            .extend(later.filter(|it| it.begin_ns > healed_ns).cloned());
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

    #[test]
    fn keeps_the_past_and_resamples_the_future() {
        let plan = plan();
        let active = &plan.faults[8];
        let at_ns = active.begin_ns + 1000;
        let past = |plan: &Plan| -> Vec<PlannedFault> {
            let started = plan.faults.iter().filter(|it| it.begin_ns <= at_ns);
            let clip = |fault: &PlannedFault| PlannedFault {
                end_ns: fault.end_ns.min(at_ns),
                ..fault.clone()
            };
            started.map(clip).collect()
        };
        for seed in 1..20 {
            let forked = continuation(&plan, seed, at_ns);
            assert_eq!(forked.validate(), Ok(()));
            assert_eq!(past(&forked), past(&plan));
            assert_ne!(forked.faults[8].end_ns, active.end_ns);
            let future = &forked.faults[9..];
            assert!(future.len() > 4 && future.iter().all(|it| !plan.faults.contains(it)));
            let kind: Vec<_> = forked.random_faults(active.fault).collect();
            assert!(kind.windows(2).all(|it| it[0].end_ns < it[1].begin_ns));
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
        (late.begin_ns, late.end_ns) = (19_999_000_000, 20_000_000_000);
        let plan = plan().with_faults(vec![late]);
        assert_eq!(continuation(&plan, 1, 19_990_000_000).faults, plan.faults);
    }
}
