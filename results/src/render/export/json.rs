//! Gradescope's `results.json` and the Common Test Report Format (CTRF).

use checker::Verdict;
use serde_json::{Value, json};

use super::report::{ReportCase, TestReport};

impl TestReport {
    fn time_s(&self) -> f64 {
        self.cases.iter().map(|case| case.time_s).sum()
    }

    /// Renders Gradescope's `results.json`. All output is plain text, and the output of a hidden
    /// test appears only in that test's entry.
    #[must_use]
    pub fn to_gradescope(&self) -> String {
        let test = |(case, number): (&ReportCase, u32)| {
            let output = format!(
                "{}: {}\n\n{}",
                case.verdict.label(),
                case.note,
                case.details
            );
            json!({
                "name": case.name,
                "number": number.to_string(),
                "score": case.points,
                "max_score": case.max_points,
                "status": if case.verdict == Verdict::Valid { "passed" } else { "failed" },
                "output": output.trim_end(),
                "visibility": case.visibility.as_deref().unwrap_or("visible"),
                "extra_data": {"verdict": case.verdict, "replay": case.replay},
            })
        };
        let document = json!({
            "score": self.points()[0],
            "execution_time": self.time_s().ceil() as u64,
            "test_output_format": "text",
            "test_name_format": "text",
            "stdout_visibility": "hidden",
            "tests": self.cases.iter().zip(1..).map(test).collect::<Value>(),
        });
        format!("{document:#}\n")
    }

    /// Renders a CTRF report for a command that finished at `stop_ms`, in milliseconds since the
    /// Unix epoch. The verdict `unknown` maps to the status `other`.
    #[must_use]
    pub fn to_ctrf(&self, stop_ms: i64) -> String {
        let count = |verdict| {
            self.cases
                .iter()
                .filter(|case| case.verdict == verdict)
                .count()
        };
        let test = |case: &ReportCase| {
            json!({
                "name": case.name,
                "suite": [self.name],
                "status": match case.verdict {
                    Verdict::Valid => "passed",
                    Verdict::Invalid => "failed",
                    Verdict::Unknown => "other",
                },
                "rawStatus": case.verdict,
                "duration": (case.time_s * 1e3) as u64,
                "message": case.note,
                "trace": case.details,
                "extra": {"points": case.points, "max_points": case.max_points, "replay": case.replay, "flaky": case.flaky},
            })
        };
        let document = json!({
            "reportFormat": "CTRF",
            "specVersion": "0.0.0",
            "results": {
                "tool": {"name": "splitbrain", "version": env!("CARGO_PKG_VERSION")},
                "summary": {
                    "tests": self.cases.len(),
                    "passed": count(Verdict::Valid),
                    "failed": count(Verdict::Invalid),
                    "other": count(Verdict::Unknown),
                    "skipped": 0,
                    "pending": 0,
                    "start": stop_ms - (self.time_s() * 1e3) as i64,
                    "stop": stop_ms,
                },
                "tests": self.cases.iter().map(test).collect::<Value>(),
            },
        });
        format!("{document:#}\n")
    }
}
