//! Tests the search strategies and their reductions against a brute-force linearizability check.

use rand::RngExt;

use super::breadth_first::BreadthFirstSearch;
use super::call_order::CallOrderSearch;
use super::depth_first::DepthFirstSearch;
use super::schedule::STEP_COST;
use super::*;
use crate::linearizability::model::Role;
use crate::models::{Register, RegisterOp};
use crate::testing::oracle::{
    HistoryShape, SeededRng, choose, for_every_nth_case, is_linearizable, one_in,
};

const REGISTER: Register<u8> = Register { initial: 0 };

/// Generates a register history with few distinct values, so that duplicate writes are common.
fn random_register_history(random: &mut SeededRng) -> Vec<TimedOp<RegisterOp<u8>>> {
    let mut value = 0;
    let shape = HistoryShape::generate(random);
    let mut ops = shape.build_history(random, |random, is_known, has_effect| {
        let operand = random.random_range(0..3);
        let replacement = random.random_range(0..3);
        let op = match random.random_range(0..3) {
            0 => RegisterOp::Read(value),
            1 => RegisterOp::Write(operand),
            _ => RegisterOp::Cas {
                from: operand,
                to: replacement,
                succeeded: is_known.then_some(operand == value),
            },
        };
        if has_effect {
            value = REGISTER.step(&value, &op).unwrap_or(value);
        }
        op
    });
    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        match &mut ops[index].op {
            RegisterOp::Read(found) => *found = random.random_range(0..4),
            RegisterOp::Cas {
                succeeded: Some(succeeded),
                ..
            } => *succeeded = !*succeeded,
            _ => {}
        }
    }
    ops
}

/// A counter model. It has no overwrites, and many of its operations are identical.
struct Sum;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum SumOp {
    Add(u8),
    Read(u8),
}

impl Model for Sum {
    type Op = SumOp;
    type State = u8;
    type Next = Option<u8>;

    fn initial(&self) -> u8 {
        0
    }

    fn step(&self, sum: &u8, op: &SumOp) -> Option<u8> {
        match op {
            SumOp::Add(n) => Some(sum + n),
            SumOp::Read(found) => (found == sum).then_some(*sum),
        }
    }

    fn role(&self, op: &SumOp) -> Role {
        match op {
            SumOp::Add(_) => Role::Update,
            SumOp::Read(_) => Role::Observer,
        }
    }
}

fn random_sum_history(random: &mut SeededRng) -> Vec<TimedOp<SumOp>> {
    let mut total = 0;
    let mut ops = HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
        let delta = random.random_range(1..3);
        if one_in(random, 2) {
            return SumOp::Read(total);
        }
        if has_effect {
            total += delta;
        }
        SumOp::Add(delta)
    });
    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        if let SumOp::Read(found) = &mut ops[index].op {
            *found = random.random_range(0..=total + 1);
        }
    }
    ops
}

/// A multiset model from which any value may be taken. It is nondeterministic if the taken value is
/// unknown.
struct Bag;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum BagOp {
    Put(u8),
    Take(u8),
    TakeAny,
}

impl Model for Bag {
    type Op = BagOp;
    type State = Vec<u8>;
    type Next = Vec<Vec<u8>>;

    fn initial(&self) -> Vec<u8> {
        Vec::new()
    }

    fn step(&self, bag: &Vec<u8>, op: &BagOp) -> Vec<Vec<u8>> {
        let without = |index: usize| {
            let mut bag = bag.clone();
            bag.remove(index);
            bag
        };
        match op {
            BagOp::Put(value) => {
                let mut bag = bag.clone();
                bag.push(*value);
                bag.sort_unstable();
                vec![bag]
            }
            BagOp::Take(value) => match bag.iter().position(|item| item == value) {
                Some(index) => vec![without(index)],
                None => Vec::new(),
            },
            BagOp::TakeAny => (0..bag.len()).map(without).collect(),
        }
    }
}

fn random_bag_history(random: &mut SeededRng) -> Vec<TimedOp<BagOp>> {
    let mut bag: Vec<u8> = Vec::new();
    let mut ops = HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
        let taken = choose(random, &bag).copied();
        match taken {
            Some(taken) if one_in(random, 2) => {
                if has_effect {
                    bag.retain(|item| *item != taken);
                }
                if one_in(random, 3) {
                    BagOp::TakeAny
                } else {
                    BagOp::Take(taken)
                }
            }
            _ => {
                let value = random.random_range(0..4);
                if has_effect && !bag.contains(&value) {
                    bag.push(value);
                }
                BagOp::Put(value)
            }
        }
    });
    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        ops[index].op = BagOp::Take(random.random_range(0..4));
    }
    ops
}

/// Asserts that every search strategy agrees with brute force. Returns whether `ops` is
/// linearizable.
fn assert_searches_agree<M: Model>(model: &M, ops: &[TimedOp<M::Op>], seed: u64) -> bool
where
    M::Op: std::fmt::Debug,
{
    let expected = is_linearizable(model, ops);
    let problem = Problem::new(model, ops);
    let mut states = ModelAdapter::new(model, ops);
    let space = RefCell::new(StateSpace::new(&mut states));
    let mut depth = DepthFirstSearch::<u64>::new(&problem, &space, true);
    let mut breadth = BreadthFirstSearch::<u128>::new(&problem, &space, true);
    let mut wide = BreadthFirstSearch::<WideSlotSet>::new(&problem, &space, false);

    let mut call_order = CallOrderSearch::new(&problem, &space, true);
    let mut all_stuck = Vec::new();
    let searches: [(&str, &mut dyn IncrementalSearch); 4] = [
        ("call order", &mut call_order),
        ("depth", &mut depth),
        ("breadth", &mut breadth),
        ("wide", &mut wide),
    ];
    for (name, search) in searches {
        match search.advance(u64::MAX) {
            Some(SearchOutcome::Linearizable(order)) => {
                assert!(
                    expected,
                    "seed {seed}, {name}: {ops:#?} is not linearizable"
                );
                if name != "wide" {
                    let result = verify(model, ops, &order);
                    assert_eq!(result, Ok(()), "seed {seed}, {name}: {order:?} of {ops:#?}");
                }
            }
            Some(SearchOutcome::NotLinearizable(stuck)) => {
                assert!(!expected, "seed {seed}, {name}: {ops:#?}");
                all_stuck.push(stuck);
            }
            None => panic!("seed {seed}, {name}: the search did not finish"),
        }
    }

    all_stuck.dedup();
    assert!(
        all_stuck.len() < 2,
        "seed {seed}: {all_stuck:?} of {ops:#?}"
    );
    expected
}

fn assert_agree_on_random_histories<M: Model>(
    model: &M,
    history: impl Fn(&mut SeededRng) -> Vec<TimedOp<M::Op>>,
) where
    M::Op: std::fmt::Debug,
{
    let mut valid = 0_u64;
    let mut invalid = 0_u64;
    for_every_nth_case(3, |seed, random| {
        let is_linearizable = assert_searches_agree(model, &history(random), seed);
        if is_linearizable {
            valid += 1;
        } else {
            invalid += 1;
        }
    });

    // The generator must produce enough valid and enough invalid histories.
    assert!(
        invalid * 10 > valid && valid * 10 > invalid,
        "{invalid} invalid, {valid} valid"
    );
}

#[test]
fn matches_brute_force_on_registers() {
    assert_agree_on_random_histories(&REGISTER, random_register_history);
}

#[test]
fn matches_brute_force_on_counters() {
    assert_agree_on_random_histories(&Sum, random_sum_history);
}

#[test]
fn matches_brute_force_on_nondeterministic_bags() {
    assert_agree_on_random_histories(&Bag, random_bag_history);
}

fn concurrent_reads(count: u32, last: u8) -> Vec<TimedOp<RegisterOp<u8>>> {
    let read = |n: u32| TimedOp {
        call: n,
        ret: count + n,
        op: RegisterOp::Read(if n + 1 == count { last } else { 0 }),
    };
    (0..count).map(read).collect()
}

#[test]
fn supports_any_number_of_pending_ops() {
    for count in [1, 64, 65, 128, 129, 2_048, 2_049] {
        let valid_ops = concurrent_reads(count, 0);
        let result = search(&REGISTER, &valid_ops, &Budget::DEFAULT, true);
        let SearchResult::Linearizable(order) = result else {
            panic!("{count} reads of the initial value");
        };
        assert_eq!(verify(&REGISTER, &valid_ops, &order), Ok(()));

        let invalid_ops = concurrent_reads(count, 1);
        let result = search(&REGISTER, &invalid_ops, &Budget::DEFAULT, false);
        assert_eq!(result, SearchResult::NotLinearizable { op: count - 1 });
    }
}

fn sequential_writes(count: u32) -> Vec<TimedOp<RegisterOp<u8>>> {
    let write = |n: u32| TimedOp {
        call: 2 * n,
        ret: 2 * n + 1,
        op: RegisterOp::Write((n % 3) as u8),
    };
    (0..count).map(write).collect()
}

#[test]
fn reports_progress_when_steps_are_exhausted() {
    // The number of search steps between budget checks starts at 1 and doubles, so nine rounds run
    // 511 steps of each search.
    let result = Budget::DEFAULT.with_step_limit(2 * 511 * STEP_COST - 1, |budget| {
        search(&REGISTER, &sequential_writes(1_000), budget, false)
    });
    let undecided = SearchResult::Undecided(SearchProgress {
        position: 1_021,
        // Each write takes four steps: invoke, start the return, linearize, finish the return.
        explored_events: 255,
        total_events: 2_000,
        hotspot: None,
        exhausted: Exhausted::Steps,
    });
    assert_eq!(result, undecided);
}

#[test]
fn both_searches_report_their_position() {
    let ops = sequential_writes(1_000);
    let problem = Problem::new(&REGISTER, &ops);
    let mut states = ModelAdapter::new(&REGISTER, &ops);
    let space = RefCell::new(StateSpace::new(&mut states));
    let mut breadth = BreadthFirstSearch::<u64>::new(&problem, &space, false);
    let mut depth = DepthFirstSearch::<u64>::new(&problem, &space, false);
    assert_eq!(breadth.position(), 0);
    assert_eq!(depth.position(), 0);

    assert!(breadth.advance(400).is_none());
    assert!(depth.advance(100).is_none());
    assert_eq!(breadth.position(), 200);
    assert_eq!(depth.position(), 199);
}

/// Returns a history whose prefix has many linearizations, but whose last operation fails in all of
/// them.
fn expensive_invalid_history() -> Vec<TimedOp<BagOp>> {
    let mut ops: Vec<_> = (0..12)
        .map(|n| TimedOp {
            call: n,
            ret: 100 + n,
            op: if n % 2 == 0 {
                BagOp::Put(n as u8)
            } else {
                BagOp::TakeAny
            },
        })
        .collect();
    ops.push(TimedOp {
        call: 200,
        ret: 201,
        op: BagOp::Take(99),
    });
    ops
}

#[test]
fn reports_hotspot_when_memory_is_exhausted() {
    let budget = Budget::new(20_000, &|| false);
    let result = search(&Bag, &expensive_invalid_history(), &budget, false);
    let SearchResult::Undecided(progress) = result else {
        panic!("{result:?} in 20 kB");
    };
    assert_eq!(progress.position, 201);
    assert_eq!(progress.exhausted, Exhausted::Memory);
    // The breadth-first search stalls at the first return, where twelve operations are pending.
    assert_eq!(progress.explored_events, 12);
    assert_eq!(progress.hotspot, Some(Hotspot { pending_ops: 12 }));

    let result = search(&Bag, &expensive_invalid_history(), &Budget::DEFAULT, false);
    assert!(matches!(
        result,
        SearchResult::NotLinearizable { op: 12, .. }
    ));
}

#[test]
fn hotspot_counts_indeterminate_ops() {
    let mut ops = expensive_invalid_history();
    for timed in &mut ops[..6] {
        timed.ret = crate::history::NEVER;
    }
    let result = search(&Bag, &ops, &Budget::new(20_000, &|| false), false);
    let SearchResult::Undecided(progress) = result else {
        panic!("{result:?} in 20 kB");
    };
    assert_eq!(
        progress.hotspot,
        Some(Hotspot { pending_ops: 12 }),
        "{progress:?}"
    );
}

#[test]
fn memory_estimates_are_plausible() {
    // Allow up to four times the size of the data, because tables have spare capacity.
    let is_about = |bytes: usize, min_bytes: usize| (min_bytes..=4 * min_bytes).contains(&bytes);
    let mut trail = trail::Trail::new(true);
    for step in 0..1_000 {
        trail.push(step, step, step as usize, 0);
    }
    assert!(is_about(trail.memory_bytes(), 1_000 * 16));

    let mut usages = state_space::UsageTable::new();
    let mut usage = state_space::UsageTable::EMPTY;
    for step in 0..100 {
        usage = usages.increment(usage, step % 2);
    }
    assert!(is_about(usages.memory_bytes(), 100 * 40));

    let ops = expensive_invalid_history();
    let problem = Problem::new(&Bag, &ops);
    let mut states = ModelAdapter::new(&Bag, &ops);
    let space = RefCell::new(StateSpace::new(&mut states));
    let mut breadth = BreadthFirstSearch::<u64>::new(&problem, &space, true);
    let mut depth = DepthFirstSearch::<u64>::new(&problem, &space, true);
    breadth.advance(600);
    depth.advance(600);
    let breadth_bytes = breadth.memory_bytes();
    let depth_bytes = depth.memory_bytes();
    assert!(is_about(breadth_bytes, 60_000), "{breadth_bytes}");
    assert!(is_about(depth_bytes, 20_000), "{depth_bytes}");

    let mut call_order = CallOrderSearch::new(&problem, &space, true);
    let initial_bytes = call_order.memory_bytes();
    call_order.advance(600);
    assert!(call_order.memory_bytes() > initial_bytes);
}

#[test]
fn usage_is_a_subset_if_no_count_is_greater() {
    let mut usages = state_space::UsageTable::new();
    let one = usages.increment(state_space::UsageTable::EMPTY, 0);
    let two = usages.increment(one, 0);
    let mixed = usages.increment(one, 1);

    assert!(usages.is_subset(one, two) && usages.is_subset(one, mixed));
    assert!(!usages.is_subset(two, mixed) && !usages.is_subset(mixed, two));
}
