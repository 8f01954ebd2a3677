//! Checks a program's output against a transcript case.

use checker::Verdict;
use serde::Serialize;
use serde_json::Value;

use super::assign::{Candidates, assign_lines};
use super::difference::{Difference, differences};
use super::expected::{ActualLine, ExpectedLine, message_body};
use super::nearest::find_nearest;
use super::variables::{greedy_bindings, is_response_to, search_bindings};
use super::{Case, CountedLine, duplicates};
use crate::syntax::pattern::{FieldComparison, OwnedBindings};

/// Maximum number of requests that are shown before a wrong response.
const MAX_REQUESTS: usize = 6;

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
    /// The last requests after `init`, up to the one whose response is missing first.
    #[serde(skip)]
    pub requests: Vec<String>,
}

/// An expected line that did not appear in the output.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct MissingLine {
    /// The 1-based position among the expected lines.
    pub line: usize,
    /// The line as written in the suite.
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
        let lines: Vec<ActualLine> = output.iter().map(|l| ActualLine::new(l.as_ref())).collect();
        let is_accepted = |bindings: &OwnedBindings| !self.assign(&lines, bindings).contains(&None);
        let first = greedy_bindings(&self.expected, &lines, self.strict);
        let solved = match is_accepted(&first) {
            true => Ok(None),
            false => search_bindings(&self.expected, &lines, self.strict, is_accepted),
        };
        let is_undecided = solved.is_err();
        let bindings = solved.ok().flatten().unwrap_or(first);
        let missing = self.missing_lines(&lines, &self.assign(&lines, &bindings), &bindings);
        let mut errors: Vec<String> = duplicates::find_duplicate_response(self, &lines)
            .into_iter()
            .collect();
        let mut is_complete = missing.is_empty();
        for counted in &self.counted {
            let found = (1..)
                .zip(&lines)
                .filter(|(_, line)| counted.line.matches(line, self.strict, &bindings));
            let found: Vec<(usize, &ActualLine)> = found.collect();
            is_complete &= found.len() >= *counted.times.start();
            errors.extend(count_error(counted, &found));
        }
        let (verdict, note) = match (errors.is_empty(), missing.is_empty()) {
            _ if is_undecided => (
                Verdict::Unknown,
                "too many lines match this transcript's variables to try every combination"
                    .to_owned(),
            ),
            (true, true) if let Some(mistake) = self.describe_mistaken_count(&lines) => {
                (Verdict::Unknown, mistake)
            }
            (true, true) => (Verdict::Valid, self.summarize(&missing, lines.len())),
            _ => (Verdict::Invalid, self.summarize(&missing, lines.len())),
        };
        let notes: Vec<String> = [note]
            .into_iter()
            .chain(errors)
            .filter(|note| !note.is_empty())
            .collect();
        TranscriptResult {
            verdict,
            weak: self.weak_check_warning().is_some(),
            note: notes.join("; "),
            matched: self.expected.len() - missing.len(),
            requests: missing
                .first()
                .and_then(|it| self.requests_until(it, &bindings))
                .unwrap_or_default(),
            missing,
            is_complete: is_complete || is_undecided,
        }
    }

    fn requests_until(
        &self,
        missing: &MissingLine,
        bindings: &OwnedBindings,
    ) -> Option<Vec<String>> {
        let response = self.expected[missing.line - 1].json()?;
        let filled = |line: &String| {
            self.scope
                .template(line)
                .map(|it| it.to_example(bindings))
                .or_else(|| line.parse().ok())
        };
        let input: Vec<Value> = self.input.iter().filter_map(filled).collect();
        let last = input.iter().position(|it| is_response_to(response, it))?;
        let describe = |request: &Value| {
            let mut body = message_body(request).as_object()?.clone();
            let kind = body.remove("type").filter(|it| it != "init")?;
            let receiver = request["dest"].as_str().filter(|_| self.nodes.len() > 1);
            let receiver = receiver.map_or(String::new(), |it| format!("{it}: "));
            Some(format!(
                "{receiver}{} {}",
                kind.as_str()?,
                Value::from(body)
            ))
        };
        Some(
            input[(last + 1).saturating_sub(MAX_REQUESTS)..=last]
                .iter()
                .filter_map(describe)
                .collect(),
        )
    }

    /// Returns, for each expected line, the index of the actual line assigned to it.
    fn assign(&self, lines: &[ActualLine], bindings: &OwnedBindings) -> Vec<Option<usize>> {
        let candidates = self.expected.iter().map(|expected| Candidates {
            is_unordered: self.any_order || expected.is_response() && !self.strict,
            lines: (0..lines.len())
                .filter(|line| expected.matches(&lines[*line], self.strict, bindings))
                .collect(),
        });
        assign_lines(&candidates.collect::<Vec<_>>(), lines.len())
    }

    fn missing_lines(
        &self,
        lines: &[ActualLine],
        assigned: &[Option<usize>],
        bindings: &OwnedBindings,
    ) -> Vec<MissingLine> {
        let absent: Vec<usize> = (0..assigned.len())
            .filter(|i| assigned[*i].is_none())
            .collect();
        let unassigned: Vec<(usize, &ActualLine)> = lines
            .iter()
            .enumerate()
            .filter(|(line, actual)| {
                !assigned.contains(&Some(*line)) && !actual.text.trim().is_empty()
            })
            .collect();
        let expected: Vec<&ExpectedLine> = absent.iter().map(|i| &self.expected[*i]).collect();
        let near = find_nearest(&expected, &unassigned, self.strict);
        absent
            .iter()
            .zip(near)
            .map(|(i, near)| self.missing_line(*i, near.map(|line| (line, &lines[line])), bindings))
            .collect()
    }

    fn missing_line(
        &self,
        index: usize,
        near: Option<(usize, &ActualLine)>,
        bindings: &OwnedBindings,
    ) -> MissingLine {
        let expected = &self.expected[index];
        let fields = near
            .map(|(_, actual)| expected.compare(actual, self.strict, bindings))
            .unwrap_or_default();
        MissingLine {
            line: index + 1,
            expected: expected.text.clone(),
            nearest: near.map(|(line, actual)| NearestLine {
                line: line + 1,
                text: actual.text.clone(),
            }),
            differences: differences(&fields),
            fields,
        }
    }

    fn summarize(&self, missing: &[MissingLine], lines: usize) -> String {
        let count = self.expected.len();
        let Some(first) = missing.first() else {
            return self.weak_check_warning().unwrap_or_default();
        };
        if lines == 0 {
            return "the program wrote nothing to stdout".to_owned();
        }
        let label = format!("expected line {} of {count}", first.line);
        // Prefer a wrong `type`, which usually causes the other differences.
        let type_difference = first.differences.iter().find(|d| d.path.ends_with("type"));
        let summary = match (
            &first.nearest,
            type_difference.or(first.differences.first()),
        ) {
            (None, _) => format!("{label} is missing"),
            (Some(_), Some(difference)) => format!("{label}, {difference}"),
            (Some(near), None) => {
                format!("{label} appeared out of order, at line {}", near.line)
            }
        };
        match missing.len() {
            1 => summary,
            more => format!("{summary} ({} more missing)", more - 1),
        }
    }
}

/// Returns an error message if the number of matching lines is out of range. `found` holds those
/// lines with their 1-based numbers.
fn count_error(
    CountedLine { line, times }: &CountedLine,
    found: &[(usize, &ActualLine)],
) -> Option<String> {
    let expected = match (*times.start(), *times.end()) {
        _ if times.contains(&found.len()) => return None,
        (_, 0) => {
            let (number, text) = (
                found[0].0,
                found[0]
                    .1
                    .text
                    .chars()
                    .take(MAX_QUOTED_CHARS)
                    .collect::<String>(),
            );
            return Some(format!(
                "line {number} of stdout, `{text}`, matches the forbidden pattern {}",
                line.text
            ));
        }
        (1, 1) => "one line".to_owned(),
        (min, usize::MAX) => format!("{min} or more lines"),
        (min, max) if min == max => format!("{min} lines"),
        (min, max) => format!("{min} to {max} lines"),
    };
    Some(format!(
        "expected {expected} matching {}, got {}",
        line.text,
        found.len()
    ))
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
        let lines = OUTPUT.trim().lines();
        lines
            .map(|l| l.replace("msg_id\":", "msg_id\":9"))
            .collect()
    }

    #[test]
    fn expected_output_passes() {
        let result = case(OUTPUT).check(&correct_output());
        assert_eq!(result.verdict, Verdict::Valid);
        assert_eq!((result.note.as_str(), result.matched), ("", 3));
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
            @"expected line 3 of 3, body.value: expected 5, got 3"
        );
        assert_eq!(result.missing[0].nearest.as_ref().map(|n| n.line), Some(3));
    }

    #[test]
    fn wrong_in_reply_to_is_matched_by_type() {
        let mut lines = correct_output();
        lines[2] = lines[2].replace("in_reply_to\":3", "in_reply_to\":2");
        let result = case(OUTPUT).check(&lines);
        insta::assert_snapshot!(
            result.note,
            @"expected line 3 of 3, body.in_reply_to: expected 3, got 2"
        );
    }

    #[test]
    fn reports_empty_and_partial_output() {
        let none = case(OUTPUT).check::<&str>(&[]);
        insta::assert_snapshot!(none.note, @"the program wrote nothing to stdout");
        assert_eq!(none.missing.len(), 3);
        let partial = case(OUTPUT).check(&correct_output()[..1]);
        insta::assert_snapshot!(partial.note, @"expected line 2 of 3 is missing (1 more missing)");
        assert_eq!(partial.missing[0].nearest, None);
    }

    #[test]
    fn init_only_case_is_weak() {
        let weak = case(
            OUTPUT
                .trim()
                .lines()
                .next()
                .expect("the output is not empty"),
        );
        let result = weak.check(&correct_output());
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
            "body.msg_id: expected 0, got 90"
        );
        let swapped = [exact[1], exact[0], exact[2]];
        let result = strict.check(&swapped);
        insta::assert_snapshot!(
            result.note,
            @"expected line 2 of 3 appeared out of order, at line 1"
        );
        assert_eq!(result.matched, 2);
    }

    /// Generates responses as `(client, request, value)` triples from small ranges, so that some
    /// collide.
    fn replies() -> impl Strategy<Value = Vec<(u8, u8, u8)>> {
        prop::collection::vec((0..3_u8, 0..4_u8, 0..2_u8), 1..8)
    }

    fn line((client, request, value): (u8, u8, u8), extra: &str) -> String {
        format!(
            r#"{{"dest":"c{client}","body":{{"in_reply_to":{request}{extra},"value":{value}.0}}}}"#
        )
    }

    proptest! {
        #[test]
        fn ignores_order_and_extra_lines_but_not_missing_ones(
            wanted in replies(), more in replies(), order in any::<prop::sample::Index>()
        ) {
            let expected: Vec<String> = wanted.iter().map(|r| line(*r, "")).collect();
            let case = case(&expected.join("\n"));
            let mut lines: Vec<String> =
                wanted.iter().map(|r| line(*r, r#","msg_id":8,"x":[]"#)).collect();
            let turn = order.index(lines.len());
            lines.rotate_left(turn);
            lines.reverse();
            prop_assert_eq!(case.check(&lines).verdict, Verdict::Valid);

            let dropped = lines[1..].to_vec();
            let result = case.check(&dropped);
            prop_assert_eq!(result.verdict, Verdict::Invalid);
            prop_assert_eq!(result.missing.len(), 1);

            lines.extend(more.iter().map(|r| line(*r, "")));
            lines.push("not json".to_owned());
            lines.rotate_right(turn);
            prop_assert_eq!(case.check(&lines).verdict, Verdict::Valid);
        }
    }
}
