//! Runs an installed tool that answers a question, such as `go env` or `git rev-parse`.

use std::ffi::OsStr;
use std::io::{self, Read};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::{Deadline, configure_pre_exec};

const TIMEOUT: Duration = Duration::from_secs(30);
const MAX_OUTPUT_BYTES: usize = 4 << 20;

/// Returns a command without input or output, which ends with this process.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    configure_pre_exec(&mut command);
    command
}

/// Runs a [`command`], and returns its stdout without the final line breaks.
///
/// # Errors
///
/// Fails unless the tool exits with code 0, within the limits on its time and its output.
pub(crate) fn read_output(command: Command) -> io::Result<String> {
    let program = command.get_program().to_owned();
    run(command, TIMEOUT).inspect_err(|error| tracing::debug!(?program, %error, "a tool failed"))
}

/// Returns the first line in which `program` describes its version.
///
/// # Errors
///
/// Fails like [`read_output`].
pub(crate) fn read_version(program: &Path) -> io::Result<String> {
    let argument = if program.ends_with("go") {
        "version"
    } else {
        "--version"
    };
    // The current directory may be a submission, whose files could select another toolchain.
    let mut query = command(program);
    query.arg(argument).current_dir("/");
    query.env("GOTOOLCHAIN", "local");

    let text = read_output(query)?;
    let line = text.lines().find(|line| line.contains(char::is_numeric));
    Ok(line.unwrap_or_default().to_owned())
}

fn run(mut command: Command, timeout: Duration) -> io::Result<String> {
    // Unlike a pipe, a socket has a timeout.
    let (reader, writer) = UnixStream::pair()?;
    let mut child = command.stdout(OwnedFd::from(writer)).spawn()?;
    drop(command);

    let deadline = Deadline::after(timeout);
    let output = read_until(reader, deadline);
    // A tool closes its output just before it exits, unless it hangs.
    while output.is_ok() && child.try_wait()?.is_none() && !deadline.has_passed() {
        #[expect(clippy::disallowed_methods, reason = "`wait` has no timeout")]
        std::thread::sleep(Duration::from_micros(200));
    }
    if child.try_wait()?.is_none() {
        // This fails if the tool has exited in the meantime.
        let _ = killpg(Pid::from_raw(child.id().cast_signed()), Signal::SIGKILL);
    }

    let status = child.wait()?;
    let output = output?;
    if !status.success() {
        return Err(io::Error::other(status.to_string()));
    }
    let text = String::from_utf8_lossy(&output);
    Ok(text.trim_end_matches('\n').to_owned())
}

fn read_until(mut reader: UnixStream, deadline: Deadline) -> io::Result<Vec<u8>> {
    let mut output = Vec::new();
    let mut buffer = [0; 4096];
    while output.len() <= MAX_OUTPUT_BYTES {
        reader.set_read_timeout(Some(deadline.remaining()))?;
        match reader.read(&mut buffer) {
            Ok(0) => return Ok(output),
            Ok(length) => output.extend_from_slice(&buffer[..length]),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Err(io::ErrorKind::FileTooLarge.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run_script(script: &str, timeout: Duration) -> Option<String> {
        let mut shell = command("sh");
        shell.args(["-c", script]);
        run(shell, timeout).ok()
    }

    #[test]
    fn only_a_tool_that_succeeds_has_an_answer() {
        assert_eq!(run_script("echo a; echo b", TIMEOUT).unwrap(), "a\nb");
        assert_eq!(run_script("echo a; exit 1", TIMEOUT), None);
        assert_eq!(run_script("yes", TIMEOUT), None);

        for hang in ["echo a; sleep 999", "echo a; exec sleep 999 >&-"] {
            assert_eq!(run_script(hang, Duration::from_millis(50)), None);
        }
    }
}
