//! A test fixture that sets up programs and a scenario, runs the cluster, and reads the results.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::wait_until;
use support::{Output, splitbrain};

const REPLICA: &str = include_str!("../fixtures/clusters/replica.py");
const CLIENT: &str = include_str!("../fixtures/clusters/client.py");

/// The tables of the default scenario that follow its replicas.
const CLIENT_TABLES: &str = r#"
[[process]]
name = 'client'
command = ['python3', 'main.py']
needs = ['peer0', 'peer1', 'peer2']

[[fault]]
kind = 'cut'
from = ['peer0', 'peer1']
to = 'peer2'

[[check]]
name = 'both writes are read'
points = 10
within = 0
file = 'client/result.txt'
equals = "k1=alpha\nk2=beta"
"#;

/// The variable by which the processes of a run are found.
const MARKER_VARIABLE: &str = "CLUSTER_FIXTURE";

/// A temporary directory with a scenario and the programs to run in it.
pub(crate) struct ClusterFixture {
    directory: tempfile::TempDir,
    scenario: String,
    /// The value of `--time`.
    clock: &'static str,
    /// The value of `--init-timeout`.
    init_timeout_ms: u64,
}

impl ClusterFixture {
    /// Creates the default scenario of three replicas and a client, with `env` added to the
    /// replicas' environment.
    pub(crate) fn new(name: &str, env: &[(&str, &str)]) -> Self {
        let assignments: Vec<String> = env
            .iter()
            .map(|(variable, value)| format!("{variable} = '{value}'"))
            .collect();
        let env_table = assignments.join(", ");

        let mut scenario = format!("[scenario]\nname = '{name}'\n");
        for (peer, needs) in [
            ("peer0", "'peer1', 'peer2'"),
            ("peer1", "'peer0', 'peer2'"),
            ("peer2", "'peer0', 'peer1'"),
        ] {
            scenario += &format!(
                "[[process]]
                name = '{peer}'
                command = ['python3', 'main.py']
                needs = [{needs}]
                env = {{ {env_table} }}
                "
            );
        }
        scenario += CLIENT_TABLES;

        let mut fixture = Self::from_scenario(name, &scenario);
        for peer in ["peer0", "peer1", "peer2"] {
            fixture.write(&format!("{peer}/main.py"), REPLICA);
        }
        fixture.write("client/main.py", CLIENT);
        fixture
    }

    /// Creates a fixture for the given scenario text, with empty directories for the default
    /// programs.
    pub(crate) fn from_scenario(name: &str, scenario: &str) -> Self {
        let directory = tempfile::Builder::new()
            .prefix(&format!("splitbrain-cluster-{name}-"))
            .tempdir()
            .expect("a directory");
        let fixture = Self {
            directory,
            scenario: scenario.to_owned(),
            clock: "auto",
            init_timeout_ms: 60_000,
        };

        for program in ["peer0", "peer1", "peer2", "client"] {
            fs::create_dir_all(fixture.programs_dir().join(program)).expect("made");
        }
        fixture.write_scenario();
        fixture
    }

    /// Appends TOML to the scenario, and writes the scenario file.
    pub(crate) fn with_toml(mut self, more: &str) -> Self {
        self.scenario += more;
        self.write_scenario();
        self
    }

    fn write_scenario(&self) {
        fs::write(self.scenario_path(), &self.scenario).expect("written");
    }

    /// Sets the value of `--time`.
    pub(crate) fn with_clock(mut self, clock: &'static str) -> Self {
        self.clock = clock;
        self
    }

    /// Sets the time in which the servers must become ready.
    pub(crate) fn with_init_timeout(mut self, timeout_ms: u64) -> Self {
        self.init_timeout_ms = timeout_ms;
        self
    }

    /// Writes a file in the programs directory, creating its parent directories.
    pub(crate) fn write(&mut self, file: &str, text: &str) {
        let path = self.programs_dir().join(file);
        fs::create_dir_all(path.parent().expect("a parent")).expect("made");
        fs::write(path, text).expect("written");
    }

    /// Returns the directory that contains the programs.
    pub(crate) fn programs_dir(&self) -> PathBuf {
        self.directory.path().join("work")
    }

    fn scenario_path(&self) -> PathBuf {
        self.directory.path().join("scenario.toml")
    }

    fn run_dir(&self) -> PathBuf {
        self.directory.path().join("run")
    }

    /// Runs the cluster and returns its verdict.
    pub(crate) fn run(&self) -> Value {
        self.wait(self.start())
    }

    /// Starts `splitbrain test` without waiting for it.
    pub(crate) fn start(&self) -> Child {
        splitbrain()
            .args(["test", "--quiet", "--format", "json", "--seed", "1"])
            .arg("--dir")
            .arg(self.programs_dir())
            .args(["--init-timeout", &self.init_timeout_ms.to_string()])
            .args(["--time", self.clock, "--out"])
            .arg(self.run_dir())
            .arg(self.scenario_path())
            .args(["--env", MARKER_VARIABLE])
            .env(MARKER_VARIABLE, self.directory.path())
            .stdout(Stdio::piped())
            .spawn()
            .expect("a process")
    }

    /// Waits for a started run to exit, and returns its verdict.
    pub(crate) fn wait(&self, run: Child) -> Value {
        Output::wait_for(run).json()
    }

    fn saved_path(&self, file: &str) -> PathBuf {
        self.run_dir().join(format!("programs/{file}.saved"))
    }

    /// Reads a file that one of the finished run's programs wrote.
    pub(crate) fn read(&self, file: &str) -> String {
        let path = self.saved_path(file);
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// Returns true if one of the run's programs has written at least one byte to `file`.
    pub(crate) fn has_written(&self, file: &str) -> bool {
        let mut paths = vec![self.saved_path(file)];
        paths.extend(
            self.working_dirs()
                .iter()
                .map(|dir| dir.with_file_name(file)),
        );
        paths
            .iter()
            .any(|path| fs::metadata(path).is_ok_and(|metadata| metadata.len() > 0))
    }

    /// Waits until the log file `log` exists and the client process is running.
    pub(crate) fn wait_for_client(&self, log: &str) {
        let path = self.run_dir().join("nodes").join(log);
        // The logs are created early, so also wait for the client, which starts last.
        wait_until("the client", || {
            path.exists()
                && self
                    .working_dirs()
                    .iter()
                    .any(|dir| dir.ends_with("client"))
        });
    }

    /// Returns the pids of the run's processes, including that of Splitbrain.
    pub(crate) fn processes(&self) -> Vec<i32> {
        pids_with_variable(&format!(
            "{MARKER_VARIABLE}={}",
            self.directory.path().display()
        ))
    }

    fn working_dirs(&self) -> Vec<PathBuf> {
        let links = self
            .processes()
            .into_iter()
            .map(|pid| format!("/proc/{pid}/cwd"));
        links.filter_map(|link| fs::read_link(link).ok()).collect()
    }
}

/// Returns the ID and the scenario text of each item in a built-in suite. If `command` returns one
/// for the name of a process, that command replaces the process's own and its build.
pub(crate) fn suite_scenarios(
    suite: &str,
    command: impl Fn(&str) -> Option<Vec<String>>,
) -> Vec<(String, String)> {
    let built_in = workloads::suite::built_in(suite).expect("built in");

    let mut scenarios = Vec::new();
    for item in built_in.parse().expect("a suite").items {
        let scenario = item.network_scenario().expect("a scenario");
        let text = scenario.text.as_ref().expect("the text of the scenario");
        let mut file: toml::Table = text.parse().expect("TOML");

        for process in file["process"].as_array_mut().expect("processes") {
            let process = process.as_table_mut().expect("a table");
            let name = process["name"].as_str().expect("a name");
            if let Some(replacement) = command(name) {
                process.remove("build");
                process["command"] = replacement.into();
            }
        }
        scenarios.push((item.id, file.to_string()));
    }
    scenarios
}

/// Returns the pids of the processes whose environment has `assignment`.
pub(super) fn pids_with_variable(assignment: &str) -> Vec<i32> {
    let is_marked = |pid: &i32| {
        let environment = fs::read(format!("/proc/{pid}/environ")).unwrap_or_default();
        environment
            .split(|byte| *byte == 0)
            .any(|entry| entry == assignment.as_bytes())
    };
    fs::read_dir("/proc")
        .expect("processes")
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(is_marked)
        .collect()
}

/// Sends SIGINT to a run, as Ctrl-C would.
pub(crate) fn interrupt(run: &Child) {
    let pid = i32::try_from(run.id()).expect("a number");
    kill(Pid::from_raw(pid), Signal::SIGINT).expect("a signal");
}

/// Returns the result of the check `name`, and panics if the verdict has none.
pub(crate) fn find_check<'a>(verdict: &'a Value, name: &str) -> &'a Value {
    let checks = verdict["checks"].as_array().expect("checks");
    checks
        .iter()
        .find(|check| check["name"] == name)
        .unwrap_or_else(|| panic!("no check {name}: {verdict:#}"))
}

/// Formats each check as its name, its verdict and its points, if it has any.
pub(crate) fn check_summaries(verdict: &Value) -> Vec<String> {
    let mut summaries = Vec::new();
    for check in verdict["checks"].as_array().expect("checks") {
        let name = check["name"].as_str().unwrap_or_default();
        let outcome = check["verdict"].as_str().unwrap_or_default();

        let mut summary = format!("{name} {outcome}");
        if let Some(max_points) = check["score"]["max_points"].as_u64() {
            let points = if outcome == "valid" { max_points } else { 0 };
            summary += &format!(" {points}/{max_points}");
        }
        summaries.push(summary);
    }
    summaries
}

/// Reads the journal of a run as JSON values.
pub(crate) fn read_journal(verdict: &Value) -> Vec<Value> {
    let path = verdict["run_dir"].as_str().expect("a directory");
    let run_dir = results::RunDir::open(Path::new(path)).expect("a run");
    let mut reader = run_dir.read_journal().expect("a journal");

    let mut lines = Vec::new();
    while let Some(line) = reader.next_line().expect("a line") {
        lines.push(serde_json::from_slice(line).expect("JSON"));
    }
    lines
}
