//! Runs the `splitbrain` binary and inspects its results.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::program::Program;
use crate::{Output, binary, splitbrain_via};

/// A builder for a `splitbrain test` command line. Defaults to a short run on one node.
pub struct RunBuilder<'a> {
    program: &'a Program,
    flags: Vec<(String, String)>,
    switches: Vec<String>,
    /// An optional wrapper command, followed by the path of the binary.
    launcher: Vec<String>,
}

/// The exit code, output and run directory of a finished run.
pub struct RunOutput {
    /// The exit code, or `None` if a signal killed the process.
    pub exit_code: Option<i32>,
    /// The JSON result printed on stdout, or null if there is none.
    pub document: Value,
    /// The standard error.
    pub stderr: String,
    /// The run directory.
    pub dir: PathBuf,
}

impl<'a> RunBuilder<'a> {
    /// Creates a run of the `echo` workload.
    pub fn echo(program: &'a Program) -> Self {
        Self::new("echo", program)
    }

    /// Creates a half-second run of `workload` on one node, with seed 1.
    pub fn new(workload: &str, program: &'a Program) -> Self {
        let run = Self {
            program,
            flags: Vec::new(),
            switches: Vec::new(),
            launcher: vec![binary().to_owned()],
        };
        run.flag("--workload", workload)
            .flag("--node-count", "1")
            .flag("--rate", "50")
            .flag("--time-limit", "0.5")
            .flag("--recovery", "5")
            .flag("--seed", "1")
    }

    /// Sets a flag, replacing any earlier value.
    pub fn flag(mut self, flag: &str, value: &str) -> Self {
        self.flags.retain(|(earlier, _)| earlier != flag);
        self.flags.push((flag.to_owned(), value.to_owned()));
        self
    }

    /// Sets a flag that has no value.
    pub fn switch(mut self, flag: &str) -> Self {
        self.switches.push(flag.to_owned());
        self
    }

    /// Runs `binary` instead of the default binary, under the wrapper `command`.
    pub fn wrapper(mut self, command: &[&str], binary: &Path) -> Self {
        self.launcher = command.iter().map(|word| (*word).to_owned()).collect();
        self.launcher.push(binary.to_string_lossy().into_owned());
        self
    }

    fn out_dir(&self) -> PathBuf {
        self.program.dir().join("run")
    }

    fn command(&self) -> Command {
        let mut command = splitbrain_via(&self.launcher);
        command
            .current_dir(self.program.dir())
            .args(["test", "--quiet", "--format", "json", "--bin"])
            .arg(&self.program.path)
            .arg("--out")
            .arg(self.out_dir())
            .args(self.flags.iter().flat_map(|(flag, value)| [flag, value]))
            .args(&self.switches)
            .arg("--")
            .args(&self.program.args)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        command
    }

    /// Runs the command and waits for it to finish.
    pub fn output(&self) -> RunOutput {
        self.spawn().wait()
    }

    /// Starts the command without waiting for it.
    pub fn spawn(&self) -> RunHandle {
        RunHandle {
            child: self.command().spawn().expect("failed to spawn splitbrain"),
            dir: self.out_dir(),
        }
    }
}

/// A handle to a run in progress.
pub struct RunHandle {
    /// The `splitbrain` process.
    pub child: Child,
    /// The run directory.
    pub dir: PathBuf,
}

impl RunHandle {
    /// Waits for the run to finish and collects its output.
    pub fn wait(self) -> RunOutput {
        let output = Output::wait_for(self.child);
        RunOutput {
            exit_code: output.exit_code,
            document: output.json_or_null(),
            stderr: output.stderr,
            dir: self.dir,
        }
    }

    /// Returns the number of complete lines written to the history so far.
    pub fn history_line_count(&self) -> usize {
        let history = fs::read(self.dir.join("history.jsonl")).unwrap_or_default();
        history.iter().filter(|byte| **byte == b'\n').count()
    }
}

impl RunOutput {
    /// Asserts that the verdict is valid and the exit code is 0.
    pub fn assert_valid(&self) -> &Self {
        assert_eq!(self.exit_code, Some(0), "{self}");
        assert_eq!(self.document["verdict"], "valid", "{self}");
        self
    }

    /// Asserts that the verdict is invalid and the exit code is 1.
    pub fn assert_invalid(&self) -> &Self {
        assert_eq!(self.exit_code, Some(1), "{self}");
        assert_eq!(self.document["verdict"], "invalid", "{self}");
        self
    }

    /// Returns the result of the named check, and panics if there is none.
    pub fn check(&self, name: &str) -> &Value {
        if let Some(checks) = self.document["checks"].as_array()
            && let Some(check) = checks.iter().find(|check| check["name"] == name)
        {
            return check;
        }
        panic!("no check {name}: {self}")
    }

    /// Returns the summary of the anomaly of type `kind`. Asserts that there is exactly one, and
    /// that `check` failed.
    pub fn anomaly(&self, check: &str, kind: &str) -> &str {
        let summaries = self.anomalies(check, kind);
        assert_eq!(summaries.len(), 1, "anomalies {kind}: {self}");
        assert_eq!(self.check(check)["verdict"], "invalid", "{self}");
        summaries[0]
    }

    /// Returns the summaries of all anomalies of type `kind` that `check` reported.
    pub fn anomalies(&self, check: &str, kind: &str) -> Vec<&str> {
        let Some(anomalies) = self.check(check)["anomalies"].as_array() else {
            return Vec::new();
        };
        anomalies
            .iter()
            .filter(|anomaly| anomaly["type"] == kind)
            .filter_map(|anomaly| anomaly["summary"].as_str())
            .collect()
    }

    /// Asserts that `check` reported one anomaly of type `kind`, and that its summary contains all
    /// `parts`.
    pub fn assert_anomaly_contains(&self, check: &str, kind: &str, parts: &[&str]) -> &Self {
        let summary = self.anomaly(check, kind);
        for part in parts {
            assert!(summary.contains(part), "`{part}` is not in: {summary}");
        }
        self
    }

    /// Returns the number of acknowledged operations.
    pub fn ok_count(&self) -> u64 {
        self.document["stats"]["ops"]["ok"]
            .as_u64()
            .unwrap_or_else(|| panic!("no document: {self}"))
    }

    /// Asserts that at least one operation succeeded and that the `echo` check passed.
    pub fn assert_echo_check_passed(&self) -> &Self {
        assert!(self.ok_count() > 0, "{self}");
        assert_eq!(self.check("echo")["verdict"], "valid", "{self}");
        self
    }

    /// Returns how often the `protocol` check counted the problem `name`.
    pub fn problem_count(&self, name: &str) -> u64 {
        self.check("protocol")["stats"][name]
            .as_u64()
            .unwrap_or_default()
    }

    /// Reads a file that a node has written in its working directory.
    pub fn read_node_file(&self, node: &str, name: &str) -> Option<Vec<u8>> {
        fs::read(self.dir.join(format!("nodes/{node}/{name}.saved"))).ok()
    }
}

impl std::fmt::Display for RunOutput {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "exit {:?}\n{:#}\n{}",
            self.exit_code, self.document, self.stderr
        )
    }
}
