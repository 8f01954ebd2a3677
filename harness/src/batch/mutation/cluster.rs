//! Derives variants of clusters, by adding permanent faults to the links of their scenarios.

use workloads::Variant;
use workloads::scenario::{FailureMode, FaultTrigger, LinkFault, ScenarioFault, ScheduledFault};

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
    let scenario = request.scenarios.get_mut(&target.item().id)?;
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
    let latency_ms = delay_ms as f64;
    let (link_fault, keys) = match variant {
        Variant::DropPeerMessages => (
            LinkFault::Cut {
                how: FailureMode::Reset,
            },
            "kind = 'cut'".into(),
        ),
        _ => (
            LinkFault::Delay { latency_ms },
            format!("kind = 'delay'\nlatency_ms = {delay_ms}"),
        ),
    };
    for (from, to) in links {
        // Also update the scenario's text, which is saved in the run directory for reruns.
        scenario.text += &format!("\n[[fault]]\n{keys}\nfrom = '{from}'\nto = '{to}'\n");
        scenario.faults.push(ScheduledFault {
            fault: ScenarioFault::Link {
                from,
                to,
                flaw: link_fault,
            },
            trigger: FaultTrigger::AtStart,
            duration_s: None,
        });
    }
    Some(request)
}
