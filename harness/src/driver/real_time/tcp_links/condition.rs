//! The faults that are currently active on a link.

use std::time::Duration;

use workloads::scenario::{FailureMode, LinkFault};

/// The active faults of a link. Each is stored with the number that identifies it to
/// `remove_fault`.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LinkState {
    faults: Vec<(usize, LinkFault)>,
    /// Number of times that a program at either end has been killed.
    kill_count: u64,
}

/// A fault that drops a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct LossFault {
    /// The number that the fault was given in `LinkState::add_fault`.
    pub(super) number: usize,
    /// The way the drop appears to the client: reset, close or no response.
    pub(super) mode: FailureMode,
    /// Maximum number of connections that the fault drops, if limited.
    pub(super) max_count: Option<u64>,
}

impl LinkState {
    /// Activates `link_fault` under the fault number `fault`.
    pub fn add_fault(&mut self, fault: usize, link_fault: LinkFault) {
        self.faults.push((fault, link_fault));
    }

    /// Removes all entries with the fault number `fault`.
    pub fn remove_fault(&mut self, fault: usize) {
        self.faults.retain(|(number, _)| *number != fault);
    }

    /// Records that a program at one end was killed: open connections are lost with all bytes in
    /// flight.
    pub fn record_kill(&mut self) {
        self.kill_count += 1;
    }

    /// Returns the number of kills at either end. Open connections are aborted when it changes.
    pub(super) fn kill_count(&self) -> u64 {
        self.kill_count
    }

    fn faults(&self) -> impl Iterator<Item = LinkFault> {
        self.faults.iter().map(|(_, fault)| *fault)
    }

    /// Returns the failure mode if the link is cut. With several cuts, a reset takes precedence
    /// over a close, and a close over a black hole.
    #[must_use]
    pub fn cut_mode(&self) -> Option<FailureMode> {
        let cuts = self.faults().filter_map(|fault| match fault {
            LinkFault::Cut { how } => Some(how),
            _ => None,
        });
        cuts.max_by_key(|how| match how {
            FailureMode::BlackHole => 0,
            FailureMode::Close => 1,
            FailureMode::Reset => 2,
        })
    }

    /// Returns the failure mode if a cut aborts open connections. A black hole only stalls them.
    #[must_use]
    pub fn abort_mode(&self) -> Option<FailureMode> {
        self.cut_mode().filter(|how| *how != FailureMode::BlackHole)
    }

    /// Returns the faults that drop a connection after `delivered` bytes. `sample` is the
    /// connection's random number in [0, 1). A fault with `after_bytes` of 0 only applies before
    /// the first byte.
    pub(super) fn loss_faults(
        &self,
        sample: f64,
        delivered: u64,
    ) -> impl Iterator<Item = LossFault> {
        self.triggered_losses(sample)
            .filter(move |(after_bytes, _)| {
                (*after_bytes == 0) == (delivered == 0) && *after_bytes <= delivered
            })
            .map(|(_, fault)| fault)
    }

    /// Returns how many more bytes a connection may deliver before the next fault can drop it, or
    /// `u64::MAX` if there is no such fault.
    pub(super) fn bytes_until_loss(&self, sample: f64, delivered: u64) -> u64 {
        let later = self.triggered_losses(sample);
        let remaining = later.filter_map(|(after_bytes, _)| after_bytes.checked_sub(delivered));
        remaining
            .filter(|bytes| *bytes > 0)
            .min()
            .unwrap_or(u64::MAX)
    }

    /// Returns the loss faults that `sample` triggers, each with its byte threshold.
    fn triggered_losses(&self, sample: f64) -> impl Iterator<Item = (u64, LossFault)> {
        self.faults
            .iter()
            .filter_map(move |(number, link_fault)| match *link_fault {
                LinkFault::Loss {
                    probability,
                    how,
                    after_bytes,
                    count,
                } if sample < probability => {
                    let fault = LossFault {
                        number: *number,
                        mode: how,
                        max_count: count,
                    };
                    Some((after_bytes, fault))
                }
                _ => None,
            })
    }

    /// Returns the total latency of all active delay faults.
    #[must_use]
    pub fn latency(&self) -> Duration {
        let delays = self.faults().map(|fault| match fault {
            LinkFault::Delay { latency_ms } => Duration::from_secs_f64(latency_ms / 1e3),
            _ => Duration::ZERO,
        });
        delays.sum()
    }

    /// Returns the lowest active bandwidth limit in bytes per second, if there is one.
    #[must_use]
    pub fn bytes_per_s(&self) -> Option<f64> {
        let limits = self.faults().filter_map(|fault| match fault {
            LinkFault::Slow { bytes_per_s } => Some(bytes_per_s),
            _ => None,
        });
        limits.min_by(f64::total_cmp)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_combine_and_heal_independently() {
        let mut link = LinkState::default();
        link.add_fault(1, LinkFault::Delay { latency_ms: 20.0 });
        link.add_fault(2, LinkFault::Delay { latency_ms: 5.0 });
        link.add_fault(3, LinkFault::Slow { bytes_per_s: 100.0 });
        link.add_fault(4, LinkFault::Slow { bytes_per_s: 10.0 });
        assert_eq!(link.latency(), Duration::from_millis(25));
        assert_eq!(link.bytes_per_s(), Some(10.0));
        link.remove_fault(1);
        link.remove_fault(4);
        assert_eq!(link.latency(), Duration::from_millis(5));
        assert_eq!(link.bytes_per_s(), Some(100.0));
        assert_eq!(
            (link.cut_mode(), link.loss_faults(0.0, 0).next()),
            (None, None)
        );
    }

    #[test]
    fn reset_takes_precedence_over_black_hole() {
        let mut link = LinkState::default();
        link.add_fault(
            1,
            LinkFault::Cut {
                how: FailureMode::BlackHole,
            },
        );
        assert_eq!(link.cut_mode(), Some(FailureMode::BlackHole));
        link.add_fault(
            2,
            LinkFault::Cut {
                how: FailureMode::Reset,
            },
        );
        link.add_fault(
            3,
            LinkFault::Cut {
                how: FailureMode::BlackHole,
            },
        );
        assert_eq!(link.cut_mode(), Some(FailureMode::Reset));
        link.remove_fault(2);
        assert_eq!(
            (link.cut_mode(), link.abort_mode()),
            (Some(FailureMode::BlackHole), None)
        );
        link.add_fault(
            4,
            LinkFault::Cut {
                how: FailureMode::Close,
            },
        );
        assert_eq!(link.abort_mode(), Some(FailureMode::Close));
    }

    fn loss(probability: f64, after_bytes: u64, count: Option<u64>) -> LinkFault {
        LinkFault::Loss {
            probability,
            how: FailureMode::Reset,
            after_bytes,
            count,
        }
    }

    #[test]
    fn loss_depends_on_connection_sample() {
        let mut link = LinkState::default();
        link.add_fault(1, loss(0.25, 0, None));
        assert_eq!(link.loss_faults(0.2499, 0).count(), 1);
        assert_eq!(link.loss_faults(0.25, 0).count(), 0);
        assert_eq!(
            link.loss_faults(0.0, 1).count(),
            0,
            "a fault with `after_bytes` of 0 only applies before the first byte"
        );
    }

    #[test]
    fn loss_triggers_at_byte_threshold() {
        let mut link = LinkState::default();
        link.add_fault(1, loss(1.0, 100, None));
        link.add_fault(2, loss(0.5, 30, Some(2)));
        let faults = |sample, delivered| {
            let faults = link
                .loss_faults(sample, delivered)
                .map(|fault| fault.number);
            faults.collect::<Vec<usize>>()
        };
        assert_eq!(faults(0.9, 99), [0; 0]);
        assert_eq!(faults(0.9, 100), [1]);
        assert_eq!(faults(0.1, 30), [2]);
        assert_eq!(faults(0.1, 200), [1, 2]);
        let remaining = [0, 29, 30, 99, 100].map(|delivered| link.bytes_until_loss(0.1, delivered));
        assert_eq!(remaining, [30, 1, 70, 1, u64::MAX]);
        assert_eq!(link.bytes_until_loss(0.9, 0), 100);
    }
}
