//! Messages and hints for nodes that fail to initialize or exit unexpectedly.

use workloads::event::Problem;

use crate::engine::lines::quote;
use crate::engine::recorder::Message;
use crate::engine::{Engine, ExitInfo};

/// Describes the unexpected exit of a node, starting with its error if there is one. `last` is the
/// last message delivered to the node, or `None` if it had not responded to `init`.
pub(in crate::engine) fn describe_exit(
    id: &str,
    exit: &ExitInfo,
    last: Option<&Message>,
) -> String {
    let when = match last {
        Some(_) => "in the middle of the run",
        None => "before it answered init",
    };
    let after = last.map_or(String::new(), |message| {
        format!(
            ", after the message {}",
            quote(message.body.get().as_bytes())
        )
    });
    let status = &exit.description;
    match &exit.error {
        Some(error) => format!("{error}{after}. {id} ended by itself {when}: {status}."),
        None => format!("{id} ended by itself {when}{after}: {status}."),
    }
}

/// Returns the hint for a node that exited with code 0, or an empty string for any other status.
pub(in crate::engine) fn exit_hint(exit: &ExitInfo) -> String {
    let text = "The program came to its end without an error. It must go on reading lines until \
                its input ends.";
    if exit.code == Some(0) { text } else { "" }.to_owned()
}

/// Returns the message and hint for a node that did not respond to a setup request such as
/// `topology`.
pub(in crate::engine) fn describe_setup_timeout(
    id: &str,
    limit_s: f64,
    msg_id: u64,
    reply: &str,
) -> (String, String) {
    let request = reply.trim_end_matches("_ok");
    let message = format!("{id} did not answer {request} within {limit_s} s.");
    let hint = format!(
        "Answer it like any request, here with `{{\"type\": \"{reply}\", \"in_reply_to\": {msg_id}}}`."
    );
    (message, hint)
}

const NEWLINE_HINT: &str = "End every message with a newline (\\n), then flush stdout.";

impl Engine<'_> {
    /// Records that a node wrote `text` without a terminating newline. This never affects the run
    /// or its verdict, only the explanation of a later timeout.
    pub fn record_unterminated(&mut self, node: usize, text: &[u8]) {
        self.nodes[node].unterminated = Some(text.to_vec());
    }

    /// Describes the message that a node has written without a newline, if there is one.
    pub(in crate::engine) fn describe_missing_newline(&self, node: usize) -> Option<String> {
        let text = quote(self.nodes[node].unterminated.as_ref()?);
        let id = &self.nodes[node].id;
        Some(format!("{id} wrote a message without a newline: {text}"))
    }

    /// Returns the message and hint for a node that did not respond to `init` in time.
    pub(in crate::engine) fn describe_init_timeout(&self, node: usize) -> (String, String) {
        let id = &self.nodes[node].id;
        let limit_s = self.plan.options.init_timeout as f64 / 1000.0;
        let message = format!("{id} did not answer init within {limit_s} s");
        if let Some(cause) = self.describe_missing_newline(node) {
            return (format!("{cause}. So {message}."), NEWLINE_HINT.to_owned());
        }
        match &self.nodes[node].first_line {
            Some(line) => (
                format!("{message}, but wrote {line}."),
                self.init_ok_hint(node),
            ),
            None => (format!("{message}."), self.flush_hint()),
        }
    }

    /// Returns a language-specific hint about logging to stderr, if the problem is non-JSON output
    /// and the language is known.
    pub(in crate::engine) fn logging_hint(&self, problem: Problem) -> Option<String> {
        let language = self.limits.language?;
        let plain = problem.kind().hint().strip_suffix('.')?;
        (problem == Problem::NotJson).then(|| format!("{plain}: {}.", language.stderr_hint))
    }

    /// Returns the hint for a node that wrote nothing, usually because its stdout is buffered.
    fn flush_hint(&self) -> String {
        let flush = self.limits.language.map_or(
            "flush stdout after each line, or turn its buffering off",
            |l| l.flush_hint,
        );
        format!(
            "The usual cause is output that stays in a buffer: {flush}. Otherwise the program \
             needs longer to start (--init-timeout MS), waits for the end of its input, or does \
             not handle init."
        )
    }

    /// Returns the hint for a node that wrote something other than a valid `init_ok`.
    fn init_ok_hint(&self, node: usize) -> String {
        let id = &self.nodes[node].id;
        let incarnation = self.nodes[node].incarnation;
        let msg_id = self.admin.sole_pending_id(node, incarnation).unwrap_or(1);
        format!(
            "The answer goes to the src of init and has its msg_id as in_reply_to: \
             `{{\"src\": \"{id}\", \"dest\": \"c0\", \"body\": {{\"type\": \"init_ok\", \
             \"in_reply_to\": {msg_id}}}}}`."
        )
    }
}
