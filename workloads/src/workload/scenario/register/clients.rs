//! Generates client operations: reads, and writes of unique values.

use super::mapping::KvOp;
use super::settings::Settings;
use crate::client::values::nth_ascii_key;
use crate::random::{RandomStream, Seed};

/// The next operation of a client.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduledOp {
    /// The delay after the previous operation's scheduled time, in seconds.
    pub delay_s: f64,
    /// The target replica, as an index into [`super::ClientSetup::to`].
    pub replica: usize,
    /// The operation.
    pub op: KvOp,
}

/// The operation generator of one client. Its output is determined by the settings and the seed.
#[derive(Debug)]
pub struct Client {
    name: String,
    replica_count: usize,
    read_fraction: f64,
    key_count: u64,
    mean_delay_s: f64,
    stream: RandomStream,
    op_count: usize,
    write_count: u64,
}

impl Client {
    /// Creates the generator for `settings.clients[index]`.
    #[must_use]
    pub fn new(settings: &Settings, index: usize, seed: Seed) -> Self {
        let setup = &settings.clients[index];
        Self {
            name: setup.name.clone(),
            replica_count: setup.to.len().max(1),
            read_fraction: setup.reads,
            key_count: settings.keys.max(1),
            mean_delay_s: settings.mean_delay_s(),
            stream: seed.stream(&format!("client/{}", setup.name)),
            op_count: 0,
            write_count: 0,
        }
    }

    /// Generates the next operation. The sequence is infinite.
    pub fn next_op(&mut self) -> ScheduledOp {
        let delay_s = self.stream.exponential(self.mean_delay_s);
        let key = nth_ascii_key(self.stream.below(self.key_count) as usize);
        let is_read = self.stream.random_bool(self.read_fraction);
        let value = (!is_read).then(|| {
            self.write_count += 1;
            format!("{}-{}", self.name, self.write_count)
        });
        let replica = self.op_count % self.replica_count;
        self.op_count += 1;
        ScheduledOp {
            delay_s,
            replica,
            op: KvOp { key, value },
        }
    }
}
