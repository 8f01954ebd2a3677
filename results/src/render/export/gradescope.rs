//! Gradescope's `results.json`.

use checker::Verdict;
use serde_json::{Value, json};

use super::report::{ReportCase, TestReport};

impl TestReport {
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
        let time_s: f64 = self.cases.iter().map(|case| case.time_s).sum();
        let document = json!({
            "score": self.points()[0],
            "execution_time": time_s.ceil() as u64,
            "test_output_format": "text",
            "test_name_format": "text",
            "stdout_visibility": "hidden",
            "tests": self.cases.iter().zip(1..).map(test).collect::<Value>(),
        });
        format!("{document:#}\n")
    }
}
