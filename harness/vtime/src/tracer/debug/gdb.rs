//! Reports the stops of one process to gdb, and serves its requests until it resumes the process.

use std::io::{self, BufWriter, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::FileExt;
use std::os::unix::net::UnixStream;

use gdbstub::common::{Signal, Tid as GdbTid};
use gdbstub::conn::Connection;
use gdbstub::stub::state_machine::GdbStubStateMachine as Machine;
use gdbstub::stub::{GdbStub, MultiThreadStopReason as Reason};

use super::target::{Inferior, open_memory};
use crate::arch::{self, BREAKPOINT_CODE, BREAKPOINT_PC_OFFSET};
use crate::command::ExitStatus;
use crate::sys::{fd, trace};
use crate::tracer::World;
use crate::tracer::state::{ProcessId, ThreadId, ThreadState};

/// A connection that writes whole packets.
struct Socket(BufWriter<UnixStream>);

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
            Machine::Running(it) => it.report_stop(&mut self.inferior, reason).ok()?,
            idle => idle,
        };
        while !matches!(machine, Machine::Running(_)) {
            machine = match machine {
                Machine::Idle(mut it) => {
                    let (Socket(socket), mut byte) = (it.borrow_conn(), [0]);
                    socket
                        .flush()
                        .and_then(|()| socket.get_mut().read_exact(&mut byte))
                        .ok()?;
                    it.incoming_data(&mut self.inferior, byte[0]).ok()?
                }
                Machine::CtrlCInterrupt(it) => {
                    self.is_interrupted = true;
                    it.interrupt_handled(&mut self.inferior, None::<Reason<u64>>)
                        .ok()?
                }
                _ => return None,
            };
        }
        self.machine = Some(machine);
        Some(())
    }
}

impl World {
    /// Serves gdb on `socket`, for the process that [`World::focus`] has just selected. Blocks
    /// until gdb resumes or leaves. After it resumes, [`World::run`] blocks at each breakpoint.
    pub fn attach_gdb(&mut self, socket: UnixStream) {
        let (process, mut inferior) = (self.thread(self.debug.focus).process, Inferior::default());
        let machine = GdbStub::new(Socket(BufWriter::new(socket)))
            .run_state_machine(&mut inferior)
            .ok();
        self.debug.gdb = Some(Session {
            process,
            inferior,
            machine,
            is_interrupted: false,
        });
        self.break_into_gdb();
    }

    /// Stops the process to which gdb is attached, if any, as Ctrl-C does.
    pub fn break_into_gdb(&mut self) {
        let halted = self.halt();
        let mut ids = halted
            .into_iter()
            .chain([self.debug.focus])
            .chain(self.threads.keys().copied());
        if let Some(id) = ids.find(|it| self.is_debugged(*it)) {
            self.report_signal(id, libc::SIGINT);
        }
        self.debug
            .gdb
            .iter_mut()
            .for_each(|it| it.is_interrupted = false);
        halted.into_iter().for_each(|id| self.resume_thread(id));
    }

    /// While the process runs, gdb can only interrupt it or disappear.
    pub(super) fn poll_gdb(&mut self) {
        if let Some(Session {
            machine: Some(Machine::Running(it)),
            is_interrupted,
            ..
        }) = &mut self.debug.gdb
            && (*is_interrupted
                || fd::poll_all(&[(Some(it.borrow_conn().0.get_ref().as_fd()), libc::POLLIN)])[0])
        {
            self.break_into_gdb();
        }
    }

    fn is_debugged(&self, id: ThreadId) -> bool {
        let both = self.debug.gdb.as_ref().zip(self.threads.get(&id));
        both.is_some_and(|(gdb, it)| {
            gdb.machine.is_some() && gdb.process == it.process && it.state != ThreadState::Zombie
        })
    }

    /// Returns whether gdb wants the thread to stop after one instruction.
    pub(in crate::tracer) fn is_stepping(&self, id: ThreadId) -> bool {
        self.debug
            .gdb
            .as_ref()
            .is_some_and(|it| it.inferior.stepping == Some(self.thread(id).tid))
            && self.is_debugged(id)
    }

    /// Reports that a thread has stopped with a signal. Returns `false` if it is not debugged.
    pub(super) fn report_signal(&mut self, id: ThreadId, signal: i32) -> bool {
        self.report_stop(id, |tid| Reason::SignalWithThread {
            tid,
            signal: to_gdb_signal(signal),
        })
    }

    fn report_stop(&mut self, id: ThreadId, reason: impl Fn(GdbTid) -> Reason<u64>) -> bool {
        let ids = [id]
            .into_iter()
            .chain(self.siblings(id))
            .filter(|it| self.is_debugged(*it));
        let threads = Vec::from_iter(ids.filter_map(|it| {
            Some((
                GdbTid::new(self.thread_name(it).1 as usize)?,
                self.thread(it).tid,
            ))
        }));
        let (Some(gdb), Some(&(stopped, _))) = (&mut self.debug.gdb, threads.first()) else {
            return false;
        };
        gdb.inferior.threads = threads;
        self.debug.has_quit = gdb.serve(reason(stopped)).is_none();
        true
    }

    /// Handles a `SIGTRAP` of the running thread. Returns `None` if gdb has not caused it.
    pub(in crate::tracer) fn on_debugger_trap(&mut self, id: ThreadId) -> Option<()> {
        let (gdb, tid) = (self.debug.gdb.as_ref()?, self.thread(id).tid);
        let code = i32::from_le_bytes(trace::signal_info(tid)?.as_chunks().0[2]);
        if code == BREAKPOINT_CODE {
            let mut registers = arch::get_registers(tid)?;
            let at = registers.instruction_pointer() - BREAKPOINT_PC_OFFSET;
            let original = *gdb.inferior.originals.get(&at)?;
            registers.set_instruction_pointer(at);
            arch::set_registers(tid, &registers);
            if !self.report_stop(id, Reason::SwBreak) {
                open_memory(tid).ok()?.write_all_at(&original, at).ok()?;
            }
        } else if self.is_stepping(id) {
            self.report_signal(id, libc::SIGTRAP);
        } else if code <= libc::SI_USER {
            return None;
        }
        self.resume_thread(id);
        Some(())
    }

    /// Tells gdb if its process has ended.
    pub(in crate::tracer) fn report_exit(&mut self, process: ProcessId, exit: ExitStatus) {
        if let Some(gdb) = self.debug.gdb.as_mut().filter(|it| it.process == process) {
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
        libc::SIGUSR1 | libc::SIGUSR2 | 16.. => Signal::UNKNOWN,
        _ => Signal(signal as u8),
    }
}
