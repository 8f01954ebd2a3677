//! Errors of starting a program, with hints for the user.

use super::program::Program;
use nix::libc::{E2BIG, EACCES, EISDIR, ELOOP, ENAMETOOLONG, ENOENT, ENOEXEC, ENOTDIR};
use std::io;
use std::path::PathBuf;

/// The errors of `execve` that the program's file or arguments cause.
const PROGRAM_ERRNOS: [i32; 8] = [
    E2BIG,
    EACCES,
    EISDIR,
    ELOOP,
    ENAMETOOLONG,
    ENOENT,
    ENOEXEC,
    ENOTDIR,
];

/// Why a process could not be started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StartError {
    /// No such file.
    #[error("there is no file {}", file.display())]
    NotFound {
        /// The requested path.
        file: PathBuf,
        /// Files of that directory with similar names.
        nearest: Vec<String>,
    },
    /// A bare name found neither in `PATH` nor in the current directory.
    #[error("there is no program {name} in the directories of PATH")]
    NotInPath {
        /// The name.
        name: String,
    },
    /// The path is a directory.
    #[error("{} is a directory, not a program", file.display())]
    IsDirectory {
        /// The requested path.
        file: PathBuf,
    },
    /// The file lacks the permission to be executed.
    #[error("{} is not executable", file.display())]
    NotExecutable {
        /// The requested path.
        file: PathBuf,
    },
    /// The interpreter of the script is not installed.
    #[error("the first line of {} asks for the interpreter {interpreter}, which is not installed", file.display())]
    NoInterpreter {
        /// The script.
        file: PathBuf,
        /// The interpreter that its first line names.
        interpreter: String,
    },
    /// The first line of the script ends with CR LF, so the CR counts as a part of the name.
    #[error("the lines of {} end as on Windows (CR LF), so its interpreter is not found", file.display())]
    WindowsLineEnds {
        /// The script.
        file: PathBuf,
    },
    /// Neither a binary for this machine nor a script with a `#!` line.
    #[error("{} is no program that this machine can run", file.display())]
    NoFormat {
        /// The requested path.
        file: PathBuf,
        /// The first line that a script of this kind should have.
        first_line: Option<&'static str>,
    },
    /// A parent directory of the file may not be entered.
    #[error("the directory {} may not be entered", directory.display())]
    NoAccess {
        /// The directory.
        directory: PathBuf,
    },
    /// The machine could not provide a process, a pipe or a sandbox. The program is not at fault.
    #[error("this machine could not start a process: {reason}")]
    Machine {
        /// Message of the operating system.
        reason: String,
    },
    /// Any other error.
    #[error("cannot start {}: {reason}", file.display())]
    Other {
        /// The requested path.
        file: PathBuf,
        /// Message of the operating system.
        reason: String,
    },
}

impl StartError {
    /// How to fix it.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::NotFound { nearest, .. } if nearest.is_empty() => {
                Some("check the path; it is taken from the directory you are in".to_owned())
            }
            Self::NotFound { nearest, .. } => {
                Some(format!("did you mean {}?", nearest.join(" or ")))
            }
            Self::NotInPath { name } => Some(format!(
                "install {name}, or give the path of a file, such as ./{name}"
            )),
            Self::IsDirectory { file } => Some(format!(
                "name the file to run, such as {}",
                file.join("node.py").display()
            )),
            Self::NotExecutable { file } => Some(format!("chmod +x {}", file.display())),
            Self::NoInterpreter { interpreter, .. } => Some(format!(
                "check the spelling of {interpreter} in the first line, or install it"
            )),
            Self::WindowsLineEnds { file } => Some(format!("sed -i 's/\\r$//' {}", file.display())),
            Self::NoFormat {
                first_line: Some(line),
                ..
            } => Some(format!("the first line of the file must be: {line}")),
            Self::NoFormat {
                first_line: None, ..
            } => Some(
                "a script needs a first line such as #!/usr/bin/env python3; \
                 a compiled program must be built for this machine"
                    .to_owned(),
            ),
            Self::NoAccess { directory } => Some(format!("chmod +x {}", directory.display())),
            Self::Machine { .. } | Self::Other { .. } => None,
        }
    }

    /// Finds the cause after the operating system refused to run `program`.
    pub(crate) fn diagnose(program: &Program, error: &io::Error) -> Self {
        if error
            .raw_os_error()
            .is_some_and(|errno| !PROGRAM_ERRNOS.contains(&errno))
        {
            let reason = error.to_string();
            return Self::Machine { reason };
        }
        let unknown = Self::Other {
            file: program.bin.clone(),
            reason: error.to_string(),
        };
        program.check().err().unwrap_or(unknown)
    }
}
