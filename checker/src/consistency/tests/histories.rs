//! Generators for small random histories.

use super::super::{Access, SessionOp};
use crate::history::{NEVER, TimedOp};
use crate::testing::oracle::{SeededRng, choose, one_in};
use rand::RngExt;

pub(super) type Op = SessionOp<u8>;

/// Generates up to seven operations in up to three sessions on up to two keys. Reads may be stale
/// or out of order, and some return values that were never written.
pub(super) fn generate(random: &mut SeededRng) -> Vec<Op> {
    let count = random.random_range(2..=7);
    let sessions = random.random_range(2..=3u32);
    let keys = random.random_range(1..=2u32);
    let mut ops = generate_intervals(random, count, sessions);
    for op in &mut ops {
        op.key = random.random_range(0..keys);
    }
    // A read returns a random earlier value with probability 1 / `freshness`, and otherwise the
    // latest.
    let freshness = random.random_range(1..=6);
    let mut values: Vec<Vec<u8>> = vec![vec![0]; keys as usize];
    let mut next = 0;
    let mut read_indices = Vec::new();
    for (at, op) in ops.iter_mut().enumerate() {
        let key = op.key as usize;
        let read = match one_in(random, freshness) {
            true => choose(random, &values[key]).copied().unwrap_or(0),
            false => values[key].last().copied().unwrap_or(0),
        };
        let access = match random.random_range(0..20) {
            0..10 => {
                read_indices.push(at);
                Access::Read(read)
            }
            10..17 => {
                next += 1;
                Access::Write(next)
            }
            17..19 => {
                next += 1;
                let written = next;
                Access::Update { read, written }
            }
            _ => {
                next += 1;
                Access::Aborted(next)
            }
        };
        op.timed.op = access;
        if let Some(value) = access.written_value() {
            values[key].push(value);
        }
    }
    if one_in(random, 3)
        && let Some(at) = choose(random, &read_indices)
    {
        let max_value = next + u8::from(one_in(random, 9));
        let wrong = random.random_range(0..=max_value);
        let known = &values[ops[*at].key as usize];
        let is_known = known.contains(&wrong) || one_in(random, 4);
        ops[*at].timed.op = Access::Read(if is_known {
            wrong
        } else {
            known[known.len() - 1]
        });
    }
    ops
}

/// Generates a sequentially consistent history of up to 16 operations, whose invocation order
/// differs greatly from the sequential order.
pub(super) fn generate_sequential(random: &mut SeededRng) -> Vec<Op> {
    let count = random.random_range(8..=16);
    let sessions = random.random_range(3..=5u32);
    let keys = random.random_range(2..=3u32);
    let mut held = vec![0; keys as usize];
    // Each session's operations with their positions in the sequential order, last first.
    let mut by_session: Vec<Vec<(u8, Op)>> = vec![Vec::new(); sessions as usize];
    for position in 1..=count {
        let session = random.random_range(0..sessions);
        let key = random.random_range(0..keys);
        let read = held[key as usize];
        let op = match random.random_range(0..10) {
            0..5 => Access::Read(read),
            5..9 => Access::Write(position),
            _ => Access::Update {
                read,
                written: position,
            },
        };
        held[key as usize] = op.written_value().unwrap_or(read);
        let timed = TimedOp {
            call: 0,
            ret: 0,
            op,
        };
        let op = SessionOp {
            session,
            key,
            timed,
        };
        by_session[session as usize].insert(0, (position, op));
    }
    let mut ops = Vec::new();
    while ops.len() < usize::from(count) {
        let last = by_session
            .iter()
            .max_by_key(|left| left.last().map(|(position, _)| *position));
        let last = last.and_then(|left| left.last()).map(|(_, op)| op.session);
        let any = Some(random.random_range(0..sessions));
        let session = if one_in(random, 3) { any } else { last };
        let next = session.and_then(|session| by_session[session as usize].pop());
        ops.extend(next.map(|(_, mut op)| {
            let call = 2 * ops.len() as u32;
            (op.timed.call, op.timed.ret) = (call, call + 1);
            op
        }));
    }
    ops
}

/// Generates the timing of placeholder operations, sorted by invocation. Determinate operations in
/// a session do not overlap.
fn generate_intervals(random: &mut SeededRng, count: usize, sessions: u32) -> Vec<Op> {
    let mut free_at = vec![0u64; sessions as usize];
    let mut times = Vec::new();
    for _ in 0..count {
        let session = random.random_range(0..sessions);
        let call = free_at[session as usize] + random.random_range(1..100);
        let max_duration = if one_in(random, 4) { 1000 } else { 200 };
        let ret = call + random.random_range(1..max_duration);
        let is_indeterminate = one_in(random, 8);
        // The process may continue while an indeterminate operation is pending.
        free_at[session as usize] = if is_indeterminate { call + 1 } else { ret };
        times.push((call, (!is_indeterminate).then_some(ret), session));
    }
    times.sort_unstable();
    let timed = crate::history::assign_positions(times);
    let op = |timed: TimedOp<u32>| SessionOp {
        session: timed.op,
        key: 0,
        timed: TimedOp {
            call: timed.call,
            ret: if timed.is_indeterminate() {
                NEVER
            } else {
                timed.ret
            },
            op: Access::Read(0),
        },
    };
    timed.into_iter().map(op).collect()
}
