//! Runs the `splitbrain` binary in virtual time and compares the journals of two runs.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use results::RunDir;
use serde_json::Value;
use support::{CommandExt, splitbrain};

use super::programs::Executable;

/// Flags for a run with every fault that a broadcast node must tolerate.
pub(crate) const FAULT_RUN_FLAGS: &[&str] = &[
    "--workload=broadcast",
    "--node-count=3",
    "--rate=20",
    "--time-limit=10",
    "--nemesis=partition,loss,kill,pause",
    "--nemesis-interval=2",
];

/// The JSON result, run directory and duration of a finished run.
pub(crate) struct RunOutput {
    pub(crate) document: Value,
    pub(crate) dir: PathBuf,
    pub(crate) wall_ms: f64,
    stderr: String,
}

/// Runs `splitbrain test` in virtual time and records the run in `dir`, replacing any previous
/// contents.
pub(crate) fn run(executable: &Executable, flags: &[&str], seed: u64, dir: &Path) -> RunOutput {
    if dir.exists() {
        fs::remove_dir_all(dir).expect("failed to remove the previous run");
    }

    #[expect(
        clippy::disallowed_methods,
        reason = "the table reports wall-clock durations"
    )]
    let start = Instant::now();
    let output = splitbrain()
        .args(["test", "--quiet", "--time", "virtual", "--format", "json"])
        .args(flags)
        .args(["--seed", &seed.to_string(), "--out"])
        .arg(dir)
        .arg("--bin")
        .arg(&executable.bin)
        .arg("--")
        .args(&executable.args)
        // Vary the environment between runs, which must not affect the journal.
        .env("PYTHONUNBUFFERED", dir)
        .capture();

    RunOutput {
        document: output.json_or_null(),
        dir: dir.to_owned(),
        wall_ms: start.elapsed().as_secs_f64() * 1000.0,
        stderr: output.stderr,
    }
}

impl RunOutput {
    /// Returns the determinism level that the run reported.
    pub(crate) fn determinism(&self) -> &str {
        self.document["determinism"].as_str().unwrap_or("none")
    }

    /// Returns the hash of the journal, which covers all messages, faults and their timestamps.
    pub(crate) fn journal_hash(&self) -> &str {
        self.document["journal_hash"]
            .as_str()
            .unwrap_or_else(|| panic!("no journal: {self}"))
    }

    /// Returns a failure message unless the run is valid and fully deterministic.
    pub(crate) fn failure_message(&self) -> Option<String> {
        if self.document["verdict"] == "valid" && self.determinism() == "exact" {
            return None;
        }
        Some(format!("not valid or not exact: {self}"))
    }
}

impl std::fmt::Display for RunOutput {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:#}\n{}", self.document, self.stderr)
    }
}

/// Formats the first line at which the journals of two runs differ, with preceding context. Returns
/// `None` if they are identical.
pub(crate) fn first_difference(left: &RunOutput, right: &RunOutput) -> Option<String> {
    const CONTEXT_LINES: usize = 3;

    let left_lines = read_journal(&left.dir);
    let right_lines = read_journal(&right.dir);
    let line_count = left_lines.len().max(right_lines.len());
    let mismatch =
        (0..line_count).find(|&index| left_lines.get(index) != right_lines.get(index))?;

    let mut text = format!("the journals differ in line {}:\n", mismatch + 1);
    let context_start = mismatch.saturating_sub(CONTEXT_LINES);
    for line in &left_lines[context_start..mismatch] {
        text += &format!("  {line}\n");
    }
    for (mark, lines) in [('-', &left_lines), ('+', &right_lines)] {
        let line = lines.get(mismatch).map_or("(the end)", String::as_str);
        text += &format!("{mark} {line}\n");
    }
    Some(text)
}

fn read_journal(dir: &Path) -> Vec<String> {
    let mut reader = RunDir::open(dir)
        .and_then(|run| run.read_journal())
        .expect("failed to open the journal");

    let mut lines = Vec::new();
    while let Some(line) = reader.next_line().expect("failed to read the journal") {
        lines.push(String::from_utf8_lossy(line).into_owned());
    }
    lines
}
