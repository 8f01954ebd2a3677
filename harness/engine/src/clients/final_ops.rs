//! The operations of the final phase.

use checker::history::Operation;
use protocol::error_code::TXN_CONFLICT;
use workloads::GeneratedOp;

use super::Clients;
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;

/// Maximum number of operations that are generated in order to find an update.
const MAX_DRAWS: usize = 100;

impl Clients<'_> {
    /// Starts a pass of final reads.
    pub(crate) fn start_final_pass(&mut self) {
        self.unanswered_final_ops = 0;
    }

    /// Returns whether every final read of this pass got a response, unless its node is dead.
    pub(crate) fn is_final_pass_answered(&self) -> bool {
        self.unanswered_final_ops == 0
    }

    /// Invokes a client's operation of this pass and step. Returns false if it has none: its node
    /// is left broken, or it is dead after the first pass or after a disk fault.
    pub(crate) fn invoke_final(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        pass: u32,
        step: u32,
    ) -> bool {
        let state = &mut self.all[client.0];
        // An adapter stays with its node, and the layout has put the first ones in this order.
        if state.adapter.is_none()
            && let Some(&node) = cx.plan.layout.workload_nodes.get(client.0)
        {
            state.node = node;
        }

        let node = &nodes[state.node];
        let is_given_up = node.is_dead() && (pass > 0 || cx.disk_damage().is_corrupted(&node.id));
        if is_given_up || cx.plan.is_left_broken(state.node) {
            return false;
        }

        let Some(op) = self.next_final_op(cx, client, pass, step) else {
            return false;
        };
        self.invoke(cx, nodes, client, op, true);
        true
    }

    /// Returns whether each pass starts with a step of updates. With `liveness`, a cluster may be
    /// able to serve reads and still never commit again. Replicas that must converge get one step.
    pub(crate) fn updates_in_every_pass(&self, cx: &Context<'_>) -> bool {
        cx.plan.options.needs_write_on_each_node() && !self.workload.converges_without_reads()
    }

    fn next_final_op(
        &mut self,
        cx: &Context<'_>,
        client: ClientId,
        pass: u32,
        step: u32,
    ) -> Option<GeneratedOp> {
        let context = self.generator_context(cx, client);
        let has_updates = self.updates_in_every_pass(cx);
        if has_updates && step == 0 {
            return self.draw_update(cx, client);
        }

        let read_step = if has_updates { step - 1 } else { step };
        self.generator.next_final_op(pass, read_step, context)
    }

    /// Invokes one step of the workload's updates in the closing round. Returns false if no client
    /// has one.
    pub(crate) fn invoke_closing_step(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        step: u32,
    ) -> bool {
        let mut has_ops = false;
        for client in self.ids() {
            let context = self.generator_context(cx, client);
            if let Some(op) = self.generator.next_closing_op(step, context) {
                self.invoke(cx, nodes, client, op, true);
                has_ops = true;
            }
        }
        has_ops
    }

    /// Invokes an update on each node that can be expected to work. Returns false if there is none.
    pub(crate) fn invoke_writes(&mut self, cx: &mut Context<'_>, nodes: &[Node]) -> bool {
        self.has_served_final_op = false;

        let mut has_ops = false;
        for client in self.ids() {
            if !nodes[self.all[client.0].node].is_dead()
                && let Some(op) = self.draw_nonzero_update(cx, client)
            {
                self.invoke(cx, nodes, client, op, true);
                has_ops = true;
            }
        }
        has_ops
    }

    /// Returns whether a node has served one of the operations of [`Self::invoke_writes`].
    pub(crate) fn has_served_write(&self) -> bool {
        self.has_served_final_op
    }

    /// Returns the last final operation that was not served, with its node.
    pub(crate) fn last_final_failure(&self) -> Option<&(usize, Operation)> {
        self.last_final_failure.as_ref()
    }

    pub(super) fn record_final_result(&mut self, node: usize, op: &Operation) {
        let code = op.completion.error.as_ref().and_then(|error| error.code);
        if self.workload.availability.is_completed(op) && code != Some(TXN_CONFLICT) {
            self.has_served_final_op = true;
        } else {
            self.last_final_failure = Some((node, op.clone()));
        }
    }

    /// Returns an update whose value is not 0, which would leave a counter nothing to replicate.
    fn draw_nonzero_update(&mut self, cx: &Context<'_>, client: ClientId) -> Option<GeneratedOp> {
        for _ in 0..MAX_DRAWS {
            let op = self.draw_update(cx, client)?;
            if op.value != 0 {
                return Some(op);
            }
        }
        None
    }

    /// Returns an update, if the client is one of those that do the final reads.
    fn draw_update(&mut self, cx: &Context<'_>, client: ClientId) -> Option<GeneratedOp> {
        if client.0 >= cx.plan.layout.workload_nodes.len() {
            return None;
        }

        let context = self.generator_context(cx, client);
        let mut required = self.workload.required_functions();
        // The holder of a lock would not release it before the next final reads.
        required.retain(|function| !function.may_block);
        let random = &mut self.all[client.0].random.ops;

        for _ in 0..MAX_DRAWS {
            let Some(op) = self.generator.next(context, random) else {
                continue;
            };
            if !op.is_read_only && required.iter().any(|function| function.f == op.f) {
                return Some(op);
            }
        }
        None
    }
}
