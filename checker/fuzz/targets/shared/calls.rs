//! The functions of each model, with the arguments and results that the fuzzer can choose from.

use splitbrain_checker::models::ModelKind;

/// A function name with its candidate arguments and results, as JSON. In an argument, `#` is a
/// placeholder for a generated value. In a result, it is a placeholder for the argument.
pub(crate) struct FunctionSpec(
    pub(crate) &'static str,
    pub(crate) Templates,
    pub(crate) Templates,
);

type Templates = &'static [&'static str];

const NULL: Templates = &["null"];
/// A generated value when used as an argument, or an echo of the argument when used as a result.
const PLACEHOLDER: Templates = &["#"];
const VALUES: Templates = &["1", "2", "3", "4", "5", "6", "null"];
const BOOLS: Templates = &["true", "false"];
const LISTS: Templates = &[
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

const STRINGS: Templates = &[
    "null", "\"1\"", "\"2\"", "\"3\"", "\"12\"", "\"21\"", "\"13\"", "\"23\"", "\"123\"",
];

const READ: FunctionSpec = FunctionSpec("read", NULL, VALUES);
const WRITE: FunctionSpec = FunctionSpec("write", PLACEHOLDER, PLACEHOLDER);
const CAS: FunctionSpec = FunctionSpec(
    "cas",
    &["[1,#]", "[2,#]", "[3,#]", "[4,#]", "[null,#]"],
    PLACEHOLDER,
);
const READ_ALL: FunctionSpec = FunctionSpec("read", NULL, LISTS);

/// Returns the functions of a model. A function that is listed twice is chosen twice as often.
#[expect(clippy::too_many_lines, reason = "a lookup table")]
pub(crate) fn function_specs(model: ModelKind) -> &'static [FunctionSpec] {
    match model {
        ModelKind::Register => &[READ, WRITE],
        ModelKind::CasRegister | ModelKind::Kv => &[READ, WRITE, CAS],
        ModelKind::Counter => &[
            FunctionSpec("add", &["1", "2", "0", "1", "-1"], PLACEHOLDER),
            FunctionSpec("read", NULL, &["0", "1", "2", "3", "4", "5", "6", "-1"]),
        ],
        ModelKind::GSet => &[FunctionSpec("add", PLACEHOLDER, PLACEHOLDER), READ_ALL],
        ModelKind::Queue | ModelKind::FifoQueue => &[
            FunctionSpec("enqueue", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("dequeue", NULL, VALUES),
            FunctionSpec("dequeue", NULL, VALUES),
            FunctionSpec("enqueue", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("drain", NULL, LISTS),
        ],
        ModelKind::Stack => &[
            FunctionSpec("push", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("pop", NULL, VALUES),
        ],
        ModelKind::PriorityQueue => &[
            FunctionSpec("insert", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("take", NULL, VALUES),
            FunctionSpec("peek", NULL, VALUES),
        ],
        ModelKind::Set | ModelKind::OrSet => &[
            FunctionSpec("add", PLACEHOLDER, &["#", "true", "false"]),
            FunctionSpec("remove", PLACEHOLDER, &["#", "true", "false"]),
            FunctionSpec("contains", PLACEHOLDER, BOOLS),
            READ_ALL,
        ],
        ModelKind::Mutex
        | ModelKind::Semaphore
        | ModelKind::ReentrantMutex
        | ModelKind::CountingSemaphore => &[
            FunctionSpec("acquire", NULL, &["null", "1", "2", "3"]),
            FunctionSpec("release", NULL, NULL),
        ],
        ModelKind::Log => &[
            FunctionSpec("append", PLACEHOLDER, &["null", "0", "1", "2"]),
            FunctionSpec("poll", &["0", "1", "2"], VALUES),
            READ_ALL,
        ],
        ModelKind::LwwRegister => &[
            FunctionSpec("write", &["[1,1]", "[2,1]", "[1,2]", "[3,3]"], PLACEHOLDER),
            FunctionSpec("read", NULL, &["null", "[1,1]", "[2,1]", "[1,2]", "[3,3]"]),
        ],
        ModelKind::MvRegister => &[
            FunctionSpec(
                "write",
                &["[1,[1,0]]", "[2,[0,1]]", "[3,[1,1]]"],
                PLACEHOLDER,
            ),
            FunctionSpec(
                "read",
                NULL,
                &[
                    "[]",
                    "[[1,[1,0]]]",
                    "[[2,[0,1]]]",
                    "[[3,[1,1]]]",
                    "[[2,[0,1]],[1,[1,0]]]",
                ],
            ),
        ],
        ModelKind::Bank => &[
            FunctionSpec(
                "transfer",
                &[r#"{"from":0,"to":1,"amount":1}"#],
                PLACEHOLDER,
            ),
            FunctionSpec("read", NULL, &["[2,0]", "[1,1]", "[1,0]", "[3,-1]"]),
        ],
        ModelKind::Kafka => &[
            FunctionSpec(
                "send",
                &[r#"[["send",1,#]]"#],
                &["#", r#"[["send",1,[0,1]]]"#],
            ),
            FunctionSpec(
                "poll",
                &[r#"[["poll"]]"#],
                &[
                    "#",
                    r#"[["poll",{"1":[[0,1]]}]]"#,
                    r#"[["poll",{"1":[[0,2],[1,1]]}]]"#,
                ],
            ),
        ],
        ModelKind::UniqueIds => &[FunctionSpec("generate", NULL, VALUES)],
        ModelKind::Text => &[
            FunctionSpec("put", &["\"#\""], PLACEHOLDER),
            FunctionSpec("append", &["\"#\""], PLACEHOLDER),
            FunctionSpec("get", NULL, STRINGS),
        ],
        ModelKind::Deque => &[
            FunctionSpec("push_front", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("push_back", PLACEHOLDER, PLACEHOLDER),
            FunctionSpec("pop_front", NULL, VALUES),
            FunctionSpec("pop_back", NULL, VALUES),
        ],
        ModelKind::ListAppend => &[
            FunctionSpec("txn", &[r#"[["append",1,#]]"#], PLACEHOLDER),
            FunctionSpec(
                "txn",
                &[r#"[["r",1,null]]"#],
                &["#", r#"[["r",1,[1,2]]]"#, r#"[["r",1,[2]]]"#],
            ),
        ],
        ModelKind::RwRegister => &[
            FunctionSpec("txn", &[r#"[["r",1,null],["w",1,#]]"#], PLACEHOLDER),
            FunctionSpec(
                "txn",
                &[r#"[["r",1,null]]"#],
                &["#", r#"[["r",1,1]]"#, r#"[["r",1,2]]"#],
            ),
        ],
    }
}
