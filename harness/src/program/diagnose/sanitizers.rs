//! Parses the reports of sanitizers in a program's stderr.
//!
//! A report has a header, a stack for each access, and a last line that starts with `SUMMARY:` or,
//! in Go, consists of `=`.

use checker::formatting::truncate;
use workloads::event::SelfReport;

use super::location::{Location, is_library_path};

/// Limit on the reports of one node.
const MAX_REPORTS: usize = 20;
/// Limit on the accesses of one report.
const MAX_ACCESSES: usize = 3;

/// Finds the reports in a stream of lines.
#[derive(Default)]
pub(crate) struct SanitizerParser {
    current: Option<PartialReport>,
    /// Whether the previous line was the rule with which a race detector opens its report.
    is_after_rule: bool,
    /// The access whose location has not appeared yet.
    access: Option<String>,
    reports: Vec<SelfReport>,
    /// The number of `reports` that have been returned.
    taken_count: usize,
}

/// A report whose last line has not appeared yet.
struct PartialReport {
    defect: String,
    accesses: Vec<String>,
}

impl SanitizerParser {
    /// Returns whether a line, which may still have its colors, can belong to a report.
    pub(crate) fn needs_line(&self, line: &[u8]) -> bool {
        const ESCAPE: u8 = 0x1b;
        self.current.is_some() || matches!(line.first(), Some(&(ESCAPE | b'=' | b'W' | b'E')))
    }

    pub(crate) fn on_line(&mut self, line: &str) {
        // Other sanitizers start with the process ID. A log line has neither.
        let may_be_header = self.is_after_rule || line.starts_with("==");
        self.is_after_rule = line == "==================";
        if may_be_header && let Some(defect) = parse_header(line) {
            self.end_report();
            self.current = Some(PartialReport {
                defect: truncate(defect, 80),
                accesses: Vec::new(),
            });
        }
        let Some(report) = &mut self.current else {
            return;
        };

        if line.starts_with("SUMMARY: ") || line.starts_with("=====") {
            self.end_report();
        } else if line.is_empty() {
            self.access = None;
        } else if let Some(access) = parse_access(line) {
            let has_capacity = report.accesses.len() < MAX_ACCESSES;
            self.access = has_capacity.then_some(access);
        } else if let Some(location) = parse_frame(line)
            && let Some(access) = &self.access
        {
            report.accesses.push(format!("{access} in {location}"));
            self.access = None;
        }
    }

    /// Returns the new reports. If the process `has_ended`, that includes an incomplete one.
    pub(crate) fn take(&mut self, has_ended: bool) -> Vec<SelfReport> {
        if has_ended {
            self.end_report();
        }

        let new_reports = self.reports[self.taken_count..].to_vec();
        self.taken_count = self.reports.len();
        new_reports
    }

    fn end_report(&mut self) {
        let Some(PartialReport { defect, accesses }) = self.current.take() else {
            return;
        };
        let report = SelfReport::Sanitizer { defect, accesses };
        if self.reports.len() < MAX_REPORTS && !self.reports.contains(&report) {
            self.reports.push(report);
        }
    }
}

/// Returns the defect of a line such as `==7==ERROR: AddressSanitizer: SEGV on unknown address`.
fn parse_header(line: &str) -> Option<&str> {
    let line =
        line.trim_start_matches(|character: char| character == '=' || character.is_ascii_digit());
    let rest = line
        .strip_prefix("WARNING: ")
        .or_else(|| line.strip_prefix("ERROR: "))?;
    if rest == "DATA RACE" {
        return Some("data race");
    }

    let (tool, text) = rest.split_once("Sanitizer: ")?;
    // A sanitizer reports its own lack of memory or of address space in the same form.
    let is_own_failure = ["out of memory", "memory layout", "memory mapping"]
        .iter()
        .any(|phrase| text.contains(phrase));
    if is_own_failure || !["Address", "Thread", "Memory", "Leak"].contains(&tool) {
        return None;
    }

    let before_address = text.split(" on ").next()?;
    let defect = before_address.split([':', '(']).next()?;
    Some(defect.trim())
}

/// Returns the start of a line such as `Previous write of size 8 at 0x10 by thread T1:`.
fn parse_access(line: &str) -> Option<String> {
    let end = [" of size ", " at 0x", " by thread "]
        .iter()
        .find_map(|separator| line.find(separator))?;
    let access = line[..end].trim().to_lowercase();
    ["read", "write", "freed"]
        .iter()
        .any(|kind| access.ends_with(kind))
        .then_some(access)
}

/// Returns the location of a frame, if it is in the program's own code.
fn parse_frame(line: &str) -> Option<Location> {
    let location = line.rsplit(' ').find_map(Location::parse)?;
    let path = &location.path;
    let is_library =
        is_library_path(path) || path.contains("/libsanitizer/") || path.contains("/compiler-rt/");
    (!is_library).then_some(location)
}
