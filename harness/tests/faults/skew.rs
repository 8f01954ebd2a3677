//! Tests clock skew as nodes observe it: when it starts, how large it is, and that it ends.

use std::fs;

use serde_json::Value;
use support::host;
use support::program::{Program, python_node};
use support::run::{RunBuilder, RunOutput};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind};

use crate::replay::journal::{messages, read_events};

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
        let during = (self.start_ns..self.end_ns).contains(&reading.time_ns);
        during && self.nodes.contains(&reading.node)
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

/// Performs a long run with `--verify` under the given faults. Returns `None` if runs are not
/// deterministic on this machine.
fn run_with_skew(program: &Program, nemesis: &str) -> Option<RunOutput> {
    if !host::require_exact_replay() {
        return None;
    }
    let outcome = echo_run(program)
        .flag("--nemesis", nemesis)
        .flag("--nemesis-interval", "1")
        .flag("--time-limit", "30")
        .switch("--verify")
        .output();
    outcome.assert_valid();
    assert_eq!(outcome.document["level"], "exact", "{outcome}");
    assert_eq!(outcome.check("replay")["verdict"], "valid", "{outcome}");
    Some(outcome)
}

fn clock_readings(journal: &[Event]) -> Vec<ClockReading> {
    let sent = messages(journal).filter(|it| it.kind == MessageEventKind::Send);
    let parse_reading = |line: &MessageEvent| {
        let body: Value = serde_json::from_str(line.body.get()).expect("JSON");
        let field = |clock: &str| body[clock].as_i64().expect("a number");
        (body["type"] == "clocks").then(|| ClockReading {
            time_ns: line.time_ns as i64,
            node: line.src.to_string(),
            wall_ns: field("wall"),
            monotonic_ns: field("monotonic"),
            pid: field("pid"),
        })
    };
    sent.filter_map(parse_reading).collect()
}

/// Returns the planned skew faults with their times from the journal.
fn skew_faults(outcome: &RunOutput, journal: &[Event]) -> Vec<SkewFault> {
    let plan = fs::read_to_string(outcome.dir.join("plan.json")).expect("plan.json");
    let plan: Value = serde_json::from_str(&plan).expect("JSON");
    let event_time = |id, is_start| {
        let event = crate::replay::journal::faults(journal)
            .find(|it| (it.id, it.is_start) == (id, is_start));
        event
            .expect("every planned fault is in the journal")
            .time_ns as i64
    };
    let parse_fault = |(id, fault): (usize, &Value)| {
        let action = &fault["action"]["nodes"];
        let skew = action["effect"].get("skew")?;
        let number = |name: &str| skew[name].as_i64();
        let nodes = action["nodes"].as_array()?.iter();
        Some(SkewFault {
            start_ns: event_time(id, true),
            end_ns: event_time(id, false),
            nodes: nodes.map(|index| format!("n{index}")).collect(),
            offset_ns: number("offset_ns")?,
            drift_ppm: number("drift_ppm")?,
        })
    };
    let faults = plan["faults"].as_array().expect("faults");
    faults.iter().enumerate().filter_map(parse_fault).collect()
}

/// Asserts that every reading matches the planned skew, on affected and unaffected nodes alike.
/// Returns `(number of skewed readings, number of accurate readings)`.
fn assert_readings_match(readings: &[ClockReading], faults: &[SkewFault]) -> (usize, usize) {
    // The monotonic clock's origin is arbitrary, but it is the same on all nodes.
    let origin_ns = readings[0].monotonic_ns - readings[0].time_ns;
    let mut skewed_count = 0;
    for reading in readings {
        let time_ns = reading.time_ns;
        let active = faults.iter().find(|fault| fault.affects(reading));
        let skew_ns = active.map_or(0, |f| f.offset_ns + f.drift_ns(time_ns));
        let error = reading.wall_ns - START_WALL_TIME_NS - time_ns - skew_ns;
        assert!(error.abs() < TOLERANCE_NS, "{reading:?} is {error} ns off");
        let node_faults = faults.iter().filter(|f| f.nodes.contains(&reading.node));
        let total_drift_ns: i64 = node_faults.map(|fault| fault.drift_ns(time_ns)).sum();
        let error = reading.monotonic_ns - origin_ns - time_ns - total_drift_ns;
        assert!(error.abs() < TOLERANCE_NS, "{reading:?} is {error} ns off");
        skewed_count += usize::from(skew_ns.abs() > TOLERANCE_NS);
    }
    (skewed_count, readings.len() - skewed_count)
}

#[test]
fn clocks_jump_or_drift_and_then_recover() {
    let Some(node) = python_node(CLOCK_REPORTING_NODE) else {
        return;
    };
    let Some(outcome) = run_with_skew(&node, "skew") else {
        return;
    };
    let journal = read_events(&outcome.dir);
    let (readings, faults) = (clock_readings(&journal), skew_faults(&outcome, &journal));
    let jumps = faults.iter().filter(|fault| fault.offset_ns != 0).count();
    let drifts = faults.len() - jumps;
    assert!(jumps > 1 && drifts > 1, "{jumps} jumps, {drifts} drifts");
    let (skewed_count, accurate_count) = assert_readings_match(&readings, &faults);
    assert!(
        skewed_count > 12 && accurate_count > 125,
        "{skewed_count} wrong, {accurate_count} right"
    );
    let last = faults.iter().map(|fault| fault.end_ns).max();
    let afterwards = readings
        .iter()
        .filter(|reading| Some(reading.time_ns) > last);
    assert!(
        afterwards.count() > 2,
        "too few readings after the last fault"
    );
}

#[test]
fn skew_persists_across_node_restart() {
    let Some(node) = python_node(CLOCK_REPORTING_NODE) else {
        return;
    };
    let Some(outcome) = run_with_skew(&node, "skew,kill") else {
        return;
    };
    let journal = read_events(&outcome.dir);
    let (readings, faults) = (clock_readings(&journal), skew_faults(&outcome, &journal));
    assert_readings_match(&readings, &faults);
    let count_processes = |fault: &SkewFault| {
        let affected = readings.iter().filter(|reading| fault.affects(reading));
        let mut processes: Vec<(&str, i64)> = affected.map(|l| (&*l.node, l.pid)).collect();
        processes.sort_unstable();
        processes.dedup();
        processes.len()
    };
    let with_restart = faults
        .iter()
        .filter(|fault| count_processes(fault) > fault.nodes.len());
    assert!(
        with_restart.count() > 0,
        "no node restarted during a skew fault"
    );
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
