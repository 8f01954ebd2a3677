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
use crate::history::{Event, HistoryBuilder, Origin, ParsedHistory, ReadError, Val};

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
            Ok(found) => marks.extend(found),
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
        let error = |message: String| ReadError {
            line: self.line,
            column: Some(self.column as u32 + 1),
            excerpt: format!("{} {}", self.function, self.value),
            message,
        };
        let mut intern = |text: &str| match text.trim() {
            "" => Ok(Val::NULL),
            text => {
                let value = serde_json::from_str(text).map_err(|e| error(format!("{e}.")))?;
                Ok(builder.values_mut().intern(&value))
            }
        };
        let (argument, response) = match self.value.split_once('=') {
            Some((argument, response)) => (intern(argument)?, intern(response)?),
            None if self.function == "read" => (Val::NULL, intern(self.value)?),
            None => [intern(self.value)?; 2].into(),
        };
        let process = builder.values_mut().intern(&self.process.into());
        let event = Event {
            line: self.line,
            process,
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
            .map_err(|cause| error(cause.to_string()))
    }
}

fn parse_marks(line_number: u32, line: &str) -> Result<Vec<Mark<'_>>, ReadError> {
    let error_at = |column: usize, message: &str| ReadError {
        line: line_number,
        column: Some(column as u32 + 1),
        excerpt: format_excerpt(line.as_bytes()),
        message: message.to_owned(),
    };
    let (process, rest) = line
        .split_once(':')
        .ok_or_else(|| error_at(0, "Expected `process: operations`."))?;
    let process = process.trim().parse();
    let process = process.map_err(|_| error_at(0, "The process must be a number."))?;
    let mut marks = Vec::new();
    let mut at = line.len() - rest.len();
    while let Some(start) = line[at..].find('|').map(|found| at + found) {
        let body = &line[start + 1..];
        let end = ["|", "...", "x"].iter().filter_map(|mark| {
            let terminator = if *mark == "x" { "-x" } else { mark };
            let found = body.find(terminator)? + terminator.len() - mark.len();
            Some((found, *mark))
        });
        let (length, mark) = end
            .min()
            .ok_or_else(|| error_at(start, "This operation must end with `|`, `...` or `-x`."))?;
        let words = body[..length].trim_matches(['-', ' ']);
        let (function, value) = words.split_once(' ').unwrap_or((words, ""));
        let kind = match mark {
            "|" => EventKind::Ok,
            "x" => EventKind::Fail,
            _ => EventKind::Info,
        };
        let end = start + 1 + length;
        for (column, kind) in [(start, EventKind::Invoke), (end, kind)] {
            marks.push(Mark {
                line: line_number,
                column,
                process,
                kind,
                function,
                value: value.trim(),
            });
        }
        at = end + mark.len();
    }
    Ok(marks)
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
                let function = &history.functions[usize::from(op.function)];
                let value = history.values.display(op.argument);
                (op.process, &**function, value, op.outcome)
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
            read_diagram(text)
                .1
                .expect("the diagram is invalid")
                .to_string()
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
