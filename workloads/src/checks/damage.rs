//! Relates the results of the checks to the disk faults of the run.
//!
//! A node that detects damage may exit or refuse requests, within the limits of [`DiskDamage`].
//! Wrong or missing data in the responses that it does give is always an anomaly.

use std::collections::BTreeSet;

use checker::Verdict;
use checker::formatting::{format_list, format_seconds, format_truncated_list};
use checker::report::{Anomaly, AnomalyCategory, AnomalyKind, CheckCategory, CheckResult, Step};
use hardware::{DiskHit, FileSystem};

use crate::event::{Event, NodeEvent, NodeEventKind};
use crate::fault::Fault;
use crate::timeline::DiskDamage;

/// Maximum number of effects of disk faults that an anomaly lists.
const MAX_LISTED_HITS: usize = 3;
const MAX_SUSPECTS: usize = 4;

/// The effects of disk faults and power losses, in order.
#[derive(Default)]
pub(super) struct DiskEffects {
    effects: Vec<Effect>,
    /// The index of the latest invocation.
    last_op: u64,
}

struct Effect {
    event: NodeEvent,
    /// The index of the last invocation before it.
    last_op: u64,
}

impl Effect {
    fn hit(&self) -> Option<&DiskHit> {
        match &self.event.kind {
            NodeEventKind::DiskFault(hit) => Some(hit),
            _ => None,
        }
    }

    fn describe(&self) -> String {
        let event = &self.event;
        format!(
            "{} {} ({})",
            event.node,
            event.describe(),
            format_seconds(event.time_ns)
        )
    }
}

impl DiskEffects {
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(op) => self.last_op = op.index,
            Event::Node(event) if is_damage(&event.kind) => self.effects.push(Effect {
                event: event.clone(),
                last_op: self.last_op,
            }),
            _ => {}
        }
    }

    /// Adds the damage to the anomalies, and withdraws those that it may explain.
    pub(super) fn apply(
        self,
        checks: &mut [CheckResult],
        damage: &DiskDamage,
        file_system: FileSystem,
    ) {
        if self.effects.is_empty() {
            return;
        }

        let mut steps = Vec::new();
        let hits = Vec::from_iter(
            self.effects
                .iter()
                .filter(|effect| effect.hit().is_some())
                .map(Effect::describe),
        );
        if !hits.is_empty() {
            let list = format_truncated_list(hits.into_iter(), MAX_LISTED_HITS);
            steps.push(format!("Disk faults in this run: {list}."));
        }
        steps.push(file_system.assumptions().to_owned());

        for check in checks {
            excuse_outages(check, damage);
            doubt_late_stop(check, damage);
            for index in 0..check.anomalies.len() {
                let anomaly = &mut check.anomalies[index];
                anomaly
                    .steps
                    .extend(steps.iter().cloned().map(|text| Step { text, edge: None }));
                if let Some(sentence) = describe_suspects(&self.find_suspects(anomaly)) {
                    check.add_note(index, &sentence);
                }
            }
        }
    }

    /// Returns the effects between the operations of an anomaly. Otherwise returns the last earlier
    /// one on its nodes, if that can still matter.
    fn find_suspects(&self, anomaly: &Anomaly) -> Vec<&Effect> {
        let first_op = anomaly.ops.iter().min().copied().unwrap_or(u64::MAX);
        let last_op = anomaly.ops.iter().max().copied().unwrap_or(u64::MAX);
        let mut candidates = self.effects.iter().filter(|effect| {
            effect.last_op < last_op && !effect.hit().is_some_and(|hit| hit.is_text_log)
        });
        let is_on_its_nodes = |effect: &&Effect| {
            anomaly
                .nodes
                .iter()
                .any(|node| effect.event.node.split('.').next() == node.split('.').next())
        };

        let mut between = Vec::from_iter(
            candidates
                .clone()
                .filter(|effect| effect.last_op >= first_op),
        );
        if between.iter().any(is_on_its_nodes) {
            between.retain(is_on_its_nodes);
        }
        if !between.is_empty() {
            return between;
        }

        // A power loss cannot take away what was written after it, but it can stop a node.
        let has_stopped = anomaly.kind.category() == AnomalyCategory::NodeError;
        candidates
            .rfind(|effect| is_on_its_nodes(effect) && (has_stopped || effect.hit().is_some()))
            .into_iter()
            .collect()
    }
}

/// Names the only suspect, or else the first of each sort. One run cannot tell which is the cause.
fn describe_suspects(suspects: &[&Effect]) -> Option<String> {
    let first = suspects.first()?;
    // A disk fault hits again and again, from the first time on.
    if suspects.len() == 1 || suspects.iter().all(|effect| effect.hit().is_some()) {
        return Some(format!("{}.", first.describe()));
    }

    let mut sorts = BTreeSet::new();
    let mut examples = Vec::new();
    for effect in suspects {
        let is_new = sorts.insert(effect.event.describe().replace(char::is_numeric, ""));
        if is_new && examples.len() < MAX_SUSPECTS {
            examples.push(effect.describe());
        }
    }
    Some(format!(
        "Data was lost {} times in between, and `shrink` finds the loss that matters: {}{}.",
        suspects.len(),
        examples.join("; "),
        if examples.len() < suspects.len() {
            "; and others"
        } else {
            ""
        }
    ))
}

fn is_damage(event: &NodeEventKind) -> bool {
    match event {
        NodeEventKind::DiskFault(hit) => Fault::from_disk_mode(hit.mode).damages_disk(),
        NodeEventKind::LostChanges { .. } => true,
        _ => false,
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
