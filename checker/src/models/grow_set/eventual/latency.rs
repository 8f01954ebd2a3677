//! Stable latency: the time until an element appears in every subsequent read.

use serde_json::{Value, json};

use super::{ElementState, GrowSetChecker};

impl GrowSetChecker<'_> {
    /// Returns the p50, p95, p99 and maximum latency of stable elements in milliseconds, or `None`
    /// if no element is stable.
    ///
    /// An element is stable if the last-invoked read contains it, among the reads that completed
    /// after its add started. Its latency runs from the time when it became known to the invocation
    /// of the last read that lacks it.
    pub(super) fn stable_latency_ms(&self) -> Option<Value> {
        let mut latencies: Vec<u64> = self
            .elements
            .iter()
            .filter_map(|element| self.latency_ns(element))
            .collect();
        latencies.sort_unstable();
        let last = latencies.len().checked_sub(1)?;

        let quantile_ms = |quantile: f64| {
            let position = (latencies.len() as f64 * quantile) as usize;
            latencies[position.min(last)] as f64 / 1e6
        };
        Some(json!({
            "p50": quantile_ms(0.5),
            "p95": quantile_ms(0.95),
            "p99": quantile_ms(0.99),
            "max": quantile_ms(1.0),
        }))
    }

    fn latency_ns(&self, element: &ElementState) -> Option<u64> {
        // An element that was never added has no latency.
        element.first_add?;
        let known_by = element.known_by?;
        let last_present = element.last_present?;

        let known_ns = self.history.ops[known_by as usize].ret_ns;
        match element.last_absent {
            None => Some(0),
            Some(last_absent) if last_present > last_absent => {
                let call_ns = self.history.ops[last_absent as usize].call_ns;
                Some((call_ns + 1).saturating_sub(known_ns))
            }
            Some(_) => None,
        }
    }
}
