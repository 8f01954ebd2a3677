//! Tests that seeds determine all randomness that programs can observe.

use std::collections::BTreeSet;

use support::{host, require};
use vtime::{SchedulingPolicy, Settings};

use crate::run::{Program, run_in_all_modes, run_twice};

/// Returns the first line of `text` that starts with `prefix`.
fn line<'a>(text: &'a str, prefix: &str) -> &'a str {
    text.lines()
        .find(|line| line.starts_with(prefix))
        .expect("the line is in the output")
}

#[test]
fn seed_determines_all_randomness() {
    require!(host::exact_replay());
    let output = require!(run_in_all_modes("chance", &[]));
    let program = require!(Program::compile("chance"));
    let other_settings = Settings {
        seed: 1,
        visible_cpus: 4,
        ..Settings::default()
    };
    let text = output.stdout(0);
    let other = run_twice(&other_settings, &program.command(&[])).stdout(0);

    for source in [
        "getrandom",
        "urandom",
        "readv",
        "AT_RANDOM",
        "/proc/sys",
        "child",
    ] {
        assert_ne!(line(&text, source), line(&other, source), "{source}");
    }

    assert_eq!(line(&text, "/proc/uptime"), "/proc/uptime: 1000.00 1000.00");
    assert_eq!(
        line(&other, "/proc/uptime"),
        "/proc/uptime: 1000.00 4000.00"
    );
    for same in ["addresses", "ids", "memory", "/proc/loadavg"] {
        assert_eq!(line(&text, same), line(&other, same));
    }
    assert_eq!(line(&text, "ids"), "ids 10000 1 10000 10000 10000");
    assert_eq!(line(&text, "processors"), "processors 1 1 1");
    assert_eq!(line(&other, "processors"), "processors 4 4 4");
    assert_eq!(line(&text, "its own chance"), "its own chance 0");
    assert_eq!(line(&text, "on"), "on 0 0 0");
    assert_eq!(line(&text, "/proc/10000/comm"), "/proc/10000/comm: program");
    assert_eq!(line(&text, "self"), "self 10000");
    assert_eq!(line(&text, "socket"), "socket -1 EPROTONOSUPPORT");

    let wanted = "program called socket() for a protocol other than TCP";
    let is_reported = output
        .diagnostics
        .iter()
        .any(|message| message.starts_with(wanted));
    assert!(is_reported);
    assert!(!output.is_nondeterministic);
}

#[test]
fn schedule_determines_thread_interleaving() {
    let program = require!(Program::compile("race"));
    let order = |schedule| {
        let settings = Settings {
            schedule,
            ..Settings::default()
        };
        run_twice(&settings, &program.command(&[])).stdout(0)
    };
    assert_eq!(
        order(SchedulingPolicy::Fair),
        "0000000011111111222222223333333344444444\n"
    );

    let mut orders = BTreeSet::new();
    for seed in 0..8 {
        let yield_one_in = 4;
        let text = order(SchedulingPolicy::Explore { seed, yield_one_in });
        for digit in '0'..='4' {
            assert_eq!(text.matches(digit).count(), 8, "{text}");
        }
        orders.insert(text);
    }
    assert_eq!(orders.len(), 8, "{orders:?}");
}
