//! Fast path for strings in which each read can be split into its updates in only one way.
//!
//! The history then reduces to one of a register that holds the last update. An append that was
//! read is a compare-and-set on its predecessor. Any other update is a write, because nothing can
//! be read after an unread append until the next put. Takes time linear in the length of the reads,
//! times the number of distinct lengths of updates.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::StringOp;
use crate::history::TimedOp;
use crate::linearizability::fast_path::minimize::minimize;
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::{Register, RegisterOp, register};
use crate::report::AnomalyKind;

/// Stands for the put of the initial, empty string.
const INITIAL: u32 = u32::MAX;

/// The number of equal updates beyond which splitting the reads could take quadratic time.
const MAX_REPEATS: usize = 64;

type Timed = TimedOp<StringOp>;

/// Checks `ops`, which are sorted by invocation. Returns `None` if an ambiguous read matters.
pub(super) fn check(ops: &[Timed], with_order: bool) -> Option<FastPathResult<StringOp>> {
    Some(match decide(ops, with_order)? {
        Ok(order) => FastPathResult::Linearizable(order),
        Err(reads) => FastPathResult::NotLinearizable(find_witness(ops, reads)),
    })
}

/// Returns a linearization, or else reads that are enough to rule one out.
fn decide(ops: &[Timed], with_order: bool) -> Option<Result<Vec<u32>, Vec<u32>>> {
    let (updates, mut splits) = (Updates::new(ops), Vec::new());
    if updates.by_text.values().any(|it| it.len() > MAX_REPEATS) {
        return None;
    }
    for (index, read) in (0..).zip(ops).filter(|it| it.1.op.is_read()) {
        match updates.split(read) {
            (None, true) => return Some(Err(vec![index])),
            (parts, is_certain) => splits.push((index, parts?, is_certain)),
        }
    }
    let result = check_register(ops, &splits, with_order);
    if result.is_ok() || splits.iter().all(|it| it.2) {
        return Some(result);
    }
    splits.retain(|it| it.2);
    check_register(ops, &splits, false).err().map(Err)
}

fn check_register(
    ops: &[Timed],
    splits: &[(u32, Vec<u32>, bool)],
    with_order: bool,
) -> Result<Vec<u32>, Vec<u32>> {
    let mut reduced = Vec::from_iter(
        (0..)
            .zip(ops)
            .map(|(id, it)| (!it.op.is_read()).then_some(RegisterOp::Write(id))),
    );
    let mut first_readers = vec![None; ops.len()];
    for (read, parts, _) in splits {
        (reduced[*read as usize], first_readers[*read as usize]) =
            (parts.last().copied().map(RegisterOp::Read), Some(*read));
        for &[from, to] in parts.array_windows() {
            let cas = RegisterOp::Cas {
                from,
                to,
                succeeded: (!ops[to as usize].is_indeterminate()).then_some(true),
            };
            let first = *first_readers[to as usize].get_or_insert(*read);
            if reduced[to as usize].replace(cas) != Some(cas) && first != *read {
                return Err(vec![first, *read]);
            }
        }
    }
    let reduced = Vec::from_iter(ops.iter().zip(reduced).filter_map(|(it, op)| {
        Some(TimedOp {
            call: it.call,
            ret: it.ret,
            op: op?,
        })
    }));
    match register::fast_path::check(&Register { initial: INITIAL }, &reduced, with_order)
        .expect("the values are unique")
    {
        FastPathResult::Linearizable(order) => Ok(order),
        FastPathResult::NotLinearizable(witness) => {
            let readers = witness
                .subhistory
                .iter()
                .filter_map(|it| first_readers[ops.partition_point(|op| op.call < it.call)]);
            Err(BTreeSet::from_iter(readers).into_iter().collect())
        }
    }
}

/// Any read can be left out, and so can an update whose text no remaining read contains.
fn find_witness(ops: &[Timed], reads: Vec<u32>) -> Witness<StringOp> {
    let select = |ids: &[&[u32]]| {
        Vec::from_iter(
            BTreeSet::from_iter(ids.concat())
                .into_iter()
                .map(|it| ops[it as usize].clone()),
        )
    };
    let (fails, op) = (
        |ids: &[&[u32]]| matches!(decide(&select(ids), false), Some(Err(_))),
        |id: &u32| &ops[*id as usize].op,
    );
    let end = reads.iter().map(|it| ops[*it as usize].ret).max();
    let updates = Vec::from_iter(
        (0..ops.len() as u32).filter(|it| !op(it).is_read() && Some(ops[*it as usize].call) < end),
    );
    let reads = minimize(reads, |kept| fails(&[kept, &updates]));
    let (seen, missed): (Vec<u32>, Vec<u32>) = updates.iter().partition(|it| {
        reads
            .iter()
            .any(|read| op(read).text().contains(op(it).text()))
    });
    let missed = minimize(missed, |kept| fails(&[kept, &reads, &seen]));
    let kind = match (&reads[..], &missed[..]) {
        ([read], [update]) if ops[*update as usize].precedes(&ops[*read as usize]) => {
            match op(update) {
                StringOp::Append(_) => AnomalyKind::LostElement,
                _ => AnomalyKind::StaleRead,
            }
        }
        _ => AnomalyKind::NoOrder,
    };
    Witness {
        kind,
        subhistory: select(&[&reads, &seen, &missed]),
        ops: [reads, missed].concat(),
    }
}

/// An index of the puts and appends.
struct Updates<'a> {
    ops: &'a [Timed],
    /// The updates by their text and by whether they are puts, in order of invocation.
    by_text: FxHashMap<(&'a str, bool), Vec<u32>>,
    lengths: BTreeSet<usize>,
    /// The completions of the puts, each with the latest invocation among the puts completed by
    /// then.
    puts: Vec<(u32, u32)>,
}

impl<'a> Updates<'a> {
    fn new(ops: &'a [Timed]) -> Self {
        let (mut by_text, mut puts) = (FxHashMap::<_, Vec<u32>>::default(), Vec::new());
        for (id, it) in (0..).zip(ops).filter(|it| !it.1.op.is_read()) {
            let is_put = matches!(it.op, StringOp::Put(_));
            by_text.entry((it.op.text(), is_put)).or_default().push(id);
            puts.extend(is_put.then_some((it.ret, it.call)));
        }
        puts.sort_unstable();
        (1..puts.len()).for_each(|at| puts[at].1 = puts[at].1.max(puts[at - 1].1));
        Self {
            ops,
            lengths: by_text.keys().map(|it| it.0.len()).collect(),
            by_text,
            puts,
        }
    }

    /// Returns a put and appends that spell the result of `read` in an order that real time allows,
    /// and whether there are certainly no others.
    fn split(&self, read: &Timed) -> (Option<Vec<u32>>, bool) {
        let text = read.op.text();
        let last_put = self.puts[..self.puts.partition_point(|it| it.0 < read.call)].last();
        // Each entry has the depth, the update, the end of its text, and the latest invocation so
        // far.
        let mut stack = Vec::from_iter(last_put.is_none().then_some((0, INITIAL, 0, 0)));
        let (mut parts, mut found, mut end, mut floor) =
            (Vec::new(), None, 0, last_put.map_or(0, |it| it.1));
        for _ in 0..64 + 4 * text.len() {
            for length in self.lengths.range(..=text.len() - end) {
                let Some(ids) = text
                    .get(end..end + length)
                    .and_then(|it| self.by_text.get(&(it, parts.is_empty())))
                else {
                    continue;
                };
                let next = self.candidates(ids, &parts, floor, read.ret);
                stack.extend(next.map(|id| {
                    (
                        parts.len(),
                        id,
                        end + length,
                        floor.max(self.ops[id as usize].call),
                    )
                }));
            }
            let Some((depth, id, next_end, next_floor)) = stack.pop() else {
                return (found, true);
            };
            parts.truncate(depth);
            parts.push(id);
            (end, floor) = (next_end, next_floor);
            if end == text.len() && found.replace(parts.clone()).is_some() {
                break;
            }
        }
        (found, false)
    }

    /// Returns those of several equal updates that can follow `parts`, between two positions.
    fn candidates(
        &self,
        ids: &[u32],
        parts: &[u32],
        floor: u32,
        mut deadline: u32,
    ) -> impl Iterator<Item = u32> {
        ids.iter().copied().filter(move |id| {
            let it = &self.ops[*id as usize];
            let mut recent = parts.iter().rev().take_while(|part| {
                self.ops
                    .get(**part as usize)
                    .is_some_and(|part| part.ret > it.call)
            });
            let is_possible =
                it.ret > floor && it.call < deadline && !recent.any(|part| part == id);
            // An append that follows the put cannot be skipped in favor of a later one.
            if is_possible
                && parts.first().is_some_and(|put| {
                    self.ops
                        .get(*put as usize)
                        .is_none_or(|put| put.precedes(it))
                })
            {
                deadline = deadline.min(it.ret);
            }
            is_possible
        })
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::super::{StringModel, StringOp};
    use crate::linearizability::fast_path::differential::compare_with_oracle;
    use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

    #[test]
    fn agrees_with_brute_force() {
        let generate = |random: &mut SeededRng| {
            let mut states = vec![String::new()];
            HistoryShape::generate(random).build_history(random, |random, completes, has_effect| {
                let text =
                    ["", "a", "b", "ab", "c", "d", "e", "f", "g", "é"][random.random_range(0..10)];
                let state = states[if one_in(random, 4) {
                    random.random_range(0..states.len())
                } else {
                    states.len() - 1
                }]
                .clone();
                let (op, next) = match random.random_range(0..6) {
                    0..2 if completes => return StringOp::Get(state.into()),
                    2 => (StringOp::Put(text.into()), text.to_owned()),
                    _ => (StringOp::Append(text.into()), state + text),
                };
                states.extend(has_effect.then_some(next));
                op
            })
        };
        let counts = compare_with_oracle(&StringModel, generate, super::check);
        assert!(
            counts.len() == 5 && counts["left to the search"] * 10 < counts["linearizable"],
            "{counts:?}"
        );
    }
}
