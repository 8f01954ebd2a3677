//! Generators for small random histories.

use super::super::{Access, SessionOp};
use crate::history::{TimedOp, assign_positions};
use crate::testing::oracle::{SeededRng, choose, one_in};
use rand::RngExt;

pub(super) type Op = SessionOp<u8>;

/// Creates an operation that runs from the position `call` to the position `ret`.
pub(super) fn new_op(session: u32, key: u32, call: u32, ret: u32, op: Access<u8>) -> Op {
    SessionOp {
        session,
        key,
        timed: TimedOp { call, ret, op },
    }
}

/// Sets the positions so that the operations run one after another.
pub(super) fn run_serially(ops: &mut [Op]) {
    for (index, op) in (0..).zip(ops) {
        op.timed.call = 2 * index;
        op.timed.ret = 2 * index + 1;
    }
}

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
    let mut last_value = 0;
    let mut read_indices = Vec::new();
    for (index, op) in ops.iter_mut().enumerate() {
        let key_values = &mut values[op.key as usize];
        let version = if one_in(random, freshness) {
            choose(random, key_values)
        } else {
            key_values.last()
        };
        let read = version.copied().unwrap_or(0);
        let written = last_value + 1;
        op.timed.op = match random.random_range(0..20) {
            0..10 => Access::Read(read),
            10..17 => Access::Write(written),
            17..19 => Access::Update { read, written },
            _ => Access::Aborted(written),
        };

        match op.timed.op {
            Access::Read(_) => read_indices.push(index),
            _ => last_value = written,
        }
        if let Some(value) = op.timed.op.written_value() {
            key_values.push(value);
        }
    }

    // Sometimes replace the result of one read.
    if one_in(random, 3)
        && let Some(&index) = choose(random, &read_indices)
    {
        let max_value = if one_in(random, 9) {
            last_value + 1
        } else {
            last_value
        };
        let candidate = random.random_range(0..=max_value);
        let key_values = &values[ops[index].key as usize];
        let value = if key_values.contains(&candidate) || one_in(random, 4) {
            candidate
        } else {
            key_values[key_values.len() - 1]
        };
        ops[index].timed.op = Access::Read(value);
    }
    ops
}

/// Generates a sequentially consistent history of up to 16 operations, whose invocation order
/// differs greatly from the sequential order.
pub(super) fn generate_sequential(random: &mut SeededRng) -> Vec<Op> {
    let count = random.random_range(8..=16);
    let sessions = random.random_range(3..=5u32);
    let keys = random.random_range(2..=3u32);

    let mut registers = vec![0; keys as usize];
    // Each session's operations with their positions in the sequential order, last first.
    let mut by_session: Vec<Vec<(u8, Op)>> = vec![Vec::new(); sessions as usize];
    for position in 1..=count {
        let session = random.random_range(0..sessions);
        let key = random.random_range(0..keys);
        let read = registers[key as usize];
        let access = match random.random_range(0..10) {
            0..5 => Access::Read(read),
            5..9 => Access::Write(position),
            _ => Access::Update {
                read,
                written: position,
            },
        };
        registers[key as usize] = access.written_value().unwrap_or(read);
        by_session[session as usize].insert(0, (position, new_op(session, key, 0, 0, access)));
    }

    // Mostly continue with the session whose next operation is latest in the sequential order.
    let mut ops = Vec::new();
    while ops.len() < usize::from(count) {
        let (_, latest_op) = by_session
            .iter()
            .filter_map(|remaining| remaining.last())
            .max_by_key(|(position, _)| *position)
            .expect("an operation remains");
        let random_session = random.random_range(0..sessions);
        let session = if one_in(random, 3) {
            random_session
        } else {
            latest_op.session
        };
        if let Some((_, op)) = by_session[session as usize].pop() {
            ops.push(op);
        }
    }

    run_serially(&mut ops);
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
    let mut ops = Vec::new();
    for timed in assign_positions(times) {
        let session = timed.op;
        ops.push(new_op(session, 0, timed.call, timed.ret, Access::Read(0)));
    }
    ops
}
