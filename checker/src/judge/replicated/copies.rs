//! The operations on the copies of one object, as rules of eventual consistency need them.

use super::{function, violation};
use crate::EventKind;
use crate::judge::outcome::{Judgement, Violation};
use crate::recorded::{History, Recorded, Replicas};
use crate::run::Findings;

/// The history of one object. Operations are named by their numbers.
pub(super) struct Copies<'a> {
    pub(super) history: &'a History,
    replicas: Replicas,
    /// The updates that may have taken effect, by invocation.
    pub(super) updates: Vec<u32>,
    /// The reads that were answered, by invocation.
    pub(super) reads: Vec<u32>,
    /// The last final read of each node that has one.
    pub(super) finals: Vec<u32>,
}

impl<'a> Copies<'a> {
    /// Takes `O(n)` for n operations.
    pub(super) fn of(history: &'a History) -> Self {
        let is_read = |op: &Recorded| function(history, op) == "read";
        let replicas = Replicas::of(history, is_read);
        let (mut updates, mut reads) = (Vec::new(), Vec::new());
        let mut finals = vec![None; replicas.names.len()];
        for (at, op) in history.ops.iter().enumerate() {
            if !is_read(op) && op.end != EventKind::Fail {
                updates.push(at as u32);
            } else if op.end == EventKind::Ok {
                reads.push(at as u32);
                if replicas.is_final[at] {
                    finals[replicas.of_op[at] as usize] = Some(at as u32);
                }
            }
        }
        Self {
            history,
            replicas,
            updates,
            reads,
            finals: finals.into_iter().flatten().collect(),
        }
    }

    pub(super) fn op(&self, op: u32) -> &Recorded {
        &self.history.ops[op as usize]
    }

    /// The name of the node that was asked.
    pub(super) fn node(&self, op: u32) -> &str {
        &self.replicas.names[self.replicas.of_op[op as usize] as usize]
    }

    /// Whether one operation completed before the other was invoked.
    pub(super) fn precedes(&self, one: u32, other: u32) -> bool {
        self.op(one).ret < self.op(other).call
    }

    /// The same, at one node.
    pub(super) fn precedes_locally(&self, one: u32, other: u32) -> bool {
        self.precedes(one, other) && self.node(one) == self.node(other)
    }

    /// The last read of the same node that precedes an operation.
    pub(super) fn read_before(&self, op: u32) -> Option<u32> {
        let earlier = &self.reads[..self.reads.partition_point(|read| *read < op)];
        let mut earlier = earlier.iter().copied();
        earlier.rfind(|read| self.precedes_locally(*read, op))
    }

    /// The judgement by these findings, and by whether the last reads show the same `state`.
    pub(super) fn judgement<S: PartialEq>(
        &self,
        noun: &'static str,
        mut findings: Findings<Violation>,
        state: impl Fn(u32) -> S,
    ) -> Judgement {
        let mut pairs = self.finals.windows(2);
        if let Some(&[one, other]) = pairs.find(|pair| state(pair[0]) != state(pair[1])) {
            let [first, second] = [one, other].map(|read| {
                let answer = self.history.values.show(self.op(read).answer);
                let (node, read) = (self.node(read), self.history.cite(read));
                format!("{node}'s final read ({read}) returned {answer}")
            });
            let text = format!("{first}, but {second}.");
            findings.add(|| violation("diverged", text, [one, other]));
        }
        let doubt = "No final read succeeded, so convergence could not be checked.";
        Judgement {
            noun,
            objects: 1,
            judged: self.updates.len() + self.reads.len(),
            doubt: self.finals.is_empty().then(|| doubt.to_owned()),
            ..Judgement::of(findings)
        }
    }
}
