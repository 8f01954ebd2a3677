//! The descriptions and hints of the problems of nodes.

use checker::formatting::format_list;

use checker::formatting::in_parentheses;

use super::{
    Excerpt, Exchange, ExitStatus, ExitSummary, FormatMistake, InitOutput, OutputTail, Problem,
    ProblemEvent, ServerStage, Symptom,
};

const NO_LEADER_HINT: &str =
    r#"Expected `{"type": "leader_ok", "node": "n0"}`, with the name or the address of a node."#;

const LACKS_DIR: &str =
    " It ran in the node's own directory. To build in a copy of the project, set `dir = \".\"`.";

impl ProblemEvent {
    /// Describes the problem in one or two sentences, given the node and the time of its event.
    #[must_use]
    #[expect(clippy::too_many_lines, reason = "a table with one arm per symptom")]
    pub fn describe(&self, node: &str, time_ns: u64) -> String {
        match &self.symptom {
            Symptom::ByteOrderMark(line) => {
                format!("{node} wrote a byte order mark before {line}.")
            }
            Symptom::InvalidLine { line, error, .. } => {
                format!("{node} wrote a line that is not a valid message ({error}): {line}.")
            }
            Symptom::LineTooLong {
                prefix,
                limit_bytes,
            } => format!(
                "{node} wrote a line of more than {limit_bytes} bytes, so the run was stopped. It \
                 starts with {prefix}."
            ),
            Symptom::PartialLine(line) => format!("{node} exited in the middle of a line: {line}."),
            Symptom::WrongSource { src, body } => {
                format!("{node} sent a message with src `{src}`, which is not its id: {body}.")
            }
            Symptom::UnknownDestination { dest, body } => {
                format!("{node} sent a message to the unknown destination `{dest}`: {body}.")
            }
            Symptom::ForbiddenService(service) => format!(
                "Forbidden service: {node} sent a request to {service}, but this task allows no \
                 services."
            ),
            Symptom::InReplyTo { client, body } => {
                format!(
                    "{node} sent {client} a message {}: {body}.",
                    self.describe_in_reply_to()
                )
            }
            Symptom::UnexpectedResponse { client, body } => {
                format!(
                    "{node} {}: {body}.",
                    self.describe_unexpected_response(client)
                )
            }
            Symptom::WrongResponseType {
                actual,
                expected,
                body,
            } => format!(
                "Wrong response type: {node} responded with `{actual}`, expected `{expected}`: \
                 {body}."
            ),
            Symptom::MalformedResponse { exchange, expected } => {
                format!(
                    "Malformed response: {}, expected {expected}.",
                    exchange.describe(node)
                )
            }
            Symptom::FieldEncoding { exchange, field } => {
                self.describe_encoding(&exchange.describe(node), field)
            }
            Symptom::ExtraField { exchange, field } => {
                format!("Unexpected field `{field}`: {}.", exchange.describe(node))
            }
            Symptom::NotReading => format!(
                "{node} does not read its stdin fast enough. Its queue filled up, and messages to \
                 it were dropped."
            ),
            Symptom::Storm(storm) => storm.describe(node, time_ns),
            Symptom::ExcessMessages { messages, ops } => format!(
                "The nodes sent each other {messages} messages, {} per client operation.",
                messages / ops.max(&1)
            ),
            Symptom::EndlessLoop { cpu_ms } => self.describe_endless_loop(node, *cpu_ms),
            Symptom::StartFailed(error) => format!("{node} could not be started: {error}."),
            Symptom::Exited { exit, last_message } => {
                describe_exit(node, exit, last_message.as_ref())
            }
            Symptom::InitTimeout {
                timeout_ms, output, ..
            } => output.describe(node, *timeout_ms),
            Symptom::SetupTimeout {
                timeout_ms,
                reply_kind,
                ..
            } => {
                let request = reply_kind.trim_end_matches("_ok");
                let limit = seconds(*timeout_ms);
                format!("{node} did not respond to {request} within {limit}.")
            }
            Symptom::NoWrite {
                waited_ms,
                f,
                error,
            } => format!(
                "No node accepted a write for {}, although all faults had healed. The last {f} on \
                 {node} failed with {error}.",
                seconds(*waited_ms)
            ),
            Symptom::NoDirectory(dir) => format!(
                "The directory `{dir}` for {node} does not exist. The path is relative to --dir."
            ),
            Symptom::SetupTaskFailed { failure, output } => {
                format!("The setup task {node} failed: {failure}. {output}")
            }
            Symptom::BuildFailed {
                is_preparation,
                lacks_dir,
                command,
                tools,
                failure,
                output,
            } => {
                let action = if *is_preparation {
                    "Preparing"
                } else {
                    "Building"
                };
                let hint = if *lacks_dir { LACKS_DIR } else { "" };
                let command = format!("`{command}`{}", in_parentheses(tools));
                format!("{action} {node} with {command} failed: {failure}. {output}{hint}")
            }
            Symptom::ServerExited {
                exit,
                stage,
                output,
            } => {
                let end = stage.describe_exit(exit);
                match exit.describe_error() {
                    Some(error) => format!("{error}. {node} exited with {end}."),
                    None => format!("{node} exited with {end}. {output}"),
                }
            }
            Symptom::NotListening {
                timeout_ms,
                port,
                port_count,
                other_ports,
            } => format!(
                "{node} did not listen on {} within {}. {}",
                describe_ports(*port, *port_count),
                seconds(*timeout_ms),
                describe_other_ports(node, other_ports)
            ),
            Symptom::NeverStayedUp { exit, starts } => describe_never_up(node, exit, *starts),
            Symptom::TaskTimeout { timeout_ms } => {
                format!("{node} did not exit within {}.", seconds(*timeout_ms))
            }
            Symptom::AdapterTimeout {
                timeout_ms,
                server,
                error,
            } => describe_adapter_timeout(node, server, *timeout_ms, error.as_ref()),
            Symptom::NoLeader(response) => describe_no_leader(response.as_ref()),
            Symptom::AdapterExited {
                exit,
                request,
                output,
            } => describe_adapter_exit(node, exit, request.as_ref(), output.as_ref()),
        }
    }

    /// Describes the problem, followed by advice on how to fix it if there is any.
    #[must_use]
    pub fn describe_with_hint(&self, node: &str, time_ns: u64) -> String {
        let description = self.describe(node, time_ns);
        let hint = self.hint(node);
        if hint.is_empty() {
            description
        } else {
            format!("{description} {hint}")
        }
    }

    /// Returns the hint for the symptom, or else that of the kind of problem, which may be empty.
    fn hint(&self, node: &str) -> String {
        let general = self.problem.kind().hint();
        match &self.symptom {
            Symptom::InvalidLine {
                mistake: Some(mistake),
                ..
            } => mistake.hint().to_owned(),
            Symptom::InvalidLine {
                language: Some(language),
                ..
            } if self.problem == Problem::NotJson => {
                format!(
                    "{}: {}.",
                    general.trim_end_matches('.'),
                    language.facts().stderr_hint
                )
            }
            Symptom::Storm(storm) => storm.hint().unwrap_or(general).to_owned(),
            Symptom::StartFailed(error) if let Some(hint) = error.hint() => format!("Hint: {hint}"),
            Symptom::Exited { exit, .. } if exit.status == ExitStatus::Code(0) => {
                "A node must keep reading stdin until it is closed.".to_owned()
            }
            Symptom::Exited { .. } | Symptom::AdapterExited { .. } => String::new(),
            Symptom::InitTimeout { msg_id, output, .. } => output.hint(node, *msg_id),
            Symptom::SetupTimeout {
                msg_id, reply_kind, ..
            } => format!(
                "Respond to it like any other request, in this case with \
                 `{{\"type\": \"{reply_kind}\", \"in_reply_to\": {msg_id}}}`."
            ),
            Symptom::AdapterTimeout { server, error, .. } => match error {
                Some(_) => format!(
                    "See nodes/{server}.stderr.log and nodes/{server}.stdout.log. If {server} \
                     serves no clients, list the nodes that do in `to` of a [[client]] table."
                ),
                None => format!(
                    "It must respond to `init` with one line on stdout, and flush it. If it waits \
                     for the server, see nodes/{server}.stderr.log."
                ),
            },
            Symptom::NoLeader(_) => NO_LEADER_HINT.to_owned(),
            _ => general.to_owned(),
        }
    }

    fn describe_in_reply_to(&self) -> &'static str {
        match self.problem {
            Problem::DecimalNumber => "whose in_reply_to has a decimal point",
            Problem::MissingInReplyTo => "without in_reply_to",
            _ => "whose in_reply_to is not a valid msg_id",
        }
    }

    fn describe_unexpected_response(&self, client: &str) -> String {
        match self.problem {
            Problem::LateReply => {
                format!("responded to a request from {client} that had already timed out")
            }
            Problem::DuplicateReply => format!("responded twice to a request from {client}"),
            _ => format!("responded to a request that {client} never sent to it"),
        }
    }

    fn describe_encoding(&self, exchange: &str, field: &str) -> String {
        match self.problem {
            Problem::NullForList => format!("{exchange}, in which `{field}` is null."),
            Problem::DecimalNumber => {
                format!("{exchange}, in which `{field}` has a decimal point.")
            }
            Problem::OmittedField => format!("{exchange}, in which `{field}` is missing."),
            Problem::RejectedReply => format!("Missing field `{field}`: {exchange}."),
            _ => format!(
                "Malformed response: {exchange}. The required field `{field}` is missing from \
                 every response."
            ),
        }
    }

    fn describe_endless_loop(&self, node: &str, cpu_ms: u64) -> String {
        let since = match self.message {
            Some(id) => format!("message {id}"),
            None => "startup".to_owned(),
        };
        format!(
            "Endless loop: {node} has been computing for {} (since {since}) without responding to \
             a pending request.",
            seconds(cpu_ms)
        )
    }
}

fn seconds(ms: u64) -> String {
    format!("{} s", ms as f64 / 1e3)
}

/// Describes the unexpected exit of a node, starting with its error if there is one.
fn describe_exit(node: &str, exit: &ExitSummary, last_message: Option<&Excerpt>) -> String {
    let status = exit.describe_status();
    match (exit.describe_error(), last_message) {
        (Some(error), Some(last)) => {
            format!("{error}, after receiving {last}. {node} exited unexpectedly: {status}.")
        }
        (Some(error), None) => {
            format!("{error}. {node} exited before responding to init: {status}.")
        }
        (None, Some(last)) => {
            format!("{node} exited unexpectedly after receiving {last}: {status}.")
        }
        (None, None) => format!("{node} exited before responding to init: {status}."),
    }
}

fn describe_never_up(node: &str, exit: &ExitSummary, starts: u32) -> String {
    let cause = exit
        .describe_error()
        .unwrap_or_else(|| exit.describe_status());
    format!("{node} never came up: {cause}. None of its {starts} starts lasted a second.")
}

fn describe_ports(port: Option<u16>, port_count: usize) -> String {
    match port {
        Some(port) => format!("port {port}"),
        None if port_count > 1 => "all ports given by the PORTS environment variable".to_owned(),
        None => "the port given by the PORT environment variable".to_owned(),
    }
}

fn describe_other_ports(node: &str, ports: &[u16]) -> String {
    if ports.is_empty() {
        return format!("See nodes/{node}.stderr.log.");
    }

    let numbers: Vec<String> = ports.iter().map(ToString::to_string).collect();
    format!("It listens only on {}.", format_list(&numbers))
}

fn describe_adapter_timeout(
    client: &str,
    server: &str,
    timeout_ms: u64,
    error: Option<&Excerpt>,
) -> String {
    let limit = seconds(timeout_ms);
    match error {
        Some(error) => format!(
            "The cluster did not form: {server} did not serve the adapter of {client} within \
             {limit}. Last error: {error}."
        ),
        None => format!("The adapter of {client} did not become ready within {limit}."),
    }
}

fn describe_no_leader(response: Option<&Excerpt>) -> String {
    let actual = match response {
        Some(response) => format!("it responded to `leader` with {response}"),
        None => "it did not respond to `leader`".to_owned(),
    };
    format!("The adapter did not name a leader: {actual}.")
}

fn describe_adapter_exit(
    client: &str,
    exit: &ExitSummary,
    request: Option<&Excerpt>,
    output: Option<&OutputTail>,
) -> String {
    let mut text = format!("The adapter of {client} exited ({})", exit.status);
    if let Some(request) = request {
        text += &format!(" after the request {request}");
    }
    text.push('.');

    if let Some(error) = exit.describe_error() {
        text += &format!(" {error}.");
    }
    if let Some(output) = output {
        text += &format!(" {output}");
    }
    text
}

impl Exchange {
    fn describe(&self, node: &str) -> String {
        format!(
            "{node} responded to {} with {}",
            self.request, self.response
        )
    }
}

impl FormatMistake {
    fn hint(self) -> &'static str {
        match self {
            Self::PythonDict => "This looks like a Python dict. Serialize it with json.dumps(...).",
            Self::JavascriptObject => {
                "This looks like a JavaScript object. Serialize it with JSON.stringify(...)."
            }
            Self::GoMap => "This looks like a Go map. Serialize it with json.Marshal.",
            Self::Indented => {
                "Each message must be on a single line. Print JSON without indentation."
            }
            Self::TwoMessages => {
                "The line may contain two messages. End each message with a newline."
            }
        }
    }
}

impl InitOutput {
    fn describe(&self, node: &str, timeout_ms: u64) -> String {
        let limit = seconds(timeout_ms);
        match self {
            Self::Nothing(_) => format!("{node} did not respond to init within {limit}."),
            Self::Unterminated(text) => format!(
                "{node} wrote a message without a newline: {text}. As a result, init timed out \
                 after {limit}."
            ),
            Self::Line(line) => {
                format!("{node} did not respond to init within {limit}, but wrote {line}.")
            }
        }
    }

    fn hint(&self, node: &str, msg_id: u64) -> String {
        const FLUSH_HINT: &str = "flush stdout after each line, or turn its buffering off";
        match self {
            Self::Nothing(language) => format!(
                "The usual cause is buffered output: {}. Also check that the program handles init \
                 without waiting for the end of its input. If the program starts slowly, raise \
                 --init-timeout.",
                language.map_or(FLUSH_HINT, |language| language.facts().flush_hint)
            ),
            Self::Unterminated(_) => {
                "End every message with a newline (\\n), then flush stdout.".to_owned()
            }
            Self::Line(_) => format!(
                "Send the response to the init request's src, and set in_reply_to to the \
                 request's msg_id: `{{\"src\": \"{node}\", \"dest\": \"c0\", \"body\": {{\"type\": \
                 \"init_ok\", \"in_reply_to\": {msg_id}}}}}`."
            ),
        }
    }
}

impl ServerStage {
    /// Describes the status of a server's exit at this stage.
    fn describe_exit(self, exit: &ExitSummary) -> String {
        let status = match exit.status {
            ExitStatus::Code(code) => format!("code {code}"),
            status => status.to_string(),
        };
        let when = match self {
            Self::Forming if exit.status == ExitStatus::Code(0) => {
                "before the cluster formed. A server must stay in the foreground"
            }
            Self::Forming => "before the cluster formed",
            Self::Starting => "before it was ready",
            Self::Running => "during the run",
        };
        format!("{status} {when}")
    }
}
