//! The faults of a run over time.
//!
//! A check that excuses some behavior because of a fault asks the [`FaultTimeline`], and never the
//! options. Scheduled and random faults therefore excuse the same behavior, and only while they are
//! active and for [`GRACE_NS`] afterwards.
//!
//! - `damage`: the nodes whose disks have failed, and their outages.
//! - `service`: tells from an operation whether its node is in service.

mod damage;
mod service;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::event::{Event, FaultEvent, NodeEventKind};
use crate::fault::{Fault, FaultEffect, FaultSpec};
use crate::options::RunOptions;
pub use damage::DiskDamage;
pub(crate) use damage::DiskUser;
pub use service::has_server_response;

/// The time that nodes get after a fault, to elect a leader or to catch up.
pub const GRACE_NS: u64 = 10_000_000_000;

/// The same time after a stall, as a multiple of its length. Most stalls are too short to make any
/// timeout expire, and must not excuse the rest of the run.
const STALL_GRACE_FACTOR: u64 = 10;

/// The faults that have affected a run so far. Uses memory linear in their number.
#[derive(Debug, Default)]
pub struct FaultTimeline {
    /// The conditions that last for the whole run.
    pub(crate) permanent: PermanentFaults,
    now_ns: u64,
    /// All faults, in the order of their starts.
    windows: Vec<FaultWindow>,
    /// The indices of the active faults in `windows`.
    active: Vec<usize>,
    /// The indices of the other faults, in the order of their ends.
    healed: Vec<usize>,
    /// The latest time until which one of those excuses anything.
    healed_grace_end_ns: u64,
    /// The end time and the index of each active stall. No event marks its end.
    stalls: BTreeSet<(u64, usize)>,
    disks: DiskDamage,
}

/// The conditions of the network and the services that have neither a start nor an end.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct PermanentFaults {
    pub(crate) loses_messages: bool,
    pub(crate) duplicates_messages: bool,
    pub(crate) delays_messages: bool,
    pub(crate) fails_services: bool,
}

/// One occurrence of a fault. Its times count from the start of the run.
#[derive(Debug)]
pub(crate) struct FaultWindow {
    /// The index in the plan. A stall has none.
    id: Option<usize>,
    pub(crate) spec: FaultSpec,
    pub(crate) start_ns: u64,
    /// `None` while the fault is active.
    pub(crate) end_ns: Option<u64>,
    grace_ns: u64,
}

impl FaultWindow {
    /// Returns the time until which the fault excuses anything, as far as is known at `now_ns`.
    fn grace_end_ns(&self, now_ns: u64) -> u64 {
        self.end_ns.unwrap_or(now_ns).saturating_add(self.grace_ns)
    }

    /// Returns whether the fault is part of the plan, unlike a stall.
    pub(crate) fn is_planned(&self) -> bool {
        self.id.is_some()
    }

    /// Returns whether the fault was active at any time in this closed interval.
    pub(crate) fn overlaps(&self, from_ns: u64, to_ns: u64) -> bool {
        self.start_ns <= to_ns && self.end_ns.is_none_or(|end_ns| end_ns >= from_ns)
    }

    /// Returns whether the fault hit the processes, the clocks or the disk of `node`. A command
    /// may do that to any node.
    pub(crate) fn targets(&self, node: &str) -> bool {
        let is_named = self.spec.nodes.iter().any(|target| target == node);
        self.spec.kind == Fault::Command || (self.spec.kind.targets_nodes() && is_named)
    }
}

impl FaultTimeline {
    /// Creates the timeline for the start of a run. `disk_users` lists all of its processes.
    pub(crate) fn new(options: &RunOptions, disk_users: Vec<DiskUser>) -> Self {
        Self {
            permanent: PermanentFaults {
                loses_messages: options.loss > 0.0,
                duplicates_messages: options.duplicate > 0.0,
                delays_messages: options.latency.is_some_and(|latency_ms| latency_ms > 0.0),
                fails_services: options.service_failure > 0.0,
            },
            disks: DiskDamage::new(disk_users),
            ..Self::default()
        }
    }

    /// Advances the timeline to `event`. Call this before any check sees the event.
    pub(crate) fn on_event(&mut self, event: &Event) {
        self.now_ns = event.time_ns();
        self.end_stalls();
        self.disks.on_event(event);
        match event {
            Event::Fault(fault) if fault.is_start => self.on_start(fault),
            Event::Fault(fault) => self.on_end(fault),
            Event::Node(node) => {
                if let NodeEventKind::Stalled { duration_ns, nodes } = &node.kind {
                    self.on_stall(*duration_ns, nodes);
                }
            }
            _ => {}
        }
    }

    fn on_stall(&mut self, duration_ns: u64, nodes: &[String]) {
        let index = self.windows.len();
        self.active.push(index);
        self.stalls
            .insert((self.now_ns.saturating_add(duration_ns), index));
        self.windows.push(FaultWindow {
            id: None,
            spec: FaultSpec {
                effect: Some(FaultEffect::Stall),
                ..FaultSpec::new(Fault::Pause, nodes.to_vec())
            },
            start_ns: self.now_ns,
            grace_ns: duration_ns.saturating_mul(STALL_GRACE_FACTOR).min(GRACE_NS),
            end_ns: None,
        });
    }

    fn end_stalls(&mut self) {
        while let Some(&(end_ns, index)) = self.stalls.first()
            && end_ns < self.now_ns
        {
            self.stalls.pop_first();
            self.active.retain(|&active| active != index);
            self.heal(index, end_ns);
        }
    }

    fn on_start(&mut self, fault: &FaultEvent) {
        self.active.push(self.windows.len());
        self.windows.push(FaultWindow {
            id: Some(fault.id),
            spec: FaultSpec::clone(&fault.spec),
            start_ns: fault.time_ns,
            grace_ns: GRACE_NS,
            end_ns: None,
        });
    }

    fn on_end(&mut self, fault: &FaultEvent) {
        let position = self
            .active
            .iter()
            .position(|&index| self.windows[index].id == Some(fault.id));
        // The start is missing only if a recorded journal was edited.
        let Some(position) = position else { return };

        let index = self.active.remove(position);
        self.heal(index, fault.time_ns);
    }

    fn heal(&mut self, index: usize, end_ns: u64) {
        let window = &mut self.windows[index];
        window.end_ns = Some(end_ns);
        self.healed_grace_end_ns = self.healed_grace_end_ns.max(window.grace_end_ns(end_ns));
        self.healed.push(index);
    }

    /// Returns the damage that disk faults have done.
    #[must_use]
    pub fn disks(&self) -> &DiskDamage {
        &self.disks
    }

    /// Returns all faults that have started, in that order.
    pub(crate) fn windows(&self) -> &[FaultWindow] {
        &self.windows
    }

    /// Returns the time for which a fault has been active.
    pub(crate) fn duration_ns(&self, window: &FaultWindow) -> u64 {
        window
            .end_ns
            .unwrap_or(self.now_ns)
            .saturating_sub(window.start_ns)
    }

    /// Returns whether any fault is active.
    pub(crate) fn is_active(&self) -> bool {
        !self.active.is_empty()
    }

    /// Iterates over the faults that have been active at any time after `time_ns`, starting with
    /// those that still are. Takes constant time per fault.
    pub(crate) fn since(&self, time_ns: u64) -> impl Iterator<Item = &FaultWindow> {
        self.active
            .iter()
            .chain(self.healed.iter().rev())
            .map(|&index| &self.windows[index])
            .take_while(move |window| window.end_ns.is_none_or(|end_ns| end_ns > time_ns))
    }

    /// Iterates over the faults that can excuse something that began at `time_ns` and ends now.
    pub(crate) fn excuses(&self, time_ns: u64) -> impl Iterator<Item = &FaultWindow> {
        self.since(time_ns.saturating_sub(GRACE_NS))
            .filter(move |window| window.grace_end_ns(u64::MAX) > time_ns)
    }

    /// Returns the latest time at which a fault was active, or a damaged node was out of service.
    pub(crate) fn last_fault_ns(&self) -> Option<u64> {
        if self.is_active() {
            return Some(self.now_ns);
        }
        let healed_ns = self
            .healed
            .last()
            .and_then(|&index| self.windows[index].end_ns);
        healed_ns.max(self.disks.last_outage_ns(self.now_ns))
    }

    /// Returns the time until which faults can delay or fail any work, or 0 if there were none.
    pub(crate) fn excused_until_ns(&self) -> u64 {
        if self.permanent.loses_messages {
            return u64::MAX;
        }
        let mut until_ns = self.healed_grace_end_ns;
        for &index in &self.active {
            until_ns = until_ns.max(self.windows[index].grace_end_ns(self.now_ns));
        }
        if let Some(outage_ns) = self.disks.last_outage_ns(self.now_ns) {
            until_ns = until_ns.max(outage_ns.saturating_add(GRACE_NS));
        }
        until_ns
    }
}
