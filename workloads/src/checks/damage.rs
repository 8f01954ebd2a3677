//! Relates the results of the checks to the disk faults of the run.
//!
//! A node that detects damage may exit or refuse requests, within the limits of [`DiskDamage`].
//! Wrong or missing data in the responses that it does give is always an anomaly.

use checker::Verdict;
use checker::formatting::{format_list, format_seconds, format_truncated_list};
use checker::report::{Anomaly, AnomalyKind, CheckCategory, CheckResult, Step};

use crate::event::{Event, NodeEventKind};
use crate::fault::Fault;
use crate::timeline::DiskDamage;

/// Maximum number of effects of disk faults that an anomaly lists.
const MAX_LISTED_HITS: usize = 3;

/// The descriptions of the effects of disk faults, in order.
#[derive(Default)]
pub(super) struct DiskHits(Vec<String>);

impl DiskHits {
    pub(super) fn on_event(&mut self, event: &Event) {
        if let Event::Node(event) = event
            && let NodeEventKind::DiskFault(hit) = &event.kind
            && Fault::from_disk_mode(hit.mode).damages_disk()
        {
            let time = format_seconds(event.time_ns);
            self.0.push(format!("{} {hit} ({time})", event.node));
        }
    }

    /// Adds the damage to each anomaly, and withdraws those that it may explain.
    pub(super) fn apply(self, checks: &mut [CheckResult], damage: &DiskDamage) {
        if self.0.is_empty() {
            return;
        }

        let hits = format_truncated_list(self.0.into_iter(), MAX_LISTED_HITS);
        for check in checks {
            excuse_outages(check, damage);
            doubt_late_stop(check, damage);
            for anomaly in &mut check.anomalies {
                anomaly.steps.push(Step {
                    text: format!("Disk faults in this run: {hits}."),
                    edge: None,
                });
            }
        }
    }
}

/// Withdraws the anomalies that blame a node for not serving, if a node is out of service.
fn excuse_outages(check: &mut CheckResult, damage: &DiskDamage) {
    let nodes: Vec<String> = damage.out_of_service().cloned().collect();
    if nodes.is_empty() {
        return;
    }

    let outage = format!("{} stopped serving after a disk fault", format_list(&nodes));
    if check.verdict() == Verdict::Unknown {
        check.summary += &format!(" {outage}.");
        return;
    }
    if check.category != CheckCategory::Progress {
        return;
    }

    // Only a corruption lasts until the end of the run.
    let is_excused = |node: &String| damage.is_out_of_service(node) && damage.is_corrupted(node);
    let other_anomaly = check
        .anomalies
        .iter()
        .find(|anomaly| !anomaly.nodes.iter().any(is_excused));
    if let Some(anomaly) = other_anomaly {
        // The node may wait for a restart, and the others may depend on it.
        let finding = &anomaly.summary;
        check.set_unknown(format!(
            "Not tested: {outage}. That may explain the following. {finding}"
        ));
        check.is_untested = true;
    } else if nodes.iter().any(is_excused) {
        check.excuse(format!("{outage}, which is allowed."));
    }
}

/// Withdraws the failure of a corrupted node that stopped after its excuse had expired. That is
/// either a bug or a late read of the damaged file.
fn doubt_late_stop(check: &mut CheckResult, damage: &DiskDamage) {
    use AnomalyKind::{Exited, ExitedEarly, NeverReady, NoAnswer, NoInitOk, Stuck, Unavailable};

    let is_doubtful = |anomaly: &Anomaly| {
        let is_stop = matches!(
            anomaly.kind,
            Exited | ExitedEarly | NeverReady | NoAnswer | NoInitOk | Stuck | Unavailable
        );
        is_stop && anomaly.nodes.iter().any(|node| damage.is_corrupted(node))
    };
    if check.verdict() == Verdict::Invalid && check.anomalies.iter().all(is_doubtful) {
        check.set_unknown(format!(
            "{} The node had a corrupted file. Its log shows whether that was the reason.",
            check.summary
        ));
    }
}
