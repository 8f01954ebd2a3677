//! Node startup: creates the first process and schedules its first instruction.

use std::ffi::CString;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;

use sandbox::Sandbox;

use super::state::{ResumeAction, ThreadId, WaitReason};
use super::syscalls::filter;
use super::{World, tmp};
use crate::arch::{Registers, tracer_traps};
use crate::command::{Command, Error};
use crate::sys::fd::{into_nonblocking_file, pipe, pipe_capacity};
use crate::sys::launch::{LaunchConfig, LaunchError, LaunchStep, launch};
use crate::sys::trace::Tid;

/// The tracer's ends of a node's pipes.
struct Pipes {
    stdin: OwnedFd,
    stdout: OwnedFd,
    stderr: OwnedFd,
}

impl World {
    /// Spawns the node's first process and leaves it stopped before its first instruction.
    pub(super) fn launch(&mut self, node: usize, command: &Command) -> Result<(), Error> {
        let setup_error = |context: &str, error: &std::io::Error| Error::Setup {
            reason: format!("{context}: {error}"),
        };
        let pipe_error = |error| setup_error("pipe", &error);
        let (in_read, in_write) = pipe().map_err(pipe_error)?;
        let (out_read, out_write) = pipe().map_err(pipe_error)?;
        let (err_read, err_write) = pipe().map_err(pipe_error)?;
        for end in [&in_read, &out_read, &err_read] {
            self.failures.check_pipe_capacity(pipe_capacity(end));
        }
        let directory = CString::new(command.directory.as_os_str().as_bytes())
            .map_err(|error| setup_error("working directory", &error.into()))?;

        tracer_traps::disable();
        let tracee = launch(&LaunchConfig {
            program: &command.program,
            args: &command.args,
            env: &command.env,
            directory: &directory,
            stdin: &in_read,
            stdout: &out_write,
            stderr: &err_write,
            filter: &filter::build_program(self.filter_features()),
            sandbox: command.sandbox.as_ref(),
            check_registers: |tid| Registers::read(tid).map(drop),
        })
        .map_err(|error| start_error(error, command))?;
        tracing::debug!(node, pid = tracee.tid, program = ?command.program, "spawned a node");
        self.machine.on_launch(&tracee, &mut self.diagnostics);

        let sandbox = command.sandbox.as_ref();
        let node_state = &mut self.nodes[node];
        node_state.init = tracee.init;
        node_state.is_confined = sandbox.is_some_and(Sandbox::confines_files);
        node_state.forbids_unix_sockets =
            sandbox.is_some_and(|sandbox| !sandbox.allows_unix_sockets());
        node_state.tmp_entries = sandbox.and_then(Sandbox::tmp_entries).map(Vec::from);
        node_state.shm_parent.clone_from(&command.shm_parent);
        let root = command.root.as_ref().unwrap_or(&command.directory);
        node_state.directory = root.canonicalize().unwrap_or_else(|_| root.clone());

        if let Err(error) = tmp::carry_over(node_state, tracee.tid) {
            let refusal = format!("could not keep all of its files in /tmp: {}", error.kind());
            self.diagnostics.record_refusal(node, refusal);
        }

        let pipes = Pipes {
            stdin: in_write,
            stdout: out_read,
            stderr: err_read,
        };
        self.register_main_process(node, tracee.tid, pipes)
            .map_err(pipe_error)
    }

    fn register_main_process(
        &mut self,
        node: usize,
        tid: Tid,
        pipes: Pipes,
    ) -> std::io::Result<()> {
        self.disks.on_node_start(node);
        let node_state = &mut self.nodes[node];
        node_state.start_count += 1;
        node_state.process_count = 0;
        node_state.compute_ticks = 0;
        node_state.stdin = Some(into_nonblocking_file(pipes.stdin)?);
        node_state.stdout = Some(into_nonblocking_file(pipes.stdout)?);
        node_state.stderr = Some(into_nonblocking_file(pipes.stderr)?);
        node_state.stdin_closing = false;
        node_state.exit_status = None;
        let process = self.add_process(node, tid, None);
        self.nodes[node].main = Some(process);
        if let Some(thread) = self.add_thread(tid, process) {
            self.tasks.start_session(process);
            self.prepare_after_exec(thread);
            self.schedule_start(node, thread);
        }
        Ok(())
    }

    /// Schedules the first instruction of a node.
    fn schedule_start(&mut self, node: usize, thread: ThreadId) {
        if !self.settings.stagger_nodes {
            self.make_ready(thread, ResumeAction::Continue);
            return;
        }
        let at_ns = self
            .nodes
            .stagger_start(node, self.settings.seed, self.now_ns);
        self.park(thread, WaitReason::GlobalClock, Some(at_ns));
    }
}

fn emulation_error(error: &std::io::Error) -> Error {
    Error::Unavailable {
        reason: format!(
            "cannot read the registers of traced programs, which happens under emulators such as \
             Rosetta or QEMU ({error})"
        ),
        hint: "use --time real, or install the splitbrain build for this machine's native \
             architecture. In Docker, omit --platform"
            .to_owned(),
    }
}

fn start_error(launch_error: LaunchError, command: &Command) -> Error {
    let error = std::io::Error::from_raw_os_error(launch_error.errno);
    let reason = match launch_error.step {
        LaunchStep::Exec => {
            return Error::Start {
                errno: launch_error.errno,
                reason: format!("{}: {error}", command.program.to_string_lossy()),
            };
        }
        LaunchStep::Stdio => format!("dup2: {error}"),
        LaunchStep::Chdir => format!("{}: {error}", command.directory.display()),
        LaunchStep::Sandbox => format!("sandbox: {error}"),
        LaunchStep::Fork => format!("fork: {error}"),
        // QEMU does not implement `ptrace`. Rosetta does, but cannot read registers.
        LaunchStep::Trace if launch_error.errno == libc::ENOSYS => return emulation_error(&error),
        LaunchStep::Registers => return emulation_error(&error),
        LaunchStep::Trace | LaunchStep::Filter => {
            return Error::Unavailable {
                reason: format!("ptrace is not permitted ({error})"),
                hint: "use --time real, or allow ptrace. In Docker, add --security-opt \
                     seccomp=unconfined. On the host, set /proc/sys/kernel/yama/ptrace_scope to 0 \
                     or 1"
                    .to_owned(),
            };
        }
    };
    Error::Setup { reason }
}
