//! Encodes and decodes the journal lines that record faults.
//!
//! The journal format cannot change, and it records some facts only as text in the `why` field: the
//! sides of a partition, and everything about the faults of a cluster run. This module is the only
//! place that decodes that field.

use serde::Deserialize;

use super::JournalLine;

/// The start or end of a fault, as read from the journal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FaultRecord<'a> {
    /// The kind of fault, such as `partition` or `kill`.
    pub kind: String,
    /// The recorded description, which is the same at the start and at the end.
    pub description: &'a str,
    /// `true` if the fault starts, and `false` if it is healed.
    pub is_start: bool,
    /// The affected nodes. Empty for the link faults of a cluster run.
    pub nodes: Vec<String>,
    /// The nodes on the smaller side of a two-sided partition. Empty for other faults.
    pub minority: Vec<String>,
}

/// The `body` of a fault line. Cluster runs do not record it.
#[derive(Deserialize)]
struct FaultBody {
    fault: String,
    nodes: Vec<String>,
}

impl<'a> FaultRecord<'a> {
    /// Formats the `why` field of a fault line.
    #[must_use]
    pub fn format_why(description: &str, is_start: bool) -> String {
        format!("{description}{}", suffix(is_start))
    }

    /// Decodes a fault line. Returns `None` if it is malformed.
    #[must_use]
    pub fn from_line(line: &'a JournalLine<'_>) -> Option<Self> {
        let why = line.why.as_deref()?;
        let is_start = why.ends_with(suffix(true));
        let description = why.strip_suffix(suffix(is_start))?;
        let FaultBody { fault: kind, nodes } = match line.body {
            Some(body) => serde_json::from_str(body.get()).ok()?,
            None => parse_cluster_fault(description)?,
        };
        Some(Self {
            kind,
            description,
            is_start,
            nodes,
            minority: parse_minority(description).unwrap_or_default(),
        })
    }
}

fn suffix(is_start: bool) -> &'static str {
    if is_start { " (begins)" } else { " (ends)" }
}

/// Decodes a description such as `kill peer0` or `delay a to b by 5 ms`.
fn parse_cluster_fault(description: &str) -> Option<FaultBody> {
    let (kind, target) = description.split_once(' ')?;
    let process = matches!(kind, "kill" | "pause").then(|| target.to_owned());
    Some(FaultBody {
        fault: kind.to_owned(),
        nodes: process.into_iter().collect(),
    })
}

/// Decodes a description such as `partition: halves: n0 n3 | n1 n2 n4`. The smaller side is always
/// recorded first.
fn parse_minority(description: &str) -> Option<Vec<String>> {
    let (before, _majority) = description.split_once(" | ")?;
    let (_, minority) = before.rsplit_once(": ")?;
    Some(minority.split(' ').map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_partition() {
        let text = br#"{"time":5,"event":"fault","why":"partition: one: n1 | n0 n2 (begins)",
            "body":{"begins":true,"fault":"partition","nodes":["n0","n1","n2"]}}"#;
        let line = JournalLine::parse(text).expect("a journal line");
        let fault = FaultRecord::from_line(&line).expect("a fault");
        assert_eq!((&*fault.kind, fault.is_start), ("partition", true));
        assert_eq!(fault.nodes, ["n0", "n1", "n2"]);
        assert_eq!(fault.minority, ["n1"]);
        let why = FaultRecord::format_why(fault.description, true);
        assert_eq!(line.why.as_deref(), Some(&*why));
    }

    #[test]
    fn decodes_cluster_faults_without_body() {
        for (why, kind, nodes) in [
            ("kill peer0 (ends)", "kill", &["peer0"][..]),
            ("cut a to b: nobody answers (ends)", "cut", &[]),
        ] {
            let text = format!(r#"{{"time":5,"event":"fault","why":"{why}"}}"#);
            let line = JournalLine::parse(text.as_bytes()).expect("a journal line");
            let fault = FaultRecord::from_line(&line).expect("a fault");
            assert_eq!((&*fault.kind, fault.is_start), (kind, false));
            assert_eq!(fault.nodes, nodes);
            assert!(fault.minority.is_empty());
        }
    }
}
