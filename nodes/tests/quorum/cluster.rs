//! A cluster of three replica processes, with a minimal HTTP client.

use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use nodes::quorum::RESULT_FILE;
use serde_json::Value;

/// The environment variable that makes a child process act as a replica or a client. Without it,
/// the tests `a_replica` and `a_client` in `processes.rs` do nothing.
pub(crate) const ROLE_ENV: &str = "QUORUM_TEST_ROLE";
/// The environment variable that names the bug to inject into a replica.
pub(crate) const BUG_ENV: &str = "QUORUM_TEST_BUG";
/// The read timeout, far longer than any successful request takes.
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// The ports for replicas. They are below the range of `splitbrain test` and the ephemeral
/// range, so that nothing else takes a port while its replica restarts.
const PORT_RANGE: Range<u16> = 10_000..12_000;

/// Returns an unused port, and a file lock that keeps tests in other processes from choosing it.
fn reserve_port() -> (u16, File) {
    let lock_dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("quorum-ports");
    std::fs::create_dir_all(&lock_dir).expect("create the lock directory");
    let try_reserve = |port: u16| {
        let lock = File::create(lock_dir.join(port.to_string())).expect("create the lock file");
        lock.try_lock().ok()?;
        TcpListener::bind(("127.0.0.1", port)).ok()?;
        Some((port, lock))
    };
    // Each process starts at a different port, because other checkouts have their own locks.
    let offset = std::process::id() as usize * 31 % PORT_RANGE.len();
    let mut ports = PORT_RANGE.skip(offset).chain(PORT_RANGE);
    ports.find_map(try_reserve).expect("a free port")
}

/// Three replica processes. Each replica, and the client, has its own working directory.
pub(crate) struct Cluster {
    pub(crate) dir: PathBuf,
    pub(crate) ports: Vec<u16>,
    _port_locks: Vec<File>,
    pub(crate) replicas: Vec<Option<Child>>,
    /// The program that each replica runs.
    pub(crate) programs: [Program; 3],
    /// The bug to inject into the Rust replicas.
    pub(crate) bug: Option<&'static str>,
}

/// A replica or client implementation.
#[derive(Debug, Clone)]
pub(crate) enum Program {
    /// This test binary, running only the named test from `processes.rs`, which acts as its `main`.
    TestBinary(&'static str),
    /// An executable at the given path.
    External(PathBuf),
}

/// This crate's replica.
pub(crate) const RUST_REPLICA: Program = Program::TestBinary("a_replica");
/// This crate's client.
pub(crate) const RUST_CLIENT: Program = Program::TestBinary("a_client");

impl Cluster {
    pub(crate) fn new(name: &str) -> Self {
        let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
        let _ = std::fs::remove_dir_all(&dir);
        let (ports, port_locks) = (0..3).map(|_| reserve_port()).unzip();
        Self {
            dir,
            ports,
            _port_locks: port_locks,
            replicas: vec![None, None, None],
            programs: [RUST_REPLICA, RUST_REPLICA, RUST_REPLICA],
            bug: None,
        }
    }

    /// Builds a command that runs `program` in `directory`, with the addresses of all replicas
    /// other than `excluded` in its environment.
    pub(crate) fn command(&self, program: &Program, directory: &str, excluded: usize) -> Command {
        let directory = self.dir.join(directory);
        std::fs::create_dir_all(&directory).expect("create the working directory");
        let mut command = match program {
            Program::External(path) => Command::new(path),
            Program::TestBinary(role) => {
                let mut own =
                    Command::new(std::env::current_exe().expect("locate the test binary"));
                own.arg("--exact").arg(format!("processes::{role}"));
                own.arg("--nocapture").env(ROLE_ENV, role);
                own
            }
        };
        command.env_remove("NAME").current_dir(directory);
        command.stdin(Stdio::null());
        for peer in (0..3).filter(|peer| *peer != excluded) {
            let variable = |suffix| format!("PEER_PEER{peer}_{suffix}");
            command.env(variable("HOST"), "127.0.0.1");
            command.env(variable("PORT"), self.ports[peer].to_string());
        }
        command
    }

    /// Starts a replica and waits until it listens.
    pub(crate) fn start(&mut self, index: usize) {
        let mut command = self.command(&self.programs[index], &format!("peer{index}"), index);
        command.env("PORT", self.ports[index].to_string());
        command.stdout(Stdio::null());
        if let Some(bug) = self.bug {
            command.env(BUG_ENV, bug);
        }
        let mut child = command.spawn().expect("spawn the replica");
        while TcpStream::connect(("127.0.0.1", self.ports[index])).is_err() {
            assert!(
                child.try_wait().expect("poll the replica").is_none(),
                "the replica exited during startup"
            );
            std::thread::yield_now();
        }
        self.replicas[index] = Some(child);
    }

    pub(crate) fn kill(&mut self, index: usize) {
        let mut child = self.replicas[index].take().expect("the replica is running");
        child.kill().expect("kill the replica");
        child.wait().expect("reap the replica");
    }

    /// Runs a client to completion and returns the contents of its result file.
    pub(crate) fn run_client(&self, client: &Program) -> String {
        let output = self.command(client, "client", 3).output();
        let output = output.expect("run the client");
        assert!(output.status.success(), "{output:?}");
        let result = self.dir.join("client").join(RESULT_FILE);
        std::fs::read_to_string(result).expect("read the result file")
    }

    /// Sends an HTTP request to a replica and returns the status code and JSON body. Panics on I/O
    /// errors.
    pub(crate) fn request(
        &self,
        index: usize,
        method: &str,
        path: &str,
        body: &str,
    ) -> (u16, Value) {
        Self::try_request(self.ports[index], method, path, body).expect("the replica responds")
    }

    /// Sends an HTTP request to a local port and returns the status code and JSON body.
    pub(crate) fn try_request(
        port: u16,
        method: &str,
        path: &str,
        body: &str,
    ) -> io::Result<(u16, Value)> {
        let mut stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_read_timeout(Some(READ_TIMEOUT))?;
        let length = body.len();
        let head = format!("{method} {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n");
        write!(stream, "{head}Content-Length: {length}\r\n\r\n{body}")?;
        let mut text = String::new();
        stream.read_to_string(&mut text)?;
        let truncated = || io::Error::from(io::ErrorKind::UnexpectedEof);
        let (head, body) = text.split_once("\r\n\r\n").ok_or_else(truncated)?;
        let status = head
            .split(' ')
            .nth(1)
            .expect("the response has a status code");
        let body = serde_json::from_str(body).unwrap_or(Value::Null);
        Ok((status.parse().expect("the status code is a number"), body))
    }

    /// Writes a key through a replica, and returns the status code and the new version.
    pub(crate) fn put(&self, index: usize, key: &str, value: &str) -> (u16, Value) {
        let (status, mut body) = self.request(index, "PUT", &format!("/kv/{key}"), value);
        (status, body["version"].take())
    }

    /// Reads a key through a replica, and returns the status code and the value.
    pub(crate) fn get(&self, index: usize, key: &str) -> (u16, Value) {
        let (status, mut body) = self.request(index, "GET", &format!("/kv/{key}"), "");
        (status, body["value"].take())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for child in self.replicas.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
