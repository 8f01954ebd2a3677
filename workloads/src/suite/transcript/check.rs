//! Checks a program's output against a transcript case.

use std::collections::BTreeSet;

use checker::Verdict;
use checker::formatting::truncate;
use serde::Serialize;

use super::assign::{Candidates, assign_lines};
use super::dialogue::{describe_message, message_type};
use super::difference::{Difference, differences};
use super::expected::{ActualLine, ExpectedLine};
use super::index::LineIndex;
use super::nearest::find_nearest;
use super::variables::{SearchLimitExceeded, greedy_bindings, search_bindings};
use super::{Case, CountedLine, duplicates};
use crate::syntax::pattern::{FieldComparison, OwnedBindings};

/// Maximum number of characters of a line that a message quotes.
const MAX_QUOTED_CHARS: usize = 120;

/// The result of checking a program's output against a case.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct TranscriptResult {
    /// The verdict. It is valid if every expected line appeared, all line counts are in range, and
    /// no request got a duplicate response.
    pub verdict: Verdict,
    /// Whether the case is so weak that it accepts almost any output.
    pub weak: bool,
    /// A description of the failure or weakness. Empty if there is none.
    pub note: String,
    /// The number of expected lines that appeared.
    pub matched: usize,
    /// The expected lines that did not appear.
    pub missing: Vec<MissingLine>,
    /// Whether all required output has appeared, so that more output cannot improve the verdict.
    pub is_complete: bool,
    /// The last requests after `init`, up to the one whose response is wrong first, each
    /// followed by its response.
    #[serde(skip)]
    pub requests: Vec<String>,
}

impl TranscriptResult {
    /// Returns whether the case has failed in a way that more output could not repair: a request
    /// got a wrong response, or there was too much output.
    #[must_use]
    pub fn has_wrong_response(&self) -> bool {
        let is_same_request =
            |field: &FieldComparison| field.is_match && field.path.ends_with("in_reply_to");
        let is_answered =
            |line: &MissingLine| line.nearest.is_some() && line.fields.iter().any(is_same_request);
        self.verdict == Verdict::Invalid
            && (self.is_complete || self.missing.iter().any(is_answered))
    }
}

/// An expected line that did not appear in the output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MissingLine {
    /// The 1-based position among the expected lines.
    pub line: usize,
    /// The line in words or plain JSON.
    pub expected: String,
    /// The most similar unassigned output line, if there is one.
    pub nearest: Option<NearestLine>,
    /// The fields in which the nearest line differs.
    pub differences: Vec<Difference>,
    #[serde(skip)]
    pub(super) fields: Vec<FieldComparison>,
}

/// The output line that is most similar to a missing line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct NearestLine {
    /// The 1-based line number in stdout.
    pub line: usize,
    /// The text of the line.
    pub text: String,
}

impl Case {
    /// Checks the lines that a program has written so far, in output order.
    #[must_use]
    pub fn check<S: AsRef<str>>(&self, output: &[S]) -> TranscriptResult {
        self.check_lines(&ActualLine::parse_all(output))
    }

    fn check_lines(&self, lines: &[ActualLine]) -> TranscriptResult {
        let index = LineIndex::new(lines);
        let is_accepted = |bindings: &OwnedBindings| !self.assign(&index, bindings).contains(&None);
        let mut bindings = greedy_bindings(&self.expected, lines, self.strict);
        let mut is_undecided = false;
        if !is_accepted(&bindings) {
            match search_bindings(&self.expected, lines, self.strict, is_accepted) {
                Ok(Some(solution)) => bindings = solution,
                Ok(None) => {}
                Err(SearchLimitExceeded) => is_undecided = true,
            }
        }
        let missing = self.missing_lines(&index, &bindings);

        let mut is_complete = missing.is_empty();
        let mut errors = Vec::new();
        if let Some(error) = duplicates::find_duplicate_response(self, lines) {
            errors.push(error);
        }
        let mut wrong_line = missing
            .first()
            .map(|first| self.expected[first.line - 1].json());
        for counted in &self.counted {
            let matches = self.matching_lines(&counted.line, &index, &bindings);
            is_complete &= matches.len() >= *counted.times.start();
            if !counted.times.contains(&matches.len()) {
                errors.push(describe_wrong_count(counted, &matches, lines));
                if counted.is_forbidden() {
                    wrong_line.get_or_insert(lines[matches[0]].json.as_ref());
                }
            }
        }

        let requests = match wrong_line.flatten() {
            Some(response) => self.requests_until(response, &bindings),
            None => Vec::new(),
        };
        let summary = self.summarize(
            &missing,
            requests.last().and_then(message_type),
            lines.len(),
        );
        let (verdict, summary) = if is_undecided {
            let note = "too many lines match this transcript's variables to try every combination";
            (Verdict::Unknown, note.to_owned())
        } else if !errors.is_empty() || !missing.is_empty() {
            (Verdict::Invalid, summary)
        } else if let Some(mistake) = self.describe_mistaken_count(lines) {
            (Verdict::Unknown, mistake)
        } else {
            (Verdict::Valid, summary)
        };
        let mut notes = vec![summary];
        notes.extend(errors);
        notes.retain(|note| !note.is_empty());

        TranscriptResult {
            verdict,
            weak: self.weak_check_warning().is_some(),
            note: notes.join("; "),
            matched: self.expected.len() - missing.len(),
            requests: self.describe_dialogue(&requests, lines),
            missing,
            is_complete: is_complete || is_undecided,
        }
    }

    /// Returns, for each expected line, the index of the actual line assigned to it.
    fn assign(&self, index: &LineIndex<'_>, bindings: &OwnedBindings) -> Vec<Option<usize>> {
        let mut candidates = Vec::new();
        for expected in &self.expected {
            candidates.push(Candidates {
                is_unordered: self.any_order || (expected.is_response() && !self.strict),
                lines: self.matching_lines(expected, index, bindings),
            });
        }
        assign_lines(&candidates, index.lines.len())
    }

    /// Returns the indices of the lines that match `expected`.
    fn matching_lines(
        &self,
        expected: &ExpectedLine,
        index: &LineIndex<'_>,
        bindings: &OwnedBindings,
    ) -> Vec<usize> {
        let mut matches = index.candidates(expected);
        matches.retain(|&line| expected.matches(&index.lines[line], self.strict, bindings));
        matches
    }

    fn missing_lines(&self, output: &LineIndex<'_>, bindings: &OwnedBindings) -> Vec<MissingLine> {
        let lines = output.lines;
        let assigned = self.assign(output, bindings);
        let absent: Vec<usize> = (0..assigned.len())
            .filter(|&index| assigned[index].is_none())
            .collect();
        let absent_lines: Vec<&ExpectedLine> =
            absent.iter().map(|&index| &self.expected[index]).collect();

        let used = BTreeSet::from_iter(assigned.into_iter().flatten());
        let mut unassigned = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            if !used.contains(&index) && !line.text.trim().is_empty() {
                unassigned.push((index, line));
            }
        }
        let nearest_indices = find_nearest(&absent_lines, &unassigned, self.strict);

        let mut missing = Vec::new();
        for (index, nearest_index) in absent.into_iter().zip(nearest_indices) {
            let expected = &self.expected[index];
            let mut fields = Vec::new();
            let mut nearest = None;
            if let Some(nearest_index) = nearest_index {
                let actual = &lines[nearest_index];
                fields = expected.compare(actual, self.strict, bindings);
                nearest = Some(NearestLine {
                    line: nearest_index + 1,
                    text: actual.text.clone(),
                });
            }
            missing.push(MissingLine {
                line: index + 1,
                expected: expected.describe(bindings),
                nearest,
                differences: differences(&fields),
                fields,
            });
        }
        missing
    }

    fn summarize(
        &self,
        missing: &[MissingLine],
        request: Option<&str>,
        output_line_count: usize,
    ) -> String {
        let Some((first, others)) = missing.split_first() else {
            return self.weak_check_warning().unwrap_or_default();
        };
        if output_line_count == 0 {
            return "the program wrote nothing to stdout".to_owned();
        }

        // Prefer a wrong `type`, which usually causes the other differences.
        let main_difference = first
            .differences
            .iter()
            .find(|difference| difference.path.ends_with("type"))
            .or(first.differences.first());
        let subject = request.map_or("output".to_owned(), |kind| format!("response to {kind}"));
        let summary = match (&first.nearest, main_difference) {
            (None, _) if request.is_some() => format!("No {subject}"),
            (None, _) => format!("Missing output: expected {}", first.expected),
            (Some(_), Some(difference)) => format!("Wrong {subject}: {difference}"),
            (Some(nearest), None) => format!("Line {} of stdout is out of order", nearest.line),
        };

        if others.is_empty() {
            summary
        } else {
            format!("{summary} ({} more wrong or missing)", others.len())
        }
    }
}

/// Describes a number of `matches` that is out of range. They are indices into `lines`.
fn describe_wrong_count(counted: &CountedLine, matches: &[usize], lines: &[ActualLine]) -> String {
    let finding = if counted.is_forbidden() {
        describe_forbidden_line(&lines[matches[0]], matches[0] + 1)
    } else {
        describe_count(counted, matches.len())
    };
    match &counted.explanation {
        Some(explanation) => format!("{finding}. {explanation}"),
        None => finding,
    }
}

fn describe_forbidden_line(line: &ActualLine, number: usize) -> String {
    match &line.json {
        Some(message) if message_type(message).is_some() => {
            format!("Wrong message: {}", describe_message(message))
        }
        _ => {
            let text = truncate(&line.text, MAX_QUOTED_CHARS);
            format!("Line {number} of stdout is not allowed: {text}")
        }
    }
}

fn describe_count(counted: &CountedLine, count: usize) -> String {
    let pattern = counted.line.describe(&OwnedBindings::default());
    let (min, max) = counted.times.clone().into_inner();
    let expected = match (min, max) {
        (1, 1) => "one line".to_owned(),
        (_, usize::MAX) => format!("{min} or more lines"),
        _ if min == max => format!("{min} lines"),
        _ => format!("{min} to {max} lines"),
    };
    format!("expected {expected} matching {pattern}, got {count}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const OUTPUT: &str = r#"
{"src":"n1","dest":"c0","body":{"type":"init_ok","in_reply_to":1,"msg_id":0}}
{"src":"n1","dest":"c1","body":{"type":"add_ok","in_reply_to":2,"msg_id":1}}
{"src":"n1","dest":"c1","body":{"type":"read_ok","in_reply_to":3,"msg_id":2,"value":5}}
"#;

    fn case(output: &str) -> Case {
        Case::parse("", output).expect("the case is valid")
    }

    fn correct_output() -> Vec<String> {
        OUTPUT
            .trim()
            .lines()
            .map(|line| line.replace("msg_id\":", "msg_id\":9"))
            .collect()
    }

    #[test]
    fn expected_output_passes() {
        let result = case(OUTPUT).check(&correct_output());
        assert_eq!(result.verdict, Verdict::Valid);
        assert_eq!(result.note, "");
        assert_eq!(result.matched, 3);
        assert!(!result.weak);
    }

    #[test]
    fn wrong_value_is_reported_with_nearest_line() {
        let mut lines = correct_output();
        lines[2] = lines[2].replace(":5}", ":3}");
        let result = case(OUTPUT).check(&lines);
        assert_eq!(result.verdict, Verdict::Invalid);
        insta::assert_snapshot!(
            result.note,
            @"Wrong output: `value` is 3, expected 5"
        );
        assert_eq!(result.missing[0].nearest.as_ref().unwrap().line, 3);
    }

    #[test]
    fn wrong_in_reply_to_is_matched_by_type() {
        let mut lines = correct_output();
        lines[2] = lines[2].replace("in_reply_to\":3", "in_reply_to\":2");
        let result = case(OUTPUT).check(&lines);
        insta::assert_snapshot!(
            result.note,
            @"Wrong output: `in_reply_to` is 2, expected 3"
        );
    }

    #[test]
    fn reports_empty_and_partial_output() {
        let none = case(OUTPUT).check::<&str>(&[]);
        insta::assert_snapshot!(none.note, @"the program wrote nothing to stdout");
        assert_eq!(none.missing.len(), 3);
        let partial = case(OUTPUT).check(&correct_output()[..1]);
        insta::assert_snapshot!(partial.note, @"Missing output: expected \
            {\"body\":{\"in_reply_to\":2,\"type\":\"add_ok\",...},\"dest\":\"c1\",\"src\":\"n1\",\
            ...} (1 more wrong or missing)");
        assert_eq!(partial.missing[0].nearest, None);
    }

    #[test]
    fn init_only_case_is_weak() {
        let init_ok = OUTPUT.trim().lines().next().unwrap();
        let result = case(init_ok).check(&correct_output());
        assert_eq!(result.verdict, Verdict::Valid);
        assert!(result.weak);
        insta::assert_snapshot!(result.note, @"weakly checked: expects only init_ok");
    }

    #[test]
    fn matches_text_regexes_and_bare_bodies() {
        let case = case("ready\n/^took [0-9]+ ms$/\n{\"type\":\"echo_ok\",\"in_reply_to\":1}");
        let lines = [
            "ready  ",
            "noise",
            "took 31 ms",
            r#"{"type":"echo_ok","in_reply_to":1.0,"msg_id":4}"#,
        ];
        assert_eq!(case.check(&lines).verdict, Verdict::Valid);
        let mut swapped = lines;
        swapped.swap(0, 2);
        assert_eq!(
            case.check(&swapped).matched,
            2,
            "text lines must be in order"
        );
        assert!(Case::parse("", "/(/").is_err());
    }

    #[test]
    fn strict_mode_checks_msg_ids_and_order() {
        let exact: Vec<&str> = OUTPUT.trim().lines().collect();
        let strict = Case {
            strict: true,
            ..case(OUTPUT)
        };
        assert_eq!(strict.check(&exact).verdict, Verdict::Valid);
        let result = strict.check(&correct_output());
        assert_eq!(
            result.missing[0].differences[0].to_string(),
            "`msg_id` is 90, expected 0"
        );
        let swapped = [exact[1], exact[0], exact[2]];
        let result = strict.check(&swapped);
        insta::assert_snapshot!(
            result.note,
            @"Line 1 of stdout is out of order"
        );
        assert_eq!(result.matched, 2);
    }

    /// Generates responses as `(client, request, value)` triples from small ranges, so that some
    /// collide.
    fn replies() -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
        prop::collection::vec((0..3_u8, 0..4_u8, 0..2_u8), 1..8)
    }

    /// Formats `replies` as output lines, whose bodies also have the fields in `extra`.
    fn to_lines(replies: &[(u8, u8, u8)], extra: &str) -> Vec<String> {
        let mut lines = Vec::new();
        for (client, request, value) in replies {
            let body = format!(r#"{{"in_reply_to":{request}{extra},"value":{value}.0}}"#);
            lines.push(format!(r#"{{"dest":"c{client}","body":{body}}}"#));
        }
        lines
    }

    proptest! {
        #[test]
        fn ignores_order_and_extra_lines_but_not_missing_ones(
            wanted in replies(),
            more in replies(),
            order in any::<prop::sample::Index>(),
        ) {
            let case = case(&to_lines(&wanted, "").join("\n"));
            let mut lines = to_lines(&wanted, r#","msg_id":8,"x":[]"#);
            let turn = order.index(lines.len());
            lines.rotate_left(turn);
            lines.reverse();
            prop_assert_eq!(case.check(&lines).verdict, Verdict::Valid);

            let dropped = lines[1..].to_vec();
            let result = case.check(&dropped);
            prop_assert_eq!(result.verdict, Verdict::Invalid);
            prop_assert_eq!(result.missing.len(), 1);

            lines.extend(to_lines(&more, ""));
            lines.push("not json".to_owned());
            lines.rotate_right(turn);
            prop_assert_eq!(case.check(&lines).verdict, Verdict::Valid);
        }
    }
}
