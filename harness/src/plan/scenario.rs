//! Compiles the scheduled faults of a scenario to the faults of a plan.

use workloads::fault::{FaultAction, LinkFault};
use workloads::random::RandomStream;
use workloads::scenario::{
    FaultEnd, FaultRequest, FaultStart, Scenario, ScheduledFault, TargetError, TaskPhase,
};

use super::{Plan, PlanError, PlannedFault, Trigger, Until};

/// Maximum number of repetitions of one `[[fault]]`.
const MAX_REPETITIONS: u32 = 100_000;

impl Plan {
    /// Returns the faults of the `[[fault]]` tables: one for each link and repetition.
    pub(super) fn scheduled_faults(
        &self,
        scenario: &Scenario,
    ) -> Result<Vec<PlannedFault>, PlanError> {
        let mut all = Vec::new();
        for (index, scheduled) in scenario.faults.iter().enumerate() {
            let mut random = self.seed.stream(&format!("faults/timed/{index}"));
            for begin_s in self.start_times(scheduled) {
                let faults = self.compile_effect(scheduled, &mut random);
                let faults = faults?.into_iter();
                all.extend(faults.map(|fault| self.schedule(fault, scheduled, begin_s)));
            }
        }
        Ok(all)
    }

    /// Iterates over the times after its trigger at which a fault starts, in seconds.
    fn start_times(&self, fault: &ScheduledFault) -> impl Iterator<Item = f64> {
        let first_s = match fault.start {
            FaultStart::Seconds(at_s) => at_s,
            FaultStart::Boot | FaultStart::Responses(_) | FaultStart::Task(_) => 0.0,
        };
        let repeat =
            move |every_s| (1..MAX_REPETITIONS).map(move |n| first_s + f64::from(n) * every_s);
        let later = fault.every_s.into_iter().flat_map(repeat);
        std::iter::once(first_s).chain(later.take_while(|at_s| *at_s < self.options.time_limit))
    }

    /// Sets the start and the end of `fault`.
    ///
    /// The end of a workload heals every fault, so that the final reads find a working cluster. The
    /// exception is a link that is broken from the beginning and has no end: it is part of the
    /// network's topology.
    fn schedule(
        &self,
        fault: PlannedFault,
        scheduled: &ScheduledFault,
        begin_s: f64,
    ) -> PlannedFault {
        let limit_s = self.layout.transport.map(|_| self.options.time_limit);
        let has_final_task = self
            .layout
            .processes
            .iter()
            .any(|it| it.runs_in(TaskPhase::Final));
        let (until, end_s) = match (&scheduled.end, limit_s) {
            _ if matches!(scheduled.start, FaultStart::Task(_)) => (Until::TaskEnds, begin_s),
            (FaultEnd::Responses(count), _) => (Until::After(count.clone()), begin_s),
            (FaultEnd::Seconds(for_s), None) if has_final_task => {
                (Until::Recovery, begin_s + for_s)
            }
            (FaultEnd::Seconds(for_s), None) => (Until::Elapsed, begin_s + for_s),
            (FaultEnd::Seconds(for_s), Some(limit_s)) => {
                (Until::Recovery, limit_s.min(begin_s + for_s))
            }
            (FaultEnd::Open, Some(limit_s)) if scheduled.start != FaultStart::Boot => {
                (Until::Recovery, limit_s)
            }
            (FaultEnd::Open, _) => (Until::RunEnds, begin_s),
        };
        let to_ns = |seconds: f64| (seconds * 1e9).round() as u64;
        PlannedFault {
            begin_ns: to_ns(begin_s),
            end_ns: to_ns(end_s),
            trigger: match &scheduled.start {
                FaultStart::Boot => Trigger::Boot,
                FaultStart::Task(name) => {
                    Trigger::Task(self.layout.find_task(name).expect("the name was validated"))
                }
                FaultStart::Seconds(_) => Trigger::MainPhase,
                FaultStart::Responses(count) => Trigger::After(count.clone()),
            },
            until,
            is_scheduled: true,
            ..fault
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
                let links = self.layout.find_links(from, to)?.into_iter();
                Ok(links
                    .map(|link| self.compile_link_fault(link, *fault))
                    .collect())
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
