//! Counts the faults that took effect while work was in progress.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::formatting::{format_list, pluralize};

use crate::event::{Event, FaultEffect, FaultEvent, NodeEvent, NodeEventKind};
use crate::options::Fault;
use crate::workload::scenario::{Layout, Role, Transport};

/// The faults of a run, as far as they could affect its result.
///
/// Work is in progress between the first and the last operation of the clients, and while a task
/// runs. In a scenario with neither, the servers' own activity is the work.
#[derive(Default)]
pub(super) struct FaultCoverage {
    tasks: BTreeSet<String>,
    has_clients: bool,
    running_task: Option<Arc<str>>,
    has_invoked: bool,
    /// The node of each process, until two nodes have exchanged data over TCP. Always `None` for
    /// nodes on stdio, because many workloads have solutions that send no messages.
    silent_nodes: Option<BTreeMap<String, usize>>,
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
}

impl FaultCoverage {
    pub(super) fn new(layout: &Layout) -> Self {
        let processes = || layout.ids.iter().cloned().enumerate();
        let tasks = processes().filter(|(index, _)| layout.processes[*index].role == Role::Task);
        let nodes = processes().map(|(index, id)| (id, layout.node_of(index)));
        let nodes = nodes.filter(|(_, node)| *node < layout.node_count);
        Self {
            tasks: tasks.map(|(_, id)| id).collect(),
            has_clients: !layout.clients.is_empty(),
            silent_nodes: (layout.transport != Some(Transport::Stdio)).then(|| nodes.collect()),
            ..Self::default()
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Invoke(_) | Event::Complete(_) => {
                self.has_invoked = true;
                self.on_work();
            }
            Event::Message(message) => {
                self.silent_nodes.take_if(|nodes| {
                    let link = nodes.get(&*message.src).zip(nodes.get(&*message.dest));
                    link.is_some_and(|(from, to)| from != to)
                });
            }
            Event::Fault(fault) if !fault.spec.is_final => self.on_fault(fault),
            Event::Node(event) if self.tasks.contains(&*event.node) => self.on_task_event(event),
            Event::Fault(_) | Event::Node(_) => {}
        }
    }

    fn on_fault(&mut self, fault: &FaultEvent) {
        if fault.is_start {
            let kind = fault.spec.kind;
            let names_link = matches!(fault.spec.effect, Some(FaultEffect::Connections { .. }));
            let is_between_nodes = !kind.targets_nodes() && !names_link;
            self.pending.insert(
                fault.id,
                FaultClass {
                    kind,
                    is_between_nodes,
                },
            );
            self.started += 1;
        } else if !self.has_invoked {
            self.pending.remove(&fault.id);
        }
        if self.running_task.is_some() || self.tasks.is_empty() && !self.has_clients {
            self.on_work();
        }
    }

    fn on_task_event(&mut self, event: &NodeEvent) {
        match event.kind {
            NodeEventKind::Starting(_) => {
                self.running_task = Some(Arc::clone(&event.node));
                self.on_work();
            }
            NodeEventKind::Exited(_) | NodeEventKind::Killed | NodeEventKind::Problem(_) => {
                self.running_task.take_if(|task| *task == event.node);
            }
            _ => {}
        }
    }

    fn on_work(&mut self) {
        while let Some((_, class)) = self.pending.pop_first() {
            *self.overlapping.entry(class).or_default() += 1;
        }
    }

    /// Returns the number of faults of each kind that took effect.
    pub(super) fn counts(&self) -> BTreeMap<Fault, usize> {
        let mut counts = BTreeMap::new();
        for (class, count) in &self.overlapping {
            if !class.is_between_nodes || self.silent_nodes.is_none() {
                *counts.entry(class.kind).or_default() += count;
            }
        }
        counts
    }

    /// Returns a sentence that counts the faults of each kind.
    pub(super) fn summary(&self) -> String {
        let counts = self.counts();
        let kinds = Vec::from_iter(counts.iter().map(|(kind, count)| format!("{count} {kind}")));
        match counts.values().sum::<usize>() {
            0 => "No faults.".to_owned(),
            count => format!("{} ({}).", pluralize(count, "fault"), format_list(&kinds)),
        }
    }

    /// Returns the reason and the remedy if no fault took effect.
    pub(super) fn find_gap(&self) -> Option<&'static str> {
        self.counts().is_empty().then_some(match (self.started, self.overlapping.len()) {
            (0, _) => {
                "none of the requested faults started, because the syncs or messages that they \
                 wait for never occurred. Try a longer run or other faults."
            }
            (_, 0) => {
                "no fault was active while a client or a task was at work. Make the test longer, \
                 lower --nemesis-interval, or schedule a [[fault]]."
            }
            _ => {
                "the faults affect only the traffic between nodes, and there was none. Check that \
                 the nodes form one cluster, or inject faults such as kill and pause."
            }
        })
    }
}
