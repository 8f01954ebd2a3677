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
    let parts = parse_parts(object, history, KeyOps::All(history.ops.len() as u32));
    let Some([part]) = parts
        .ok()
        .and_then(|parts| <[_; 1]>::try_from(parts.all).ok())
    else {
        return Vec::new();
    };
    // One recorded operation, such as a drain, can be several model operations.
    let mut ops_by_index: FxHashMap<u32, Vec<_>> = FxHashMap::default();
    for (index, timed) in part.op_indices.iter().zip(&part.ops).rev() {
        ops_by_index.entry(*index).or_default().push(&timed.op);
    }
    let mut states = vec![object.model().initial()];
    let step = |index: &u32| {
        let op = ops_by_index.get_mut(index)?.pop()?;
        let mut next = Vec::new();
        for state in states
            .iter()
            .flat_map(|state| object.model().step(state, op))
        {
            if next.len() < MAX_STATES && !next.contains(&state) {
                next.push(state);
            }
        }
        states = next;
        let texts = states
            .iter()
            .map(|state| object.format_state(state, history));
        let texts = texts.collect::<Option<Vec<_>>>()?;
        (!texts.is_empty()).then(|| texts.join(" or "))
    };
    order.iter().map_while(step).collect()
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
