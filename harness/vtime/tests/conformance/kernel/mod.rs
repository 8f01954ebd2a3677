//! Compares the simulated disk with a real ext4, in both directions.
//!
//! `record.py` runs generated sequences of file operations on a loop device, and cuts its power.
//! These tests run them in virtual time. They read the recorded `answers.jsonl`, or the file in
//! `KERNEL_ANSWERS`. `make nightly JOB=linux` records new answers, which needs root.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use hardware::{DiskFault, DiskMode, FileSystem};
use serde::Deserialize;
use support::{require, sample};
use vtime::{Command, Event, EventKind, Settings, World};

use crate::run::{NS_PER_MS, Program, run_until, start_world};

/// The number of seeds of which one must produce a state of the kernel.
const MAX_SEEDS: u64 = 10_000;

/// The number of seeds of which none may lose what the kernel has kept.
const DURABILITY_SEEDS: u64 = 6;

/// The contents of each file in run-length encoding, such as `x4096 _100`. `_` is a zero byte.
type State = BTreeMap<String, String>;

/// The behavior of the kernel for one sequence.
#[derive(Debug, Deserialize)]
struct Answer {
    steps: Vec<String>,
    results: Vec<i64>,
    /// The state after a power loss during the last step.
    during: State,
    /// The state after a power loss just after the last step, which empties the device's cache.
    after: State,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Moment {
    During,
    After,
}

fn read_answers() -> Vec<Answer> {
    let text = match std::env::var("KERNEL_ANSWERS") {
        Ok(path) => fs::read_to_string(path).expect("the answers are readable"),
        Err(_) => include_str!("answers.jsonl").to_owned(),
    };
    assert!(!text.is_empty(), "there are no answers");
    text.lines()
        .map(|line| serde_json::from_str(line).expect("an answer"))
        .collect()
}

/// A node that executes steps.
struct Machine {
    world: World,
    command: Command,
    results: Vec<i64>,
}

impl Machine {
    fn run(program: &Program, steps: &[String], moment: Moment, seed: u64) -> Self {
        let mut command = program.command(&[]);
        command.directory.push("data");
        let _missing = fs::remove_dir_all(&command.directory);
        fs::create_dir(&command.directory).expect("created");
        fs::write(command.directory.join("a"), [b'x'; 6000]).expect("created");
        fs::write(command.directory.join("b"), [b'x'; 4096]).expect("created");

        let settings = Settings {
            seed,
            disks: Some(FileSystem::Ext4),
            ..Settings::default()
        };
        let world = start_world(&settings, std::slice::from_ref(&command));
        let mut machine = Self {
            world,
            command,
            results: Vec::new(),
        };
        machine.wait(NS_PER_MS);

        for (step, number) in steps.iter().zip(1..) {
            let duration_ns = machine.begin(step);
            let is_interrupted = moment == Moment::During && number == steps.len();
            let result = machine.wait(if is_interrupted { 0 } else { duration_ns });
            machine.results.push(result);
        }
        machine
    }

    /// Starts a step, and returns a time in which it certainly ends.
    fn begin(&mut self, step: &str) -> u64 {
        let fault = |mode| {
            Some(DiskFault {
                mode,
                file: String::new(),
                seed: 0,
            })
        };
        match step {
            "commit" => return 5000 * NS_PER_MS,
            "full" => self.world.set_disk_fault(0, 0, fault(DiskMode::Full)),
            "fail" => self.world.set_disk_fault(0, 0, fault(DiskMode::Sync)),
            "heal" => self.world.set_disk_fault(0, 0, None),
            _ => assert!(self.world.send(0, format!("{step}\n").as_bytes())),
        }
        20 * NS_PER_MS
    }

    /// Lets time pass, and returns the result that the program has printed, or 0.
    fn wait(&mut self, duration_ns: u64) -> i64 {
        let mut events = Vec::new();
        let end_ns = self.world.now_ns() + duration_ns;
        run_until(&mut self.world, &mut events, end_ns);
        for Event { kind, .. } in events {
            if let EventKind::Stdout(line) = kind {
                return String::from_utf8_lossy(&line)
                    .trim()
                    .parse()
                    .expect("a result");
            }
        }
        0
    }

    fn lose_power(mut self) -> State {
        self.world.kill(0);
        self.world.lose_power(0);
        read_state(&self.command.directory)
    }
}

fn read_state(directory: &Path) -> State {
    let mut state = State::new();
    for entry in fs::read_dir(directory).expect("readable").flatten() {
        let contents = fs::read(entry.path()).unwrap_or_else(|_is_directory| b"/".into());
        let runs: Vec<String> = contents
            .chunk_by(PartialEq::eq)
            .map(|run| format!("{}{}", char::from(run[0]), run.len()))
            .collect();
        let name = entry.file_name().to_string_lossy().into_owned();
        state.insert(name, runs.join(" ").replace('\0', "_"));
    }
    state
}

/// Returns whether the kernel reported an I/O error after the disk was repaired. See "Omitted
/// states" in `docs/internals/decisions.md`.
fn has_deferred_error(answer: &Answer) -> bool {
    let Some(repair) = answer.steps.iter().position(|step| step == "heal") else {
        return false;
    };
    answer.results[repair..].contains(&i64::from(-libc::EIO))
}

/// Describes a result or a state of the kernel that the model does not produce.
fn find_missing_behavior(program: &Program, answer: &Answer) -> Option<String> {
    if has_deferred_error(answer) {
        return None;
    }

    let step_count = answer.steps.len();
    for (moment, state, finished) in [
        (Moment::After, &answer.after, step_count),
        (Moment::During, &answer.during, step_count - 1),
    ] {
        let agrees = |seed| {
            let machine = Machine::run(program, &answer.steps, moment, seed);
            machine.results[..finished] == answer.results[..finished]
                && machine.lose_power() == *state
        };
        if !(0..MAX_SEEDS).any(agrees) {
            return Some(format!(
                "no seed returns {:?} and leaves {state:?} ({moment:?})",
                answer.results
            ));
        }
        // A sync that is about to return has already done its work.
        if answer.during == answer.after {
            break;
        }
    }
    None
}

/// Returns whether this kernel may have saved data without being asked to. The model does not rely
/// on that. See "Further states" in `docs/internals/decisions.md`.
fn may_be_lucky(answer: &Answer) -> bool {
    let has_failure = answer.results.iter().any(|&result| result < 0);
    let mut has_buffered_write = false;
    for step in &answer.steps {
        match step.split(' ').next() {
            Some("write" | "append" | "rewrite" | "punch") => has_buffered_write = true,
            Some("dsync" | "writeback" | "truncate") if has_buffered_write => return true,
            _ => {}
        }
    }
    has_failure
}

/// Describes a loss in the model after a sync with which the kernel has made everything durable.
fn find_false_loss(program: &Program, answer: &Answer) -> Option<String> {
    if may_be_lucky(answer) {
        return None;
    }
    for seed in 0..DURABILITY_SEEDS {
        let machine = Machine::run(program, &answer.steps, Moment::After, seed);
        if machine.results != answer.results
            || read_state(&machine.command.directory) != answer.after
        {
            return None;
        }
        let state = machine.lose_power();
        if state != answer.after {
            return Some(format!("expected {:?}, got {state:?}", answer.after));
        }
    }
    None
}

fn assert_no_differences(find_difference: fn(&Program, &Answer) -> Option<String>) {
    let program = require!(Program::compile("sequence"));
    let mut differences = Vec::new();
    for answer in sample::select(read_answers(), 3) {
        if let Some(difference) = find_difference(&program, &answer) {
            differences.push(format!("{}: {difference}", answer.steps.join(", ")));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn model_produces_every_result_and_state_of_ext4() {
    assert_no_differences(find_missing_behavior);
}

#[test]
fn model_keeps_what_ext4_has_made_durable() {
    assert_no_differences(find_false_loss);
}
