//! The check `digest`: equal sets have equal digests, different sets different ones, and counts
//! are right.

use checker::canonical;
use checker::run::{Anomaly, CheckResult, Findings, Operation};
use protocol::number;

use super::digests::{DigestAnswer, Digests};
use super::knowledge::{Bounds, Knowledge};
use crate::Event;
use crate::monitor::Monitor;
use crate::words::counted;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct DigestCheck {
    knowledge: Knowledge,
    digests: Digests,
    findings: Findings,
    told: u64,
    exact: u64,
}

impl DigestCheck {
    fn judge(&mut self, op: &Operation, bounds: &Bounds) {
        let Some(count) = op.completion.value.get("count").and_then(number::whole) else {
            return;
        };
        self.told += 1;
        if !(bounds.certain.len()..=bounds.possible.len()).contains(&count) {
            let anomaly = self.wrong_count(op, count, bounds);
            self.findings.note(anomaly);
            return;
        }
        let told = DigestAnswer {
            op: op.invocation.index,
            node: op.invocation.node.clone(),
            digest: canonical(&op.completion.value["digest"]),
            bounds: bounds.with_count(count),
        };
        self.exact += u64::from(told.bounds.exact().is_some());
        self.findings.extend(self.mismatch(op, &told));
        self.digests.remember(told);
    }

    fn mismatch(&self, op: &Operation, told: &DigestAnswer) -> Option<Anomaly> {
        let words = |bounds: &Bounds| self.knowledge.names.words(&bounds.certain);
        let same = self
            .digests
            .same_digest_other_set(&told.digest, &told.bounds);
        let other = same.or_else(|| {
            let other = self.digests.of_set(told.bounds.exact()?)?;
            (other.digest != told.digest).then_some(other)
        })?;
        let both = match other.node == told.node {
            true => told.node.clone(),
            false => format!("{} and {}", other.node, told.node),
        };
        let what = if other.digest == told.digest {
            let only = |one: &Bounds, two: &Bounds| {
                self.knowledge
                    .names
                    .words(&one.certain.minus(&two.possible))
            };
            format!(
                "Digest collision: {both} returned the digest {} for different sets. Only the set \
                 at op {} has {}, and only the set at op {} has {}. Hash the sorted elements with \
                 separators, and do not rely on their sum, xor or count.",
                told.digest,
                other.op + 1,
                only(&other.bounds, &told.bounds),
                told.op + 1,
                only(&told.bounds, &other.bounds),
            )
        } else {
            format!(
                "Digest mismatch: {both} returned different digests for the same set {}: {} (op \
                 {}) and {} (op {}). Sort the elements before hashing them, and use a hash \
                 function that gives the same result in every process.",
                words(&told.bounds),
                other.digest,
                other.op + 1,
                told.digest,
                told.op + 1,
            )
        };
        let mut anomaly = Anomaly::new("digest-mismatch", what).with_op(op);
        anomaly.ops.push(other.op);
        if other.node != told.node {
            anomaly.nodes.push(other.node.clone());
        }
        Some(anomaly)
    }

    fn wrong_count(&self, op: &Operation, count: u64, bounds: &Bounds) -> Anomaly {
        let (least, most) = (bounds.certain.len(), bounds.possible.len());
        let expected = match least == most {
            true => format!("{least}"),
            false => format!("{least} to {most}"),
        };
        let node = &op.invocation.node;
        let synced = self.knowledge.synced(node);
        let without = bounds.certain.minus(&synced).len();
        let (kind, hint) = if count < least && count >= without && !synced.is_empty() {
            let hint = "The count omits elements received in a sync. After digest_sync, the node \
                        must hold the union of both sets.";
            ("missing-union", hint)
        } else if count < least {
            let hint = "Acknowledged elements are missing. To survive a crash, a node must save \
                its data in its working directory.";
            ("wrong-count", hint)
        } else {
            let hint = "An element that arrives twice must be counted only once.";
            ("wrong-count", hint)
        };
        let what =
            format!("Wrong count: {node} returned count {count}, expected {expected}. {hint}");
        Anomaly::new(kind, what).with_op(op)
    }
}

impl Monitor for DigestCheck {
    fn name(&self) -> &'static str {
        "digest"
    }

    fn on_event(&mut self, event: &Event) {
        let bounds = self.knowledge.on_event(event);
        if let (Event::Complete(op), Some(bounds)) = (event, bounds)
            && op.invocation.f == "digest"
            && op.is_ok()
        {
            self.judge(op, &bounds);
        }
    }

    fn finish(&mut self) -> CheckResult {
        let otherwise = format!(
            "Digests matched if and only if the sets were equal ({} checked).",
            counted(self.told, "digest")
        );
        let findings = std::mem::take(&mut self.findings);
        findings
            .into_result(self.name(), &otherwise)
            .if_tested(self.told, "no digest was returned")
            .with_figure("digests", self.told)
            .with_figure("digests_of_known_sets", self.exact)
    }
}
