//! Power loss: kills nodes, rolls back their disks, and starts the faults that wait for a sync.

use std::collections::BTreeMap;
use std::path::Path;

use workloads::event::{LostChange, NodeEventKind};

use super::node_state::NodeState;
use super::phases::Phase;
use super::{Engine, Output, TimeNs, Timer};
use crate::plan::{FaultAction, Trigger};

/// Limit on the lost changes that the journal lists for one node and power loss.
const MAX_LISTED_CHANGES: usize = 8;

/// The syncs of the main phase.
#[derive(Debug, Default)]
pub(super) struct SyncCounter {
    /// The number of syncs by nodes that can lose power.
    pub(super) total: u64,
    /// The faults that wait for a sync, by index in the plan.
    waiting: BTreeMap<usize, SyncCountdown>,
}

#[derive(Debug)]
struct SyncCountdown {
    /// Syncs before this time do not count.
    from_ns: TimeNs,
    seen: u64,
}

impl Engine<'_> {
    /// Arms a fault with [`Trigger::Sync`] at the start of the main phase.
    pub(super) fn await_sync(&mut self, index: usize, timeout_ns: Option<u64>) {
        let from_ns = self.now_ns + self.plan.faults[index].begin_ns;
        let countdown = SyncCountdown { from_ns, seen: 0 };
        self.syncs.waiting.insert(index, countdown);
        if let Some(timeout_ns) = timeout_ns {
            let at_ns = from_ns.saturating_add(timeout_ns);
            self.timers.schedule(at_ns, Timer::FaultStart(index));
        }
    }

    /// Counts a sync that completes at `end_ns`, and schedules the faults that waited for it. Takes
    /// time linear in the number of planned faults.
    pub(super) fn on_sync(&mut self, node: usize, end_ns: TimeNs) {
        let faults = &self.plan.faults;
        let node = self.plan.layout.processes[node].host;
        let leader = || {
            self.adapters
                .leader
                .current
                .unwrap_or_else(|| self.busiest_node())
        };
        let is_target = |index: usize| match &faults[index].action {
            FaultAction::Power(_) if faults[index].aim.is_at_leader => leader() == node,
            FaultAction::Power(nodes) => nodes.contains(&node),
            _ => false,
        };
        if !matches!(self.phase, Phase::Main { .. }) || !(0..faults.len()).any(is_target) {
            return;
        }
        // Losing power late in the sync gives a premature acknowledgement time to reach its client.
        let at_ns = self.now_ns + end_ns.saturating_sub(self.now_ns) / 10 * 9;
        let waiting = self.syncs.waiting.keys().copied();
        let targets: Vec<usize> = waiting
            .filter(|it| !self.nemesis.started.contains(it) && is_target(*it))
            .collect();
        self.syncs.total += 1;
        let mut triggered = Vec::new();
        for (&index, countdown) in &mut self.syncs.waiting {
            if countdown.from_ns <= self.now_ns && targets.contains(&index) {
                countdown.seen += 1;
                if let Trigger::Sync { number, .. } = faults[index].trigger
                    && number == countdown.seen
                {
                    triggered.push(index);
                }
            }
        }
        for index in triggered {
            self.trigger_fault(index, at_ns);
        }
    }

    /// Kills `nodes` and then rolls back their disks, including those of nodes that were already
    /// down. All kills come first, because nodes may share a directory.
    pub(super) fn cut_power(&mut self, nodes: &[usize]) {
        nodes.iter().for_each(|&node| self.kill_node(node));
        let is_down = |node: &&usize| self.nodes[**node].state == NodeState::Down;
        let down = nodes.iter().filter(is_down);
        self.outputs.extend(down.map(|&it| Output::LosePower(it)));
    }

    /// Records the changes that a node's disk has lost.
    pub(super) fn on_changes_lost(&mut self, node: usize, changes: &[vtime::LostChange]) {
        if changes.is_empty() {
            return;
        }
        let total = changes.len();
        let listed = changes.iter().take(MAX_LISTED_CHANGES);
        let changes = listed.map(to_recorded_change).collect();
        self.record_node_event(node, NodeEventKind::LostChanges { changes, total });
    }
}

/// Converts the paths of a change to strings, because JSON cannot hold invalid UTF-8.
fn to_recorded_change(change: &vtime::LostChange) -> LostChange {
    let text = |path: &Path| path.to_string_lossy().into_owned();
    match change {
        vtime::LostChange::Bytes(path, count) => LostChange::Bytes {
            path: text(path),
            count: *count,
        },
        vtime::LostChange::Truncation(path) => LostChange::Truncation(text(path)),
        vtime::LostChange::Creation(path) => LostChange::Creation(text(path)),
        vtime::LostChange::Removal(path) => LostChange::Removal(text(path)),
        vtime::LostChange::Rename(from, to) => LostChange::Rename {
            from: text(from),
            to: text(to),
        },
    }
}
