//! Texts that are appended to, as in the key-value store of MIT's course on distributed systems.

use std::sync::Arc;

use super::function;
use crate::EventKind;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Model, Role};
use crate::recorded::{History, Recorded, Val, Values};

/// Texts with the functions `put`, `append` and `get`. A key that was never written holds `""`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Texts(Text);

/// A text that is replaced, appended to and read.
#[derive(Debug, Clone, Copy, Default)]
pub struct Text;

/// An operation on a text.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum TextOp {
    /// Replaces it.
    Put(Arc<str>),
    /// Appends to it.
    Append(Arc<str>),
    /// Reads the whole text.
    Get(Arc<str>),
}

impl Model for Text {
    type Op = TextOp;
    type State = Arc<str>;
    type Next = Option<Arc<str>>;

    fn initial(&self) -> Arc<str> {
        "".into()
    }

    fn step(&self, held: &Arc<str>, op: &TextOp) -> Option<Arc<str>> {
        match op {
            TextOp::Put(text) => Some(text.clone()),
            TextOp::Append(text) => Some(format!("{held}{text}").into()),
            TextOp::Get(found) => (found == held).then(|| held.clone()),
        }
    }

    fn role(&self, op: &TextOp) -> Role {
        match op {
            TextOp::Put(_) => Role::Overwrites,
            TextOp::Append(_) => Role::Changes,
            TextOp::Get(_) => Role::Observes,
        }
    }
}

/// A text, or nothing.
fn text(history: &History, value: Val) -> Result<Arc<str>, String> {
    let json = history.values.whole(value);
    let text = serde_json::from_str::<Option<String>>(&json);
    let text = text.map_err(|_| format!("values must be strings, got {json}"))?;
    Ok(text.unwrap_or_default().into())
}

impl Object for Texts {
    type Model = Text;

    fn noun(&self) -> &'static str {
        "text"
    }

    fn model(&self) -> &Text {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, TextOp>,
    ) -> Result<(), String> {
        let argument = || text(history, recorded.argument);
        match function(history, recorded) {
            "put" | "write" => intake.did_unless_failed(TextOp::Put(argument()?)),
            "append" => intake.did_unless_failed(TextOp::Append(argument()?)),
            "get" | "read" if recorded.end == EventKind::Ok => {
                intake.did(TextOp::Get(text(history, recorded.answer)?));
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

    fn did(&self, op: &TextOp, _: &Values) -> String {
        match op {
            TextOp::Put(text) => format!("wrote {text:?}"),
            TextOp::Append(text) => format!("appended {text:?}"),
            TextOp::Get(text) => format!("read {text:?}"),
        }
    }

    fn state(&self, state: &Arc<str>, _: &Values) -> Option<String> {
        Some(format!("held {state:?}"))
    }
}
