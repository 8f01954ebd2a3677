//! Generates the tables of error codes, protocol problems and exit codes.

use protocol::ERROR_CODES;
use results::Exit;
use workloads::event::{Problem, ProblemCategory};

use super::markdown::{inline_code, table};

/// Renders the table of the protocol's error codes.
pub(crate) fn render_error_codes() -> String {
    let rows = ERROR_CODES.iter().map(|error| {
        let definite = if error.definite { "yes" } else { "no" };
        vec![
            error.code.to_string(),
            inline_code(error.name),
            definite.to_owned(),
            error.doc.to_owned(),
        ]
    });
    table(&["Code", "Name", "Definite", "Meaning"], rows)
}

/// Renders the table of protocol errors and warnings.
pub(crate) fn render_problems() -> String {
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
    table(&["Problem", "Check", "Meaning"], rows)
}

/// Renders the table of exit codes.
pub(crate) fn render_exit_codes() -> String {
    let row = |exit: &Exit| vec![exit.code().to_string(), exit.description().to_owned()];
    table(&["Code", "Meaning"], Exit::ALL.iter().map(row))
}
