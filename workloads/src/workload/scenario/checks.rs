//! The `[[check]]` tables: conditions that must hold at the end of a run.

use regex::RegexBuilder;
use schemars::JsonSchema;
use serde::Deserialize;

use super::Process;
use super::expected::ExpectedText;
use super::layout::{Layout, Role, Target};
use super::tables::NodeFile;
use super::target_error::TargetError;
use super::template::{Variables, variable_names};
use super::traffic::{RawTraffic, TrafficCondition};
use crate::options::duration::Seconds;
use crate::options::{MAX_DURATION_S, MAX_POINTS, unknown_name_message};
use crate::syntax::toml_file::{TableCursor, number};

/// The keys that give the expected text.
const TEXT_KEYS: [&str; 5] = ["equals", "contains", "matches", "lines_sorted", "same_as"];

/// A condition that must hold at the end of a scenario.
#[derive(Debug, Clone, PartialEq)]
pub struct Check {
    /// A short description of the expected result.
    pub name: String,
    /// The points awarded if the check passes.
    pub points: u32,
    /// The condition to check.
    pub target: CheckTarget,
    /// The node or process that the condition is about. See [`Self::subject`].
    on: Target,
    /// The traffic that obliges the programs to meet the condition. If empty, they always must.
    pub premises: Vec<TrafficCondition>,
    /// The time for which the condition is watched after the last foreground process exits, in
    /// seconds.
    pub within_s: f64,
    /// Whether the check is inverted, so that it passes if the condition stays false.
    pub is_negated: bool,
    /// Whether a negated check passes without its file or response.
    pub may_be_missing: bool,
    /// Whether the run earns no points at all when the check fails.
    pub is_required: bool,
    /// Text that follows the failure message.
    pub explanation: Option<String>,
}

/// The target of a check, with its expected value.
#[derive(Debug, Clone, PartialEq)]
pub enum CheckTarget {
    /// The contents of a file.
    File {
        /// The path, relative to the node's directory or to the copy of the project.
        path: String,
        /// The expected contents.
        expected: ExpectedText,
    },
    /// The exit code of a foreground process.
    Exit(i32),
    /// The response to an HTTP GET request, which bypasses the links and their faults.
    Http {
        /// The request path, including the leading slash.
        path: String,
        /// The expected status code.
        status: u16,
        /// The expected body, if it is checked.
        expected: Option<ExpectedText>,
    },
    /// Traffic conditions, all of which must be met.
    Traffic(Vec<TrafficCondition>),
}

impl Check {
    /// Returns the check that a test or a final task succeeds.
    pub(super) fn for_task(process: &Process) -> Option<Self> {
        if !process.is_judge() {
            return None;
        }

        Some(Self {
            name: process.name.clone(),
            points: 1,
            target: CheckTarget::Exit(0),
            on: Target {
                node: process.on.names().first().cloned(),
                process: Some(process.name.clone()),
            },
            premises: Vec::new(),
            within_s: 0.0,
            is_negated: false,
            may_be_missing: false,
            is_required: false,
            explanation: None,
        })
    }

    /// Returns the process that the check is about, which is the first one for a traffic check.
    ///
    /// # Errors
    ///
    /// Fails if `layout` has no such process or link, or if the check is ambiguous.
    pub fn subject(&self, layout: &Layout) -> Result<usize, TargetError> {
        for premise in &self.premises {
            premise.validate(layout)?;
        }

        match &self.target {
            CheckTarget::File { path, .. } => layout.find_file_owner(&self.on, path),
            CheckTarget::Exit(_) => {
                let process = layout.find_process(&self.on)?;
                if layout.processes[process].role != Role::Task {
                    return Err(TargetError::NoExitCode(layout.ids[process].clone()));
                }
                Ok(process)
            }
            CheckTarget::Http { .. } => {
                let process = layout.find_process(&self.on)?;
                if layout.processes[process].ports.is_empty() {
                    return Err(TargetError::NoPort(layout.ids[process].clone()));
                }
                Ok(process)
            }
            CheckTarget::Traffic(conditions) => {
                for condition in conditions {
                    condition.validate(layout)?;
                }
                Ok(0)
            }
        }
    }
}

/// A check on a file, an exit code, the response to a GET request, or the traffic on links.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend("allOf" = [{"oneOf": [
    {"required": ["file"]},
    {"required": ["exit"]},
    {"required": ["get"]},
    {"required": ["traffic"]},
]}]))]
pub(crate) struct RawCheck {
    /// A short description of the expected result.
    #[schemars(example = "the expected result")]
    name: String,
    /// Points for the check.
    #[serde(default = "number::<1, u32>")]
    #[schemars(range(min = 0, max = MAX_POINTS))]
    points: u32,
    /// The time for which the condition is watched after the last foreground process exits, in
    /// seconds.
    #[serde(
        default = "number::<5, f64>",
        rename = "within",
        with = "Seconds::<f64>"
    )]
    #[schemars(range(min = 0, max = MAX_DURATION_S))]
    within_s: f64,
    /// The file to check, relative to the node's directory, or to the copy of the project if the
    /// node's processes have a `dir`.
    file: Option<String>,
    /// The node to check. It is optional if only one node runs `process`.
    node: Option<String>,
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
    /// Traffic conditions without which the check passes anyway, such as an acknowledged write.
    #[serde(default)]
    only_if: Vec<RawTraffic>,
    /// Inverts the check: it fails if the condition holds at any time in `within`.
    #[serde(default)]
    not: bool,
    /// With `not`: whether the check passes if the file does not exist, or if `get` has no usable
    /// response.
    #[serde(default)]
    may_be_missing: bool,
    /// Whether the run scores zero points if this check fails.
    #[serde(default)]
    required: bool,
    /// Text to append to the failure message, such as the reason for the check and how to fix the
    /// failure.
    explanation: Option<String>,
}

impl RawCheck {
    /// Converts the table to a check. Reports errors through `cursor`.
    pub(super) fn resolve(
        self,
        cursor: &mut TableCursor<'_, '_>,
        files: &[NodeFile],
    ) -> Option<Check> {
        let text_key = TEXT_KEYS.into_iter().find(|key| cursor.contains_key(key));
        let expected = self.expected_text(cursor, files);
        self.validate_negation(cursor, text_key.is_some());

        let target = match (self.file, self.exit, self.get, self.traffic) {
            (Some(path), None, None, None) => {
                cursor.validate_relative_path("file", &path);
                let Some(expected) = expected else {
                    let message = format!("a file check needs one of {}", TEXT_KEYS.join(", "));
                    cursor.error("file", message);
                    return None;
                };
                CheckTarget::File { path, expected }
            }
            (None, Some(code), None, None) => CheckTarget::Exit(code),
            (None, None, Some(path), None) => CheckTarget::Http {
                path,
                status: self.status,
                expected,
            },
            (None, None, None, Some(tables)) => {
                let conditions = tables.into_iter().map(|raw| raw.resolve(cursor)).collect();
                CheckTarget::Traffic(conditions)
            }
            _ => {
                let message = "a check needs exactly one of `file`, `exit`, `get` and `traffic`";
                cursor.error("", message);
                return None;
            }
        };
        reject_unused_keys(cursor, &target, text_key);

        Some(Check {
            name: self.name,
            points: self.points,
            target,
            on: Target {
                node: self.node,
                process: self.process,
            },
            premises: self
                .only_if
                .into_iter()
                .map(|raw| raw.resolve(cursor))
                .collect(),
            within_s: self.within_s,
            is_negated: self.not,
            may_be_missing: self.may_be_missing,
            is_required: self.required,
            explanation: self.explanation,
        })
    }

    /// Reports the mistakes that make a condition false, and would thus make its negation pass.
    fn validate_negation(&self, cursor: &mut TableCursor<'_, '_>, has_text: bool) {
        if !self.not || (self.file.is_none() && self.get.is_none()) {
            cursor.reject_keys(
                &["may_be_missing"],
                "a check without `not`, and `file` or `get`",
            );
        }
        if self.not && self.get.is_some() && has_text && !cursor.contains_key("status") {
            cursor.error(
                "not",
                "add `status`: the text is forbidden only in a response with that status",
            );
        }
        let has_slashes = |text: &String| text.starts_with('/') && text.ends_with('/');
        if self.not && self.matches.as_ref().is_some_and(has_slashes) {
            cursor.error(
                "matches",
                "remove the slashes around the expression, or write [/] to match one",
            );
        }
    }

    fn expected_text(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        files: &[NodeFile],
    ) -> Option<ExpectedText> {
        let texts = [
            &self.equals,
            &self.contains,
            &self.matches,
            &self.lines_sorted,
            &self.same_as,
        ];
        let mut given = TEXT_KEYS
            .into_iter()
            .zip(texts)
            .filter_map(|(key, text)| text.as_ref().map(|text| (key, text)));
        let (key, text) = given.next()?;
        if let Some((second, _)) = given.next() {
            let message = format!("`{key}` and `{second}` cannot be used together");
            cursor.error(second, message);
        }

        let expected = match key {
            "equals" => Ok(ExpectedText::equals(text)),
            "contains" => Ok(ExpectedText::contains(text)),
            "lines_sorted" => Ok(ExpectedText::lines(text)),
            // `^ERROR` must forbid any such line, and not only the first.
            "matches" => RegexBuilder::new(text)
                .multi_line(self.not)
                .build()
                .map(ExpectedText::Matches)
                .map_err(|error| format!("invalid regular expression `{text}`: {error}")),
            _ => expect_file(text, files),
        };
        match expected {
            Ok(expected) => Some(expected),
            Err(message) => {
                cursor.error(key, message);
                // The placeholder prevents a follow-up error about a missing text.
                Some(ExpectedText::equals(""))
            }
        }
    }
}

/// Reports the keys that do not apply to `target`. `text_key` is the key of the expected text.
fn reject_unused_keys(
    cursor: &mut TableCursor<'_, '_>,
    target: &CheckTarget,
    text_key: Option<&str>,
) {
    let mut reject = |keys: &[&str]| cursor.reject_keys(keys, "this kind of check");
    match target {
        CheckTarget::File { .. } => reject(&["status"]),
        CheckTarget::Exit(_) => {
            reject(text_key.as_slice());
            reject(&["status"]);
        }
        CheckTarget::Http { .. } => {}
        CheckTarget::Traffic(_) => {
            reject(text_key.as_slice());
            reject(&["status", "node", "process"]);
        }
    }
}

/// Returns an expectation that matches the `[[file]]` at `path` byte for byte.
fn expect_file(path: &str, files: &[NodeFile]) -> Result<ExpectedText, String> {
    let Some(file) = files.iter().find(|file| file.path == path) else {
        let known = files.iter().map(|file| file.path.as_str());
        return Err(unknown_name_message("[[file]] path", path, known));
    };
    if let Some(name) = variable_names(&file.text).next() {
        return Err(format!(
            "cannot compare with {path}, because it contains the variable {{{name}}}"
        ));
    }

    Ok(ExpectedText::SameAsFile {
        path: path.to_owned(),
        text: Variables::default().expand(&file.text).repeat(file.times),
    })
}
