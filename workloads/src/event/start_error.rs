//! Errors from starting a program, with hints for the user.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The error returned when a process cannot be started.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StartError {
    /// No such file.
    #[error("file {} does not exist", file.display())]
    NotFound {
        /// The requested path.
        file: PathBuf,
        /// Files with similar names in the same directory.
        suggestions: Vec<String>,
    },
    /// A bare name found neither in `PATH` nor in the current directory.
    #[error("{name} was not found in PATH")]
    NotInPath {
        /// The program name that was looked up.
        name: String,
    },
    /// The path is a directory.
    #[error("{} is a directory, not a program", file.display())]
    IsDirectory {
        /// The requested path.
        file: PathBuf,
    },
    /// The file does not have execute permission.
    #[error("{} is not executable", file.display())]
    NotExecutable {
        /// The requested path.
        file: PathBuf,
    },
    /// The interpreter of the script is not installed.
    #[error(
        "the #! line of {} names the interpreter {interpreter}, which is not installed",
        file.display()
    )]
    MissingInterpreter {
        /// The script.
        file: PathBuf,
        /// The interpreter that the shebang line names.
        interpreter: String,
    },
    /// The shebang line ends with CRLF, so the CR is treated as part of the interpreter name.
    #[error(
        "{} has Windows line endings (CRLF), so its interpreter cannot be found",
        file.display()
    )]
    CrlfLineEndings {
        /// The script.
        file: PathBuf,
    },
    /// Neither a binary for this machine nor a script with a `#!` line.
    #[error("{} is not in an executable format that this machine supports", file.display())]
    UnknownFormat {
        /// The requested path.
        file: PathBuf,
        /// The shebang line to suggest for this kind of script, if known.
        suggested_shebang: Option<String>,
    },
    /// The user lacks search permission for a parent directory of the file.
    #[error("permission denied for directory {}", directory.display())]
    PermissionDenied {
        /// The ancestor directory that lacks search permission.
        directory: PathBuf,
    },
    /// The working directory is outside the directory that the sandbox exposes.
    #[error("its working directory is a symbolic link that points outside the program's directory")]
    DirectoryOutside,
    /// The process was gone before the harness learned its ID.
    #[error("cannot start {}: the process exited immediately", file.display())]
    ExitedImmediately {
        /// The requested path.
        file: PathBuf,
    },
    /// A tool or a directory of the host is set up in a way that no program could use.
    #[error("{reason}")]
    HostSetup {
        /// The cause and the remedy.
        reason: String,
    },
    /// The host could not provide a process, a pipe or a sandbox. The program is not at fault.
    #[error("this machine could not start a process: {reason}")]
    HostFailure {
        /// The operating system's error message.
        reason: String,
    },
    /// Any other error.
    #[error("cannot start {}: {reason}", file.display())]
    Other {
        /// The requested path.
        file: PathBuf,
        /// The operating system's error message.
        reason: String,
    },
}

impl StartError {
    /// Returns a suggestion for fixing the error, if there is one.
    #[must_use]
    pub fn hint(&self) -> Option<String> {
        match self {
            Self::NotFound { suggestions, .. } if suggestions.is_empty() => {
                Some("check the path, which is relative to the current directory".to_owned())
            }
            Self::NotFound { suggestions, .. } => {
                Some(format!("did you mean {}?", suggestions.join(" or ")))
            }
            Self::NotInPath { name } => Some(format!(
                "install {name}, or give the path of a file, such as ./{name}"
            )),
            Self::IsDirectory { file } => Some(format!(
                "pass the file to run, such as {}",
                file.join("node.py").display()
            )),
            Self::NotExecutable { file } => Some(format!("chmod +x {}", file.display())),
            Self::MissingInterpreter { interpreter, .. } => Some(format!(
                "check the spelling of {interpreter} in the first line, or install it"
            )),
            Self::CrlfLineEndings { file } => Some(format!("sed -i 's/\\r$//' {}", file.display())),
            Self::UnknownFormat {
                suggested_shebang: Some(line),
                ..
            } => Some(format!("the first line of the file must be: {line}")),
            Self::UnknownFormat {
                suggested_shebang: None,
                ..
            } => Some(
                "a script must start with a shebang line such as #!/usr/bin/env python3, and a \
                 binary must be built for this machine"
                    .to_owned(),
            ),
            Self::PermissionDenied { directory } => {
                Some(format!("chmod +x {}", directory.display()))
            }
            Self::DirectoryOutside
            | Self::ExitedImmediately { .. }
            | Self::HostSetup { .. }
            | Self::HostFailure { .. }
            | Self::Other { .. } => None,
        }
    }

    /// Describes the error, followed by its hint in parentheses.
    #[must_use]
    pub fn describe_with_hint(&self) -> String {
        match self.hint() {
            Some(hint) => format!("{self} ({hint})"),
            None => self.to_string(),
        }
    }
}
