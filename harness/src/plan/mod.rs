//! The plan of a run: options, nodes and faults as data, stored before the run starts.

mod check;
mod left_out;
mod names;
mod nemesis;
mod partition;
mod reduce;
mod skew;

use serde::{Deserialize, Serialize};
use workloads::RunOptions;
use workloads::options::{Fault, OutOfRange};
use workloads::random::Seed;

pub use left_out::LeftOut;
pub use nemesis::{FaultAction, LinkEffect, PlannedFault};
pub use skew::ClockChange;

/// The plan of a run. Operations are not listed: the j-th operation of a client is a function of
/// the seed, the client and j (and of responses received).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// Format and version of this document.
    pub schema: String,
    /// The version of Splitbrain that drew the plan.
    pub version: String,
    /// The program and its arguments.
    pub bin: Vec<String>,
    /// The seed.
    pub seed: Seed,
    /// Options of the run.
    pub options: RunOptions,
    /// Ids of the nodes.
    pub node_ids: Vec<String>,
    /// All faults, ordered by beginning.
    pub faults: Vec<PlannedFault>,
    /// Operations that clients do not issue.
    #[serde(default, skip_serializing_if = "LeftOut::is_empty")]
    pub left_out: LeftOut,
}

/// Why there is no valid plan.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum PlanError {
    /// A fault between nodes in a run with a single node.
    #[error(
        "`--nemesis {fault}` affects messages between nodes and needs at least 2 nodes, but this \
         run has {nodes}. Raise --node-count, or remove {fault}."
    )]
    Alone {
        /// The fault.
        fault: Fault,
        /// Number of nodes.
        nodes: usize,
    },
    /// Clock skew in a run in real time.
    #[error(
        "`--nemesis skew` requires virtual time, but this run would use real time: {why}. Remove \
         skew, or run `splitbrain doctor` to check for virtual time support."
    )]
    SkewInRealTime {
        /// Why the run is not in virtual time.
        why: String,
    },
    /// An option out of range.
    #[error(transparent)]
    OutOfRange(#[from] OutOfRange),
    /// A plan that contradicts itself, for instance after it was edited.
    #[error("{0}")]
    Impossible(String),
}

impl Plan {
    /// Draws the plan of a run.
    ///
    /// # Errors
    /// If the options contradict each other or request a fault without effect.
    pub fn draw(bin: Vec<String>, seed: Seed, options: RunOptions) -> Result<Self, PlanError> {
        validate(&options)?;
        let node_ids = options.node_ids();
        let faults = nemesis::schedule(seed, &options);
        Ok(Self {
            schema: check::SCHEMA.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            bin,
            seed,
            options,
            node_ids,
            faults,
            left_out: LeftOut::default(),
        })
    }

    /// How threads are scheduled in virtual time.
    #[must_use]
    pub fn schedule(&self) -> vtime::Schedule {
        match self.options.explore {
            None => vtime::Schedule::Fair,
            Some(yield_one_in) => vtime::Schedule::Explore {
                seed: self.seed.stream("schedule").bits(),
                yield_one_in,
            },
        }
    }
}

/// Rejects options that need virtual time; `why` is the reason why the run is in real time.
///
/// # Errors
/// If the nemesis skews clocks.
pub(crate) fn refuse_what_needs_virtual_time(
    options: &RunOptions,
    why: &str,
) -> Result<(), PlanError> {
    if options.nemesis.contains(&Fault::Skew) {
        let why = why.to_owned();
        return Err(PlanError::SkewInRealTime { why });
    }
    Ok(())
}

fn validate(options: &RunOptions) -> Result<(), PlanError> {
    options.check()?;
    for &fault in &options.nemesis {
        match fault {
            Fault::Kill | Fault::Pause | Fault::Skew => {}
            _ if options.node_count < 2 => {
                return Err(PlanError::Alone {
                    fault,
                    nodes: options.node_count,
                });
            }
            _ => {}
        }
    }
    Ok(())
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

    fn draw(options: RunOptions) -> Result<Plan, PlanError> {
        Plan::draw(vec!["./node".to_owned()], Seed(1), options)
    }

    #[test]
    fn the_same_seed_draws_the_same_plan_and_another_seed_another() {
        let all = [Fault::Partition, Fault::Kill, Fault::Loss];
        let one = draw(options(5, &all)).expect("a plan");
        assert_eq!(one, draw(options(5, &all)).expect("a plan"));
        let other = Plan::draw(one.bin.clone(), Seed(2), one.options.clone()).expect("a plan");
        assert_ne!(one.faults, other.faults);
    }

    #[test]
    fn a_plan_survives_its_file() {
        let plan =
            draw(options(5, &[Fault::Partition, Fault::Delay, Fault::Skew])).expect("a plan");
        let text = serde_json::to_string(&plan).expect("JSON");
        assert_eq!(serde_json::from_str::<Plan>(&text).expect("a plan"), plan);
    }

    #[test]
    fn a_fault_that_would_do_nothing_is_refused() {
        let error = draw(options(1, &[Fault::Partition])).expect_err("nobody to separate");
        assert_eq!(
            error,
            PlanError::Alone {
                fault: Fault::Partition,
                nodes: 1
            }
        );
        assert!(draw(options(1, &[Fault::Kill])).is_ok());
    }

    #[test]
    fn skew_is_refused_where_clocks_are_the_machines() {
        let skew = options(1, &[Fault::Skew]);
        assert!(draw(skew.clone()).is_ok());
        let refused = refuse_what_needs_virtual_time(&skew, "ptrace is denied");
        let text = refused.expect_err("real time").to_string();
        assert!(
            text.contains("real time: ptrace is denied. Remove skew"),
            "{text}"
        );
        assert!(refuse_what_needs_virtual_time(&options(1, &[Fault::Kill]), "").is_ok());
    }
}
