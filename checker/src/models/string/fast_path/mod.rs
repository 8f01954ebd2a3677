//! Fast path for strings in which each read can be split into its updates in only one way.
//!
//! The history then reduces to one of a register that holds the last update. An append that was
//! read is a compare-and-set on its predecessor. Any other update is a write, because nothing can
//! be read after an unread append until the next put. Takes time linear in the length of the reads,
//! times the number of distinct lengths of updates.

mod split;

use std::collections::BTreeSet;

use super::StringOp;
use crate::history::TimedOp;
use crate::linearizability::fast_path::minimize::minimize;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::{Register, RegisterOp, register};
use crate::report::AnomalyKind;
use split::{Split, Updates};

/// Stands for the put of the initial, empty string.
const INITIAL: u32 = u32::MAX;

type Timed = TimedOp<StringOp>;

/// Checks `ops`, which are sorted by invocation. Returns `None` if an ambiguous read matters.
pub(super) fn check(ops: &[Timed], with_order: bool) -> Option<FastPathResult<StringOp>> {
    Some(match decide(ops, with_order)? {
        Ok(order) => FastPathResult::Linearizable(order),
        Err(reads) => FastPathResult::NotLinearizable(find_witness(ops, reads)),
    })
}

/// A read and the updates that spell its result.
struct SplitRead {
    read: u32,
    /// A put, followed by appends.
    parts: Vec<u32>,
    /// Whether there is certainly no other way to split the result.
    is_unique: bool,
}

/// Returns a linearization, or else reads that are enough to rule one out.
fn decide(ops: &[Timed], with_order: bool) -> Option<Result<Vec<u32>, Vec<u32>>> {
    let updates = Updates::new(ops);
    if updates.has_too_many_repeats() {
        return None;
    }

    let mut splits = Vec::new();
    for (read, timed) in (0..).zip(ops) {
        if !timed.op.is_read() {
            continue;
        }
        match updates.split(timed) {
            Split::Found { parts, is_unique } => splits.push(SplitRead {
                read,
                parts,
                is_unique,
            }),
            Split::Impossible => return Some(Err(vec![read])),
            Split::Unknown => return None,
        }
    }

    let result = check_register(ops, &splits, with_order);
    if result.is_ok() || splits.iter().all(|split| split.is_unique) {
        return Some(result);
    }

    // The violation counts only if it remains without the ambiguous reads.
    splits.retain(|split| split.is_unique);
    match check_register(ops, &splits, false) {
        Ok(_) => None,
        Err(reads) => Some(Err(reads)),
    }
}

/// Checks the register history of the updates and the reads in `splits`. Returns a linearization,
/// or else the reads that rule one out.
fn check_register(
    ops: &[Timed],
    splits: &[SplitRead],
    with_order: bool,
) -> Result<Vec<u32>, Vec<u32>> {
    let reduction = Reduction::new(ops, splits)?;
    let mut history = Vec::new();
    for (&TimedOp { call, ret, .. }, op) in ops.iter().zip(reduction.register_ops) {
        if let Some(op) = op {
            history.push(TimedOp { call, ret, op });
        }
    }

    let model = Register { initial: INITIAL };
    let result =
        register::fast_path::check(&model, &history, with_order).expect("the values are unique");
    let witness = match result {
        FastPathResult::Linearizable(order) => return Ok(order),
        FastPathResult::NotLinearizable(witness) => witness,
    };

    let mut reads = BTreeSet::new();
    for timed in &witness.subhistory {
        let index = ops.partition_point(|original| original.call < timed.call);
        if let Some(read) = reduction.first_readers[index] {
            reads.insert(read);
        }
    }
    Err(reads.into_iter().collect())
}

/// The reduction of a string history to a register history. Both lists are indexed by operation.
struct Reduction {
    /// The equivalent register operation, or `None` for a read that is left out.
    register_ops: Vec<Option<RegisterOp<u32>>>,
    /// The first read that observed each append. A read maps to itself.
    first_readers: Vec<Option<u32>>,
}

impl Reduction {
    /// Reduces the updates and the reads in `splits`. Fails with two reads if they disagree on the
    /// predecessor of an append.
    fn new(ops: &[Timed], splits: &[SplitRead]) -> Result<Self, Vec<u32>> {
        let mut register_ops = Vec::with_capacity(ops.len());
        for (id, timed) in (0..).zip(ops) {
            let is_update = !timed.op.is_read();
            register_ops.push(is_update.then_some(RegisterOp::Write(id)));
        }

        let mut first_readers = vec![None; ops.len()];
        for split in splits {
            let read = split.read;
            register_ops[read as usize] = split.parts.last().copied().map(RegisterOp::Read);
            first_readers[read as usize] = Some(read);

            for &[from, to] in split.parts.array_windows() {
                let has_completed = !ops[to as usize].is_indeterminate();
                let cas = RegisterOp::Cas {
                    from,
                    to,
                    succeeded: has_completed.then_some(true),
                };
                let first_reader = *first_readers[to as usize].get_or_insert(read);
                if first_reader != read && register_ops[to as usize] != Some(cas) {
                    return Err(vec![first_reader, read]);
                }
                register_ops[to as usize] = Some(cas);
            }
        }
        Ok(Self {
            register_ops,
            first_readers,
        })
    }
}

/// Any read can be left out, and so can an update whose text no remaining read contains.
fn find_witness(ops: &[Timed], reads: Vec<u32>) -> Witness<StringOp> {
    let timed = |id: u32| &ops[id as usize];
    let end = reads.iter().map(|&read| timed(read).ret).max().unwrap_or(0);
    let updates: Vec<u32> = (0..ops.len() as u32)
        .filter(|&id| !timed(id).op.is_read() && timed(id).call < end)
        .collect();
    let reads = minimize(reads, |kept| has_violation(ops, &[kept, &updates]));

    let is_observed = |update: &u32| {
        let text = timed(*update).op.text();
        reads
            .iter()
            .any(|&read| timed(read).op.text().contains(text))
    };
    let (observed_updates, other_updates): (Vec<u32>, Vec<u32>) =
        updates.into_iter().partition(is_observed);
    let missed_updates = minimize(other_updates, |kept| {
        has_violation(ops, &[kept, &reads, &observed_updates])
    });

    let kind = match (&reads[..], &missed_updates[..]) {
        (&[read], &[update]) if timed(update).precedes(timed(read)) => match timed(update).op {
            StringOp::Append(_) => AnomalyKind::LostElement,
            _ => AnomalyKind::StaleRead,
        },
        _ => AnomalyKind::NoOrder,
    };
    Witness {
        kind,
        subhistory: subhistory(ops, &[&reads, &observed_updates, &missed_updates]),
        ops: [reads, missed_updates].concat(),
    }
}

/// Returns whether the operations in `groups` are certainly not linearizable on their own.
fn has_violation(ops: &[Timed], groups: &[&[u32]]) -> bool {
    matches!(decide(&subhistory(ops, groups), false), Some(Err(_)))
}

/// Returns the operations whose indices are in any of `groups`, sorted by invocation.
fn subhistory(ops: &[Timed], groups: &[&[u32]]) -> Vec<Timed> {
    let ids = BTreeSet::from_iter(groups.concat());
    ids.into_iter().map(|id| ops[id as usize].clone()).collect()
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::super::{StringModel, StringOp};
    use crate::linearizability::fast_path::differential::compare_with_oracle;
    use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

    /// Generates a history in which some operations act on an outdated string.
    fn generate_history(random: &mut SeededRng) -> Vec<super::Timed> {
        const TEXTS: [&str; 10] = ["", "a", "b", "ab", "c", "d", "e", "f", "g", "é"];
        let mut states = vec![String::new()];
        HistoryShape::generate(random).build_history(random, |random, completes, has_effect| {
            let text = TEXTS[random.random_range(0..TEXTS.len())];
            let version = if one_in(random, 4) {
                random.random_range(0..states.len())
            } else {
                states.len() - 1
            };
            let state = states[version].clone();

            let (op, next) = match random.random_range(0..6) {
                0..2 if completes => return StringOp::Get(state.into()),
                2 => (StringOp::Put(text.into()), text.to_owned()),
                _ => (StringOp::Append(text.into()), state + text),
            };
            if has_effect {
                states.push(next);
            }
            op
        })
    }

    #[test]
    fn agrees_with_brute_force() {
        let counts = compare_with_oracle(&StringModel, generate_history, super::check);
        assert_eq!(counts.len(), 5, "{counts:?}");
        assert!(
            counts["left to the search"] * 10 < counts["linearizable"],
            "{counts:?}"
        );
    }
}
