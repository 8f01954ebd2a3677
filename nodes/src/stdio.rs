//! Runs a node as a process that communicates over stdin and stdout and uses the system clock.

#![expect(
    clippy::disallowed_methods,
    reason = "a node process uses the system clock"
)]

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, Write};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::reference::{BuildNodeError, build};
use crate::runtime::context::Outputs;
use crate::runtime::instance::{Instance, InstanceConfig};
use crate::runtime::storage::{self, SyncPolicy};

/// The name of the node's storage file, relative to its working directory.
pub const STORAGE_FILE: &str = "node-storage.jsonl";
/// The number of buffered stdout bytes above which the outputs are flushed without waiting for the
/// end of the event loop iteration.
const MAX_BUFFERED_BYTES: usize = 64 * 1024;

/// An error that stops a node process before the end of its input.
#[derive(Debug, thiserror::Error)]
pub enum StdioError {
    /// There is no such node or bug.
    #[error(transparent)]
    Build(#[from] BuildNodeError),
    /// An I/O error on the storage file or a standard stream.
    #[error("the node stopped after an I/O error: {0}")]
    Io(#[from] io::Error),
}

/// Runs the reference node `name` on the standard streams until stdin is closed. Its storage file
/// is in the working directory.
///
/// The event loop is single-threaded. `poll_input` must wait until stdin is readable or the given
/// timeout expires, and return whether stdin is readable.
///
/// # Errors
///
/// Fails if there is no such node or bug, or on an I/O error. A broken pipe is not an error.
pub fn run_stdio(
    name: &str,
    bug: Option<&str>,
    poll_input: fn(Duration) -> io::Result<bool>,
) -> Result<(), StdioError> {
    let (storage, file) = storage::open(Path::new(STORAGE_FILE))?;
    let config = InstanceConfig {
        seed: random_seed(),
        wall_offset_ns: 0,
        storage: &storage,
    };
    let instance = build(name, bug, config)?;

    let mut process = Process {
        sync_policy: instance.sync_policy(),
        instance,
        started: Instant::now(),
        buffered: Outputs::default(),
        file,
        is_name_durable: false,
    };
    process.sync_if(SyncPolicy::BeforeSending)?;

    match process.run(&mut io::stdin().lock(), poll_input) {
        // The reader closed stdout, so the run is over.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.map_err(StdioError::Io),
    }
}

struct Process {
    instance: Instance,
    started: Instant,
    buffered: Outputs,
    /// The strictest policy of the records in `buffered`.
    sync_policy: SyncPolicy,
    file: Option<File>,
    /// Whether this process has synced the directory of `file`.
    is_name_durable: bool,
}

impl Process {
    /// The event loop: waits for input or a timer, handles it, and writes the outputs.
    fn run(
        &mut self,
        input: &mut impl BufRead,
        poll_input: fn(Duration) -> io::Result<bool>,
    ) -> io::Result<()> {
        let mut reader = LineReader::default();
        while !reader.is_at_end {
            let should_read = match self.next_timeout() {
                Some(timeout) => poll_input(timeout)?,
                // Nothing is scheduled, so the read may block.
                None => true,
            };
            let lines = if should_read {
                reader.read_lines(input)?
            } else {
                Vec::new()
            };

            let now_ns = self.sync_clocks();
            for line in lines.split(|byte| *byte == b'\n') {
                if !line.is_empty() {
                    let outputs = self.instance.on_line(now_ns, line);
                    self.buffer_outputs(outputs)?;
                }
            }

            if let Some(deadline_ns) = self.instance.next_deadline_ns()
                && deadline_ns <= now_ns
            {
                let outputs = self.instance.on_timer(now_ns);
                self.buffer_outputs(outputs)?;
            }

            self.flush()?;
        }
        Ok(())
    }

    fn buffer_outputs(&mut self, outputs: Outputs) -> io::Result<()> {
        let policy = self.instance.sync_policy();
        let needs_early_sync = !outputs.stored.is_empty() && policy == SyncPolicy::BeforeSending;
        if self.buffered.stored.is_empty() || needs_early_sync {
            self.sync_policy = policy;
        }

        self.buffered.stored.extend(outputs.stored);
        self.buffered.stdout.extend(outputs.stdout);
        self.buffered.stderr.extend(outputs.stderr);
        if self.buffered.stdout.len() > MAX_BUFFERED_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    /// Writes the buffered outputs. Storage goes first, so that acknowledged operations survive a
    /// kill or a power loss.
    fn flush(&mut self) -> io::Result<()> {
        let Outputs {
            stored,
            stdout,
            stderr,
        } = std::mem::take(&mut self.buffered);

        if !stored.is_empty() {
            self.append_to_storage(&stored)?;
            self.sync_if(SyncPolicy::BeforeSending)?;
        }

        if !stdout.is_empty() {
            let mut pipe = io::stdout().lock();
            pipe.write_all(&stdout)?;
            pipe.flush()?;
        }
        if !stderr.is_empty() {
            io::stderr().lock().write_all(&stderr)?;
        }

        if !stored.is_empty() {
            self.sync_if(SyncPolicy::AfterSending)?;
        }
        Ok(())
    }

    /// Appends records to the storage file, creating it if necessary.
    fn append_to_storage(&mut self, records: &[u8]) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => {
                let new_file = storage::open_or_create(Path::new(STORAGE_FILE))?;
                self.file.insert(new_file)
            }
        };
        file.write_all(records)
    }

    /// Syncs the storage file, if it exists and its latest records have this policy.
    fn sync_if(&mut self, policy: SyncPolicy) -> io::Result<()> {
        let Some(file) = &self.file else {
            return Ok(());
        };
        if self.sync_policy != policy {
            return Ok(());
        }

        if self.is_name_durable {
            file.sync_data()
        } else {
            self.is_name_durable = true;
            storage::sync_with_directory(file, Path::new(STORAGE_FILE))
        }
    }

    fn next_timeout(&self) -> Option<Duration> {
        let deadline_ns = self.instance.next_deadline_ns()?;
        let now_ns = self.started.elapsed().as_nanos() as u64;
        Some(Duration::from_nanos(deadline_ns.saturating_sub(now_ns)))
    }

    /// Resynchronizes the node's wall clock with the system clock, and returns the nanoseconds
    /// since the process started.
    fn sync_clocks(&mut self) -> u64 {
        let now_ns = self.started.elapsed().as_nanos() as u64;
        self.instance
            .set_wall_offset_ns(wall_ns() as i64 - now_ns as i64);
        now_ns
    }
}

fn wall_ns() -> u64 {
    match SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(since_epoch) => since_epoch.as_nanos() as u64,
        Err(_) => 0,
    }
}

/// Returns a seed derived from the kernel's random number generator. In virtual time, that
/// generator is determined by the seed of the run.
fn random_seed() -> u64 {
    RandomState::new().hash_one(())
}

/// Assembles complete lines from the chunks in which input arrives.
#[derive(Default)]
struct LineReader {
    /// The start of a line whose newline has not arrived yet.
    partial_line: Vec<u8>,
    is_at_end: bool,
}

impl LineReader {
    /// Performs one read, drains the input's buffer, and returns the complete lines. At the end of
    /// the input, returns the last line even if it has no newline.
    fn read_lines(&mut self, input: &mut impl BufRead) -> io::Result<Vec<u8>> {
        let chunk = match input.fill_buf() {
            Ok(chunk) => chunk,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => return Ok(Vec::new()),
            Err(error) => return Err(error),
        };
        if chunk.is_empty() {
            self.is_at_end = true;
            return Ok(std::mem::take(&mut self.partial_line));
        }

        let mut lines = Vec::new();
        if let Some(last_newline) = chunk.iter().rposition(|byte| *byte == b'\n') {
            let (complete, rest) = chunk.split_at(last_newline + 1);
            lines = std::mem::replace(&mut self.partial_line, rest.to_vec());
            lines.extend_from_slice(complete);
        } else {
            self.partial_line.extend_from_slice(chunk);
        }

        let chunk_len = chunk.len();
        input.consume(chunk_len);
        Ok(lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_lines_returns_only_complete_lines() {
        let mut input = io::BufReader::with_capacity(3, &b"a\nbbbbb\nc\n\nd"[..]);
        let mut reader = LineReader::default();

        for expected in ["a\n", "", "bbbbb\n", "c\n\n", "d"] {
            assert!(!reader.is_at_end);
            let lines = reader
                .read_lines(&mut input)
                .expect("reading from memory cannot fail");
            assert_eq!(String::from_utf8(lines).expect("UTF-8"), expected);
        }
        assert!(reader.is_at_end);
    }
}
