//! Appendable strings, as in the key-value store of MIT's distributed systems course (6.5840).

use std::sync::Arc;

use crate::history::{EventKind, History, Op, Val, ValueTable};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::linearizability::{Model, Role};

/// Strings with the functions `put`, `append` and `get`. A key that was never written holds `""`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Strings(StringModel);

/// The sequential model of a string that can be replaced, appended to and read.
#[derive(Debug, Clone, Copy, Default)]
pub struct StringModel;

/// An operation on a string.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum StringOp {
    /// Replaces the string.
    Put(Arc<str>),
    /// Appends a suffix to the string.
    Append(Arc<str>),
    /// A read that returned this string.
    Get(Arc<str>),
}

impl Model for StringModel {
    type Op = StringOp;
    type State = Arc<str>;
    type Next = Option<Arc<str>>;

    fn initial(&self) -> Arc<str> {
        "".into()
    }

    fn step(&self, state: &Arc<str>, op: &StringOp) -> Option<Arc<str>> {
        match op {
            StringOp::Put(text) => Some(text.clone()),
            StringOp::Append(text) => Some(format!("{state}{text}").into()),
            StringOp::Get(found) => (found == state).then(|| state.clone()),
        }
    }

    fn role(&self, op: &StringOp) -> Role {
        match op {
            StringOp::Put(_) => Role::Overwrite,
            StringOp::Append(_) => Role::Update,
            StringOp::Get(_) => Role::Observer,
        }
    }
}

/// Parses a JSON string, treating null as the empty string.
fn parse_string(history: &History, value: Val) -> Result<Arc<str>, String> {
    let json = history.values.to_json(value);
    let text = serde_json::from_str::<Option<String>>(&json);
    let text = text.map_err(|_| format!("values must be strings, got {json}"))?;
    Ok(text.unwrap_or_default().into())
}

impl Object for Strings {
    type Model = StringModel;

    fn type_name(&self) -> &'static str {
        "text"
    }

    fn model(&self) -> &StringModel {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, StringOp>,
    ) -> Result<(), String> {
        let argument = || parse_string(history, recorded.argument);
        match history.function_name(recorded) {
            "put" | "write" => sink.push_by_outcome(StringOp::Put(argument()?)),
            "append" => sink.push_by_outcome(StringOp::Append(argument()?)),
            "get" | "read" if recorded.outcome == EventKind::Ok => {
                sink.push(StringOp::Get(parse_string(history, recorded.response)?));
            }
            "get" | "read" => {}
            other => {
                return Err(format!(
                    "unknown text function `{other}` (expected put, append or get)"
                ));
            }
        }
        Ok(())
    }

    fn format_state(&self, state: &Arc<str>, _: &History) -> Option<String> {
        Some(format!("{state:?}"))
    }

    fn describe_op(&self, op: &StringOp, _: &ValueTable) -> String {
        match op {
            StringOp::Put(text) => format!("wrote {text:?}"),
            StringOp::Append(text) => format!("appended {text:?}"),
            StringOp::Get(text) => format!("read {text:?}"),
        }
    }

    fn describe_state(&self, state: &Arc<str>, _: &ValueTable) -> Option<String> {
        Some(format!("held {state:?}"))
    }
}
