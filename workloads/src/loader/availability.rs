//! The `[availability]` table of a workload file.

use std::collections::BTreeMap;

use checker::interface::Function;
use protocol::error_code::{
    KEY_ALREADY_EXISTS, KEY_DOES_NOT_EXIST, PRECONDITION_FAILED, TXN_CONFLICT,
};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::client::operations::{OpDef, Operations};
use crate::options::unknown_name_message;
use crate::syntax::toml_file::TableCursor;
use crate::workload::AvailabilityRule;

/// Default fraction of the requests of each kind that a node must complete.
const DEFAULT_THRESHOLD: f64 = 0.9;
/// Default fraction for a workload that must stay available under faults. It is higher because such
/// a workload has no leader changes.
const DEFAULT_THRESHOLD_UNDER_FAULTS: f64 = 0.99;

/// The availability requirement: which requests nodes must complete.
#[derive(Default, Deserialize, JsonSchema)]
pub(super) struct RawAvailability {
    /// Fraction of the requests of each type that a node must complete. Defaults to 0.9, or to 0.99
    /// with `under_faults`. 0 disables the check.
    #[schemars(range(min = 0, max = 1))]
    threshold: Option<f64>,
    /// Whether running nodes must also complete requests during faults, such as partitions.
    under_faults: Option<bool>,
    /// The error codes with which a node may reject each operation. Replaces the defaults.
    refusals: Option<BTreeMap<String, Vec<i64>>>,
}

impl RawAvailability {
    /// Returns `base`, overridden by the keys that the file sets.
    pub(super) fn apply(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        base: &AvailabilityRule,
    ) -> AvailabilityRule {
        let mut rule = base.clone();
        if self.under_faults == Some(true) && rule.threshold == DEFAULT_THRESHOLD {
            rule.threshold = DEFAULT_THRESHOLD_UNDER_FAULTS;
        }
        rule.under_faults = self.under_faults.unwrap_or(rule.under_faults);
        rule.threshold = self.threshold.unwrap_or(rule.threshold);

        let Some(given) = &self.refusals else {
            return rule;
        };
        for (kind, codes) in &mut rule.refusals {
            *codes = given.get(kind).cloned().unwrap_or_default();
        }
        for kind in given.keys() {
            if !rule.refusals.contains_key(kind.as_str()) {
                let known = rule.refusals.keys().map(String::as_str);
                cursor.error("refusals", unknown_name_message("operation", kind, known));
            }
        }
        rule
    }
}

/// Returns the rule of a file without an `[availability]` table.
pub(super) fn default_rule(operations: &Operations) -> AvailabilityRule {
    let mut refusals = BTreeMap::new();
    for op in &operations.ops {
        refusals.insert(op.f.to_string(), default_refusals(op));
    }

    AvailabilityRule {
        threshold: DEFAULT_THRESHOLD,
        under_faults: false,
        during_scheduled_faults: Vec::new(),
        refusals,
    }
}

/// Returns the error codes with which a correct node may refuse an operation.
fn default_refusals(op: &OpDef) -> Vec<i64> {
    match op.meaning() {
        // Unconditional updates cannot be refused.
        Some(Function::Add | Function::Write | Function::Append) => Vec::new(),
        Some(Function::Read) if !op.has_key() => Vec::new(),
        Some(Function::Read | Function::Poll) => vec![KEY_DOES_NOT_EXIST],
        Some(Function::Cas) => vec![KEY_DOES_NOT_EXIST, PRECONDITION_FAILED],
        Some(Function::Txn) => vec![TXN_CONFLICT],
        _ => vec![
            KEY_DOES_NOT_EXIST,
            KEY_ALREADY_EXISTS,
            PRECONDITION_FAILED,
            TXN_CONFLICT,
        ],
    }
}
