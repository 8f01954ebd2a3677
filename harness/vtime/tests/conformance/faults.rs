//! Tests for the operations on nodes: kill, restart, pause, resume and clock skew.

use hardware::ClockSkew;
use support::{Skip, require};
use vtime::{Event, Settings, World};

use crate::run::{
    NS_PER_MS, Program, RunOutput, collect_output, expected_stdout, run_until, start_world,
};

/// Runs `scenario` on two nodes that print their clocks every 100 ms. Runs it twice and asserts
/// that the results are identical.
fn run_two_nodes(
    scenario: impl Fn(&mut World, &mut Vec<Event>, &[Program; 2]),
) -> Result<RunOutput, Skip> {
    let programs = [Program::compile("ticks")?, Program::compile("ticks")?];
    let run_once = || {
        for program in &programs {
            program.remove_file("starts");
        }
        let commands = [programs[0].command(&[]), programs[1].command(&[])];
        let mut world = start_world(&Settings::default(), &commands);
        let mut events = Vec::new();
        scenario(&mut world, &mut events, &programs);
        collect_output(&world, events)
    };

    let first = run_once();
    let second = run_once();
    assert_eq!(first, second, "two runs differ");
    assert!(!first.is_nondeterministic, "{:?}", first.diagnostics);
    Ok(first)
}

/// Returns each line of clock readings that a node printed, with the virtual time of the output in
/// milliseconds.
fn clock_readings(output: &RunOutput, node: usize) -> Vec<(String, u64)> {
    let mut readings = Vec::new();
    for event in output.events.iter().filter(|event| event.node == node) {
        if let vtime::EventKind::Stdout(bytes) = &event.kind {
            for line in String::from_utf8_lossy(bytes).lines() {
                if line.starts_with(|first: char| first.is_ascii_digit() || first == '-') {
                    readings.push((line.to_owned(), event.time_ns / NS_PER_MS));
                }
            }
        }
    }
    readings
}

fn owned_readings(readings: &[(&str, u64)]) -> Vec<(String, u64)> {
    readings
        .iter()
        .map(|&(line, time_ms)| (line.to_owned(), time_ms))
        .collect()
}

#[test]
fn killed_node_restarts_in_same_directory() {
    let output = require!(run_two_nodes(|world, events, programs| {
        run_until(world, events, 150 * NS_PER_MS);
        world.kill(0);
        run_until(world, events, 350 * NS_PER_MS);
        world
            .start(0, &programs[0].command(&[]))
            .expect("the node restarts");
        run_until(world, events, 510 * NS_PER_MS);
    }));
    assert_eq!(
        clock_readings(&output, 0),
        owned_readings(&[("100 100", 100), ("450 450", 450)])
    );
    assert_eq!(
        clock_readings(&output, 1).len(),
        5,
        "the other node keeps running"
    );

    let text = output.stdout(0);
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines[0], "pid 10000, start 1");
    assert_eq!(lines[3], "pid 10001, start 2");
    assert_ne!(lines[1], lines[4], "a restart gets different random bytes");
    assert_eq!(
        output.exit_time_and_status(0),
        None,
        "a kill emits no exit event"
    );
}

#[test]
fn timers_keep_running_while_node_is_paused() {
    let output = require!(run_two_nodes(|world, events, _| {
        run_until(world, events, 150 * NS_PER_MS);
        world.pause(0);
        run_until(world, events, 430 * NS_PER_MS);
        world.resume(0, 430 * NS_PER_MS);
        run_until(world, events, 610 * NS_PER_MS);
    }));

    let expected = [("100 100", 100), ("430 430", 430), ("530 530", 530)];
    assert_eq!(clock_readings(&output, 0), owned_readings(&expected));
    assert_eq!(
        clock_readings(&output, 1).len(),
        6,
        "the other node keeps running"
    );
}

#[test]
fn clock_skew_affects_only_one_node() {
    let output = require!(run_two_nodes(|world, events, _| {
        run_until(world, events, 150 * NS_PER_MS);
        let skew = |offset_ns, drift_ppm| ClockSkew {
            offset_ns,
            drift_ppm,
        };
        world.set_clock_skew(0, skew(-5_000 * NS_PER_MS as i64, 0), 150 * NS_PER_MS);
        run_until(world, events, 250 * NS_PER_MS);
        // The node's clocks run 25% fast, so a 100 ms sleep ends after 80 ms.
        world.set_clock_skew(0, skew(0, 250_000), 250 * NS_PER_MS);
        run_until(world, events, 510 * NS_PER_MS);
    }));

    let expected = [
        ("100 100", 100),
        ("200 -4800", 200),
        // A sleep that is already in progress keeps its deadline. The clocks drift only during the
        // last 50 ms of that sleep.
        ("312 312", 300),
        ("412 412", 380),
        ("512 512", 460),
    ];
    assert_eq!(clock_readings(&output, 0), owned_readings(&expected));
    let unskewed = [100, 200, 300, 400, 500].map(|ms| (format!("{ms} {ms}"), ms));
    assert_eq!(clock_readings(&output, 1), unskewed);
}

#[test]
fn remaining_times_follow_the_process_clock() {
    let program = require!(Program::compile("remaining"));
    for drift_ppm in [0, 250_000] {
        let mut world = start_world(&Settings::default(), &[program.command(&[])]);
        let skew = ClockSkew {
            offset_ns: 0,
            drift_ppm,
        };
        world.set_clock_skew(0, skew, 0);
        let mut events = Vec::new();
        run_until(&mut world, &mut events, 1_000 * NS_PER_MS);
        let stdout = collect_output(&world, events).stdout(0);
        assert_eq!(stdout, expected_stdout("remaining"), "{drift_ppm} ppm");
    }
}
