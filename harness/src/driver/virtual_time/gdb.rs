//! Starts gdb. It parses the files and the memory of a program, so it is trusted no more than that
//! program: it runs in a sandbox, loads no scripts, and never gets the user's terminal.

use std::io::{self, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::thread::{self, JoinHandle};

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use vtime::Debuggee;

use super::backend::VirtualBackend;
use crate::os;
use crate::os::terminal::Stream;
use crate::os::tool;
use crate::program::find_in_path;

/// The self.settings that apply before gdb opens the executable.
const SETTINGS: [&str; 8] = [
    "auto-load off",
    "sysroot /",
    "displaced-stepping off",
    "can-use-hw-watchpoints 0",
    "may-call-functions off",
    "print thread-events off",
    "confirm off",
    "print symbol-loading off",
];

impl VirtualBackend<'_> {
    /// Returns a command that runs gdb in its own session, and the stub's end of its connection.
    /// No other process can connect to the unnamed socket. `prefix` is shell code that runs first.
    pub(super) fn gdb_command(
        &self,
        node: usize,
        debuggee: &Debuggee,
        prefix: &str,
    ) -> io::Result<(Command, UnixStream)> {
        let gdb = find_in_path("gdb".as_ref(), Path::new("/"), self.settings)
            .ok_or_else(|| io::Error::other("gdb is not installed"))?;
        let (ours, theirs) = UnixStream::pair()?;

        let mut command = tool::command("/bin/sh");
        let script = format!(r#"{prefix} SHELL=/bin/sh exec "$0" "$@" 3<&2 2>&1"#);
        command.args(["-c", &script]).arg(gdb);
        command.args(["-q", "-nx"]).arg(&debuggee.executable);
        for setting in SETTINGS {
            command.args(["-iex", &format!("set {setting}")]);
        }
        command.args(["-ex", "target remote | cat <&3 & cat >&3; kill $! 2>&-"]);

        self.confine_tool(node, &mut command)?;
        command.stderr(OwnedFd::from(theirs));
        Ok((command, ours))
    }

    /// Gives a tool that reads the executable of `node` its sandbox.
    pub(super) fn confine_tool(&self, node: usize, command: &mut Command) -> io::Result<()> {
        // Without `DEBUGINFOD_URLS`, gdb downloads nothing. It warns if there is no `HOME`.
        command
            .env_clear()
            .env("HOME", "/nonexistent")
            .env("LANG", "C.UTF-8")
            .env("PATH", "/usr/bin:/bin");

        let dir = self.work_dir(node);
        if let Some(sandbox) = self.sandboxes[node].for_debugger().create(dir)? {
            sandbox.wrap_command(command);
        }
        Ok(())
    }
}

/// A gdb that the user talks to through pipes. Its output is escaped like any other.
pub(crate) struct InteractiveGdb {
    process: Child,
    output_relay: JoinHandle<io::Result<u64>>,
}

impl InteractiveGdb {
    /// Starts the result of [`VirtualBackend::gdb_command`], and forwards input and Ctrl-C to it.
    pub(super) fn spawn(mut command: Command) -> io::Result<Self> {
        let mut process = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        os::forward_interrupts(process_group(&process));

        let input = process.stdin.take().expect("stdin is piped");
        let mut output = process.stdout.take().expect("stdout is piped");
        thread::spawn(move || relay_input(input));
        let output_relay = thread::spawn(move || io::copy(&mut output, &mut Stream::Stdout));
        Ok(Self {
            process,
            output_relay,
        })
    }

    /// Waits until gdb has exited and all of its output is printed.
    pub(crate) fn wait(mut self) -> io::Result<()> {
        self.process.wait()?;
        os::restore_termination_signals();

        // A remaining child would keep the pipe open.
        kill_group(&self.process);
        let _ = self.output_relay.join();
        Ok(())
    }
}

fn relay_input(mut gdb: ChildStdin) -> io::Result<()> {
    for line in io::stdin().lines() {
        writeln!(gdb, "{}", line?)?;
    }
    Ok(())
}

/// Kills gdb and its children, unless they have exited.
pub(super) fn kill_group(gdb: &Child) {
    let _ = killpg(process_group(gdb), Signal::SIGKILL);
}

fn process_group(leader: &Child) -> Pid {
    Pid::from_raw(leader.id().cast_signed())
}
