//! The `committed-offsets` check: listed offsets must be safe to resume from, and commits must not
//! be lost.
//!
//! The exercise does not specify whether the latest or the greatest commit wins, whether nodes
//! share commits, how soon a commit becomes visible, or whether a node lists the committed offset
//! or the next one. Two properties hold under every interpretation:
//!
//! - A consumer that resumes from a listed offset does not skip any uncommitted message.
//! - Once all faults are healed and every commit of a key refers to the end of its log, some node
//!   lists that offset.

use std::collections::BTreeMap;

use checker::history::{Invocation, Operation};
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};

use super::wire::{self, COMMIT, LIST, POLL, SEND};
use super::{Witness, with_witnesses};
use crate::builtin::op_fields::op_key;
use crate::monitor::Monitor;

const CHECK_NAME: &str = "committed-offsets";

/// Checks committed offsets in `O(n log n)` time, where `n` is the number of offsets in requests
/// and responses.
#[derive(Debug, Default)]
pub(super) struct CommittedOffsetsCheck {
    keys: BTreeMap<String, KeyCommits>,
    is_interrupted: bool,
}

/// The messages, commits and listed offsets observed for one key.
#[derive(Debug, Default)]
struct KeyCommits {
    /// The offsets that are known to hold a message.
    messages: BTreeMap<u64, Witness>,
    /// The greatest offset that any client has tried to commit.
    max_requested: Option<u64>,
    /// Responses that listed an offset beyond all commits, keyed by `max_requested` at that time
    /// and the listed offset.
    listed_ahead: BTreeMap<(Option<u64>, u64), Witness>,
    /// The lowest offset among the acknowledged commits of the final phase.
    final_commit: Option<(u64, Witness)>,
    /// The greatest offset listed since `final_commit`. The inner `None` means that the response
    /// omitted the key.
    max_listed: Option<(Option<u64>, Witness)>,
}

impl KeyCommits {
    fn on_list(&mut self, listed: Option<u64>, op: &Operation) {
        let first_uncommitted = self
            .max_requested
            .map_or(0, |requested| requested.saturating_add(1));
        if let Some(listed) = listed
            && listed > first_uncommitted
        {
            self.listed_ahead
                .entry((self.max_requested, listed))
                .or_insert_with(|| Witness::from_op(op));
        }

        let is_greatest = self
            .max_listed
            .as_ref()
            .is_none_or(|(greatest, _)| listed >= *greatest);
        if self.final_commit.is_some() && is_greatest {
            self.max_listed = Some((listed, Witness::from_op(op)));
        }
    }

    fn on_final_commit(&mut self, offset: u64, op: &Operation) {
        let is_lowest = self
            .final_commit
            .as_ref()
            .is_none_or(|(lowest, _)| offset < *lowest);
        if is_lowest {
            self.final_commit = Some((offset, Witness::from_op(op)));
        }
    }

    fn find_uncommitted(&self, key: &str, anomalies: &mut AnomalyCollector) {
        for ((requested, listed), response) in &self.listed_ahead {
            let first_uncommitted = requested.map_or(0, |requested| requested + 1);
            let first_skipped = self.messages.range(first_uncommitted..*listed).next();
            let Some((offset, message)) = first_skipped else {
                continue;
            };
            anomalies.push_with(|| {
                let range = match requested {
                    Some(requested) => format!("an offset above {requested}"),
                    None => "any offset".to_owned(),
                };
                let text = format!(
                    "Uncommitted offset on key {key:?}: {} listed {listed} as the committed \
                     offset, but no client had committed {range}. A consumer that resumes from the \
                     listed offset would miss the message at offset {offset}.",
                    response.node
                );
                with_witnesses(
                    Anomaly::new(AnomalyKind::UncommittedOffset, text),
                    &[message, response],
                )
            });
        }
    }

    /// Returns `true` if no node has listed the final commit. An omitted key counts as offset 0,
    /// because a consumer starts at 0 in both cases.
    fn is_lost(&self) -> bool {
        let Some((committed, _)) = &self.final_commit else {
            return false;
        };
        let Some((listed, _)) = &self.max_listed else {
            return false;
        };
        listed.unwrap_or(0) < *committed
    }

    fn lost_commit_anomaly(&self, key: &str) -> Option<Anomaly> {
        let (committed, commit) = self.final_commit.as_ref()?;
        let (listed_offset, response) = self.max_listed.as_ref()?;
        let listed = match listed_offset {
            Some(offset) => format!("listed {offset}"),
            None => "omitted the key".to_owned(),
        };

        let text = format!(
            "Lost commit on key {key:?}: {} acknowledged the commit of offset {committed}, but no \
             node ever listed it ({} {listed}). A consumer that takes over the key would process \
             the same messages again.",
            commit.node, response.node
        );
        Some(with_witnesses(
            Anomaly::new(AnomalyKind::LostOffset, text),
            &[commit, response],
        ))
    }
}

impl CommittedOffsetsCheck {
    fn key_state(&mut self, key: &str) -> &mut KeyCommits {
        self.keys.entry(key.to_owned()).or_default()
    }
}

impl Monitor for CommittedOffsetsCheck {
    fn name(&self) -> &'static str {
        CHECK_NAME
    }

    /// Records a commit when it is invoked, regardless of its outcome, because a failed commit may
    /// have been partly applied.
    fn on_invoke(&mut self, op: &Invocation) {
        if op.f != COMMIT {
            return;
        }

        for (key, offset) in wire::parse_offsets(&op.value) {
            let commits = self.key_state(key);
            commits.max_requested = commits.max_requested.max(Some(offset));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        if !op.is_ok() {
            return;
        }

        let result = &op.completion.value;
        match op.invocation.f.as_str() {
            SEND => {
                if let Some(offset) = wire::acked_offset(op) {
                    let commits = self.key_state(op_key(&op.invocation));
                    commits.messages.insert(offset, Witness::from_op(op));
                }
            }
            POLL => {
                for key in wire::keys(result) {
                    let messages = &mut self.key_state(key).messages;
                    for (offset, _) in wire::polled_messages(result, key) {
                        messages
                            .entry(offset)
                            .or_insert_with(|| Witness::from_op(op));
                    }
                }
            }
            COMMIT if op.invocation.is_final => {
                for (key, offset) in wire::parse_offsets(result) {
                    self.key_state(key).on_final_commit(offset, op);
                }
            }
            LIST => {
                for key in wire::keys(&op.invocation.value) {
                    self.key_state(key).on_list(result[key].as_u64(), op);
                }
            }
            _ => {}
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn has_converged(&self) -> bool {
        !self.keys.values().any(KeyCommits::is_lost)
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = AnomalyCollector::new();
        for (key, commits) in &self.keys {
            commits.find_uncommitted(key, &mut anomalies);
        }

        let mut tested_count = 0;
        if !self.is_interrupted {
            for (key, commits) in &self.keys {
                if commits.is_lost()
                    && let Some(anomaly) = commits.lost_commit_anomaly(key)
                {
                    anomalies.push(anomaly);
                }
                if commits.max_listed.is_some() {
                    tested_count += 1;
                }
            }
        }

        let evidence = Evidence::new(tested_count, "key")
            .ok_or("no commit was read back at the end of the run");
        anomalies.into_result(
            CHECK_NAME,
            "No commit was lost, and only committed offsets were listed.",
            evidence,
        )
    }
}
