//! Generates histories for every model, by disturbing a correct sequential script.

use rand::RngExt;
use serde_json::{Value, json};

use crate::models::ModelKind;
use crate::testing::oracle::{SeededRng, one_in};

/// Returns a correct script. Each step has a function, an argument and a result. A `?` marks the
/// steps that observe the state, independently of what the model declares.
fn script(model: ModelKind) -> &'static str {
    match model {
        ModelKind::Register => "write 1 1; ?read null 1; write 2 2; ?read null 2; ?read null 2",
        ModelKind::CasRegister | ModelKind::Kv => {
            "write 1 1; ?read null 1; ?cas [1,2] [1,2]; ?read null 2; ?read null 2"
        }
        ModelKind::Counter => "add 3 true; ?read null 3; dec 1 1; ?read null 2; ?read null 2",
        ModelKind::GSet => "add 1 true; ?read null [1]; add 2 2; ?read null [1,2]",
        ModelKind::Set | ModelKind::OrSet => {
            "add 1 1; ?read null [1]; add 2 2; remove 1 1; ?read null [2]"
        }
        ModelKind::Queue | ModelKind::FifoQueue => {
            "enqueue 1 true; enqueue 2 2; ?dequeue null 1; ?dequeue null 2; ?dequeue null null"
        }
        ModelKind::Stack | ModelKind::PriorityQueue => {
            "push 1 1; push 2 2; ?peek null 2; ?pop null 2; ?drain null [1]"
        }
        ModelKind::Deque => "push_back 1 1; push_front 2 2; ?pop_back null 1; ?pop_front null 2",
        ModelKind::Mutex
        | ModelKind::Semaphore
        | ModelKind::ReentrantMutex
        | ModelKind::CountingSemaphore => {
            "?acquire null 1; release null null; ?acquire null 2; release null null"
        }
        ModelKind::Log => "append 7 null; ?append 8 1; ?poll 0 7; ?read null [7,8]",
        ModelKind::LwwRegister => {
            "write [7,1] [7,1]; ?read null [7,1]; write [8,2] [8,2]; ?read null [8,2]"
        }
        ModelKind::MvRegister => {
            "write [7,[1]] null; ?read null [[7,[1]]]; write [8,[2]] null; ?read null [[8,[2]]]"
        }
        ModelKind::Text => r#"put "a" "ok"; ?get null "a"; append "b" "b"; ?get null "ab""#,
        ModelKind::ListAppend => {
            r#"txn [["append",KEY,1]] [["append",KEY,1]]; ?txn [["r",KEY,null]] [["r",KEY,[1]]];
               txn [["append",KEY,2]] [["append",KEY,2]]; ?txn [["r",KEY,null]] [["r",KEY,[1,2]]]"#
        }
        ModelKind::RwRegister => {
            r#"txn [["w",KEY,1]] [["w",KEY,1]]; ?txn [["r",KEY,null]] [["r",KEY,1]];
               txn [["w",KEY,2]] [["w",KEY,2]]; ?txn [["r",KEY,null]] [["r",KEY,2]]"#
        }
        ModelKind::Bank => {
            r#"?read null [5,5]; transfer {"from":0,"to":1,"amount":2} null; ?read null [3,7]"#
        }
        ModelKind::Kafka => {
            r#"crash null null; send [["send",KEY,7]] [["send",KEY,[0,7]]];
               ?poll [["poll"]] [["poll",{KEY:[[0,7]]}]]"#
        }
        ModelKind::UniqueIds => "?generate null 1; ?generate null 2; ?generate null 3",
    }
}

/// An operation of a generated history.
#[derive(Debug, Clone)]
pub(super) struct Step {
    pub(super) function: &'static str,
    pub(super) argument: Value,
    pub(super) result: Value,
    pub(super) outcome: &'static str,
    pub(super) is_observation: bool,
    /// Selects both the process and the node.
    client: u32,
    key: &'static str,
    is_final: bool,
    /// Whether the operation is still pending when the next one starts, if their clients differ.
    is_slow: bool,
}

/// Returns the steps of a correct history with two keys.
pub(super) fn correct_steps(model: ModelKind) -> Vec<Step> {
    let mut steps = Vec::new();
    for key in ["key-a", "key-b"] {
        let parse = |text: &str| -> Value {
            serde_json::from_str(&text.replace("KEY", &format!("{key:?}"))).expect(text)
        };
        let lines: Vec<&str> = script(model).split(';').collect();
        for (index, line) in lines.iter().enumerate() {
            let words: Vec<&str> = line.split_whitespace().collect();
            steps.push(Step {
                function: words[0].trim_start_matches('?'),
                argument: parse(words[1]),
                result: parse(words[2]),
                outcome: "ok",
                is_observation: words[0].starts_with('?'),
                client: 0,
                key,
                is_final: index + 1 == lines.len(),
                is_slow: false,
            });
        }
    }
    steps
}

/// Returns the correct steps with random clients, overlaps, failures and wrong results.
pub(super) fn random_steps(model: ModelKind, random: &mut SeededRng) -> Vec<Step> {
    let correct = correct_steps(model);
    let has_final_reads = !one_in(random, 4);
    let mut steps = correct.clone();
    for step in &mut steps {
        step.client = u32::from(one_in(random, 4));
        step.is_slow = one_in(random, 2);
        step.is_final &= has_final_reads;

        let other = &correct[random.random_range(0..correct.len())];
        match random.random_range(0..16) {
            0 => step.outcome = "fail",
            1 => step.outcome = "info",
            2 => step.result = Value::Null,
            3 | 4 if step.is_observation && other.function == step.function => {
                step.result = other.result.clone();
            }
            _ => {}
        }
    }
    steps
}

/// Converts steps to the events of a history.
pub(super) fn to_events(steps: &[Step]) -> Vec<Value> {
    let mut events = Vec::new();
    let mut previous: Option<&Step> = None;
    for step in steps {
        let overlaps = previous.is_some_and(|last| last.is_slow && last.client != step.client);
        let position = events.len() - usize::from(overlaps);
        events.insert(position, to_event(step, "invoke", &step.argument));
        events.push(to_event(step, step.outcome, &step.result));
        previous = Some(step);
    }
    events
}

fn to_event(step: &Step, kind: &str, value: &Value) -> Value {
    let mut event = json!({
        "process": step.client,
        "node": format!("node-{}", step.client),
        "type": kind,
        "f": step.function,
        "key": step.key,
        "value": value,
    });
    if step.is_final {
        event["final"] = true.into();
    }
    if kind == "fail" {
        event["error"] = "unavailable".into();
    }
    event
}
