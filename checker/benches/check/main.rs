//! Benchmarks the CPU time and memory use of the checker and compares them with their targets.
//!
//! Each history is written to a file. A child process reads the file and checks it three times on
//! one thread. The best result of up to seven child processes is reported.
//!
//! `cargo bench -p splitbrain-checker` runs the main tables. Append `-- cas` to select the rows
//! whose names
//! contain `cas`, or `-- growth` to measure scaling with the number of processes and the timeout
//! rate.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "a benchmark measures real time and prints its results"
)]

mod anomalies;
mod histories;
mod levels;
mod measure;
mod objects;
mod operations;
mod scaling;

use std::io::BufWriter;
use std::path::{Path, PathBuf};
use std::process::Command;

use anomalies::Anomaly;
use histories::{HistorySpec, write_json_lines};
use measure::Measurement;
use objects::ObjectKind;
use splitbrain_checker::models::ModelKind;

/// A benchmark case: one row of the results table.
struct Case {
    name: &'static str,
    model: &'static str,
    spec: HistorySpec,
    /// The target check time in milliseconds, and the target peak memory in megabytes.
    target: (u32, Option<u32>),
}

fn case(
    name: &'static str,
    model: &'static str,
    kind: ObjectKind,
    (operations, processes): (usize, usize),
    (indeterminate, anomaly): (f64, Anomaly),
    target: (u32, Option<u32>),
) -> Case {
    let spec = HistorySpec {
        kind,
        operations,
        processes,
        indeterminate,
        anomaly,
    };
    Case {
        name,
        model,
        spec,
        target,
    }
}

const MILLION_OPS: (usize, usize) = (1_000_000, 100);

#[rustfmt::skip]
fn cases() -> Vec<Case> {
    use Anomaly::{OldValue, LowCount, Unwritten, Stale};
    use ObjectKind::{Cas, Counter, Queue, Registers, Set, Stack};
    let valid = (0.0, Anomaly::None);
    let five_percent = |anomaly| (0.05, anomaly);
    vec![
        case("register, every value once", "register", Registers(1), MILLION_OPS, valid, (150, Some(200))),
        case("kv of 1,000 keys", "kv", Registers(1000), MILLION_OPS, valid, (50, None)),
        case("register, 5 % open, bad", "register", Registers(1), (10_000, 25), five_percent(Stale), (5, None)),
        case("cas, value of nobody", "cas-register", Cas(5), (10_000, 10), (0.0, Unwritten), (20, None)),
        case("cas, value of long ago", "cas-register", Cas(5), (10_000, 10), (0.0, OldValue), (20, None)),
        case("cas, good", "cas-register", Cas(5), (10_000, 25), valid, (3000, None)),
        case("cas, value of long ago", "cas-register", Cas(5), (10_000, 25), (0.0, OldValue), (3000, None)),
        case("cas, good", "cas-register", Cas(5), (100_000, 10), valid, (200, Some(50))),
        case("counter", "counter", Counter(5), (10_000, 25), valid, (5000, None)),
        case("counter, 5 % open, bad", "counter", Counter(5), (10_000, 25), five_percent(LowCount), (50, None)),
        case("queue", "fifo-queue", Queue, MILLION_OPS, valid, (500, None)),
        case("stack", "stack", Stack, MILLION_OPS, valid, (500, None)),
        case("set", "set", Set, MILLION_OPS, valid, (500, None)),
    ]
}

fn main() {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let [command, model, failed_cas, file] = &args[..]
        && command == "measure"
    {
        let measurement = measure::measure_check(model, failed_cas == "counted", file, 3);
        println!("{}", measurement.to_line());
        return;
    }
    if let [command, model, file] = &args[..]
        && command == "measure-once"
    {
        measure::spawn_watchdog(scaling::MAX_CPU_TIME_S);
        println!(
            "{}",
            measure::measure_check(model, false, file, 1).to_line()
        );
        return;
    }
    let mut filters = args.iter().filter(|arg| !arg.starts_with("--"));
    let (wanted, sub_filter) = (filters.next(), filters.next());
    if wanted.is_some_and(|filter| filter == "growth") {
        scaling::print_table(sub_filter.map(String::as_str));
        return;
    }
    println!("| history | operations | processes | verdict, by | check | aim | memory | aim |");
    println!("|---|--:|--:|---|--:|--:|--:|--:|");
    for case in cases() {
        let is_known = case.model.parse::<ModelKind>().is_ok();
        if is_known && wanted.is_none_or(|wanted| case.name.contains(wanted.as_str())) {
            run_case(&case);
        }
    }
    if wanted.is_none_or(|wanted| wanted == "reading") {
        bench_reader();
    }
    if wanted.is_none_or(|wanted| wanted == "levels") {
        levels::print_table();
    }
}

fn tmp_path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// Generates a history and writes it to a file. Returns the path and the file size in bytes.
fn write_history(spec: &HistorySpec) -> (PathBuf, u64) {
    let path = tmp_path("history.jsonl");
    let mut writer =
        BufWriter::new(std::fs::File::create(&path).expect("the history file can be created"));
    let with_keys = matches!(spec.kind, ObjectKind::Registers(keys) if keys > 1);
    write_json_lines(&spec.generate(1), with_keys, &mut writer)
        .expect("the history file is writable");
    drop(writer);
    let bytes = path.metadata().expect("the history file exists").len();
    (path, bytes)
}

/// Number of child processes that repeat a short measurement. The fastest one is the least affected
/// by other load on the machine.
const ROUNDS: u32 = 7;
/// Checks that take at least this long are measured in only one process.
const SLOW_CHECK_MS: f64 = 1000.0;

/// Returns the best measurement from up to `ROUNDS` child processes.
fn measure_best(model: &str, failed_cas: &str, path: &Path, threads: &str) -> Measurement {
    let mut best = measure_once(model, failed_cas, path, threads);
    if best.check_ms < SLOW_CHECK_MS {
        for _ in 1..ROUNDS {
            best = best.min(&measure_once(model, failed_cas, path, threads));
        }
    }
    best
}

fn measure_once(model: &str, failed_cas: &str, path: &Path, threads: &str) -> Measurement {
    measure_in_child(&["measure", model, failed_cas], path, threads)
}

/// Runs this executable as a child process on the history file, and parses the measurement that it
/// prints.
fn measure_in_child(args: &[&str], path: &Path, threads: &str) -> Measurement {
    let exe = std::env::current_exe().expect("the path of this executable is known");
    let out = Command::new(exe)
        .args(args)
        .arg(path)
        .env("RAYON_NUM_THREADS", threads)
        .output()
        .expect("the child process starts");
    let line = String::from_utf8_lossy(&out.stdout);
    Measurement::from_line(&line)
        .unwrap_or_else(|| panic!("{}", String::from_utf8_lossy(&out.stderr)))
}

fn run_case(case: &Case) {
    let (path, _) = write_history(&case.spec);
    let cas_modes: &[&str] = match case.model {
        "cas-register" => &["not counted", "counted"],
        _ => &["not counted"],
    };
    for failed_cas in cas_modes {
        let measurement = measure_best(case.model, failed_cas, &path, "1");
        let name = match case.model {
            "cas-register" => format!("{}, failed cas {failed_cas}", case.name),
            _ => case.name.to_owned(),
        };
        let memory_target = case.target.1.map_or(String::new(), |mb| format!("{mb} MB"));
        println!(
            "| {name} | {} | {} | {} | {:.1} ms | {} ms | {:.0} MB | {memory_target} |",
            case.spec.operations,
            case.spec.processes,
            measurement.verdict,
            measurement.check_ms,
            case.target.0,
            measurement.peak_mb,
        );
    }
}

/// Prints the throughput of the JSON Lines reader in megabytes per second.
fn bench_reader() {
    let case = &cases()[0];
    let (path, bytes) = write_history(&case.spec);
    let megabytes = bytes as f64 / 1e6;
    println!("\nreading {megabytes:.0} MB of JSON Lines; aim: 300 MB/s on one core");
    for threads in ["1", "2"] {
        let measurement = measure_best(case.model, "not counted", &path, threads);
        let per_s = |ms: f64| megabytes / ms * 1000.0;
        println!(
            "{threads} threads: {:.0} MB/s by the clock, {:.0} MB/s of processor time, {:.0} MB/s \
             if the busiest thread and the one that waits for it never had to wait for a processor",
            per_s(measurement.read_wall_ms),
            per_s(measurement.read_ms),
            per_s(measurement.read_critical_path_ms),
        );
    }
}
