//! The supervisor of real node processes: starts, pauses, resumes and kills them, passes lines to
//! and from them, and leaves none behind. It decides nothing and reports `NodeEvent`s.
//!
//! It runs in a current-thread tokio runtime. None of its calls waits for a node: input goes
//! through a bounded queue (`outbox`), and output is bounded by a credit (`event`). `family`
//! describes how processes are found and killed with all their descendants.

mod build;
mod census;
mod child;
mod event;
mod executable;
mod family;
mod hints;
mod incarnation;
mod inspect;
mod last_words;
mod lifecycle;
mod limits;
mod lines;
mod outbox;
mod process_table;
mod program;
mod start_error;
mod stderr_log;
mod streams;
#[cfg(test)]
pub(crate) mod tests;

pub(crate) use build::{MAX_COPY_BYTES, Unfinished, copy_file, copy_tree, run_to_end};
pub use event::{Exit, ExitStatus, LineBatch, NodeEvent, NodeEventKind};
pub use hints::Language;
pub use last_words::{End, LastWords};
pub use lifecycle::{Lifecycle, Step};
pub use limits::Limits;
pub(crate) use lines::{LineSplitter, Piece};
pub use outbox::Undelivered;
pub(crate) use program::find_in_path;
pub use program::{GoCache, Program};
pub use start_error::StartError;
pub(crate) use stderr_log::StderrLog;

use crate::confine::Sandboxes;
use census::ProcessTableCache;
use event::Reporter;
use incarnation::Incarnation;
use nix::unistd::Pid;
use process_table::ProcessTable;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinHandle;

/// The processes of all nodes of one run. Dropping it kills them.
pub struct Supervisor {
    setting: Arc<Setting>,
    nodes: Vec<Node>,
    events: mpsc::Sender<NodeEvent>,
    closing: watch::Sender<bool>,
}

/// Shared by all incarnations of all nodes.
struct Setting {
    program: Program,
    sandboxes: Sandboxes,
    nodes_dir: PathBuf,
    limits: Limits,
    /// Identifies this supervisor among all running ones.
    token: String,
    nodes: Vec<NodeFiles>,
    tables: ProcessTableCache,
    /// Held while a process is spawned.
    spawn_lock: tokio::sync::Mutex<()>,
}

struct NodeFiles {
    id: String,
    stderr: Mutex<StderrLog>,
}

struct Node {
    credit: Arc<Semaphore>,
    current: Option<Arc<Incarnation>>,
    /// The task of the current incarnation; it waits for the previous ones.
    task: Option<JoinHandle<()>>,
}

impl Supervisor {
    /// Creates the directories `nodes_dir/ID/`, unless the program has one, and the logs
    /// `nodes_dir/ID.stderr.log`; starts nothing yet. Paths in `program` are relative to the
    /// current directory.
    pub fn new(
        program: &Program,
        nodes_dir: &Path,
        node_ids: &[String],
        limits: Limits,
        events: mpsc::Sender<NodeEvent>,
    ) -> io::Result<Self> {
        // qemu-user refuses it. Then only children that detach are lost, as `doctor` says.
        let _refused = crate::system::adopt_orphans();
        let here = std::env::current_dir()?;
        let nodes_dir = here.join(nodes_dir);
        let nodes = node_ids
            .iter()
            .map(|id| {
                if program.dir.is_none() {
                    std::fs::create_dir_all(nodes_dir.join(id))?;
                }
                NodeFiles::create(&nodes_dir, id, &limits)
            })
            .collect::<io::Result<Vec<_>>>()?;
        let program = program.anchored(&here);
        let credit = || Arc::new(Semaphore::new(limits.unread_bytes));
        let handles = node_ids.iter().map(|_| Node {
            credit: credit(),
            current: None,
            task: None,
        });
        Ok(Self {
            nodes: handles.collect(),
            events,
            closing: watch::channel(false).0,
            setting: Arc::new(Setting {
                sandboxes: Sandboxes::new(&program, &nodes_dir),
                program,
                nodes_dir,
                limits,
                token: unique_token(),
                nodes,
                tables: ProcessTableCache::default(),
                spawn_lock: tokio::sync::Mutex::new(()),
            }),
        })
    }

    /// Starts a process for `node`; `Started` or `StartFailed` follows as an event. If the previous
    /// process was killed, the new one starts after its exit. False, without effect, if it was not
    /// killed. Must be called inside the runtime.
    pub fn start(&mut self, node: usize) -> bool {
        let handle = &mut self.nodes[node];
        let number = match &handle.current {
            Some(incarnation) if incarnation.lifecycle().takes_input() => return false,
            Some(incarnation) => incarnation.number + 1,
            None => 1,
        };
        let incarnation = Arc::new(Incarnation::new(
            number,
            self.setting.limits.stdin_backlog_bytes,
        ));
        let reporter = Reporter {
            node,
            incarnation: number,
            events: self.events.clone(),
            closing: self.closing.subscribe(),
            credit: Arc::clone(&handle.credit),
            credit_bytes: self.setting.limits.unread_bytes,
        };
        handle.current = Some(Arc::clone(&incarnation));
        let previous = handle.task.take();
        let setting = Arc::clone(&self.setting);
        handle.task = Some(tokio::spawn(incarnation::run(
            incarnation,
            setting,
            reporter,
            previous,
        )));
        true
    }

    /// Queues a line (without its newline) for the node's stdin, from `start` on. Never waits.
    pub fn send(&mut self, node: usize, line: &[u8]) -> Result<(), Undelivered> {
        match &self.nodes[node].current {
            Some(incarnation) if incarnation.lifecycle().takes_input() => {
                incarnation.outbox.push(line)
            }
            _ => Err(Undelivered::NotRunning),
        }
    }

    /// Kills the node with all the processes it started; `Exited` follows. Output written before
    /// may still arrive. False if there is nothing to kill.
    pub fn kill(&mut self, node: usize) -> bool {
        // `ps` would hold up all nodes. The group is killed now, and the rest after its exit.
        let table = crate::system::IS_LINUX.then(ProcessTable::read);
        self.nodes[node].kill(&table.unwrap_or_default())
    }

    /// Stops the node's process group with SIGSTOP. False unless it is running.
    pub fn pause(&mut self, node: usize) -> bool {
        self.step(node, Step::Pause)
    }

    /// Continues the node's process group with SIGCONT. False unless it is paused.
    pub fn resume(&mut self, node: usize) -> bool {
        self.step(node, Step::Resume)
    }

    /// Closes the node's stdin after the queued lines.
    pub fn close_stdin(&mut self, node: usize) {
        if let Some(incarnation) = &self.nodes[node].current {
            incarnation.outbox.end();
        }
    }

    /// State of the node's latest process; `None` before its first start.
    #[must_use]
    pub fn lifecycle(&self, node: usize) -> Option<Lifecycle> {
        self.nodes[node]
            .current
            .as_ref()
            .map(|incarnation| incarnation.lifecycle())
    }

    /// The node's process and all processes it started that still exist.
    #[must_use]
    pub fn processes(&self, node: usize) -> Vec<Pid> {
        let current = self.nodes[node].current.as_ref();
        current.map_or(Vec::new(), |incarnation| {
            incarnation.processes(&ProcessTable::read())
        })
    }

    /// The last lines of the node's stderr.
    #[must_use]
    pub fn stderr_tail(&self, node: usize) -> Vec<String> {
        lock(&self.setting.nodes[node].stderr).tail()
    }

    /// Records when nodes write to stderr, counted from this instant.
    pub fn time_stderr_from(&self, begun: tokio::time::Instant) {
        for node in &self.setting.nodes {
            lock(&node.stderr).begun = Some(begun);
        }
    }

    /// Whether the node's stderr log is incomplete.
    #[must_use]
    pub fn stderr_truncated(&self, node: usize) -> bool {
        lock(&self.setting.nodes[node].stderr).truncated()
    }

    /// Kills all processes and returns when they are gone. From now on events that do not fit into
    /// the channel are dropped, so they need no receiver.
    pub async fn shutdown(&mut self) {
        self.closing.send_replace(true);
        let table = self.setting.tables.take().await;
        for node in &self.nodes {
            node.kill(&table);
        }
        for node in &mut self.nodes {
            if let Some(task) = node.task.take() {
                // A panic there is reported by the runtime, and `KillOnDrop` kills the processes.
                let _ = task.await;
            }
        }
    }

    fn step(&self, node: usize, step: Step) -> bool {
        self.nodes[node]
            .current
            .as_ref()
            .is_some_and(|incarnation| incarnation.step(step))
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
        // A program that works elsewhere has only temporary files there.
        for node in (0..self.nodes.len()).filter(|_| self.setting.program.dir.is_some()) {
            let _ = results::run_dir::remove_tree(&self.setting.home(node));
        }
    }
}

impl Node {
    fn kill(&self, table: &ProcessTable) -> bool {
        self.current
            .as_ref()
            .is_some_and(|incarnation| incarnation.kill(table))
    }
}

impl Setting {
    /// The directory of a node's own files.
    fn home(&self, node: usize) -> PathBuf {
        self.nodes_dir.join(&self.nodes[node].id)
    }

    /// The value of the environment variable that marks the processes of a node.
    fn mark(&self, node: usize) -> String {
        format!("{}/{}", self.token, self.nodes[node].id)
    }
}

impl NodeFiles {
    fn create(nodes_dir: &Path, id: &str, limits: &Limits) -> io::Result<Self> {
        std::fs::create_dir_all(nodes_dir)?;
        let log = nodes_dir.join(format!("{id}.stderr.log"));
        let log = StderrLog::open(&log, limits.stderr_bytes, limits.stderr_tail_lines)?;
        Ok(Self {
            id: id.to_owned(),
            stderr: Mutex::new(log),
        })
    }
}

/// Process id of the harness and a counter within it.
fn unique_token() -> String {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    format!(
        "{}.{}",
        std::process::id(),
        COUNT.fetch_add(1, Ordering::Relaxed)
    )
}

/// Locks even a poisoned mutex: a panic elsewhere must not prevent killing the processes.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
