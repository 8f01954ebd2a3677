//! Parses histories drawn as ASCII diagrams, for tests and documentation.
//!
//! Each line is a process, and time runs from left to right. A `|` marks an invocation or a
//! completion:
//!
//! ```text
//! 0: |-- write 1 --|      |-- read 2 --|
//! 1:       |-- write 2 --...
//! ```
//!
//! An operation that ends in `...` is indeterminate, and one that ends in `-x` failed.

use super::error::format_excerpt;
use crate::history::event_kind::EventKind;
use crate::history::{Event, HistoryBuilder, Origin, ParsedHistory, ReadError, Val, ValueTable};
use crate::interface::{Function, Interface};

/// Parses a history from an ASCII diagram.
///
/// `read` is followed by its response. Any other function is followed by its argument, and then by
/// `=` and the response if the two differ: `contains 5 = true`.
#[must_use]
pub fn read_diagram(text: &str) -> ParsedHistory {
    let mut builder = HistoryBuilder::default();
    let mut marks = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        if line.trim().is_empty() {
            continue;
        }
        match parse_marks(number, line) {
            Ok(line_marks) => marks.extend(line_marks),
            Err(error) => return (builder.finish(), Some(error)),
        }
    }

    // Within a column, invocations come before completions, so operations that touch are
    // concurrent.
    marks.sort_by_key(|mark| (mark.column, mark.kind != EventKind::Invoke));
    for mark in marks {
        if let Err(error) = mark.add_to(&mut builder) {
            return (builder.finish(), Some(error));
        }
    }
    (builder.finish(), None)
}

/// An event in a diagram: `|`, `...` or `x`.
struct Mark<'a> {
    line: u32,
    column: usize,
    process: i64,
    kind: EventKind,
    function: &'a str,
    value: &'a str,
}

impl Mark<'_> {
    fn add_to(&self, builder: &mut HistoryBuilder) -> Result<(), ReadError> {
        let values = builder.values_mut();
        let is_read = Interface::Register.function(self.function) == Some(Function::Read);
        let (argument_json, response_json) = match self.value.split_once('=') {
            Some(sides) => sides,
            None if is_read => ("", self.value),
            None => (self.value, self.value),
        };
        let argument = self.intern(argument_json, values)?;
        let response = self.intern(response_json, values)?;

        let event = Event {
            line: self.line,
            process: values.intern(&self.process.into()),
            kind: self.kind,
            function: self.function,
            key: Val::NULL,
            value: if self.kind == EventKind::Invoke {
                argument
            } else {
                response
            },
            time_ns: None,
            origin: Origin::default(),
        };
        builder
            .push(&event)
            .map_err(|cause| self.error(cause.to_string()))
    }

    /// Interns an argument or a response. An omitted one is null.
    fn intern(&self, json: &str, values: &mut ValueTable) -> Result<Val, ReadError> {
        let json = json.trim();
        if json.is_empty() {
            return Ok(Val::NULL);
        }
        let value = serde_json::from_str(json).map_err(|cause| self.error(format!("{cause}.")))?;
        Ok(values.intern(&value))
    }

    /// Creates an error that points to this mark.
    fn error(&self, message: String) -> ReadError {
        ReadError {
            line: self.line,
            column: Some(self.column as u32 + 1),
            excerpt: format!("{} {}", self.function, self.value),
            message,
        }
    }
}

fn parse_marks(line_number: u32, line: &str) -> Result<Vec<Mark<'_>>, ReadError> {
    let error_at = |column: usize, message: &str| ReadError {
        line: line_number,
        column: Some(column as u32 + 1),
        excerpt: format_excerpt(line.as_bytes()),
        message: message.to_owned(),
    };
    let Some((label, timeline)) = line.split_once(':') else {
        return Err(error_at(0, "Expected `process: operations`."));
    };
    let Ok(process) = label.trim().parse() else {
        return Err(error_at(0, "The process must be a number."));
    };

    let mut marks = Vec::new();
    let mut cursor = line.len() - timeline.len();
    while let Some(gap) = line[cursor..].find('|') {
        let start = cursor + gap;
        let body = &line[start + 1..];
        let Some((length, outcome)) = find_completion(body) else {
            return Err(error_at(
                start,
                "This operation must end with `|`, `...` or `-x`.",
            ));
        };
        let end = start + 1 + length;

        let words = body[..length].trim_matches(['-', ' ']);
        let (function, value) = words.split_once(' ').unwrap_or((words, ""));
        for (column, kind) in [(start, EventKind::Invoke), (end, outcome)] {
            marks.push(Mark {
                line: line_number,
                column,
                process,
                kind,
                function,
                value: value.trim(),
            });
        }
        cursor = end + 1;
    }
    Ok(marks)
}

/// Returns the offset and the type of the first mark in `text` that ends an operation.
fn find_completion(text: &str) -> Option<(usize, EventKind)> {
    for offset in 0..text.len() {
        match text.as_bytes()[offset..] {
            [b'|', ..] => return Some((offset, EventKind::Ok)),
            [b'.', b'.', b'.', ..] => return Some((offset, EventKind::Info)),
            [b'-', b'x', ..] => return Some((offset + 1, EventKind::Fail)),
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_diagram() {
        let (history, error) = read_diagram(
            "
            0: |-- write 1 --|      |-- read 2 --|
            1:      |-- write 2 --...   |- cas [1,2] -x
            ",
        );
        // It is not an error that process 1 invokes another operation after an indeterminate one.
        assert!(error.is_none(), "{error:?}");
        let actual: Vec<_> = history
            .ops
            .iter()
            .map(|op| {
                let value = history.values.display(op.argument);
                (op.process, history.function_name(op), value, op.outcome)
            })
            .collect();
        assert_eq!(
            actual,
            [
                (0, "write", "1".to_owned(), EventKind::Ok),
                (1, "write", "2".to_owned(), EventKind::Info),
                (0, "read", "null".to_owned(), EventKind::Ok),
                (1, "cas", "[1,2]".to_owned(), EventKind::Fail),
            ]
        );
        assert_eq!(history.values.display(history.ops[2].response), "2");
        assert!(history.ops[0].ret > history.ops[1].call);
    }

    #[test]
    fn touching_operations_are_concurrent() {
        let (history, _) = read_diagram(
            "
            0: |- write 1 -|
            1:             |- read 1 -|
            ",
        );
        assert!(history.ops[1].call < history.ops[0].ret);
    }

    #[test]
    fn errors_report_location() {
        let error = |text: &str| {
            let (_, error) = read_diagram(text);
            error.expect("the diagram is invalid").to_string()
        };
        assert!(error("write 1").contains("Expected `process: operations`."));
        insta::assert_snapshot!(
            error("a: |-- read --|"),
            @"line 1, column 1: The process must be a number. Input: `a: |-- read --|`."
        );
        insta::assert_snapshot!(
            error("0: |-- read"),
            @"line 1, column 4: This operation must end with `|`, `...` or `-x`. Input: `0: |-- \
              read`."
        );
        assert!(error("0: |- write ? -|").contains("line 1, column 4"));
    }
}
