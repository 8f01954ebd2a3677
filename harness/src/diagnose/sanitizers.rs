//! Parses the reports of sanitizers in a program's stderr.
//!
//! A report has a header, a stack for each access, and a last line that starts with `SUMMARY:` or,
//! in Go, consists of `=`.

use checker::formatting::truncate;
use workloads::event::SelfReport;

use super::stack_trace::{is_library_path, parse_location};

/// Limit on the reports of one node.
const MAX_REPORTS: usize = 20;
/// Limit on the accesses of one report.
const MAX_ACCESSES: usize = 3;

/// Finds the reports in a stream of lines.
#[derive(Default)]
pub(crate) struct SanitizerParser {
    /// The defect and the accesses of the report in progress.
    current: Option<(String, Vec<String>)>,
    /// The access whose location has not appeared yet.
    access: Option<String>,
    reports: Vec<SelfReport>,
    taken: usize,
}

impl SanitizerParser {
    pub(crate) fn on_line(&mut self, line: &str) {
        if let Some(defect) = parse_header(line) {
            self.end_report();
            self.current = Some((truncate(defect, 80), Vec::new()));
        }
        let Some((_, accesses)) = &mut self.current else {
            return;
        };
        if line.starts_with("SUMMARY: ") || line.starts_with("=====") {
            self.end_report();
        } else if line.is_empty() {
            self.access = None;
        } else if let Some(access) = parse_access(line) {
            self.access = Some(access).filter(|_| accesses.len() < MAX_ACCESSES);
        } else if let Some(location) = parse_frame(line) {
            accesses.extend(self.access.take().map(|it| format!("{it} in {location}")));
        }
    }

    /// Returns the new reports. If the process `has_ended`, that includes an incomplete one.
    pub(crate) fn take(&mut self, has_ended: bool) -> Vec<SelfReport> {
        if has_ended {
            self.end_report();
        }
        self.reports[std::mem::replace(&mut self.taken, self.reports.len())..].to_vec()
    }

    fn end_report(&mut self) {
        let report = self
            .current
            .take()
            .map(|(defect, accesses)| SelfReport::Sanitizer { defect, accesses });
        let report =
            report.filter(|it| self.reports.len() < MAX_REPORTS && !self.reports.contains(it));
        self.reports.extend(report);
    }
}

/// Returns the defect of a line such as `==7==ERROR: AddressSanitizer: SEGV on unknown address`.
fn parse_header(line: &str) -> Option<&str> {
    let line = line.trim_start_matches(|it: char| it == '=' || it.is_ascii_digit());
    let rest = line
        .strip_prefix("WARNING: ")
        .or_else(|| line.strip_prefix("ERROR: "))?;
    if rest == "DATA RACE" {
        return Some("data race");
    }
    let (tool, text) = rest.split_once("Sanitizer: ")?;
    // A sanitizer reports its own lack of memory or of address space in the same form.
    let is_defect = ["Address", "Thread", "Memory", "Leak"].contains(&tool)
        && !["out of memory", "memory layout", "memory mapping"]
            .iter()
            .any(|it| text.contains(it));
    text.split(" on ")
        .next()?
        .split([':', '('])
        .next()
        .map(str::trim)
        .filter(|_| is_defect)
}

/// Returns the start of a line such as `Previous write of size 8 at 0x10 by thread T1:`.
fn parse_access(line: &str) -> Option<String> {
    let end = [" of size ", " at 0x", " by thread "]
        .iter()
        .find_map(|it| line.find(it))?;
    let access = line[..end].trim().to_lowercase();
    ["read", "write", "freed"]
        .iter()
        .any(|it| access.ends_with(it))
        .then_some(access)
}

/// Returns the `FILE:LINE` of a frame, if it is in the program's own code.
fn parse_frame(line: &str) -> Option<String> {
    let (path, number) = line.rsplit(' ').find_map(parse_location)?;
    let is_own = !is_library_path(&path)
        && !path.contains("/libsanitizer/")
        && !path.contains("/compiler-rt/");
    path.rsplit('/')
        .next()
        .filter(|_| is_own)
        .map(|name| format!("{name}:{number}"))
}
