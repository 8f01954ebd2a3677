//! The anomalies that one pass over the committed transactions finds, with one look-up for each
//! value that was read. Each has at most three transactions as its witness.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use super::kinds::Kind;
use super::micro_ops::{MicroOp, Transactions, Write};
use crate::judge::Violation;
use crate::recorded::Val;
use crate::run::Findings;
use crate::{EventKind, Isolation};

/// The direct anomalies that a level forbids.
pub(super) fn find(all: &Transactions<'_>, level: Isolation) -> Findings<Violation> {
    let mut scan = Scan {
        all,
        level,
        found: BTreeMap::new(),
        last_read_by: vec![usize::MAX; all.micro_ops.len()],
        longest: FxHashMap::default(),
        updaters: FxHashMap::default(),
    };
    for (op, recorded) in (0..).zip(&all.history.ops) {
        if recorded.end == EventKind::Ok {
            scan.transaction(op);
        }
    }
    let kinds = scan.found.into_values();
    kinds.fold(Findings::new(), Findings::then)
}

struct Scan<'a> {
    all: &'a Transactions<'a>,
    level: Isolation,
    found: BTreeMap<Kind, Findings<Violation>>,
    /// By position of a write: that of the last read that showed its value.
    last_read_by: Vec<usize>,
    /// By key: the longest list that was read.
    longest: FxHashMap<Val, (Read, &'a [Val])>,
    /// By key and version: the first transaction that read the version and then wrote the key.
    updaters: FxHashMap<(Val, Val), u32>,
}

/// A read of a committed transaction.
#[derive(Clone, Copy)]
struct Read {
    op: u32,
    position: usize,
    key: Val,
    value: Val,
}

/// What a transaction has done to one key so far.
#[derive(Default)]
struct Own<'a> {
    written: Vec<Val>,
    /// Its last read, the elements of that, and the number of writes before it.
    read: Option<(Read, &'a [Val], usize)>,
}

impl<'a> Scan<'a> {
    /// Records an anomaly if the level forbids it. It is put into words only if it is kept.
    fn report(&mut self, kind: Kind, key: Val, ops: &[u32], summary: impl FnOnce() -> String) {
        if !kind.is_forbidden(self.level) {
            return;
        }
        let history = self.all.history;
        self.found.entry(kind).or_default().add(|| {
            let mut ops = ops.to_vec();
            ops.sort_unstable();
            ops.dedup();
            Violation {
                key,
                element: Val::NULL,
                kind: kind.word(),
                summary: summary(),
                steps: Vec::new(),
                proof: ops.clone(),
                ops,
            }
            .labeled(history)
        });
    }

    /// The same for a read and further transactions; `but` completes "op 7 read 1, but".
    fn accuse(&mut self, kind: Kind, read: Read, others: &[u32], but: impl FnOnce() -> String) {
        let (all, ops) = (self.all, [others, &[read.op]].concat());
        self.report(kind, read.key, &ops, || {
            format!(
                "{} read {}, but {}.",
                all.name(read.op),
                all.show(read.value),
                but()
            )
        });
    }

    fn transaction(&mut self, op: u32) {
        let all = self.all;
        if !all.is_echoed[op as usize] {
            let recorded = &all.history.ops[op as usize];
            return self.report(Kind::Altered, Val::NULL, &[op], || {
                format!(
                    "{} requested {}, but the response was {}. A response must repeat all \
                     micro-operations in order, unchanged except for the values that were read.",
                    all.name(op),
                    all.show(recorded.argument),
                    all.show(recorded.answer)
                )
            });
        }
        let mut keys: FxHashMap<Val, Own<'a>> = FxHashMap::default();
        for position in all.positions(op) {
            let MicroOp {
                is_write,
                key,
                value,
            } = &all.micro_ops[position];
            let own = keys.entry(*key).or_default();
            if *is_write {
                if let (Some((read, elements, _)), []) = (own.read, &own.written[..]) {
                    self.update(read, elements);
                }
                own.written.push(*value);
                continue;
            }
            let read = Read {
                op,
                position,
                key: *key,
                value: *value,
            };
            let Some(elements) = all.elements(value) else {
                self.accuse(Kind::ThinAir, read, &[], || "that is not a list".to_owned());
                continue;
            };
            self.origins(read, elements);
            self.internal(read, elements, own);
            self.external(read, elements, &own.written);
            own.read = Some((read, elements, own.written.len()));
        }
    }

    /// Each value of a read comes from one write, which was asked for in time and did not fail.
    fn origins(&mut self, read: Read, elements: &[Val]) {
        let (all, mut aborted) = (self.all, None);
        for element in elements {
            let shown = || all.show(*element);
            let Some(&Write { op, position, .. }) = all.writes.get(&(read.key, *element)) else {
                let but = || format!("no transaction wrote {} to that key", shown());
                self.accuse(Kind::ThinAir, read, &[], but);
                continue;
            };
            let [writer, reader] = [op, read.op].map(|op| &all.history.ops[op as usize]);
            let by = |how: &str| format!("{} was written by {}{how}", shown(), all.name(op));
            if std::mem::replace(&mut self.last_read_by[position], read.position) == read.position {
                self.accuse(Kind::Duplicate, read, &[op], || by(" only once"));
            } else if writer.call > reader.ret {
                self.accuse(Kind::Future, read, &[op], || by(", which started later"));
            } else if op == read.op && position > read.position {
                let but = || format!("it did not write {} until after that read", shown());
                self.accuse(Kind::OwnFuture, read, &[], but);
            } else if writer.end == EventKind::Fail {
                self.accuse(Kind::Aborted, read, &[op], || by(", which failed (G1a)"));
                aborted = Some(op);
            } else if let Some(failed) = aborted.take_if(|_| writer.end == EventKind::Ok) {
                let how = || format!(" on top of a write by {}, which failed", all.name(failed));
                self.accuse(Kind::DirtyUpdate, read, &[failed, op], || by(&how()));
            }
        }
    }

    /// A read shows what its transaction has read before, with the writes that it has made since.
    fn internal(&mut self, read: Read, elements: &[Val], own: &Own<'_>) {
        let all = self.all;
        let since = &own.written[own.read.map_or(0, |(_, _, writes)| writes)..];
        let (fits_writes, rest) = match (all.has_lists, since.last()) {
            (true, _) => (elements.ends_with(since), elements.strip_suffix(since)),
            (false, Some(last)) => (elements == [*last], None),
            (false, None) => (true, Some(elements)),
        };
        if !fits_writes {
            self.accuse(Kind::Internal, read, &[], || {
                let own: Vec<String> = since.iter().map(|value| all.show(*value)).collect();
                format!(
                    "the same transaction had just written {}",
                    crate::listed(&own)
                )
            });
        } else if let (Some((earlier, before, _)), Some(rest)) = (own.read, rest)
            && rest != before
        {
            self.accuse(Kind::Internal, read, &[], || {
                let earlier = all.show(earlier.value);
                format!(
                    "the same transaction had previously read {earlier}, and its own writes do not \
                     explain the change"
                )
            });
        }
    }

    /// What a read shows of other transactions is a version that one of them has left behind, and
    /// the lists of a key are prefixes of one another.
    fn external(&mut self, read: Read, elements: &'a [Val], written: &[Val]) {
        let all = self.all;
        let others = elements.strip_suffix(written).unwrap_or(elements);
        if let Some(last) = others.last()
            && let Some(write) = all.writes.get(&(read.key, *last))
            && write.is_intermediate
            && write.op != read.op
        {
            self.accuse(Kind::Intermediate, read, &[write.op], || {
                format!(
                    "{} wrote to that key again after writing {}, so this state was never \
                     committed (G1b)",
                    all.name(write.op),
                    all.show(*last)
                )
            });
        }
        if !all.has_lists {
            return;
        }
        // At weak levels other appends may be committed before those that a transaction has seen of
        // its own.
        let is_isolated = [Kind::Internal, Kind::LostUpdate].map(|it| it.is_forbidden(self.level));
        let list = if is_isolated == [true; 2] {
            elements
        } else {
            others
        };
        let (other, longest) = *self.longest.entry(read.key).or_insert((read, list));
        if list.starts_with(longest) {
            self.longest.insert(read.key, (read, list));
        } else if !longest.starts_with(list) {
            self.accuse(Kind::IncompatibleOrder, read, &[other.op], || {
                format!(
                    "{} read {}. Lists are append-only, so one result must be a prefix of the \
                     other",
                    all.name(other.op),
                    all.show(other.value)
                )
            });
        }
    }

    /// A transaction writes a key for the first time, after this read of it.
    fn update(&mut self, read: Read, elements: &[Val]) {
        let (all, version) = (self.all, elements.last().copied().unwrap_or_default());
        let first = *self.updaters.entry((read.key, version)).or_insert(read.op);
        if first != read.op {
            self.accuse(Kind::LostUpdate, read, &[first], || {
                format!(
                    "{} read the same value, and both then wrote to the key and committed. One of \
                     them missed the other's write",
                    all.name(first)
                )
            });
        }
    }
}
