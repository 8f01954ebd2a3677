//! Derives variants of clusters, by adding permanent faults to the links of their scenarios.

use toml::{Table, Value};
use workloads::suite::ItemKind;
use workloads::{Variant, extend_scenario};

use super::MutationTarget;
use crate::batch::grade::GradeRequest;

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
    let (names, nodes) = (layout.endpoint_names(), layout.node_count);
    let delay_ms = target
        .delay_ms(variant.as_str())
        .unwrap_or(DEFAULT_DELAY_MS);
    let is_affected = |(from, _): &(usize, usize)| match variant {
        Variant::DropPeerMessages => from + 1 == nodes,
        Variant::SlowPeerMessages => *from < nodes,
        _ => *from >= nodes,
    };
    let fault = |(from, to): (usize, usize)| {
        let effect = match variant {
            Variant::DropPeerMessages => vec![("kind", Value::from("cut"))],
            _ => vec![
                ("kind", "delay".into()),
                ("latency_ms", (delay_ms as f64).into()),
            ],
        };
        let keys = effect
            .into_iter()
            .chain([("from", names[from].into()), ("to", names[to].into())]);
        Table::from_iter(keys.map(|(key, value)| (key.to_owned(), value)))
    };
    let faults = Vec::from_iter(layout.links().into_iter().filter(is_affected).map(fault));
    if faults.is_empty() {
        return None;
    }
    let tables = Table::from_iter([("fault".to_owned(), faults.into())]);
    let extended = extend_scenario(scenario, None, tables).ok()?;
    run.options.workload_text = extended.run_options().workload_text;
    Some(request)
}
