//! Lets virtual time pass for a test that computes until a timer stops it.
//!
//! Computation has no price that a replay repeats, so such a test would always reach its limit on
//! CPU time. Shortly before that, it starts to pay for the CPU time that it uses.

use std::time::Duration;

/// The share of the limit that stays free.
const FREE_SHARE: f64 = 2.0 / 3.0;
/// The share of CPU time that is charged. Tracing can double the CPU time of a program.
const CHARGED_SHARE: f64 = 0.5;

/// The clocks of one node at its latest sample.
#[derive(Debug, Default)]
pub(super) struct ComputationMeter {
    cpu_time: Duration,
    /// Includes what the node owed then, so that a payment is not taken for a wait.
    virtual_time: Duration,
}

impl ComputationMeter {
    /// Takes a sample, and returns the virtual time that the node owes for its computation since
    /// the previous one.
    pub(super) fn sample(
        &mut self,
        cpu_time: Duration,
        virtual_time: Duration,
        cpu_limit: Duration,
    ) -> Duration {
        let used = cpu_time.saturating_sub(self.cpu_time);
        let elapsed = virtual_time.saturating_sub(self.virtual_time);
        let is_free = cpu_time.as_secs_f64() < FREE_SHARE * cpu_limit.as_secs_f64();
        let owed = if is_free {
            Duration::ZERO
        } else {
            used.mul_f64(CHARGED_SHARE).saturating_sub(elapsed)
        };

        *self = Self {
            cpu_time,
            virtual_time: virtual_time + owed,
        };
        owed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_late_computation_that_outruns_the_clock_is_charged() {
        let mut meter = ComputationMeter::default();
        let mut sample = |cpu_s, virtual_s| {
            let [cpu, time, limit] = [cpu_s, virtual_s, 90].map(Duration::from_secs);
            meter.sample(cpu, time, limit).as_secs()
        };

        assert_eq!(sample(58, 0), 0, "the limit is far");
        assert_eq!(sample(64, 1), 2);
        assert_eq!(sample(70, 3), 3, "only the debt has been paid");
        assert_eq!(sample(76, 19), 0, "the node has waited long enough");
    }
}
