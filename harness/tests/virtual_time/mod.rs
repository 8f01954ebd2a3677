//! Determinism tests for programs in seven languages and for the starter templates. In virtual
//! time, the same seed must produce the same journal, and a different seed a different one.
//!
//! Each program gossips clock readings, random bytes, process ids, addresses and hash map order, so
//! that any nondeterminism from the host shows up in the journal. `make nightly JOB=exact` repeats
//! the runs a thousand times in total.

mod compatibility;
mod elsewhere;
mod labrpc;
mod programs;
mod repeat;
pub(crate) mod restricted;
mod run;
mod starters;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use support::host::require_exact_replay;
use support::{is_nightly, skip};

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
    program: &programs::Executable,
    flags: &[&str],
    dir: &Path,
    tries_other_seed: bool,
) -> Vec<String> {
    let [first, second] = ["first", "again"].map(|name| run(program, flags, 1, &dir.join(name)));
    let other =
        (tries_other_seed || is_nightly()).then(|| run(program, flags, 2, &dir.join("other")));
    let mut failures: Vec<String> = [&first, &second]
        .into_iter()
        .chain(&other)
        .filter_map(RunOutput::failure_message)
        .collect();
    if failures.is_empty() {
        failures.extend(first_difference(&first, &second));
        if other.is_some_and(|other| first.journal_hash() == other.journal_hash()) {
            failures.push("another seed gives the same journal".to_owned());
        } else if first.journal_hash() != second.journal_hash() {
            failures.push("the journals are the same, their hashes are not".to_owned());
        }
    }
    failures
}

impl Executable {
    /// Wraps the program in a shell script, which is how most JVM nodes are started.
    fn wrap_in_script(self, scratch: &Path) -> Self {
        let bin = scratch.join("node.sh");
        let words = std::iter::once(self.bin.to_string_lossy().into_owned()).chain(self.args);
        let words: Vec<String> = words.map(|word| format!("'{word}'")).collect();
        let script = format!("#!/bin/sh\nexec {}\n", words.join(" "));
        fs::write(&bin, script).expect("a script");
        let executable = fs::Permissions::from_mode(0o755);
        fs::set_permissions(&bin, executable).expect("chmod succeeds");
        let args = Vec::new();
        Self { bin, args }
    }
}

/// Asserts that all programs in `language` are deterministic in virtual time.
fn assert_deterministic(language: &str) {
    if !require_exact_replay() {
        return;
    }
    let scratch = scratch_dir(language);
    let length = (!is_nightly()).then_some("--option=time_limit=4");
    let flags = [FAULT_RUN_FLAGS, length.as_slice()].concat();
    let mut failures = Vec::new();
    for program in PROGRAMS.iter().filter(|p| p.language == language) {
        match program.prepare(&scratch, false) {
            Ok(mut ready) => {
                if language == "Java" {
                    ready = ready.wrap_in_script(&scratch);
                }
                let found = check_determinism(
                    &ready,
                    &flags,
                    &scratch.join("runs").join(program.name()),
                    language == "C",
                );
                failures.extend(
                    found
                        .into_iter()
                        .map(|c| format!("{}: {c}", program.name())),
                );
            }
            Err(reason) => skip::report(&reason),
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
#[ignore = "slow"]
fn java_is_deterministic() {
    assert_deterministic("Java");
}

/// The JVM creates files at fixed paths based on its pid. The virtual pid is the same in every run,
/// so concurrent runs could collide.
#[test]
fn concurrent_java_runs_do_not_interfere() {
    if !require_exact_replay() {
        return;
    }
    let scratch = scratch_dir("at-once");
    let java = PROGRAMS.iter().find(|p| p.language == "Java");
    let java = java.expect("a program on a Java runtime");
    let ready = match java.prepare(&scratch, false) {
        Ok(ready) => ready.wrap_in_script(&scratch),
        Err(reason) => return skip::report(&reason),
    };
    let flags = ["--workload=broadcast", "--node-count=1", "--time-limit=1"];
    let run = |seed: u64| run(&ready, &flags, seed, &scratch.join(seed.to_string()));
    let failures: Vec<String> = std::thread::scope(|scope| {
        let other = scope.spawn(|| run(2).failure_message());
        let first = run(1).failure_message();
        first
            .into_iter()
            .chain(other.join().expect("a run"))
            .collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn every_language_has_two_styles_and_a_test() {
    let languages = ["C", "Rust", "Python", "Go", "Node.js", "Ruby", "Java"];
    for program in PROGRAMS {
        assert!(
            languages.contains(&program.language),
            "{}",
            program.language
        );
    }
    for language in languages {
        let styles = PROGRAMS
            .iter()
            .filter(|p| p.language == language)
            .map(|p| p.style);
        let styles: std::collections::BTreeSet<_> = styles.collect();
        assert!(styles.len() >= 2, "{language}: {styles:?}");
    }
}
