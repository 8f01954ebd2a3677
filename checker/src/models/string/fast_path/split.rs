//! Splits the result of a read into the put and the appends that spell it.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::{INITIAL, StringOp, Timed};

/// The number of equal updates beyond which splitting the reads could take quadratic time.
const MAX_REPEATS: usize = 64;
/// The number of search steps that splitting any read may take.
const BASE_STEPS: usize = 64;
/// The number of further search steps for each byte of the read's result.
const STEPS_PER_BYTE: usize = 4;

/// An index of the puts and appends.
pub(super) struct Updates<'a> {
    ops: &'a [Timed],
    /// The updates by their text and by whether they are puts, in order of invocation.
    by_text: FxHashMap<(&'a str, bool), Vec<u32>>,
    lengths: BTreeSet<usize>,
    /// The puts, in order of completion.
    puts: Vec<PutCompletion>,
}

/// The completion of a put.
struct PutCompletion {
    ret: u32,
    /// The latest invocation among the puts completed by then.
    latest_call: u32,
}

/// The result of splitting a read into updates.
pub(super) enum Split {
    /// A put and appends spell the result. If `is_unique`, there are certainly no others.
    Found { parts: Vec<u32>, is_unique: bool },
    /// No updates spell the result.
    Impossible,
    /// The search ran out of steps before it found a split.
    Unknown,
}

/// An update that the depth-first search for a split has yet to try.
struct Branch {
    /// The number of updates that precede it in the split.
    depth: usize,
    update: u32,
    /// The offset in the read's result at which its text ends.
    end: usize,
    /// The latest invocation so far. Further updates must complete after it.
    floor: u32,
}

impl<'a> Updates<'a> {
    pub(super) fn new(ops: &'a [Timed]) -> Self {
        let mut by_text = FxHashMap::<_, Vec<u32>>::default();
        let mut puts = Vec::new();
        for (id, timed) in (0..).zip(ops) {
            if timed.op.is_read() {
                continue;
            }
            let is_put = matches!(timed.op, StringOp::Put(_));
            let key = (timed.op.text(), is_put);
            by_text.entry(key).or_default().push(id);
            if is_put {
                puts.push(PutCompletion {
                    ret: timed.ret,
                    latest_call: timed.call,
                });
            }
        }

        puts.sort_unstable_by_key(|put| (put.ret, put.latest_call));
        for index in 1..puts.len() {
            puts[index].latest_call = puts[index].latest_call.max(puts[index - 1].latest_call);
        }

        Self {
            ops,
            lengths: by_text.keys().map(|(text, _)| text.len()).collect(),
            by_text,
            puts,
        }
    }

    /// Returns whether more than [`MAX_REPEATS`] updates are equal.
    pub(super) fn has_too_many_repeats(&self) -> bool {
        self.by_text.values().any(|ids| ids.len() > MAX_REPEATS)
    }

    /// Searches for a put and appends that spell the result of `read` in an order that real time
    /// allows.
    pub(super) fn split(&self, read: &Timed) -> Split {
        let text = read.op.text();
        let mut stack = Vec::new();
        let mut parts = Vec::new();

        // The result can build on the initial string only if no put completed before the read.
        let earlier_put_count = self.puts.partition_point(|put| put.ret < read.call);
        let mut floor = 0;
        match self.puts[..earlier_put_count].last() {
            Some(put) => floor = put.latest_call,
            None => stack.push(Branch {
                depth: 0,
                update: INITIAL,
                end: 0,
                floor,
            }),
        }

        let mut end = 0;
        let mut solution = None;
        let mut is_exhaustive = false;
        for _ in 0..BASE_STEPS + STEPS_PER_BYTE * text.len() {
            self.push_branches(read, &parts, end, floor, &mut stack);
            let Some(branch) = stack.pop() else {
                is_exhaustive = true;
                break;
            };
            parts.truncate(branch.depth);
            parts.push(branch.update);
            end = branch.end;
            floor = branch.floor;

            if end == text.len() {
                let is_ambiguous = solution.is_some();
                solution = Some(parts.clone());
                if is_ambiguous {
                    break;
                }
            }
        }

        match solution {
            Some(parts) => Split::Found {
                parts,
                is_unique: is_exhaustive,
            },
            None if is_exhaustive => Split::Impossible,
            None => Split::Unknown,
        }
    }

    /// Pushes the updates that can follow `parts`. They match the result of `read` at the offset
    /// `start`, and complete after the position `floor`.
    fn push_branches(
        &self,
        read: &Timed,
        parts: &[u32],
        start: usize,
        floor: u32,
        stack: &mut Vec<Branch>,
    ) {
        let text = read.op.text();
        let needs_put = parts.is_empty();
        for length in self.lengths.range(..=text.len() - start) {
            let end = start + length;
            let Some(piece) = text.get(start..end) else {
                continue;
            };
            let Some(equal_updates) = self.by_text.get(&(piece, needs_put)) else {
                continue;
            };

            let mut deadline = read.ret;
            for &update in equal_updates {
                let timed = &self.ops[update as usize];
                let is_in_time = timed.ret > floor && timed.call < deadline;
                if !is_in_time || self.is_recent_part(update, parts) {
                    continue;
                }
                stack.push(Branch {
                    depth: parts.len(),
                    update,
                    end,
                    floor: floor.max(timed.call),
                });

                // An append that follows the put cannot be skipped in favor of a later one.
                if self.follows_put(timed, parts) {
                    deadline = deadline.min(timed.ret);
                }
            }
        }
    }

    /// Returns whether `update` is among the last of `parts`, which completed after it started.
    fn is_recent_part(&self, update: u32, parts: &[u32]) -> bool {
        let call = self.ops[update as usize].call;
        parts
            .iter()
            .rev()
            .take_while(|&&part| part != INITIAL && self.ops[part as usize].ret > call)
            .any(|&part| part == update)
    }

    /// Returns whether `parts` start with a put that completed before `update` started.
    fn follows_put(&self, update: &Timed, parts: &[u32]) -> bool {
        match parts.first() {
            Some(&INITIAL) => true,
            Some(&put) => self.ops[put as usize].precedes(update),
            None => false,
        }
    }
}
