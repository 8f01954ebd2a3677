//! Tests that every result counts. Histories come from plain implementations of the data types,
//! which also serve as the brute-force oracle.

use std::collections::VecDeque;

use rand::RngExt;
use serde_json::{Value, json};

use crate::testing::oracle::{
    HistoryShape, SeededRng, choose, for_every_nth_case, is_linearizable, one_in,
};
use crate::{Budget, Guarantee, Model, ModelKind, Settings, TimedOp, Verdict};

const SUBJECTS: [(ModelKind, &[&str]); 9] = [
    (ModelKind::Register, &["put", "get", "delete", "swap"]),
    (ModelKind::Kv, &["put", "get", "delete", "swap", "cas"]),
    (
        ModelKind::Counter,
        &["inc", "load", "fetch_add", "addAndGet"],
    ),
    (ModelKind::GSet, &["insert", "read"]),
    (ModelKind::Set, &["insert", "remove", "contains", "read"]),
    (ModelKind::FifoQueue, &["offer", "poll", "peek"]),
    (ModelKind::Stack, &["push", "pop", "top"]),
    (
        ModelKind::Deque,
        &[
            "push_back",
            "push_front",
            "pop_front",
            "pop_back",
            "peek_front",
            "peek_back",
        ],
    ),
    (ModelKind::RwRegister, &["txn"]),
];

/// The element that a queue refuses.
const REFUSED: i64 = 3;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Call {
    function: &'static str,
    number: i64,
    /// The result, unless the call is indeterminate.
    output: Option<Value>,
}

/// The state of any of the data types.
#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct State {
    registers: [Option<i64>; 2],
    total: i64,
    items: VecDeque<i64>,
}

impl Call {
    fn random(functions: &[&'static str], random: &mut SeededRng) -> Self {
        Self {
            function: choose(random, functions).unwrap(),
            number: random.random_range(1..=4),
            output: None,
        }
    }

    fn input(&self) -> Value {
        match self.function {
            "delete" => Value::Null,
            "cas" => json!([self.number, 1]),
            "txn" => self.transaction(None),
            _ => self.number.into(),
        }
    }

    /// Returns a transaction that reads one register, and writes the other.
    fn transaction(&self, result: Option<i64>) -> Value {
        let key = self.number % 2;
        json!([["r", key, result], ["w", 1 - key, self.number]])
    }

    fn apply(&self, state: &mut State) -> Value {
        let number = self.number;
        let register = &mut state.registers[0];
        match self.function {
            "put" => *register = Some(number),
            "delete" => *register = None,
            "get" => return json!(register),
            "swap" => return json!(register.replace(number)),
            "cas" if *register != Some(number) => return json!(false),
            "cas" => {
                *register = Some(1);
                return json!(true);
            }
            "inc" => state.total += number,
            "load" => return json!(state.total),
            "fetch_add" => {
                state.total += number;
                return json!(state.total - number);
            }
            "addAndGet" => {
                state.total += number;
                return json!(state.total);
            }
            "txn" => {
                let key = (number % 2) as usize;
                state.registers[1 - key] = Some(number);
                return self.transaction(state.registers[key]);
            }
            _ => return self.apply_to_collection(&mut state.items),
        }
        Value::Null
    }

    fn apply_to_collection(&self, items: &mut VecDeque<i64>) -> Value {
        let number = self.number;
        let is_present = items.contains(&number);
        match self.function {
            "insert" if is_present => return json!(false),
            "insert" => {
                items.insert(items.partition_point(|item| *item < number), number);
                return json!(true);
            }
            "remove" => {
                items.retain(|item| *item != number);
                return json!(is_present);
            }
            "contains" => return json!(is_present),
            "read" => return json!(items),
            "offer" | "push_back" if number == REFUSED => return json!(false),
            "offer" | "push" | "push_back" => items.push_back(number),
            "push_front" => items.push_front(number),
            "poll" | "pop_front" => return json!(items.pop_front()),
            "pop" | "pop_back" => return json!(items.pop_back()),
            "peek" | "peek_front" => return json!(items.front()),
            "top" | "peek_back" => return json!(items.back()),
            other => panic!("unknown function {other}"),
        }
        Value::Null
    }

    /// Returns results that this call did not have.
    fn wrong_outputs(&self) -> Vec<Value> {
        let mut outputs = vec![json!(999), json!("text"), json!([999])];
        match self.output.as_ref().unwrap() {
            _ if self.function == "txn" => outputs.push(self.transaction(Some(999))),
            // A queue may refuse any element.
            _ if matches!(self.function, "offer" | "push_back") => {}
            Value::Bool(flag) => outputs.push(json!(!flag)),
            Value::Number(number) => {
                outputs.extend([Value::Null, json!(number.as_i64().unwrap() + 1)]);
            }
            _ => {}
        }
        outputs
    }
}

struct Oracle;

impl Model for Oracle {
    type Op = Call;
    type State = State;
    type Next = Option<State>;

    fn initial(&self) -> State {
        State::default()
    }

    fn step(&self, state: &State, call: &Call) -> Option<State> {
        let mut next = state.clone();
        // A history does not show which element is refused, so any indeterminate offer may succeed.
        if call.output.is_none() && matches!(call.function, "offer" | "push_back") {
            next.items.push_back(call.number);
            return Some(next);
        }

        let output = call.apply(&mut next);
        call.output
            .as_ref()
            .is_none_or(|expected| *expected == output)
            .then_some(next)
    }
}

/// Writes one line per operation, and checks the file. Returns `None` if it is refused.
fn check(model: ModelKind, ops: &[TimedOp<Call>]) -> Option<Verdict> {
    let mut text = String::new();
    for (client, timed) in ops.iter().enumerate() {
        let end = (!timed.is_indeterminate()).then_some(timed.ret);
        let line = json!({
            "client": client,
            "f": timed.op.function,
            "input": timed.op.input(),
            "output": timed.op.output,
            "start": timed.call,
            "end": end,
        });
        text += &format!("{line}\n");
    }

    let history = crate::read(text.as_bytes()).unwrap();
    let guarantee = Guarantee::new(model, model.default_level()).unwrap();
    let report = guarantee
        .check(&Settings::default(), &history, &Budget::DEFAULT)
        .ok()?;
    assert!(
        report.verdict() != Verdict::Unknown || report.evidence().is_none(),
        "{report}\n{text}"
    );
    for violation in &report.violations {
        if let Some(op) = violation.blamed_op
            && violation.summary.contains("op ")
        {
            assert!(
                violation.summary.contains(&history.op_label(op)),
                "{} is blamed: {report}\n{text}",
                history.op_label(op)
            );
        }
    }
    Some(report.verdict())
}

#[test]
fn functions_agree_with_brute_force() {
    let mut invalid_counts = [0; SUBJECTS.len()];
    for_every_nth_case(2, |seed, random| {
        let subject = seed as usize % SUBJECTS.len();
        let (model, functions) = SUBJECTS[subject];
        let mut state = State::default();
        let ops =
            HistoryShape::generate(random).build_history(random, |random, is_known, has_effect| {
                let mut call = Call::random(functions, random);
                let mut next = state.clone();
                let output = call.apply(&mut next);
                call.output = is_known.then_some(output);
                let is_lost = one_in(random, 4);
                if has_effect && !is_lost {
                    state = next;
                }
                call
            });

        let is_invalid = check(model, &ops).unwrap() == Verdict::Invalid;
        assert_eq!(
            is_invalid,
            !is_linearizable(&Oracle, &ops),
            "seed {seed}: {ops:#?}"
        );
        invalid_counts[subject] += usize::from(is_invalid);
    });
    assert!(
        invalid_counts.iter().all(|count| *count > 10),
        "{invalid_counts:?}"
    );
}

#[test]
fn sequential_history_does_not_pass_with_any_result_changed() {
    for_every_nth_case(200, |seed, random| {
        let (model, functions) = SUBJECTS[seed as usize % SUBJECTS.len()];
        let mut state = State::default();
        let mut ops = Vec::new();
        for index in 0..8 {
            let mut op = Call::random(functions, random);
            op.output = Some(op.apply(&mut state));
            ops.push(TimedOp {
                call: 2 * index,
                ret: 2 * index + 1,
                op,
            });
        }
        assert_ne!(check(model, &ops).unwrap(), Verdict::Invalid, "seed {seed}");

        for (index, timed) in ops.iter().enumerate() {
            for output in timed.op.wrong_outputs() {
                let mut mutant = ops.clone();
                mutant[index].op.output = Some(output);
                assert_ne!(
                    check(model, &mutant),
                    Some(Verdict::Valid),
                    "seed {seed}, op {index}: {mutant:#?}"
                );
            }
        }
    });
}
