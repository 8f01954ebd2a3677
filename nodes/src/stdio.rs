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
    poll_input: impl Fn(Duration) -> io::Result<bool>,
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
        Err(e) if e.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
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
        poll_input: impl Fn(Duration) -> io::Result<bool>,
    ) -> io::Result<()> {
        let (mut partial, mut is_open) = (Vec::new(), true);
        while is_open {
            let mut lines = Vec::new();
            if self.next_timeout().map_or(Ok(true), &poll_input)? {
                (lines, is_open) = read_lines(input, &mut partial)?;
            }
            let now_ns = self.sync_clocks();
            for line in lines.split(|b| *b == b'\n').filter(|l| !l.is_empty()) {
                let outputs = self.instance.on_line(now_ns, line);
                self.buffer_outputs(outputs)?;
            }
            if self
                .instance
                .next_deadline_ns()
                .is_some_and(|d| d <= now_ns)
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
        if self.buffered.stored.is_empty()
            || (!outputs.stored.is_empty() && policy == SyncPolicy::BeforeSending)
        {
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
            let file = match &mut self.file {
                Some(file) => file,
                None => self
                    .file
                    .insert(storage::open_or_create(Path::new(STORAGE_FILE))?),
            };
            file.write_all(&stored)?;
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

    /// Syncs the storage file, if it exists and its latest records have this policy.
    fn sync_if(&mut self, policy: SyncPolicy) -> io::Result<()> {
        match &self.file {
            Some(file) if self.sync_policy == policy => {
                match std::mem::replace(&mut self.is_name_durable, true) {
                    true => file.sync_data(),
                    false => storage::sync_with_directory(file, Path::new(STORAGE_FILE)),
                }
            }
            _ => Ok(()),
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
    let wall = SystemTime::now().duration_since(UNIX_EPOCH);
    wall.map_or(0, |d| d.as_nanos() as u64)
}

/// Returns a seed derived from the kernel's random number generator. In virtual time, that
/// generator is determined by the seed of the run.
fn random_seed() -> u64 {
    RandomState::new().hash_one(())
}

/// Performs one read and drains the input's buffer. Returns the complete lines and whether the
/// input is still open. `partial` carries an incomplete line over to the next call, and is returned
/// as the last line at the end of input.
fn read_lines(input: &mut impl BufRead, partial: &mut Vec<u8>) -> io::Result<(Vec<u8>, bool)> {
    let chunk = match input.fill_buf() {
        Err(e) if e.kind() == io::ErrorKind::Interrupted => return Ok((Vec::new(), true)),
        Ok([]) => return Ok((std::mem::take(partial), false)),
        chunk => chunk?,
    };
    let (count, mut lines) = (chunk.len(), Vec::new());
    match chunk.iter().rposition(|b| *b == b'\n') {
        Some(at) => {
            lines = std::mem::replace(partial, chunk[at + 1..].to_vec());
            lines.extend_from_slice(&chunk[..=at]);
        }
        None => partial.extend_from_slice(chunk),
    }
    input.consume(count);
    Ok((lines, true))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_lines_returns_only_complete_lines() {
        let mut input = io::BufReader::with_capacity(3, &b"a\nbbbbb\nc\n\nd"[..]);
        let mut rest = Vec::new();
        let chunks = [(); 5].map(|()| {
            let (lines, is_open) =
                read_lines(&mut input, &mut rest).expect("reading from memory cannot fail");
            (String::from_utf8(lines).expect("UTF-8"), is_open)
        });
        let texts = chunks.each_ref().map(|(text, _)| text.as_str());
        assert_eq!(texts, ["a\n", "", "bbbbb\n", "c\n\n", "d"]);
        assert_eq!(chunks.map(|chunk| chunk.1), [true, true, true, true, false]);
    }
}
