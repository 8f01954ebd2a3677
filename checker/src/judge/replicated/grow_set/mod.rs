//! A set that elements are added to and never removed from, read at several nodes.
//!
//! - The last final read of every node contains every acknowledged element (`lost-element`), and
//!   all of them contain the same (`diverged`).
//! - What a node has shown it goes on showing: a read lacks nothing that an earlier read of the
//!   same node contained (`lost-element`).
//! - A read contains nothing that was not added before, or whose add failed (`phantom-element`),
//!   and nothing twice (`duplicate-element`).
//!
//! A read need not contain what other nodes had acknowledged before. How long that takes is a
//! figure, `stable_latency_ms`: from the moment an element is known (acknowledged, or read for the
//! first time) until the last read that lacks it.
//!
//! Takes `O(rn)` for r reads and n elements.

mod ends;
mod latency;

use rustc_hash::FxHashMap;

use super::{function, unsupported, violation};
use crate::EventKind;
use crate::judge::outcome::{Judgement, UnsupportedOp, Violation};
use crate::recorded::{History, Recorded, Replicas, Val};
use crate::run::{Findings, not_tested};
use crate::words::counted;

/// Maximum number of elements without an add that are distinguished.
const MAX_PHANTOMS: usize = 10_000;

/// Judges a history of `add` (or `broadcast`) and `read`, which returns a list.
pub(in crate::judge) fn judge(history: &History) -> Result<Judgement, UnsupportedOp> {
    Ok(GrowSet::of(history)?.judgement())
}

/// Whether all nodes that were read in the end show the same, with all that was acknowledged.
pub(in crate::judge) fn has_converged(history: &History) -> bool {
    GrowSet::of(history).is_ok_and(|set| {
        let is_read = !set.final_reads().is_empty();
        is_read && set.lost().is_empty() && set.diverged().is_empty()
    })
}

/// What is known of the set after all events.
struct GrowSet<'a> {
    history: &'a History,
    replicas: Replicas,
    elements: Vec<Element>,
    numbers: FxHashMap<Val, usize>,
    phantom_count: usize,
    /// By replica.
    nodes: Vec<Node>,
    reads: u64,
    not_lists: u64,
    phantoms: Findings<Violation>,
    duplicates: Findings<Violation>,
    vanished: Findings<Violation>,
}

/// An element that was added or read.
#[derive(Debug, Default)]
struct Element {
    value: Val,
    /// The operation that added it first.
    add: Option<u32>,
    is_acknowledged: bool,
    /// Number of adds that did not fail.
    attempts: u32,
    /// When it was first certain that it is there: acknowledged, or in a read.
    known_ns: Option<u64>,
    /// The reads that were invoked last of those that contain it and of those that lack it.
    present: Option<u32>,
    absent: Option<u32>,
    /// The number of the read that contained it last.
    last_read: u64,
}

/// A node's copy of the set.
#[derive(Debug, Default)]
struct Node {
    /// By element.
    shown: Vec<Option<Shown>>,
    last: Option<FinalRead>,
}

/// The first read in which a node showed an element.
#[derive(Debug, Clone, Copy)]
struct Shown {
    read: u32,
    ret: u32,
    /// Whether a later read of the node lacked it.
    has_vanished: bool,
}

/// The last final read of a node.
#[derive(Debug)]
struct FinalRead {
    op: u32,
    /// By element.
    contains: Vec<bool>,
}

impl<'a> GrowSet<'a> {
    fn of(history: &'a History) -> Result<Self, UnsupportedOp> {
        let replicas = Replicas::of(history, |op| function(history, op) == "read");
        let mut set = Self {
            history,
            elements: Vec::new(),
            numbers: FxHashMap::default(),
            phantom_count: 0,
            nodes: replicas.names.iter().map(|_| Node::default()).collect(),
            replicas,
            reads: 0,
            not_lists: 0,
            phantoms: Findings::new(),
            duplicates: Findings::new(),
            vanished: Findings::new(),
        };
        for (number, completes) in history.events() {
            let op = &history.ops[number as usize];
            match (function(history, op), completes) {
                ("add", false) => set.add_invoked(number, op),
                ("add", true) => set.add_completed(op),
                ("read", false) => {}
                ("read", true) => set.read_completed(number, op),
                _ => {
                    let known = "unknown grow-only set function (expected add or read)";
                    return Err(unsupported(op, known));
                }
            }
        }
        Ok(set)
    }

    fn element(&mut self, value: Val) -> usize {
        let fresh = self.elements.len();
        let number = *self.numbers.entry(value).or_insert(fresh);
        if number == fresh {
            self.elements.push(Element {
                value,
                ..Element::default()
            });
        }
        number
    }

    fn add_invoked(&mut self, number: u32, op: &Recorded) {
        let at = self.element(op.argument);
        self.elements[at].attempts += 1;
        self.elements[at].add.get_or_insert(number);
    }

    fn add_completed(&mut self, op: &Recorded) {
        let at = self.element(op.argument);
        let element = &mut self.elements[at];
        if op.end == EventKind::Fail {
            element.attempts -= 1;
        } else {
            element.is_acknowledged = true;
            element.known_ns.get_or_insert(op.ret_ns);
        }
    }

    fn read_completed(&mut self, number: u32, op: &Recorded) {
        if op.end != EventKind::Ok {
            return;
        }
        let Some(items) = self.history.values.items(op.answer) else {
            self.not_lists += 1;
            return;
        };
        self.reads += 1;
        self.mark(number, items);
        self.compare_with_earlier(number, op);
        if self.replicas.is_final[number as usize] {
            self.keep_final(number);
        }
    }

    /// Marks the elements that a read contains, and finds phantoms and duplicates.
    fn mark(&mut self, read: u32, items: &[Val]) {
        for item in items {
            if !self.numbers.contains_key(item) {
                let found = self.phantom(read, *item);
                self.phantoms.add(|| found);
                if self.phantom_count >= MAX_PHANTOMS {
                    continue;
                }
                self.phantom_count += 1;
            }
            let at = self.element(*item);
            if std::mem::replace(&mut self.elements[at].last_read, self.reads) == self.reads {
                let found = self.duplicate(read, *item);
                self.duplicates.add(|| found);
            }
        }
    }

    /// Notes of every element whether the read contains it, and finds vanished ones.
    fn compare_with_earlier(&mut self, read: u32, op: &Recorded) {
        let node = &mut self.nodes[self.replicas.of_op[read as usize] as usize];
        node.shown.resize(self.elements.len(), None);
        let mut vanished = Vec::new();
        for (element, shown) in self.elements.iter_mut().zip(&mut node.shown) {
            if element.last_read == self.reads {
                element.known_ns.get_or_insert(op.ret_ns);
                element.present = element.present.max(Some(read));
                shown.get_or_insert(Shown {
                    read,
                    ret: op.ret,
                    has_vanished: false,
                });
                continue;
            }
            element.absent = element.absent.max(Some(read));
            if let Some(shown) = shown
                && shown.ret < op.call
                && !std::mem::replace(&mut shown.has_vanished, true)
            {
                vanished.push((element.value, shown.read));
            }
        }
        for (value, first) in vanished {
            let found = self.vanished_from(read, value, first);
            self.vanished.add(|| found);
        }
    }

    fn keep_final(&mut self, op: u32) {
        let last = &mut self.nodes[self.replicas.of_op[op as usize] as usize].last;
        if last.as_ref().is_none_or(|last| last.op < op) {
            let contains = self.elements.iter();
            let contains = contains.map(|element| element.last_read == self.reads);
            let contains = contains.collect();
            *last = Some(FinalRead { op, contains });
        }
    }

    fn name(&self, op: u32) -> &str {
        &self.replicas.names[self.replicas.of_op[op as usize] as usize]
    }

    fn cite(&self, op: u32) -> String {
        self.history.cite(op)
    }

    fn show(&self, value: Val) -> String {
        self.history.values.show(value)
    }

    fn phantom(&self, read: u32, value: Val) -> Violation {
        let (node, value, cited) = (self.name(read), self.show(value), self.cite(read));
        let text = format!("{cited} on {node} returned {value}, which had not been added.");
        violation("phantom-element", text, [read])
    }

    fn duplicate(&self, read: u32, value: Val) -> Violation {
        let (node, value, cited) = (self.name(read), self.show(value), self.cite(read));
        let text = format!("{cited} on {node} returned {value} twice.");
        violation("duplicate-element", text, [read])
    }

    fn vanished_from(&self, read: u32, value: Val, first: u32) -> Violation {
        let (node, value) = (self.name(read), self.show(value));
        let (before, cited) = (self.cite(first), self.cite(read));
        let text = format!(
            "{cited} on {node} did not return {value}, although {before} had returned it on the \
             same node."
        );
        violation("lost-element", text, [first, read])
    }

    fn judgement(mut self) -> Judgement {
        let findings = self
            .lost()
            .then(std::mem::take(&mut self.vanished))
            .then(std::mem::take(&mut self.phantoms))
            .then(self.refused_but_shown())
            .then(std::mem::take(&mut self.duplicates))
            .then(self.diverged());
        let count = |is_it: fn(&Element) -> bool| self.elements.iter().filter(|e| is_it(e)).count();
        let acknowledged = count(|element| element.is_acknowledged);
        let not_tested = &*not_tested("no element was acknowledged");
        let doubt = if self.not_lists > 0 {
            Some("Some reads did not return a list, so their contents could not be checked.")
        } else if self.final_reads().is_empty() {
            Some("No final read succeeded, so lost elements could not be checked.")
        } else if acknowledged == 0 {
            Some(not_tested)
        } else {
            None
        };
        let mut figures = std::collections::BTreeMap::from([
            ("elements", count(|element| element.add.is_some()).into()),
            ("acknowledged", acknowledged.into()),
            ("reads", self.reads.into()),
        ]);
        figures.extend(self.stable_latency_ms().map(|ms| ("stable_latency_ms", ms)));
        Judgement {
            noun: "set",
            objects: 1,
            judged: self.history.ops.len(),
            doubt: doubt.map(str::to_owned),
            finding: Some(format!(
                "All nodes converged on the same set, including {}.",
                counted(acknowledged, "acknowledged element")
            )),
            figures,
            ..Judgement::of(findings)
        }
    }
}

#[cfg(test)]
mod tests;
