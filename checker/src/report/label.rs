//! The label that starts the summary of every violation.

use super::Violation;
use crate::history::{History, Val};

impl Violation {
    /// Prefixes the summary with the anomaly's label and the object: `Stale read on key 1: `.
    pub(crate) fn with_label(self, history: &History) -> Self {
        let key = self.key;
        self.with_label_for_key(key, history)
    }

    /// Prefixes the summary like [`Self::with_label`], but names the given key.
    pub(crate) fn with_label_for_key(mut self, key: Val, history: &History) -> Self {
        let mut prefix = anomaly_label(self.kind).to_owned();
        if key != Val::NULL {
            prefix += &format!(" on key {}", history.values.display(key));
        }
        if self.element != Val::NULL {
            let element = history.values.display(self.element);
            prefix += &match key {
                Val::NULL => format!(" (element {element})"),
                _ => format!(", element {element}"),
            };
        }
        self.summary = format!("{prefix}: {}", self.summary);
        self
    }
}

/// Returns the human-readable label for an anomaly ID. An unknown ID is returned unchanged.
fn anomaly_label(kind: &str) -> &str {
    match kind {
        "aborted-read" => "Aborted read",
        "altered-txn" => "Altered transaction",
        "cas-cycle" => "Compare-and-set cycle",
        "counter-regress" => "Counter decreased",
        "dirty-update" => "Dirty update",
        "disagreement" | "diverged" => "Replicas diverged",
        "dominated-sibling" => "Obsolete sibling",
        "double-cas" => "Conflicting compare-and-sets",
        "duplicate-element" => "Duplicate element",
        "future-read" | "own-future-read" => "Future read",
        "incompatible-order" => "Incompatible order",
        "intermediate-read" => "Intermediate read",
        "internal" => "Internal inconsistency",
        "long-fork" => "Long fork",
        "lost-add" => "Lost updates",
        "lost-element" => "Lost element",
        "lost-update" => "Lost update",
        "lost-value" => "Lost value",
        "lost-write" => "Lost write",
        "missed-add" => "Missed updates",
        "missed-value" => "Missed value",
        "never-put" | "thin-air-read" => "Unexpected value",
        "no-order" => "No valid order",
        "not-greatest" => "Wrong priority order",
        "order-cycle" => "Ordering cycle",
        "out-of-order" => "Wrong order",
        "phantom-add" => "Unexpected total",
        "phantom-element" => "Unexpected element",
        "released-unheld" => "Invalid release",
        "same-place" => "Duplicate offset",
        "seen-after-removal" => "Read after removal",
        "stale-read" => "Stale read",
        "taken-early" => "Premature removal",
        "taken-twice" => "Duplicate removal",
        "token-backwards" => "Fencing token out of order",
        "too-far" => "Offset out of range",
        "too-many-holders" => "Too many lock holders",
        "two-places" => "Inconsistent offsets",
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use crate::budget::Budget;
    use crate::guarantee::Guarantee;
    use crate::history::read_json_lines;
    use crate::level::Level;
    use crate::models::{ModelKind, Settings};

    #[test]
    fn summary_names_key_at_every_level() {
        let ops = [
            ("write", 1),
            ("read", 1),
            ("write", 2),
            ("read", 2),
            ("read", 1),
        ];
        let mut lines = String::new();
        for (f, value) in ops {
            for kind in ["invoke", "ok"] {
                let event = serde_json::json!({
                    "process": 0, "type": kind, "f": f, "key": "x", "value": value, "node": "n1",
                });
                lines += &format!("{event}\n");
            }
        }
        let (history, error) = read_json_lines(lines.as_bytes());
        assert_eq!(error, None);
        for level in [Level::Linearizable, Level::Regular, Level::MonotonicReads] {
            let model = ModelKind::Kv;
            let guarantee = Guarantee { model, level };
            let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
            let result = report
                .expect("a valid register history")
                .into_check_result("kv", &history);
            let summary = &result.anomalies[0].summary;
            let expected = r#"Stale read on key "x": op 9 read 1 on n1, "#;
            assert!(summary.starts_with(expected), "{level:?}: {summary}");
        }
    }
}
