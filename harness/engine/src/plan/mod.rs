//! The plan of a run: options, nodes and faults as data, stored before the run starts.

mod conflicts;
mod disk;
mod events;
mod fault_spec;
mod idle;
mod liveness;
mod nemesis;
mod omitted_ops;
mod power;
mod reduce;
mod revision;
mod rolling;
mod round_faults;
mod rounds;
mod scenario;
mod script;
mod targets;
mod traffic;
mod trust;
mod validate;
mod variation;

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use workloads::checks::RunChecks;
use workloads::fault::Fault;
use workloads::options::{Liveness, NemesisTarget, OutOfRangeError};
use workloads::random::Seed;
use workloads::scenario::{Layout, ScenarioError, TargetError};
use workloads::{Launcher, LoadError, RunOptions, Scenario, resolve_scenario};

pub use conflicts::Conflicts;
pub(crate) use conflicts::Turn;
pub use events::AwaitedEvent;
pub(crate) use idle::IdlePeriods;
pub use nemesis::{PlannedFault, Trigger, Until};
pub use omitted_ops::OmittedOps;
pub use rounds::Round;
use rounds::RoundKind;
pub use script::PlannedRequest;
pub use targets::{Aim, RareMessage};
pub use trust::Trust;

/// The plan of a run: its seed, options and fault schedule.
///
/// Operations are usually not listed. The j-th operation of a client is a function of the seed,
/// the client, j and the responses received.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The format of the run directory.
    pub schema: String,
    /// The version of Splitbrain that generated the plan.
    pub version: String,
    /// The program and its arguments. Empty if the run uses the commands of its scenario.
    pub bin: Vec<String>,
    /// The project directory of a scenario.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dir: Option<PathBuf>,
    /// The file from which `test` or `campaign` has read the scenario. A replay reads it again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scenario_file: Option<PathBuf>,
    /// The seed from which all random choices are derived.
    pub seed: Seed,
    /// Options of the run.
    pub options: RunOptions,
    /// The processes and the clients.
    pub layout: Layout,
    /// The rounds, if the option `rounds` has drawn them. Otherwise there is a single one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rounds: Vec<Round>,
    /// All faults, ordered by round and start time.
    pub faults: Vec<PlannedFault>,
    /// The requests of a shrunk run, if they replace those of the generator.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub script: Vec<PlannedRequest>,
    /// Operations that clients do not issue.
    #[serde(default, skip_serializing_if = "OmittedOps::is_empty")]
    pub omitted_ops: OmittedOps,
    /// Whether shrinking has removed operations, nodes or time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_reduced_load: bool,
    /// The number of a nearby schedule, which has the same faults and clients, or 0.
    pub variation: u32,
    /// The only thread switches that are forced in a shrunk run, as the length of each in
    /// nanoseconds by its ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switches: Option<BTreeMap<u64, u64>>,
    /// The refusals that the same programs have coped with in a baseline, so they excuse nothing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub harmless_refusals: Vec<String>,
    /// The trust in the programs. Every command that runs them again applies it.
    #[serde(default = "Trust::own")]
    pub trust: Trust,
    /// For a submission, absolute paths in the course. A replay shows it no editable install that
    /// contains one.
    #[serde(
        default,
        skip_serializing_if = "Vec::is_empty",
        rename = "private_paths"
    )]
    pub course_paths: Vec<PathBuf>,
    /// A keyed hash of all other fields, by which `replay` recognizes the user's own plans.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth_tag: Option<String>,
}

/// An error from generating or validating a plan.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum PlanError {
    /// A network fault was requested for a run with a single node.
    #[error(
        "`--nemesis {fault}` affects messages between nodes and needs at least 2 nodes, but this \
         run has {nodes}. Raise --node-count, or remove {fault}. To cut the link of a \
         scenario's own client, set phase = \"test\" in its [[process]]."
    )]
    TooFewNodes {
        /// The fault.
        fault: Fault,
        /// Number of nodes.
        nodes: usize,
    },

    /// A feature of virtual time was requested for a real-time run.
    #[error(
        "{feature} requires virtual time, but this run would use real time: {reason}. {remedy}, or \
         run `splitbrain doctor` to check for virtual time support."
    )]
    NeedsVirtualTime {
        /// The name of the feature.
        feature: &'static str,
        /// The way to run without it.
        remedy: &'static str,
        /// The reason why virtual time is not used.
        reason: String,
    },
    /// Faults were aimed at a target that this kind of run does not have.
    #[error(
        "--nemesis-target {0} does not apply to this run: `sender` needs nodes that use stdin and \
         stdout, and `client` needs an adapter or a test"
    )]
    UnsupportedTarget(NemesisTarget),
    /// `--liveness` was requested for a workload that cannot take a write in its final phase.
    #[error(
        "--liveness requires a linearizable workload, such as lin-kv or raft. `all` also works \
         with counters and sets, and `any` with every workload"
    )]
    LivenessWithoutLinearizability,
    /// A scenario whose nodes need their own addresses was to run in real time.
    #[error(
        "this scenario {cause}, so it requires virtual time, which gives each node its own \
         address. This run would use real time: {reason}. Run `splitbrain doctor` to check for \
         virtual time support."
    )]
    AddressesInRealTime {
        /// The feature that needs the addresses.
        cause: &'static str,
        /// The reason why virtual time is not used.
        reason: String,
    },
    /// The workload or the scenario cannot be loaded.
    #[error(transparent)]
    Load(#[from] LoadError),
    /// A scheduled fault has no target in this run.
    #[error(transparent)]
    Target(#[from] TargetError),
    /// The options conflict with the scenario.
    #[error(transparent)]
    Scenario(#[from] ScenarioError),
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
    pub fn generate(
        bin: Vec<String>,
        seed: Seed,
        mut options: RunOptions,
    ) -> Result<Self, PlanError> {
        options.nemesis = validate_options(&options)?.random_faults(&options);
        if resolve_scenario(&options)?.has_latency_of_maelstrom(&options) {
            options.latency = Some(0.0);
        }
        let scenario = resolve_scenario(&options)?;
        let round_count = options.rounds.filter(|_| scenario.has_rounds(&options));
        let layout = scenario.layout(&options)?;
        let conflicts = scenario.find_conflicts(&layout, &options);
        if let Some(conflict) = conflicts.into_iter().next() {
            return Err(conflict.into());
        }

        for &fault in &options.nemesis {
            layout.eligible_nodes(fault)?;
        }

        let mut plan = Self {
            schema: workloads::event::RUN_FORMAT.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            bin,
            dir: None,
            scenario_file: None,
            seed,
            options,
            layout,
            rounds: Vec::new(),
            faults: Vec::new(),
            script: Vec::new(),
            omitted_ops: OmittedOps::default(),
            has_reduced_load: false,
            variation: 0,
            switches: None,
            harmless_refusals: Vec::new(),
            trust: Trust::Own,
            course_paths: Vec::new(),
            auth_tag: None,
        };
        plan.faults = plan.scheduled_faults(resolve_scenario(&plan.options)?)?;

        let mut random_faults = match round_count {
            Some(count) => {
                let workload = &resolve_scenario(&plan.options)?.workload;
                let kind = RoundKind::of(workload);
                plan.rounds = plan.draw_rounds(count, kind);
                plan.draw_round_faults(kind)
            }
            None => plan.random_schedule(),
        };
        plan.aim_faults(&mut random_faults)?;
        plan.overlap_tests(&mut random_faults);
        plan.faults.extend(random_faults);

        if let Some(number) = plan.options.power_at_sync {
            plan.faults
                .push(power::crash_point(number, plan.target_ids()));
        }
        plan.faults.extend(plan.liveness_faults());
        plan.split_rolling_faults();
        plan.sort_faults();
        Ok(plan)
    }

    /// Orders the faults by round and start time. Faults that start together keep their order.
    fn sort_faults(&mut self) {
        self.faults
            .sort_by_key(|fault| (fault.round, fault.begin_ns));
    }

    /// Creates the checks for a run of this plan.
    #[must_use]
    pub fn create_checks<'a>(
        &self,
        scenario: &'a Scenario,
        launcher: &'a dyn Launcher,
    ) -> RunChecks<'a> {
        let mut checks = RunChecks::with_launcher(scenario, &self.options, &self.layout, launcher);
        if self.has_reduced_load {
            checks.on_reduced_load();
        } else {
            checks.expect_ops(self.planned_ops(), self.layout.clients.len());
        }
        checks
    }

    /// Returns whether the scenario names programs of its own.
    pub fn has_commands(&self) -> bool {
        resolve_scenario(&self.options)
            .is_ok_and(|scenario| scenario.commands(false).next().is_some())
    }

    /// Returns whether `bin` is the only part of the plan that can select code, files, variables or
    /// access. That holds only for a built-in workload whose nodes use stdin and stdout.
    pub fn selects_only_bin(&self) -> bool {
        // There is no `..`, so that a new field does not compile without a decision.
        let Self {
            dir,
            scenario_file,
            options,
            layout,
            bin: _,
            // These only schedule messages and faults.
            seed: _,
            rounds: _,
            faults: _,
            script: _,
            omitted_ops: _,
            has_reduced_load: _,
            variation: _,
            switches: _,
            // These only restrict.
            trust: _,
            course_paths: _,
            // These are only compared.
            harmless_refusals: _,
            schema: _,
            version: _,
            auth_tag: _,
        } = self;
        options.workload_text.is_none()
            && dir.is_none()
            && scenario_file.is_none()
            && !layout.has_network
    }

    /// Returns the IDs of the hosts that random faults apply to. These are the nodes, or else the
    /// first foreground process.
    fn target_ids(&self) -> &[String] {
        &self.layout.ids[..self.options.node_count]
    }

    /// Returns the hosts whose links random faults apply to: the nodes and the tests.
    fn linked_hosts(&self) -> Vec<usize> {
        self.layout
            .hosts()
            .filter(|&host| host < self.options.node_count || self.layout.is_test(host))
            .collect()
    }
}

/// Validates `options`, and returns their scenario.
fn validate_options(options: &RunOptions) -> Result<&Scenario, PlanError> {
    options.validate()?;
    let scenario = resolve_scenario(options)?;
    let workload = &scenario.workload;
    let can_converge =
        options.liveness == Some(Liveness::All) && workload.converges_without_reads();
    if options.needs_write_on_each_node()
        && workload.linearizable_guarantee().is_none()
        && !can_converge
    {
        return Err(PlanError::LivenessWithoutLinearizability);
    }

    let nodes = options.node_count;
    let network_fault = options.nemesis.iter().find(|fault| !fault.targets_nodes());
    if let Some(&fault) = network_fault
        && !scenario.has_faulty_links(nodes)
    {
        return Err(PlanError::TooFewNodes { fault, nodes });
    }
    Ok(scenario)
}

/// Returns the faults that need no scenario file.
#[cfg(test)]
fn workload_faults() -> Vec<Fault> {
    let mut faults = Fault::ALL.to_vec();
    faults.retain(|fault| !matches!(fault, Fault::Upgrade | Fault::Command));
    faults
}

/// Returns the default options, with a workload.
#[cfg(test)]
pub(crate) fn echo_options() -> RunOptions {
    RunOptions {
        workload: "echo".to_owned(),
        ..RunOptions::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(node_count: usize, nemesis: &[Fault]) -> RunOptions {
        RunOptions {
            node_count,
            nemesis: nemesis.to_vec(),
            ..echo_options()
        }
    }

    fn generate(options: RunOptions) -> Result<Plan, PlanError> {
        Plan::generate(vec!["./node".to_owned()], Seed(1), options)
    }

    #[test]
    fn plan_is_determined_by_seed() {
        let nemesis = [Fault::Partition, Fault::Kill, Fault::Loss];
        let plan = generate(options(5, &nemesis)).expect("a plan");
        assert_eq!(plan, generate(options(5, &nemesis)).expect("a plan"));

        let other_plan = Plan::generate(plan.bin, Seed(2), plan.options).expect("a plan");
        assert_ne!(plan.faults, other_plan.faults);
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
        let in_real_time = |fault| {
            let plan = generate(options(1, &[fault])).expect("a plan");
            let scenario = resolve_scenario(&plan.options).expect("a scenario");
            plan.validate_for_real_time(scenario, "ptrace is denied")
        };
        let result = in_real_time(Fault::Skew);
        let text = result.expect_err("real time").to_string();
        insta::assert_snapshot!(
            text,
            @"`--nemesis skew` requires virtual time, but this run would use real time: ptrace is \
              denied. Remove skew, or run `splitbrain doctor` to check for virtual time support."
        );
        assert!(in_real_time(Fault::Kill).is_ok());
    }
}
