//! The definitions of stale reads, inversions and lags.

use super::BruteForceOracle;

/// The time that each position counts as.
pub(in crate::consistency::tests) const NS_PER_POSITION: u64 = 10;

/// The measurements of staleness that the oracle computes.
#[derive(Debug, Default, PartialEq)]
pub(in crate::consistency::tests) struct StalenessSummary {
    pub reads: u64,
    pub stale_reads: u64,
    pub inversions: u64,
    pub max_version_lag: u64,
    pub max_time_lag_ns: u64,
}

impl BruteForceOracle {
    /// Measures the staleness of all reads, unless one observed a value that was never written.
    pub(in crate::consistency::tests) fn staleness(&self) -> Option<StalenessSummary> {
        if self.has_unwritten_read {
            return None;
        }

        let mut summary = StalenessSummary::default();
        for read in self.reads() {
            let key = self.key(read);
            let source = self.source(read);
            let is_newer =
                |write| source.is_none_or(|source| self.precedes_in_real_time(source, write));
            summary.reads += 1;

            let missed_returns: Vec<u32> = self
                .writes_to(key)
                .filter(|&write| self.precedes_in_real_time(write, read) && is_newer(write))
                .map(|write| self.ops[write].timed.ret)
                .collect();
            if let Some(first_return) = missed_returns.iter().min() {
                let lag_ns = NS_PER_POSITION * u64::from(self.ops[read].timed.call - first_return);
                summary.stale_reads += 1;
                summary.max_version_lag = summary.max_version_lag.max(missed_returns.len() as u64);
                summary.max_time_lag_ns = summary.max_time_lag_ns.max(lag_ns);
            }

            let is_inverted = self
                .reads_of(key)
                .filter(|earlier| self.precedes_in_real_time(*earlier, read))
                .filter_map(|earlier| self.source(earlier))
                .any(is_newer);
            if is_inverted {
                summary.inversions += 1;
            }
        }
        Some(summary)
    }
}
