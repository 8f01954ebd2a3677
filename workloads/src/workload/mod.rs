//! The definition of a workload: the requests that clients send and the checks on the responses.

mod check;
pub mod scenario;
pub(crate) mod variant;

use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;

use checker::history::{ErrorName, Operation};
use checker::{Guarantee, Level};
use protocol::error_code::KEY_DOES_NOT_EXIST;
use schemars::JsonSchema;
use serde::Deserialize;

use crate::client::generator::{Generator, GeneratorFactory, RunSetup};
use crate::client::operations::{Operations, RequiredOp, RpcExample, TemplateGenerator};
use crate::fault::Fault;
use crate::options::{RunOptions, UnknownNameError};
use crate::syntax::pattern::VarName;
use crate::syntax::toml_file::number;
pub(crate) use check::CheckKind;
pub use check::{CheckDef, CustomModelSpec, GuaranteeSpec};
use variant::VariantTables;

/// A function that resolves a workload by name or path. Its error lists the known workloads or
/// describes the problems in the file.
pub type WorkloadResolver<'a> = &'a dyn Fn(&str) -> Result<Arc<Workload>, Box<dyn Error>>;

/// The names of the checks that are available for every workload.
pub(crate) const COMMON_CHECKS: [&str; 8] = [
    "protocol",
    "crash",
    "progress",
    "side-channel",
    "availability",
    "limits",
    "coverage",
    "simulation",
];

/// The names of Maelstrom's workloads.
const MAELSTROM_WORKLOADS: [&str; 10] = [
    "broadcast",
    "echo",
    "g-counter",
    "g-set",
    "kafka",
    "lin-kv",
    "pn-counter",
    "txn-list-append",
    "txn-rw-register",
    "unique-ids",
];

/// A workload, as parsed from its file.
#[derive(Debug, Clone)]
pub struct Workload {
    /// The name used on the command line. For a workload file, it is the file name without the
    /// extension.
    pub name: String,
    /// A one-line description, shown in listings.
    pub title: String,
    /// The specification that a node must implement.
    pub doc: String,
    /// The TOML source of the workload.
    pub text: String,
    /// The default run options, which flags can override.
    pub options: RunOptions,
    /// The workload's own checks. Every run also has the `protocol`, `crash` and `progress` checks.
    pub checks: Vec<CheckDef>,
    /// The bugs that can be injected into its reference node.
    pub bugs: Vec<Bug>,
    /// The requirements that a program must meet, in file order.
    pub requirements: Vec<Requirement>,
    /// The `[variant.NAME]` tables, which adjust the expectations of `splitbrain check-suite` for
    /// variants of the reference program. A file that extends this workload does not inherit them.
    pub variants: VariantTables,
    /// The requests that nodes must complete.
    pub availability: AvailabilityRule,
    /// The faults that a correct program must survive. Rounds and campaigns draw from them.
    pub faults: Vec<Fault>,
    /// Whether its file lists `faults`.
    pub(crate) lists_faults: bool,
    /// The numbers of nodes with which a correct program must work, if the file states them.
    pub node_counts: Option<Vec<usize>>,
    /// The built-in workload whose messages this one uses: the one that it extends, or itself.
    pub(crate) base: Option<&'static str>,
    pub(crate) operations: Arc<Operations>,
    /// The constructor of a custom, stateful generator. If it is set, `operations` only provides
    /// examples.
    pub(crate) custom_generator: Option<GeneratorFactory>,
}

impl Workload {
    /// Returns the workload of a scenario that has none. It has no operations and no checks.
    pub(crate) fn without_operations() -> Self {
        Self {
            name: String::new(),
            title: String::new(),
            doc: String::new(),
            text: String::new(),
            options: RunOptions::default(),
            checks: Vec::new(),
            bugs: Vec::new(),
            requirements: Vec::new(),
            variants: VariantTables::new(),
            availability: AvailabilityRule::default(),
            faults: Fault::defaults(),
            lists_faults: false,
            node_counts: None,
            base: None,
            operations: Arc::default(),
            custom_generator: None,
        }
    }

    /// Creates the operation generator for a run.
    #[must_use]
    pub fn generator(&self, setup: &RunSetup<'_>) -> Box<dyn Generator + '_> {
        match self.custom_generator {
            Some(factory) => (factory.create)(setup),
            None => Box::new(TemplateGenerator::new(
                &self.operations,
                self.rule_groups(),
                self.requires_convergence(),
                setup,
            )),
        }
    }

    /// Returns the variables by which each rule groups its messages.
    pub(crate) fn rule_groups(&self) -> Vec<&[VarName]> {
        let groups = self.checks.iter().filter_map(|check| match &check.kind {
            CheckKind::Rule(rule) => Some(&rule.per[..]),
            _ => None,
        });
        groups.collect()
    }

    /// Returns whether the contents of the requests depend on the option `key`.
    pub(crate) fn generator_reads(&self, key: &str) -> bool {
        if let Some(factory) = self.custom_generator {
            return factory.options.contains(&key);
        }
        match key {
            "key_count" => self.operations.draws_keys(),
            "topology" => self.operations.sends_topology(),
            _ => false,
        }
    }

    /// Returns examples of the requests and responses between clients and nodes.
    #[must_use]
    pub fn rpcs(&self) -> Vec<RpcExample> {
        self.operations.examples()
    }

    /// Returns the functions for which at least one operation must be acknowledged.
    #[must_use]
    pub fn required_functions(&self) -> Vec<RequiredOp> {
        self.operations.required_ops()
    }

    /// Returns the message types of the read-only requests if `is_read_only` is set, and of the
    /// updates otherwise, in file order.
    #[must_use]
    pub fn request_types(&self, is_read_only: bool) -> Vec<&str> {
        self.operations.request_types(is_read_only)
    }

    /// Returns the names of the clients that act as nodes.
    #[must_use]
    pub fn simulated_nodes(&self) -> &[String] {
        &self.operations.peer_clients
    }

    /// Returns whether the workload adds fields to the `init` message.
    #[must_use]
    pub fn has_custom_init(&self) -> bool {
        self.operations.init.is_some()
    }

    /// Returns whether the rules state [`Self::faults`]. Otherwise those are only a default.
    pub(crate) fn states_faults(&self) -> bool {
        self.lists_faults || self.base.is_some()
    }

    /// Returns whether a run ends with reads.
    pub(crate) fn has_final_reads(&self) -> bool {
        self.custom_generator.is_some() || self.operations.has_final_ops()
    }

    /// Returns whether a client can choose freely between read-only operations and updates.
    pub(crate) fn has_adjustable_reads(&self) -> bool {
        self.custom_generator.is_none() && self.operations.has_independent_reads_and_updates()
    }

    /// Returns whether a node needs `init` fields or setup requests before its first operation.
    pub(crate) fn needs_initialization(&self) -> bool {
        self.has_custom_init() || !self.operations.setup.is_empty()
    }

    /// Returns whether the requests are written as HTTP requests, rather than as messages.
    #[must_use]
    pub fn is_http(&self) -> bool {
        self.operations.ops.iter().any(|op| op.exchange.is_http())
    }

    /// Returns whether the operations are transactions.
    #[must_use]
    pub fn is_transactional(&self) -> bool {
        self.operations
            .models()
            .into_iter()
            .any(checker::ModelKind::is_transactional)
    }

    /// Returns the first guarantee whose level is linearizable.
    #[must_use]
    pub fn linearizable_guarantee(&self) -> Option<&GuaranteeSpec> {
        self.checks.iter().find_map(|check| match &check.kind {
            CheckKind::Guarantee(spec) if spec.guarantee.level == Level::Linearizable => Some(spec),
            _ => None,
        })
    }

    /// Returns whether one of the workload's models can be checked against `level`.
    pub(crate) fn supports_level(&self, level: Level) -> bool {
        self.checks.iter().any(|check| match &check.kind {
            CheckKind::Guarantee(spec) => {
                Guarantee::supported_levels(spec.guarantee.model).contains(&level)
            }
            CheckKind::CustomModel(_) => level == Level::Linearizable,
            _ => false,
        })
    }

    /// Returns whether this is one of Maelstrom's workloads, or extends one.
    #[must_use]
    pub fn is_from_maelstrom(&self) -> bool {
        self.base
            .is_some_and(|base| MAELSTROM_WORKLOADS.contains(&base))
    }

    /// Returns a field that Maelstrom does not allow in the successful response `body`. Its schemas
    /// are closed, unlike the patterns of a workload.
    #[must_use]
    pub fn find_extra_field<'b>(&self, body: &'b protocol::Body) -> Option<&'b str> {
        if !self.is_from_maelstrom() {
            return None;
        }
        let kind = body.get("type")?.as_str();
        let ops = self.operations.ops.iter().map(|op| &op.exchange);
        let responses = ops
            .chain(&self.operations.setup)
            .flat_map(|exchange| &exchange.responses);
        let mut patterns = responses.map(|(_, pattern)| pattern);
        let pattern = patterns.find(|pattern| pattern.message_type() == kind)?;

        let is_allowed = |name: &str, value: &serde_json::Value| match name {
            "in_reply_to" => true,
            "msg_id" => value.is_i64() || value.is_u64(),
            _ => pattern.field(name).is_some(),
        };
        let (name, _) = body.iter().find(|(name, value)| !is_allowed(name, value))?;
        Some(name)
    }

    /// Returns the workload's custom model, if it has one.
    #[must_use]
    pub fn custom_model(&self) -> Option<&CustomModelSpec> {
        self.checks.iter().find_map(|check| match &check.kind {
            CheckKind::CustomModel(spec) => Some(spec),
            _ => None,
        })
    }

    /// Returns the paths of the custom model and the scripts.
    pub fn programs(&self) -> impl Iterator<Item = &str> {
        self.checks.iter().filter_map(CheckDef::program)
    }

    /// Returns whether a rule has a script.
    #[must_use]
    pub fn has_script(&self) -> bool {
        let is_script = |check: &CheckDef| matches!(check.kind, CheckKind::Script(_));
        self.checks.iter().any(is_script)
    }

    /// Returns whether "key does not exist" is a regular answer to the function `f`.
    #[must_use]
    pub fn allows_missing_key(&self, f: &str) -> bool {
        self.availability
            .refusals
            .get(f)
            .is_some_and(|codes| codes.contains(&KEY_DOES_NOT_EXIST))
    }

    /// Returns whether the workload requires a counter or set to converge over time, even without
    /// reads.
    #[must_use]
    pub fn converges_without_reads(&self) -> bool {
        self.checks.iter().any(|check| match &check.kind {
            CheckKind::Guarantee(GuaranteeSpec { guarantee, .. }) => {
                guarantee.converges_without_reads()
            }
            _ => false,
        })
    }

    /// Returns whether the nodes may disagree for a while, but must agree in the final reads.
    #[must_use]
    pub fn requires_convergence(&self) -> bool {
        let setup = &RunSetup {
            options: &self.options,
            node_ids: &self.options.node_ids(),
        };
        self.checks.iter().any(|check| match &check.kind {
            CheckKind::Guarantee(spec) => spec.guarantee.level == Level::Eventual,
            CheckKind::Monitor(create) => create(setup).is_eventual(),
            CheckKind::Rule(rule) => rule.is_eventual,
            CheckKind::ConfiguredMonitor(_) | CheckKind::CustomModel(_) | CheckKind::Script(_) => {
                false
            }
        })
    }

    /// Returns the names of the checks that `--without` can skip.
    pub fn optional_checks(&self) -> impl Iterator<Item = &str> + Clone {
        self.checks.iter().map(|check| check.name.as_str()).chain([
            "progress",
            "availability",
            "side-channel",
        ])
    }

    /// Validates that `--without` can skip each of the named checks.
    ///
    /// # Errors
    ///
    /// Fails at the first unknown name.
    pub fn validate_check_names(&self, names: &[String]) -> Result<(), UnknownNameError> {
        for name in names {
            if !self.optional_checks().any(|check| check == name) {
                return Err(UnknownNameError::new("check", name, self.optional_checks()));
            }
        }
        Ok(())
    }
}

/// A requirement that a program must meet.
#[derive(Debug, Clone)]
pub struct Requirement {
    /// The `NAME` of its `[requirement.NAME]` table.
    pub name: String,
    /// The requirement, as a sentence for students.
    pub text: String,
    /// The name of the check that enforces it.
    pub check: String,
    /// A bug that violates this requirement and no other. An inherited requirement keeps the bug of
    /// the extended workload.
    pub bug: Option<Bug>,
}

/// The requests that nodes must complete, as set by `[availability]` in a workload file.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct AvailabilityRule {
    /// The fraction of the requests of each kind that a node must complete, from 0 (disabled) to 1.
    pub threshold: f64,
    /// Whether running nodes must also complete requests during faults.
    pub under_faults: bool,
    /// The nodes that must also complete requests during the scheduled faults of a scenario.
    pub(crate) during_scheduled_faults: Vec<String>,
    /// The error codes that are legitimate refusals, for each function in the history.
    pub(crate) refusals: BTreeMap<String, Vec<i64>>,
}

impl AvailabilityRule {
    /// Returns whether an operation succeeded or was legitimately refused.
    #[must_use]
    pub fn is_completed(&self, op: &Operation) -> bool {
        let Some(error) = &op.completion.error else {
            return true;
        };

        if matches!(
            error.name,
            ErrorName::Refused | ErrorName::Rejected | ErrorName::Expired
        ) {
            return op.is_fail();
        }

        let Some(codes) = self.refusals.get(op.invocation.f.as_str()) else {
            return false;
        };
        error.code.is_some_and(|code| codes.contains(&code))
    }
}

/// A bug that `--bug NAME` injects into the reference node.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
pub struct Bug {
    /// The name of the workload, which is also that of its reference node.
    #[serde(skip)]
    pub node: String,
    /// The name of the bug.
    #[serde(skip)]
    pub name: String,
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
    /// Whether it takes a long campaign to expose the bug. `check-suite` and the `zoo` of a
    /// campaign skip such bugs.
    #[serde(default)]
    pub rare: bool,
}
