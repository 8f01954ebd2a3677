//! The observations behind the problems of nodes.

use protocol::{EnvelopeError, Expected};
use serde::{Deserialize, Serialize};

use super::{BuildFailure, Excerpt, ExitSummary, OutputTail, StartError, Storm};
use crate::language::Language;

/// The observation behind a [`Problem`](super::Problem). Where a symptom can stand for several
/// problems, the problem tells them apart.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Symptom {
    /// A byte order mark preceded this line.
    ByteOrderMark(Excerpt),
    /// A line is not a valid message.
    InvalidLine {
        line: Excerpt,
        error: EnvelopeError,
        mistake: Option<FormatMistake>,
        language: Option<Language>,
    },
    /// A line that starts with `prefix` was too long.
    LineTooLong { prefix: Excerpt, limit_bytes: usize },
    /// The node exited in the middle of this line.
    PartialLine(Excerpt),
    /// The `src` of a message is not the node's ID.
    WrongSource { src: String, body: Excerpt },
    /// The `dest` of a message does not exist.
    UnknownDestination { dest: String, body: Excerpt },
    /// The node sent a request to this service, but the run allows no services.
    ForbiddenService(String),
    /// The `in_reply_to` of a response is missing, invalid or written as a float.
    InReplyTo { client: String, body: Excerpt },
    /// A response is late, is a duplicate or matches no request.
    UnexpectedResponse { client: String, body: Excerpt },
    /// The response to `init` or to a setup request has the wrong type.
    WrongResponseType {
        actual: String,
        expected: String,
        body: Excerpt,
    },
    /// A response does not meet a requirement of the workload.
    MalformedResponse {
        exchange: Exchange,
        expected: Expected,
    },
    /// A field of a response is null, a float or omitted, or is omitted from every response.
    FieldEncoding { exchange: Exchange, field: String },
    /// A response has a field that Maelstrom does not allow.
    ExtraField { exchange: Exchange, field: String },
    /// The node's stdin queue is full.
    NotReading,
    /// The nodes caused a message storm.
    Storm(Storm),
    /// The nodes sent each other far more messages than their operations needed.
    ExcessMessages { messages: u64, ops: u64 },
    /// The node computed for `cpu_ms` while a request was pending.
    EndlessLoop { cpu_ms: u64 },
    /// The process could not be started.
    StartFailed(StartError),
    /// A node exited. `last_message` is `None` if it had not responded to `init`.
    Exited {
        exit: ExitSummary,
        last_message: Option<Excerpt>,
    },
    /// The node did not respond to the `init` request `msg_id`.
    InitTimeout {
        timeout_ms: u64,
        msg_id: u64,
        output: InitOutput,
    },
    /// The node did not respond to the setup request `msg_id` with the type `reply_kind`.
    SetupTimeout {
        timeout_ms: u64,
        msg_id: u64,
        reply_kind: String,
    },
    /// No node has accepted a write after the faults. The last one had this function and error.
    NoWrite {
        waited_ms: u64,
        f: String,
        error: String,
    },
    /// This directory of a process does not exist.
    NoDirectory(String),
    /// A command failed that builds the program, or that prepares the node's directory.
    BuildFailed {
        is_preparation: bool,
        /// Whether a build ran in the node's own directory, because its process has no `dir`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        lacks_dir: bool,
        command: String,
        /// The tools that it has used with their versions, such as `go 1.25.1`, if they are known.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        tools: String,
        failure: BuildFailure,
        output: OutputTail,
    },
    /// A task of the setup phase failed.
    SetupTaskFailed {
        failure: BuildFailure,
        output: OutputTail,
    },
    /// A server exited.
    ServerExited {
        exit: ExitSummary,
        stage: ServerStage,
        output: OutputTail,
    },
    /// A server crashed soon after each of its starts, the last time with `exit`.
    NeverStayedUp { exit: ExitSummary, starts: u32 },
    /// A server did not listen in time. `port` is the first missing port if the scenario names it,
    /// and otherwise the environment assigns `port_count` ports.
    NotListening {
        timeout_ms: u64,
        port: Option<u16>,
        port_count: usize,
        other_ports: Vec<u16>,
    },
    /// A foreground process did not exit in time.
    TaskTimeout { timeout_ms: u64 },
    /// The adapter that calls `server` did not become ready. `error` is its last error.
    AdapterTimeout {
        timeout_ms: u64,
        server: String,
        error: Option<Excerpt>,
    },
    /// An adapter did not name a leader. Holds its last response to `leader`.
    NoLeader(Option<Excerpt>),
    /// An adapter exited. `output` is present if no error was recognized.
    AdapterExited {
        exit: ExitSummary,
        request: Option<Excerpt>,
        output: Option<OutputTail>,
    },
}

/// A request and the node's response to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exchange {
    /// The body of the request.
    pub request: Excerpt,
    /// The body of the response.
    pub response: Excerpt,
}

/// A common way of printing a message that does not produce one line of JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FormatMistake {
    /// The line is a printed Python dict.
    PythonDict,
    /// The line is a printed JavaScript object.
    JavascriptObject,
    /// The line is a printed Go map.
    GoMap,
    /// The line starts indented JSON.
    Indented,
    /// The line continues after a JSON object.
    TwoMessages,
}

/// The output of a node that did not respond to `init`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum InitOutput {
    /// The node wrote nothing. Holds its language, if that is known.
    Nothing(Option<Language>),
    /// The node wrote this message without a newline.
    Unterminated(Excerpt),
    /// The node wrote this line first.
    Line(Excerpt),
}

/// The stage at which a server exited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ServerStage {
    /// The cluster had not served its adapters yet.
    Forming,
    /// The server did not listen on its ports yet.
    Starting,
    /// The server was ready.
    Running,
}
