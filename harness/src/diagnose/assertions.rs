//! Reads the assertions that a program makes through an SDK of Antithesis.
//!
//! The SDKs write JSON lines to the file that [`ENV_VAR`] names. It must be a regular file, because
//! some of them truncate it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read, Seek};
use std::path::{Path, PathBuf};

use checker::formatting::truncate;
use serde::Deserialize;
use serde_json::Value;
use workloads::event::{AssertionState, SelfReport};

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
    condition: bool,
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
    fn state(&self) -> AssertionState {
        match self.assert_type {
            _ if !self.hit && self.must_hit => AssertionState::Unsatisfied,
            AssertType::Always if self.hit && !self.condition => AssertionState::Violated,
            AssertType::Reachability if self.hit && !self.must_hit => AssertionState::Violated,
            AssertType::Sometimes if !self.condition => AssertionState::Unsatisfied,
            _ => AssertionState::Satisfied,
        }
    }

    fn location(&self) -> Option<String> {
        let file = self.location["file"].as_str()?.rsplit('/').next()?;
        Some(format!(
            "{}:{}",
            truncate(file, MAX_TEXT_CHARS),
            self.location["begin_line"].as_u64()?
        ))
    }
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
            Err(error) => reports.extend(self.report_error(error.to_string())),
            Ok(()) => {}
        }
        if has_ended {
            // A kill may have cut off the last line.
            reports.extend(self.take_line().ok().flatten());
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
        let mut remaining = length - reader.stream_position()?;
        while let count @ 1.. = (&mut reader)
            .take(remaining.min(MAX_LINE_BYTES as u64))
            .read_until(b'\n', &mut self.partial_line)?
        {
            remaining -= count as u64;
            if self.partial_line.ends_with(b"\n") || self.partial_line.len() >= MAX_LINE_BYTES {
                reports.extend(
                    self.take_line()
                        .unwrap_or_else(|error| self.report_error(error)),
                );
            }
        }
        self.reader = Some(reader);
        Ok(())
    }

    fn report_error(&mut self, reason: String) -> Option<SelfReport> {
        (!std::mem::replace(&mut self.has_reported_error, true))
            .then_some(SelfReport::Unreadable(reason))
    }

    fn take_line(&mut self) -> Result<Option<SelfReport>, String> {
        let line = std::mem::take(&mut self.partial_line);
        let assertion = match serde_json::from_slice(line.trim_ascii()) {
            Ok(Line {
                antithesis_assert: Some(assertion),
            }) => assertion,
            Err(error) if !line.trim_ascii().is_empty() => {
                return Err(format!(
                    "{error} of `{}`. Expected one JSON object of at most 1 MiB per line in \
                 ${ENV_VAR}. If several programs overwrite that file, give each its own [[process]]",
                    truncate(&String::from_utf8_lossy(line.trim_ascii()), 80)
                ));
            }
            _ => return Ok(None),
        };
        let (state, message) = (
            assertion.state(),
            truncate(&assertion.message, MAX_TEXT_CHARS),
        );
        match self.states.get(&message) {
            Some(known) if *known >= state => return Ok(None),
            None if self.states.len() == MAX_ASSERTIONS => {
                return Err(format!(
                    "they have over {MAX_ASSERTIONS} messages. Put varying values in the details"
                ));
            }
            _ => self.states.insert(message.clone(), state),
        };
        let details = Some(truncate(&assertion.details.to_string(), MAX_TEXT_CHARS));
        let details =
            details.filter(|it| state == AssertionState::Violated && it != "{}" && it != "null");
        Ok(Some(SelfReport::Assertion {
            message,
            state,
            location: assertion.location(),
            details,
        }))
    }
}
