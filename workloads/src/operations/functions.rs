//! The functions of each model: their arguments and results in histories, and the messages that
//! they have unless a workload file says otherwise. These are Maelstrom's where it has the model.

use checker::ModelKind;

use crate::options::unknown;

/// A function of a model. The texts are patterns in JSON.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Function {
    /// Its name in histories.
    pub(crate) f: &'static str,
    /// The argument of an invocation.
    pub(super) argument: &'static str,
    /// The value of an `ok` completion.
    pub(super) result: &'static str,
    /// The request, without `msg_id`.
    pub(super) invoke: &'static str,
    /// The answers that mean `ok`: a pattern or a list of them.
    pub(super) ok: &'static str,
    /// The type of `{value}` in an answer.
    pub(super) shape: Shape,
}

/// What an answer has as `{value}`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    /// Any value.
    Any,
    /// A list. Programs write an empty one in several ways.
    List,
    /// A whole number, likewise.
    Integer,
}

const fn function(
    f: &'static str,
    [argument, result]: [&'static str; 2],
    invoke: &'static str,
    ok: &'static str,
) -> Function {
    Function {
        f,
        argument,
        result,
        invoke,
        ok,
        shape: Shape::Any,
    }
}

impl Function {
    const fn of(mut self, shape: Shape) -> Self {
        self.shape = shape;
        self
    }

    /// The name by which the checker gets an operation that is called `f` in the history. It knows
    /// `broadcast`, and says so in its sentences.
    pub(crate) fn judged_as(&self, f: &'static str) -> &'static str {
        if (self.f, f) == ("add", "broadcast") {
            f
        } else {
            self.f
        }
    }

    /// Whether it shows the state and does not change it.
    pub(super) fn is_read(&self) -> bool {
        matches!(self.f, "read" | "get" | "poll" | "contains")
    }

    /// Whether its answers show anything that can be judged.
    pub(super) fn is_telling(&self) -> bool {
        self.is_read() || self.takes_out() || matches!(self.f, "acquire" | "txn")
    }

    /// Whether it takes out what is shown, so that in the end it is repeated until nothing comes.
    pub(super) fn takes_out(&self) -> bool {
        matches!(self.f, "dequeue" | "pop" | "take")
    }
}

const VALUE: &str = r#""{value}""#;
const NOTHING: &str = "null";
const DONE: &str = "{}";
const FOUND: &str = r#"{"value":"{value}"}"#;

const READ: Function = function(
    "read",
    [NOTHING, VALUE],
    r#"{"type":"read","key":"{key}"}"#,
    r#"[{"value":"{value}"},{"type":"error","code":20}]"#,
);
const WRITE: Function = function(
    "write",
    [VALUE, VALUE],
    r#"{"type":"write","key":"{key}","value":"{value}"}"#,
    DONE,
);
const CAS: Function = function(
    "cas",
    [r#"["{from}","{to}"]"#; 2],
    r#"{"type":"cas","key":"{key}","from":"{from}","to":"{to}"}"#,
    DONE,
);
const READ_ALL: Function = function("read", [NOTHING, VALUE], r#"{"type":"read"}"#, FOUND);

/// A function whose argument is a value, with this message.
const fn with_value(f: &'static str, invoke: &'static str) -> Function {
    function(f, [VALUE; 2], invoke, DONE)
}

/// A function without an argument that answers a value.
const fn taking(f: &'static str, invoke: &'static str) -> Function {
    function(f, [NOTHING, VALUE], invoke, FOUND)
}

const KEYED: &[Function] = &[READ, WRITE, CAS];
const COUNTER: &[Function] = &[
    with_value("add", r#"{"type":"add","delta":"{value}"}"#),
    READ_ALL.of(Shape::Integer),
];
const SET: &[Function] = &[
    with_value("add", r#"{"type":"add","element":"{value}"}"#),
    READ_ALL.of(Shape::List),
    with_value("remove", r#"{"type":"remove","element":"{value}"}"#),
];
const QUEUE: &[Function] = &[
    with_value("enqueue", r#"{"type":"enqueue","value":"{value}"}"#),
    taking("dequeue", r#"{"type":"dequeue"}"#),
];
const STACK: &[Function] = &[
    with_value("push", r#"{"type":"push","value":"{value}"}"#),
    taking("pop", r#"{"type":"pop"}"#),
];
const PRIORITY_QUEUE: &[Function] = &[
    with_value("insert", r#"{"type":"insert","value":"{value}"}"#),
    taking("take", r#"{"type":"take"}"#),
];
const MUTEX: &[Function] = &[
    function(
        "acquire",
        [NOTHING, r#""{token}""#],
        r#"{"type":"acquire"}"#,
        DONE,
    ),
    function("release", [NOTHING; 2], r#"{"type":"release"}"#, DONE),
];
const LOG: &[Function] = &[
    function(
        "append",
        [VALUE, r#""{offset}""#],
        r#"{"type":"append","value":"{value}"}"#,
        r#"{"offset":"{offset}"}"#,
    ),
    function(
        "poll",
        [r#""{offset}""#, VALUE],
        r#"{"type":"poll","offset":"{offset}"}"#,
        FOUND,
    ),
];
const TEXT: &[Function] = &[
    with_value("put", r#"{"type":"put","key":"{key}","value":"{value}"}"#),
    with_value(
        "append",
        r#"{"type":"append","key":"{key}","value":"{value}"}"#,
    ),
    function(
        "get",
        [NOTHING, VALUE],
        r#"{"type":"get","key":"{key}"}"#,
        r#"[{"value":"{value}"},{"type":"error","code":20}]"#,
    ),
];
const STAMPED: &str = r#"["{value}","{ts}"]"#;
const LAST_WRITER: &[Function] = &[
    function("write", [STAMPED; 2], WRITE.invoke, r#"{"ts":"{ts}"}"#),
    function(
        "read",
        [NOTHING, STAMPED],
        READ.invoke,
        r#"[{"value":"{value}","ts":"{ts}"},{"type":"error","code":20}]"#,
    ),
];
const MULTI_VALUE: &[Function] = &[
    function(
        "write",
        [r#"["{value}","{clock}"]"#; 2],
        WRITE.invoke,
        r#"{"clock":"{clock}"}"#,
    ),
    function(
        "read",
        [NOTHING, r#"[["{value*}","{clock*}"]]"#],
        READ.invoke,
        r#"{"values":[{"value":"{value*}","clock":"{clock*}"}]}"#,
    ),
];

/// Transactions are drawn whole, by clients of their own; these messages are examples.
const LIST_APPEND: &[Function] = &[function(
    "txn",
    [VALUE; 2],
    r#"{"type":"txn","txn":[["r",8,null],["append",9,"{value}"],["r",9,null]]}"#,
    r#"{"txn":[["r",8,null],["append",9,"{value}"],["r",9,[3,"{value}"]]]}"#,
)];
const RW_REGISTER: &[Function] = &[function(
    "txn",
    [VALUE; 2],
    r#"{"type":"txn","txn":[["r",9,null],["w",9,"{value}"]]}"#,
    r#"{"txn":[["r",9,3],["w",9,"{value}"]]}"#,
)];

/// The function of a model by a name that the checker knows for it.
///
/// # Errors
/// A sentence with the nearest names.
pub(super) fn function_named(model: ModelKind, f: &str) -> Result<Function, String> {
    let f = if (model, f) == (ModelKind::GSet, "broadcast") {
        "add"
    } else {
        f
    };
    let all = functions(model).iter().copied();
    let what = format!("{} function", model.word());
    let found = all.clone().find(|function| function.f == f);
    found.ok_or_else(|| unknown(&what, f, all.map(|function| function.f)))
}

/// The functions of a model; none if its clients need code of their own.
pub(super) fn functions(model: ModelKind) -> &'static [Function] {
    match model {
        ModelKind::Register => &KEYED[..2],
        ModelKind::CasRegister | ModelKind::Kv => KEYED,
        ModelKind::Counter => COUNTER,
        ModelKind::GSet => &SET[..2],
        ModelKind::Set | ModelKind::OrSet => SET,
        ModelKind::Queue | ModelKind::FifoQueue => QUEUE,
        ModelKind::Stack => STACK,
        ModelKind::PriorityQueue => PRIORITY_QUEUE,
        ModelKind::Mutex | ModelKind::Semaphore | ModelKind::CountingSemaphore => MUTEX,
        ModelKind::Log => LOG,
        ModelKind::Text => TEXT,
        ModelKind::LwwRegister => LAST_WRITER,
        ModelKind::MvRegister => MULTI_VALUE,
        ModelKind::ListAppend => LIST_APPEND,
        ModelKind::RwRegister => RW_REGISTER,
        ModelKind::Deque | ModelKind::ReentrantMutex => &[],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn all_texts_are_json_and_reads_come_with_updates() {
        for model in ModelKind::ALL {
            let all = functions(model);
            for function in all {
                for text in [
                    function.argument,
                    function.result,
                    function.invoke,
                    function.ok,
                ] {
                    serde_json::from_str::<Value>(text).expect("JSON");
                }
            }
            assert_eq!(
                all.iter().any(Function::is_telling),
                !all.is_empty(),
                "{model:?}"
            );
        }
    }
}
