//! Exit codes: a stable interface for scripts.

use checker::Verdict;
use strum::VariantArray;

/// The exit code of the `splitbrain` command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, VariantArray)]
#[repr(u8)]
pub enum Exit {
    /// Every check passed.
    Valid = 0,
    /// At least one check found a violation. Takes precedence over the codes declared after it.
    Invalid = 1,
    /// The command line is invalid.
    Usage = 2,
    /// No violation was found, but a check was inconclusive.
    Unknown = 3,
    /// Nothing was selected to run.
    NothingToRun = 4,
    /// An input file contains invalid data.
    BadData = 65,
    /// An input file does not exist or cannot be read.
    NoInput = 66,
    /// An internal error in Splitbrain.
    Internal = 70,
    /// An output file or directory cannot be created.
    CannotCreate = 73,
    /// Reading or writing failed.
    Io = 74,
    /// A suite, scenario or campaign file is invalid.
    Config = 78,
    /// Stopped by SIGINT, after cleaning up and writing partial results.
    Interrupted = 130,
    /// Stopped by SIGTERM, after cleaning up and writing partial results.
    Terminated = 143,
}

impl Exit {
    /// All exit codes, in ascending order.
    pub const ALL: &'static [Self] = Self::VARIANTS;

    /// Returns the numeric exit code.
    #[must_use]
    pub fn code(self) -> u8 {
        self as u8
    }

    /// Returns a one-line description for the manual.
    #[must_use]
    pub fn description(self) -> &'static str {
        match self {
            Self::Valid => "PASS: every check passed",
            Self::Invalid => "FAIL: at least one check found a violation",
            Self::Usage => "usage error",
            Self::Unknown => "UNKNOWN: no violation was found, but a check was inconclusive",
            Self::NothingToRun => "nothing was selected to run",
            Self::BadData => "invalid input data",
            Self::NoInput => "input file not found",
            Self::Internal => "internal error",
            Self::CannotCreate => "cannot create an output file or directory",
            Self::Io => "I/O error",
            Self::Config => "invalid configuration",
            Self::Interrupted => "interrupted by SIGINT (partial results are saved)",
            Self::Terminated => "terminated by SIGTERM (partial results are saved)",
        }
    }

    /// Returns the exit code for a verdict.
    #[must_use]
    pub fn from_verdict(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Valid => Self::Valid,
            Verdict::Invalid => Self::Invalid,
            Verdict::Unknown => Self::Unknown,
        }
    }
}

impl From<Verdict> for Exit {
    fn from(verdict: Verdict) -> Self {
        Self::from_verdict(verdict)
    }
}

impl From<Exit> for std::process::ExitCode {
    fn from(exit: Exit) -> Self {
        Self::from(exit.code())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exit_codes_are_stable() {
        let codes: Vec<u8> = Exit::ALL.iter().map(|exit| exit.code()).collect();
        assert_eq!(codes, [0, 1, 2, 3, 4, 65, 66, 70, 73, 74, 78, 130, 143]);
    }

    #[test]
    fn verdicts_map_to_exit_codes() {
        assert_eq!(Exit::from_verdict(Verdict::Valid).code(), 0);
        assert_eq!(Exit::from_verdict(Verdict::Invalid).code(), 1);
        assert_eq!(Exit::from_verdict(Verdict::Unknown).code(), 3);
    }
}
