//! The plan of a run: options, nodes and faults as data, stored before the run starts.

mod deployment;
mod fault_spec;
mod fork;
mod liveness;
mod nemesis;
mod omitted_ops;
mod partition;
mod power;
mod processes;
mod reduce;
mod scenario;
mod skew;
mod targets;
mod validate;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use workloads::options::{Fault, NemesisTarget, OutOfRangeError};
use workloads::random::Seed;
use workloads::{RunOptions, Workload, resolve_workload};

pub use fork::Fork;
pub use nemesis::{FaultAction, LinkEffect, PlannedFault, Trigger, Until};
pub use omitted_ops::OmittedOps;
pub use processes::{ClientSpec, PROBE_NAME, ProcessSpec, Role, ipv4_address, ipv6_address};
pub use skew::ClockSkew;
pub use targets::{Aim, RareMessage};

/// The plan of a run: its seed, options and fault schedule.
///
/// Operations are not listed. The j-th operation of a client is a function of the seed, the client,
/// j and the responses received.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The format of the run directory.
    pub schema: String,
    /// The version of Splitbrain that generated the plan.
    pub version: String,
    /// The program and its arguments. Empty for a cluster that runs the commands of its scenario.
    pub bin: Vec<String>,
    /// The directory of a cluster's programs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// The seed from which all random choices are derived.
    pub seed: Seed,
    /// Options of the run.
    pub options: RunOptions,
    /// Ids of the nodes.
    pub node_ids: Vec<String>,
    /// The process of each node of a cluster. Empty if all nodes use stdin and stdout.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub processes: Vec<ProcessSpec>,
    /// The HTTP clients of a cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clients: Vec<ClientSpec>,
    /// All faults, ordered by start time.
    pub faults: Vec<PlannedFault>,
    /// Operations that clients do not issue.
    #[serde(default, skip_serializing_if = "OmittedOps::is_empty")]
    pub omitted_ops: OmittedOps,
    /// The point at which the run switches to another seed, in a continuation of `blame`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fork: Option<Fork>,
}

/// An error from generating or validating a plan.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum PlanError {
    /// A network fault was requested for a run with a single node.
    #[error(
        "`--nemesis {fault}` affects messages between nodes and needs at least 2 nodes, but this \
         run has {nodes}. Raise --node-count, or remove {fault}."
    )]
    TooFewNodes {
        /// The fault.
        fault: Fault,
        /// Number of nodes.
        nodes: usize,
    },
    /// Clock skew was requested for a real-time run.
    #[error(
        "`--nemesis skew` requires virtual time, but this run would use real time: {reason}. Remove \
         skew, or run `splitbrain doctor` to check for virtual time support."
    )]
    SkewInRealTime {
        /// The reason why virtual time is not used.
        reason: String,
    },
    /// Faults were aimed at a target that this kind of run does not have.
    #[error(
        "--nemesis-target {0} does not apply to this run: `sender` needs nodes that use stdin and \
     stdout, `client` needs a server scenario, and `leader` needs either"
    )]
    UnsupportedTarget(NemesisTarget),
    /// `--liveness` was requested for a workload that cannot take a write in its final phase.
    #[error("--liveness requires a linearizable workload, such as lin-kv or raft")]
    LivenessWithoutLinearizability,
    /// A server scenario was to run in real time.
    #[error(
        "a server scenario requires virtual time, which gives each node its own address, but this \
         run would use real time: {reason}. Run `splitbrain doctor` to check for virtual time \
         support."
    )]
    ServersInRealTime {
        /// The reason why virtual time is not used.
        reason: String,
    },
    /// Power loss was requested for a real-time run.
    #[error(
        "Power loss requires virtual time, but this run would use real time: {reason}. Use \
         `--nemesis kill` instead, or run `splitbrain doctor` to check for virtual time support."
    )]
    PowerInRealTime {
        /// The reason why virtual time is not used.
        reason: String,
    },
    /// An option is out of range.
    #[error(transparent)]
    OutOfRange(#[from] OutOfRangeError),
    /// The plan is inconsistent, for example because it was edited by hand.
    #[error("{0}")]
    Invalid(String),
}

impl Plan {
    /// Generates the plan of a run deterministically from `seed`.
    ///
    /// # Errors
    ///
    /// Fails if the options are invalid, or request a network fault for a single node.
    pub fn generate(bin: Vec<String>, seed: Seed, options: RunOptions) -> Result<Self, PlanError> {
        validate_options(&options)?;
        let scenario = resolve_workload(&options).ok().and_then(|it| it.scenario);
        let mut plan = Self {
            schema: results::run_dir::FORMAT.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            bin,
            dir: None,
            seed,
            node_ids: options.node_ids(),
            options,
            processes: Vec::new(),
            clients: Vec::new(),
            faults: Vec::new(),
            omitted_ops: OmittedOps::default(),
            fork: None,
        };
        if let Some(scenario) = scenario {
            plan.set_processes(scenario)?;
            plan.faults = scenario
                .faults
                .iter()
                .filter_map(|it| plan.compile_fault(it))
                .collect();
        }
        let targets = &plan.node_ids[..plan.options.node_count];
        let mut drawn = nemesis::generate_schedule(seed, &plan.options, targets);
        plan.aim_faults(&mut drawn)?;
        if let Some(deployment) = scenario.and_then(|it| it.deployment.as_ref()) {
            drawn.extend(plan.timed_faults(deployment)?);
        }
        drawn.extend(
            plan.options
                .power_at_sync
                .map(|number| power::crash_point(number, targets)),
        );
        drawn.extend(plan.liveness_faults());
        plan.faults.append(&mut drawn);
        plan.faults.sort_by_key(|fault| fault.begin_ns);
        Ok(plan)
    }

    /// Returns the thread scheduling policy for virtual time.
    #[must_use]
    pub fn thread_schedule(&self) -> vtime::SchedulingPolicy {
        match self.options.explore {
            None => vtime::SchedulingPolicy::Fair,
            Some(yield_one_in) => vtime::SchedulingPolicy::Explore {
                seed: self.seed.stream("schedule").next_u64(),
                yield_one_in,
            },
        }
    }
}

/// Checks that `options` can be used in real time. The error quotes `reason`, which explains why
/// virtual time is not used.
///
/// # Errors
///
/// Fails if the nemesis includes clock skew or power loss.
pub(crate) fn validate_for_real_time(options: &RunOptions, reason: &str) -> Result<(), PlanError> {
    if options.nemesis.contains(&Fault::Skew) {
        let reason = reason.to_owned();
        return Err(PlanError::SkewInRealTime { reason });
    }
    if options.nemesis.contains(&Fault::Power) || options.power_at_sync.is_some() {
        let reason = reason.to_owned();
        return Err(PlanError::PowerInRealTime { reason });
    }
    Ok(())
}

fn validate_options(options: &RunOptions) -> Result<(), PlanError> {
    options.validate()?;
    let is_linearizable = |it: &Workload| it.linearizable_guarantee().is_some();
    if options.liveness.is_some() && !resolve_workload(options).is_ok_and(is_linearizable) {
        return Err(PlanError::LivenessWithoutLinearizability);
    }
    let mut faults = options.nemesis.iter();
    faults.try_for_each(|fault| validate_fault(*fault, options.node_count))
}

/// Checks that a fault can be injected into a cluster of this size.
fn validate_fault(fault: Fault, nodes: usize) -> Result<(), PlanError> {
    match fault {
        _ if fault.targets_nodes() => Ok(()),
        _ if nodes < 2 => Err(PlanError::TooFewNodes { fault, nodes }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(node_count: usize, nemesis: &[Fault]) -> RunOptions {
        RunOptions {
            node_count,
            nemesis: nemesis.to_vec(),
            ..RunOptions::default()
        }
    }

    fn generate(options: RunOptions) -> Result<Plan, PlanError> {
        Plan::generate(vec!["./node".to_owned()], Seed(1), options)
    }

    #[test]
    fn plan_is_determined_by_seed() {
        let all = [Fault::Partition, Fault::Kill, Fault::Loss];
        let one = generate(options(5, &all)).expect("a plan");
        assert_eq!(one, generate(options(5, &all)).expect("a plan"));
        let other = Plan::generate(one.bin.clone(), Seed(2), one.options.clone()).expect("a plan");
        assert_ne!(one.faults, other.faults);
    }

    #[test]
    fn plan_round_trips_through_json() {
        let plan =
            generate(options(5, &[Fault::Partition, Fault::Delay, Fault::Skew])).expect("a plan");
        let text = serde_json::to_string(&plan).expect("JSON");
        assert_eq!(serde_json::from_str::<Plan>(&text).expect("a plan"), plan);
    }

    #[test]
    fn rejects_network_fault_with_single_node() {
        let error = generate(options(1, &[Fault::Partition])).expect_err("one node has no links");
        assert_eq!(
            error,
            PlanError::TooFewNodes {
                fault: Fault::Partition,
                nodes: 1
            }
        );
        assert!(generate(options(1, &[Fault::Kill])).is_ok());
    }

    #[test]
    fn rejects_skew_in_real_time() {
        let skew = options(1, &[Fault::Skew]);
        assert!(generate(skew.clone()).is_ok());
        let result = validate_for_real_time(&skew, "ptrace is denied");
        let text = result.expect_err("real time").to_string();
        insta::assert_snapshot!(
            text,
            @"`--nemesis skew` requires virtual time, but this run would use real time: ptrace is \
              denied. Remove skew, or run `splitbrain doctor` to check for virtual time support."
        );
        assert!(validate_for_real_time(&options(1, &[Fault::Kill]), "").is_ok());
    }
}
