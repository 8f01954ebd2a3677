//! Tests that a cluster leaves no processes or listening ports behind, regardless of how it stops.
//! They use real time, in which the programs have ports on the host.

use std::collections::BTreeSet;
use std::fs;
use std::process::Child;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::wait_until;
use support::{host, require};

use super::fixture::{ClusterFixture, pids_with_variable};

/// A server that forks a child and a daemon, both of which inherit its listening socket. The daemon
/// leaves the session and the working directory. If the environment variable `END` is `crash`, the
/// server exits once a client sends data.
const SERVER: &str = r#"
import os, socket, threading
ports = [v for k, v in os.environ.items() if k == "PORT" or k.endswith("_PORT")]
open("ports.txt", "w").write(" ".join(ports))
server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
if os.fork() == 0:
    threading.Event().wait()
if os.fork() == 0:
    os.setsid()
    os.chdir("/")
    if os.fork() == 0:
        threading.Event().wait()
    os._exit(0)
connections = []
while True:
    connections.append(server.accept()[0])
    connections[-1].recv(1)
    if connections[-1].recv(1) and os.environ["END"] == "crash":
        os._exit(3)
"#;

/// A client that leaves a child process and an open connection behind.
const CLIENT: &str = r#"
import os, socket, sys, threading
port = int(os.environ["PEER_SERVER_PORT"])
connection = socket.create_connection(("127.0.0.1", port))
connection.sendall(b"hello")
if os.fork() == 0:
    threading.Event().wait()
open("ports.txt", "w").write(str(port))
if os.environ["END"] == "crash":
    connection.recv(1)
if os.environ["END"] == "wait":
    threading.Event().wait()
sys.exit(1 if os.environ["END"] == "wrong" else 0)
"#;

/// A cluster whose programs try to leave processes and sockets behind.
struct LeakyCluster {
    fixture: ClusterFixture,
    /// The value of the `MARK` environment variable, which identifies the processes of this run.
    marker: String,
}

impl LeakyCluster {
    /// Creates the cluster. `end` selects how the programs finish: `right` (the client exits with
    /// 0), `wrong` (it exits with 1), `crash` (the server exits) or `wait` (the client blocks
    /// forever).
    fn new(end: &str, name: &str) -> Self {
        let marker = format!("{name}-{}", std::process::id());
        let env = format!("{{ END = '{end}', MARK = '{marker}' }}");
        let scenario = format!(
            "[scenario]
            name = '{name}'

            [[process]]
            name = 'server'
            command = ['python3', 'main.py']
            env = {env}

            [[process]]
            name = 'client'
            command = ['python3', 'main.py']
            needs = ['server']
            env = {env}
            timeout = 20

            [[check]]
            name = 'ends'
            process = 'client'
            exit = 0
            within = 0"
        );

        let mut fixture = ClusterFixture::from_scenario(name, &scenario).with_clock("real");
        fixture.write("server/main.py", SERVER);
        fixture.write("client/main.py", CLIENT);
        Self { fixture, marker }
    }

    /// Waits for the run to finish, asserts that nothing is left behind, and returns the verdict.
    fn wait_and_assert_clean(&self, run: Child) -> Value {
        let verdict = self.fixture.wait(run);
        let leftovers = self.processes();
        assert!(leftovers.is_empty(), "processes are left: {leftovers:?}");

        let mut ports = BTreeSet::new();
        for file in ["server/ports.txt", "client/ports.txt"] {
            for port in self.fixture.read(file).split(' ') {
                ports.insert(port.parse::<u16>().expect("a port"));
            }
        }
        assert_eq!(ports.len(), 2, "{ports:?}");
        assert!(
            ports.is_disjoint(&listening_ports()),
            "one of {ports:?} still has a listener"
        );

        verdict
    }

    fn run(&self) -> Value {
        self.wait_and_assert_clean(self.fixture.start())
    }

    /// Returns the pids of this run's processes, found by their environment marker.
    fn processes(&self) -> Vec<i32> {
        pids_with_variable(&format!("MARK={}", self.marker))
    }
}

/// Returns all TCP ports on this machine that are in the `LISTEN` state.
fn listening_ports() -> BTreeSet<u16> {
    let mut ports = BTreeSet::new();
    for path in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let table = fs::read_to_string(path).unwrap_or_default();
        ports.extend(table.lines().filter_map(parse_listening_port));
    }
    ports
}

/// Returns the local port in a line of `/proc/net/tcp`, if the socket is listening.
fn parse_listening_port(line: &str) -> Option<u16> {
    const LISTEN_STATE: &str = "0A";

    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let [_slot, local_address, _remote_address, LISTEN_STATE, ..] = fields[..] else {
        return None;
    };
    let (_host, port) = local_address.split_once(':')?;
    u16::from_str_radix(port, 16).ok()
}

#[test]
fn cleans_up_after_passing_run() {
    require!(host::procfs());

    let verdict = LeakyCluster::new("right", "left-right").run();

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
}

#[test]
fn cleans_up_in_virtual_time() {
    require!(host::procfs());
    let mut cluster = LeakyCluster::new("right", "left-virtual");
    cluster.fixture = cluster.fixture.with_clock("auto");

    assert_eq!(cluster.fixture.run()["verdict"], "valid");
    let leftovers = cluster.processes();
    assert!(leftovers.is_empty(), "processes are left: {leftovers:?}");
}

#[test]
fn cleans_up_after_failing_run() {
    require!(host::procfs());

    let verdict = LeakyCluster::new("wrong", "left-wrong").run();

    assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");
}

#[test]
fn cleans_up_after_crash() {
    require!(host::procfs());

    let verdict = LeakyCluster::new("crash", "left-crash").run();

    let crash = &verdict["checks"][1]["anomalies"][0];
    assert_eq!(crash["type"], "exited-early", "{verdict:#}");
}

#[test]
fn cleans_up_after_signal() {
    require!(host::procfs());

    for signal in [Signal::SIGINT, Signal::SIGTERM] {
        let cluster = LeakyCluster::new("wait", &format!("left-{signal}"));
        let run = cluster.fixture.start();
        wait_until("the client's ports", || {
            cluster.fixture.has_written("client/ports.txt")
        });
        // Two programs and three descendants, plus any intermediate processes.
        assert!(cluster.processes().len() >= 5);

        let pid = i32::try_from(run.id()).expect("a number");
        kill(Pid::from_raw(pid), signal).expect("a signal");

        let verdict = cluster.wait_and_assert_clean(run);
        assert_eq!(verdict["stop_reason"]["kind"], "interrupt", "{verdict:#}");
        assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    }
}
