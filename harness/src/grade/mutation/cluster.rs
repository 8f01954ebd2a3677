//! Derives variants of clusters, by adding permanent faults to the links of their scenarios.

use toml::{Table, Value};
use workloads::suite::ItemKind;
use workloads::{Variant, extend_scenario};

use super::MutationTarget;
use crate::grade::GradeRequest;

/// Default delay in each direction. It must stay below the timeouts of the programs.
const DEFAULT_DELAY_MS: u64 = 10;

/// The variants that are implemented for clusters.
pub(super) const VARIANTS: [Variant; 3] = [
    Variant::DropPeerMessages,
    Variant::SlowPeerMessages,
    Variant::SlowResponses,
];

/// Returns the item's grade request with the variant's faults added, or `None` if no link is
/// affected.
pub(super) fn derive(variant: Variant, target: &MutationTarget) -> Option<GradeRequest> {
    let scenario = target.item().network_scenario()?;
    let mut request = target.request.clone();
    let ItemKind::Run(run) = &mut request.suite.items[0].kind else {
        return None;
    };
    let layout = scenario.layout(&run.options).ok()?;
    let names = layout.endpoint_names();
    let delay_ms = target
        .delay_ms(variant.as_str())
        .unwrap_or(DEFAULT_DELAY_MS);

    let mut faults = Vec::new();
    for (from, to) in layout.links() {
        let is_affected = match variant {
            Variant::DropPeerMessages => from + 1 == layout.node_count,
            Variant::SlowPeerMessages => from < layout.node_count,
            _ => from >= layout.node_count,
        };
        if is_affected {
            faults.push(fault_table(variant, names[from], names[to], delay_ms));
        }
    }
    if faults.is_empty() {
        return None;
    }

    let mut tables = Table::new();
    tables.insert("fault".to_owned(), faults.into());
    let extended = extend_scenario(scenario, None, tables).ok()?;
    run.options.workload_text = extended.run_options().workload_text;
    Some(request)
}

/// Returns the `[[fault]]` table that cuts or delays one link.
fn fault_table(variant: Variant, from: &str, to: &str, delay_ms: u64) -> Table {
    let mut fault = Table::new();
    if variant == Variant::DropPeerMessages {
        fault.insert("kind".to_owned(), "cut".into());
    } else {
        fault.insert("kind".to_owned(), "delay".into());
        fault.insert("latency".to_owned(), Value::Float(delay_ms as f64));
    }
    fault.insert("from".to_owned(), from.into());
    fault.insert("to".to_owned(), to.into());
    fault
}
