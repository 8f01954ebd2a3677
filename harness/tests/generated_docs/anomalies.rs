//! Generates the anomaly reference page.

use workloads::anomaly;

use super::markdown::{GENERATED_NOTICE, code_block, paragraph};

/// Renders `reference/anomalies.md`.
pub(crate) fn render_page() -> String {
    let intro = paragraph(
        "This page lists the anomalies that checks can report. Each heading is the name that \
         appears in failure reports. Run `splitbrain explain NAME` to see an entry in your \
         terminal. For protocol errors, crashes and startup failures, see the [wire \
         protocol](protocol.md#protocol-errors-and-warnings).",
    );
    let mut sections = vec![format!("# Anomalies\n\n{GENERATED_NOTICE}\n{intro}")];
    sections.extend(anomaly::all().map(|anomaly| {
        format!(
            "## {}\n\n{}\n{}",
            anomaly.name,
            paragraph(anomaly.meaning),
            code_block("", anomaly.example)
        )
    }));
    sections.join("\n")
}
