//! What to say about a node that does not get ready or does not stay.

use workloads::problem::Problem;

use super::Core;
use super::lines::quote;
use super::recorder::Message;

/// That a node ended by itself: the error first if there is one, then the message that it had been
/// given last, which is none of interest before it answered `init`.
pub(super) fn told_end(id: &str, how: &str, error: Option<&str>, last: Option<&Message>) -> String {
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
    match error {
        Some(error) => format!("{error}{after}. {id} ended by itself {when}: {how}."),
        None => format!("{id} ended by itself {when}{after}: {how}."),
    }
}

/// What to do about a program that ended by itself, where its stderr has nothing to say.
pub(super) fn exit_hint(how: &str) -> String {
    let text = "The program came to its end without an error. It must go on reading lines until \
                its input ends.";
    if how == "exit code 0" { text } else { "" }.to_owned()
}

/// That a node did not answer the workload's set-up request, such as `topology`, and how to.
pub(super) fn no_setup_ok(id: &str, limit_s: f64, msg_id: u64, reply: &str) -> (String, String) {
    let request = reply.trim_end_matches("_ok");
    let what = format!("{id} did not answer {request} within {limit_s} s.");
    let hint = format!(
        "Answer it like any request, here with `{{\"type\": \"{reply}\", \"in_reply_to\": {msg_id}}}`."
    );
    (what, hint)
}

const NEWLINE_HINT: &str = "End every message with a newline (\\n), then flush stdout.";

impl Core<'_> {
    /// Records that a node's output pauses after `text`, without a newline. This never affects the
    /// run or its verdict, only the explanation of a later timeout.
    pub fn note_unterminated(&mut self, node: usize, text: &[u8]) {
        self.nodes[node].unterminated = Some(text.to_vec());
    }

    /// Describes the message that a node has written without a newline, if there is one.
    pub(super) fn missing_newline(&self, node: usize) -> Option<String> {
        let text = quote(self.nodes[node].unterminated.as_ref()?);
        let id = &self.nodes[node].id;
        Some(format!("{id} wrote a message without a newline: {text}"))
    }

    /// That a node did not answer `init` in time, and what to do about it.
    pub(super) fn no_init_ok(&self, node: usize) -> (String, String) {
        let id = &self.nodes[node].id;
        let limit_s = self.plan.options.init_timeout as f64 / 1000.0;
        let what = format!("{id} did not answer init within {limit_s} s");
        if let Some(cause) = self.missing_newline(node) {
            return (format!("{cause}. So {what}."), NEWLINE_HINT.to_owned());
        }
        match &self.nodes[node].said {
            Some(line) => (
                format!("{what}, but wrote {line}."),
                self.init_ok_hint(node),
            ),
            None => (format!("{what}."), self.flush_hint()),
        }
    }

    /// For a node whose stdout has something else than messages, in the words of its language.
    pub(super) fn hint_for_logs(&self, problem: Problem) -> Option<String> {
        let language = self.limits.language?;
        let plain = problem.def().hint.strip_suffix('.')?;
        (problem == Problem::NotJson).then(|| format!("{plain}: {}.", language.log))
    }

    /// For a node that is silent.
    fn flush_hint(&self) -> String {
        let flush = self.limits.language.map_or(
            "flush stdout after each line, or turn its buffering off",
            |l| l.flush,
        );
        format!(
            "The usual cause is output that stays in a buffer: {flush}. Otherwise the program \
             needs longer to start (--init-timeout MS), waits for the end of its input, or does \
             not handle init."
        )
    }

    /// For a node that says something else: what the answer looks like.
    fn init_ok_hint(&self, node: usize) -> String {
        let id = &self.nodes[node].id;
        let incarnation = self.nodes[node].incarnation;
        let msg_id = self.admin.only_pending(node, incarnation).unwrap_or(1);
        format!(
            "The answer goes to the src of init and has its msg_id as in_reply_to: \
             `{{\"src\": \"{id}\", \"dest\": \"c0\", \"body\": {{\"type\": \"init_ok\", \
             \"in_reply_to\": {msg_id}}}}}`."
        )
    }
}
