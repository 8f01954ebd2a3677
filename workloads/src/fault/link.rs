//! The effects of faults on the messages and the connections of a link.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Fault;

/// The effect of a faulty link on its messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct LinkEffect {
    /// All messages are lost.
    pub cut: bool,
    /// Percentage of messages that are lost.
    pub loss_percent: f64,
    /// Percentage of messages that are duplicated.
    pub duplicate_percent: u64,
    /// Percentage of messages that are held back by up to `reorder_ms`.
    pub reorder_percent: u64,
    /// Maximum time for which messages are held back, in milliseconds.
    pub reorder_ms: u64,
    /// Latency added to all messages, in milliseconds.
    pub delay_ms: u64,
}

impl LinkEffect {
    /// Combines two simultaneous faults on one link by taking the maximum of each effect.
    #[must_use]
    pub fn combine(self, other: Self) -> Self {
        Self {
            cut: self.cut || other.cut,
            loss_percent: self.loss_percent.max(other.loss_percent),
            duplicate_percent: self.duplicate_percent.max(other.duplicate_percent),
            reorder_percent: self.reorder_percent.max(other.reorder_percent),
            reorder_ms: self.reorder_ms.max(other.reorder_ms),
            delay_ms: self.delay_ms.max(other.delay_ms),
        }
    }

    /// Returns whether all percentages and delays are in range.
    pub(super) fn is_valid(self, max_duration_ms: u64) -> bool {
        let Self {
            cut: _,
            loss_percent,
            duplicate_percent,
            reorder_percent,
            reorder_ms,
            delay_ms,
        } = self;
        (0.0..=100.0).contains(&loss_percent)
            && duplicate_percent.max(reorder_percent) <= 100
            && reorder_ms.max(delay_ms) <= max_duration_ms
    }
}

/// A fault on one link.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum LinkFault {
    /// Blocks all traffic.
    Cut {
        /// The failure that the client sees.
        how: FailureMode,
    },
    /// Adds latency.
    Delay {
        /// The added latency in each direction, in milliseconds.
        latency_ms: f64,
    },
    /// Drops a fraction of the connections.
    Loss {
        /// The probability that a connection is dropped, from 0 to 1.
        probability: f64,
        /// The failure that the client sees.
        how: FailureMode,
        /// Number of bytes that are delivered in one direction before the connection is dropped.
        after_bytes: u64,
        /// Maximum number of connections to drop.
        count: Option<u64>,
    },
    /// Limits bandwidth.
    Slow {
        /// Maximum bytes per second in each direction.
        bytes_per_s: f64,
    },
}

impl LinkFault {
    /// Returns the kind that the fault is reported as.
    #[must_use]
    pub fn kind(self) -> Fault {
        match self {
            Self::Cut { .. } => Fault::Partition,
            Self::Delay { .. } | Self::Slow { .. } => Fault::Delay,
            Self::Loss { .. } => Fault::Loss,
        }
    }

    /// Returns the effect on a link that carries messages instead of connections, if there is one.
    #[must_use]
    pub fn message_effect(self) -> Option<LinkEffect> {
        let mut effect = LinkEffect::default();
        match self {
            Self::Cut { .. } => effect.cut = true,
            Self::Delay { latency_ms } => effect.delay_ms = latency_ms as u64,
            Self::Loss { probability, .. } => {
                effect.loss_percent = to_percent(probability);
            }
            Self::Slow { .. } => return None,
        }
        Some(effect)
    }

    /// Returns whether the fault has no equivalent for messages on stdin and stdout.
    pub(crate) fn needs_tcp(self) -> bool {
        match self {
            Self::Cut { how } => how != FailureMode::default(),
            Self::Delay { .. } => false,
            Self::Loss {
                how,
                after_bytes,
                count,
                ..
            } => how != FailureMode::default() || after_bytes > 0 || count.is_some(),
            Self::Slow { .. } => true,
        }
    }
}

/// Converts a probability without floating-point noise, so that 0.07 becomes exactly 7.
fn to_percent(probability: f64) -> f64 {
    (probability * 1e15).round() / 1e13
}

impl fmt::Display for LinkFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = |mode| match mode {
            FailureMode::Reset => "reset",
            FailureMode::BlackHole => "black-holed",
            FailureMode::Close => "closed",
        };
        match *self {
            // A program may use either protocol.
            Self::Cut { .. } if !self.needs_tcp() => {
                f.write_str("datagrams are dropped and connections reset")
            }
            Self::Loss { probability, .. } if !self.needs_tcp() => {
                let percent = to_percent(probability);
                write!(
                    f,
                    "{percent}% of datagrams are dropped and of connections reset"
                )
            }
            Self::Cut { how } => write!(f, "connections are {}", verb(how)),
            Self::Delay { latency_ms } => write!(f, "{latency_ms} ms each way"),
            Self::Slow { bytes_per_s } => write!(f, "limited to {bytes_per_s} bytes/s"),
            Self::Loss {
                probability,
                how,
                after_bytes,
                count,
            } => {
                let percent = to_percent(probability);
                write!(f, "{percent}% of connections are {}", verb(how))?;
                if after_bytes > 0 {
                    write!(f, " after {after_bytes} bytes")?;
                }
                if let Some(count) = count {
                    write!(f, " (at most {count})")?;
                }
                Ok(())
            }
        }
    }
}

/// How a failed connection appears to the client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum FailureMode {
    /// The connection is reset.
    #[default]
    Reset,
    /// The client receives no response.
    BlackHole,
    /// The connection is closed normally.
    Close,
}
