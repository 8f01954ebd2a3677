//! The page about anomalies.

use workloads::anomaly;

use super::markdown::{NOTICE, block, paragraph};

pub(crate) fn page() -> String {
    let intro = paragraph(
        "This page lists the anomalies that checks can report. Each heading is the name that \
         appears in failure reports. Run `splitbrain explain NAME` to see an entry in your \
         terminal. For protocol errors, crashes and startup failures, see the [wire \
         protocol](protocol.md#protocol-errors-and-warnings).",
    );
    let mut sections = vec![format!("# Anomalies\n\n{NOTICE}\n{intro}")];
    sections.extend(anomaly::all().map(|anomaly| {
        format!(
            "## {}\n\n{}\n{}",
            anomaly.name,
            paragraph(anomaly.meaning),
            block("", anomaly.example)
        )
    }));
    sections.join("\n")
}
