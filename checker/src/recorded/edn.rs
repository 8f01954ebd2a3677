//! One event in Jepsen's EDN.

use clojure_reader::edn::{Edn, read};
use clojure_reader::error::{Code, Error};
use serde_json::{Map, Number, Value};

use super::mistake::quoted;
use super::value::LEVELS;
use super::{Event, HistoryBuilder, Origin, ReadError, Val, Values};
use crate::EventKind;

pub(super) const TOO_DEEP: &str = "Lists and maps are nested more than 127 levels deep.";

/// The text of a form, and its first line.
struct Place<'a> {
    text: &'a str,
    line: u32,
}

impl Place<'_> {
    fn error(&self, what: impl Into<String>) -> ReadError {
        self.error_at(0, None, what.into())
    }

    /// An error `lines_on` lines after the first one.
    fn error_at(&self, lines_on: usize, column: Option<usize>, what: String) -> ReadError {
        let line = self.text.lines().nth(lines_on).unwrap_or_default();
        ReadError {
            line: self.line + lines_on as u32,
            column: column.map(|column| column as u32),
            quote: quoted(line.as_bytes()),
            what,
        }
    }
}

/// Takes the event that begins in this line. Returns false if the whole form is discarded.
pub(super) fn take(
    builder: &mut HistoryBuilder,
    line: u32,
    form: &[u8],
) -> Result<bool, ReadError> {
    let (text, is_text) = match std::str::from_utf8(form) {
        Ok(text) => (text, true),
        Err(error) => {
            let text = form.get(..error.valid_up_to()).unwrap_or_default();
            (std::str::from_utf8(text).unwrap_or_default(), false)
        }
    };
    let place = Place { text, line };
    if !is_text {
        let what = "Invalid UTF-8. A history must be UTF-8 text.";
        let lines_on = text.lines().count().saturating_sub(1);
        return Err(place.error_at(lines_on, None, what.to_owned()));
    }
    let form = match read(text) {
        Ok((form, _)) => form,
        // An incomplete form has a place in the error; one that is entirely discarded has none.
        Err(error) if error.line.is_none() => return Ok(false),
        Err(error) => return Err(malformed(&place, &error)),
    };
    if let Some(what) = unusable(&form, LEVELS + 1) {
        return Err(place.error(what));
    }
    take_form(&place, builder, &form)?;
    Ok(true)
}

fn take_form(
    place: &Place<'_>,
    builder: &mut HistoryBuilder,
    form: &Edn<'_>,
) -> Result<(), ReadError> {
    let Edn::Map(fields) = untagged(form) else {
        let what =
            "Expected an event map such as {:process 0, :type :invoke, :f :read, :value nil}.";
        return Err(place.error(what));
    };
    let field = |name: &'static str| fields.get(&Edn::key(name)).map(untagged);
    let process = match field("process") {
        Some(Edn::Nil) => return Ok(()),
        Some(Edn::Key(name)) if name == "nemesis" => {
            if let Some(Edn::Key(function)) = field("f") {
                builder.take_nemesis(function);
            }
            return Ok(());
        }
        Some(process) => to_val(builder.values(), process),
        None => return Err(place.error("This event has no :process.")),
    };
    let kind = match field("type") {
        Some(Edn::Key(name)) => kind(name),
        _ => None,
    };
    let kind = kind.ok_or_else(|| {
        place.error("The :type of an event must be :invoke, :ok, :fail or :info.")
    })?;
    let Some(Edn::Key(function) | Edn::Str(function) | Edn::Symbol(function)) = field("f") else {
        return Err(place.error("This event has no :f (function name)."));
    };
    let time_ns = match field("time") {
        None | Some(Edn::Nil) => None,
        Some(Edn::Int(time_ns @ 0..)) => Some(time_ns.cast_unsigned()),
        Some(_) => {
            return Err(place.error("The :time must be a non-negative integer (nanoseconds)."));
        }
    };
    let mut value =
        |name: &'static str| field(name).map_or(Val::NULL, |edn| to_val(builder.values(), edn));
    let (key, node, value) = (value("key"), value("node"), value("value"));
    let origin = match kind {
        EventKind::Invoke => Origin {
            node,
            is_final: matches!(field("final"), Some(Edn::Bool(true))),
        },
        _ => Origin::default(),
    };
    let event = Event {
        line: place.line,
        process,
        kind,
        function,
        key,
        value,
        time_ns,
        origin,
    };
    let taken = builder.take(&event);
    taken.map_err(|problem| place.error(problem.to_string()))
}

fn kind(name: &str) -> Option<EventKind> {
    match name {
        "invoke" => Some(EventKind::Invoke),
        "ok" => Some(EventKind::Ok),
        "fail" => Some(EventKind::Fail),
        "info" => Some(EventKind::Info),
        _ => None,
    }
}

fn untagged<'a, 'e>(mut edn: &'a Edn<'e>) -> &'a Edn<'e> {
    while let Edn::Tagged(_, inner) = edn {
        edn = inner;
    }
    edn
}

/// The reason why a form is not supported, if so.
fn unusable(edn: &Edn<'_>, levels: u8) -> Option<&'static str> {
    let Some(levels) = levels.checked_sub(1) else {
        return Some(TOO_DEEP);
    };
    let inside = |edn| unusable(edn, levels);
    match edn {
        Edn::Vector(items) | Edn::List(items) => items.iter().find_map(inside),
        Edn::Set(items) => items.iter().find_map(inside),
        Edn::Map(fields) => {
            let mut fields = fields.iter();
            fields.find_map(|(name, value)| inside(name).or_else(|| inside(value)))
        }
        Edn::Tagged(_, edn) => inside(edn),
        Edn::Double(double) if !double.is_finite() => Some("Number out of range."),
        _ => None,
    }
}

/// Interns a form. Most values are integers, which need no allocation.
fn to_val(values: &mut Values, edn: &Edn<'_>) -> Val {
    match edn {
        Edn::Nil => Val::NULL,
        Edn::Int(integer) => Val::small(*integer).unwrap_or_else(|| values.number(&json(edn))),
        Edn::Vector(items) | Edn::List(items) => {
            let items: Vec<Val> = items.iter().map(|item| to_val(values, item)).collect();
            values.list(items)
        }
        _ => values.number(&json(edn)),
    }
}

fn json(edn: &Edn<'_>) -> Value {
    match edn {
        Edn::Vector(items) | Edn::List(items) => items.iter().map(json).collect(),
        Edn::Set(items) => items.iter().map(json).collect(),
        Edn::Map(fields) => {
            let fields = fields
                .iter()
                .map(|(name, value)| (name_of(name), json(value)));
            Value::Object(fields.collect::<Map<_, _>>())
        }
        Edn::Key(name) => format!(":{name}").into(),
        Edn::Symbol(text) | Edn::Str(text) => text.as_ref().into(),
        Edn::Int(integer) => (*integer).into(),
        Edn::Tagged(_, inner) => json(inner),
        // Other numbers were refused before.
        Edn::Double(double) => Number::from_f64(double.0).map_or(Value::Null, Value::Number),
        Edn::Char(char) => char.to_string().into(),
        Edn::Bool(bool) => (*bool).into(),
        Edn::Nil => Value::Null,
        other => other.to_string().into(),
    }
}

fn name_of(edn: &Edn<'_>) -> String {
    match json(edn) {
        Value::String(text) => text,
        other => other.to_string(),
    }
}

pub(super) fn at_end() -> String {
    "Unexpected end of file. The history may have been truncated.".to_owned()
}

fn malformed(place: &Place<'_>, error: &Error) -> ReadError {
    let is_at_end = error.ptr == Some(place.text.len());
    let what = match &error.code {
        Code::UnexpectedEOF if is_at_end => at_end(),
        Code::UnexpectedEOF => "This map has a key without a value.".to_owned(),
        Code::UnmatchedDelimiter(found) => format!("Unmatched `{found}`."),
        Code::InvalidNumber => "This number is invalid or does not fit in 64 bits.".to_owned(),
        other => format!("Invalid EDN ({other:?})."),
    };
    let lines_on = error.line.map_or(0, |line| line.saturating_sub(1));
    place.error_at(lines_on, error.column, what)
}

#[cfg(test)]
mod tests {
    use crate::recorded::{History, read_edn, read_json_lines};

    fn shown(history: &History) -> Vec<String> {
        let show = |value| history.values.show(value);
        let ops = history.ops.iter().map(|op| {
            format!(
                "{} {} {} {}-{} {:?}",
                show(history.processes[op.process as usize]),
                history.functions[usize::from(op.function)],
                show(op.argument) + &show(op.answer),
                op.call_line,
                op.ret_line,
                op.end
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
    fn a_map_for_each_event_with_or_without_a_vector_around() {
        let expected = [
            "7 write 33 2-5 Ok",
            r#"8 read null[1,[2],{":a":"b"},2.5,":k","x",true] 7-8 Ok"#,
        ];
        let (history, error) = read_edn(LINES.as_bytes());
        assert_eq!(error, None);
        assert_eq!(shown(&history), expected);
        assert_eq!((history.ops[0].call_ns, history.ops[0].ret_ns), (5, 9));
        assert_eq!(history.faults.spans(), [(1, crate::timed::NEVER)]);
        let (history, error) = read_edn(format!("[{LINES}\n]").as_bytes());
        assert_eq!(error, None);
        assert_eq!(shown(&history), expected);
    }

    #[test]
    fn edn_and_json_are_the_same_history() {
        let edn = "{:process 0 :type :invoke :f :cas :value [1 2]}
                   {:process 0 :type :fail :f :cas :value [1 2]}";
        let json = "{\"process\":0,\"type\":\"invoke\",\"f\":\"cas\",\"value\":[1,2]}
                   {\"process\":0,\"type\":\"fail\",\"f\":\"cas\",\"value\":[1,2]}";
        assert_eq!(
            shown(&read_edn(edn.as_bytes()).0),
            shown(&read_json_lines(json.as_bytes()).0)
        );
    }

    #[test]
    fn errors_have_a_place() {
        let error = |text: &str| {
            let (_, error) = read_edn(text.as_bytes());
            error.expect("a mistake").to_string()
        };
        let begin = "{:process 0 :type :invoke :f :read}\n";
        let cases = [
            (
                format!("{begin}{{:process 0 :type"),
                "line 2, column 18: Unexpected end of file",
            ),
            (format!("[{begin}"), "line 2: Unexpected end of file"),
            (
                format!("{begin}{{:process 0,\n :type :ok)}}"),
                "line 3, column 11: Unmatched `)`. Input: ` :type :ok)`.",
            ),
            (
                format!("{begin}{{:process}}\n"),
                "line 2, column 10: This map has a key without a value.",
            ),
            (
                begin.replace("}", " :value 99999999999999999999}"),
                "line 1, column 43: This number is invalid or does not fit in 64 bits.",
            ),
            (
                begin.replace("}", " :value 1e999}"),
                "line 1: Number out of range.",
            ),
            (
                begin.replace("}", " :time -1}"),
                "line 1: The :time must be a non-negative integer (nanoseconds).",
            ),
            (
                begin.replace("}", &format!(" :value {}}}", "[".repeat(1_000_000))),
                "line 1: Lists and maps are nested more than 127 levels",
            ),
            (
                begin.replace("}", &format!(" :value {}1}}", "#a ".repeat(100_000))),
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
            let told = error(&text);
            assert!(told.starts_with(expected), "{told}");
        }
        let mut bytes = begin.as_bytes().to_vec();
        bytes.extend(b"{:process 0,\n :f \"\xff\"}");
        let (history, error) = read_edn(&bytes);
        assert_eq!(
            (history.ops.len(), error.map(|error| error.line)),
            (1, Some(3))
        );
        assert_eq!(read_edn(format!("{begin}oops").as_bytes()).0.ops.len(), 1);
    }
}
