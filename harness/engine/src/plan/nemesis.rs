//! Generates the nemesis's fault schedule. Each fault kind is sampled from its own random stream.

use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::fault::{Fault, FaultAction, FaultSampler, Partition, SampledFault};
use workloads::options::{DEFAULT_NEMESIS_DELAY_MS, MAX_DURATION_S};
use workloads::random::RandomStream;
use workloads::scenario::{ResponseCount, Victim};

use super::{Aim, Plan, RareMessage, power};

/// A fault and its time window, in nanoseconds since its trigger.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PlannedFault {
    /// The number of the round whose main phase it belongs to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub round: u32,
    /// The time at which the fault is injected.
    pub begin_ns: u64,
    /// The time at which the fault is healed.
    pub end_ns: u64,
    /// The event from which the times count.
    #[serde(default, skip_serializing_if = "is_default")]
    pub trigger: Trigger,
    /// The condition that heals the fault.
    #[serde(default, skip_serializing_if = "is_default")]
    pub until: Until,
    /// The index of the `[[fault]]` table that asks for it. The nemesis draws all others.
    #[serde(default, skip_serializing_if = "is_default")]
    pub table: Option<usize>,
    /// Kind of the fault.
    pub fault: Fault,
    /// The topology that the links of `action` form, if the fault is a partition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<Partition<usize>>,
    /// The effect of the fault.
    pub action: FaultAction,
    /// The leader or the single process that the action applies to.
    #[serde(default, skip_serializing_if = "is_default")]
    pub aim: Aim,
}

impl PlannedFault {
    /// Returns a fault of the nemesis with an empty time window at the start of the main phase.
    pub(super) fn new(fault: Fault, action: FaultAction) -> Self {
        Self {
            round: 0,
            begin_ns: 0,
            end_ns: 0,
            trigger: Trigger::MainPhase,
            until: Until::Recovery,
            table: None,
            fault,
            partition: None,
            action,
            aim: Aim::default(),
        }
    }

    /// Returns whether the nemesis has drawn the fault from the seed, for the main phase.
    #[must_use]
    pub fn is_drawn(&self) -> bool {
        self.table.is_none() && !self.outlasts_main_phase()
    }

    /// Returns whether the fault can be active after the main phase.
    #[must_use]
    pub fn outlasts_main_phase(&self) -> bool {
        self.until != Until::Recovery
    }
}

/// The event from which the times of a fault count.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trigger {
    /// The start of the main phase.
    #[default]
    MainPhase,
    /// The fault is active before any process starts. Its end counts from the main phase.
    Boot,
    /// The delivery of a number of HTTP responses.
    After(ResponseCount),
    /// The start of the task with this process index.
    Task(usize),
    /// A sync by one of the nodes of a power fault. The fault starts just before the sync
    /// completes, and lasts for the length of its time window.
    Sync {
        /// The position of the sync, from 1, among those after `begin_ns` of the main phase.
        number: u64,
        /// The time after `begin_ns` at which the fault starts even without that sync.
        timeout_ns: Option<u64>,
    },
    /// The first rare message after `begin_ns` of the main phase. The fault lasts for the length of
    /// its time window.
    Message(RareMessage),
    /// The delivery of a packet. The fault lasts for the length of its time window.
    Packet {
        /// The position of the packet, from 1, among those since a test first sent or received one.
        number: u64,
        /// The time between the packet and the fault. With 0, its recipient has yet to read it.
        reaction_ns: u32,
    },
    /// The end of the main phase. The final phase does not expect responses from the node.
    Recovery {
        /// The node that stays broken.
        node: usize,
    },
}

/// The condition that heals a fault.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Until {
    /// Its time window or the main phase ends.
    #[default]
    Recovery,
    /// Its time window ends, even if that is after the main phase.
    Elapsed,
    /// A number of further HTTP responses is delivered.
    After(ResponseCount),
    /// The task that triggered it ends.
    TaskEnds,
    /// The fault is never healed.
    RunEnds,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

const NANOS_PER_SEC: f64 = 1e9;

/// The time for which a random rolling restart keeps each node down.
pub(super) const ROLLING_DOWNTIME_NS: f64 = 0.2 * NANOS_PER_SEC;

/// The fraction of the main phase after which no random fault starts.
const LAST_START_FRACTION: f64 = 0.95;

impl Plan {
    /// Generates the fault windows of all requested kinds, ordered by start time.
    ///
    /// Windows and the gaps between them have a mean length of the nemesis interval, capped at a
    /// quarter of the run, unless `nemesis_duration` sets the length of the windows. The cap
    /// ensures that every kind is injected at least once, and has time to take effect and to be
    /// healed. All windows end by the end of the main phase.
    pub(super) fn random_schedule(&self) -> Vec<PlannedFault> {
        let mut kinds = self.options.nemesis.clone();
        kinds.sort_unstable();
        kinds.dedup();

        let run_ns = self.options.time_limit * NANOS_PER_SEC;
        let mut faults = Vec::new();
        for kind in kinds {
            let mut random = self.seed.stream(&format!("faults/{kind}"));
            if kind.repeats() {
                faults.extend(self.sample_repeated_faults(kind, run_ns, &mut random));
            } else if kind.is_rolling() {
                let begin_ns = random.next_f64() * run_ns / 4.0;
                let end_ns = begin_ns + ROLLING_DOWNTIME_NS.min(run_ns / 4.0);
                faults.push(self.sample_timed_fault(kind, begin_ns, end_ns, &mut random));
            } else {
                // Isolation is a single long partition. With many reads and writes on both sides,
                // any value that crosses it reveals out-of-band communication between nodes.
                let begin_ns = run_ns / 4.0;
                let end_ns = begin_ns + run_ns / 2.0;
                faults.push(self.sample_timed_fault(kind, begin_ns, end_ns, &mut random));
            }
        }

        faults.sort_by_key(|planned| (planned.begin_ns, planned.fault));
        faults
    }

    /// Samples faults of one kind, with gaps between them, for a main phase that lasts `run_ns`.
    fn sample_repeated_faults(
        &self,
        kind: Fault,
        run_ns: f64,
        random: &mut RandomStream,
    ) -> Vec<PlannedFault> {
        let mean_gap_ns = self.options.effective_nemesis_interval() * NANOS_PER_SEC;
        let mean_length_ns = match self.options.nemesis_duration {
            Some(seconds) => seconds * NANOS_PER_SEC,
            None => mean_gap_ns,
        };

        // The start times of tests stand for packets, of which a long outage takes up no more.
        let (last_end_ns, max_occupied_ns) = if self.waits_out_faults() {
            (MAX_DURATION_S * NANOS_PER_SEC, 1.5 * mean_gap_ns)
        } else {
            (run_ns, run_ns)
        };

        let mut faults = Vec::new();
        let mut begin_ns = random.next_f64() * mean_gap_ns;
        while begin_ns < run_ns * LAST_START_FRACTION {
            let length_ns = (0.5 + random.next_f64()) * mean_length_ns;
            let end_ns = (begin_ns + length_ns).min(last_end_ns);
            faults.push(self.sample_timed_fault(kind, begin_ns, end_ns, random));

            let gap_ns = (0.5 + random.next_f64()) * mean_gap_ns;
            begin_ns = end_ns.min(begin_ns + max_occupied_ns) + gap_ns;
        }
        faults
    }

    /// Samples a fault of this kind for a time window.
    fn sample_timed_fault(
        &self,
        kind: Fault,
        begin_ns: f64,
        end_ns: f64,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let fault = PlannedFault {
            begin_ns: begin_ns as u64,
            end_ns: end_ns as u64,
            ..self.sample_fault(kind, random)
        };
        power::aim_at_sync(fault, random)
    }

    /// Samples a fault of this kind, without its time window.
    pub(super) fn sample_fault(&self, kind: Fault, random: &mut RandomStream) -> PlannedFault {
        self.sample_scaled_fault(kind, delay_scale(&self.options), random)
    }

    /// Like [`Self::sample_fault`], with the factor that stretches any delay.
    pub(super) fn sample_scaled_fault(
        &self,
        kind: Fault,
        delay_scale: f64,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let hosts = self.linked_hosts();
        let count = if kind.targets_nodes() {
            self.options.node_count
        } else {
            hosts.len()
        };
        let mut sampler = FaultSampler {
            node_count: count,
            delay_scale,
            random,
        };
        let SampledFault { action, partition } = sampler.sample(kind);

        let mut fault = PlannedFault {
            partition,
            ..PlannedFault::new(kind, action)
        };
        fault.renumber(&|index| hosts[index]);
        if kind == Fault::Command {
            let tasks = self.layout.eligible_nodes(kind).expect("it was validated");
            self.retarget(&mut fault, &Victim::OneOf(tasks), random);
        }
        fault
    }
}

/// Returns the factor by which `nemesis_delay` stretches the delays that faults add.
pub(super) fn delay_scale(options: &RunOptions) -> f64 {
    options
        .nemesis_delay
        .map_or(1.0, |delay_ms| delay_ms / DEFAULT_NEMESIS_DELAY_MS)
}

#[cfg(test)]
mod tests {
    use workloads::random::Seed;

    use super::*;

    fn generate_schedule(seed: Seed, options: &RunOptions) -> Vec<PlannedFault> {
        let options = RunOptions {
            workload: "echo".to_owned(),
            ..options.clone()
        };
        Plan::generate(Vec::new(), seed, options).unwrap().faults
    }

    #[test]
    fn every_fault_kind_is_injected_and_healed_in_time() {
        for seed in 0..50 {
            for time_limit in [0.5, 3.0, 60.0] {
                let options = RunOptions {
                    nemesis: crate::plan::workload_faults(),
                    time_limit,
                    ..RunOptions::default()
                };
                let faults = generate_schedule(Seed(seed), &options);
                for &kind in &options.nemesis {
                    assert!(
                        faults.iter().any(|planned| planned.fault == kind),
                        "{kind} {time_limit}"
                    );
                }
                let end_ns = (time_limit * NANOS_PER_SEC) as u64;
                for fault in &faults {
                    assert!(fault.begin_ns < fault.end_ns);
                    assert!(fault.end_ns <= end_ns);
                    assert!(!fault.action.nodes().is_empty());
                }
            }
        }
    }

    #[test]
    fn fault_kinds_are_scheduled_independently() {
        let partitions_with = |nemesis: &[Fault]| {
            let options = RunOptions {
                nemesis: nemesis.to_vec(),
                ..RunOptions::default()
            };
            let mut faults = generate_schedule(Seed(9), &options);
            faults.retain(|planned| planned.fault == Fault::Partition);
            faults
        };
        assert_eq!(
            partitions_with(&[Fault::Partition]),
            partitions_with(&[Fault::Kill, Fault::Partition])
        );
    }
}
