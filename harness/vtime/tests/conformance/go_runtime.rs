//! Tests that Go programs stay responsive although their monitor thread sleeps longer.

use support::{host, require};
use vtime::{EventKind, SchedulingPolicy, Settings};

use crate::run::{NS_PER_MS, Program, collect_output, run_until, start_world};

/// Upper bound for a few checks by the monitor thread. An extended sleep takes 50 ms.
const PROMPT_NS: u64 = NS_PER_MS / 2;

const EXPLORE: SchedulingPolicy = SchedulingPolicy::Explore {
    seed: 1,
    yield_one_in: 2,
};

/// The cost of a series of requests.
#[derive(Debug, PartialEq, Eq)]
struct Measurement {
    latencies_ns: Vec<u64>,
    /// The time slices. Traps vary more: on ARM, Go 1.19 does not find the clock in the vDSO.
    slices: u64,
}

/// Sends each command to the program `goroutines` and allows `interval_ns` for the response.
fn measure(
    program: &Program,
    settings: &Settings,
    commands: &[&str],
    interval_ns: u64,
) -> Measurement {
    let mut world = start_world(settings, &[program.command(&[])]);
    run_until(&mut world, &mut Vec::new(), 100 * NS_PER_MS);
    let startup_slices = world.stats().time_slices;

    let mut latencies_ns = Vec::new();
    for command in commands {
        let start_ns = world.now_ns();
        let line = format!("{command}\n");
        let mut events = Vec::new();
        world.send(0, line.as_bytes());
        run_until(&mut world, &mut events, start_ns + interval_ns);

        let output = collect_output(&world, events);
        assert_eq!(output.stdout(0), line, "{output:?}");
        assert!(!output.is_nondeterministic, "{:?}", output.diagnostics);

        let response = output
            .events
            .iter()
            .find(|event| matches!(event.kind, EventKind::Stdout(_)))
            .expect("a response");
        latencies_ns.push(response.time_ns - start_ns);
    }
    Measurement {
        latencies_ns,
        slices: world.stats().time_slices - startup_slices,
    }
}

#[test]
fn messages_cause_few_wake_ups() {
    const MESSAGES: usize = 500;
    let program = require!(Program::compile_go("goroutines"));
    let commands = ["echo"; MESSAGES];
    let slices = measure(&program, &Settings::default(), &commands, NS_PER_MS).slices;
    // The reader, the monitor and a worker run once each.
    assert!(slices < 7 * MESSAGES as u64 / 2, "{slices} slices");
}

#[test]
fn goroutines_run_promptly_and_deterministically() {
    require!(host::exact_replay());
    let program = require!(Program::compile_go("goroutines"));
    let commands = ["echo", "block", "echo", "sleep", "collect"].repeat(20);

    let fair = SchedulingPolicy::Fair;
    for (force_injected_polls, interval_ms, schedule) in [
        (false, 5, fair),
        (false, 75, fair),
        (true, 5, fair),
        (false, 5, EXPLORE),
        (false, 75, EXPLORE),
    ] {
        let settings = Settings {
            force_injected_polls,
            schedule,
            ..Settings::default()
        };
        let run = || measure(&program, &settings, &commands, interval_ms * NS_PER_MS);
        let measurement = run();
        assert_eq!(measurement, run(), "two runs differ");

        for (command, latency_ns) in commands.iter().zip(measurement.latencies_ns) {
            let expected_ns = match *command {
                "sleep" => 3 * NS_PER_MS..4 * NS_PER_MS + PROMPT_NS,
                "collect" => 0..2 * NS_PER_MS,
                _ => 0..PROMPT_NS,
            };
            assert!(
                expected_ns.contains(&latency_ns),
                "{command}: {latency_ns} ns"
            );
        }
    }
}

#[test]
fn busy_goroutines_are_preempted() {
    let program = require!(Program::compile_go("goroutines"));
    let commands = ["echo", "spin"].repeat(20);
    // `measure` fails if a response does not arrive within the interval.
    measure(&program, &Settings::default(), &commands, 50 * NS_PER_MS);
}

#[test]
fn timers_cause_one_wake_up_each() {
    let program = require!(Program::compile_go("goroutines"));
    for schedule in [SchedulingPolicy::Fair, EXPLORE] {
        let settings = Settings {
            schedule,
            ..Settings::default()
        };
        // The response is due after 100 ticks of 10 ms.
        let slices = measure(&program, &settings, &["tick"], 1_002 * NS_PER_MS).slices;
        assert!(slices < 190, "{schedule:?}: {slices} slices");
    }
}

#[test]
fn thread_that_only_reads_the_clock_gives_way_before_its_slice_ends() {
    let program = require!(Program::compile_go("goroutines"));
    let commands = ["yield"; 5];

    let measured = measure(&program, &Settings::default(), &commands, 100 * NS_PER_MS);

    let slowest_ns = measured.latencies_ns.iter().max();
    assert!(slowest_ns < Some(&(5 * NS_PER_MS)), "{measured:?}");
}
