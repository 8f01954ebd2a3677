//! Verifies the explanations of every model and level against the history. It reads their text,
//! because users rely on it. The arguments for transactions have a
//! stricter verifier in `txn/tests`.

use splitbrain_checker::{Anomaly, Budget, Guarantee, History, Op, Relation, Settings};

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
    let texts = anomaly
        .steps
        .iter()
        .map(|it| &it.text)
        .chain([&anomaly.summary]);
    for sentence in texts.flat_map(|it| it.split(". ")) {
        verify_sentence(&sentence.to_lowercase(), history).ok_or(sentence)?;
    }
    for edge in anomaly.steps.iter().filter_map(|it| it.edge) {
        let [from, to] = [edge.from, edge.to].map(|it| &history.ops()[it as usize]);
        let is_true = match edge.relation {
            Relation::RealTime => from.ret < to.call,
            Relation::Process => from.process == to.process && from.call < to.call,
            _ if guarantee.model.is_transactional() => true,
            Relation::WriteRead => {
                from.key == to.key
                    && numbers(from, history)
                        .iter()
                        .any(|it| numbers(to, history).contains(it))
            }
            Relation::WriteWrite | Relation::ReadWrite => from.key == to.key,
        };
        is_true.then_some(()).ok_or(format!("{edge:?}"))?;
    }
    let mut ops = anomaly.witness.clone();
    ops.sort_unstable();
    match guarantee.check(settings, &history.subhistory(ops), &Budget::DEFAULT) {
        Ok(report) if !report.violations.is_empty() => Ok(()),
        _ => Err("the witness does not fail on its own".to_owned()),
    }
}

fn numbers(op: &Op, history: &History) -> Vec<u32> {
    let text = [op.argument, op.response]
        .map(|it| history.values.to_json(it))
        .join(" ");
    text.split(|it: char| !it.is_ascii_digit())
        .filter_map(|it| it.parse().ok())
        .collect()
}

fn verify_sentence(sentence: &str, history: &History) -> Option<()> {
    let words = Vec::from_iter(sentence.split(' ').map(|it| {
        it.trim_matches(['(', ')', ',', '.', ':'])
            .trim_end_matches("'s")
    }));
    let find = |number: &str| {
        history
            .ops()
            .iter()
            .find(|it| number.parse() == Ok(it.call_line))
    };
    let mut subject = None;
    for at in 0..words.len() {
        if let ["op", number, ..] = words[at..] {
            subject = Some(find(number)?);
        }
        let is_true = match words[at..] {
            ["completed", "before", "op", other, ..] => {
                subject.is_none_or(|it| find(other).is_some_and(|other| it.ret < other.call))
            }
            ["started", "after", "op", other, "completed", ..] if words[0] != "every" => {
                find(other)?.ret < subject?.call
            }
            ["op", _, verb, value, ..]
                if VERBS.contains(&verb)
                    && value.starts_with(|it: char| it.is_ascii_digit() || "[\"".contains(it)) =>
            {
                let known = numbers(subject?, history);
                words
                    .get(at + 4)
                    .is_some_and(|it| it.starts_with("value") || it.starts_with("element"))
                    || value
                        .split(|it: char| !it.is_ascii_digit())
                        .filter_map(|it| it.parse().ok())
                        .all(|it| known.contains(&it))
            }
            _ => true,
        };
        is_true.then_some(())?;
    }
    Some(())
}
