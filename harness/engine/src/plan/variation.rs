//! Nearby schedules: plans with the same faults and clients, but with other timing.
//!
//! An odd variation stays close. It shifts the workload by microseconds, as a small change to the
//! program can, and draws another order of the threads. An even one also draws other latencies, and
//! other random bytes for the programs.

use workloads::random::Seed;
use workloads::scenario::Transport;

use super::Plan;

const MAX_START_DELAY_NS: u64 = 200_000;

const NOMINAL_TEST_LENGTH_S: f64 = 10.0;

impl Plan {
    /// Returns the `n`-th schedule after this one.
    #[must_use]
    pub fn nearby(&self, n: u32) -> Self {
        Self {
            variation: self.variation.wrapping_add(n),
            // The IDs of switches belong to one schedule.
            switches: self.switches.clone().filter(|_| n == 0),
            ..self.clone()
        }
    }

    /// Returns the seed of this variation. For variation 0, that is the seed of the plan.
    pub fn variation_seed(&self) -> Seed {
        if self.variation == 0 {
            return self.seed;
        }
        let mut random = self.seed.stream(&format!("variation/{}", self.variation));
        Seed(random.next_u64())
    }

    /// Returns the seed of the network, and of the programs' random bytes.
    pub fn environment_seed(&self) -> Seed {
        if self.variation.is_multiple_of(2) {
            self.variation_seed()
        } else {
            self.seed
        }
    }

    /// Returns the time by which the workload and its faults are shifted.
    pub(crate) fn start_delay_ns(&self) -> u64 {
        if self.variation == 0 {
            return 0;
        }
        let Seed(bits) = self.variation_seed();
        bits % MAX_START_DELAY_NS
    }

    /// Returns the number of CPUs that programs see. With one, thread pools are serial.
    ///
    /// A Maelstrom node often blocks a worker of such a pool on stdin, so it sees as many CPUs as a
    /// laptop has. Servers and test commands see one, because their idle workers are expensive.
    pub fn visible_cpus(&self) -> u32 {
        match self.options.explore {
            Some(_) => 2 + (self.seed.stream("cpus").next_u64() % 3) as u32,
            None if self.layout.transport == Some(Transport::Stdio) => 4,
            None => 1,
        }
    }

    /// Returns whether threads can be late after another has woken them.
    pub fn has_late_work(&self) -> bool {
        self.layout.transport.is_some() && self.options.allows_late_work()
    }

    /// Returns the limit on the sum of exploration's long stalls. A run has none if it sets limits
    /// that no pause excuses.
    pub fn stall_budget_ns(&self) -> u64 {
        let options = &self.options;
        if options.limits_latency() {
            0
        } else if self.layout.node_count == 0 {
            // The time limit of a test command is only a timeout.
            (options.time_limit.min(NOMINAL_TEST_LENGTH_S) * 1e9) as u64 / 4
        } else {
            (options.time_limit * 1e9) as u64 / 4
        }
    }
}
