//! Times random faults by the traffic of a user's tests.
//!
//! A test may take a millisecond or a minute, so a fault at a drawn time would usually miss it.
//! Each fault waits for a packet instead, which also puts it between two steps of a request. A
//! campaign has counted the packets, and spreads the faults evenly. Otherwise the scale is
//! logarithmic, so that tests of any length get faults in every part.

use super::events::sample_reaction_ns;
use super::{Plan, PlannedFault, Trigger};

/// The scale is nearly linear for this many packets.
const LINEAR_PACKETS: f64 = 3.0;
/// The packet that stands for `time_limit`.
const MAX_PACKETS: f64 = 30_000.0;

impl Plan {
    /// Makes the drawn `faults` wait for packets, if the only clients are tests.
    pub(super) fn overlap_tests(&self, faults: &mut [PlannedFault]) {
        let mut random = self.seed.stream("faults/packets");
        let mut awaits_event = false;
        for fault in faults {
            // The event may occur only at the start, and without any traffic.
            if fault.aim.event.is_some() && !awaits_event {
                awaits_event = true;
                fault.end_ns -= fault.begin_ns;
                fault.begin_ns = 0;
            } else if self.layout.is_driven_by_tests() {
                fault.trigger = Trigger::Packet {
                    number: self.packet_at(fault.begin_ns),
                    reaction_ns: sample_reaction_ns(&mut random),
                };
            }
        }
    }

    /// Returns the number of the packet that stands for a time of the main phase.
    fn packet_at(&self, time_ns: u64) -> u64 {
        let fraction = time_ns as f64 / 1e9 / self.options.time_limit;
        let earlier_packets = match self.options.nemesis_packets {
            Some(count) => fraction * f64::from(count),
            None => LINEAR_PACKETS * ((MAX_PACKETS / LINEAR_PACKETS).powf(fraction) - 1.0),
        };
        1 + earlier_packets as u64
    }

    /// Returns whether random faults last for their whole `nemesis_duration`, even beyond the
    /// tests.
    pub(crate) fn waits_out_faults(&self) -> bool {
        self.options.nemesis_duration.is_some() && self.layout.is_driven_by_tests()
    }

    /// Returns the time in which a process must become ready, or a task must exit. A test also gets
    /// the time for which faults may block it, and as much again for its exponential backoff.
    pub fn timeout_ms(&self, process: usize) -> u64 {
        let timeout_ms = self.layout.processes[process].timeout_ms;
        if !self.layout.is_test(process) {
            return timeout_ms;
        }

        let blocked_ms: u64 = self.faults.iter().map(PlannedFault::duration_ms).sum();
        timeout_ms + 2 * blocked_ms
    }
}
