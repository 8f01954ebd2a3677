//! Stress-tests determinism with repeated runs of all programs, half of them under CPU load.
//! The results feed the language table in the documentation.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use support::{Skip, host, require, sample};

use super::programs::{Executable, PROGRAMS, Program};
use super::run::{FAULT_RUN_FLAGS, RunOutput, first_difference, run};
use super::scratch_dir;
use crate::docs::language_table::{Measurements, Row};

/// Flags for timing one virtual minute of three mostly idle nodes.
const IDLE_MINUTE_FLAGS: &[&str] = &[
    "--workload=broadcast",
    "--node-count=3",
    "--rate=1",
    "--time-limit=60",
];

/// The measurements from which the documentation's table is generated.
const MEASUREMENTS_PATH: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/tests/fixtures/measurements/languages.json"
);

#[test]
#[ignore = "slow"]
fn repeats_are_identical() {
    require!(host::exact_replay());
    let repeats = sample::count(2, 4) as usize;

    let mut measurements = Measurements {
        machine: env_var("MACHINE").unwrap_or_default(),
        date: env_var("DATE").unwrap_or_default(),
        rows: Vec::new(),
    };
    let mut failures = Vec::new();
    for program in sample::at_most(4, PROGRAMS) {
        let row = require!(measure_program(program, repeats, &mut failures));
        eprintln!("{}", row.to_markdown());
        measurements.rows.push(row);
    }

    eprintln!("\n{}", measurements.to_markdown());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
    if env_var("UPDATE_DOCS").is_some() {
        assert_eq!(
            measurements.rows.len(),
            PROGRAMS.len(),
            "increase SCALE to measure all programs"
        );
        let text =
            serde_json::to_string_pretty(&measurements).expect("measurements are serializable");
        std::fs::write(MEASUREMENTS_PATH, text + "\n").expect("failed to write the measurements");
    }
}

fn env_var(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}

/// Runs `program` `repeats` times with one seed and returns its table row. Appends any divergence
/// to `failures`.
fn measure_program(
    program: &Program,
    repeats: usize,
    failures: &mut Vec<String>,
) -> Result<Row, Skip> {
    let scratch = scratch_dir("repeats");
    let executable = program.prepare(&scratch, false)?;
    let quiet = program.prepare(&scratch, true)?;
    let dir = scratch.join("runs").join(program.name());

    let first = run(&executable, FAULT_RUN_FLAGS, 1, &dir.join("first"));
    let mut journals = BTreeSet::new();
    journals.insert(first.journal_hash().to_owned());
    let mut level = first.determinism().to_owned();
    let mut wall_ms = vec![first.wall_ms];
    if let Some(failure) = first.failure_message() {
        failures.push(format!("{}: {failure}", program.name()));
    }

    let mut load = None;
    for number in 1..repeats {
        if number == repeats / 2 {
            load = Some(CpuLoad::start());
        }
        let rerun = run(&executable, FAULT_RUN_FLAGS, 1, &dir.join("again"));
        if load.is_none() {
            wall_ms.push(rerun.wall_ms);
        }
        level = rerun.determinism().to_owned();

        let is_new_journal = journals.insert(rerun.journal_hash().to_owned());
        if is_new_journal {
            failures.push(describe_divergence(program, number, &first, &rerun));
        }
    }
    drop(load);

    Ok(Row {
        language: program.language.to_owned(),
        program: program.name().to_owned(),
        style: program.style.to_owned(),
        uses: program.features.to_owned(),
        repeats,
        journals: journals.len(),
        level,
        wall_ms: median(wall_ms),
        minute_ms: measure_idle_minute_ms(&quiet, &dir),
    })
}

fn describe_divergence(
    program: &Program,
    number: usize,
    first: &RunOutput,
    rerun: &RunOutput,
) -> String {
    let name = program.name();
    let difference = first_difference(first, rerun).unwrap_or_default();
    format!(
        "{name}, repeat {number} ({}): {difference}{rerun}",
        rerun.determinism()
    )
}

/// Returns the median wall-clock time of three idle one-minute runs.
fn measure_idle_minute_ms(quiet: &Executable, dir: &Path) -> f64 {
    let wall_ms = (0..3)
        .map(|_| run(quiet, IDLE_MINUTE_FLAGS, 1, &dir.join("minute")).wall_ms)
        .collect();
    median(wall_ms)
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

/// Busy-looping processes, one more than there are CPUs. They are killed on drop.
struct CpuLoad {
    processes: Vec<Child>,
}

impl CpuLoad {
    fn start() -> Self {
        let cpus = std::thread::available_parallelism().map_or(2, usize::from);

        let mut processes = Vec::new();
        for _ in 0..=cpus {
            let process = Command::new("sh")
                .args(["-c", "while :; do :; done"])
                .stdin(Stdio::null())
                .spawn()
                .expect("failed to spawn sh");
            processes.push(process);
        }
        Self { processes }
    }
}

impl Drop for CpuLoad {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = process.kill();
            let _ = process.wait();
        }
    }
}
