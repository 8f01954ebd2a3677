//! Generates the anomaly reference page.

use checker::report::AnomalyKind;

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

    for kind in AnomalyKind::ALL {
        if let Some(example) = kind.example() {
            let meaning = paragraph(kind.meaning());
            let block = code_block("", example);
            sections.push(format!("## {kind}\n\n{meaning}\n{block}"));
        }
    }
    sections.join("\n")
}
