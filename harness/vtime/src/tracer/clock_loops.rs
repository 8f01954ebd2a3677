//! Finds loops that do nothing but read a clock, so that the report can name them.
//!
//! Such a loop may be waiting for a deadline, or doing a finite amount of work. A higher price for
//! its reads would make the second kind time out, so all of its turns have to run.

use std::fs::{self, File};

use object::elf::FileHeader64;
use object::read::elf::FileHeader;
use object::{LittleEndian, ReadCache};

use super::World;
use super::executables::{find_go_lines, is_go_program};
use super::mappings::Mapping;
use super::state::ThreadId;
use crate::command::TimeNs;
use crate::debuggee::ClockLoop;
use crate::memory::TraceeMemory;
use crate::sys::procfs;

/// The virtual time in such loops from which a node is reported.
const NOTABLE_NS: TimeNs = 1_000_000_000;
/// The number of stack words, or of Go's frames, that are examined.
const MAX_DEPTH: u64 = 64;

impl World {
    /// Returns the loop of the node that has spent the most time in one, if that is notable.
    #[must_use]
    pub fn clock_loop(&self) -> Option<(usize, &ClockLoop)> {
        (0..self.nodes.len())
            .map(|node| (node, &self.nodes[node].clock_loop))
            .filter(|(_, found)| found.spent_ns >= NOTABLE_NS)
            .min_by_key(|(_, found)| std::cmp::Reverse(found.spent_ns))
    }

    /// Records that clock reads have used up the lookahead of a thread.
    pub(super) fn on_clock_slice(&mut self, id: ThreadId) {
        let burst = &mut self.thread_mut(id).burst;
        burst.clock_slices += 1;
        burst.idle_slices += 1;
        if !burst.is_in_clock_loop() {
            return;
        }

        let node = self.node_index(id);
        let earlier_ns = self.nodes[node].clock_loop.spent_ns;
        let spent_ns = earlier_ns + self.settings.lookahead_ns;
        if earlier_ns < NOTABLE_NS && spent_ns >= NOTABLE_NS {
            self.nodes[node].clock_loop = self.locate_loop(id).unwrap_or_default();
        }
        self.nodes[node].clock_loop.spent_ns = spent_ns;
    }

    fn locate_loop(&self, id: ThreadId) -> Option<ClockLoop> {
        let tid = self.thread(id).tid;
        let entry = self.thread_process(id).entry;
        let maps = procfs::read_text(tid, "maps").ok()?;
        let code = maps
            .lines()
            .filter_map(Mapping::parse)
            .map(|mapping| mapping.start..mapping.end)
            .find(|addresses| addresses.contains(&entry))?;

        let link = format!("/proc/{tid}/exe");
        let file = &ReadCache::new(File::open(&link).ok()?);
        let header = FileHeader64::<LittleEndian>::parse(file).ok()?;
        let bias = entry.wrapping_sub(header.e_entry(LittleEndian));

        let mut calls = self.possible_return_addresses(id);
        calls.retain(|address| code.contains(address));
        for address in &mut calls {
            // The call is the instruction before the return address.
            *address = address.wrapping_sub(bias).wrapping_sub(1);
        }
        Some(ClockLoop {
            spent_ns: 0,
            go_lines: find_go_lines(tid, &calls),
            executable: fs::read_link(link).ok()?,
            calls,
        })
    }

    /// Returns words that include the return addresses of a thread, innermost first.
    fn possible_return_addresses(&self, id: ThreadId) -> Vec<u64> {
        let thread = self.thread(id);
        let memory = TraceeMemory(thread.tid);
        if !is_go_program(thread.tid) {
            let top = thread.registers.stack_pointer();
            return (0..MAX_DEPTH)
                .map_while(|index| memory.read_u64(top.wrapping_add(8 * index)))
                .collect();
        }

        // Go reads clocks on another stack, but it always has frame pointers.
        let first = thread.registers.frame_pointer();
        std::iter::successors(Some(first), |&frame| memory.read_u64(frame))
            .take(MAX_DEPTH as usize)
            .map_while(|frame| memory.read_u64(frame.wrapping_add(8)))
            .collect()
    }
}
