//! `committed-offsets`: what a node lists is safe to resume from, and commits are not ignored.
//!
//! The exercise leaves open whether the last commit or the greatest one counts, whether nodes share
//! commits, how soon a commit shows, and whether the offset itself or the next one is listed. Two
//! things hold for all of these:
//!
//! - A consumer that resumes at a listed offset passes over no message that is not committed.
//! - When faults are healed and all commits of a key name the end of its log, a node lists that.

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, Findings, Invocation, Operation};

use super::wire::{self, COMMIT, LIST, POLL, SEND};
use super::{Witness, witnessed};
use crate::monitor::Monitor;

const NAME: &str = "committed-offsets";

/// See the module. Takes `O(n log n)` for n offsets in requests and answers.
#[derive(Debug, Default)]
pub(super) struct CommittedCheck {
    keys: BTreeMap<String, Commits>,
    is_interrupted: bool,
}

/// What is known of one key.
#[derive(Debug, Default)]
struct Commits {
    /// The offsets that have a message.
    messages: BTreeMap<u64, Witness>,
    /// The greatest offset that a client has asked to commit.
    asked: Option<u64>,
    /// Answers that go beyond the commits: by `asked` at that time, and the listed offset.
    ahead: BTreeMap<(Option<u64>, u64), Witness>,
    /// The least offset of an acknowledged commit of the final phase.
    closed: Option<(u64, Witness)>,
    /// The greatest answer since that commit, which may lack the key.
    listed: Option<(Option<u64>, Witness)>,
}

impl Commits {
    fn list(&mut self, listed: Option<u64>, op: &Operation) {
        let next = self.asked.map_or(0, |asked| asked.saturating_add(1));
        if let Some(listed) = listed.filter(|listed| *listed > next) {
            let answer = self.ahead.entry((self.asked, listed));
            answer.or_insert_with(|| Witness::of(op));
        }
        let is_best = self.listed.as_ref().is_none_or(|(best, _)| listed >= *best);
        if self.closed.is_some() && is_best {
            self.listed = Some((listed, Witness::of(op)));
        }
    }

    fn find_uncommitted(&self, key: &str, findings: &mut Findings) {
        for ((asked, listed), answer) in &self.ahead {
            let next = asked.map_or(0, |asked| asked + 1);
            let Some((offset, message)) = self.messages.range(next..*listed).next() else {
                continue;
            };
            findings.add(|| {
                let asked = asked.map_or("any offset".to_owned(), |asked| {
                    format!("an offset above {asked}")
                });
                let text = format!(
                    "Uncommitted offset on key {key:?}: {} listed {listed} as the committed \
                     offset, but no client had committed {asked}. A consumer that resumes from the \
                     listed offset would miss the message at offset {offset}.",
                    answer.node
                );
                witnessed(Anomaly::new("uncommitted-offset", text), &[message, answer])
            });
        }
    }

    /// To leave a key out and to list 0 mean the same: a consumer begins at 0.
    fn is_lost(&self) -> bool {
        let both = self.closed.as_ref().zip(self.listed.as_ref());
        both.is_some_and(|((closed, _), (listed, _))| listed.unwrap_or(0) < *closed)
    }

    fn lost(&self, key: &str) -> Option<Anomaly> {
        let ((closed, commit), (listed, answer)) = (self.closed.as_ref()?, self.listed.as_ref()?);
        let listed = listed.map_or("omitted the key".to_owned(), |it| format!("listed {it}"));
        let text = format!(
            "Lost commit on key {key:?}: {} acknowledged the commit of offset {closed}, but no \
             node ever listed it ({} {listed}). A consumer that takes over the key would process \
             the same messages again.",
            commit.node, answer.node
        );
        Some(witnessed(
            Anomaly::new("lost-offset", text),
            &[commit, answer],
        ))
    }
}

impl CommittedCheck {
    fn key(&mut self, key: &str) -> &mut Commits {
        self.keys.entry(key.to_owned()).or_default()
    }
}

impl Monitor for CommittedCheck {
    fn name(&self) -> &'static str {
        NAME
    }

    /// A commit counts from its request on, however it ends: one that fails may be done in part.
    fn on_invoke(&mut self, op: &Invocation) {
        for (key, offset) in wire::offsets(&op.value).filter(|_| op.f == COMMIT) {
            let commits = self.key(key);
            commits.asked = commits.asked.max(Some(offset));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let (result, witness) = (&op.completion.value, || Witness::of(op));
        match op.invocation.f.as_str() {
            _ if !op.is_ok() => {}
            SEND => {
                if let Some((key, offset, _)) = wire::sent(op) {
                    self.key(key).messages.insert(offset, witness());
                }
            }
            POLL => {
                for key in wire::keys(result) {
                    let messages = &mut self.key(key).messages;
                    for (offset, _) in wire::pairs(result, key) {
                        messages.entry(offset).or_insert_with(witness);
                    }
                }
            }
            COMMIT if op.invocation.is_final => {
                for (key, offset) in wire::offsets(result) {
                    let closed = &mut self.key(key).closed;
                    if closed.as_ref().is_none_or(|(least, _)| offset < *least) {
                        *closed = Some((offset, witness()));
                    }
                }
            }
            LIST => {
                for key in wire::keys(&op.invocation.value) {
                    self.key(key).list(result[key].as_u64(), op);
                }
            }
            _ => {}
        }
    }

    fn interrupted(&mut self) {
        self.is_interrupted = true;
    }

    fn has_converged(&self) -> bool {
        !self.keys.values().any(Commits::is_lost)
    }

    fn finish(&mut self) -> CheckResult {
        let mut findings = Findings::new();
        for (key, commits) in &self.keys {
            commits.find_uncommitted(key, &mut findings);
        }
        let ended = self.keys.iter().filter(|_| !self.is_interrupted);
        let lost = ended.clone().filter(|(_, commits)| commits.is_lost());
        findings.extend(lost.filter_map(|(key, commits)| commits.lost(key)));
        let tested = ended.filter(|(_, commits)| commits.listed.is_some());
        findings
            .into_result(
                NAME,
                "No commit was lost, and only committed offsets were listed.",
            )
            .if_tested(
                tested.count() as u64,
                "no commit was read back at the end of the run",
            )
    }
}
