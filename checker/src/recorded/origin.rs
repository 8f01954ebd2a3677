//! Nodes and phases of operations: who was asked, and whether all faults were healed before.

use rustc_hash::FxHashMap;

use super::{History, Recorded, Val};
use crate::timed::NEVER;

/// The node and the phase of an operation, as far as they were recorded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Origin {
    /// The node that was asked, or null.
    pub node: Val,
    /// Whether it was invoked after all faults had been healed.
    pub is_final: bool,
}

/// The replicas of an object, and which of them answered each operation.
///
/// Without recorded nodes each process is taken to have a replica of its own. Only reads that are
/// marked as final are: others may come too early for replicas to have converged.
pub(crate) struct Replicas {
    /// Their names, as they appear in sentences.
    pub(crate) names: Vec<String>,
    /// By operation: its replica.
    pub(crate) of_op: Vec<u32>,
    /// By operation: whether it is a read of the final phase.
    pub(crate) is_final: Vec<bool>,
}

impl Replicas {
    /// Takes `O(n)` for n operations.
    pub(crate) fn of(history: &History, is_read: impl Fn(&Recorded) -> bool) -> Self {
        let mut numbers: FxHashMap<(Val, bool), u32> = FxHashMap::default();
        let (mut names, mut of_op, mut is_final) = (Vec::new(), Vec::new(), Vec::new());
        for (number, op) in (0..).zip(&history.ops) {
            let origin = history.origin(number);
            is_final.push(origin.is_final && is_read(op));
            let (name, is_process) = match origin.node {
                Val::NULL => (history.processes[op.process as usize], true),
                node => (node, false),
            };
            let fresh = names.len() as u32;
            let replica = *numbers.entry((name, is_process)).or_insert(fresh);
            if replica == fresh {
                let shown = history.values.show(name);
                let shown = shown.trim_matches('"');
                names.push(match is_process {
                    true => format!("process {shown}"),
                    false => shown.to_owned(),
                });
            }
            of_op.push(replica);
        }
        Self {
            names,
            of_op,
            is_final,
        }
    }
}

impl History {
    /// The node and the phase of the operation with this number.
    #[must_use]
    pub fn origin(&self, number: u32) -> Origin {
        let origin = self.origins.get(number as usize);
        origin.copied().unwrap_or_default()
    }

    /// Returns an operation's name and node, for sentences: `op 7 on n1`.
    pub(crate) fn place(&self, op: u32) -> String {
        format!("{}{}", self.cite(op), self.on_node(op))
    }

    /// Returns an operation's name, `op 7`. The number is the line of its invocation.
    pub(crate) fn cite(&self, op: u32) -> String {
        format!("op {}", self.ops[op as usize].call_line)
    }

    /// Returns a clause about what an operation did: `op 7 read 5 on n1`.
    pub(crate) fn describe(&self, op: u32, did: &str) -> String {
        format!("{} {did}{}", self.cite(op), self.on_node(op))
    }

    /// Returns ` on n1`, or an empty string if the node was not recorded.
    fn on_node(&self, op: u32) -> String {
        match self.origin(op).node {
            Val::NULL => String::new(),
            node => format!(" on {}", self.values.show(node).trim_matches('"')),
        }
    }

    /// Invocations and completions in their order: the number of the operation, and whether it
    /// completes. An indeterminate completion says nothing and is left out.
    pub(crate) fn events(&self) -> impl Iterator<Item = (u32, bool)> + use<> {
        let last = self.ops.iter().map(|op| match op.ret {
            NEVER => op.call,
            ret => ret,
        });
        let mut events = vec![None; last.max().map_or(0, |last| last as usize + 1)];
        for (number, op) in (0..).zip(&self.ops) {
            events[op.call as usize] = Some((number, false));
            if op.ret != NEVER {
                events[op.ret as usize] = Some((number, true));
            }
        }
        events.into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::super::read_json_lines;
    use super::*;

    /// The replica of each operation, and whether it is a final read.
    fn replicas(lines: &[&str]) -> Vec<(String, bool)> {
        let (history, error) = read_json_lines(lines.join("\n").as_bytes());
        assert_eq!(error, None);
        let is_read = |op: &Recorded| *history.functions[usize::from(op.function)] == *"read";
        let replicas = Replicas::of(&history, is_read);
        let name = |replica: &u32| replicas.names[*replica as usize].clone();
        let names = replicas.of_op.iter().map(name);
        names.zip(replicas.is_final.iter().copied()).collect()
    }

    #[test]
    fn recorded_nodes_and_phases_count() {
        let found = replicas(&[
            r#"{"process":0,"type":"invoke","f":"add","value":1,"node":"n1"}"#,
            r#"{"process":0,"type":"ok","f":"add","value":1,"node":"n1"}"#,
            r#"{"process":0,"type":"invoke","f":"read","value":null,"node":"n1"}"#,
            r#"{"process":1,"type":"invoke","f":"read","value":null,"node":"n\u0032","final":true}"#,
        ]);
        let expected = [("n1", false), ("n1", false), ("n2", true)];
        assert_eq!(found, expected.map(|(name, last)| (name.to_owned(), last)));
    }

    #[test]
    fn without_nodes_processes_count() {
        let found = replicas(&[
            r#"{"process":"c1","type":"invoke","f":"read","value":null,"final":"no"}"#,
            r#"{"process":"c1","type":"ok","f":"read","value":0,"node":null}"#,
            r#"{"process":7,"type":"invoke","f":"add","value":1}"#,
        ]);
        let expected = [("process c1", false), ("process 7", false)];
        assert_eq!(found, expected.map(|(name, last)| (name.to_owned(), last)));
    }
}
