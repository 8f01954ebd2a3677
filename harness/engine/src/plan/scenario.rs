//! Compiles the scheduled faults of a scenario to the faults of a plan.

use workloads::fault::{FaultAction, LinkFault};
use workloads::random::RandomStream;
use workloads::scenario::{
    FaultEnd, FaultRequest, FaultStart, Scenario, ScheduledFault, TargetError, TaskPhase,
};

use super::{Plan, PlanError, PlannedFault, Trigger, Until};

/// The time after which a fault with `at_sync` starts without a sync.
const MAX_SYNC_WAIT_NS: u64 = 1_000_000_000;

impl Plan {
    /// Returns the faults of the `[[fault]]` tables: one for each link and repetition.
    pub(super) fn scheduled_faults(
        &self,
        scenario: &Scenario,
    ) -> Result<Vec<PlannedFault>, PlanError> {
        let mut planned_faults = Vec::new();
        for (index, scheduled) in scenario.faults.iter().enumerate() {
            let mut random = self.seed.stream(&format!("faults/timed/{index}"));
            for begin_s in self.start_times(scheduled) {
                for mut fault in self.compile_effect(scheduled, &mut random)? {
                    fault.table = Some(index);
                    planned_faults.push(self.schedule(fault, scheduled, begin_s));
                }
            }
        }
        Ok(planned_faults)
    }

    /// Returns the times after its trigger at which a fault starts, in seconds.
    fn start_times(&self, fault: &ScheduledFault) -> Vec<f64> {
        let first_s = match fault.start {
            FaultStart::Seconds(at_s) | FaultStart::Sync(at_s) => at_s,
            FaultStart::Boot | FaultStart::Responses(_) | FaultStart::Task(_) => 0.0,
        };

        let mut times = vec![first_s];
        if let Some(every_s) = fault.every_s {
            let repetitions = (1..u32::MAX)
                .map(|repetition| first_s + f64::from(repetition) * every_s)
                .take_while(|&at_s| at_s < self.options.time_limit);
            times.extend(repetitions);
        }
        times
    }

    /// Sets the start and the end of `fault`.
    fn schedule(
        &self,
        fault: PlannedFault,
        scheduled: &ScheduledFault,
        begin_s: f64,
    ) -> PlannedFault {
        let trigger = match &scheduled.start {
            FaultStart::Boot => Trigger::Boot,
            FaultStart::Task(name) => {
                Trigger::Task(self.layout.find_task(name).expect("the name was validated"))
            }
            FaultStart::Seconds(_) => Trigger::MainPhase,
            FaultStart::Sync(_) => Trigger::Sync {
                number: 1,
                timeout_ns: Some(MAX_SYNC_WAIT_NS),
            },
            FaultStart::Responses(count) => Trigger::After(count.clone()),
        };
        let (until, end_s) = self.compile_end(scheduled, begin_s);

        let to_ns = |seconds: f64| (seconds * 1e9).round() as u64;
        PlannedFault {
            begin_ns: to_ns(begin_s),
            end_ns: to_ns(end_s),
            trigger,
            until,

            ..fault
        }
    }

    /// Returns the condition that heals a fault, and the end of its time window in seconds.
    ///
    /// The end of a workload heals every fault, so that the final reads find a working cluster. The
    /// exception is a link that is broken from the beginning and has no end: it is part of the
    /// network's topology.
    fn compile_end(&self, scheduled: &ScheduledFault, begin_s: f64) -> (Until, f64) {
        if matches!(scheduled.start, FaultStart::Task(_)) {
            return (Until::TaskEnds, begin_s);
        }

        let limit_s = self.options.time_limit;
        let has_workload = self.layout.transport.is_some();
        let must_return =
            matches!(scheduled.effect, FaultRequest::Nemesis(kind, _) if kind.is_maintenance());
        let has_final_task = self
            .layout
            .processes
            .iter()
            .any(|process| process.runs_in(TaskPhase::Final));

        match &scheduled.end {
            FaultEnd::Responses(count) => (Until::After(count.clone()), begin_s),
            FaultEnd::Seconds(for_s) if has_workload => {
                (Until::Recovery, limit_s.min(begin_s + for_s))
            }
            FaultEnd::Seconds(for_s) if has_final_task || must_return => {
                (Until::Recovery, begin_s + for_s)
            }
            FaultEnd::Seconds(for_s) => (Until::Elapsed, begin_s + for_s),
            FaultEnd::Open if has_workload && scheduled.start != FaultStart::Boot => {
                (Until::Recovery, limit_s)
            }
            FaultEnd::Open => (Until::RunEnds, begin_s),
        }
    }

    fn compile_effect(
        &self,
        scheduled: &ScheduledFault,
        random: &mut RandomStream,
    ) -> Result<Vec<PlannedFault>, TargetError> {
        match &scheduled.effect {
            FaultRequest::Nemesis(kind, target) => {
                let victim = self.layout.find_victim(*kind, target)?;
                let mut fault = self.sample_fault(*kind, random);
                self.retarget(&mut fault, &victim, random);
                fault.aim.process.clone_from(&target.process);
                if let FaultAction::Nodes { effect, .. } = &mut fault.action {
                    effect.set_parameters(&scheduled.parameters);
                }
                Ok(vec![fault])
            }
            FaultRequest::Links { from, to, fault } => {
                let mut faults = Vec::new();
                for link in self.layout.find_links(from, to)? {
                    faults.push(self.compile_link_fault(link, *fault));
                }
                Ok(faults)
            }
        }
    }

    fn compile_link_fault(&self, link: (usize, usize), fault: LinkFault) -> PlannedFault {
        let (from, to) = link;
        let action = if self.layout.is_message_link(from, to) {
            let effect = fault
                .message_effect()
                .expect("the scenario was validated against the layout");
            FaultAction::Links {
                links: vec![link],
                effect,
            }
        } else {
            FaultAction::Connections {
                link,
                effect: fault,
            }
        };
        PlannedFault::new(fault.kind(), action)
    }
}
