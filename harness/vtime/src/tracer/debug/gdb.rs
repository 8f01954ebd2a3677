//! Reports the stops of one process to gdb, and serves its requests until it resumes the process.

use std::io::{self, BufWriter, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;

use gdbstub::common::{Signal, Tid as GdbTid};
use gdbstub::conn::Connection;
use gdbstub::stub::state_machine::GdbStubStateMachine as Machine;
use gdbstub::stub::{GdbStub, MultiThreadStopReason as Reason};

use super::Debugger;
use super::target::{Inferior, InferiorThread, open_memory};
use crate::arch::{self, BREAKPOINT_CODE, BREAKPOINT_PC_OFFSET};
use crate::command::ExitStatus;
use crate::sys::{fd, trace};
use crate::tracer::signals::siginfo;
use crate::tracer::state::{ProcessId, ThreadId, ThreadState};
use crate::tracer::tasks::Tasks;

/// A connection that writes whole packets.
struct Socket(BufWriter<UnixStream>);

impl Socket {
    /// Sends any buffered output, and waits for one byte from gdb.
    fn read_byte(&mut self) -> io::Result<u8> {
        self.0.flush()?;

        let mut byte = [0];
        self.0.get_mut().read_exact(&mut byte)?;
        Ok(byte[0])
    }

    /// Returns whether gdb has sent something or hung up.
    fn is_readable(&self) -> bool {
        let socket = self.0.get_ref().as_fd();
        fd::poll_all(&[(Some(socket), libc::POLLIN)]) == [true]
    }
}

impl Connection for Socket {
    type Error = io::Error;

    fn write(&mut self, byte: u8) -> io::Result<()> {
        self.0.write_all(&[byte])
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

pub(super) struct Session {
    process: ProcessId,
    inferior: Inferior,
    /// Whether Ctrl-C arrived during another stop, as at a breakpoint with a false condition.
    is_interrupted: bool,
    /// The state of the protocol, or `None` once gdb is gone.
    machine: Option<Machine<'static, Inferior, Socket>>,
}

impl Session {
    /// Reports a stop unless gdb has just connected, and blocks until gdb resumes or leaves.
    fn serve(&mut self, reason: Reason<u64>) -> Option<()> {
        let mut machine = match self.machine.take()? {
            Machine::Running(running) => running.report_stop(&mut self.inferior, reason).ok()?,
            idle => idle,
        };

        while !matches!(machine, Machine::Running(_)) {
            machine = match machine {
                Machine::Idle(mut idle) => {
                    let byte = idle.borrow_conn().read_byte().ok()?;
                    idle.incoming_data(&mut self.inferior, byte).ok()?
                }
                Machine::CtrlCInterrupt(interrupted) => {
                    self.is_interrupted = true;
                    interrupted
                        .interrupt_handled(&mut self.inferior, None::<Reason<u64>>)
                        .ok()?
                }
                _ => return None,
            };
        }
        self.machine = Some(machine);
        Some(())
    }
}

impl Debugger {
    /// Starts a session for the selected process.
    pub(crate) fn attach_gdb(&mut self, tasks: &Tasks, socket: UnixStream) {
        let process = tasks.thread(self.focus).process;
        let mut inferior = Inferior::default();
        let machine = GdbStub::new(Socket(BufWriter::new(socket)))
            .run_state_machine(&mut inferior)
            .ok();
        self.gdb = Some(Session {
            process,
            inferior,
            machine,
            is_interrupted: false,
        });
    }

    /// Reports a stop by Ctrl-C, preferably in the thread that was `halted` for it.
    pub(crate) fn report_interrupt(&mut self, tasks: &Tasks, halted: Option<ThreadId>) {
        let stopped = halted
            .into_iter()
            .chain([self.focus])
            .chain(tasks.threads().keys().copied())
            .find(|&id| self.is_debugged(tasks, id));
        if let Some(id) = stopped {
            self.report_signal(tasks, id, libc::SIGINT);
        }

        if let Some(session) = &mut self.gdb {
            session.is_interrupted = false;
        }
    }

    /// Returns whether gdb needs the process to stop. While the process runs, gdb can only
    /// interrupt it or disappear.
    pub(crate) fn poll_gdb(&mut self) -> bool {
        let Some(session) = &mut self.gdb else {
            return false;
        };
        let Some(Machine::Running(machine)) = &mut session.machine else {
            return false;
        };

        session.is_interrupted || machine.borrow_conn().is_readable()
    }

    fn is_debugged(&self, tasks: &Tasks, id: ThreadId) -> bool {
        let Some(gdb) = &self.gdb else {
            return false;
        };
        let Some(thread) = tasks.threads().get(&id) else {
            return false;
        };
        gdb.machine.is_some()
            && gdb.process == thread.process
            && thread.state != ThreadState::Zombie
    }

    /// Returns whether gdb wants the thread to stop after one instruction.
    pub(crate) fn is_stepping(&self, tasks: &Tasks, id: ThreadId) -> bool {
        let Some(gdb) = &self.gdb else {
            return false;
        };
        gdb.inferior.stepping == Some(tasks.thread(id).tid) && self.is_debugged(tasks, id)
    }

    /// Reports that a thread has stopped with a signal. Returns `false` if it is not debugged.
    pub(super) fn report_signal(&mut self, tasks: &Tasks, id: ThreadId, signal: i32) -> bool {
        self.report_stop(tasks, id, |tid| Reason::SignalWithThread {
            tid,
            signal: to_gdb_signal(signal),
        })
    }

    fn report_stop(
        &mut self,
        tasks: &Tasks,
        id: ThreadId,
        reason: impl Fn(GdbTid) -> Reason<u64>,
    ) -> bool {
        let mut threads = Vec::new();
        for thread in std::iter::once(id).chain(tasks.siblings(id)) {
            if !self.is_debugged(tasks, thread) {
                continue;
            }
            if let Some(virtual_id) = GdbTid::new(tasks.virtual_tid(thread) as usize) {
                let tid = tasks.thread(thread).tid;
                threads.push(InferiorThread { virtual_id, tid });
            }
        }

        let Some(gdb) = &mut self.gdb else {
            return false;
        };
        let Some(stopped) = threads.first().map(|thread| thread.virtual_id) else {
            return false;
        };
        gdb.inferior.threads = threads;
        self.has_quit = gdb.serve(reason(stopped)).is_none();
        true
    }

    /// Handles a `SIGTRAP` of the running thread. Returns `None` if gdb has not caused it.
    pub(crate) fn on_trap(&mut self, tasks: &Tasks, id: ThreadId) -> Option<()> {
        let gdb = self.gdb.as_ref()?;
        let tid = tasks.thread(id).tid;
        let code = siginfo::code(&trace::signal_info(tid)?);

        if code == BREAKPOINT_CODE {
            let mut registers = arch::get_registers(tid)?;
            let address = registers.instruction_pointer() - BREAKPOINT_PC_OFFSET;
            let original = *gdb.inferior.originals.get(&address)?;
            registers.set_instruction_pointer(address);
            arch::set_registers(tid, &registers);

            let is_reported = self.report_stop(tasks, id, Reason::SwBreak);
            if !is_reported {
                // A forked child has inherited the breakpoint, or gdb is gone.
                let memory = open_memory(tid).ok()?;
                memory.write_all_at(&original, address).ok()?;
            }
        } else if self.is_stepping(tasks, id) {
            self.report_signal(tasks, id, libc::SIGTRAP);
        } else if code <= libc::SI_USER {
            return None;
        }
        Some(())
    }

    /// Tells gdb if its process has ended.
    pub(crate) fn report_exit(&mut self, process: ProcessId, exit: ExitStatus) {
        if let Some(gdb) = &mut self.gdb
            && gdb.process == process
        {
            gdb.serve(match exit {
                ExitStatus::Code(code) => Reason::Exited(code as u8),
                ExitStatus::Signal(signal) => Reason::Terminated(to_gdb_signal(signal)),
            });
        }
    }
}

fn to_gdb_signal(signal: i32) -> Signal {
    match signal {
        libc::SIGBUS => Signal::SIGBUS,
        // gdb numbers these signals differently than Linux.
        libc::SIGUSR1 | libc::SIGUSR2 | libc::SIGSTKFLT.. => Signal::UNKNOWN,
        _ => Signal(signal as u8),
    }
}
