//! Tests on long and hard histories: the checks terminate, do not overflow the stack, and find an
//! injected violation.

use super::super::{Access, check_all};
use super::histories::{Op, new_op};
use super::{check_history, holds};
use crate::budget::Budget;
use crate::history::NEVER;
use crate::level::Level;
use crate::testing::oracle::{SeededRng, one_in};
use rand::{RngExt, SeedableRng};

/// Generates a linearizable history in which seven sessions take turns on four keys. Each key gets
/// up to 250 values.
fn round_robin_history(count: u32) -> Vec<Op> {
    let mut random = SeededRng::seed_from_u64(1);
    let mut registers = [0u8; 4];
    let mut ops = Vec::new();
    for index in 0..count {
        let key = random.random_range(0..registers.len());
        let access = if registers[key] < 250 && one_in(&mut random, count / 1000 + 2) {
            registers[key] += 1;
            Access::Write(registers[key])
        } else {
            Access::Read(registers[key])
        };

        let call = 2 * index;
        ops.push(new_op(index % 7, key as u32, call, call + 1, access));
    }
    ops
}

#[test]
fn long_valid_histories_pass() {
    let mut ops = round_robin_history(50_000);
    assert_eq!(check_history(&ops).strongest(), [Level::Linearizable]);

    // Delay the completions so that all operations overlap. Real-time order then no longer applies,
    // which leaves only session order.
    for op in &mut ops {
        op.timed.ret += 1_000_000;
    }
    let report = check_history(&ops);
    assert_eq!(holds(&report, Level::Sequential), Some(true));
}

#[test]
fn injected_stale_read_violates_sequential_causal_and_pram() {
    let mut ops = round_robin_history(20_000);
    let second_read = ops.len() - 10;
    let first_read = second_read - 7;
    assert_eq!(ops[first_read].session, ops[second_read].session);
    ops[first_read].key = ops[second_read].key;
    ops[first_read].timed.op = Access::Read(0);
    ops[second_read].timed.op = Access::Read(1);

    let report = check_history(&ops);
    for level in [
        Level::Sequential,
        Level::Causal,
        Level::CausalMemory,
        Level::Pram,
    ] {
        assert_eq!(holds(&report, level), Some(false), "{level:?}");
        let super::LevelStatus::Violated(witness) = report.status(level) else {
            panic!("the level should be violated");
        };
        assert!(witness.ops.len() <= 8, "{witness:#?}");
    }
}

/// A highly concurrent history on five keys, with 25 clients and some timeouts. The third operation
/// from the end is a stale read. `24r4=3@0-27` means that session 24 read key 4 and got 3, with the
/// invocation at position 0 and the completion at position 27.
const HIGH_CONCURRENCY_HISTORY: &str = "\
    24r4=3@0-27 16w4=1@1-13 3r4=1@2-14 12w0=2@3-17 11r0=13@4-63 13w4=3@5-36 4r4=3@6-21 \
    17w1=4@7-148 15w3=5@8-112 5r4=3@9-47 0w3=6@10-55 21r3=0@11-37 19r4=3@12-20 3w4=7@15-33 \
    22r4=11@16-39 9r0=9@18-54 14w1=8@19-45 16r4=11@22-56 23r3=0@23-28 7w0=9@24-38 8w3=10@25-110 \
    20w4=11@26-30 6w2=12@29-42 10w0=13@31-70 2r1=8@32-43 18w0=14@34-65 12w2=15@35-86 21w0=16@40-58 \
    24r0=0@41- 20r2=12@44-71 13w1=17@46-60 2r1=17@48-59 7w3=18@49-78 4r4=11@50-62 5w3=19@51-82 \
    19r1=17@52-79 23r2=12@53-97 3r1=4@57-138 13w0=20@61-128 0r4=11@64-72 16w3=21@66-100 \
    18r1=4@67-114 22w3=22@68-92 2w4=23@69-94 10w2=24@73-102 11w4=25@74-91 1r3=22@75-83 \
    0w3=26@76-90 4w2=27@77-117 7w4=28@80-93 6w4=29@81-88 9r1=31@84-143 19r0=13@85-124 20w1=30@87- \
    14w1=31@89-147 22w1=32@95-96 11r0=13@98-123 23r1=30@99-127 5w3=33@101-130 6r3=36@103-140 \
    0w2=34@104-122 2r0=13@105-111 45w2=35@106-151 22w3=36@107-115 12r4=23@108-119 49w4=37@109-153 \
    10w3=38@113-144 18w3=39@116-149 2w1=40@118-137 1r1=31@120-136 8w1=41@121-142 19w2=42@125-150 \
    7w0=43@126-141 11w2=44@129-145 23r0=46@131-152 0w2=45@132-135 12w0=46@133-146 4r0=20@134-139 \
    0w0=47@154-155 0w0=48@156-157 49r0=47@158-159 6w2=49@160-162 9r3=39@161-163";

fn parse_history(text: &str) -> Vec<Op> {
    text.split(' ')
        .map(|word| parse_op(word).expect("the test history is well-formed"))
        .collect()
}

/// Parses an operation such as `24r4=3@0-27`.
fn parse_op(word: &str) -> Option<Op> {
    let (action, times) = word.split_once('@')?;
    let (target, value) = action.split_once('=')?;
    let (session, key) = target.split_once(['r', 'w'])?;
    let (call, ret) = times.split_once('-')?;

    let session = session.parse().ok()?;
    let key = key.parse().ok()?;
    let value = value.parse().ok()?;
    let call = call.parse().ok()?;
    let ret = ret.parse().unwrap_or(NEVER);

    let access = if target.contains('w') {
        Access::Write(value)
    } else {
        Access::Read(value)
    };
    Some(new_op(session, key, call, ret, access))
}

#[test]
fn high_concurrency_history_is_decided_within_budget() {
    let ops = parse_history(HIGH_CONCURRENCY_HISTORY);
    let run_check = |budget: &Budget<'_>| check_all(0, &ops, budget);
    let report = Budget::DEFAULT
        .with_step_limit(1_000_000, run_check)
        .expect("written values are unique");
    assert_eq!(holds(&report, Level::Linearizable), Some(false));
    assert_eq!(report.strongest(), [Level::Sequential]);
}
