//! Tracks the writes that one session has observed, and checks each of its reads against them.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::explain::{
    StepBuilder, VisibleWrite, explain_missed_cause, explain_missed_write, is_older,
};
use super::{AccessIndex, OP_COST, Violations};
use crate::budget::Budget;
use crate::consistency::dependency_graph::{DependencyGraph, INITIAL, NONE};
use crate::consistency::witness::WitnessStep;

/// A write that a read observed. The default has a lower rank than any write.
#[derive(Clone, Copy, Default)]
struct Observation {
    /// The rank of the write in its session. See `DependencyGraph::rank`.
    rank: u32,
    /// The node of the read.
    read: u32,
}

impl Observation {
    /// Replaces the observation if `read` observed a later write of the same session.
    fn keep_latest(&mut self, graph: &DependencyGraph, read: u32) {
        let rank = graph.rank(graph.node(read).source);
        if rank > self.rank {
            *self = Self { rank, read };
        }
    }
}

/// The writes that one session has observed or made so far.
#[derive(Default)]
pub(super) struct SessionView {
    /// For each writer session, the latest observed write to any key.
    latest_by_session: BTreeMap<u32, Observation>,
    /// For each key and writer session, the latest observed write.
    latest_by_key_and_session: FxHashMap<(u32, u32), Observation>,
    /// The last read of each key.
    last_read: FxHashMap<u32, u32>,
    /// The last read that observed each write.
    reads: FxHashMap<u32, u32>,
    /// This session's last write to each key.
    last_write: FxHashMap<u32, u32>,
    /// The reads of each key since this session last wrote it.
    recent_reads: FxHashMap<u32, Vec<u32>>,
    /// For each key and writer session, the latest write observed before this session last wrote
    /// the key.
    prior: FxHashMap<(u32, u32), Observation>,
    /// For each write, a read that observed it before this session last wrote the key.
    prior_reads: FxHashMap<u32, u32>,
}

impl SessionView {
    pub(super) fn record_read(&mut self, graph: &DependencyGraph, id: u32) {
        let node = graph.node(id);
        self.last_read.insert(node.key, id);
        self.recent_reads.entry(node.key).or_default().push(id);
        if node.source == INITIAL {
            return;
        }

        let writer_session = graph.node(node.source).session;
        self.reads.insert(node.source, id);
        self.latest_by_session
            .entry(writer_session)
            .or_default()
            .keep_latest(graph, id);
        self.latest_by_key_and_session
            .entry((node.key, writer_session))
            .or_default()
            .keep_latest(graph, id);
    }

    pub(super) fn record_write(&mut self, graph: &DependencyGraph, id: u32) {
        let key = graph.node(id).key;
        self.last_write.insert(key, id);
        for read in self.recent_reads.remove(&key).unwrap_or_default() {
            let source = graph.node(read).source;
            if source != INITIAL {
                let writer_session = graph.node(source).session;
                self.prior
                    .entry((key, writer_session))
                    .or_default()
                    .keep_latest(graph, read);
                self.prior_reads.insert(source, read);
            }
        }
    }

    pub(super) fn check_read(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
        violations: &mut Violations,
    ) {
        if violations.read_your_writes.is_none() {
            violations.read_your_writes = self.check_read_your_writes(graph, read);
        }
        if violations.monotonic_reads.is_none() {
            violations.monotonic_reads = self.check_monotonic_reads(graph, read);
        }
        if violations.monotonic_writes.is_none() {
            violations.monotonic_writes = self.check_monotonic_writes(graph, index, read);
        }
    }

    /// Returns the latest observed write to `key` by `session`, or the default if there is none.
    fn latest_observation(&self, key: u32, session: u32) -> Observation {
        self.latest_by_key_and_session
            .get(&(key, session))
            .copied()
            .unwrap_or_default()
    }

    /// Returns a violation if the read observed a version older than the session's last write.
    fn check_read_your_writes(
        &self,
        graph: &DependencyGraph,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let source = node.source;
        let own_write = *self.last_write.get(&node.key)?;
        if source == own_write {
            return None;
        }

        let mut steps = StepBuilder::new(graph);
        if is_older(graph, source, own_write) {
            steps.session_order(source, own_write);
        } else {
            let prior_read = self.find_prior_read(graph, source)?;
            steps.visible_through(source, prior_read);
            steps.session_order(prior_read, own_write);
        }
        steps.session_order(own_write, read);
        Some(steps.stale_read(read, own_write))
    }

    /// Returns a read that observed `write` or a newer version before this session last wrote the
    /// key.
    fn find_prior_read(&self, graph: &DependencyGraph, write: u32) -> Option<u32> {
        let writer = graph.node(write);
        if let Some(prior) = self.prior.get(&(writer.key, writer.session))
            && !writer.is_indeterminate
            && prior.rank >= graph.rank(write)
        {
            return Some(prior.read);
        }
        self.prior_reads.get(&write).copied()
    }

    /// Returns a violation if the read observed an older version than an earlier read did.
    fn check_monotonic_reads(
        &self,
        graph: &DependencyGraph,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let last_read = *self.last_read.get(&node.key)?;
        if let Some(newer) = self.find_newer_observation(graph, node.source) {
            return Some(explain_missed_write(graph, read, newer));
        }

        let last_source = graph.node(last_read).source;
        if last_source == node.source {
            return None;
        }

        // The value has changed. It must be neither the initial one, nor one that was read before.
        let mut steps = StepBuilder::new(graph);
        if node.source != INITIAL {
            let earlier_read = *self.reads.get(&node.source)?;
            steps.reads_from(earlier_read);
            steps.session_order(earlier_read, last_read);
        }
        steps.reads_from(last_read);
        steps.session_order(last_read, read);
        Some(steps.stale_read(read, last_source))
    }

    /// Returns an observed write that follows `write` in its session and has the same key.
    fn find_newer_observation(&self, graph: &DependencyGraph, write: u32) -> Option<VisibleWrite> {
        if write == INITIAL || graph.node(write).is_indeterminate {
            return None;
        }

        let writer = graph.node(write);
        let latest = self.latest_observation(writer.key, writer.session);
        if latest.rank <= graph.rank(write) {
            return None;
        }
        Some(VisibleWrite::read_by(graph, latest.read))
    }

    /// Returns a violation if the read misses a write although a later write by the same session
    /// was observed.
    fn check_monotonic_writes(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
    ) -> Option<Vec<WitnessStep>> {
        let node = graph.node(read);
        let newer = if node.source == INITIAL {
            self.find_visible_first_write(graph, index, node.key)?
        } else {
            self.find_visible_overwrite(graph, index, node.source)?
        };
        Some(explain_missed_write(graph, read, newer))
    }

    /// Returns a session's first write to `key`, if a later write of that session was observed.
    fn find_visible_first_write(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        key: u32,
    ) -> Option<VisibleWrite> {
        // Sorted by session.
        let first_writes = &index.first_writes[key as usize];
        let session_of = |write: &u32| graph.node(*write).session;

        for (session, latest) in &self.latest_by_session {
            let Ok(position) = first_writes.binary_search_by_key(session, session_of) else {
                continue;
            };
            let write = first_writes[position];
            if graph.rank(write) < latest.rank {
                return Some(VisibleWrite {
                    write,
                    observer: latest.read,
                });
            }
        }
        None
    }

    /// Returns a visible write that follows `write` in its session and has the same key.
    fn find_visible_overwrite(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        write: u32,
    ) -> Option<VisibleWrite> {
        let writer = graph.node(write);
        if writer.is_indeterminate {
            return None;
        }

        let next = index.next_write[write as usize];
        if next != NONE
            && let Some(latest) = self.latest_by_session.get(&writer.session)
            && graph.rank(next) <= latest.rank
        {
            return Some(VisibleWrite {
                write: next,
                observer: latest.read,
            });
        }
        // The index lacks the indeterminate writes.
        self.find_newer_observation(graph, write)
    }

    /// Records a violation if the session observed a write, but this read misses a version that the
    /// writer had read before that write.
    pub(super) fn check_writes_follow_reads(
        &self,
        graph: &DependencyGraph,
        index: &AccessIndex,
        read: u32,
        violations: &mut Violations,
        budget: &Budget<'_>,
    ) {
        if violations.writes_follow_reads.is_some() || violations.exhausted.is_some() {
            return;
        }

        let key = graph.node(read).key;
        for (&session, latest) in &self.latest_by_session {
            let Some(accesses) = index.accesses.get(&(key, session)) else {
                continue;
            };
            let visible_accesses = accesses
                .iter()
                .copied()
                .take_while(|access| graph.rank(*access) <= latest.rank);
            let last_write = visible_accesses
                .clone()
                .filter(|access| graph.node(*access).is_write)
                .last();
            let latest_on_key = self.latest_observation(key, session);
            let observer = latest.read;

            for cause in visible_accesses.filter(|access| graph.node(*access).is_read()) {
                violations.exhausted = budget.spend(OP_COST, 0);
                if violations.exhausted.is_some() {
                    return;
                }

                let overwrite = if let Some(write) = last_write
                    && write >= cause
                {
                    Some(VisibleWrite { write, observer })
                } else if latest_on_key.rank >= graph.rank(cause) {
                    Some(VisibleWrite::read_by(graph, latest_on_key.read))
                } else {
                    None
                };
                if let Some(steps) = explain_missed_cause(graph, read, cause, observer, overwrite) {
                    violations.writes_follow_reads = Some(steps);
                    return;
                }
            }
        }
    }
}
