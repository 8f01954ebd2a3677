//! The operations of the final phase.

use workloads::GeneratedOp;

use crate::engine::Engine;

/// Maximum number of operations that are generated in order to find an update.
const MAX_DRAWS: usize = 100;

impl Engine<'_> {
    /// Returns a client's next final-phase operation. Returns `None` if its node is left broken,
    /// and after the first pass also if that node is dead.
    ///
    /// With `liveness`, each pass starts with a round of updates, because a cluster may be able to
    /// serve reads and still never commit again.
    pub(in crate::engine) fn next_final_op(
        &mut self,
        pass: u32,
        round: u32,
        slot: usize,
    ) -> Option<GeneratedOp> {
        let layout = &self.plan.layout;
        // An adapter stays with its node, and the layout has put the first ones in this order.
        if let Some(&node) = layout
            .workload_nodes
            .get(slot)
            .filter(|_| !layout.has_adapters())
        {
            self.clients[slot].node = node;
        }
        let node = self.clients[slot].node;
        if pass > 0 && self.nodes[node].is_dead() || self.plan.is_left_broken(node) {
            return None;
        }
        let process = self.client_context(slot);
        match round.checked_sub(self.plan.options.liveness.is_some().into()) {
            Some(round) => self.generator.next_final_op(pass, round, process),
            None if slot >= layout.workload_nodes.len() => None,
            None => {
                let random = &mut self.clients[slot].op_rng;
                let mut ops = (0..MAX_DRAWS).filter_map(|_| self.generator.next(process, random));
                ops.find(|op| !op.is_read_only && self.required_functions.contains(&op.f))
            }
        }
    }
}
