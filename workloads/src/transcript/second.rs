//! Requests that were answered more than once.

use std::collections::BTreeMap;

use checker::canonical;
use serde_json::Value;

use super::Case;
use super::expected::{Actual, body_of};
use crate::pattern::Known;

/// So much of an answer is quoted.
const QUOTED: usize = 80;

/// Source or destination of a message, if it has one, and its number or that of its request.
type Key = (Option<String>, String);

/// A sentence about the first second answer to a request. A client takes the first answer, so a
/// program that tries several has none.
pub(super) fn answer(case: &Case, lines: &[Actual]) -> Option<String> {
    let mut answers: BTreeMap<Key, Vec<usize>> = BTreeMap::new();
    for (line, actual) in lines.iter().enumerate() {
        // A case that counts the answers to a request says itself how many there are.
        let mut counted = case.counted.iter().map(|one| &one.line);
        let is_counted = counted.any(|one| {
            one.json().and_then(answered).is_some() && one.fits(actual, false, &Known::default())
        });
        if let Some(key) = actual
            .json
            .as_ref()
            .and_then(answered)
            .filter(|_| !is_counted)
        {
            answers.entry(key).or_default().push(line);
        }
    }
    let requests = case.input.iter().filter_map(|line| {
        let value: Value = serde_json::from_str(line).ok()?;
        key(&value, "src", "msg_id")
    });
    let requests: Vec<Key> = requests.collect();
    let expected = case
        .expected
        .iter()
        .filter_map(|line| answered(line.json()?));
    let expected: Vec<Key> = expected.collect();
    let count = |keys: &[Key], answer: &Key| keys.iter().filter(|key| is_same(key, answer)).count();
    let second = |(key, lines): (&Key, &Vec<usize>)| {
        let asked = count(&requests, key);
        let due = asked.max(count(&expected, key));
        Some(*lines.get(due).filter(|_| asked > 0)?)
    };
    // The first line that is too much.
    let line = answers.iter().filter_map(second).min()?;
    let message = lines[line].json.as_ref()?;
    let (_, number) = answered(message)?;
    let text: String = body_of(message).to_string().chars().take(QUOTED).collect();
    Some(format!(
        "duplicate response to request {number} at line {} of stdout, `{text}`: expected exactly \
         one response per request",
        line + 1
    ))
}

fn answered(message: &Value) -> Option<Key> {
    key(message, "dest", "in_reply_to")
}

fn key(message: &Value, party: &str, number: &str) -> Option<Key> {
    let number = body_of(message).get(number).filter(|n| !n.is_null())?;
    Some((message.get(party).map(canonical), canonical(number)))
}

/// A bare body has any source and any destination.
fn is_same(a: &Key, b: &Key) -> bool {
    a.1 == b.1 && (a.0 == b.0 || a.0.is_none() || b.0.is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn second(output: &str) -> Option<String> {
        let input = r#"{"src":"c1","body":{"type":"add","msg_id":2}}
{"src":"c2","body":{"type":"add","msg_id":2}}
{"type":"read","msg_id":3}"#;
        let case = Case::parse(input, "").expect("a case");
        let lines: Vec<Actual> = output.lines().map(Actual::new).collect();
        answer(&case, &lines)
    }

    #[test]
    fn the_first_answer_that_is_too_much_is_quoted() {
        let good = r#"{"dest":"c1","body":{"in_reply_to":2}}
{"dest":"c2","body":{"in_reply_to":2}}
{"dest":"c1","body":{"type":"gossip","msg_id":2}}
{"dest":"c9","body":{"in_reply_to":7}}
{"dest":"c9","body":{"in_reply_to":7}}
{"dest":"c3","body":{"in_reply_to":3,"value":4}}"#;
        assert_eq!(second(good), None);
        let told = second(&format!(
            "{good}\n{}",
            r#"{"dest":"c3","body":{"in_reply_to":3.0}}"#
        ));
        assert_eq!(
            told.as_deref(),
            Some(
                "duplicate response to request 3 at line 7 of stdout, `{\"in_reply_to\":3.0}`: \
                 expected exactly one response per request"
            )
        );
        assert!(second("{\"in_reply_to\":3}\n{\"in_reply_to\":3}").is_some());
    }
}
