//! The functions of each model, with their history format and default messages. The defaults match
//! Maelstrom's for the models that it supports.

use checker::ModelKind;

use crate::options::UnknownNameError;

/// A function of a model, such as `read` or `cas`. `argument`, `result`, `invoke` and `ok` hold
/// patterns as JSON text.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ModelFunction {
    /// The function name recorded in histories.
    pub(crate) f: &'static str,
    /// The argument of an invocation.
    pub(super) argument: &'static str,
    /// The value of an `ok` completion.
    pub(super) result: &'static str,
    /// The request, without `msg_id`.
    pub(super) invoke: &'static str,
    /// The pattern, or list of patterns, for a successful response.
    pub(super) ok: &'static str,
    /// The type of `{value}` in a response.
    pub(super) shape: ValueShape,
}

/// The expected type of `{value}` in a response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ValueShape {
    /// Any value.
    Any,
    /// A list. A missing or null value counts as empty.
    List,
    /// An integer. A missing or null value counts as 0.
    Integer,
    /// A list or an object of integers.
    Balances,
}

const fn function(
    f: &'static str,
    [argument, result]: [&'static str; 2],
    invoke: &'static str,
    ok: &'static str,
) -> ModelFunction {
    ModelFunction {
        f,
        argument,
        result,
        invoke,
        ok,
        shape: ValueShape::Any,
    }
}

impl ModelFunction {
    const fn with_shape(mut self, shape: ValueShape) -> Self {
        self.shape = shape;
        self
    }

    /// Returns the function name to pass to the checker for an operation recorded as `f`. The name
    /// `broadcast` is kept, because the checker uses it in its messages.
    pub(crate) fn checker_name<'a>(&self, f: &'a str) -> &'a str {
        if (self.f, f) == ("add", "broadcast") {
            f
        } else {
            self.f
        }
    }

    /// Returns whether the function reads the state without changing it.
    pub(super) fn is_read(&self) -> bool {
        matches!(self.f, "read" | "get" | "poll" | "contains" | "generate")
    }

    /// Returns whether the function's results reveal state that can be checked.
    pub(super) fn observes_state(&self) -> bool {
        self.is_read() || self.is_destructive_read() || matches!(self.f, "acquire" | "txn")
    }

    /// Returns whether the function removes the element that it returns. The final phase repeats
    /// such a function until it returns nothing.
    pub(super) fn is_destructive_read(&self) -> bool {
        matches!(self.f, "dequeue" | "pop" | "take")
    }
}

const VALUE: &str = r#""{value}""#;
const NULL: &str = "null";
const EMPTY_RESPONSE: &str = "{}";
const VALUE_RESPONSE: &str = r#"{"value":"{value}"}"#;

const READ: ModelFunction = function(
    "read",
    [NULL, VALUE],
    r#"{"type":"read","key":"{key}"}"#,
    r#"[{"value":"{value}"},{"type":"error","code":20}]"#,
);
const WRITE: ModelFunction = function(
    "write",
    [VALUE, VALUE],
    r#"{"type":"write","key":"{key}","value":"{value}"}"#,
    EMPTY_RESPONSE,
);
const CAS: ModelFunction = function(
    "cas",
    [r#"["{from}","{to}"]"#; 2],
    r#"{"type":"cas","key":"{key}","from":"{from}","to":"{to}"}"#,
    EMPTY_RESPONSE,
);
const READ_ALL: ModelFunction =
    function("read", [NULL, VALUE], r#"{"type":"read"}"#, VALUE_RESPONSE);

/// Defines a function that takes a value and returns nothing.
const fn update_function(f: &'static str, invoke: &'static str) -> ModelFunction {
    function(f, [VALUE; 2], invoke, EMPTY_RESPONSE)
}

/// Defines a function that takes no argument and returns a value.
const fn removal_function(f: &'static str, invoke: &'static str) -> ModelFunction {
    function(f, [NULL, VALUE], invoke, VALUE_RESPONSE)
}

const KEYED: &[ModelFunction] = &[READ, WRITE, CAS];
const COUNTER: &[ModelFunction] = &[
    update_function("add", r#"{"type":"add","delta":"{value}"}"#),
    READ_ALL.with_shape(ValueShape::Integer),
];
const SET: &[ModelFunction] = &[
    update_function("add", r#"{"type":"add","element":"{value}"}"#),
    READ_ALL.with_shape(ValueShape::List),
    update_function("remove", r#"{"type":"remove","element":"{value}"}"#),
];
const QUEUE: &[ModelFunction] = &[
    update_function("enqueue", r#"{"type":"enqueue","value":"{value}"}"#),
    removal_function("dequeue", r#"{"type":"dequeue"}"#),
];
const STACK: &[ModelFunction] = &[
    update_function("push", r#"{"type":"push","value":"{value}"}"#),
    removal_function("pop", r#"{"type":"pop"}"#),
];
const PRIORITY_QUEUE: &[ModelFunction] = &[
    update_function("insert", r#"{"type":"insert","value":"{value}"}"#),
    removal_function("take", r#"{"type":"take"}"#),
];
const MUTEX: &[ModelFunction] = &[
    function(
        "acquire",
        [NULL, r#""{token}""#],
        r#"{"type":"acquire"}"#,
        EMPTY_RESPONSE,
    ),
    function(
        "release",
        [NULL; 2],
        r#"{"type":"release"}"#,
        EMPTY_RESPONSE,
    ),
];
const LOG: &[ModelFunction] = &[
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
        VALUE_RESPONSE,
    ),
];
const TEXT: &[ModelFunction] = &[
    update_function("put", r#"{"type":"put","key":"{key}","value":"{value}"}"#),
    update_function(
        "append",
        r#"{"type":"append","key":"{key}","value":"{value}"}"#,
    ),
    function(
        "get",
        [NULL, VALUE],
        r#"{"type":"get","key":"{key}"}"#,
        r#"[{"value":"{value}"},{"type":"error","code":20}]"#,
    ),
];
const VALUE_WITH_TS: &str = r#"["{value}","{ts}"]"#;
const LWW_REGISTER: &[ModelFunction] = &[
    function(
        "write",
        [VALUE_WITH_TS; 2],
        WRITE.invoke,
        r#"{"ts":"{ts}"}"#,
    ),
    function(
        "read",
        [NULL, VALUE_WITH_TS],
        READ.invoke,
        r#"[{"value":"{value}","ts":"{ts}"},{"type":"error","code":20}]"#,
    ),
];
const MV_REGISTER: &[ModelFunction] = &[
    function(
        "write",
        [r#"["{value}","{clock}"]"#; 2],
        WRITE.invoke,
        r#"{"clock":"{clock}"}"#,
    ),
    function(
        "read",
        [NULL, r#"[["{value*}","{clock*}"]]"#],
        READ.invoke,
        r#"{"values":[{"value":"{value*}","clock":"{clock*}"}]}"#,
    ),
];

/// Transactions have their own generator, so these messages are only examples.
const LIST_APPEND: &[ModelFunction] = &[function(
    "txn",
    [VALUE; 2],
    r#"{"type":"txn","txn":[["r",8,null],["append",9,"{value}"],["r",9,null]]}"#,
    r#"{"txn":[["r",8,null],["append",9,"{value}"],["r",9,[3,"{value}"]]]}"#,
)];
const RW_REGISTER: &[ModelFunction] = &[function(
    "txn",
    [VALUE; 2],
    r#"{"type":"txn","txn":[["r",9,null],["w",9,"{value}"]]}"#,
    r#"{"txn":[["r",9,3],["w",9,"{value}"]]}"#,
)];

const BANK: &[ModelFunction] = &[
    function(
        "transfer",
        [r#"{"from":"{from}","to":"{to}","amount":"{amount}"}"#; 2],
        r#"{"type":"transfer","from":"{from}","to":"{to}","amount":"{amount}"}"#,
        EMPTY_RESPONSE,
    ),
    function(
        "read",
        [NULL, VALUE],
        READ_ALL.invoke,
        r#"{"balances":"{value}"}"#,
    )
    .with_shape(ValueShape::Balances),
];
const UNIQUE_IDS: &[ModelFunction] = &[function(
    "generate",
    [NULL, r#""{id}""#],
    r#"{"type":"generate"}"#,
    r#"{"id":"{id}"}"#,
)];

/// Looks up the function `f` of `model`.
///
/// # Errors
///
/// Fails if the model has no such function.
pub(super) fn find_function(model: ModelKind, f: &str) -> Result<ModelFunction, UnknownNameError> {
    let f = if (model, f) == (ModelKind::GSet, "broadcast") {
        "add"
    } else {
        f
    };
    let all = model_functions(model).iter().copied();
    let noun = format!("{} function", model.as_str());
    let found = all.clone().find(|function| function.f == f);
    found.ok_or_else(|| UnknownNameError::new(&noun, f, all.map(|function| function.f)))
}

/// Returns the functions of `model`. The list is empty if the model needs a custom generator.
pub(super) fn model_functions(model: ModelKind) -> &'static [ModelFunction] {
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
        ModelKind::LwwRegister => LWW_REGISTER,
        ModelKind::MvRegister => MV_REGISTER,
        ModelKind::ListAppend => LIST_APPEND,
        ModelKind::RwRegister => RW_REGISTER,
        ModelKind::Bank => BANK,
        ModelKind::UniqueIds => UNIQUE_IDS,
        ModelKind::Deque | ModelKind::Kafka | ModelKind::ReentrantMutex => &[],
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn patterns_are_valid_json_and_models_are_observable() {
        for &model in ModelKind::ALL {
            let all = model_functions(model);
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
                all.iter().any(ModelFunction::observes_state),
                !all.is_empty(),
                "{model:?}"
            );
        }
    }
}
