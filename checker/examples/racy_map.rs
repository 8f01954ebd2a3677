//! Finds the race in a map of counters that reads and writes under separate locks.

#![expect(clippy::print_stdout, reason = "an example prints its result")]

use std::collections::BTreeMap;
use std::sync::{Barrier, Mutex};

use splitbrain_checker::{Budget, Model, Recorder, check_partitioned};

/// An increment, with the new value if it is known.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Increment {
    key: &'static str,
    result: Option<u32>,
}

/// The model of a single counter.
struct Counter;

impl Model for Counter {
    type Op = Increment;
    type State = u32;
    type Next = Option<u32>;

    fn initial(&self) -> u32 {
        0
    }

    fn step(&self, count: &u32, op: &Increment) -> Option<u32> {
        let next = count + 1;
        let is_legal = op.result.is_none_or(|result| result == next);
        is_legal.then_some(next)
    }
}

fn main() {
    let map = Mutex::new(BTreeMap::from([("a", 0), ("b", 0)]));
    let recorder = Recorder::new();
    let both_have_read = Barrier::new(2);
    let increment = |key| {
        let call = recorder.invoke(Increment { key, result: None });
        let next = map.lock().expect("no thread panics")[key] + 1;
        both_have_read.wait();
        map.lock().expect("no thread panics").insert(key, next);
        call.complete(Increment {
            key,
            result: Some(next),
        });
    };

    std::thread::scope(|scope| {
        scope.spawn(|| {
            increment("a");
            increment("a");
        });
        scope.spawn(|| {
            increment("b");
            increment("a");
        });
    });

    let ops = recorder.into_ops();
    let report = check_partitioned(&Counter, &ops, |op| op.key, &Budget::DEFAULT);
    println!("{report}");
}
