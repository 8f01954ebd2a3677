//! The item of a workload's default suite that finds nodes which stop retransmitting.

use std::sync::Arc;

use crate::loader::scenarios::{extend_scenario, scenario_of};
use crate::options::RunOptions;
use crate::workload::Workload;

pub(super) const ITEM: &str = "long-outage";
pub(super) const TITLE: &str = "The nodes converge after a long partition";

/// The recovery time lets a node with exponential backoff retry once more.
const TABLES: &str = r#"
options = { time_limit = 70, recovery = 150, rate = 2, nemesis = [] }
fault = [{ kind = "isolate", node = "n0", at = "1s" }]
"#;

/// Returns the options of the item, if the nodes must accept updates during a partition and
/// replicate them afterwards.
pub(super) fn options_for(workload: &Arc<Workload>) -> Option<RunOptions> {
    let applies = workload.converges_without_reads()
        && workload.availability.under_faults
        && workload.options.has_faults()
        && workload.options.node_count > 1
        && workload.checks.iter().all(|check| check.name != ITEM);
    if !applies {
        return None;
    }

    let tables = TABLES.parse().expect("the tables are valid TOML");
    let scenario = extend_scenario(&scenario_of(workload), None, tables).ok()?;
    Some(scenario.run_options())
}
