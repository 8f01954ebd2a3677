//! Makes some threads late after another has woken them, in a run without exploration.

use crate::command::TimeNs;
use crate::switch::{Actor, Switch, SwitchPoint};
use crate::tracer::World;
use crate::tracer::state::{GoRuntime, ThreadId};

impl World {
    /// Decides whether a thread that returns from the system call `call` is late. If so, records
    /// that, and returns by how much.
    pub(super) fn draw_lateness(
        &mut self,
        id: ThreadId,
        call: i64,
        point: SwitchPoint,
    ) -> Option<TimeNs> {
        let seed = self.settings.late_work_seed?;
        let deadline_ns = self.explorer.lengths.deadline_ns;
        let time_ns = self.thread_time_ns(id);
        if time_ns >= deadline_ns || !self.may_be_background_work(id) {
            return None;
        }

        let name = self.tasks.thread_name(id);
        let node = name.node;
        let switch_id = self
            .scheduler
            .identify(seed, name, call.cast_unsigned(), b"late");
        let lateness_ns = match &self.settings.switches {
            Some(switches) => *switches.get(&switch_id)?,
            None => self
                .explorer
                .late_wakeups
                .draw(switch_id, node, time_ns, deadline_ns)?,
        };
        let stall_ns = lateness_ns.min(self.settings.max_stall_ns.unwrap_or(TimeNs::MAX));

        self.nodes[node].lateness_ns = Some(stall_ns);
        self.nodes.may_have_events.insert(node);
        self.explorer.log.push(Switch {
            id: switch_id,
            node,
            time_ns,
            stall_ns,
            thread: Actor::Thread(id.into()),
            point,
            overtakers: Vec::new(),
        });
        Some(stall_ns)
    }

    /// Returns whether the thread runs right after another one of its node, which has most likely
    /// woken it. All goroutines share one processor, so a late thread would only pause them all.
    fn may_be_background_work(&self, id: ThreadId) -> bool {
        let is_go = matches!(self.thread_process(id).go_runtime, GoRuntime::Present(..));
        let last_run = self.nodes[self.node_index(id)].last_run;
        !is_go && last_run.is_some_and(|(other, time_ns)| other != id && time_ns == self.now_ns)
    }
}
