//! Verifies the explanations of every model and level against the history. It reads their text,
//! because users rely on it. The arguments for transactions have a
//! stricter verifier in `txn/tests`.

use checker::{Anomaly, Budget, Edge, Guarantee, History, Op, Relation, Settings};

/// The verbs that are followed by an argument or a result of their subject.
const VERBS: [&str; 10] = [
    "read", "wrote", "added", "appended", "enqueued", "dequeued", "pushed", "popped", "removed",
    "changed",
];

/// Returns the first false part of an anomaly.
pub(crate) fn verify(
    anomaly: &Anomaly<u32>,
    history: &History,
    guarantee: Guarantee,
    settings: &Settings,
) -> Result<(), String> {
    let step_texts = anomaly.steps.iter().map(|step| &step.text);
    for text in step_texts.chain([&anomaly.summary]) {
        for sentence in text.split(". ") {
            if !is_true_sentence(&sentence.to_lowercase(), history) {
                return Err(sentence.to_owned());
            }
        }
    }

    for edge in anomaly.steps.iter().filter_map(|step| step.edge) {
        if !is_true_edge(edge, history, guarantee) {
            return Err(format!("{edge:?}"));
        }
    }

    let mut ops = anomaly.witness.clone();
    ops.sort_unstable();
    match guarantee.check(settings, &history.subhistory(ops), &Budget::DEFAULT) {
        Ok(report) if !report.violations.is_empty() => Ok(()),
        _ => Err("the witness does not fail on its own".to_owned()),
    }
}

/// Returns whether the history supports the ordering that `edge` states.
fn is_true_edge(edge: Edge<u32>, history: &History, guarantee: Guarantee) -> bool {
    let from = &history.ops()[edge.from as usize];
    let to = &history.ops()[edge.to as usize];
    match edge.relation {
        Relation::RealTime => from.ret < to.call,
        Relation::Process => from.process == to.process && from.call < to.call,
        _ if guarantee.model.is_transactional() => true,
        Relation::WriteRead => {
            let written = numbers_in_op(from, history);
            let read = numbers_in_op(to, history);
            from.key == to.key && written.iter().any(|number| read.contains(number))
        }
        Relation::WriteWrite | Relation::ReadWrite => from.key == to.key,
    }
}

/// Returns whether the history supports every claim in a lowercase sentence.
fn is_true_sentence(sentence: &str, history: &History) -> bool {
    let words: Vec<&str> = sentence
        .split(' ')
        .map(|word| word.trim_matches(['(', ')', ',', '.', ':']))
        .map(|word| word.trim_end_matches("'s"))
        .collect();

    // The operation that the sentence has mentioned last.
    let mut subject = None;
    for start in 0..words.len() {
        let is_true = match &words[start..] {
            ["op", line, rest @ ..] => {
                subject = find_op(line, history);
                subject.is_some_and(|op| is_true_action(rest, op, history))
            }
            ["completed", "before", "op", line, ..] => {
                subject.is_none() || precedes(subject, find_op(line, history))
            }
            ["started", "after", "op", line, "completed", ..] if words[0] != "every" => {
                precedes(find_op(line, history), subject)
            }
            _ => true,
        };
        if !is_true {
            return false;
        }
    }
    true
}

/// Returns `false` if `words`, such as `read 5`, name a value that `op` does not have.
fn is_true_action(words: &[&str], op: &Op, history: &History) -> bool {
    let [verb, value, rest @ ..] = words else {
        return true;
    };
    let is_json = value.starts_with(|first| matches!(first, '0'..='9' | '[' | '"'));
    let is_count = rest
        .first()
        .is_some_and(|noun| noun.starts_with("value") || noun.starts_with("element"));
    if !VERBS.contains(verb) || !is_json || is_count {
        return true;
    }

    let recorded = numbers_in_op(op, history);
    numbers_in_text(value)
        .iter()
        .all(|number| recorded.contains(number))
}

/// Returns whether both operations exist, and `first` completed before `second` started.
fn precedes(first: Option<&Op>, second: Option<&Op>) -> bool {
    match (first, second) {
        (Some(first), Some(second)) => first.ret < second.call,
        _ => false,
    }
}

/// Returns the operation that is invoked on `line`.
fn find_op<'a>(line: &str, history: &'a History) -> Option<&'a Op> {
    let line: u32 = line.parse().ok()?;
    history.ops().iter().find(|op| op.call_line == line)
}

/// Returns the numbers in the argument and the response of an operation.
fn numbers_in_op(op: &Op, history: &History) -> Vec<u32> {
    let argument = history.values.to_json(op.argument);
    let response = history.values.to_json(op.response);
    numbers_in_text(&format!("{argument} {response}"))
}

/// Returns the value of each run of digits.
fn numbers_in_text(text: &str) -> Vec<u32> {
    text.split(|character: char| !character.is_ascii_digit())
        .filter_map(|digits| digits.parse().ok())
        .collect()
}
