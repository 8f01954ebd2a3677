//! Deserialization and validation of `[[check]]` tables.

use regex::Regex;
use schemars::JsonSchema;
use serde::Deserialize;

use super::names::{validate_process_name, validate_relative_path};
use super::traffic::RawTraffic;
use super::{Check, CheckTarget, ExpectedText, FixtureFile, Scenario};
use crate::options::{MAX_DURATION_S, MAX_POINTS, unknown_name_message};
use crate::syntax::toml_file::{TableCursor, number};

/// A check on a file, an exit code, the response to a GET request, or the traffic on links.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend("allOf" = [{"oneOf": [
    {"required": ["file"]},
    {"required": ["exit", "process"]},
    {"required": ["get", "process"]},
    {"required": ["traffic"]},
]}]))]
pub(super) struct RawCheck {
    /// A short description of the expected result.
    #[schemars(example = "the expected result")]
    name: String,
    /// Points for the check.
    #[serde(default = "number::<1, u32>")]
    #[schemars(range(min = 0, max = MAX_POINTS))]
    points: u32,
    /// Maximum time to wait for the check to pass after the last foreground process exits, in
    /// seconds.
    #[serde(default = "number::<5, f64>")]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    within_s: f64,
    /// The file to check, relative to --dir.
    file: Option<String>,
    /// The process whose exit code or HTTP response is checked.
    process: Option<String>,
    /// The expected exit code.
    exit: Option<i32>,
    /// The path to request with GET.
    #[schemars(regex(pattern = "^/"), example = "/kv/k1")]
    get: Option<String>,
    /// The expected HTTP status code.
    #[serde(default = "number::<200, u16>")]
    status: u16,
    /// The expected contents. Trailing whitespace on each line is ignored.
    equals: Option<String>,
    /// A string that the contents must include.
    contains: Option<String>,
    /// A regular expression that must match somewhere in the contents.
    matches: Option<String>,
    /// The expected lines, in any order.
    lines_sorted: Option<String>,
    /// The path of a [[file]] that the contents must match byte for byte.
    same_as: Option<String>,
    /// Traffic conditions, all of which must be met.
    #[schemars(length(min = 1))]
    traffic: Option<Vec<RawTraffic>>,
    /// Inverts the check: it fails if the condition holds.
    #[serde(default)]
    not: bool,
    /// Whether the run scores zero points if this check fails.
    #[serde(default)]
    required: bool,
    /// Text to append to the failure message, such as the reason for the check and how to fix the
    /// failure.
    explanation: Option<String>,
}

impl RawCheck {
    /// Validates the table and converts it to a check. Reports errors through `at`.
    pub(super) fn resolve(
        self,
        at: &mut TableCursor<'_, '_>,
        scenario: &Scenario,
    ) -> Option<Check> {
        let expected = self.expected_text(at, scenario);
        if let Some(process) = &self.process {
            validate_process_name(at, "process", process, scenario);
        }
        let check_target = match (self.file, self.exit, self.get, self.process, self.traffic) {
            (Some(path), None, None, _, None) => {
                validate_relative_path(at, "file", &path);
                let Some(expected) = expected else {
                    let message = "a file check needs one of equals, contains, matches, \
                                   lines_sorted or same_as";
                    at.error("file", message);
                    return None;
                };
                CheckTarget::File { path, expected }
            }
            (None, Some(code), None, Some(process), None) => {
                if scenario.process(&process).is_some_and(|p| p.is_background) {
                    let message =
                        format!("cannot check the exit code of background process `{process}`");
                    at.error("process", message);
                }
                CheckTarget::Exit { process, code }
            }
            (None, None, Some(path), Some(process), None) => CheckTarget::Http {
                process,
                path,
                status: self.status,
                expected,
            },
            (None, None, None, None, Some(all)) => CheckTarget::Traffic(
                all.into_iter()
                    .map(|raw| raw.resolve(at, scenario))
                    .collect(),
            ),
            _ => {
                let message = "a check needs exactly one of: `file`, `process` with `exit`, \
                               `process` with `get`, or `traffic`";
                at.error("", message);
                return None;
            }
        };
        Some(Check {
            name: self.name,
            points: self.points,
            target: check_target,
            within_s: self.within_s,
            is_negated: self.not,
            is_required: self.required,
            explanation: self.explanation,
        })
    }

    fn expected_text(
        &self,
        at: &mut TableCursor<'_, '_>,
        scenario: &Scenario,
    ) -> Option<ExpectedText> {
        let all = [
            ("equals", &self.equals),
            ("contains", &self.contains),
            ("matches", &self.matches),
            ("lines_sorted", &self.lines_sorted),
            ("same_as", &self.same_as),
        ];
        let mut given = all
            .into_iter()
            .filter_map(|(key, text)| Some((key, text.as_ref()?)));
        let (key, text) = given.next()?;
        if let Some((second, _)) = given.next() {
            let message = format!("`{key}` and `{second}` cannot be used together");
            at.error(second, message);
        }
        let expected = match key {
            "equals" => Ok(ExpectedText::equals(text)),
            "contains" => Ok(ExpectedText::contains(text)),
            "lines_sorted" => Ok(ExpectedText::lines(text)),
            "matches" => Regex::new(text)
                .map(ExpectedText::Matches)
                .map_err(|error| format!("invalid regular expression `{text}`: {error}")),
            _ => expect_fixture(text, &scenario.files),
        };
        Some(expected.unwrap_or_else(|message| {
            at.error(key, message);
            ExpectedText::equals("")
        }))
    }
}

/// Returns an expectation that matches the `[[file]]` at `path` byte for byte.
fn expect_fixture(path: &str, files: &[FixtureFile]) -> Result<ExpectedText, String> {
    let fixture = files.iter().find(|file| file.path == path);
    let known = files.iter().map(|file| file.path.as_str());
    let fixture = fixture.ok_or_else(|| unknown_name_message("[[file]] path", path, known))?;
    Ok(ExpectedText::SameAsFile {
        path: path.to_owned(),
        text: fixture.text.clone(),
    })
}
