//! The operations of the final phase.

use workloads::GeneratedOp;

use super::Clients;
use crate::engine::context::Context;
use crate::engine::ids::ClientId;
use crate::engine::node_state::Node;

/// Maximum number of operations that are generated in order to find an update.
const MAX_DRAWS: usize = 100;

impl Clients<'_> {
    /// Starts a pass of final reads.
    pub(in crate::engine) fn start_final_pass(&mut self) {
        self.unanswered_final_ops = 0;
    }

    /// Returns whether every final read of this pass got a response, unless its node is dead.
    pub(in crate::engine) fn is_final_pass_answered(&self) -> bool {
        self.unanswered_final_ops == 0
    }

    /// Invokes a client's operation of this pass and round. Returns false if it has none: its node
    /// is left broken, or it is dead after the first pass or after a disk fault.
    pub(in crate::engine) fn invoke_final(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        (pass, round): (u32, u32),
    ) -> bool {
        let state = &mut self.all[client.0];
        // An adapter stays with its node, and the layout has put the first ones in this order.
        if let (Some(&node), None) = (cx.plan.layout.workload_nodes.get(client.0), state.adapter) {
            state.node = node;
        }
        let node = &nodes[state.node];
        if (pass > 0 || node.has_damaged_disk) && node.is_dead()
            || cx.plan.is_left_broken(state.node)
        {
            return false;
        }
        let op = self.next_final_op(cx, client, pass, round);
        op.map(|op| self.invoke(cx, nodes, client, op, true))
            .is_some()
    }

    /// With `liveness`, each pass starts with a round of updates, because a cluster may be able to
    /// serve reads and still never commit again. Replicas that must converge get only one round.
    fn next_final_op(
        &mut self,
        cx: &Context<'_>,
        client: ClientId,
        pass: u32,
        round: u32,
    ) -> Option<GeneratedOp> {
        let context = self.generator_context(cx, client);
        let has_updates =
            cx.plan.options.liveness.is_some() && !self.workload.converges_without_reads();
        match round.checked_sub(has_updates.into()) {
            Some(round) => self.generator.next_final_op(pass, round, context),
            None => self.draw_update(cx, client),
        }
    }

    /// Invokes one more update on each node.
    pub(in crate::engine) fn invoke_updates(&mut self, cx: &mut Context<'_>, nodes: &[Node]) {
        for client in self.ids() {
            // Adding 0 to a counter would leave nothing to replicate.
            let mut updates = (0..MAX_DRAWS).map_while(|_| self.draw_update(cx, client));
            if let Some(op) = updates.find(|op| op.value != 0) {
                self.invoke(cx, nodes, client, op, true);
            }
        }
    }

    /// Returns an update, if the client is one of those that do the final reads.
    fn draw_update(&mut self, cx: &Context<'_>, client: ClientId) -> Option<GeneratedOp> {
        cx.plan.layout.workload_nodes.get(client.0)?;
        self.follow_fork(cx);
        let (context, required) = (
            self.generator_context(cx, client),
            self.workload.required_functions(),
        );
        let random = &mut self.all[client.0].random.ops;
        let mut ops = (0..MAX_DRAWS).filter_map(|_| self.generator.next(context, random));
        ops.find(|op| !op.is_read_only && required.iter().any(|it| it.f == op.f))
    }
}
