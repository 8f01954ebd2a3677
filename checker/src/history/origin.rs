//! The origin of an operation: the node that received it, and whether it ran in the final phase.

use rustc_hash::FxHashMap;

use super::{ErrorName, History, Op, Val, ValueTable};
use crate::history::timed_op::NEVER;
use crate::interface::{Function, Interface};

/// The node and phase of an operation, if they were recorded.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Origin {
    /// The node that received the request, or null.
    pub node: Val,
    /// Whether the operation was invoked in the final phase, after all faults were healed.
    pub is_final: bool,
    /// The commit timestamp that the store reported for a transaction, or null.
    pub commit_ts: Val,
    /// Whether a dequeue failed for a reason other than an empty queue.
    pub is_unavailable: bool,
    /// Whether a Kafka `assign` also moves the consumer to the beginning of its logs.
    pub seeks_to_beginning: bool,
    /// The rebalances that a Kafka consumer saw during the operation, or null.
    pub rebalance_log: Val,
}

/// Returns whether a queue would treat the function `name` as a dequeue.
pub(super) fn is_dequeue(name: &str) -> bool {
    Interface::Container.function(name) == Some(Function::Take)
}

/// Returns whether the error of a failed dequeue, in JSON or EDN, allows that the queue was empty.
/// Jepsen's clients give no error in that case, or one such as `:empty` or `[:exhausted "why"]`.
pub(super) fn means_empty(error: &str) -> bool {
    let atoms = split_atoms(error);
    if !error.trim_start().starts_with('{') {
        return atoms.first().is_some_and(|atom| is_empty_message(atom));
    }

    atoms.windows(2).any(|field| match field {
        ["name", name] if *name == ErrorName::Refused.as_ref() => true,
        ["name" | "type" | "text", value] => is_empty_message(value),
        _ => false,
    })
}

/// Returns whether a whole name or message, in any case and punctuation, reports an empty queue.
pub(super) fn is_empty_message(text: &str) -> bool {
    const MESSAGES: [&str; 10] = [
        "nil",
        "null",
        "empty",
        "exhausted",
        "empty queue",
        "queue empty",
        "queue is empty",
        "the queue is empty",
        "key does not exist",
        "precondition failed",
    ];

    fn letters(text: &str) -> impl Iterator<Item = u8> {
        text.bytes()
            .filter(u8::is_ascii_alphanumeric)
            .map(|byte| byte.to_ascii_lowercase())
    }
    MESSAGES
        .iter()
        .any(|message| letters(message).eq(letters(text)))
}

/// Returns the strings, keywords and other scalars of a JSON or EDN value, without their quotes.
fn split_atoms(value: &str) -> Vec<&str> {
    let is_separator =
        |character: char| character.is_whitespace() || "[]{}(),:".contains(character);

    let mut atoms = Vec::new();
    for (index, part) in value.split('"').enumerate() {
        let is_string = index % 2 == 1;
        if is_string {
            atoms.push(part);
        } else {
            atoms.extend(part.split(is_separator).filter(|atom| !atom.is_empty()));
        }
    }
    atoms
}

/// The identity of a replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum ReplicaId {
    Node(Val),
    /// The process of an operation whose node was not recorded.
    Process(Val),
}

impl ReplicaId {
    /// Returns the name for messages, such as `n1` or `process 3`.
    fn name(self, values: &ValueTable) -> String {
        match self {
            Self::Node(node) => values.display(node).trim_matches('"').to_owned(),
            Self::Process(process) => {
                format!("process {}", values.display(process).trim_matches('"'))
            }
        }
    }
}

/// The replicas of an object, and the replica that served each operation.
///
/// If no node was recorded, each process is assumed to have its own replica. Only reads marked as
/// final count as final reads, because other reads may happen before the replicas have converged.
/// Those of earlier rounds do not count either, because updates have followed them.
pub(crate) struct Replicas {
    /// The display name of each replica.
    pub(crate) names: Vec<String>,
    /// The replica of each operation, as an index into `names`.
    pub(crate) replica_by_op: Vec<u32>,
    /// For each operation, whether it is a read in the final phase.
    pub(crate) is_final: Vec<bool>,
}

impl Replicas {
    /// Assigns each operation to a replica, in `O(n)` time for n operations.
    pub(crate) fn from_history(history: &History, is_read: impl Fn(&Op) -> bool) -> Self {
        let mut indices: FxHashMap<ReplicaId, u32> = FxHashMap::default();
        let mut names = Vec::new();
        let mut replica_by_op = Vec::new();
        let mut is_final = Vec::new();
        let last_round_start = history.round_starts(&is_read).pop().unwrap_or(0);
        for (index, op) in (0..).zip(&history.ops) {
            let origin = history.origin(index);
            is_final.push(origin.is_final && is_read(op) && index >= last_round_start);

            let id = match origin.node {
                Val::NULL => ReplicaId::Process(history.processes[op.process as usize]),
                node => ReplicaId::Node(node),
            };
            let next_index = names.len() as u32;
            let replica = *indices.entry(id).or_insert(next_index);
            if replica == next_index {
                names.push(id.name(&history.values));
            }
            replica_by_op.push(replica);
        }
        Self {
            names,
            replica_by_op,
            is_final,
        }
    }
}

impl History {
    /// Returns the node and phase of the operation at `index`.
    #[must_use]
    pub fn origin(&self, index: u32) -> Origin {
        self.origins
            .get(index as usize)
            .copied()
            .unwrap_or_default()
    }

    /// Returns an operation's label and node for use in messages: `op 7 on n1`.
    pub(crate) fn op_label_with_node(&self, op: u32) -> String {
        format!("{}{}", self.op_label(op), self.node_suffix(op))
    }

    /// Returns an operation's label, such as `op 7`. The number is the line of its invocation.
    pub(crate) fn op_label(&self, op: u32) -> String {
        format!("op {}", self.ops[op as usize].call_line)
    }

    /// Returns a clause that describes an operation: `op 7 read 5 on n1` for the action `read 5`.
    pub(crate) fn describe(&self, op: u32, action: &str) -> String {
        format!("{} {action}{}", self.op_label(op), self.node_suffix(op))
    }

    /// Returns ` on n1`, or an empty string if the node was not recorded.
    fn node_suffix(&self, op: u32) -> String {
        match self.origin(op).node {
            Val::NULL => String::new(),
            node => format!(" on {}", self.values.display(node).trim_matches('"')),
        }
    }

    /// Returns all events in history order as `(operation index, is_completion)`. `info`
    /// completions carry no information and are omitted.
    pub(crate) fn events(&self) -> impl Iterator<Item = (u32, bool)> + use<> {
        let last_position = self
            .ops
            .iter()
            .map(|op| if op.ret == NEVER { op.call } else { op.ret })
            .max();
        let event_count = last_position.map_or(0, |position| position as usize + 1);

        let mut events = vec![None; event_count];
        for (index, op) in (0..).zip(&self.ops) {
            events[op.call as usize] = Some((index, false));
            if op.ret != NEVER {
                events[op.ret as usize] = Some((index, true));
            }
        }
        events.into_iter().flatten()
    }
}

#[cfg(test)]
mod tests {
    use super::super::read_json_lines;
    use super::*;

    /// Returns the replicas of the history that consists of `lines`.
    fn read_replicas(lines: &[&str]) -> Replicas {
        let (history, error) = read_json_lines(lines.join("\n").as_bytes());
        assert_eq!(error, None);
        Replicas::from_history(&history, |op| history.function_name(op) == "read")
    }

    #[test]
    fn replicas_follow_recorded_nodes_and_phases() {
        let replicas = read_replicas(&[
            r#"{"process":0,"type":"invoke","f":"add","value":1,"node":"n1"}"#,
            r#"{"process":0,"type":"ok","f":"add","value":1,"node":"n1"}"#,
            r#"{"process":0,"type":"invoke","f":"read","value":null,"node":"n1"}"#,
            concat!(
                r#"{"process":1,"type":"invoke","f":"read","value":null,"#,
                r#""node":"n\u0032","final":true}"#
            ),
        ]);
        assert_eq!(replicas.names, ["n1", "n2"]);
        assert_eq!(replicas.replica_by_op, [0, 0, 1]);
        assert_eq!(replicas.is_final, [false, false, true]);
    }

    #[test]
    fn replicas_fall_back_to_processes() {
        let replicas = read_replicas(&[
            r#"{"process":"c1","type":"invoke","f":"read","value":null,"final":"no"}"#,
            r#"{"process":"c1","type":"ok","f":"read","value":0,"node":null}"#,
            r#"{"process":7,"type":"invoke","f":"add","value":1}"#,
        ]);
        assert_eq!(replicas.names, ["process c1", "process 7"]);
        assert_eq!(replicas.replica_by_op, [0, 1]);
        assert_eq!(replicas.is_final, [false, false]);
    }

    #[test]
    fn only_a_whole_error_means_an_empty_queue() {
        for (empty, other) in [
            (":exhausted", ":pool-exhausted"),
            (
                r#""Queue is empty.""#,
                r#""empty response from the server""#,
            ),
            (r#"[:empty "no jobs"]"#, "[:pool :exhausted]"),
            ("{:type :empty}", "{:type :timeout, :body nil}"),
            (r#"{"name":"refused"}"#, r#""refused""#),
            (
                r#"{"name":"abort","text":"empty"}"#,
                r#"{"name":"abort","text":"retries exhausted"}"#,
            ),
        ] {
            assert!(means_empty(empty), "{empty}");
            assert!(!means_empty(other), "{other}");
        }
    }
}
