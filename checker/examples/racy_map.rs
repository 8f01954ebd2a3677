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
        Some(count + 1).filter(|next| op.result.is_none_or(|result| result == *next))
    }
}

fn main() {
    let map = Mutex::new(BTreeMap::from([("a", 0), ("b", 0)]));
    let (recorder, both_have_read) = (Recorder::new(), Barrier::new(2));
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
        scope.spawn(|| ["a", "a"].map(increment));
        scope.spawn(|| ["b", "a"].map(increment));
    });
    let ops = recorder.into_ops();
    println!(
        "{}",
        check_partitioned(&Counter, &ops, |op| op.key, &Budget::DEFAULT)
    );
}
