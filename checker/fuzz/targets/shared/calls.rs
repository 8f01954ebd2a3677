//! Functions of each model, with possible arguments and results.

use checker::judge::ModelKind;

/// A function, its possible arguments and its possible results, as JSON. `#` is replaced by a value
/// in arguments, and by the argument in results.
pub(crate) struct Call(pub(crate) &'static str, pub(crate) Texts, pub(crate) Texts);

type Texts = &'static [&'static str];

const NOTHING: Texts = &["null"];
/// An argument that is a value, or a result that repeats the argument.
const SAME: Texts = &["#"];
const VALUES: Texts = &["1", "2", "3", "4", "5", "6", "null"];
const TRUTHS: Texts = &["true", "false"];
const LISTS: Texts = &[
    "[]",
    "[1]",
    "[2]",
    "[3]",
    "[1,2]",
    "[2,1]",
    "[1,3]",
    "[3,1]",
    "[2,3]",
    "[3,2]",
    "[1,2,3]",
    "[1,3,2]",
    "[2,1,3]",
    "[2,3,1]",
    "[3,1,2]",
    "[3,2,1]",
    "[1,1]",
    "[1,2,3,4]",
];

const TEXTS: Texts = &[
    "null", "\"1\"", "\"2\"", "\"3\"", "\"12\"", "\"21\"", "\"13\"", "\"23\"", "\"123\"",
];

const READ: Call = Call("read", NOTHING, VALUES);
const WRITE: Call = Call("write", SAME, SAME);
const CAS: Call = Call(
    "cas",
    &["[1,#]", "[2,#]", "[3,#]", "[4,#]", "[null,#]"],
    SAME,
);
const READ_ALL: Call = Call("read", NOTHING, LISTS);

/// All functions of a model.
#[expect(clippy::too_many_lines, reason = "a table")]
pub(crate) fn calls(model: ModelKind) -> &'static [Call] {
    match model {
        ModelKind::Register => &[READ, WRITE],
        ModelKind::CasRegister | ModelKind::Kv => &[READ, WRITE, CAS],
        ModelKind::Counter => &[
            Call("add", &["1", "2", "0", "1", "-1"], SAME),
            Call("read", NOTHING, &["0", "1", "2", "3", "4", "5", "6", "-1"]),
        ],
        ModelKind::GSet => &[Call("add", SAME, SAME), READ_ALL],
        ModelKind::Queue | ModelKind::FifoQueue => &[
            Call("enqueue", SAME, SAME),
            Call("dequeue", NOTHING, VALUES),
            Call("dequeue", NOTHING, VALUES),
            Call("enqueue", SAME, SAME),
            Call("drain", NOTHING, LISTS),
        ],
        ModelKind::Stack => &[Call("push", SAME, SAME), Call("pop", NOTHING, VALUES)],
        ModelKind::PriorityQueue => &[
            Call("insert", SAME, SAME),
            Call("take", NOTHING, VALUES),
            Call("peek", NOTHING, VALUES),
        ],
        ModelKind::Set | ModelKind::OrSet => &[
            Call("add", SAME, &["#", "true", "false"]),
            Call("remove", SAME, &["#", "true", "false"]),
            Call("contains", SAME, TRUTHS),
            READ_ALL,
        ],
        ModelKind::Mutex
        | ModelKind::Semaphore
        | ModelKind::ReentrantMutex
        | ModelKind::CountingSemaphore => &[
            Call("acquire", NOTHING, &["null", "1", "2", "3"]),
            Call("release", NOTHING, NOTHING),
        ],
        ModelKind::Log => &[
            Call("append", SAME, &["null", "0", "1", "2"]),
            Call("poll", &["0", "1", "2"], VALUES),
            READ_ALL,
        ],
        ModelKind::LwwRegister => &[
            Call("write", &["[1,1]", "[2,1]", "[1,2]", "[3,3]"], SAME),
            Call(
                "read",
                NOTHING,
                &["null", "[1,1]", "[2,1]", "[1,2]", "[3,3]"],
            ),
        ],
        ModelKind::MvRegister => &[
            Call("write", &["[1,[1,0]]", "[2,[0,1]]", "[3,[1,1]]"], SAME),
            Call(
                "read",
                NOTHING,
                &[
                    "[]",
                    "[[1,[1,0]]]",
                    "[[2,[0,1]]]",
                    "[[3,[1,1]]]",
                    "[[2,[0,1]],[1,[1,0]]]",
                ],
            ),
        ],
        ModelKind::Text => &[
            Call("put", &["\"#\""], SAME),
            Call("append", &["\"#\""], SAME),
            Call("get", NOTHING, TEXTS),
        ],
        ModelKind::Deque => &[
            Call("push_front", SAME, SAME),
            Call("push_back", SAME, SAME),
            Call("pop_front", NOTHING, VALUES),
            Call("pop_back", NOTHING, VALUES),
        ],
        ModelKind::ListAppend => &[
            Call("txn", &[r#"[["append",1,#]]"#], SAME),
            Call(
                "txn",
                &[r#"[["r",1,null]]"#],
                &["#", r#"[["r",1,[1,2]]]"#, r#"[["r",1,[2]]]"#],
            ),
        ],
        ModelKind::RwRegister => &[
            Call("txn", &[r#"[["r",1,null],["w",1,#]]"#], SAME),
            Call(
                "txn",
                &[r#"[["r",1,null]]"#],
                &["#", r#"[["r",1,1]]"#, r#"[["r",1,2]]"#],
            ),
        ],
    }
}
