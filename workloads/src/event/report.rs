//! Assertions and sanitizer reports from the programs under test.

use std::fmt;

use checker::report::{RunnerSummary, TestResult};
use serde::{Deserialize, Serialize};

/// A statement of a program about its own state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum SelfReport {
    /// An assertion has reached `state` for the first time. `location` has the form `FILE:LINE`,
    /// and `details` is the JSON that came with a violation.
    Assertion {
        message: String,
        state: AssertionState,
        location: Option<String>,
        details: Option<String>,
    },
    /// The remaining assertions of the program cannot be read, for this reason.
    Unreadable(String),
    /// A task that has started a known test runner has ended.
    Runner(RunnerSummary),
    /// A test has started or ended.
    Test(TestResult),
    /// A sanitizer has found a `defect`, such as `data race`. Each of the `accesses` has a form
    /// such as `write in main.go:12`.
    Sanitizer {
        defect: String,
        accesses: Vec<String>,
    },
}

/// The state of an assertion. A greater state replaces a lesser one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AssertionState {
    /// It must be true at least once, and has not been so far.
    Unsatisfied,
    /// It has been true, or need not be reached.
    Satisfied,
    /// An `always` assertion was false, or an `unreachable` one was reached.
    Violated,
}

impl fmt::Display for SelfReport {
    /// Writes a clause that follows the name of the node.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Assertion {
                message,
                state,
                location,
                details,
            } => {
                let verb = match state {
                    AssertionState::Unsatisfied => "has yet to satisfy",
                    AssertionState::Satisfied => "satisfied",
                    AssertionState::Violated => "violated",
                };
                write!(f, "{verb} {message:?}")?;
                if let Some(location) = location {
                    write!(f, " in {location}")?;
                }
                if let Some(details) = details {
                    write!(f, ", with {details}")?;
                }
                Ok(())
            }
            Self::Test(test) => write!(f, "reported that {test}"),
            Self::Runner(summary) if summary.is_cut_short => write!(f, "left its tests unfinished"),
            Self::Runner(_) => write!(f, "finished its tests"),
            Self::Unreadable(reason) => write!(f, "wrote assertions that cannot be read: {reason}"),
            Self::Sanitizer { defect, accesses } if accesses.is_empty() => {
                write!(f, "reported {defect:?}")
            }
            Self::Sanitizer { defect, accesses } => {
                write!(f, "reported {defect:?} ({})", accesses.join(", "))
            }
        }
    }
}
