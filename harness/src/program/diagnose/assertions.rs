//! Reads the assertions that a program makes through an SDK of Antithesis.
//!
//! The SDKs write JSON lines to the file that [`ENV_VAR`] names. It must be a regular file, because
//! some of them truncate it.

use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};

use checker::formatting::truncate;
use sandbox::lookup;
use serde::Deserialize;
use serde_json::Value;
use workloads::event::{AssertionState, SelfReport};

use super::location::base_name;
use crate::program::Program;

pub(crate) const ENV_VAR: &str = "ANTITHESIS_SDK_LOCAL_OUTPUT";
/// The start of a line that the Python SDK prints to stdout.
pub(crate) const BANNER: &[u8] = b"Assertion output will be sent to: ";

const MAX_LINE_BYTES: usize = 1 << 20;
const MAX_ASSERTIONS: usize = 10_000;
const MAX_TEXT_CHARS: usize = 300;

/// Returns the file for the assertions of a process, which can write to `dir`.
pub(crate) fn path(program: &Program, dir: &Path, process: usize) -> PathBuf {
    let dir = program.private_dir.as_deref().unwrap_or(dir);
    dir.join(format!("{}assertions-{process}", vtime::HIDDEN_PREFIX))
}

/// A line of the file. Other keys describe the SDK, or are events of the program.
#[derive(Deserialize)]
struct Line {
    antithesis_assert: Option<Assertion>,
}

#[derive(Deserialize)]
struct Assertion {
    assert_type: AssertType,
    message: String,
    /// False if the line only declares the assertion.
    hit: bool,
    must_hit: bool,
    /// The SDK for Python passes on any value.
    condition: Value,
    #[serde(default)]
    location: Value,
    #[serde(default)]
    details: Value,
}

#[derive(Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

impl Assertion {
    /// Returns whether the condition is true, as Python's `bool` has it.
    fn holds(&self) -> bool {
        match &self.condition {
            Value::Null => false,
            Value::Bool(value) => *value,
            Value::Number(number) => number.as_f64() != Some(0.0),
            Value::String(text) => !text.is_empty(),
            Value::Array(items) => !items.is_empty(),
            Value::Object(fields) => !fields.is_empty(),
        }
    }

    fn state(&self) -> AssertionState {
        if self.must_hit && !self.hit {
            return AssertionState::Unsatisfied;
        }
        match self.assert_type {
            AssertType::Always if self.hit && !self.holds() => AssertionState::Violated,
            AssertType::Reachability if self.hit && !self.must_hit => AssertionState::Violated,
            AssertType::Sometimes if !self.holds() => AssertionState::Unsatisfied,
            _ => AssertionState::Satisfied,
        }
    }

    fn location(&self) -> Option<String> {
        let path = self.location["file"].as_str()?;
        let line = self.location["begin_line"].as_u64()?;
        let file = truncate(base_name(path), MAX_TEXT_CHARS);
        Some(format!("{file}:{line}"))
    }

    /// Returns the details of a violation, if it has any.
    fn violation_details(&self) -> Option<String> {
        let text = truncate(&self.details.to_string(), MAX_TEXT_CHARS);
        let is_empty = text == "{}" || text == "null";
        (self.state() == AssertionState::Violated && !is_empty).then_some(text)
    }
}

/// The reason why a line of the file is rejected.
#[derive(Debug, thiserror::Error)]
enum LineError {
    #[error(
        "{error} of `{excerpt}`. Expected one JSON object of at most 1 MiB per line in \
         ${ENV_VAR}. If several programs overwrite that file, give each its own [[process]]"
    )]
    Malformed {
        error: serde_json::Error,
        excerpt: String,
    },
    #[error("they have over {MAX_ASSERTIONS} messages. Put varying values in the details")]
    TooManyMessages,
}

/// The assertions of one process, across its restarts.
#[derive(Default)]
pub(crate) struct AssertionFile {
    path: PathBuf,
    reader: Option<BufReader<File>>,
    partial_line: Vec<u8>,
    states: BTreeMap<String, AssertionState>,
    has_reported_error: bool,
}

impl AssertionFile {
    /// Prepares to read `path`, and deletes what an earlier command has left there.
    pub(crate) fn new(path: PathBuf) -> Self {
        let _ = fs::remove_file(&path);
        Self {
            path,
            ..Self::default()
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.reader.is_some()
    }

    /// Returns the assertions whose state has changed since the last call, and the first error. If
    /// the process `has_ended`, this also deletes the file.
    pub(crate) fn read(&mut self, has_ended: bool) -> Vec<SelfReport> {
        let mut reports = Vec::new();
        match self.read_lines(&mut reports) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return reports,
            Err(error) => {
                lookup::record(&self.path, &error);
                self.report_first_error(&error, &mut reports);
            }
            Ok(()) => {}
        }

        if has_ended {
            // A kill may have cut off the last line.
            if let Ok(Some(report)) = self.take_line() {
                reports.push(report);
            }
            self.reader = None;
            let _ = fs::remove_file(&self.path);
        }
        reports
    }

    fn read_lines(&mut self, reports: &mut Vec<SelfReport>) -> io::Result<()> {
        let mut reader = match self.reader.take() {
            Some(reader) => reader,
            None => BufReader::new(results::run_dir::open_regular_file(&self.path, u64::MAX)?),
        };
        let length = reader.get_ref().metadata()?.len();
        if length < reader.stream_position()? {
            reader.rewind()?;
            self.partial_line.clear();
        }

        // Reading stops at the current end, because the program may write faster.
        let mut remaining_bytes = length - reader.stream_position()?;
        loop {
            let max_bytes = remaining_bytes.min(MAX_LINE_BYTES as u64);
            let count = reader
                .by_ref()
                .take(max_bytes)
                .read_until(b'\n', &mut self.partial_line)?;
            if count == 0 {
                break;
            }
            remaining_bytes -= count as u64;

            if self.partial_line.ends_with(b"\n") || self.partial_line.len() >= MAX_LINE_BYTES {
                match self.take_line() {
                    Ok(Some(report)) => reports.push(report),
                    Ok(None) => {}
                    Err(error) => self.report_first_error(&error, reports),
                }
            }
        }

        self.reader = Some(reader);
        Ok(())
    }

    fn report_first_error(&mut self, error: &dyn Error, reports: &mut Vec<SelfReport>) {
        if !self.has_reported_error {
            self.has_reported_error = true;
            reports.push(SelfReport::Unreadable(error.to_string()));
        }
    }

    /// Consumes `partial_line`. Returns a report if it changes the state of an assertion.
    fn take_line(&mut self) -> Result<Option<SelfReport>, LineError> {
        let buffer = std::mem::take(&mut self.partial_line);
        let json = buffer.trim_ascii();
        if json.is_empty() {
            return Ok(None);
        }

        let line: Line = serde_json::from_slice(json).map_err(|error| LineError::Malformed {
            error,
            excerpt: truncate(&String::from_utf8_lossy(json), 80),
        })?;
        let Some(assertion) = line.antithesis_assert else {
            return Ok(None);
        };

        let state = assertion.state();
        let message = truncate(&assertion.message, MAX_TEXT_CHARS);
        match self.states.get(&message) {
            Some(known_state) if *known_state >= state => return Ok(None),
            None if self.states.len() == MAX_ASSERTIONS => return Err(LineError::TooManyMessages),
            _ => {}
        }
        self.states.insert(message.clone(), state);

        Ok(Some(SelfReport::Assertion {
            message,
            state,
            location: assertion.location(),
            details: assertion.violation_details(),
        }))
    }
}
