//! A stopped process, as `gdbstub` sees it.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use gdbstub::arch::{Arch, Registers};
use gdbstub::common::{Signal, Tid as GdbTid};
use gdbstub::target::ext::base::{BaseOps, multithread as ext};
use gdbstub::target::ext::{auxv, breakpoints};
use gdbstub::target::{Target, TargetError, TargetResult};

use crate::arch::{self, BREAKPOINT, GdbArch};
use crate::sys::trace::Tid;

type GdbRegisters = <GdbArch as Arch>::Registers;

/// The IDs of a debugged thread.
pub(super) struct InferiorThread {
    /// The ID that gdb and the program see.
    pub(super) virtual_id: GdbTid,
    pub(super) tid: Tid,
}

#[derive(Default)]
pub(super) struct Inferior {
    /// The threads, starting with the one that has stopped.
    pub(super) threads: Vec<InferiorThread>,
    /// The original code at every address that has had a breakpoint. A forked child may still
    /// have one that gdb has removed.
    pub(super) originals: BTreeMap<u64, [u8; BREAKPOINT.len()]>,
    /// The thread that must stop after one instruction.
    pub(super) stepping: Option<Tid>,
}

/// Opens the memory of a process in a way that can also write to its code.
pub(super) fn open_memory(tid: Tid) -> io::Result<File> {
    File::options()
        .read(true)
        .write(true)
        .open(format!("/proc/{tid}/mem"))
}

impl Inferior {
    fn real_id(&self, id: GdbTid) -> Option<Tid> {
        let thread = self.threads.iter().find(|thread| thread.virtual_id == id)?;
        Some(thread.tid)
    }

    fn memory(&self) -> io::Result<File> {
        open_memory(self.threads[0].tid)
    }
}

impl Target for Inferior {
    type Arch = GdbArch;
    type Error = Infallible;

    fn base_ops(&mut self) -> BaseOps<'_, GdbArch, Infallible> {
        BaseOps::MultiThread(self)
    }

    fn support_breakpoints(&mut self) -> Option<breakpoints::BreakpointsOps<'_, Self>> {
        Some(self)
    }

    fn support_auxv(&mut self) -> Option<auxv::AuxvOps<'_, Self>> {
        Some(self)
    }

    /// The default that gdb derives from the executable includes the conventions of Linux.
    fn use_target_description_xml(&self) -> bool {
        false
    }
}

impl ext::MultiThreadBase for Inferior {
    fn read_registers(&mut self, out: &mut GdbRegisters, id: GdbTid) -> TargetResult<(), Self> {
        let tid = self.real_id(id).ok_or(())?;
        let bytes = arch::Registers::read(tid)?.to_gdb_format(&arch::float_registers(tid));
        Ok(out.gdb_deserialize(&bytes)?)
    }

    /// Fails, because the tracer keeps the registers of a waiting thread.
    fn write_registers(&mut self, _: &GdbRegisters, _: GdbTid) -> TargetResult<(), Self> {
        Err(TargetError::NonFatal)
    }

    fn read_addrs(&mut self, address: u64, out: &mut [u8], _: GdbTid) -> TargetResult<usize, Self> {
        let count = self.memory()?.read_at(out, address)?;

        // Show the original code in place of the breakpoints.
        let end = address.saturating_add(count as u64);
        for (breakpoint, code) in self.originals.range(address..end) {
            let offset = (breakpoint - address) as usize;
            for (byte, original) in out[offset..].iter_mut().zip(code) {
                *byte = *original;
            }
        }
        Ok(count)
    }

    fn write_addrs(&mut self, address: u64, data: &[u8], _: GdbTid) -> TargetResult<(), Self> {
        Ok(self.memory()?.write_all_at(data, address)?)
    }

    fn list_active_threads(&mut self, add: &mut dyn FnMut(GdbTid)) -> Result<(), Infallible> {
        for thread in &self.threads {
            add(thread.virtual_id);
        }
        Ok(())
    }

    fn support_resume(&mut self) -> Option<ext::MultiThreadResumeOps<'_, Self>> {
        Some(self)
    }
}

/// The scheduler alone decides which thread runs, so that debugging does not change the run.
impl ext::MultiThreadResume for Inferior {
    fn resume(&mut self) -> Result<(), Infallible> {
        Ok(())
    }

    fn clear_resume_actions(&mut self) -> Result<(), Infallible> {
        self.stepping = None;
        Ok(())
    }

    fn set_resume_action_continue(
        &mut self,
        _: GdbTid,
        _: Option<Signal>,
    ) -> Result<(), Infallible> {
        Ok(())
    }

    fn support_single_step(&mut self) -> Option<ext::MultiThreadSingleStepOps<'_, Self>> {
        Some(self)
    }

    fn support_scheduler_locking(
        &mut self,
    ) -> Option<ext::MultiThreadSchedulerLockingOps<'_, Self>> {
        Some(self)
    }
}

impl ext::MultiThreadSchedulerLocking for Inferior {
    fn set_resume_action_scheduler_lock(&mut self) -> Result<(), Infallible> {
        Ok(())
    }
}

impl ext::MultiThreadSingleStep for Inferior {
    fn set_resume_action_step(&mut self, id: GdbTid, _: Option<Signal>) -> Result<(), Infallible> {
        self.stepping = self.real_id(id);
        Ok(())
    }
}

impl breakpoints::Breakpoints for Inferior {
    fn support_sw_breakpoint(&mut self) -> Option<breakpoints::SwBreakpointOps<'_, Self>> {
        Some(self)
    }
}

impl breakpoints::SwBreakpoint for Inferior {
    fn add_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        let memory = self.memory()?;
        let mut code = BREAKPOINT;
        memory.read_exact_at(&mut code, address)?;
        if code != BREAKPOINT {
            self.originals.insert(address, code);
        }
        Ok(memory.write_all_at(&BREAKPOINT, address).is_ok())
    }

    fn remove_sw_breakpoint(&mut self, address: u64, _: usize) -> TargetResult<bool, Self> {
        let memory = self.memory()?;
        let original = self.originals.get(&address).ok_or(())?;
        Ok(memory.write_all_at(original, address).is_ok())
    }
}

impl auxv::Auxv for Inferior {
    fn get_auxv(&self, offset: u64, length: usize, out: &mut [u8]) -> TargetResult<usize, Self> {
        let length = length.min(out.len());
        let auxv = File::open(format!("/proc/{}/auxv", self.threads[0].tid))?;
        Ok(auxv.read_at(&mut out[..length], offset)?)
    }
}
