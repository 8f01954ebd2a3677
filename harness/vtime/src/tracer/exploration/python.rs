//! Switches between Python threads. The other side is `switches.py`.
//!
//! The hook has no more privileges than the program, so its requests are untrusted.

use super::Occasion;

use crate::command::{SchedulingPolicy, TimeNs};
use crate::model::entropy::stable_hash;

use crate::switch::{Actor, SwitchPoint};
use crate::tracer::World;
use crate::tracer::instrumentation::Instrumentation;
use crate::tracer::state::ThreadId;

/// Limit on the length of `file:line`.
const MAX_LINE_BYTES: usize = 100;

impl World {
    /// Records that the hook is loaded. Returns its seed, and the mean distance between switches.
    pub(in crate::tracer) fn on_python_hook(&mut self, id: ThreadId) -> Option<(u64, u32)> {
        let SchedulingPolicy::Explore { seed, yield_one_in } = self.settings.schedule else {
            return None;
        };
        if !self.may_stall() {
            return None;
        }
        if self.breakpoints(id).is_none() {
            self.thread_process_mut(id).instrumentation = Instrumentation::None;
        }
        Some((
            stable_hash(&[seed, self.tasks.virtual_tid(id) as u64], b"python"),
            yield_one_in,
        ))
    }

    /// Returns the time for which the thread stalls, if it does. `place` has a number that
    /// identifies the instruction, and its source line.
    pub(in crate::tracer) fn on_python_switch(
        &mut self,
        id: ThreadId,
        place: &str,
    ) -> Option<TimeNs> {
        let (site, line) = place.split_once(' ')?;
        let occasion = Occasion::Python(site.as_bytes());
        let decision = self.draw_switch(id, Actor::Thread(id.into()), occasion, &to_point(line));
        self.thread_mut(id).python_switch = decision.as_ref().map(|decision| decision.index);
        Some(decision?.stall_ns)
    }

    /// Records the progress of other threads during this thread's last switch. Each line of `text`
    /// has the number of a thread and a source line.
    pub(in crate::tracer) fn on_python_overtakers(&mut self, id: ThreadId, text: &str) {
        let Some(index) = self.thread_mut(id).python_switch.take() else {
            return;
        };
        for (number, line) in text.lines().filter_map(|line| line.split_once(' ')) {
            if let Ok(number) = number.parse() {
                self.explorer
                    .log
                    .add_overtaker(index, Actor::Thread(number), &to_point(line));
            }
        }
    }
}

fn to_point(line: &str) -> SwitchPoint {
    let start = line.ceil_char_boundary(line.len().saturating_sub(MAX_LINE_BYTES));
    SwitchPoint::Line(line[start..].into())
}
