//! The registry of problems that a node can cause, used by the `protocol`, `crash` and `progress`
//! checks and their documentation.

use serde::{Serialize, Serializer};

/// The category of a problem, which determines the check that reports it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProblemCategory {
    /// A violation of the wire protocol.
    Protocol,
    /// The node exited unexpectedly or could not be started.
    Crash,
    /// The node does not respond.
    Progress,
    /// A warning that does not fail any check.
    Note,
}

/// The name, category and documentation of a kind of problem.
#[derive(Debug, Clone, Copy)]
pub struct ProblemDef {
    /// The problem's name, which is also the anomaly type.
    pub name: &'static str,
    /// The category, which determines the check that reports the problem.
    pub category: ProblemCategory,
    /// A description of the problem.
    pub doc: &'static str,
    /// How to fix it. This text is recorded in journals, so changing it changes journal hashes.
    /// Pass it through `display_text` before showing it.
    pub hint: &'static str,
}

macro_rules! problems {
    ($($variant:ident = $name:literal, $judge:ident, $doc:literal, $hint:literal;)+) => {
        /// A kind of problem that a node can cause.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Problem {
            $(#[doc = $doc] $variant,)+
        }

        impl Problem {
            /// All kinds of problem.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)+];

            /// Returns the definition of this kind of problem.
            #[must_use]
            pub fn def(self) -> &'static ProblemDef {
                match self {
                    $(Self::$variant => &ProblemDef {
                        name: $name, category: ProblemCategory::$judge, doc: $doc, hint: $hint,
                    },)+
                }
            }
        }
    };
}

problems! {
    NotJson = "not-json", Protocol,
        "A line on stdout is not valid JSON.",
        "Only messages may go to stdout. Print logs to stderr.";
    NotUtf8 = "not-utf8", Protocol,
        "A line on stdout is not valid UTF-8.",
        "Write text, encoded as UTF-8; binary data can be sent as base64 in a string.";
    BadEnvelope = "bad-envelope", Protocol,
        "A line on stdout is valid JSON but is not a message.",
        "A message is an object with the strings src and dest and the object body.";
    LineTooLong = "line-too-long", Protocol,
        "A line on stdout exceeded the length limit and was dropped.",
        "Send what changed instead of everything, or split it over several messages.";
    PartialLine = "half-line", Protocol,
        "The node exited in the middle of writing a line.",
        "Write each message with its newline in one go, and flush before exiting.";
    UnknownSource = "unknown-source", Protocol,
        "A message's `src` field names an unknown sender.",
        "src is the node's own id: the node_id of init, not a fixed name.";
    ForeignSource = "foreign-source", Note,
        "A message's `src` field does not match the node that sent it. A node may set `src` to an \
         ID other than its own only when forwarding a client request.",
        "";
    UnknownDestination = "unknown-destination", Protocol,
        "A message's `dest` field names an unknown recipient.",
        "Answer to the src of the request; send to peers by the ids in node_ids of init.";
    ForbiddenService = "forbidden-service", Protocol,
        "A message is addressed to a service, but this run does not allow services.",
        "Keep the state in the nodes, and send messages only to clients and to the node_ids of init.";
    MissingInReplyTo = "missing-in-reply-to", Protocol,
        "A message to a client has no `in_reply_to` field.",
        "Copy the request's msg_id into the answer's in_reply_to.";
    BadInReplyTo = "bad-in-reply-to", Protocol,
        "A response's `in_reply_to` field is not a number.",
        "in_reply_to is the request's msg_id as a number: 3, not \"3\".";
    UnsolicitedReply = "reply-to-nobody", Protocol,
        "A client received a response to a request that it never sent.",
        "in_reply_to must be the msg_id of the request that is answered, and dest its src.";
    MalformedReply = "malformed-reply", Protocol,
        "A response has the wrong message type, a missing field, or a field of the wrong type.",
        "Compare the answer with the one expected, field by field.";
    MessageStorm = "message-storm", Protocol,
        "Traffic between nodes keeps growing, never dies down, or is extremely heavy (tens of \
         thousands of messages per second and thousands per operation). In virtual time, a message \
         storm stops the run.",
        "The usual cause: what comes in is sent on to everybody, also what was seen already. Remember what you have seen, send on only what is new, and do not answer an answer.";
    ExcessMessages = "needless-messages", Note,
        "The nodes continuously send far more messages than the operations require. The extra \
         traffic is not a failure, but it would not scale to a large cluster.",
        "Send on only what is new, and let some time pass before a message that answers an answer.";
    LateReply = "late-reply", Note,
        "A response arrived after the client had timed out.",
        "";
    DuplicateReply = "second-reply", Note,
        "A request received more than one response.",
        "";
    NullForList = "null-for-list", Note,
        "A response contains `null` instead of a list. Go encodes a nil slice as `null`. \
         Splitbrain and Maelstrom treat `null` as an empty list, but stricter clients reject it.",
        "Begin with an empty list: in Go, list := []int{}.";
    DecimalNumber = "decimal-number", Note,
        "A response contains a floating-point number where an integer is expected (`3.0` instead \
         of `3`). Splitbrain treats `3.0` as `3`, but Maelstrom and stricter clients reject it.",
        "Keep whole numbers in a type for whole numbers, not in a double.";
    OmittedField = "left-out-field", Note,
        "A response omits a list, number or boolean field. Splitbrain treats the missing field as \
         `[]`, `0` or `false`, but Maelstrom and stricter clients reject the response.",
        "Write the field also when it is empty: in Go, without omitempty.";
    ByteOrderMark = "byte-order-mark", Note,
        "A line on stdout starts with a byte order mark, which was ignored.",
        "Write UTF-8 without it; in C#, new UTF8Encoding(false).";
    StdoutLog = "stdout-log", Note,
        "A line on stdout is not a message. The line was ignored because `--lenient` is set.",
        "Print logs to stderr.";
    NotReading = "not-reading", Note,
        "The node did not read its stdin fast enough, so messages to it were dropped.",
        "Read stdin in a loop of its own and do not block while handling a message.";
    StartFailed = "start-failed", Crash,
        "The program could not be started.",
        "";
    Exited = "exited", Crash,
        "The node exited unexpectedly.",
        "Look at the last lines of its stderr below.";
    NoInitOk = "no-init-ok", Progress,
        "The node did not respond to `init` in time.",
        "The usual cause is output that is not flushed.";
    NoSetupOk = "no-setup-ok", Progress,
        "The node did not respond in time to the workload's setup request, such as `topology`.",
        "Answer it like any request: type with _ok, and in_reply_to.";
    EndlessLoop = "endless-loop", Progress,
        "The node kept computing for longer than the timeout without responding to a pending \
         request. In virtual time, an endless loop stops the run.",
        "Look for a loop whose condition never changes, beginning at what the message leads to. If it needs that long, allow it with --cpu-limit S.";
    InitRefused = "init-refused", Progress,
        "The node responded to `init` with something other than `init_ok`.",
        "Answer {\"type\":\"init_ok\",\"in_reply_to\":...} with the msg_id of the init.";
}

impl Serialize for Problem {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.def().name)
    }
}
