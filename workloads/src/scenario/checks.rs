//! What must hold in the end, as it is written.

use regex::Regex;
use schemars::JsonSchema;
use serde::Deserialize;

use super::names::{inside, is_process};
use super::traffic::RawTraffic;
use super::{Check, Expected, GivenFile, Scenario, Subject};
use crate::options::{LONGEST_S, MOST_POINTS, unknown};
use crate::toml_file::{At, number};

/// A check looks at a file, an exit code, the response to a GET, or the traffic on links.
#[derive(Deserialize, JsonSchema)]
#[schemars(extend("allOf" = [{"oneOf": [
    {"required": ["file"]},
    {"required": ["exit", "process"]},
    {"required": ["get", "process"]},
    {"required": ["traffic"]},
]}]))]
pub(super) struct WrittenCheck {
    /// What must hold, in a few words.
    #[schemars(example = "what must hold")]
    name: String,
    /// What it is worth.
    #[serde(default = "number::<1, u32>")]
    #[schemars(range(min = 0, max = MOST_POINTS))]
    points: u32,
    /// How long it may take after the last program in the foreground has ended, in seconds.
    #[serde(default = "number::<5, f64>")]
    #[schemars(range(min = 0, max = LONGEST_S))]
    within_s: f64,
    /// A file below --dir.
    file: Option<String>,
    /// The process that has to exit or to answer.
    process: Option<String>,
    /// The exit code.
    exit: Option<i32>,
    /// The path of a GET.
    #[schemars(regex(pattern = "^/"), example = "/kv/k1")]
    get: Option<String>,
    /// The status of the answer.
    #[serde(default = "number::<200, u16>")]
    status: u16,
    /// The text; white space at the ends of lines does not count.
    equals: Option<String>,
    /// A part of it.
    contains: Option<String>,
    /// A regular expression that finds something in it.
    matches: Option<String>,
    /// Its lines, in any order.
    lines_sorted: Option<String>,
    /// The path of a [[file]]: every byte of it.
    same_as: Option<String>,
    /// Traffic that must all have crossed the links.
    #[schemars(length(min = 1))]
    traffic: Option<Vec<RawTraffic>>,
    /// Inverts the check: it fails if the condition holds.
    #[serde(default)]
    not: bool,
    /// Whether the run earns no points at all when this check fails.
    #[serde(default)]
    required: bool,
    /// Text that follows the failure message: why the check exists, and what to do.
    explanation: Option<String>,
}

impl WrittenCheck {
    pub(super) fn read(self, at: &mut At<'_, '_>, scenario: &Scenario) -> Option<Check> {
        let expected = self.expected(at, scenario);
        if let Some(process) = &self.process {
            is_process(at, "process", process, scenario);
        }
        let subject = match (self.file, self.exit, self.get, self.process, self.traffic) {
            (Some(path), None, None, _, None) => {
                inside(at, "file", &path);
                let Some(expected) = expected else {
                    let message = "say what the file must hold: equals, contains, matches, \
                                   lines_sorted or same_as";
                    at.error("file", message);
                    return None;
                };
                Subject::File { path, expected }
            }
            (None, Some(code), None, Some(process), None) => {
                if scenario.process(&process).is_some_and(|p| p.is_background) {
                    let message =
                        format!("`{process}` runs in the background and is stopped in the end");
                    at.error("process", message);
                }
                Subject::Exit { process, code }
            }
            (None, None, Some(path), Some(process), None) => Subject::Http {
                process,
                path,
                status: self.status,
                expected,
            },
            (None, None, None, None, Some(all)) => {
                Subject::Traffic(all.into_iter().map(|raw| raw.read(at, scenario)).collect())
            }
            _ => {
                let message = "a check looks at one thing: a `file`, the `exit` of a `process`, \
                               the response of a `process` to a `get`, or `traffic`";
                at.error("", message);
                return None;
            }
        };
        Some(Check {
            name: self.name,
            points: self.points,
            subject,
            within_s: self.within_s,
            is_negated: self.not,
            is_required: self.required,
            explanation: self.explanation,
        })
    }

    fn expected(&self, at: &mut At<'_, '_>, scenario: &Scenario) -> Option<Expected> {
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
            let message = format!("`{key}` is given as well: only one of them can be");
            at.error(second, message);
        }
        let expected = match key {
            "equals" => Ok(Expected::equals(text)),
            "contains" => Ok(Expected::contains(text)),
            "lines_sorted" => Ok(Expected::lines(text)),
            "matches" => Regex::new(text)
                .map(Expected::Matches)
                .map_err(|error| format!("`{text}` is no regular expression: {error}")),
            _ => same_as(text, &scenario.files),
        };
        Some(expected.unwrap_or_else(|message| {
            at.error(key, message);
            Expected::equals("")
        }))
    }
}

/// What a given file holds.
fn same_as(path: &str, files: &[GivenFile]) -> Result<Expected, String> {
    let given = files.iter().find(|file| file.path == path);
    let known = files.iter().map(|file| file.path.as_str());
    let given = given.ok_or_else(|| unknown("file of a [[file]]", path, known))?;
    Ok(Expected::Same {
        path: path.to_owned(),
        text: given.text.clone(),
    })
}
