//! Parses a single event in Jepsen's EDN format.

use clojure_reader::edn::{Edn, read};
use clojure_reader::error::{Code, Error};
use serde_json::{Map, Number, Value};

use super::error::format_excerpt;
use crate::history::event_kind::EventKind;
use crate::history::value::MAX_DEPTH;
use crate::history::{Event, HistoryBuilder, Origin, ReadError, Val, ValueTable};

/// The error message for a form that exceeds the nesting limit.
pub(super) const TOO_DEEP_MESSAGE: &str = "Lists and maps are nested more than 127 levels deep.";

/// The source text of a form (a top-level EDN value) and the line on which it starts.
struct FormSource<'a> {
    text: &'a str,
    line: u32,
}

impl FormSource<'_> {
    fn error(&self, message: impl Into<String>) -> ReadError {
        self.error_at(0, None, message.into())
    }

    /// Creates an error located `line_offset` lines after the start of the form.
    fn error_at(&self, line_offset: usize, column: Option<usize>, message: String) -> ReadError {
        let line = self.text.lines().nth(line_offset).unwrap_or_default();
        ReadError {
            line: self.line + line_offset as u32,
            column: column.map(|column| column as u32),
            excerpt: format_excerpt(line.as_bytes()),
            message,
        }
    }
}

/// Parses `form`, one top-level EDN value that starts on `line`, and adds its event to `builder`.
/// Returns `false` if the whole form is discarded with `#_`.
///
/// # Errors
///
/// Fails if the form is not a valid event or is inconsistent with earlier events.
pub(super) fn push_form(
    builder: &mut HistoryBuilder,
    line: u32,
    form: &[u8],
) -> Result<bool, ReadError> {
    let (text, is_utf8) = match std::str::from_utf8(form) {
        Ok(text) => (text, true),
        Err(error) => {
            let text = form.get(..error.valid_up_to()).unwrap_or_default();
            (std::str::from_utf8(text).unwrap_or_default(), false)
        }
    };
    let source = FormSource { text, line };
    if !is_utf8 {
        let message = "Invalid UTF-8. A history must be UTF-8 text.";
        let line_offset = text.lines().count().saturating_sub(1);
        return Err(source.error_at(line_offset, None, message.to_owned()));
    }
    let form = match read(text) {
        Ok((form, _)) => form,
        // The parser reports a location for an incomplete form, but not for a fully discarded one.
        Err(error) if error.line.is_none() => return Ok(false),
        Err(error) => return Err(syntax_error(&source, &error)),
    };
    if let Some(message) = find_unsupported(&form, MAX_DEPTH + 1) {
        return Err(source.error(message));
    }
    push_event(&source, builder, &form)?;
    Ok(true)
}

fn push_event(
    source: &FormSource<'_>,
    builder: &mut HistoryBuilder,
    form: &Edn<'_>,
) -> Result<(), ReadError> {
    let Edn::Map(fields) = strip_tags(form) else {
        let message =
            "Expected an event map such as {:process 0, :type :invoke, :f :read, :value nil}.";
        return Err(source.error(message));
    };
    let field = |name: &'static str| fields.get(&Edn::key(name)).map(strip_tags);
    let process = match field("process") {
        Some(Edn::Nil) => return Ok(()),
        Some(Edn::Key(name)) if name == "nemesis" => {
            if let Some(Edn::Key(function)) = field("f") {
                let time_ns = match field("time") {
                    Some(Edn::Int(time_ns)) => u64::try_from(*time_ns).ok(),
                    _ => None,
                };
                builder.push_nemesis(function, time_ns);
            }
            return Ok(());
        }
        Some(process) => intern_edn(builder.values_mut(), process),
        None => return Err(source.error("This event has no :process.")),
    };
    let kind = match field("type") {
        Some(Edn::Key(name)) => parse_kind(name),
        _ => None,
    };
    let kind = kind.ok_or_else(|| {
        source.error("The :type of an event must be :invoke, :ok, :fail or :info.")
    })?;
    let Some(Edn::Key(function) | Edn::Str(function) | Edn::Symbol(function)) = field("f") else {
        return Err(source.error("This event has no :f (function name)."));
    };
    let time_ns = match field("time") {
        None | Some(Edn::Nil) => None,
        Some(Edn::Int(time_ns @ 0..)) => Some(time_ns.cast_unsigned()),
        Some(_) => {
            return Err(source.error("The :time must be a non-negative integer (nanoseconds)."));
        }
    };
    let mut value = |name: &'static str| {
        field(name).map_or(Val::NULL, |edn| intern_edn(builder.values_mut(), edn))
    };
    let (key, node, value) = (value("key"), value("node"), value("value"));
    let origin = match kind {
        EventKind::Invoke => Origin {
            node,
            is_final: matches!(field("final"), Some(Edn::Bool(true))),
        },
        _ => Origin::default(),
    };
    let event = Event {
        line: source.line,
        process,
        kind,
        function,
        key,
        value,
        time_ns,
        origin,
    };
    let result = builder.push(&event);
    result.map_err(|error| source.error(error.to_string()))
}

fn parse_kind(name: &str) -> Option<EventKind> {
    match name {
        "invoke" => Some(EventKind::Invoke),
        "ok" => Some(EventKind::Ok),
        "fail" => Some(EventKind::Fail),
        "info" => Some(EventKind::Info),
        _ => None,
    }
}

fn strip_tags<'a, 'e>(mut edn: &'a Edn<'e>) -> &'a Edn<'e> {
    while let Edn::Tagged(_, inner) = edn {
        edn = inner;
    }
    edn
}

/// Returns an error message if the form is nested too deeply or contains a non-finite number.
fn find_unsupported(edn: &Edn<'_>, max_depth: u8) -> Option<&'static str> {
    let Some(remaining_depth) = max_depth.checked_sub(1) else {
        return Some(TOO_DEEP_MESSAGE);
    };
    let check_child = |edn| find_unsupported(edn, remaining_depth);
    match edn {
        Edn::Vector(items) | Edn::List(items) => items.iter().find_map(check_child),
        Edn::Set(items) => items.iter().find_map(check_child),
        Edn::Map(fields) => {
            let mut fields = fields.iter();
            fields.find_map(|(name, value)| check_child(name).or_else(|| check_child(value)))
        }
        Edn::Tagged(_, edn) => check_child(edn),
        Edn::Double(double) if !double.is_finite() => Some("Number out of range."),
        _ => None,
    }
}

/// Interns a form. Most values are integers, which need no allocation.
fn intern_edn(values: &mut ValueTable, edn: &Edn<'_>) -> Val {
    match edn {
        Edn::Nil => Val::NULL,
        Edn::Int(integer) => {
            Val::from_integer(*integer).unwrap_or_else(|| values.intern(&to_json(edn)))
        }
        Edn::Vector(items) | Edn::List(items) => {
            let items: Vec<Val> = items.iter().map(|item| intern_edn(values, item)).collect();
            values.intern_list(items)
        }
        _ => values.intern(&to_json(edn)),
    }
}

fn to_json(edn: &Edn<'_>) -> Value {
    match edn {
        Edn::Vector(items) | Edn::List(items) => items.iter().map(to_json).collect(),
        Edn::Set(items) => items.iter().map(to_json).collect(),
        Edn::Map(fields) => {
            let fields = fields
                .iter()
                .map(|(name, value)| (to_json_key(name), to_json(value)));
            Value::Object(fields.collect::<Map<_, _>>())
        }
        Edn::Key(name) => format!(":{name}").into(),
        Edn::Symbol(text) | Edn::Str(text) => text.as_ref().into(),
        Edn::Int(integer) => (*integer).into(),
        Edn::Tagged(_, inner) => to_json(inner),
        // Non-finite numbers have already been rejected.
        Edn::Double(double) => Number::from_f64(double.0).map_or(Value::Null, Value::Number),
        Edn::Char(char) => char.to_string().into(),
        Edn::Bool(bool) => (*bool).into(),
        Edn::Nil => Value::Null,
        other => other.to_string().into(),
    }
}

fn to_json_key(edn: &Edn<'_>) -> String {
    match to_json(edn) {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

/// Returns the error message for input that ends in the middle of a form.
pub(super) fn unexpected_eof_message() -> String {
    "Unexpected end of file. The history may have been truncated.".to_owned()
}

fn syntax_error(source: &FormSource<'_>, error: &Error) -> ReadError {
    let is_at_end = error.ptr == Some(source.text.len());
    let message = match &error.code {
        Code::UnexpectedEOF if is_at_end => unexpected_eof_message(),
        Code::UnexpectedEOF => "This map has a key without a value.".to_owned(),
        Code::UnmatchedDelimiter(found) => format!("Unmatched `{found}`."),
        Code::InvalidNumber => "This number is invalid or does not fit in 64 bits.".to_owned(),
        other => format!("Invalid EDN ({other:?})."),
    };
    let line_offset = error.line.map_or(0, |line| line.saturating_sub(1));
    source.error_at(line_offset, error.column, message)
}

#[cfg(test)]
mod tests {
    use crate::history::{History, read_edn, read_json_lines};

    fn format_ops(history: &History) -> Vec<String> {
        let show = |value| history.values.display(value);
        let ops = history.ops.iter().map(|op| {
            format!(
                "{} {} {} {}-{} {:?}",
                show(history.processes[op.process as usize]),
                history.functions[usize::from(op.function)],
                show(op.argument) + &show(op.response),
                op.call_line,
                op.ret_line,
                op.outcome
            )
        });
        ops.collect()
    }

    const LINES: &str = "
        {:type :invoke, :f :write, :value 3, :process 7, :time 5}
        {:type :info, :f :start, :process :nemesis}
        ; a comment
        #jepsen.history.Op{:index 1, :type :ok, :f :write, :value 3, :process 7,
                           :time 9}
        {:process 8, :type :invoke, :f :read, :value nil}
        {:process 8, :type :ok, :f :read, :value [1 #{2} {:a \"b\"} 2.5 :k \\x true]}";

    #[test]
    fn parses_events_with_and_without_outer_vector() {
        let expected = [
            "7 write 33 2-5 Ok",
            r#"8 read null[1,[2],{":a":"b"},2.5,":k","x",true] 7-8 Ok"#,
        ];
        let (history, error) = read_edn(LINES.as_bytes());
        assert_eq!(error, None);
        assert_eq!(format_ops(&history), expected);
        assert_eq!((history.ops[0].call_ns, history.ops[0].ret_ns), (5, 9));
        assert_eq!(
            history.faults.merged_spans(),
            [(1, crate::history::timed_op::NEVER)]
        );
        let (history, error) = read_edn(format!("[{LINES}\n]").as_bytes());
        assert_eq!(error, None);
        assert_eq!(format_ops(&history), expected);
    }

    #[test]
    fn edn_and_json_parse_to_same_history() {
        let edn = "{:process 0 :type :invoke :f :cas :value [1 2]}
                   {:process 0 :type :fail :f :cas :value [1 2]}";
        let json = "{\"process\":0,\"type\":\"invoke\",\"f\":\"cas\",\"value\":[1,2]}
                   {\"process\":0,\"type\":\"fail\",\"f\":\"cas\",\"value\":[1,2]}";
        assert_eq!(
            format_ops(&read_edn(edn.as_bytes()).0),
            format_ops(&read_json_lines(json.as_bytes()).0)
        );
    }

    #[test]
    fn errors_report_location() {
        let error = |text: &str| {
            let (_, error) = read_edn(text.as_bytes());
            error.expect("the input is invalid").to_string()
        };
        let invocation = "{:process 0 :type :invoke :f :read}\n";
        let cases = [
            (
                format!("{invocation}{{:process 0 :type"),
                "line 2, column 18: Unexpected end of file",
            ),
            (format!("[{invocation}"), "line 2: Unexpected end of file"),
            (
                format!("{invocation}{{:process 0,\n :type :ok)}}"),
                "line 3, column 11: Unmatched `)`. Input: ` :type :ok)`.",
            ),
            (
                format!("{invocation}{{:process}}\n"),
                "line 2, column 10: This map has a key without a value.",
            ),
            (
                invocation.replace("}", " :value 99999999999999999999}"),
                "line 1, column 43: This number is invalid or does not fit in 64 bits.",
            ),
            (
                invocation.replace("}", " :value 1e999}"),
                "line 1: Number out of range.",
            ),
            (
                invocation.replace("}", " :time -1}"),
                "line 1: The :time must be a non-negative integer (nanoseconds).",
            ),
            (
                invocation.replace("}", &format!(" :value {}}}", "[".repeat(1_000_000))),
                "line 1: Lists and maps are nested more than 127 levels",
            ),
            (
                invocation.replace("}", &format!(" :value {}1}}", "#a ".repeat(100_000))),
                "line 1: Lists and maps are nested more than 127 levels",
            ),
            (
                "{:process 0 :type :begin}".to_owned(),
                "line 1: The :type of an event must be :invoke, :ok, :fail or :info.",
            ),
            (
                "read 1".to_owned(),
                "line 1: Expected an event map such as {:process 0, ",
            ),
        ];
        for (text, expected) in cases {
            let message = error(&text);
            assert!(message.starts_with(expected), "{message}");
        }
        let mut bytes = invocation.as_bytes().to_vec();
        bytes.extend(b"{:process 0,\n :f \"\xff\"}");
        let (history, error) = read_edn(&bytes);
        assert_eq!(
            (history.ops.len(), error.map(|error| error.line)),
            (1, Some(3))
        );
        assert_eq!(
            read_edn(format!("{invocation}oops").as_bytes()).0.ops.len(),
            1
        );
    }
}
