//! Reads the campaigns of commit 0dda7570, which named a finding by its text.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::coverage::Coverage;
use super::records::{Manifest, Records};
use super::run_record::RunRecord;
use crate::document::FindingKey;

/// Stands for the kinds of fault that a cell asked for, which only its runs have recorded.
const ANY_FAULT: &str = "random faults";

/// Returns such a manifest in today's form, or `None` for any other text.
pub(super) fn manifest(text: &str) -> Option<Manifest> {
    let mut manifest: Value = serde_json::from_slice(text.as_bytes()).ok()?;
    for cell in manifest.get_mut("cells")?.as_array_mut()? {
        let has_faults = cell.get("has_faults")?.as_bool()?;
        cell["faults"] = Value::from_iter(has_faults.then_some(ANY_FAULT));
        cell["options_hash"] = "".into();
    }
    serde_json::from_slice(manifest.to_string().as_bytes()).ok()
}

/// Returns such a record in today's form, or `None` for any other line.
pub(super) fn record(line: &[u8]) -> Option<RunRecord> {
    let mut record: Value = serde_json::from_slice(line).ok()?;
    if record.as_object()?.contains_key("plan_hash") {
        return None;
    }

    let symptom = record["symptom"].as_str().or(record["cause"].as_str());
    let symptom = parse_finding(symptom.unwrap_or_default());
    let mut anomalies = Vec::new();
    for (finding, summary) in record["anomalies"].as_object().into_iter().flatten() {
        anomalies.push(json!([parse_finding(finding), summary]));
    }

    record["symptom"] = json!(symptom);
    record["anomalies"] = anomalies.into();
    record["plan_hash"] = "".into();
    record["coverage"] = json!(Coverage::default());
    serde_json::from_slice(record.to_string().as_bytes()).ok()
}

/// Gives the cells of a migrated manifest the kinds of fault that their runs had.
pub(super) fn complete_faults(records: &mut Records) {
    for index in 0..records.manifest.cells.len() {
        if records.manifest.cells[index].faults != [ANY_FAULT] {
            continue;
        }
        let faults = records.cell_runs(index).flat_map(|run| run.faults.clone());
        let kinds = BTreeSet::from_iter(faults);
        if !kinds.is_empty() {
            records.manifest.cells[index].faults = Vec::from_iter(kinds);
        }
    }
}

/// Parses a text such as `lost-add`, or `wrong-exit of test_pay in test_pay.py:7`.
fn parse_finding(text: &str) -> FindingKey {
    let (kind, rest) = text.split_once(' ').unwrap_or((text, ""));
    let Some(site) = rest.strip_prefix("of ").or(rest.strip_prefix("with ")) else {
        return FindingKey::from_kind(text);
    };

    let (subject, location) = match site.rsplit_once(" in ") {
        Some((subject, location)) if location.contains(':') => (subject, Some(location)),
        _ => (site, None),
    };
    FindingKey {
        kind: kind.to_owned(),
        subject: Some(subject.to_owned()),
        location: location.map(str::to_owned),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn findings_keep_their_kind_and_their_text() {
        for (text, kind, location) in [
            ("lost-add", "lost-add", None),
            ("my own check", "my own check", None),
            ("broken-rule of vote in one term", "broken-rule", None),
            ("exited with panic in a.go:7", "exited", Some("a.go:7")),
        ] {
            let key = parse_finding(text);

            assert_eq!(key.kind, kind);
            assert_eq!(key.location.as_deref(), location);
            assert_eq!(key.to_string(), text);
        }
    }
}
