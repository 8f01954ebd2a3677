//! Generates the wire protocol page, and the exit code table of a handwritten page.

use protocol::ERROR_CODES;
use results::Exit;
use workloads::event::{Problem, ProblemCategory};

use super::markdown::{GENERATED_NOTICE, code_block, inline_code, paragraph, table};

/// Renders `reference/protocol.md`.
pub(crate) fn render_page() -> String {
    let sections = [
        format!(
            "# Wire protocol\n\n{GENERATED_NOTICE}\n{}",
            envelope_section()
        ),
        format!("## Message bodies\n\n{}", bodies_section()),
        format!("## Error codes\n\n{}", errors_section()),
        format!("## Protocol errors and warnings\n\n{}", problems_section()),
    ];
    sections.join("\n")
}

/// Formats a table with the name and the description of each field.
fn field_table(fields: &[[&str; 2]]) -> String {
    let rows = fields
        .iter()
        .map(|&[name, description]| vec![name.to_owned(), description.to_owned()]);
    table(&["Field", "Description"], rows)
}

fn envelope_section() -> String {
    let intro = paragraph(
        "A node reads messages from stdin and writes messages to stdout, as one UTF-8 JSON object \
         per line. This is Maelstrom's protocol, so nodes and libraries written for Maelstrom \
         also work with Splitbrain. Write logs to stderr.",
    );
    let example = code_block(
        "json",
        r#"{"id":7,"src":"c1","dest":"n0","body":{"type":"echo","msg_id":1,"echo":"hi"}}"#,
    );
    let fields = field_table(&[
        [
            "`src`",
            "The sender: a node (`n0`, `n1`, ...) or a client (`c0`, `c1`, ...).",
        ],
        ["`dest`", "The recipient."],
        [
            "`body`",
            "A JSON object. In messages between nodes, the body can contain arbitrary fields \
             and is delivered unchanged.",
        ],
        [
            "`id`",
            "A message ID that Splitbrain assigns for debugging. Nodes can omit this field.",
        ],
    ]);
    format!("{intro}\n{example}\n{fields}")
}

fn bodies_section() -> String {
    let fields = field_table(&[
        [
            "`type`",
            "The message type. The response to a request of type `x` has type `x_ok` or `error`.",
        ],
        ["`msg_id`", "The ID of a request, chosen by the sender."],
        [
            "`in_reply_to`",
            "In a response, the `msg_id` of the request.",
        ],
    ]);
    let init = paragraph(
        "After a node starts or restarts, the first message it receives is `init`. Splitbrain \
         delivers no messages from clients or other nodes until every node has responded to \
         `init`.",
    );
    let example = code_block(
        "json",
        "{\"type\":\"init\",\"msg_id\":1,\"node_id\":\"n0\",\"node_ids\":[\"n0\",\"n1\",\"n2\"]}\n\
         {\"type\":\"init_ok\",\"in_reply_to\":1}",
    );
    format!("{fields}\n{init}\n{example}")
}

fn errors_section() -> String {
    let intro = paragraph(
        "A node that cannot complete a request responds with an error. A definite error means \
         that the operation had no effect. After any other error, the outcome is indeterminate: \
         the operation may have taken effect, or may take effect later.",
    );
    let example = code_block(
        "json",
        r#"{"type":"error","in_reply_to":5,"code":20,"text":"key x does not exist"}"#,
    );

    let rows = ERROR_CODES.iter().map(|error| {
        let definite = if error.definite { "yes" } else { "no" };
        vec![
            error.code.to_string(),
            inline_code(error.name),
            definite.to_owned(),
            error.doc.to_owned(),
        ]
    });
    let codes = table(&["Code", "Name", "Definite", "Meaning"], rows);
    format!("{intro}\n{example}\n{codes}")
}

fn problems_section() -> String {
    let intro = paragraph(
        "Splitbrain records each of these problems and quotes the offending line, if there is one. \
         Unless noted otherwise, the run continues after a problem. The Check column shows which \
         check fails when the problem occurs. Warnings do not affect the verdict.",
    );

    let rows = Problem::ALL.iter().map(|problem| {
        let check = match problem.category() {
            ProblemCategory::Protocol => "protocol",
            ProblemCategory::Start => "start",
            ProblemCategory::Crash => "crash",
            ProblemCategory::Progress => "progress",
            ProblemCategory::Note => "none (warning)",
        };
        vec![
            inline_code(problem.kind().as_str()),
            check.to_owned(),
            problem.kind().meaning().to_owned(),
        ]
    });
    format!("{intro}\n{}", table(&["Problem", "Check", "Meaning"], rows))
}

/// Renders the table of exit codes.
pub(crate) fn render_exit_codes() -> String {
    let row = |exit: &Exit| vec![exit.code().to_string(), exit.description().to_owned()];
    table(&["Code", "Meaning"], Exit::ALL.iter().map(row))
}
