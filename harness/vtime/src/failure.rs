//! The reasons why a world cannot simulate the rest of a run.

use std::io;

/// A condition after which the events of a world are no longer reliable. The caller must stop.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    /// The machine failed, so the run says nothing about the programs.
    #[error(transparent)]
    Host(#[from] HostFault),
    /// A program is responsible, so a retry would end in the same way.
    #[error(transparent)]
    Program(#[from] ProgramFault),
}

/// A failure of the machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum HostFault {
    /// A process died of a `SIGKILL` that neither the tracer nor a program caused.
    #[error("a process was killed from outside the run, possibly by the OOM killer")]
    OutsideKill,
    /// A process received this other signal, which neither the tracer nor a program caused.
    #[error("a process received signal {0} from outside the run")]
    OutsideSignal(i32),
    /// A `fork` or `clone` failed although the programs were far below their own limit.
    #[error("the machine could not create another process or thread")]
    OutOfProcesses,
    /// A pipe did not get the capacity that it has on any other machine.
    #[error(
        "the machine could not give a pipe its usual capacity, because this user has too many \
         pipes. Use fewer --jobs, or raise the sysctl fs.pipe-user-pages-soft"
    )]
    PipeQuota,
    /// A call failed because of this limit, which applies to all programs of the user together.
    #[error("this user's programs have reached a limit. Use fewer --jobs, or raise {0}")]
    UserQuota(&'static str),
    /// The holder of a lock runs in real time, so no virtual time is right for the wait.
    #[error("a program needed a file that a process outside the run had locked")]
    ForeignLock,
    /// One of the tracer's own system calls failed with this `errno`.
    #[error("{}", io::Error::from_raw_os_error(*.0))]
    Tracer(i32),
}

/// A behavior of a program that the tracer refuses to simulate.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ProgramFault {
    /// A process did not stop when it had to, or hid its memory from the tracer.
    #[error("a process escaped the control of the tracer and was killed")]
    Uncontrollable,
    /// The tracer holds more than this many bytes for the programs.
    #[error("simulating the nodes' files and sockets takes more than {} MiB of memory", .0 >> 20)]
    TooMuchMemory(u64),
    /// The tracer has run out of file descriptors, although its limit is generous.
    #[error("the nodes use too many processes, sockets and open files")]
    TooManyDescriptors,
    /// A file that the tracer must read, such as the memory map of a process, is too large.
    #[error("a file of a node is too large to simulate")]
    FileTooLarge,
}
