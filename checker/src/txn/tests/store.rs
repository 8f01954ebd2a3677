//! Simulates a multi-version store to generate histories of transactions.

use rand::RngExt;
use rand::seq::SliceRandom;
use serde_json::{Value, json};

use crate::history::{EventKind, History, read_json_lines};
use crate::models::ModelKind;
use crate::testing::oracle::{SeededRng, one_in};

/// A micro-operation. The result of a read is a list, of which a register shows the last element.
#[derive(Debug, Clone)]
pub(super) enum Step {
    Read(usize, Vec<u32>),
    Write(usize, u32),
}

#[derive(Debug, Clone)]
pub(super) struct Txn {
    pub(super) steps: Vec<Step>,
    pub(super) outcome: EventKind,
    pub(super) process: usize,
    /// The times of the invocation and the completion. All times are distinct.
    pub(super) call: usize,
    pub(super) ret: usize,
    pub(super) commit_ts: Option<usize>,
}

impl Txn {
    pub(super) fn writes(&self, key: usize) -> impl Iterator<Item = u32> {
        self.steps.iter().filter_map(move |step| match step {
            Step::Write(written, value) if *written == key => Some(*value),
            _ => None,
        })
    }
}

/// A value with this bit is a delete.
const DELETE: u32 = 1 << 31;

/// Returns the value as the history shows it.
pub(super) fn visible(value: u32) -> Option<u32> {
    (value < DELETE).then_some(value)
}

/// Turns about a third of the writes into deletes.
pub(super) fn add_deletes(txns: &mut [Txn]) {
    for step in txns.iter_mut().flat_map(|it| &mut it.steps) {
        let values = match step {
            Step::Read(_, list) => &mut list[..],
            Step::Write(_, value) => std::slice::from_mut(value),
        };
        values
            .iter_mut()
            .filter(|it| **it % 3 == 0)
            .for_each(|it| *it |= DELETE);
    }
}

/// The state that a transaction reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Reads {
    /// The state at its commit.
    Latest,
    /// Like `Latest`, but a read-only transaction reads an older state.
    StaleIfReadOnly,
    /// One older state. It aborts if a key that it writes has changed since.
    Snapshot,
    /// One older state, regardless of conflicts.
    Unchecked,
    /// A different older state for each read.
    Committed,
}

/// The parameters of a simulation.
#[derive(Debug, Clone, Copy)]
pub(super) struct Store {
    pub(super) reads: Reads,
    pub(super) txns: usize,
    pub(super) keys: usize,
    pub(super) processes: usize,
    /// The largest number of commits that a read misses.
    pub(super) max_lag: usize,
}

impl Store {
    /// Returns transactions in commit order. Each commits between its invocation and completion.
    pub(super) fn run(self, random: &mut SeededRng) -> Vec<Txn> {
        let mut lists = vec![Vec::<(usize, u32)>::new(); self.keys];
        let mut txns: Vec<Txn> = Vec::new();
        for number in 0..self.txns {
            let steps = (0..random.random_range(1..=4)).map(|step| {
                let key = random.random_range(0..self.keys);
                match one_in(random, 2) {
                    true => Step::Read(key, Vec::new()),
                    false => Step::Write(key, 10 * number as u32 + step + 1),
                }
            });
            let mut txn = Txn {
                steps: steps.collect(),
                outcome: EventKind::Ok,
                process: 0,
                call: 0,
                ret: 0,
                commit_ts: None,
            };
            let has_conflict = self.execute(&mut txn, number, &lists, random);
            txn.outcome = match random.random_range(0..12) {
                _ if has_conflict => EventKind::Fail,
                0 => EventKind::Fail,
                1 => EventKind::Info,
                _ => EventKind::Ok,
            };
            if txn.outcome == EventKind::Ok || txn.outcome == EventKind::Info && one_in(random, 2) {
                for (key, list) in lists.iter_mut().enumerate() {
                    list.extend(txn.writes(key).map(|value| (number, value)));
                }
            }
            txns.push(txn);
        }
        self.schedule(&mut txns, random);
        txns
    }

    /// Fills in the reads of transaction `number`, and returns whether it must abort.
    fn execute(
        self,
        txn: &mut Txn,
        number: usize,
        lists: &[Vec<(usize, u32)>],
        random: &mut SeededRng,
    ) -> bool {
        let mut older = || number.saturating_sub(random.random_range(0..=self.max_lag));
        let written: Vec<usize> = (0..self.keys)
            .filter(|key| txn.writes(*key).next().is_some())
            .collect();
        let snapshot = match self.reads {
            Reads::Latest => number,
            Reads::StaleIfReadOnly if !written.is_empty() => number,
            _ => older(),
        };
        let mut own = vec![Vec::new(); self.keys];
        for step in &mut txn.steps {
            match step {
                Step::Write(key, value) => own[*key].push(*value),
                Step::Read(key, result) => {
                    let end = if self.reads == Reads::Committed {
                        older()
                    } else {
                        snapshot
                    };
                    let visible = lists[*key].iter().take_while(|(writer, _)| *writer < end);
                    *result = visible
                        .map(|(_, value)| *value)
                        .chain(own[*key].clone())
                        .collect();
                }
            }
        }
        let has_changed = |key: &usize| {
            lists[*key]
                .last()
                .is_some_and(|(writer, _)| *writer >= snapshot)
        };
        self.reads == Reads::Snapshot && written.iter().any(has_changed)
    }

    /// Assigns processes and times, so that the commits are in real-time order.
    fn schedule(self, txns: &mut [Txn], random: &mut SeededRng) {
        const TICK: usize = 1 << 20;
        let mut last = vec![None::<usize>; self.processes];
        for number in 0..txns.len() {
            let (process, commit) = (random.random_range(0..self.processes), (number + 2) * TICK);
            let earliest = match last[process].replace(number) {
                Some(previous) => {
                    let end = random.random_range((previous + 2) * TICK + 1..commit - 2);
                    txns[previous].ret = end;
                    end + 1
                }
                None => 0,
            };
            let txn = &mut txns[number];
            (txn.process, txn.call) = (process, random.random_range(earliest..commit));
            txn.ret = commit + random.random_range(1..3 * TICK);
        }
        let mut events: Vec<_> = (0..txns.len())
            .flat_map(|it| [(txns[it].call, it, false), (txns[it].ret, it, true)])
            .collect();
        events.sort_unstable();
        for (time, (_, txn, is_return)) in events.into_iter().enumerate() {
            *(if is_return {
                &mut txns[txn].ret
            } else {
                &mut txns[txn].call
            }) = time;
        }
    }
}

/// Generates a small history, which often has anomalies of every kind.
pub(super) fn small_history(random: &mut SeededRng) -> Vec<Txn> {
    let modes = [
        Reads::Latest,
        Reads::StaleIfReadOnly,
        Reads::Snapshot,
        Reads::Unchecked,
        Reads::Committed,
    ];
    let store = Store {
        reads: modes[random.random_range(0..modes.len())],
        txns: random.random_range(2..=6),
        keys: random.random_range(2..=3),
        processes: 3,
        max_lag: 3,
    };
    let mut txns = store.run(random);
    if one_in(random, 2) {
        txns.shuffle(random);
        store.schedule(&mut txns, random);
    }
    let (is_corrupt, has_timestamps) = (one_in(random, 2), one_in(random, 4));
    let all = txns.clone();
    for (number, txn) in txns.iter_mut().enumerate() {
        txn.commit_ts = (has_timestamps && !one_in(random, 5)).then_some(number);
        for step in txn.steps.iter_mut().filter(|_| is_corrupt) {
            let Step::Read(key, list) = step else {
                continue;
            };
            let other = all[random.random_range(0..all.len())].writes(*key);
            match random.random_range(0..12) {
                0 => list.reverse(),
                1 | 2 => _ = list.pop(),
                3 | 4 => list.extend(other),
                5 => *list = other.collect(),
                _ => {}
            }
        }
    }
    txns
}

/// Writes the transactions as JSON Lines, and reads them as a history.
pub(super) fn to_history(model: ModelKind, txns: &[Txn]) -> History {
    let is_list = model == ModelKind::ListAppend;
    let mut events = Vec::new();
    for txn in txns {
        for (time, kind) in [(txn.call, EventKind::Invoke), (txn.ret, txn.outcome)] {
            let step = |step: &Step| match step {
                Step::Write(key, value) => {
                    json!([if is_list { "append" } else { "w" }, key, visible(*value)])
                }
                Step::Read(key, _) if kind != EventKind::Ok => json!(["r", key, null]),
                Step::Read(key, list) if is_list => json!(["r", key, list]),
                Step::Read(key, list) => json!(["r", key, list.last().copied().and_then(visible)]),
            };
            let value: Value = txn.steps.iter().map(step).collect();
            let mut event =
                json!({"process": txn.process, "type": kind, "f": "txn", "value": value});
            if let Some(time) = txn.commit_ts.filter(|_| kind == EventKind::Ok) {
                event["commit_ts"] = time.into();
            }
            events.push((time, format!("{event}\n")));
        }
    }
    events.sort_unstable();
    let text: String = events.into_iter().map(|(_, line)| line).collect();
    let (history, error) = read_json_lines(text.as_bytes());
    assert_eq!(error, None);
    history
}
