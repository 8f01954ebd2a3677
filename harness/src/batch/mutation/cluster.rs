//! Derives variants of clusters, by adding permanent faults to the links of their scenarios.

use workloads::{Variant, load_workload};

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
    let mut request = target.request.clone();
    let workload = request.scenarios.get_mut(&target.item().id)?;
    let scenario = workload.scenario?;
    let is_peer = |name: &str| scenario.process(name).is_some_and(|p| p.is_background);
    let last_peer = scenario.processes.iter().rfind(|p| p.is_background)?;
    let links = scenario.links().filter(|(from, _)| match variant {
        Variant::DropPeerMessages => *from == last_peer.name,
        Variant::SlowPeerMessages => is_peer(from),
        _ => !is_peer(from),
    });
    let links: Vec<_> = links.map(|(a, b)| (a.to_owned(), b.to_owned())).collect();
    if links.is_empty() {
        return None;
    }
    let delay_ms = target
        .delay_ms(variant.as_str())
        .unwrap_or(DEFAULT_DELAY_MS);
    let keys = match variant {
        Variant::DropPeerMessages => "kind = 'cut'".to_owned(),
        _ => format!("kind = 'delay'\nlatency_ms = {delay_ms}"),
    };
    let mut text = scenario.text.clone();
    for (from, to) in links {
        text += &format!("\n[[fault]]\n{keys}\nfrom = '{from}'\nto = '{to}'\n");
    }
    *workload = load_workload(&workload.options.workload, &text).ok()?;
    Some(request)
}
