//! What a workload is: the messages of clients, and what judges the answers.

use std::collections::BTreeMap;

use checker::recorded::Values;
use checker::run::Operation;
use checker::{Guarantee, Level, Settings};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use crate::generator::{Generator, NewGenerator, Setup};
use crate::monitor::NewMonitor;
use crate::operations::{Clients, Operations, Required, Rpc};
use crate::options::{Fault, RunOptions, unknown};
use crate::rules::Rule;
use crate::toml_file::number;
use crate::variant::VariantTables;

/// A workload, as data: what its file says, and what follows from that.
#[derive(Debug, Clone)]
pub struct Workload {
    /// Its name on the command line, or that of its file without the ending.
    pub name: &'static str,
    /// One line for lists.
    pub title: &'static str,
    /// What the node has to do.
    pub doc: &'static str,
    /// Its file.
    pub text: &'static str,
    /// The options of its runs, unless flags say otherwise.
    pub options: RunOptions,
    /// Its own checks; `protocol`, `crash` and `progress` come on top.
    pub checks: Vec<CheckDef>,
    /// The bugs that its reference program can have.
    pub bugs: Vec<Bug>,
    /// The promises that a program must keep, in the order of the file.
    pub requirements: Vec<Requirement>,
    /// The exceptions and delays for `check-suite`. A file that extends it does not inherit them.
    pub variants: VariantTables,
    /// The requests that nodes must complete.
    pub availability: AvailabilityRule,
    /// The built-in workload whose messages it uses: the one that it extends, or itself.
    pub(crate) base: Option<&'static str>,
    pub(crate) operations: &'static Operations,
    /// Clients that remember a protocol of their own; `operations` are only examples then.
    pub(crate) clients: Option<NewGenerator>,
}

impl Workload {
    /// The clients of a run.
    #[must_use]
    pub fn generator(&self, setup: &Setup<'_>) -> Box<dyn Generator> {
        match self.clients {
            Some(own) => own(setup),
            None => Box::new(Clients::new(self.operations, setup)),
        }
    }

    /// The messages between clients and nodes, by example.
    #[must_use]
    pub fn rpcs(&self) -> Vec<Rpc> {
        self.operations.examples()
    }

    /// The functions of which at least one operation must be acknowledged.
    #[must_use]
    pub fn required(&self) -> Vec<Required> {
        self.operations.required()
    }

    /// Returns the types of the read-only requests, or of the updates, in the order of the file.
    #[must_use]
    pub fn request_types(&self, is_read_only: bool) -> Vec<&'static str> {
        self.operations.request_types(is_read_only)
    }

    /// Returns the names of the clients that play nodes.
    #[must_use]
    pub fn players(&self) -> &[String] {
        &self.operations.players
    }

    /// Whether its `init` has further fields.
    #[must_use]
    pub fn has_own_init(&self) -> bool {
        self.operations.init.is_some()
    }

    /// Whether its programs speak HTTP, and so run as a cluster.
    #[must_use]
    pub fn is_http(&self) -> bool {
        self.operations.ops.iter().any(|op| op.exchange.is_http())
    }

    /// Whether its operations are transactions.
    #[must_use]
    pub fn is_transactional(&self) -> bool {
        let mut models = self.operations.models().into_iter();
        models.any(checker::ModelKind::is_transactional)
    }

    /// Its first guarantee of linearizability.
    #[must_use]
    pub fn linearizable(&self) -> Option<&Guaranteed> {
        self.checks.iter().find_map(|check| match &check.judge {
            Judge::Guarantee(own) if own.guarantee.level == Level::Linearizable => Some(own),
            _ => None,
        })
    }

    /// Whether it promises that a counter or a set converges as time passes, without being read.
    #[must_use]
    pub fn converges_by_itself(&self) -> bool {
        self.checks.iter().any(|check| match &check.judge {
            Judge::Guarantee(Guaranteed { guarantee, .. }) => {
                guarantee.level == Level::Eventual && !guarantee.model.has_levels()
            }
            _ => false,
        })
    }

    /// Returns the names of the checks that `--without` can skip.
    pub fn optional_checks(&self) -> impl Iterator<Item = &'static str> + Clone {
        let own = self.checks.iter().map(|check| check.name);
        own.chain(["progress", "availability", "side-channel"])
    }

    /// Whether these are checks that `--without` can skip.
    ///
    /// # Errors
    /// A sentence about the first that is none, with the nearest ones.
    pub fn has_checks(&self, names: &[String]) -> Result<(), String> {
        let known = || self.optional_checks();
        let stranger = names
            .iter()
            .find(|name| !known().any(|check| check == *name));
        stranger.map_or(Ok(()), |name| Err(unknown("check", name, known())))
    }
}

/// A promise that a program must keep.
#[derive(Debug, Clone)]
pub struct Requirement {
    /// The `NAME` of its `[requirement.NAME]` table.
    pub name: &'static str,
    /// The promise, as a sentence for students.
    pub text: &'static str,
    /// The name of the check that enforces it.
    pub check: &'static str,
    /// A bug that breaks this requirement and no other. An inherited requirement keeps the bug of
    /// the extended workload.
    pub bug: Option<Bug>,
}

/// The error code of a transaction that was aborted because of a conflict.
pub(crate) const TXN_CONFLICT: i64 = 30;

/// The requests that nodes must complete, as set by `[availability]` in a workload file.
#[derive(Debug, Clone, PartialEq)]
pub struct AvailabilityRule {
    /// The share of the requests of each kind that a node must complete, from 0 (off) to 1.
    pub threshold: f64,
    /// Whether running nodes must also complete requests during faults.
    pub under_faults: bool,
    /// By function in the history: the error codes that are legitimate refusals.
    pub(crate) refusals: BTreeMap<&'static str, Vec<i64>>,
}

impl AvailabilityRule {
    /// Whether an operation succeeded or was legitimately refused.
    pub(crate) fn is_completed(&self, op: &Operation) -> bool {
        let Some(error) = &op.completion.error else {
            return true;
        };
        let codes = self.refusals.get(op.invocation.f.as_str());
        match error.name.as_str() {
            // A `fail` pattern of the file, a stale put, or a lease that was granted too late.
            "refused" | "rejected" | "expired" => op.is_fail(),
            _ => codes
                .zip(error.code)
                .is_some_and(|(codes, code)| codes.contains(&code)),
        }
    }
}

/// One check of a workload.
#[derive(Debug, Clone)]
pub struct CheckDef {
    /// Its name in verdicts.
    pub name: &'static str,
    /// What it demands.
    pub doc: &'static str,
    pub(crate) judge: Judge,
}

impl CheckDef {
    /// The patterns of the messages that it is about, if it is a rule.
    #[must_use]
    pub fn messages(&self) -> Vec<String> {
        match self.judge {
            Judge::Rule(rule) => rule.messages_with_roles(),
            _ => Vec::new(),
        }
    }
}

/// What decides a check.
#[derive(Debug, Clone)]
pub(crate) enum Judge {
    /// The history alone, as in `splitbrain check`.
    Guarantee(Guaranteed),
    /// A fold over all events, in Rust.
    Monitor(NewMonitor),
    /// A fold over messages, in the file.
    Rule(&'static Rule),
}

/// A guarantee, and the objects that it is about.
#[derive(Debug, Clone)]
pub struct Guaranteed {
    /// The model and the level.
    pub guarantee: Guarantee,
    /// By function in the history: that of the model. Other operations are left out.
    pub functions: Vec<(&'static str, &'static str)>,
    /// The initial value of a register.
    pub(crate) initial: Value,
    /// The number of permits of a semaphore.
    pub(crate) permits: u32,
}

impl Guaranteed {
    /// The settings of the checker for a history with these values.
    pub fn settings(&self, values: &mut Values) -> Settings {
        Settings {
            initial: values.number(&self.initial),
            permits: self.permits,
            ..Settings::default()
        }
    }
}

/// A bug that `--bug NAME` injects into the reference node.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct Bug {
    /// The name of the workload, and of its reference node.
    #[serde(skip)]
    pub node: &'static str,
    /// Its own name.
    #[serde(skip)]
    pub name: &'static str,
    /// A one-sentence description of the bug.
    #[serde(default)]
    pub doc: String,
    /// The check that must fail with this bug.
    pub fails: Option<String>,
    /// The anomaly types that can expose the bug.
    #[serde(default)]
    pub anomalies: Vec<String>,
    /// The faults that must all be enabled to expose the bug.
    #[serde(default)]
    pub nemesis: Vec<Fault>,
    /// The minimum number of nodes needed to expose the bug.
    #[serde(default = "number::<1, usize>")]
    pub node_count: usize,
}
