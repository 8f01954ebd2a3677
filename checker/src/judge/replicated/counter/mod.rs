//! Eventual consistency of a counter that is added to and read at several nodes.
//!
//! - The last final read of a node is the sum of all acknowledged adds and of some subset of the
//!   indeterminate ones; and it is the same on every node.
//! - A read contains what its node had acknowledged before the read was invoked, and nothing that
//!   had not been invoked when it completed.
//! - Where nothing is subtracted, what was shown stays: a node shows it from then on, and what it
//!   acknowledged since comes on top of that. In the end it is there on all nodes, and so is what
//!   any of them acknowledged since. With that a read proves which indeterminate adds took effect.
//!
//! A read need not contain what *other* nodes had acknowledged before: a replicated counter cannot
//! know it during a partition. Such reads are a figure, `stale_reads`.
//!
//! Takes `O(n log n)` for n operations, and the number of different sums of indeterminate adds.

mod explain;
mod proved;
mod sums;

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;
use serde_json::{Map, Number, Value};

use super::{amount, function, unsupported, violation};
use crate::EventKind;
use crate::judge::outcome::{Judgement, UnsupportedOp, Violation};
use crate::recorded::{History, Recorded, Replicas};
use crate::run::{Findings, not_tested};
use crate::words::natural_order;
use proved::{Proved, Shown};
use sums::Sums;

/// Judges a history of `add` (its argument is the difference) and `read`.
pub(in crate::judge) fn judge(history: &History) -> Result<Judgement, UnsupportedOp> {
    Ok(Counter::of(history)?.judgement())
}

/// Whether all nodes that were read in the end show the same possible sum.
pub(in crate::judge) fn has_converged(history: &History) -> bool {
    Counter::of(history).is_ok_and(|counter| {
        let (findings, _) = counter.judge_final();
        findings.is_empty() && counter.final_reads().next().is_some()
    })
}

/// What is known of the counter after all events.
struct Counter<'a> {
    history: &'a History,
    replicas: Replicas,
    attempted: Span,
    acknowledged: Span,
    /// By replica.
    nodes: Vec<Node>,
    indeterminate: Vec<Add>,
    /// By reads of all nodes but the final ones, which are compared with each other.
    proved: Proved,
    pending_reads: FxHashMap<u32, Bounds>,
    reads: u64,
    not_integers: u64,
    stale_reads: u64,
    stale_worst: i128,
    misreads: Findings<Violation>,
    regressions: Findings<Violation>,
}

/// A sum of differences, the positive and the negative ones apart.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Span {
    up: i128,
    down: i128,
}

impl Span {
    fn add(&mut self, delta: i128) {
        self.up = self.up.saturating_add(delta.max(0));
        self.down = self.down.saturating_add(delta.min(0));
    }

    fn remove(&mut self, delta: i128) {
        self.up = self.up.saturating_sub(delta.max(0));
        self.down = self.down.saturating_sub(delta.min(0));
    }

    fn sum(self) -> i128 {
        self.up.saturating_add(self.down)
    }
}

/// An add that may have taken effect.
#[derive(Debug, Clone)]
struct Add {
    op: u32,
    delta: i128,
}

/// A node's copy of the counter.
#[derive(Debug, Default)]
struct Node {
    acknowledged: Span,
    /// By its own reads and adds.
    proved: Proved,
    /// Its last final read.
    last: Option<FinalRead>,
}

/// What a read had to contain when it was invoked.
#[derive(Debug, Clone, Copy)]
struct Bounds {
    here: Span,
    anywhere: Span,
    floor: Option<(i128, Shown)>,
}

#[derive(Debug, Clone, Copy)]
struct FinalRead {
    value: i128,
    op: u32,
}

impl<'a> Counter<'a> {
    fn of(history: &'a History) -> Result<Self, UnsupportedOp> {
        let replicas = Replicas::of(history, |op| function(history, op) == "read");
        let mut counter = Self {
            history,
            attempted: Span::default(),
            acknowledged: Span::default(),
            nodes: replicas.names.iter().map(|_| Node::default()).collect(),
            replicas,
            indeterminate: Vec::new(),
            proved: Proved::default(),
            pending_reads: FxHashMap::default(),
            reads: 0,
            not_integers: 0,
            stale_reads: 0,
            stale_worst: 0,
            misreads: Findings::new(),
            regressions: Findings::new(),
        };
        for (number, completes) in history.events() {
            let op = &history.ops[number as usize];
            match (function(history, op), completes) {
                ("add", false) => counter.add_invoked(number, op),
                ("add", true) => counter.add_completed(number, op),
                ("read", false) => counter.read_invoked(number),
                ("read", true) => counter.read_completed(number, op),
                _ => {
                    return Err(unsupported(
                        op,
                        "unknown counter function (expected add or read)",
                    ));
                }
            }
        }
        Ok(counter)
    }

    fn node(&self, op: u32) -> u32 {
        self.replicas.of_op[op as usize]
    }

    fn name(&self, op: u32) -> &str {
        &self.replicas.names[self.node(op) as usize]
    }

    fn cite(&self, op: u32) -> String {
        self.history.cite(op)
    }

    fn add_invoked(&mut self, number: u32, op: &Recorded) {
        let Some(delta) = amount(self.history, op.argument) else {
            self.not_integers += 1;
            return;
        };
        self.attempted.add(delta);
        if op.is_indeterminate() {
            self.indeterminate.push(Add { op: number, delta });
        }
    }

    fn add_completed(&mut self, op: u32, recorded: &Recorded) {
        let Some(delta) = amount(self.history, recorded.argument) else {
            return;
        };
        if recorded.end == EventKind::Fail {
            self.attempted.remove(delta);
            return;
        }
        let node = self.node(op);
        let replica = &mut self.nodes[node as usize];
        replica.acknowledged.add(delta);
        replica.proved.add(recorded.call, delta);
        self.proved.add(recorded.call, delta);
        self.acknowledged.add(delta);
    }

    fn read_invoked(&mut self, op: u32) {
        let node = &self.nodes[self.node(op) as usize];
        let bounds = Bounds {
            here: node.acknowledged,
            anywhere: self.acknowledged,
            floor: node.proved.least(),
        };
        self.pending_reads.insert(op, bounds);
    }

    fn read_completed(&mut self, op: u32, recorded: &Recorded) {
        let bounds = self.pending_reads.remove(&op);
        let (Some(bounds), EventKind::Ok) = (bounds, recorded.end) else {
            return;
        };
        let Some(value) = amount(self.history, recorded.answer) else {
            self.not_integers += 1;
            return;
        };
        self.reads += 1;
        self.judge_bounds(op, bounds, value);
        self.judge_direction(op, bounds, value);
        let is_final = self.replicas.is_final[op as usize];
        // What cannot have been there proves nothing.
        if value <= self.attempted.up {
            let shown = Shown::new(op, recorded, value);
            let node = self.node(op) as usize;
            self.nodes[node].proved.read(shown);
            if !is_final {
                self.proved.read(shown);
            }
        }
        let last = &mut self.nodes[self.replicas.of_op[op as usize] as usize].last;
        if is_final && last.is_none_or(|last| last.op < op) {
            *last = Some(FinalRead { value, op });
        }
    }

    fn judge_bounds(&mut self, op: u32, bounds: Bounds, value: i128) {
        let low = bounds.here.up.saturating_add(self.attempted.down);
        let high = self.attempted.up.saturating_add(bounds.here.down);
        let read = || format!("{} read {value} on {}", self.cite(op), self.name(op));
        let found = if value < low {
            let text = format!(
                "{}, expected at least {low} given the adds that this node had already \
                 acknowledged.",
                read()
            );
            Some(violation("lost-add", text, [op]))
        } else if value > high {
            let text = format!(
                "{}, expected at most {high} given the adds that had started by then.",
                read()
            );
            Some(violation("phantom-add", text, [op]))
        } else {
            None
        };
        if let Some(found) = found {
            self.misreads.add(|| found);
        }
        let expected = bounds.anywhere.up.saturating_add(self.attempted.down);
        if value < expected {
            self.stale_reads += 1;
            self.stale_worst = self.stale_worst.max(expected.saturating_sub(value));
        }
    }

    /// A node that only adds never shows less than it has shown and acknowledged since.
    fn judge_direction(&mut self, op: u32, bounds: Bounds, value: i128) {
        let only_grows = self.attempted.down == 0;
        let floor = bounds.floor.filter(|(floor, _)| value < *floor);
        let Some((floor, shown)) = floor.filter(|_| only_grows) else {
            return;
        };
        let (node, earlier, before) = (self.name(op), self.cite(shown.op), shown.value);
        let this = self.cite(op);
        if value < before {
            let text = format!(
                "{this} read {value} on {node}, after {earlier} had read {before} on the same \
                 node. Nothing had been subtracted."
            );
            let ops = [shown.op, op];
            self.regressions
                .add(|| violation("counter-regress", text, ops));
        } else {
            let text = format!(
                "{this} read {value} on {node}, expected at least {floor}. The node had returned \
                 {before} ({earlier}) and then acknowledged adds totaling {}.",
                floor.saturating_sub(before)
            );
            let ops = [shown.op, op];
            self.misreads.add(|| violation("lost-add", text, ops));
        }
    }

    fn final_reads(&self) -> impl Iterator<Item = FinalRead> {
        self.nodes.iter().filter_map(|node| node.last)
    }

    /// The final reads by value, those of each value in the order of their nodes.
    fn final_groups(&self) -> BTreeMap<i128, Vec<u32>> {
        let mut groups: BTreeMap<i128, Vec<u32>> = BTreeMap::new();
        for read in self.final_reads() {
            groups.entry(read.value).or_default().push(read.op);
        }
        for reads in groups.values_mut() {
            reads.sort_by(|a, b| natural_order(self.name(*a), self.name(*b)));
        }
        groups
    }

    /// Judges the last final reads. Also returns the number of undecided values.
    fn judge_final(&self) -> (Findings<Violation>, u64) {
        let groups = self.final_groups();
        let sum = self.acknowledged.sum();
        let (mut findings, mut undecided) = (Findings::new(), 0);
        let unknown = self.indeterminate_sums(&mut findings);
        for (value, reads) in &groups {
            match unknown.contains(value.saturating_sub(sum)) {
                Some(true) => {}
                Some(false) => findings.add(|| self.explain(*value, reads, &unknown)),
                None => undecided += 1,
            }
        }
        let mut disagreement = Findings::new();
        if groups.len() > 1 {
            disagreement.add(|| self.diverged(&groups));
        }
        (findings.then(disagreement), undecided)
    }

    /// The possible sums of indeterminate adds.
    fn indeterminate_sums(&self, findings: &mut Findings<Violation>) -> Sums {
        let mut adds = self.indeterminate.iter().peekable();
        let mut sums = Sums::default();
        let only_grows = self.attempted.down == 0;
        for (least, shown) in self.proved.floors().take_while(|_| only_grows) {
            let call = |add: &Add| self.history.ops[add.op as usize].call;
            let invoked = std::iter::from_fn(|| adds.next_if(|add| call(add) < shown.ret));
            sums.extend(invoked.map(|add| add.delta));
            let floor = least.saturating_sub(self.acknowledged.sum());
            if floor > sums.greatest() {
                let excess = floor.saturating_sub(sums.greatest());
                findings.add(|| self.too_much(shown, excess));
            }
            sums.keep_from(floor);
        }
        sums.extend(adds.map(|add| add.delta));
        sums
    }

    /// Nodes that end with different values.
    fn diverged(&self, groups: &BTreeMap<i128, Vec<u32>>) -> Violation {
        let ends = groups.iter();
        let ends = ends.map(|(value, reads)| format!("{value} on {}", self.nodes_of(reads)));
        let ends: Vec<String> = ends.collect();
        let text = format!("the final reads returned {}.", ends.join(", and "));
        violation("diverged", text, groups.values().flatten().copied())
    }

    fn judgement(mut self) -> Judgement {
        let (finals, undecided) = self.judge_final();
        let misreads = std::mem::take(&mut self.misreads);
        let regressions = std::mem::take(&mut self.regressions);
        let findings = finals.then(misreads).then(regressions);
        let not_tested = &*not_tested("nothing was added");
        let doubt = if self.not_integers > 0 {
            Some("Some values are not integers, so the total could not be checked.")
        } else if self.final_reads().next().is_none() {
            Some("No final read succeeded, so lost updates could not be checked.")
        } else if undecided > 0 {
            Some(
                "Could not check for lost updates: indeterminate adds leave too many possible \
                 totals.",
            )
        } else if self.acknowledged == Span::default() {
            Some(not_tested)
        } else {
            None
        };
        let sum = self.acknowledged.sum();
        Judgement {
            noun: "counter",
            objects: 1,
            judged: self.history.ops.len(),
            doubt: doubt.map(str::to_owned),
            finding: Some(format!(
                "All nodes converged on a correct total (acknowledged adds sum to {sum})."
            )),
            figures: self.figures(),
            ..Judgement::of(findings)
        }
    }

    fn figures(&self) -> BTreeMap<&'static str, Value> {
        let finals = self.final_reads();
        let finals = finals.map(|read| (self.name(read.op).to_owned(), number(read.value)));
        [
            ("acknowledged_sum", number(self.acknowledged.sum())),
            ("unknown_adds", self.indeterminate.len().into()),
            ("final_values", finals.collect::<Map<_, _>>().into()),
            ("reads", self.reads.into()),
            ("stale_reads", self.stale_reads.into()),
            ("stale_worst", number(self.stale_worst)),
        ]
        .into()
    }
}

fn number(n: i128) -> Value {
    Number::from_i128(n).map_or(Value::Null, Value::Number)
}

#[cfg(test)]
mod definition;
#[cfg(test)]
mod tests;
