//! Tests that the online checker finds every violation and never reports one prematurely.

use rand::RngExt;
use serde_json::json;

use super::*;
use crate::history::{Event, HistoryBuilder, Origin, ValueTable};
use crate::linearizability::model::Model;
use crate::models::{
    Container, ContainerOp, Containers, Counter, CounterOp, Counters, Discipline, FailedCas,
    ModelKind, RegisterOp, Registers, Settings,
};
use crate::report::AnomalyKind;
use crate::testing::oracle::{
    HistoryShape, SeededRng, for_every_nth_case, is_linearizable, one_in,
};

/// An operation as a history records it: function, argument, response and completion type.
type RecordedOp = (&'static str, Val, Val, EventKind);

/// An object type under test, with functions that convert its model operations to history events.
struct ObjectFixture<O: Object> {
    object: fn() -> O,
    record: fn(&ObjectOp<O>, &mut ValueTable) -> RecordedOp,
    /// Returns the operation without its result, or `None` if it has no effect while pending.
    to_pending: fn(&ObjectOp<O>) -> Option<ObjectOp<O>>,
}

fn int(n: i64) -> Val {
    Val::from_integer(n).expect("the integer is small")
}

impl<O: Object> ObjectFixture<O> {
    /// Feeds the history to a checker in small batches, and returns whether it found a violation.
    /// Asserts that a violation is only reported for a prefix that is not linearizable.
    fn finds_violation(
        &self,
        random: &mut SeededRng,
        ops: &[TimedOp<ObjectOp<O>>],
        seed: u64,
    ) -> bool {
        let mut events: Vec<(u32, usize, bool)> = Vec::new();
        for (i, timed) in ops.iter().enumerate() {
            events.push((timed.call, i, false));
            match timed.ret {
                NEVER if one_in(random, 2) => events.push((timed.call, i, true)),
                NEVER => {}
                ret => events.push((ret, i, true)),
            }
        }
        events.sort_unstable();
        let mut stream = StreamChecker::new((self.object)(), random.random_range(1..5));
        let mut builder = HistoryBuilder::default();
        let batch_size = random.random_range(1..5);
        let mut found = None;
        for chunk in events.chunks(batch_size) {
            for event in chunk {
                self.push_event(&mut builder, ops, *event);
            }
            let history = builder.history();
            let budget = &Budget::DEFAULT;
            found = stream
                .advance(history, budget)
                .expect("the operations are supported");
            if found.is_none() && one_in(random, 4) {
                found = stream.flush(history, budget);
            }
            if found.is_some() {
                let prefix = self.prefix(ops, chunk[chunk.len() - 1].0);
                let model = (self.object)();
                let is_premature = is_linearizable(model.model(), &prefix);
                assert!(!is_premature, "seed {seed}: {found:?} in {history:#?}");
                break;
            }
        }
        let last = || stream.flush(builder.history(), &Budget::DEFAULT);
        found.or_else(last).is_some()
    }

    fn push_event(
        &self,
        builder: &mut HistoryBuilder,
        ops: &[TimedOp<ObjectOp<O>>],
        event: (u32, usize, bool),
    ) {
        let (_, number, is_completion) = event;
        let timed = &ops[number];
        let (function, argument, response, end) = (self.record)(&timed.op, builder.values_mut());
        let kind = match is_completion {
            false => EventKind::Invoke,
            true if timed.ret == NEVER => EventKind::Info,
            true => end,
        };
        let event = Event {
            line: number as u32 + 1,
            process: int(number as i64),
            kind,
            function,
            key: Val::NULL,
            value: if is_completion { response } else { argument },
            time_ns: None,
            origin: Origin::default(),
        };
        builder.push(&event).expect("the event is well-formed");
    }

    /// Returns the prefix of a history up to position `until`. Operations pending there become
    /// indeterminate.
    fn prefix(&self, ops: &[TimedOp<ObjectOp<O>>], until: u32) -> Vec<TimedOp<ObjectOp<O>>> {
        let invoked = ops.iter().filter(|timed| timed.call <= until);
        let known = invoked.filter_map(|timed| {
            if timed.ret <= until {
                return Some(timed.clone());
            }
            let op = (self.to_pending)(&timed.op)?;
            Some(TimedOp {
                op,
                ret: NEVER,
                ..timed.clone()
            })
        });
        known.collect()
    }

    /// Asserts that the checker finds a violation if and only if the oracle does.
    fn assert_matches_oracle(
        &self,
        generate: impl Fn(&mut SeededRng) -> Vec<TimedOp<ObjectOp<O>>>,
    ) {
        let counts = std::cell::Cell::new([0; 2]);
        for_every_nth_case(8, |seed, random| {
            let ops = generate(random);
            let expected = !is_linearizable((self.object)().model(), &ops);
            let found = self.finds_violation(random, &ops, seed);
            assert_eq!(found, expected, "seed {seed}: violation in {}", ops.len());
            let mut now = counts.get();
            now[usize::from(found)] += 1;
            counts.set(now);
        });
        let [valid, found] = counts.get();
        assert!(valid * 10 > found && found * 10 > valid, "{valid}, {found}");
    }
}

/// Generates up to three small histories and concatenates them, so that cuts are possible.
fn generate_long_history<O: Clone>(
    random: &mut SeededRng,
    mut generate: impl FnMut(&mut SeededRng, bool, bool) -> O,
) -> Vec<TimedOp<O>> {
    let mut all: Vec<TimedOp<O>> = Vec::new();
    let mut offset = 0;
    let times = [1, 2, 2, 2, 2, 2, 2, 3];
    for _ in 0..times[random.random_range(0..times.len())] {
        let ops = HistoryShape::generate(random).build_history(random, &mut generate);
        all.extend(ops.into_iter().map(|timed| TimedOp {
            call: timed.call + offset,
            ret: if timed.ret == NEVER {
                NEVER
            } else {
                timed.ret + offset
            },
            op: timed.op,
        }));
        offset += 100;
    }
    all.sort_by_key(|timed| timed.call);
    all
}

type Register = RegisterOp<Val>;

const REGISTERS: ObjectFixture<Registers> = ObjectFixture {
    object: || Registers::new(Val::NULL, FailedCas::Mismatch),
    record: |op, values| match *op {
        Register::Read(found) => ("read", Val::NULL, found, EventKind::Ok),
        Register::Write(value) => ("write", value, value, EventKind::Ok),
        Register::Cas {
            from,
            to,
            succeeded,
        } => {
            let number = |value: Val| value.as_integer().map_or(json!(null), |n| json!(n));
            let pair = values.intern(&json!([number(from), number(to)]));
            let end = match succeeded {
                Some(false) => EventKind::Fail,
                _ => EventKind::Ok,
            };
            ("cas", pair, pair, end)
        }
    },
    to_pending: |op| match *op {
        Register::Read(_) => None,
        Register::Write(value) => Some(Register::Write(value)),
        Register::Cas { from, to, .. } => Some(Register::Cas {
            from,
            to,
            succeeded: None,
        }),
    },
};

#[test]
fn register_matches_oracle() {
    let model = *(REGISTERS.object)().model();
    REGISTERS.assert_matches_oracle(|random| {
        let mut state = Val::NULL;
        let mut counter = 0;
        let (is_unique, error_odds) =
            (one_in(random, 2), if one_in(random, 2) { 12 } else { 1000 });
        let ops = generate_long_history(random, |random, is_known, has_effect| {
            counter += 1;
            let value = int(if is_unique {
                counter
            } else {
                random.random_range(1..4)
            });
            let op = match random.random_range(0..10) {
                0..5 if one_in(random, error_odds) => {
                    Register::Read(int(random.random_range(1..4)))
                }
                0..5 => Register::Read(state),
                5..8 => Register::Write(value),
                _ => Register::Cas {
                    from: if one_in(random, 3) { int(1) } else { state },
                    to: value,
                    succeeded: None,
                },
            };
            let next = model.step(&state, &op).unwrap_or(state);
            let op = match op {
                Register::Cas { from, to, .. } if is_known => Register::Cas {
                    from,
                    to,
                    succeeded: Some(from == state),
                },
                op => op,
            };
            if has_effect {
                state = next;
            }
            op
        });
        let is_informative = |timed: &TimedOp<Register>| {
            !timed.is_indeterminate() || !matches!(timed.op, Register::Read(_))
        };
        ops.into_iter().filter(is_informative).collect()
    });
}

#[test]
fn counter_matches_oracle() {
    let fixture = ObjectFixture {
        object: Counters::default,
        record: |op, _| match *op {
            CounterOp::Add(number) => ("add", int(number), int(number), EventKind::Ok),
            CounterOp::Read(found) => ("read", Val::NULL, int(found), EventKind::Ok),
        },
        to_pending: |op| matches!(op, CounterOp::Add(_)).then_some(*op),
    };
    fixture.assert_matches_oracle(|random| {
        let mut sum = 0;
        let (min_delta, error_odds) = (
            random.random_range(-2..2),
            if one_in(random, 2) { 12 } else { 1000 },
        );
        generate_long_history(random, |random, is_known, has_effect| {
            if is_known && one_in(random, 2) {
                let off = if one_in(random, error_odds) { 1 } else { 0 };
                return CounterOp::Read(i64::try_from(sum).expect("the sum fits in i64") + off);
            }
            let op = CounterOp::Add(random.random_range(min_delta..4));
            if has_effect {
                sum = Counter.step(&sum, &op).unwrap_or(sum);
            }
            op
        })
    });
}

#[test]
fn queue_matches_oracle() {
    let model = Container::new(Discipline::Fifo);
    let fixture = ObjectFixture {
        object: || Containers::new(Discipline::Fifo),
        record: |op, _| match *op {
            ContainerOp::Put(value) => ("enqueue", value, value, EventKind::Ok),
            ContainerOp::Take(value) => ("dequeue", Val::NULL, value, EventKind::Ok),
            ContainerOp::ObserveEmpty => ("dequeue", Val::NULL, Val::NULL, EventKind::Ok),
            ContainerOp::TakeUnknown => ("dequeue", Val::NULL, Val::NULL, EventKind::Info),
            ContainerOp::Peek(value) => ("peek", Val::NULL, value, EventKind::Ok),
        },
        to_pending: |op| match *op {
            ContainerOp::Put(value) => Some(ContainerOp::Put(value)),
            ContainerOp::Peek(_) => None,
            _ => Some(ContainerOp::TakeUnknown),
        },
    };
    fixture.assert_matches_oracle(|random| {
        let mut state = model.initial();
        let mut counter = 0;
        let error_odds = if one_in(random, 2) { 12 } else { 1000 };
        generate_long_history(random, |random, is_known, has_effect| {
            let op = match (state.first(), one_in(random, 2)) {
                (_, true) => {
                    counter += 1;
                    ContainerOp::Put(int(counter))
                }
                _ if !is_known => ContainerOp::TakeUnknown,
                _ if one_in(random, error_odds) => ContainerOp::Take(int(counter)),
                (Some(first), _) => ContainerOp::Take(*first),
                (None, _) => ContainerOp::ObserveEmpty,
            };
            if has_effect && let Some(next) = model.step(&state, &op).into_iter().next() {
                state = next;
            }
            op
        })
    });
}

/// Records `rounds` write-read pairs by a single process, and calls `after_round` after each pair.
fn record_write_read_pairs(
    rounds: i64,
    builder: &mut HistoryBuilder,
    mut after_round: impl FnMut(&HistoryBuilder),
) {
    for n in 0..rounds {
        for (function, kind, value) in [
            ("write", EventKind::Invoke, int(n % 7)),
            ("write", EventKind::Ok, int(n % 7)),
            ("read", EventKind::Invoke, Val::NULL),
            ("read", EventKind::Ok, int(n % 7)),
        ] {
            record_event(builder, function, kind, value);
        }
        after_round(builder);
    }
}

fn record_event(builder: &mut HistoryBuilder, function: &str, kind: EventKind, value: Val) {
    let line = 2 * builder.history().ops.len() as u32 + u32::from(kind == EventKind::Invoke);
    let event = Event {
        line,
        process: int(0),
        kind,
        function,
        key: Val::NULL,
        value,
        time_ns: None,
        origin: Origin::default(),
    };
    builder.push(&event).expect("the event is well-formed");
}

#[test]
fn cut_discards_earlier_operations() {
    let mut online = ModelKind::Register.online_checker(&Settings::default());
    let mut max_kept = 0;
    record_write_read_pairs(1_000, &mut HistoryBuilder::default(), |builder| {
        let found = online.advance(builder.history(), &Budget::DEFAULT);
        assert_eq!(found, Ok(None));
        max_kept = max_kept.max(online.retained_ops());
    });
    assert_eq!(
        max_kept,
        MIN_GROWTH - 2,
        "the last two operations trigger a cut and are discarded with the rest"
    );
}

#[test]
fn cuts_bound_memory_without_reads() {
    for (model, function) in [(ModelKind::Register, "write"), (ModelKind::Counter, "add")] {
        let mut online = model.online_checker(&Settings::default());
        let mut builder = HistoryBuilder::default();
        for n in 0..1_000 {
            record_event(&mut builder, function, EventKind::Invoke, int(n));
            record_event(&mut builder, function, EventKind::Ok, int(n));
            let found = online.advance(builder.history(), &Budget::DEFAULT);
            assert_eq!(found, Ok(None));
            assert!(
                online.retained_ops() < MIN_GROWTH,
                "{}",
                online.retained_ops()
            );
        }
    }
}

#[test]
fn violation_is_reported_despite_later_events() {
    let mut builder = HistoryBuilder::default();
    for (function, argument, response) in [
        ("write", int(1), int(1)),
        ("read", Val::NULL, int(7)),
        ("write", int(2), int(2)),
        ("read", Val::NULL, int(2)),
    ] {
        record_event(&mut builder, function, EventKind::Invoke, argument);
        record_event(&mut builder, function, EventKind::Ok, response);
    }
    record_event(&mut builder, "read", EventKind::Invoke, Val::NULL);
    let mut stream = StreamChecker::new((REGISTERS.object)(), 1);
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    let kind = found.map(|found| found.map(|violation| violation.kind));
    assert_eq!(kind, Ok(Some(AnomalyKind::ThinAirRead)));
}

#[test]
fn rejects_unsupported_indeterminate_operation() {
    let mut builder = HistoryBuilder::default();
    let mut stream = StreamChecker::new((REGISTERS.object)(), 1);
    record_event(&mut builder, "enqueue", EventKind::Invoke, int(1));
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    assert_eq!(found, Ok(None), "the operation is still pending");
    record_event(&mut builder, "enqueue", EventKind::Info, Val::NULL);
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    assert!(found.is_err(), "{found:?}");
}

/// Builds a history that ends in a stale read long after a cut, and a checker that has consumed it.
fn stale_read_after_cut() -> (HistoryBuilder, StreamChecker<Registers>) {
    let mut stream = StreamChecker::new((REGISTERS.object)(), MIN_GROWTH);
    let mut builder = HistoryBuilder::default();
    record_write_read_pairs(40, &mut builder, |builder| {
        let found = stream.advance(builder.history(), &Budget::DEFAULT);
        assert_eq!(found, Ok(None));
    });
    record_event(&mut builder, "read", EventKind::Invoke, Val::NULL);
    record_event(&mut builder, "read", EventKind::Ok, int(3));
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    assert_eq!(found, Ok(None));
    (builder, stream)
}

#[test]
fn explanation_uses_full_history_after_cut() {
    let (builder, mut stream) = stale_read_after_cut();
    let found = stream.flush(builder.history(), &Budget::DEFAULT);
    insta::assert_snapshot!(
        found.map(|violation| violation.summary).unwrap(),
        @"Stale read: op 161 read 3, after op 159 had read the newer value 4."
    );
}

#[test]
fn fallback_violation_reports_state_at_cut() {
    let (builder, stream) = stale_read_after_cut();
    let (part, cut) = (&stream.subhistories.all[0], stream.progress[0].cut.as_ref());
    let violation = stream.violation_since_cut(part, cut, builder.history());
    insta::assert_snapshot!(
        violation.summary,
        @"No valid order: the operations on this register from op 129 onward cannot be linearized."
    );
    assert_eq!(violation.steps.len(), 1);
    insta::assert_snapshot!(
        violation.steps[0].text,
        @"The earlier operations leave only one possible state: the register held 3 before op 129."
    );
    assert_eq!((violation.witness[0], violation.witness.len()), (64, 17));
}

#[test]
fn pending_drain_defers_check() {
    let mut builder = HistoryBuilder::default();
    let mut stream = StreamChecker::new(Containers::new(Discipline::Fifo), 1);
    record_event(&mut builder, "drain", EventKind::Invoke, Val::NULL);
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    assert_eq!(found, Ok(None));
    let drained = builder.values_mut().intern(&json!([7]));
    record_event(&mut builder, "drain", EventKind::Ok, drained);
    let found = stream.advance(builder.history(), &Budget::DEFAULT);
    assert_eq!(
        found.map(|found| found.map(|v| v.kind)),
        Ok(Some(AnomalyKind::UnexpectedValue))
    );
}
