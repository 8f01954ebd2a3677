//! Counts the faults that took effect while work was in progress.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::formatting::{format_list, pluralize};
use hardware::DiskHit;

use crate::event::{Event, FaultEvent, MessageEvent, MessageNote, NodeEvent, NodeEventKind};
use crate::fault::{FailureMode, Fault, FaultEffect, FaultSpec, LinkFault, Selection};
use crate::options::RunOptions;
use crate::rules::RawFields;
use crate::timeline::PermanentFaults;
use crate::workload::scenario::{FaultRequest, Layout, Scenario, TaskPhase, Transport};

/// The faults of a run, as far as they could affect its result.
///
/// Work is in progress between the first and the last operation of the clients, and while a task
/// runs. In a scenario with neither, the servers' own activity is the work.
#[derive(Default)]
pub(super) struct FaultCoverage {
    tasks: BTreeSet<String>,
    has_clients: bool,
    running_tasks: BTreeSet<Arc<str>>,
    has_invoked: bool,
    /// The number of operations in progress.
    open_ops: usize,
    /// The node of each process, until two nodes have exchanged data.
    silent_nodes: Option<BTreeMap<String, usize>>,
    /// Whether network faults count without such data. They do for nodes on stdio, because many
    /// workloads have solutions that send no messages.
    allows_silence: bool,
    /// The kinds of the random faults.
    requested: BTreeSet<Fault>,
    /// Whether a fault on named links counts even if it drops nothing.
    allows_unused_links: bool,
    /// The `from` and `to` of each `[[fault]]` table whose links have carried nothing so far.
    unused_links: BTreeMap<usize, (Vec<String>, Vec<String>)>,
    has_dropped: bool,
    /// Whether duplication has had nothing to act on so far, because TCP discards duplicates.
    lacks_datagrams: bool,
    /// The IDs of the disk faults that have not touched a file yet.
    idle_disk_faults: BTreeSet<usize>,
    has_hit_text_log: bool,
    /// The tasks that the fault `command` has started, until they succeed.
    open_commands: BTreeSet<String>,
    /// Whether `nemesis_after` is set, and no fault has followed such an event.
    awaits_event: bool,
    /// The number of faults that have followed an event.
    pub(super) aimed_count: usize,
    started: usize,
    /// The faults that take effect if work follows, by ID.
    pending: BTreeMap<usize, FaultClass>,
    overlapping: BTreeMap<FaultClass, usize>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct FaultClass {
    kind: Fault,
    /// Whether the fault affects only the traffic between nodes.
    is_between_nodes: bool,
    /// Whether the fault counts only if the run drops traffic. The programs may never use a named
    /// link, and a short partition may fall between two operations.
    needs_drop: bool,
    /// The index of its `[[fault]]` table.
    table: Option<usize>,
}

impl FaultCoverage {
    pub(super) fn new(
        scenario: &Scenario,
        options: &RunOptions,
        layout: &Layout,
        permanent: PermanentFaults,
    ) -> Self {
        let mut tasks = BTreeSet::new();
        let mut nodes = BTreeMap::new();
        for (index, id) in layout.ids.iter().enumerate() {
            if layout.processes[index].runs_in(TaskPhase::Test) {
                tasks.insert(id.clone());
            }
            let node = layout.node_of(index);
            if node < layout.node_count || layout.is_test(node) {
                nodes.insert(id.clone(), node);
            }
        }

        // A probability of loss or duplication is one fault that lasts for the whole run.
        let permanent_fault = |kind| FaultClass {
            kind,
            is_between_nodes: tasks.is_empty(),
            needs_drop: false,
            table: None,
        };

        let mut overlapping = BTreeMap::new();
        if permanent.loses_messages {
            overlapping.insert(permanent_fault(Fault::Loss), 1);
        }
        if permanent.duplicates_messages {
            overlapping.insert(permanent_fault(Fault::Duplicate), 1);
        }

        Self {
            tasks,
            started: overlapping.len(),
            overlapping,
            requested: options.nemesis.iter().copied().collect(),
            allows_unused_links: scenario.may_avoid_links,
            unused_links: required_links(scenario),
            has_clients: !layout.clients.is_empty(),
            awaits_event: options.nemesis_after.is_some() && options.can_await_events(),
            silent_nodes: Some(nodes),
            lacks_datagrams: layout.transport != Some(Transport::Stdio),
            allows_silence: layout.transport == Some(Transport::Stdio),
            ..Self::default()
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Complete(_) => {
                self.open_ops = self.open_ops.saturating_sub(1);
                self.on_work();
            }
            Event::Invoke(_) => {
                self.open_ops += 1;
                self.has_invoked = true;
                self.on_work();
            }
            Event::Message(message) => self.on_message(message),
            Event::Fault(fault) if fault.spec.kind.is_disk_fault() => {
                if fault.is_start {
                    self.idle_disk_faults.insert(fault.id);
                }
            }
            Event::Node(event) if let NodeEventKind::DiskFault(hit) = &event.kind => {
                self.on_disk_hit(hit);
            }
            Event::Fault(fault) if fault.spec.kind == Fault::Command => {
                if fault.is_start {
                    self.open_commands.extend(fault.spec.nodes.iter().cloned());
                }
            }
            Event::Node(event) if self.open_commands.contains(&*event.node) => {
                self.on_command_event(event);
            }
            Event::Fault(fault) if !fault.spec.is_final => self.on_fault(fault),
            Event::Node(event) if self.tasks.contains(&*event.node) => self.on_task_event(event),
            Event::Fault(_) | Event::Node(_) => {}
        }
    }

    /// Records the kinds of traffic that network faults need in order to take effect.
    fn on_message(&mut self, message: &MessageEvent) {
        if self.lacks_datagrams && self.has_duplication() {
            self.lacks_datagrams = RawFields::from_body(&message.body).message_type() != "datagram";
        }
        self.has_dropped |= message.note.as_ref().is_some_and(MessageNote::is_drop);
        if !self.unused_links.is_empty() {
            let has = |names: &[String], name: &str| names.iter().any(|known| known == name);
            self.unused_links
                .retain(|_, (from, to)| !has(from, &message.src) || !has(to, &message.dest));
        }

        if let Some(nodes) = &self.silent_nodes
            && let Some(from) = nodes.get(&*message.src)
            && let Some(to) = nodes.get(&*message.dest)
            && from != to
        {
            self.silent_nodes = None;
        }
    }

    /// Returns whether a fault that duplicates messages is pending or has overlapped work.
    fn has_duplication(&self) -> bool {
        let duplicates = |class: &FaultClass| class.kind == Fault::Duplicate;
        self.pending.values().any(duplicates) || self.overlapping.keys().any(duplicates)
    }

    /// Counts a disk fault when it first touches a file with data.
    fn on_disk_hit(&mut self, hit: &DiskHit) {
        if hit.is_text_log {
            self.has_hit_text_log = true;
            return;
        }

        let class = FaultClass {
            kind: Fault::from_disk_mode(hit.mode),
            is_between_nodes: false,
            needs_drop: false,
            table: None,
        };
        let count = self.overlapping.entry(class).or_default();
        let is_first_hit = self.idle_disk_faults.remove(&hit.fault);
        if is_first_hit {
            *count += 1;
        }
    }

    /// Counts a command when it has succeeded.
    fn on_command_event(&mut self, event: &NodeEvent) {
        if let NodeEventKind::Exited(exit) = &event.kind
            && !exit.status.is_failure()
        {
            self.open_commands.remove(&*event.node);
            let class = FaultClass {
                kind: Fault::Command,
                is_between_nodes: false,
                needs_drop: false,
                table: None,
            };
            *self.overlapping.entry(class).or_default() += 1;
        }
    }

    fn on_fault(&mut self, fault: &FaultEvent) {
        if fault.is_start {
            let kind = fault.spec.kind;
            let names_link = matches!(fault.spec.effect, Some(FaultEffect::Connections { .. }));
            let class = FaultClass {
                kind,
                is_between_nodes: !kind.targets_nodes() && !names_link,
                needs_drop: !self.allows_unused_links && drops_on_named_links(&fault.spec),
                table: fault.spec.table,
            };
            self.pending.insert(fault.id, class);
            self.started += 1;
            if let Some(Selection::Event(_)) = fault.spec.selection {
                self.awaits_event = false;
                self.aimed_count += 1;
            }
        } else if !self.has_invoked {
            self.pending.remove(&fault.id);
        } else if let Some(class) = self.pending.get_mut(&fault.id) {
            // A short window may fall between two operations.
            let may_miss_traffic = class.kind.only_drops_messages() && class.kind.repeats();
            class.needs_drop |= may_miss_traffic && self.open_ops == 0 && !self.allows_unused_links;
        }

        let has_only_servers = self.tasks.is_empty() && !self.has_clients;
        if has_only_servers || !self.running_tasks.is_empty() {
            self.on_work();
        }
    }

    fn on_task_event(&mut self, event: &NodeEvent) {
        match event.kind {
            NodeEventKind::Starting(_) => {
                self.running_tasks.insert(Arc::clone(&event.node));
                self.on_work();
            }
            NodeEventKind::Exited(_) | NodeEventKind::Killed | NodeEventKind::Problem(_) => {
                self.running_tasks.remove(&event.node);
            }
            _ => {}
        }
    }

    fn on_work(&mut self) {
        while let Some((_, class)) = self.pending.pop_first() {
            *self.overlapping.entry(class).or_default() += 1;
        }
    }

    fn is_on_unused_link(&self, class: &FaultClass) -> bool {
        let needs_no_links = self.allows_silence && self.silent_nodes.is_some();
        !needs_no_links
            && class
                .table
                .is_some_and(|table| self.unused_links.contains_key(&table))
    }

    /// Returns the number of faults of each kind that took effect.
    pub(super) fn counts(&self) -> BTreeMap<Fault, usize> {
        let mut counts = BTreeMap::new();
        for (class, count) in &self.overlapping {
            let has_traffic =
                !class.is_between_nodes || self.silent_nodes.is_none() || self.allows_silence;
            let duplicated_nothing = class.kind == Fault::Duplicate && self.lacks_datagrams;
            let dropped_nothing = class.needs_drop && !self.has_dropped;
            if has_traffic
                && !duplicated_nothing
                && !dropped_nothing
                && !self.is_on_unused_link(class)
            {
                *counts.entry(class.kind).or_default() += count;
            }
        }
        counts
    }

    /// Counts the faults of each kind, and names those that had no effect.
    pub(super) fn summary(&self) -> String {
        let counts = self.counts();
        let kinds = Vec::from_iter(counts.iter().map(|(kind, count)| format!("{count} {kind}")));
        let mut text = match counts.values().sum::<usize>() {
            0 => "No faults.".to_owned(),
            count => format!("{} ({}).", pluralize(count, "fault"), format_list(&kinds)),
        };

        for kind in &self.requested {
            if !counts.contains_key(kind) {
                text += &format!(" No {kind} fault took effect during the work.");
            }
        }

        for (from, to) in self.unused_links.values() {
            text += &format!(
                " Nothing was sent on the faulty link from {} to {}.",
                from.join(" or "),
                to.join(" or ")
            );
        }

        let needs_traffic = self.overlapping.keys().any(|class| class.is_between_nodes);
        if needs_traffic && self.silent_nodes.is_some() {
            text += " The nodes sent nothing to each other.";
        }
        text
    }

    /// Returns the reason and the remedy if no fault took effect.
    pub(super) fn find_gap(&self) -> Option<Gap> {
        if self.awaits_event {
            let reason = "no event matched `nemesis_after` while a fault waited. The events are \
                          `connect`, `accept`, and the `create`, `rename`, `remove`, `truncate` or \
                          `sync` of a file.";
            return Some(Gap {
                reason,
                advice: None,
            });
        }
        if !self.counts().is_empty() {
            return None;
        }

        let classes = &self.overlapping;
        let mut advice = None;
        let reason = if classes.is_empty() && self.has_hit_text_log {
            "the disk faults hit only text logs, which the programs neither sync nor read. If such \
             a file holds data, name it with `file` in a [[fault]]."
        } else if classes.is_empty() && !self.idle_disk_faults.is_empty() {
            "the disk faults touched no file. They affect only files that a node writes or syncs \
             in its working directory, and whose path contains any given `file`. A full disk \
             affects only writes that need a new block of 4 KiB."
        } else if classes.is_empty() && !self.open_commands.is_empty() {
            "the command of the fault never succeeded. Its output is in the directory `nodes`."
        } else if self.started == 0 {
            advice = Some("Try a longer run or other faults.");
            "none of the requested faults started, because the syncs or messages that they wait \
             for never occurred."
        } else if classes.is_empty() {
            advice = Some("Try a longer run, a lower --nemesis-interval, or a [[fault]].");
            "no fault was active while a client or a task was at work."
        } else if classes.keys().all(|class| class.kind == Fault::Duplicate) {
            "the nodes sent no UDP datagrams to each other, and TCP discards duplicates. Choose \
             another fault."
        } else if classes.keys().any(|class| class.needs_drop) {
            "the faults dropped nothing. Make them longer. For a [[fault]], check that the \
             programs use its link from `from` to `to`, and that they send more than any \
             `after_bytes`."
        } else if classes.keys().any(|class| self.is_on_unused_link(class)) {
            "the programs sent nothing on the link of the [[fault]]. Check its `from` and `to`."
        } else {
            "the faults affect only the traffic between nodes, and there was none. Check that the \
             nodes form one cluster, or inject faults such as kill and pause."
        };
        Some(Gap { reason, advice })
    }
}

/// The reason why no fault took effect.
pub(super) struct Gap {
    pub(super) reason: &'static str,
    /// A suggested change to the run's options. Graded runs omit it.
    pub(super) advice: Option<&'static str>,
}

/// Returns the `from` and `to` of the `[[fault]]` tables that count only if their links are used.
fn required_links(scenario: &Scenario) -> BTreeMap<usize, (Vec<String>, Vec<String>)> {
    let mut links = BTreeMap::new();
    for (table, fault) in scenario.faults.iter().enumerate() {
        if let FaultRequest::Links { from, to, .. } = &fault.effect
            && !scenario.may_avoid_links
        {
            links.insert(table, (from.clone(), to.clone()));
        }
    }
    links
}

/// A black hole is left out, because the run may end before its connections do.
fn drops_on_named_links(spec: &FaultSpec) -> bool {
    match spec.effect {
        Some(FaultEffect::Cut { .. }) => spec.kind == Fault::Partition,
        Some(FaultEffect::Connections {
            effect: LinkFault::Cut { how } | LinkFault::Loss { how, .. },
            ..
        }) => how != FailureMode::BlackHole,
        _ => false,
    }
}
