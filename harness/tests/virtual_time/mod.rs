//! Determinism tests for programs in nine languages and runtimes and for the starter templates. In
//! virtual time, the same seed must produce the same journal, and a different seed a different one.
//!
//! Each program gossips clock readings, random bytes, process ids, addresses and hash map order, so
//! that any nondeterminism from the host shows up in the journal. `make nightly JOB=determinism`
//! repeats the runs.

mod abstract_sockets;
mod compatibility;
mod elsewhere;
mod labrpc;
mod programs;
mod repeat;
pub(crate) mod restricted;
mod run;
mod starters;

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use support::{host, is_nightly, require, sample};

use programs::{Executable, PROGRAMS};
use run::{FAULT_RUN_FLAGS, RunOutput, first_difference, run};

/// Returns a per-test directory for compiled programs and recorded runs.
fn scratch_dir(test: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_TARGET_TMPDIR"))
        .join("exact")
        .join(test)
}

/// Runs a program twice with one seed, and returns a message for each problem found. With
/// `tries_other_seed`, and in the nightly job, another seed must give another journal.
fn check_determinism(
    program: &Executable,
    flags: &[&str],
    dir: &Path,
    tries_other_seed: bool,
) -> Vec<String> {
    let mut runs = vec![
        run(program, flags, 1, &dir.join("first")),
        run(program, flags, 1, &dir.join("again")),
    ];
    if tries_other_seed || is_nightly() {
        runs.push(run(program, flags, 2, &dir.join("other")));
    }

    let mut failures: Vec<String> = runs.iter().filter_map(RunOutput::failure_message).collect();
    if !failures.is_empty() {
        return failures;
    }

    let first = &runs[0];
    let same_seed = &runs[1];
    let other_seed = runs.get(2);
    if let Some(difference) = first_difference(first, same_seed) {
        failures.push(difference);
    }
    if other_seed.is_some_and(|other| first.journal_hash() == other.journal_hash()) {
        failures.push("another seed gives the same journal".to_owned());
    } else if first.journal_hash() != same_seed.journal_hash() {
        failures.push("the journals are the same, their hashes are not".to_owned());
    }
    failures
}

impl Executable {
    /// Wraps the program in a shell script, which is how most JVM nodes are started.
    fn wrap_in_script(self, scratch: &Path) -> Self {
        let mut command = format!("'{}'", self.bin.display());
        for arg in self.args {
            command += &format!(" '{arg}'");
        }

        let script = scratch.join("node.sh");
        fs::write(&script, format!("#!/bin/sh\nexec {command}\n")).expect("a script");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("chmod succeeds");
        Self::new(script)
    }
}

/// Asserts that all programs in `language` are deterministic in virtual time.
fn assert_deterministic(language: &str) {
    require!(host::exact_replay());
    let scratch = scratch_dir(&language.replace('#', "-sharp"));
    let tries_other_seed = language == "C";
    let mut flags = FAULT_RUN_FLAGS.to_vec();
    if !is_nightly() {
        flags.push("--option=time_limit=2");
    }

    // The sample starts at the end, because `elsewhere` replays the first programs.
    let programs = PROGRAMS
        .iter()
        .rev()
        .filter(|program| program.language == language);

    let mut failures = Vec::new();
    for program in sample::select(programs, 2) {
        let mut executable = require!(program.prepare(&scratch, false));
        if language == "Java" {
            executable = executable.wrap_in_script(&scratch);
        }

        let dir = scratch.join("runs").join(program.name());
        for failure in check_determinism(&executable, &flags, &dir, tries_other_seed) {
            failures.push(format!("{}: {failure}", program.name()));
        }
    }

    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn c_is_deterministic() {
    assert_deterministic("C");
}

#[test]
fn rust_is_deterministic() {
    assert_deterministic("Rust");
}

#[test]
fn python_is_deterministic() {
    assert_deterministic("Python");
}

#[test]
fn go_is_deterministic() {
    assert_deterministic("Go");
}

#[test]
fn node_js_is_deterministic() {
    assert_deterministic("Node.js");
}

#[test]
fn ruby_is_deterministic() {
    assert_deterministic("Ruby");
}

#[test]
fn java_is_deterministic() {
    assert_deterministic("Java");
}

#[test]
#[ignore = "needs the .NET SDK"]
fn c_sharp_is_deterministic() {
    assert_deterministic("C#");
}

#[test]
#[ignore = "needs Bun"]
fn bun_is_deterministic() {
    assert_deterministic("Bun");
}

/// The JVM creates files at fixed paths based on its pid. The virtual pid is the same in every run,
/// so concurrent runs could collide.
#[test]
fn concurrent_java_runs_do_not_interfere() {
    require!(host::exact_replay());
    let scratch = scratch_dir("at-once");
    let java = PROGRAMS
        .iter()
        .find(|program| program.language == "Java")
        .expect("a program on a Java runtime");
    let executable = require!(java.prepare(&scratch, false)).wrap_in_script(&scratch);
    let flags = ["--workload=broadcast", "--node-count=1", "--time-limit=1"];
    let run_seed = |seed: u64| run(&executable, &flags, seed, &scratch.join(seed.to_string()));

    let runs = std::thread::scope(|scope| {
        let background = scope.spawn(|| run_seed(2));
        let foreground = run_seed(1);
        [foreground, background.join().expect("a run")]
    });

    let failures: Vec<String> = runs.iter().filter_map(RunOutput::failure_message).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_language_has_two_styles_and_a_test() {
    let languages = [
        "C", "Rust", "Python", "Go", "Node.js", "Ruby", "Java", "C#", "Bun",
    ];

    for program in PROGRAMS {
        assert!(
            languages.contains(&program.language),
            "{}",
            program.language
        );
    }

    for language in languages {
        let styles: BTreeSet<_> = PROGRAMS
            .iter()
            .filter(|program| program.language == language)
            .map(|program| program.style)
            .collect();
        assert!(styles.len() >= 2, "{language}: {styles:?}");
    }
}
