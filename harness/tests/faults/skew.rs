//! Tests clock skew as nodes observe it: when it starts, how large it is, and that it ends.

use std::collections::BTreeSet;

use serde_json::Value;
use support::program::{Program, python_node};
use support::run::{RunBuilder, RunOutput};
use support::{Skip, host, require};
use workloads::Event;
use workloads::event::MessageEventKind;

use crate::replay::journal::{faults, messages, read_events};
use crate::replay::read_json;

/// The wall-clock time at the start of a virtual-time run (2024-01-01), in nanoseconds since the
/// Unix epoch.
const START_WALL_TIME_NS: i64 = 1_704_067_200_000_000_000;

/// The allowed error of a clock reading. Reading and reporting take some time, and a fault can
/// start while a node is running.
const TOLERANCE_NS: i64 = 1_000_000;

/// A node that sends its clock readings to itself, so that the journal records them with the true
/// time. It also asserts that the monotonic clock never goes backwards.
const CLOCK_REPORTING_NODE: &str = "
last = 0
def look():
    global last
    for i in range(300):
        now = time.monotonic_ns()
        assert now >= last, (now, last)
        last = now
        if i % 100 == 0:
            os.getppid()
def on(m):
    if m['body']['type'] == 'echo':
        look()
        clocks = {'wall': time.time_ns(), 'monotonic': time.monotonic_ns(), 'pid': os.getpid()}
        send(me, dict(clocks, type='clocks'))
        echo(m)";

/// A node's clock readings at one point in the run.
#[derive(Debug)]
struct ClockReading {
    time_ns: i64,
    node: String,
    wall_ns: i64,
    monotonic_ns: i64,
    pid: i64,
}

/// A skew fault, with its actual start and end times from the journal.
struct SkewFault {
    start_ns: i64,
    end_ns: i64,
    nodes: Vec<String>,
    offset_ns: i64,
    drift_ppm: i64,
}

impl SkewFault {
    fn affects(&self, reading: &ClockReading) -> bool {
        let is_active = (self.start_ns..self.end_ns).contains(&reading.time_ns);
        is_active && self.nodes.contains(&reading.node)
    }

    /// Returns the drift that this fault has accumulated on its nodes by `time_ns`.
    fn drift_ns(&self, time_ns: i64) -> i64 {
        let elapsed_ns = time_ns.min(self.end_ns) - self.start_ns;
        elapsed_ns.max(0) * self.drift_ppm / 1_000_000
    }
}

fn echo_run(program: &Program) -> RunBuilder<'_> {
    RunBuilder::new("echo", program).flag("--node-count", "3")
}

/// Performs a long run with `--verify` under the given faults.
fn run_with_skew(program: &Program, nemesis: &str) -> Result<RunOutput, Skip> {
    host::exact_replay()?;

    let outcome = echo_run(program)
        .flag("--nemesis", nemesis)
        .flag("--nemesis-interval", "1")
        .flag("--time-limit", "30")
        .switch("--verify")
        .output();

    outcome.assert_valid();
    assert_eq!(outcome.document["determinism"], "exact", "{outcome}");
    assert_eq!(outcome.check("replay")["verdict"], "valid", "{outcome}");
    Ok(outcome)
}

fn clock_readings(journal: &[Event]) -> Vec<ClockReading> {
    let mut readings = Vec::new();
    for message in messages(journal).filter(|message| message.kind == MessageEventKind::Send) {
        let body: Value = serde_json::from_str(message.body.get()).expect("JSON");
        if body["type"] != "clocks" {
            continue;
        }

        let field = |name: &str| body[name].as_i64().expect("a number");
        readings.push(ClockReading {
            time_ns: message.time_ns as i64,
            node: message.src.to_string(),
            wall_ns: field("wall"),
            monotonic_ns: field("monotonic"),
            pid: field("pid"),
        });
    }
    readings
}

/// Returns the planned skew faults with their times from the journal.
fn skew_faults(outcome: &RunOutput, journal: &[Event]) -> Vec<SkewFault> {
    let plan = read_json(&outcome.dir.join("plan.json"));
    let planned_faults = plan["faults"].as_array().expect("faults");
    planned_faults
        .iter()
        .enumerate()
        .filter_map(|(id, fault)| parse_skew_fault(id, fault, journal))
        .collect()
}

/// Parses the fault `id` of a plan. Returns `None` if it is not a skew fault.
fn parse_skew_fault(id: usize, fault: &Value, journal: &[Event]) -> Option<SkewFault> {
    let action = &fault["action"]["nodes"];
    let skew = action["effect"].get("skew")?;
    let nodes = action["nodes"].as_array()?;

    let start = faults(journal)
        .find(|event| event.id == id && event.is_start)
        .expect("every planned fault starts");
    let end = faults(journal)
        .find(|event| event.id == id && !event.is_start)
        .expect("every planned fault ends");

    Some(SkewFault {
        start_ns: start.time_ns as i64,
        end_ns: end.time_ns as i64,
        nodes: nodes.iter().map(|index| format!("n{index}")).collect(),
        offset_ns: skew["offset_ns"].as_i64()?,
        drift_ppm: skew["drift_ppm"].as_i64()?,
    })
}

/// Returns the amount by which `faults` should shift the wall clock in `reading`.
fn planned_skew_ns(reading: &ClockReading, faults: &[SkewFault]) -> i64 {
    match faults.iter().find(|fault| fault.affects(reading)) {
        Some(fault) => fault.offset_ns + fault.drift_ns(reading.time_ns),
        None => 0,
    }
}

/// Asserts that every reading matches the planned skew, on affected and unaffected nodes alike.
fn assert_readings_match(readings: &[ClockReading], faults: &[SkewFault]) {
    // The monotonic clock's origin is arbitrary, but it is the same on all nodes.
    let origin_ns = readings[0].monotonic_ns - readings[0].time_ns;

    for reading in readings {
        let time_ns = reading.time_ns;

        let expected_wall_ns = START_WALL_TIME_NS + time_ns + planned_skew_ns(reading, faults);
        let wall_error = reading.wall_ns - expected_wall_ns;
        assert!(
            wall_error.abs() < TOLERANCE_NS,
            "{reading:?} is {wall_error} ns off"
        );

        let total_drift_ns: i64 = faults
            .iter()
            .filter(|fault| fault.nodes.contains(&reading.node))
            .map(|fault| fault.drift_ns(time_ns))
            .sum();
        let expected_monotonic_ns = origin_ns + time_ns + total_drift_ns;
        let monotonic_error = reading.monotonic_ns - expected_monotonic_ns;
        assert!(
            monotonic_error.abs() < TOLERANCE_NS,
            "{reading:?} is {monotonic_error} ns off"
        );
    }
}

/// Returns the number of distinct processes that read a clock under `fault`.
fn count_affected_processes(fault: &SkewFault, readings: &[ClockReading]) -> usize {
    let mut processes = BTreeSet::new();
    for reading in readings {
        if fault.affects(reading) {
            processes.insert((&reading.node, reading.pid));
        }
    }
    processes.len()
}

#[test]
fn clocks_jump_or_drift_and_then_recover() {
    let node = require!(python_node(CLOCK_REPORTING_NODE));

    let outcome = require!(run_with_skew(&node, "skew"));
    let journal = read_events(&outcome.dir);
    let readings = clock_readings(&journal);
    let faults = skew_faults(&outcome, &journal);

    let jumps = faults.iter().filter(|fault| fault.offset_ns != 0).count();
    let drifts = faults.len() - jumps;
    assert!(jumps > 1 && drifts > 1, "{jumps} jumps, {drifts} drifts");

    assert_readings_match(&readings, &faults);
    let skewed_count = readings
        .iter()
        .filter(|reading| planned_skew_ns(reading, &faults).abs() > TOLERANCE_NS)
        .count();
    let accurate_count = readings.len() - skewed_count;
    assert!(
        skewed_count > 12 && accurate_count > 125,
        "{skewed_count} wrong, {accurate_count} right"
    );

    let last_end_ns = faults.iter().map(|fault| fault.end_ns).max().unwrap();
    let later_count = readings
        .iter()
        .filter(|reading| reading.time_ns > last_end_ns)
        .count();
    assert!(later_count > 2, "too few readings after the last fault");
}

#[test]
fn skew_persists_across_node_restart() {
    let node = require!(python_node(CLOCK_REPORTING_NODE));

    let outcome = require!(run_with_skew(&node, "skew,kill"));
    let journal = read_events(&outcome.dir);
    let readings = clock_readings(&journal);
    let faults = skew_faults(&outcome, &journal);

    assert_readings_match(&readings, &faults);
    let has_restart = faults
        .iter()
        .any(|fault| count_affected_processes(fault, &readings) > fault.nodes.len());
    assert!(has_restart, "no node restarted during a skew fault");
}

#[test]
fn rejects_skew_in_real_time() {
    let node = Program::reference("echo");
    let run = echo_run(&node).flag("--nemesis", "skew");

    let outcome = run.flag("--time", "real").output();

    assert_eq!(outcome.exit_code, Some(2), "{outcome}");
    let reason = "`--nemesis skew` requires virtual time, but this run would use real time: \
                  requested with --time real. Remove skew";
    assert!(outcome.stderr.contains(reason), "{outcome}");
}
