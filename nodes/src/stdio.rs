//! A node as a process, on stdin and stdout, by the real clock.

#![expect(clippy::disallowed_methods, reason = "a process has a clock")]

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, BufRead, Write};
use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use crate::storage;
use crate::{Instance, Outputs, Setup, UnknownNode, build};

/// The storage of the node, in the working directory.
const STORAGE: &str = "node-storage.jsonl";
/// Limit of the output buffer.
const OUTPUT_BYTES: usize = 64 * 1024;

/// Why a node process ended before its stdin did.
#[derive(Debug, thiserror::Error)]
pub enum StdioError {
    /// There is no such node or bug.
    #[error(transparent)]
    Unknown(#[from] UnknownNode),
    /// Storage, stdin or stdout failed.
    #[error("the node stopped after an I/O error: {0}")]
    Io(#[from] io::Error),
}

/// Runs a node on stdin, stdout and stderr until stdin ends, with its storage in the working
/// directory. It has one thread: `await_input` waits until stdin can be read, at most for the time
/// given, and returns whether it can.
///
/// # Errors
/// When there is no such node, or its storage or pipes fail.
pub fn run_stdio(
    name: &str,
    bug: Option<&str>,
    await_input: impl Fn(Duration) -> io::Result<bool>,
) -> Result<(), StdioError> {
    let (storage, file) = storage::open(Path::new(STORAGE))?;
    let setup = Setup {
        seed: entropy(),
        wall_offset_ns: 0,
        storage: &storage,
    };
    let mut process = Process {
        instance: build(name, bug, setup)?,
        started: Instant::now(),
        buffered: Outputs::default(),
        file,
    };
    match process.run(&mut io::stdin().lock(), await_input) {
        // The reader of stdout is gone: the run is over.
        Err(e) if e.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => Ok(result?),
    }
}

struct Process {
    instance: Instance,
    started: Instant,
    buffered: Outputs,
    file: Option<File>,
}

impl Process {
    /// The event loop: waits for input or a timer, handles it, and writes the outputs.
    fn run(
        &mut self,
        input: &mut impl BufRead,
        await_input: impl Fn(Duration) -> io::Result<bool>,
    ) -> io::Result<()> {
        let (mut rest, mut is_open) = (Vec::new(), true);
        while is_open {
            let mut lines = Vec::new();
            if self.wait().map_or(Ok(true), &await_input)? {
                (lines, is_open) = read_lines(input, &mut rest)?;
            }
            let now_ns = self.now_ns();
            for line in lines.split(|b| *b == b'\n').filter(|l| !l.is_empty()) {
                let outputs = self.instance.on_line(now_ns, line);
                self.collect(outputs)?;
            }
            if self
                .instance
                .next_deadline_ns()
                .is_some_and(|d| d <= now_ns)
            {
                let outputs = self.instance.on_timer(now_ns);
                self.collect(outputs)?;
            }
            self.write()?;
        }
        Ok(())
    }

    fn collect(&mut self, outputs: Outputs) -> io::Result<()> {
        self.buffered.stored.extend(outputs.stored);
        self.buffered.stdout.extend(outputs.stdout);
        self.buffered.stderr.extend(outputs.stderr);
        if self.buffered.stdout.len() > OUTPUT_BYTES {
            self.write()?;
        }
        Ok(())
    }

    /// Writes the buffered outputs: storage first, so that acknowledged operations survive a kill.
    fn write(&mut self) -> io::Result<()> {
        let Outputs {
            stored,
            stdout,
            stderr,
        } = &mut self.buffered;
        if !stored.is_empty() {
            let file = match &mut self.file {
                Some(file) => file,
                None => self.file.insert(storage::create(Path::new(STORAGE))?),
            };
            file.write_all(stored)?;
        }
        if !stdout.is_empty() {
            let mut pipe = io::stdout().lock();
            pipe.write_all(stdout)?;
            pipe.flush()?;
        }
        if !stderr.is_empty() {
            io::stderr().lock().write_all(stderr)?;
        }
        for buffer in [stored, stdout, stderr] {
            buffer.clear();
        }
        Ok(())
    }

    fn wait(&self) -> Option<Duration> {
        let deadline_ns = self.instance.next_deadline_ns()?;
        let now_ns = self.started.elapsed().as_nanos() as u64;
        Some(Duration::from_nanos(deadline_ns.saturating_sub(now_ns)))
    }

    /// The time since the start. Also sets the node's wall clock.
    fn now_ns(&mut self) -> u64 {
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

/// A seed from the kernel's random numbers, which in virtual time follow from the seed of the run.
fn entropy() -> u64 {
    RandomState::new().hash_one(())
}

/// Reads once, and empties the input's buffer. Returns the lines that are complete, and whether
/// more may come; `rest` keeps the beginning of the next. The last line may lack its newline.
fn read_lines(input: &mut impl BufRead, rest: &mut Vec<u8>) -> io::Result<(Vec<u8>, bool)> {
    let chunk = match input.fill_buf() {
        Err(e) if e.kind() == io::ErrorKind::Interrupted => return Ok((Vec::new(), true)),
        Ok([]) => return Ok((std::mem::take(rest), false)),
        chunk => chunk?,
    };
    let (count, mut lines) = (chunk.len(), Vec::new());
    match chunk.iter().rposition(|b| *b == b'\n') {
        Some(at) => {
            lines = std::mem::replace(rest, chunk[at + 1..].to_vec());
            lines.extend_from_slice(&chunk[..=at]);
        }
        None => rest.extend_from_slice(chunk),
    }
    input.consume(count);
    Ok((lines, true))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_end_with_whole_lines() {
        let mut input = io::BufReader::with_capacity(3, &b"a\nbbbbb\nc\n\nd"[..]);
        let mut rest = Vec::new();
        let chunks = [(); 5].map(|()| {
            let (lines, is_open) = read_lines(&mut input, &mut rest).expect("from memory");
            (String::from_utf8(lines).expect("UTF-8"), is_open)
        });
        let texts = chunks.each_ref().map(|(text, _)| text.as_str());
        assert_eq!(texts, ["a\n", "", "bbbbb\n", "c\n\n", "d"]);
        assert_eq!(chunks.map(|chunk| chunk.1), [true, true, true, true, false]);
    }
}
