//! Derives variants of clusters, by adding permanent faults to the links of their scenarios.

use workloads::scenario::{Begin, Disturbance, LinkFlaw, Loss, ScenarioFault};
use workloads::variant::Variant;

use super::Target;
use crate::grade::GradeRequest;

/// Default delay in each direction. It must stay below the timeouts of the programs.
const DELAY_MS: u64 = 10;

/// The variants that are implemented for clusters.
pub(super) const VARIANTS: [Variant; 3] = [
    Variant::DropPeerMessages,
    Variant::SlowPeerMessages,
    Variant::SlowResponses,
];

/// Returns the item's grading with the variant's faults, unless it has no link to change.
pub(super) fn derive(variant: Variant, target: &Target) -> Option<GradeRequest> {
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
    let delay_ms = target.delay_ms(variant.as_str()).unwrap_or(DELAY_MS);
    let latency_ms = delay_ms as f64;
    let (flaw, keys) = match variant {
        Variant::DropPeerMessages => (LinkFlaw::Cut { how: Loss::Reset }, "kind = 'cut'".into()),
        _ => (
            LinkFlaw::Delay { latency_ms },
            format!("kind = 'delay'\nlatency_ms = {delay_ms}"),
        ),
    };
    for (from, to) in links {
        // The text is recorded in the run directory, for the command that repeats the run.
        scenario.text += &format!("\n[[fault]]\n{keys}\nfrom = '{from}'\nto = '{to}'\n");
        scenario.disturbances.push(Disturbance {
            fault: ScenarioFault::Link { from, to, flaw },
            begins: Begin::Always,
            lasts_s: None,
        });
    }
    Some(request)
}
