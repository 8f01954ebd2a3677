//! Supervises node processes in real time.
//!
//! The supervisor starts, pauses, resumes and kills processes, relays lines to and from them, and
//! ensures that none outlives the run. It reports events and leaves decisions to its caller.
//!
//! It runs in a current-thread tokio runtime, and no call blocks on a node. Input goes through a
//! bounded queue (`outbox`), and output is limited by credit-based flow control (`event`). The
//! `process_tree` module finds and kills descendants.
//!
//! Builds and drivers also share `traced_process`, which starts a process in virtual time, and
//! [`cancellation`], which stops them on request or at a limit.

pub mod cancellation;
mod clock_mode;
mod event;
mod incarnation;
mod lifecycle;
mod limits;
mod lines;
mod outbox;
mod process_cache;
mod process_table;
mod process_tree;
mod stderr_log;
mod streams;
mod task;
#[cfg(test)]
pub(crate) mod tests;
pub(crate) mod traced_process;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use sandbox::OpenLog;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinHandle;

use crate::os;
use crate::program::sandbox_policy::SandboxFactory;
use crate::program::{Program, Settings};
pub use clock_mode::ClockMode;
use event::EventSender;
pub use event::{LineBatch, NodeEvent, NodeEventKind, ProcessExit};
use incarnation::Incarnation;
pub use lifecycle::{ProcessState, Transition};
pub use limits::NodeLimits;
pub(crate) use lines::{LineSplitter, OutputSegment};
pub use outbox::SendError;
use process_cache::ProcessTableCache;
pub(crate) use process_table::ProcessTable;
pub(crate) use process_tree::{kill_descendants, kill_strays};
pub use stderr_log::StderrLog;
pub(crate) use task::task_output;

/// Owns the processes of all nodes in a run, and kills them when dropped.
pub struct Supervisor {
    shared: Arc<SharedState>,
    nodes: Vec<NodeHandle>,
    events: mpsc::Sender<NodeEvent>,
    closing: watch::Sender<bool>,
}

/// State that is shared by all incarnations of all nodes.
struct SharedState {
    settings: Settings,
    /// The program and the sandbox of each node.
    sandboxes: Vec<Arc<SandboxFactory>>,
    homes_dir: PathBuf,
    limits: NodeLimits,
    /// A prefix for process markers that is unique among all running supervisors on this host.
    token: String,
    nodes: Vec<NodeFiles>,
    tables: ProcessTableCache,
    /// Held while a process is spawned.
    spawn_lock: tokio::sync::Mutex<()>,
    /// The log of the files that the only process opens, if it is a build.
    open_log: Mutex<Option<OpenLog>>,
}

struct NodeFiles {
    id: String,
    stderr: Mutex<StderrLog>,
}

struct NodeHandle {
    credit: Arc<Semaphore>,
    current: Option<Arc<Incarnation>>,
    /// The task of the current incarnation, which first waits for the previous incarnation's task.
    task: Option<JoinHandle<()>>,
}

impl Supervisor {
    /// Creates a supervisor without starting any process. Each node runs the program with its
    /// index.
    ///
    /// Creates the log `nodes_dir/ID.stderr.log` for each node, and the directory `homes_dir/ID/`
    /// unless the program has its own working directory. Paths in `programs` are relative to the
    /// current directory. Fails if a directory or log cannot be created.
    pub fn new(
        programs: &[Program],
        nodes_dir: &Path,
        homes_dir: &Path,
        node_ids: &[String],
        limits: NodeLimits,
        events: mpsc::Sender<NodeEvent>,
        settings: &Settings,
    ) -> io::Result<Self> {
        // Becoming a subreaper fails under qemu-user. Only daemonized children then escape cleanup,
        // and `doctor` reports that.
        let _refused = os::set_child_subreaper();
        let cwd = std::env::current_dir()?;
        let nodes_dir = cwd.join(nodes_dir);
        let homes_dir = cwd.join(homes_dir);

        debug_assert_eq!(programs.len(), node_ids.len());
        let mut nodes = Vec::new();
        let mut handles = Vec::new();
        for (id, program) in node_ids.iter().zip(programs) {
            if program.dir.is_none() {
                std::fs::create_dir_all(homes_dir.join(id))?;
            }
            nodes.push(NodeFiles::create(&nodes_dir, id, &limits)?);
            handles.push(NodeHandle {
                credit: Arc::new(Semaphore::new(limits.max_unread_bytes)),
                current: None,
                task: None,
            });
        }

        let sandboxes = SandboxFactory::per_node(programs, |program| {
            SandboxFactory::new(&program.to_absolute(&cwd, settings), &nodes_dir, settings)
        });

        Ok(Self {
            nodes: handles,
            events,
            closing: watch::Sender::new(false),
            shared: Arc::new(SharedState {
                settings: settings.clone(),
                sandboxes,
                homes_dir,
                limits,
                token: unique_token(),
                nodes,
                tables: ProcessTableCache::default(),
                spawn_lock: tokio::sync::Mutex::new(()),
                open_log: Mutex::default(),
            }),
        })
    }

    /// Sets the log for a process that has not started yet, and returns the previous log.
    pub(crate) fn replace_open_log(&self, log: Option<OpenLog>) -> Option<OpenLog> {
        std::mem::replace(&mut lock(&self.shared.open_log), log)
    }

    /// Starts a process for `node`. The result is reported by a `Started` or `StartFailed` event.
    ///
    /// If the previous process was killed, the new one starts after it exits. If the previous
    /// process is still live, does nothing and returns false. Must be called from within the tokio
    /// runtime.
    pub fn start(&mut self, node: usize) -> bool {
        let handle = &mut self.nodes[node];
        let number = match &handle.current {
            Some(incarnation) if incarnation.lifecycle().accepts_input() => return false,
            Some(incarnation) => incarnation.number + 1,
            None => 1,
        };
        let incarnation = Arc::new(Incarnation::new(
            number,
            self.shared.limits.stdin_backlog_bytes,
        ));
        let sender = EventSender {
            node,
            incarnation: number,
            events: self.events.clone(),
            closing: self.closing.subscribe(),
            credit: Arc::clone(&handle.credit),
            credit_bytes: self.shared.limits.max_unread_bytes,
        };
        handle.current = Some(Arc::clone(&incarnation));
        let previous = handle.task.take();
        let shared = Arc::clone(&self.shared);
        handle.task = Some(tokio::spawn(incarnation::run(
            incarnation,
            shared,
            sender,
            previous,
        )));
        true
    }

    /// Queues a line (without its newline) for the node's stdin, without blocking. Lines are
    /// accepted as soon as `start` has been called.
    pub fn send(&mut self, node: usize, line: &[u8]) -> Result<(), SendError> {
        match &self.nodes[node].current {
            Some(incarnation) if incarnation.lifecycle().accepts_input() => {
                incarnation.outbox.push(line)
            }
            _ => Err(SendError::NotRunning),
        }
    }

    /// Kills the node's process and all its descendants, or returns false if there is nothing to
    /// kill. An `Exited` event follows, possibly after output that was already written.
    pub fn kill(&mut self, node: usize) -> bool {
        // Outside Linux, reading the process table runs `ps`, which would stall all nodes. There,
        // kill only the process group now, and the other descendants after the process exits.
        let table = if os::IS_LINUX {
            ProcessTable::read()
        } else {
            ProcessTable::default()
        };
        self.nodes[node].kill(&table)
    }

    /// Sends SIGSTOP to the node's process group. Returns false if the node is not running.
    pub fn pause(&mut self, node: usize) -> bool {
        self.transition(node, Transition::Pause)
    }

    /// Sends SIGCONT to the node's process group. Returns false if the node is not paused.
    pub fn resume(&mut self, node: usize) -> bool {
        self.transition(node, Transition::Resume)
    }

    /// Closes the node's stdin once the queued lines have been written.
    pub fn close_stdin(&mut self, node: usize) {
        if let Some(incarnation) = &self.nodes[node].current {
            incarnation.outbox.close();
        }
    }

    /// Returns the state of the node's latest process, or `None` if it was never started.
    #[must_use]
    pub fn process_state(&self, node: usize) -> Option<ProcessState> {
        self.nodes[node]
            .current
            .as_ref()
            .map(|incarnation| incarnation.lifecycle())
    }

    /// Returns the CPU time that the node's current process and its descendants have used.
    pub(crate) fn cpu_time(&self, node: usize) -> Duration {
        match &self.nodes[node].current {
            Some(incarnation) => incarnation.cpu_time(&ProcessTable::read()),
            None => Duration::ZERO,
        }
    }

    /// Returns the last lines of the node's stderr.
    #[must_use]
    pub fn stderr_tail(&self, node: usize) -> Vec<String> {
        lock(&self.shared.nodes[node].stderr).tail()
    }

    /// Calls `read` with a node's stderr log.
    pub(crate) fn with_stderr<T>(&self, node: usize, read: impl FnOnce(&mut StderrLog) -> T) -> T {
        read(&mut lock(&self.shared.nodes[node].stderr))
    }

    /// Starts recording the times of stderr writes, relative to `start`.
    pub fn enable_stderr_timestamps(&self, start: tokio::time::Instant) {
        for node in &self.shared.nodes {
            lock(&node.stderr).start_time = Some(start);
        }
    }

    /// Returns true if the node's stderr log is incomplete.
    #[must_use]
    pub fn is_stderr_truncated(&self, node: usize) -> bool {
        lock(&self.shared.nodes[node].stderr).is_truncated()
    }

    /// Kills all processes and waits for them to exit. After this call, events that do not fit in
    /// the channel are dropped, so the caller can stop receiving.
    pub async fn shutdown(&mut self) {
        self.closing.send_replace(true);
        let table = self.shared.tables.get_fresh().await;
        for node in &self.nodes {
            node.kill(&table);
        }
        for node in &mut self.nodes {
            if let Some(task) = node.task.take() {
                task_output(task.await);
            }
        }
    }

    fn transition(&self, node: usize, step: Transition) -> bool {
        self.nodes[node]
            .current
            .as_ref()
            .is_some_and(|incarnation| incarnation.transition(step))
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        let table = ProcessTable::read();
        for node in &self.nodes {
            node.kill(&table);
        }

        for node in &self.nodes {
            if let Some(incarnation) = &node.current {
                incarnation.kill_and_wait();
            }
            if let Some(task) = &node.task {
                task.abort();
            }
        }

        for node in 0..self.nodes.len() {
            let home = self.shared.home_dir(node);
            if let Some(dir) = &self.shared.program(node).dir
                && *dir != home
            {
                // The program works elsewhere, so `home` holds only temporary files.
                let _ = results::run_dir::remove_tree(&home);
            }
        }
    }
}

impl NodeHandle {
    fn kill(&self, table: &ProcessTable) -> bool {
        self.current
            .as_ref()
            .is_some_and(|incarnation| incarnation.kill(table))
    }
}

impl SharedState {
    fn program(&self, node: usize) -> &Program {
        &self.sandboxes[node].program
    }

    /// Returns the node's private directory.
    fn home_dir(&self, node: usize) -> PathBuf {
        self.homes_dir.join(&self.nodes[node].id)
    }

    /// Returns the value of the environment variable that marks the node's processes.
    fn marker(&self, node: usize) -> String {
        format!("{}/{}", self.token, self.nodes[node].id)
    }
}

impl NodeFiles {
    fn create(nodes_dir: &Path, id: &str, limits: &NodeLimits) -> io::Result<Self> {
        std::fs::create_dir_all(nodes_dir)?;
        let path = nodes_dir.join(format!("{id}.stderr.log"));
        let log = StderrLog::open(&path, limits.max_stderr_bytes, limits.stderr_tail_lines)?;
        Ok(Self {
            id: id.to_owned(),
            stderr: Mutex::new(log),
        })
    }
}

/// Returns a token that is unique on this host, made of the harness's pid and a counter.
fn unique_token() -> String {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    format!(
        "{}.{}",
        std::process::id(),
        COUNT.fetch_add(1, Ordering::Relaxed)
    )
}

/// Locks a mutex and ignores poisoning, so that a panic elsewhere cannot prevent the processes from
/// being killed.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
