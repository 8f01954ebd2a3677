//! Replays a linearization to find the model's state at each linearization point.

use rustc_hash::FxHashMap;

use super::by_key::{KeyOps, parse_parts};
use super::model::Model;
use super::object::Object;
use crate::history::History;

/// Maximum number of alternative states that are followed for a nondeterministic model.
const MAX_STATES: usize = 64;

/// Returns the formatted state after each operation of `order`, a linearization of the single
/// object in `history`. Alternatives are joined with "or". Stops early if a step is illegal, the
/// history has several objects, or the model cannot format its states.
pub(crate) fn format_states<O: Object>(
    object: &O,
    history: &History,
    order: &[u32],
) -> Vec<String> {
    let Ok(parts) = parse_parts(object, history, KeyOps::All(history.ops.len() as u32)) else {
        return Vec::new();
    };
    let [part] = &parts.all[..] else {
        return Vec::new();
    };

    let mut remaining_ops = group_by_recorded_op(&part.op_indices);
    let mut states = vec![object.model().initial()];
    let mut texts = Vec::new();
    for history_index in order {
        let Some(op) = remaining_ops.get_mut(history_index).and_then(Vec::pop) else {
            break;
        };
        states = next_states(object.model(), &states, &part.ops[op].op);
        if states.is_empty() {
            break;
        }

        let mut alternatives = Vec::new();
        for state in &states {
            let Some(text) = object.format_state(state, history) else {
                return texts;
            };
            alternatives.push(text);
        }
        texts.push(alternatives.join(" or "));
    }
    texts
}

/// Maps each index in the history to its indices in a subhistory, last one first. One recorded
/// operation, such as a drain, can be several model operations.
fn group_by_recorded_op(op_indices: &[u32]) -> FxHashMap<u32, Vec<usize>> {
    let mut groups: FxHashMap<u32, Vec<usize>> = FxHashMap::default();
    for (op, &history_index) in op_indices.iter().enumerate().rev() {
        groups.entry(history_index).or_default().push(op);
    }
    groups
}

/// Returns up to `MAX_STATES` distinct states to which `op` leads from any of `states`.
fn next_states<M: Model>(model: &M, states: &[M::State], op: &M::Op) -> Vec<M::State> {
    let mut successors = Vec::new();
    for state in states {
        for next in model.step(state, op) {
            if successors.len() < MAX_STATES && !successors.contains(&next) {
                successors.push(next);
            }
        }
    }
    successors
}

#[cfg(test)]
mod tests {
    use crate::history::read_diagram;
    use crate::{ModelKind, Settings};

    #[test]
    fn states_follow_the_order_until_a_step_is_illegal() {
        let (history, _) = read_diagram("0: |- write 1 -|  |- write 2 -|  |- read 1 -|");
        let states =
            |order| ModelKind::Register.format_states(&Settings::default(), &history, order);
        assert_eq!(states(&[1, 0, 2]), ["2", "1", "1"]);
        assert_eq!(states(&[0, 1, 2]), ["1", "2"]);
    }
}
