//! Eventual consistency of any object, by its definition.
//!
//! What a node shows must look like one object that receives updates late: each at any time until
//! the node's last final read. So for every node the history is judged as linearizable in which the
//! updates last until then, and the reads of other nodes are left out. In the end all nodes show
//! the same. (Replication-aware linearizability without causality: Wang and others, 2019.)
//!
//! Takes a search for each node.

use crate::judge::by_key::{ByKey, parts};
use crate::judge::engine::violation;
use crate::judge::is_linearizable::is_linearizable;
use crate::judge::object::{Object, OpOf};
use crate::judge::outcome::{Judgement, UnsupportedOp, Violation};
use crate::judge::parts::Part;
use crate::model::{Model, Role};
use crate::recorded::{History, Recorded, Replicas};
use crate::run::Findings;
use crate::search::Budget;
use crate::timed::{NEVER, rank};
use crate::words::listed;

/// When a node must show the updates that it acknowledged itself.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OwnUpdates {
    /// From its acknowledgement on.
    AtOnce,
    /// In the end.
    Finally,
}

/// Judges each object by what every node shows of it.
pub(super) fn judge_own<O: Object>(
    object: &O,
    own: OwnUpdates,
    history: &History,
    budget: &Budget<'_>,
) -> Result<Judgement, UnsupportedOp> {
    let is_read = |op: &Recorded| matches!(super::function(history, op), "read" | "contains");
    let views = Views {
        object,
        own,
        history,
        replicas: Replicas::of(history, is_read),
    };
    let (mut findings, mut undecided) = (Findings::new(), Vec::new());
    let (mut objects, mut judged) = (0, 0);
    for key_ops in ByKey::of(history).groups() {
        for part in parts(object, history, key_ops)?.all {
            objects += 1;
            judged += part.ops.len();
            if let Some(found) = views.diverged(&part) {
                findings.add(|| found);
            }
            for (node, name) in (0..).zip(&views.replicas.names) {
                let view = views.of(&part, node);
                match is_linearizable(object, &view.ops, budget) {
                    Some(true) => {}
                    Some(false) => {
                        if let Some(found) = violation(object, history, &view, budget) {
                            findings.add(|| found);
                        }
                    }
                    None => undecided.push(name.clone()),
                }
            }
        }
    }
    let doubt = if !undecided.is_empty() {
        let nodes = listed(&undecided);
        Some(format!(
            "Could not determine whether all reads on {nodes} are valid."
        ))
    } else if !views.replicas.is_final.contains(&true) {
        Some("No final read succeeded, so convergence could not be checked.".to_owned())
    } else {
        None
    };
    Ok(Judgement {
        noun: object.noun(),
        objects,
        judged,
        doubt,
        ..Judgement::of(findings)
    })
}

struct Views<'a, O> {
    object: &'a O,
    own: OwnUpdates,
    history: &'a History,
    replicas: Replicas,
}

impl<O: Object> Views<'_, O> {
    fn observes(&self, op: &OpOf<O>) -> bool {
        self.object.model().role(op) == Role::Observes
    }

    /// The call of the last final read of a node.
    fn last_call(&self, part: &Part<OpOf<O>>, node: u32) -> Option<u32> {
        let numbers = part.numbers.iter().map(|number| *number as usize);
        let finals =
            numbers.filter(|n| self.replicas.is_final[*n] && self.replicas.of_op[*n] == node);
        finals.map(|n| self.history.ops[n].call).max()
    }

    /// All updates, and the reads of one node.
    fn of(&self, part: &Part<OpOf<O>>, node: u32) -> Part<OpOf<O>> {
        let last_call = self.last_call(part, node);
        let (mut timed, mut numbers) = (Vec::new(), Vec::new());
        for (op, number) in part.ops.iter().zip(&part.numbers) {
            let is_here = self.replicas.of_op[*number as usize] == node;
            let observes = self.observes(&op.op);
            if observes && !is_here {
                continue;
            }
            let is_late = !(observes || is_here && self.own == OwnUpdates::AtOnce);
            let ret = match op.ret {
                NEVER => None,
                // Just before the last final read.
                _ if is_late => last_call.map(|call| (2 * u64::from(call)).saturating_sub(1)),
                ret => Some(2 * u64::from(ret)),
            };
            timed.push((2 * u64::from(op.call), ret, op.op.clone()));
            numbers.push(*number);
        }
        Part {
            key: part.key,
            element: part.element,
            ops: rank(timed),
            numbers,
            failed: Vec::new(),
        }
    }

    /// Two nodes whose last final reads returned different results.
    fn diverged(&self, part: &Part<OpOf<O>>) -> Option<Violation> {
        let mut last: Vec<Option<usize>> = vec![None; self.replicas.names.len()];
        for (at, number) in part.numbers.iter().enumerate() {
            let number = *number as usize;
            if self.observes(&part.ops[at].op) && self.replicas.is_final[number] {
                last[self.replicas.of_op[number] as usize] = Some(at);
            }
        }
        let last: Vec<usize> = last.into_iter().flatten().collect();
        let mut pairs = last.windows(2);
        let pair = pairs.find(|pair| part.ops[pair[0]].op != part.ops[pair[1]].op)?;
        let numbers = [part.numbers[pair[0]], part.numbers[pair[1]]];
        let [one, other] = [0, 1].map(|at| {
            let node = self.replicas.of_op[numbers[at] as usize] as usize;
            let did = self
                .object
                .did(&part.ops[pair[at]].op, &self.history.values);
            format!("{} {did}", self.replicas.names[node])
        });
        let text = format!("in the final reads, {one}, but {other}.");
        Some(Violation {
            key: part.key,
            element: part.element,
            ..super::violation("diverged", text, numbers)
        })
    }
}
