//! Starts the wrapped program, and relays lines between it and the harness in one `poll(2)` loop.

#![expect(clippy::disallowed_methods, reason = "variants delay messages")]

use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use workloads::Variant;

use super::WrapperConfig;
use super::node::{Behavior, Node};

/// Size of one read. It exceeds the buffer of `Stdin`, so no input stays hidden from `poll`.
const READ_BYTES: usize = 64 * 1024;

/// Runs a program as a variant, and returns its exit code (128 + N after signal N).
///
/// If the variant does not change messages, this function replaces the current process with the
/// program and returns only on error.
///
/// # Errors
///
/// Fails if the program cannot be started, or on an I/O error on a pipe.
pub fn run(config: &WrapperConfig, bin: &Path, args: &[String]) -> io::Result<i32> {
    let mut command = Command::new(bin);
    command.args(args);
    let Some(mut behavior) = config.build_behavior() else {
        match config.variant {
            Variant::ForgetOnRestart => use_empty_directory(&mut command)?,
            _ => thread::sleep(Duration::from_millis(config.delay_ms)),
        }
        return Err(command.exec());
    };

    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let stdin = child.stdin.take().expect("stdin is piped");
    let stdout = child.stdout.take().expect("stdout is piped");
    // A blocking write would deadlock with a program that is blocked on its own output.
    fcntl(&stdin, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;

    match relay(behavior.as_mut(), &config.players, stdin, stdout) {
        // The harness has closed stdout, so the run is over.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(0),
        result => result?,
    }

    let status = child.wait()?;
    Ok(status.code().unwrap_or(128 + status.signal().unwrap_or(0)))
}

/// Makes a new, empty subdirectory the program's working directory, `HOME` and `TMPDIR`, so that it
/// cannot find the files of earlier starts. Nothing is deleted.
fn use_empty_directory(command: &mut Command) -> io::Result<()> {
    let here = env::current_dir()?;
    let dir = here.join(format!("start-{}", here.read_dir()?.count()));
    fs::create_dir(&dir)?;
    command
        .env("HOME", &dir)
        .env("TMPDIR", &dir)
        .current_dir(dir);
    Ok(())
}

/// Relays messages until the program closes its output, then flushes any delayed messages.
fn relay(
    behavior: &mut dyn Behavior,
    simulated_nodes: &[String],
    program_input: impl Write + AsFd,
    program_output: impl Read + AsFd,
) -> io::Result<()> {
    let started_at = Instant::now();
    let mut node = Node {
        simulated_nodes: simulated_nodes.to_vec(),
        ..Node::default()
    };
    let mut network = LineReader::new(io::stdin());
    let mut program = LineReader::new(program_output);
    let mut program_input = Some(program_input);

    while program.is_open {
        let blocked_input = match &program_input {
            Some(pipe) if !node.to_program.is_empty() => Some(pipe.as_fd()),
            _ => None,
        };
        let timeout_ms = behavior
            .deadline_ms()
            .map(|deadline_ms| deadline_ms.saturating_sub(node.now_ms));
        let readable = poll_pipes(network.fd(), program.fd(), blocked_input, timeout_ms)?;
        node.now_ms = started_at.elapsed().as_millis() as u64;

        if readable.network {
            network.read(|line| node.on_input(behavior, line))?;
        }
        if readable.program {
            program.read(|line| node.on_output(behavior, line))?;
        }
        if let Some(deadline_ms) = behavior.deadline_ms()
            && deadline_ms <= node.now_ms
        {
            behavior.on_timer(&mut node);
        }

        write_to_network(&mut node)?;
        if let Some(pipe) = &mut program_input
            && !node.to_program.is_empty()
        {
            match pipe.write(&node.to_program) {
                Ok(count) => {
                    node.to_program.drain(..count);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                // The program has closed its input. Its exit code is the result.
                Err(_) => program_input = None,
            }
        }
        if !network.is_open && node.to_program.is_empty() {
            program_input = None;
        }
    }

    // Advance the clock past every deadline to flush the delayed messages.
    node.now_ms = u64::MAX / 2;
    behavior.on_timer(&mut node);
    write_to_network(&mut node)
}

fn write_to_network(node: &mut Node) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(&std::mem::take(&mut node.to_network))?;
    stdout.flush()
}

/// The pipes that can be read without blocking.
#[derive(Default)]
struct ReadablePipes {
    network: bool,
    program: bool,
}

/// Waits until `network` or `program_output` is readable, `program_input` is writable, or the
/// timeout expires.
fn poll_pipes(
    network: Option<BorrowedFd<'_>>,
    program_output: Option<BorrowedFd<'_>>,
    program_input: Option<BorrowedFd<'_>>,
    timeout_ms: Option<u64>,
) -> io::Result<ReadablePipes> {
    let mut fds = Vec::new();
    let mut network_index = None;
    let mut program_index = None;
    if let Some(fd) = network {
        network_index = Some(fds.len());
        fds.push(PollFd::new(fd, PollFlags::POLLIN));
    }
    if let Some(fd) = program_output {
        program_index = Some(fds.len());
        fds.push(PollFd::new(fd, PollFlags::POLLIN));
    }
    if let Some(fd) = program_input {
        fds.push(PollFd::new(fd, PollFlags::POLLOUT));
    }

    let timeout = match timeout_ms {
        Some(timeout_ms) => PollTimeout::try_from(timeout_ms).unwrap_or(PollTimeout::MAX),
        None => PollTimeout::NONE,
    };
    match poll(&mut fds, timeout) {
        Ok(_) => {}
        Err(Errno::EINTR) => return Ok(ReadablePipes::default()),
        Err(error) => return Err(error.into()),
    }

    let is_ready = |index: usize| fds[index].any().unwrap_or(true);
    Ok(ReadablePipes {
        network: network_index.is_some_and(is_ready),
        program: program_index.is_some_and(is_ready),
    })
}

/// A pipe that is read line by line.
struct LineReader<R> {
    pipe: R,
    buffer: Vec<u8>,
    /// The incomplete last line of the data read so far.
    partial: Vec<u8>,
    is_open: bool,
}

impl<R: Read + AsFd> LineReader<R> {
    fn new(pipe: R) -> Self {
        Self {
            pipe,
            buffer: vec![0; READ_BYTES],
            partial: Vec::new(),
            is_open: true,
        }
    }

    fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.is_open.then(|| self.pipe.as_fd())
    }

    /// Reads once, and passes each complete line to `on_line`. At end of file, an unterminated last
    /// line is passed too.
    fn read(&mut self, mut on_line: impl FnMut(&[u8])) -> io::Result<()> {
        let count = self.pipe.read(&mut self.buffer)?;
        self.is_open = count > 0;

        for piece in self.buffer[..count].split_inclusive(|byte| *byte == b'\n') {
            self.partial.extend_from_slice(piece);
            if let Some(line) = self.partial.strip_suffix(b"\n") {
                on_line(line);
                self.partial.clear();
            }
        }
        if !self.is_open && !self.partial.is_empty() {
            on_line(&self.partial);
        }
        Ok(())
    }
}
