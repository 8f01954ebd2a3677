//! A test fixture that sets up programs and a scenario, runs the cluster, and reads the results.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use serde_json::Value;
use support::proc::wait_until;
use support::{Output, skip, splitbrain};

const REPLICA: &str = include_str!("../fixtures/clusters/replica.py");
const CLIENT: &str = include_str!("../fixtures/clusters/client.py");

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
        let mut scenario = format!("[scenario]\nname = '{name}'\n");
        let env: Vec<String> = env.iter().map(|(k, v)| format!("{k} = '{v}'")).collect();
        let env = env.join(", ");
        for (peer, needs) in [
            ("peer0", "'peer1', 'peer2'"),
            ("peer1", "'peer0', 'peer2'"),
            ("peer2", "'peer0', 'peer1'"),
        ] {
            scenario += &format!(
                "[[process]]\nname = '{peer}'\ncommand = ['python3', 'main.py']\n\
                 needs = [{needs}]\nenv = {{ {env} }}\n"
            );
        }
        scenario += "[[process]]\nname = 'client'\ncommand = ['python3', 'main.py']\n\
                     needs = ['peer0', 'peer1', 'peer2']\n\
                     [[fault]]\nkind = 'cut'\nfrom = ['peer0', 'peer1']\nto = 'peer2'\n\
                     [[check]]\nname = 'both writes are read'\npoints = 10\nwithin_s = 0\n\
                     file = 'client/result.txt'\nequals = \"k1=alpha\\nk2=beta\"\n";
        let mut scene = Self::from_scenario(name, &scenario);
        for peer in ["peer0", "peer1", "peer2"] {
            scene.write(&format!("{peer}/main.py"), REPLICA);
        }
        scene.write("client/main.py", CLIENT);
        scene
    }

    /// Creates a fixture for the given scenario text, with empty directories for the default
    /// programs.
    pub(crate) fn from_scenario(name: &str, scenario: &str) -> Self {
        let directory = tempfile::Builder::new()
            .prefix(&format!("splitbrain-cluster-{name}-"))
            .tempdir()
            .expect("a directory");
        let scene = Self {
            directory,
            scenario: scenario.to_owned(),
            clock: "auto",
            init_timeout_ms: 60_000,
        };
        for program in ["peer0", "peer1", "peer2", "client"] {
            fs::create_dir_all(scene.programs_dir().join(program)).expect("made");
        }
        scene.with_toml("")
    }

    /// Appends TOML to the scenario, and writes the scenario file.
    pub(crate) fn with_toml(mut self, more: &str) -> Self {
        self.scenario += more;
        fs::write(self.scenario_path(), &self.scenario).expect("written");
        self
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
        let mut command = splitbrain();
        command.args([
            "test", "--quiet", "--format", "json", "--seed", "1", "--dir",
        ]);
        command
            .arg(self.programs_dir())
            .args(["--init-timeout", &self.init_timeout_ms.to_string()])
            .args(["--time", self.clock, "--out"])
            .arg(self.run_dir())
            .arg(self.scenario_path());
        command.stdout(Stdio::piped()).spawn().expect("a process")
    }

    /// Waits for a started run to exit, and returns its verdict.
    pub(crate) fn wait(&self, run: Child) -> Value {
        Output::wait_for(run).json()
    }

    /// Reads a file that one of the run's programs wrote.
    pub(crate) fn read(&self, file: &str) -> String {
        let path = self.run_dir().join("programs").join(file);
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// Returns true if one of the run's programs has written at least one byte to `file`.
    pub(crate) fn has_written(&self, file: &str) -> bool {
        let path = self.run_dir().join("programs").join(file);
        fs::metadata(path).is_ok_and(|file| file.len() > 0)
    }

    /// Waits until the log file `log` exists and the client process is running.
    pub(crate) fn wait_for_client(&self, log: &str) {
        let path = self.run_dir().join("nodes").join(log);
        // The logs are created early, so also wait for the client, which starts last.
        let client = self.run_dir().join("programs/client");
        wait_until("the client", || {
            path.exists() && !pids_with_cwd_in(&client).is_empty()
        });
    }

    /// Returns the pids of processes whose working directory is inside the run directory.
    pub(crate) fn processes(&self) -> Vec<i32> {
        pids_with_cwd_in(&self.run_dir())
    }
}

/// Returns the ID and the scenario text of each item in a built-in suite. If `command` returns one
/// for the name of a process, that command replaces the process's own and its build.
pub(crate) fn suite_scenarios(
    suite: &str,
    command: impl Fn(&str) -> Option<Vec<String>>,
) -> Vec<(String, String)> {
    let suite = workloads::suite::built_in(suite).expect("built in");
    let items = suite
        .parse()
        .expect("a suite")
        .items
        .into_iter()
        .map(|item| {
            let text = item.network_scenario().and_then(|it| it.text.as_ref());
            let mut file: toml::Table = text.expect("a scenario").parse().expect("TOML");
            for process in file["process"].as_array_mut().expect("processes") {
                let process = process.as_table_mut().expect("a table");
                if let Some(command) = command(process["name"].as_str().expect("a name")) {
                    process.remove("build");
                    process["command"] = command.into();
                }
            }
            (item.id, file.to_string())
        });
    items.collect()
}

/// Returns true if `/proc` is available. Otherwise, records the test as skipped.
pub(crate) fn has_procfs() -> bool {
    let exists = Path::new("/proc/self").exists();
    if !exists {
        skip::report("there is no /proc");
    }
    exists
}

fn pids_with_cwd_in(directory: &Path) -> Vec<i32> {
    let entries = fs::read_dir("/proc").expect("processes").flatten();
    let numbers = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    let mut found: Vec<i32> = numbers
        .filter(|pid| {
            let cwd = fs::read_link(format!("/proc/{pid}/cwd"));
            cwd.is_ok_and(|cwd| cwd.starts_with(directory))
        })
        .collect();
    found.sort_unstable();
    found
}

/// Sends SIGINT to a run, as Ctrl-C would.
pub(crate) fn interrupt(run: &Child) {
    let pid = i32::try_from(run.id()).expect("a number");
    let pid = nix::unistd::Pid::from_raw(pid);
    nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGINT).expect("a signal");
}

/// Formats each check as its name, its verdict and its points, if it has any.
pub(crate) fn check_summaries(verdict: &Value) -> Vec<String> {
    let checks = verdict["checks"].as_array().expect("checks").iter();
    let summaries = checks.map(|check| {
        let (name, outcome) = (&check["name"], &check["verdict"]);
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let points = check["score"]["max_points"]
            .as_u64()
            .map_or(String::new(), |max| {
                format!(" {}/{max}", if outcome == "valid" { max } else { 0 })
            });
        format!("{} {}{points}", text(name), text(outcome))
    });
    summaries.collect()
}

/// Reads the journal of a run as JSON values.
pub(crate) fn read_journal(verdict: &Value) -> Vec<Value> {
    let directory = verdict["run_dir"].as_str().expect("a directory");
    let directory = results::RunDir::open(Path::new(directory)).expect("a run");
    let mut reader = directory.read_journal().expect("a journal");
    let mut lines = Vec::new();
    while let Some(line) = reader.next_line().expect("a line") {
        lines.push(serde_json::from_slice(line).expect("JSON"));
    }
    lines
}
