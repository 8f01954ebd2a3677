//! The only way to stdout and stderr.
//!
//! Almost any text can contain data of a submission or a foreign run. It is escaped here, so that
//! it controls neither a terminal nor a CI runner.

use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::panic::PanicHookInfo;

use results::render::{escape_for_terminal, escape_workflow_commands};

/// An output stream of this process.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stream {
    Stdout,
    Stderr,
}

impl Stream {
    /// Escapes, writes and flushes `text`.
    pub(crate) fn print(self, text: &str) -> io::Result<()> {
        self.print_ci_commands(&escape_workflow_commands(text))
    }

    /// Like [`Self::print`], but workflow commands for a CI runner keep their effect.
    pub(crate) fn print_ci_commands(self, text: &str) -> io::Result<()> {
        let mut stream: Box<dyn Write> = match self {
            Self::Stdout => Box::new(io::stdout().lock()),
            Self::Stderr => Box::new(io::stderr().lock()),
        };
        stream.write_all(escape_for_terminal(text).as_bytes())?;
        stream.flush()
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.print(&String::from_utf8_lossy(bytes))?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Prints a line to stderr. Ignores errors, because there is nowhere left to report them.
pub(crate) fn eprintln(text: &str) {
    let _ = Stream::Stderr.print(&format!("{text}\n"));
}

/// Replaces the default panic hook, because the message of a panic can quote data.
pub(crate) fn print_panic(panic: &PanicHookInfo<'_>) {
    eprintln(&panic.to_string());

    let backtrace = Backtrace::capture();
    if backtrace.status() == BacktraceStatus::Captured {
        eprintln(&backtrace.to_string());
    }
}
