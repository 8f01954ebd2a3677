//! Benchmarks the wall-clock cost of one minute of virtual time for programs in seven languages.
//!
//! Runs the programs in `harness/tests/exact` in gossip-only mode. Three or five nodes gossip every
//! 100 ms for 60 virtual seconds. A full broadcast test with partitions follows. Each measurement
//! covers the whole lifetime of the `splitbrain` process. Interpreters are started directly,
//! bypassing any wrapper scripts on `PATH`.
//!
//! Run with `cargo bench -p splitbrain --bench virtual_time`. An argument after `--` selects the
//! programs whose names contain it.

#![expect(
    clippy::disallowed_methods,
    clippy::print_stdout,
    reason = "benchmarks read the clock and print their results"
)]

#[path = "../tests/exact/programs.rs"]
mod programs;
#[path = "../tests/support/mod.rs"]
mod support;

use std::path::Path;
use std::time::Instant;

use programs::{Executable, PROGRAMS, Program};
use support::{CommandExt, splitbrain};

const ONE_MINUTE_FLAGS: &[&str] = &["--time-limit=60", "--rate=1"];
const FULL_TEST_FLAGS: &[&str] = &[
    "--time-limit=20",
    "--rate=100",
    "--nemesis=partition",
    "--nemesis-interval=3",
];
const RUNS: usize = 5;

fn main() {
    let scratch = tempfile::tempdir().expect("a directory");
    let name_filter = std::env::args().skip(1).find(|arg| !arg.starts_with('-'));
    let is_selected = |p: &&Program| {
        name_filter
            .as_deref()
            .is_none_or(|word| p.name().contains(word))
    };
    println!("60 virtual seconds, gossip every 100 ms, seconds of wall time, median of {RUNS}\n");
    println!("| program | style | 3 nodes | aim | 5 nodes | aim |\n|---|---|--:|--:|--:|--:|");
    for program in PROGRAMS.iter().filter(is_selected) {
        match program.prepare(scratch.path(), true) {
            Ok(executable) => bench_one_minute(program, &executable, scratch.path()),
            Err(reason) => println!("| {} | {reason} | | | | |", program.name()),
        }
    }
    for program in PROGRAMS
        .iter()
        .filter(|p| p.language == "Python")
        .filter(is_selected)
    {
        let Ok(executable) = program.prepare(scratch.path(), true) else {
            break;
        };
        let seconds = median_run_time_s(&executable, 5, FULL_TEST_FLAGS, scratch.path());
        println!(
            "\nbroadcast, 20 virtual seconds, 5 nodes of `{}`, 100 operations/s, partitions: \
             {seconds:.2} s (aim 2.00)",
            program.name()
        );
    }
}

/// Returns the target wall-clock time for 60 virtual seconds with three nodes.
fn target_s(language: &str) -> f64 {
    match language {
        "C" | "Rust" => 0.25,
        "Python" | "Ruby" => 0.6,
        "Go" => 0.8,
        "Node.js" => 1.1,
        _ => 1.5,
    }
}

fn bench_one_minute(program: &Program, executable: &Executable, scratch: &Path) {
    let goal_s = target_s(program.language);
    let [three, five] =
        [3, 5].map(|nodes| median_run_time_s(executable, nodes, ONE_MINUTE_FLAGS, scratch));
    println!(
        "| `{}` | {}: {} | {three:.2} | {goal_s:.2} | {five:.2} | {:.2} |",
        program.name(),
        program.style,
        program.features,
        2.0 * goal_s
    );
}

fn median_run_time_s(executable: &Executable, nodes: u32, flags: &[&str], scratch: &Path) -> f64 {
    let mut seconds: Vec<f64> = (0..RUNS)
        .map(|_| measure_run_s(executable, nodes, flags, scratch))
        .collect();
    seconds.sort_by(f64::total_cmp);
    seconds[RUNS / 2]
}

fn measure_run_s(executable: &Executable, nodes: u32, flags: &[&str], scratch: &Path) -> f64 {
    let start = Instant::now();
    let output = splitbrain()
        .current_dir(scratch)
        .args([
            "test",
            "--workload=broadcast",
            "--time=virtual",
            "--format=json",
            "--seed=1",
        ])
        .args(["--node-count", &nodes.to_string()])
        .args(flags)
        .arg("--bin")
        .arg(&executable.bin)
        .arg("--")
        .args(&executable.args)
        .capture();
    let seconds = start.elapsed().as_secs_f64();
    assert_eq!(output.json()["verdict"], "valid", "{output}");
    seconds
}
