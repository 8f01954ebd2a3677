//! Sends the scripted requests of a scenario in place of random operations.

use std::collections::VecDeque;

use super::Clients;
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;
use crate::router::Router;
use crate::{TimeNs, Timer};

impl Clients<'_> {
    /// Returns whether every scripted request has been sent. The main phase waits for that.
    pub(crate) fn is_script_sent(&self) -> bool {
        self.scripts.iter().flatten().all(VecDeque::is_empty)
    }

    fn next_scripted_ns(&self, cx: &Context<'_>, client: ClientId) -> Option<TimeNs> {
        let start_ns = cx.milestones.main_phase_ns?;
        let scripts = self.scripts.as_ref()?;
        let request = scripts[client.0].front()?;
        Some(start_ns + request.at_ns)
    }

    pub(super) fn schedule_scripted_op(&self, cx: &mut Context<'_>, client: ClientId) {
        if let Some(at_ns) = self.next_scripted_ns(cx, client) {
            cx.timers
                .schedule(at_ns.max(cx.now_ns), Timer::Client(client));
        }
    }

    /// Sets a client's timer again and returns true, if its request has to wait for the nodes.
    pub(crate) fn postpone_scripted_op(
        &mut self,
        cx: &mut Context<'_>,
        router: &Router,
        client: ClientId,
    ) -> bool {
        if let Some(due_ns) = self.next_scripted_ns(cx, client)
            && due_ns <= cx.now_ns
            && let Some(start_ns) = cx.milestones.main_phase_ns
            && let Some(timing) = &mut self.script_timing
            && let Some(until_ns) = timing.postpone(router, cx.now_ns, start_ns, due_ns - start_ns)
        {
            cx.timers.schedule(until_ns, Timer::Client(client));
            return true;
        }
        false
    }

    /// Invokes a client's next scripted operation if it is due, unless the plan skips it.
    pub(super) fn invoke_scripted_op(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
    ) {
        if let Some(at_ns) = self.next_scripted_ns(cx, client)
            && at_ns > cx.now_ns
        {
            return;
        }
        let Some(scripts) = &mut self.scripts else {
            return;
        };
        let Some(next) = scripts[client.0].pop_front() else {
            return;
        };

        let state = &mut self.all[client.0];
        let is_omitted = cx.plan.omitted_ops.contains(client.0, state.generated_ops);
        state.node = next.node;
        state.generated_ops += 1;
        let context = self.generator_context(cx, client);
        match self.generator.scripted_op(context, &next.request) {
            Ok(op) if !is_omitted => self.invoke(cx, nodes, client, op, false),
            _ => self.schedule_scripted_op(cx, client),
        }
    }
}
