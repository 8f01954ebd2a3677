//! The problems that a node can cause, and the check that reports each: `protocol`, `crash` or
//! `progress`.

use checker::report::AnomalyKind;
use serde::{Deserialize, Serialize};

/// The category of a problem, which determines the check that reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProblemCategory {
    /// A violation of the wire protocol.
    Protocol,
    /// The node exited unexpectedly or could not be started.
    Crash,
    /// A program of a cluster could not be built or did not become ready.
    Start,
    /// The node does not respond.
    Progress,
    /// A warning that does not fail any check.
    Note,
}

macro_rules! problems {
    ($($problem:ident: $category:ident,)+) => {
        /// A kind of problem that a node can cause. The [`AnomalyKind`] of the same name has its
        /// id, description and hint.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Problem {
            $(#[doc = concat!("See [`AnomalyKind::", stringify!($problem), "`].")] $problem,)+
        }

        impl Problem {
            /// All kinds of problem.
            pub const ALL: &'static [Self] = &[$(Self::$problem,)+];

            /// Returns the kind of anomaly that this problem is reported as.
            #[must_use]
            pub fn kind(self) -> AnomalyKind {
                match self { $(Self::$problem => AnomalyKind::$problem,)+ }
            }

            /// Returns the category, which determines the check that reports the problem.
            #[must_use]
            pub fn category(self) -> ProblemCategory {
                match self { $(Self::$problem => ProblemCategory::$category,)+ }
            }
        }
    };
}

problems! {
    NotJson: Protocol,
    NotUtf8: Protocol,
    BadEnvelope: Protocol,
    LineTooLong: Protocol,
    PartialLine: Protocol,
    UnknownSource: Protocol,
    ForeignSource: Note,
    UnknownDestination: Protocol,
    ForbiddenService: Protocol,
    MissingInReplyTo: Protocol,
    BadInReplyTo: Protocol,
    UnsolicitedReply: Protocol,
    MalformedReply: Protocol,
    RejectedReply: Protocol,
    MessageStorm: Protocol,
    ExcessMessages: Note,
    LateReply: Note,
    DuplicateReply: Note,
    NullForList: Note,
    DecimalNumber: Note,
    OmittedField: Note,
    ExtraField: Note,
    ByteOrderMark: Note,
    StdoutLog: Note,
    NotReading: Note,
    StartFailed: Crash,
    Exited: Crash,
    NoInitOk: Progress,
    NoSetupOk: Progress,
    EndlessLoop: Progress,
    InitRefused: Progress,
    Stuck: Progress,
    NoProgram: Start,
    BuildFailed: Start,
    NeverReady: Start,
    ExitedEarly: Crash,
    TimedOut: Crash,
}
