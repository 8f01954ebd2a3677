//! Runs the program of a check. A custom model exchanges lines, and a script runs to its end.
//!
//! Such a program belongs to the user rather than to a submission, so it runs outside the sandbox.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use checker::{ChannelError, ModelChannel, ProgramModel};
use nix::fcntl::{FcntlArg, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use results::quote::escape_and_truncate_end;
use workloads::LaunchError;

use crate::prepare::{BuildOptions, prepare_program};
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings, program_argv};

/// The default time that a model may take for one response.
pub(crate) const MODEL_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that a script may take for one run.
pub(super) const SCRIPT_TIMEOUT: Duration = Duration::from_secs(30);
/// The interval at which a script that has closed its output is asked for its exit status.
const EXIT_POLL_INTERVAL: Duration = Duration::from_millis(1);
/// The maximum length of a response.
const MAX_LINE_BYTES: usize = 16 << 20;
/// The amount of stderr that is kept for an error message.
const MAX_STDERR_BYTES: usize = 4096;
/// The number of lines of stderr that an error message quotes.
const MAX_STDERR_LINES: usize = 4;

/// Builds and starts the model at `path`, which may be anything that `--bin` accepts.
///
/// # Errors
///
/// Fails if the model cannot be built or started, or does not respond.
pub(crate) fn start_model(
    path: &Path,
    timeout: Duration,
    settings: &Settings,
) -> Result<ProgramModel, LaunchError> {
    let program = build(path, settings).map_err(start_error)?;
    start_built_model(&program, timeout, settings.trust())
}

/// Like [`start_model`], for the `program` that [`build`] has returned.
pub(super) fn start_built_model(
    program: &Program,
    timeout: Duration,
    trust: Trust,
) -> Result<ProgramModel, LaunchError> {
    let mut process = CheckProcess::spawn(program, timeout).map_err(start_error)?;
    // A stack trace quotes the teacher's code.
    if trust == Trust::Submission {
        process.quoted_line_count = 1;
    }
    ProgramModel::new(Box::new(process)).map_err(|error| LaunchError::Handshake(Arc::new(error)))
}

/// Runs the script `program` with `input` on its stdin, and returns its stdout.
pub(super) fn run_script(
    program: &Program,
    input: Vec<u8>,
    timeout: Duration,
) -> Result<Vec<u8>, LaunchError> {
    let mut process = CheckProcess::spawn(program, timeout).map_err(start_error)?;
    process.input = input.into();

    let problem = match process.run_to_end() {
        Ok(status) if status.success() => return Ok(std::mem::take(&mut process.output)),
        Ok(status) => format!("has failed ({status})"),
        Err(error) => match error.kind() {
            ErrorKind::TimedOut => format!("did not finish within {} s", timeout.as_secs()),
            ErrorKind::FileTooLarge => "printed more than 16 MiB".to_owned(),
            _ => format!("could not be reached: {error}"),
        },
    };
    Err(LaunchError::Failed(problem + &process.describe_stderr()))
}

fn start_error(reason: impl std::fmt::Display) -> LaunchError {
    LaunchError::StartFailed(reason.to_string())
}

/// Returns the program at `path`, with absolute paths, or the reason why there is none.
pub(super) fn build(path: &Path, settings: &Settings) -> Result<Program, String> {
    let given = Program {
        bin: std::path::absolute(path).unwrap_or_else(|_| path.to_owned()),
        ..Program::default()
    };
    // The caller may already be inside a runtime, which cannot be entered twice on one thread.
    let outcome = std::thread::scope(|scope| {
        scope
            .spawn(|| prepare_in_new_runtime(given, settings))
            .join()
    });
    match outcome {
        Ok(result) => result.map_err(|error| error.to_string()),
        Err(panic) => std::panic::resume_unwind(panic),
    }
}

/// Builds and validates `given`, and blocks the thread meanwhile.
fn prepare_in_new_runtime(
    given: Program,
    settings: &Settings,
) -> Result<Program, Box<dyn std::error::Error + Send + Sync>> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()?;
    let program = runtime
        .block_on(prepare_program(
            given,
            "model",
            &BuildOptions::default(),
            settings,
        ))?
        .to_absolute(&std::env::current_dir()?, settings);
    program.validate(settings)?;
    Ok(program)
}

/// A running program. It is killed with its descendants when it is dropped.
struct CheckProcess {
    child: Child,
    /// `None` once a script has all of its input.
    stdin: Option<ChildStdin>,
    stdout: ChildStdout,
    /// `None` after the end of the stream.
    stderr: Option<ChildStderr>,
    /// The output that follows the last complete response.
    output: Vec<u8>,
    /// The requests that have not been written yet.
    input: VecDeque<u8>,
    /// The number of announced requests whose response has not been returned.
    pending: usize,
    stderr_tail: VecDeque<u8>,
    /// The number of lines of stderr that an error message quotes.
    quoted_line_count: usize,
    timeout: Duration,
}

impl CheckProcess {
    fn spawn(program: &Program, timeout: Duration) -> io::Result<Self> {
        let argv = program_argv(program);
        let mut child = Command::new(&argv[0])
            .args(&argv[1..])
            .env("PYTHONUNBUFFERED", "1")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .spawn()?;
        let stdin = child.stdin.take().ok_or(ErrorKind::BrokenPipe)?;
        let stdout = child.stdout.take().ok_or(ErrorKind::BrokenPipe)?;

        let mut process = Self {
            stderr: child.stderr.take(),
            child,
            stdin: None,
            stdout,
            output: Vec::new(),
            input: VecDeque::new(),
            pending: 0,
            stderr_tail: VecDeque::new(),
            quoted_line_count: MAX_STDERR_LINES,
            timeout,
        };
        fcntl(&stdin, FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
        process.stdin = Some(stdin);
        Ok(process)
    }

    /// Writes the input and reads until a line is complete. Returns the position of its newline.
    ///
    /// # Errors
    ///
    /// Fails with `TimedOut`, `UnexpectedEof`, or `FileTooLarge` for a line that is too long.
    #[expect(
        clippy::disallowed_methods,
        reason = "a hung model is detected in real time"
    )]
    fn exchange(&mut self) -> io::Result<usize> {
        let deadline = Instant::now() + self.timeout;
        let mut searched_bytes = 0;
        loop {
            self.write_available();

            if let Some(offset) = memchr::memchr(b'\n', &self.output[searched_bytes..]) {
                return Ok(searched_bytes + offset);
            }
            searched_bytes = self.output.len();
            if searched_bytes > MAX_LINE_BYTES {
                return Err(ErrorKind::FileTooLarge.into());
            }

            let remaining_time = deadline
                .checked_duration_since(Instant::now())
                .ok_or(ErrorKind::TimedOut)?;
            self.read_available(remaining_time)?;
        }
    }

    /// Writes the input, reads all of the output, and waits for the exit.
    ///
    /// # Errors
    ///
    /// Fails with `TimedOut`, or `FileTooLarge` for an output that is too long.
    #[expect(
        clippy::disallowed_methods,
        reason = "a hung script is detected in real time"
    )]
    fn run_to_end(&mut self) -> io::Result<ExitStatus> {
        let deadline = Instant::now() + self.timeout;
        let remaining_time = || {
            let time = deadline.checked_duration_since(Instant::now());
            time.ok_or(ErrorKind::TimedOut)
        };

        loop {
            self.write_available();
            if self.input.is_empty() {
                self.stdin = None;
            }
            match self.read_available(remaining_time()?) {
                Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
                result => result?,
            }
            if self.output.len() > MAX_LINE_BYTES {
                return Err(ErrorKind::FileTooLarge.into());
            }
        }

        loop {
            if let Some(status) = self.child.try_wait()? {
                return Ok(status);
            }
            std::thread::sleep(remaining_time()?.min(EXIT_POLL_INTERVAL));
        }
    }

    /// Writes as much of the input as the pipe accepts without blocking.
    fn write_available(&mut self) {
        let Some(stdin) = self.stdin.as_mut().filter(|_| !self.input.is_empty()) else {
            return;
        };

        match stdin.write(self.input.as_slices().0) {
            Ok(count) => {
                self.input.drain(..count);
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            // The program has exited. Its output shows why.
            Err(_) => self.input.clear(),
        }
    }

    /// Waits until the program has output or accepts more of the input. Reads the output.
    fn read_available(&mut self, timeout: Duration) -> io::Result<()> {
        let mut fds = Vec::with_capacity(3);
        fds.push(PollFd::new(self.stdout.as_fd(), PollFlags::POLLIN));
        if let Some(stderr) = &self.stderr {
            fds.push(PollFd::new(stderr.as_fd(), PollFlags::POLLIN));
        }
        if let Some(stdin) = self.stdin.as_ref().filter(|_| !self.input.is_empty()) {
            fds.push(PollFd::new(stdin.as_fd(), PollFlags::POLLOUT));
        }

        let timeout = PollTimeout::try_from(timeout).unwrap_or(PollTimeout::MAX);
        match poll(&mut fds, timeout) {
            Ok(_) | Err(nix::errno::Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
        let has_stdout = fds[0].any() == Some(true);
        let has_stderr = self.stderr.is_some() && fds[1].any() == Some(true);

        // Read stderr first, so that it is complete when stdout ends.
        let mut block = [0; 4096];
        if has_stderr && let Some(stderr) = &mut self.stderr {
            let count = stderr.read(&mut block)?;
            self.stderr_tail.extend(&block[..count]);
            let excess_bytes = self.stderr_tail.len().saturating_sub(MAX_STDERR_BYTES);
            self.stderr_tail.drain(..excess_bytes);

            if count == 0 {
                self.stderr = None;
            } else if count == block.len() {
                return Ok(());
            }
        }

        if has_stdout {
            let count = self.stdout.read(&mut block)?;
            self.output.extend(&block[..count]);
            if count == 0 {
                return Err(ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(())
    }

    /// Returns the last lines of stderr as a clause, or an empty string.
    fn describe_stderr(&mut self) -> String {
        let text = String::from_utf8_lossy(self.stderr_tail.make_contiguous());
        let is_text = |line: &&str| line.contains(char::is_alphanumeric);
        let lines: Vec<&str> = text.lines().map(str::trim).filter(is_text).collect();
        match &lines[lines.len().saturating_sub(self.quoted_line_count)..] {
            [] => String::new(),
            last => format!(". Its stderr ends with `{}`", last.join(" | ")),
        }
    }
}

impl ModelChannel for CheckProcess {
    fn announce(&mut self, line: &str) {
        self.input.extend(line.bytes().chain(*b"\n"));
        self.pending += 1;
    }

    fn request(&mut self, line: &str) -> Result<String, ChannelError> {
        if self.pending == 0 {
            self.announce(line);
        }

        self.pending -= 1;
        let problem = match self.exchange() {
            Ok(end) if self.pending == 0 && end + 1 < self.output.len() => {
                let first =
                    escape_and_truncate_end(&String::from_utf8_lossy(&self.output[..end]), 80);
                format!(
                    "printed more than one line for one request, starting with `{first}`. Print \
                     logs to stderr"
                )
            }
            Ok(end) => {
                return Ok(String::from_utf8_lossy(self.output.drain(..=end).as_slice()).into());
            }
            Err(error) => match error.kind() {
                ErrorKind::TimedOut => format!(
                    "did not respond within {} s. It must print one line for each request, and \
                     flush its output",
                    self.timeout.as_secs()
                ),
                ErrorKind::UnexpectedEof => "exited".to_owned(),
                ErrorKind::FileTooLarge => "printed a line longer than 16 MiB".to_owned(),
                _ => format!("could not be reached: {error}"),
            },
        };
        let message = problem + &self.describe_stderr();
        Err(message.into())
    }
}

impl Drop for CheckProcess {
    fn drop(&mut self) {
        // Errors mean that the processes are gone already.
        let _ = killpg(
            Pid::from_raw(self.child.id().cast_signed()),
            Signal::SIGKILL,
        );
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_shell(script: &str, timeout: Duration) -> Result<Vec<u8>, String> {
        let program = Program::new("sh", &["-c".to_owned(), script.to_owned()]);
        run_script(&program, vec![b'x'; 1 << 20], timeout).map_err(|error| error.to_string())
    }

    #[test]
    fn script_may_print_while_it_reads() {
        let output = run_shell("cat", SCRIPT_TIMEOUT).expect("it ends");
        assert_eq!(output.len(), 1 << 20);
    }

    #[test]
    fn script_must_end_normally() {
        let error = run_shell("echo {}; echo oops >&2; exit 3", SCRIPT_TIMEOUT).unwrap_err();
        assert_eq!(
            error,
            "has failed (exit status: 3). Its stderr ends with `oops`."
        );

        for script in ["sleep 600", "exec >&-; sleep 600"] {
            let error = run_shell(script, Duration::from_millis(20)).unwrap_err();
            assert!(error.starts_with("did not finish within"), "{error}");
        }
    }
}
