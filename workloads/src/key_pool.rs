//! Keys that are written a few times each and then replaced, as in Elle's generators.

use crate::options::RunOptions;
use crate::random::Stream;

/// Number of keys in use at a time, unless `key_count` says otherwise.
const KEY_COUNT: usize = 10;

/// The keys in use. Each place of the pool is drawn half as often as the one before it, so that
/// some keys are contended and others live long. A key that has had its writes makes way for a new
/// one, so that no list or log grows with the run.
#[derive(Debug)]
pub(crate) struct KeyPool {
    /// By place: the key, and the number of its writes.
    places: Vec<(u64, u32)>,
    max_writes: u32,
    next_key: u64,
}

impl KeyPool {
    pub(crate) fn new(options: &RunOptions) -> Self {
        let count = options.key_count.unwrap_or(KEY_COUNT) as u64;
        // Further places would be drawn less than once in 2^64 times.
        let keys = (0..count).rev().take(u64::BITS as usize);
        Self {
            places: keys.map(|key| (key, 0)).collect(),
            max_writes: options.max_writes_per_key,
            next_key: count,
        }
    }

    /// The remainder of a geometric distribution is that distribution, cut off.
    fn place(&self, random: &mut Stream) -> usize {
        random.bits().leading_zeros() as usize % self.places.len()
    }

    /// A key to be read.
    pub(crate) fn read(&self, random: &mut Stream) -> u64 {
        self.places[self.place(random)].0
    }

    /// A key to be written.
    pub(crate) fn write(&mut self, random: &mut Stream) -> u64 {
        let place = self.place(random);
        let (key, writes) = &mut self.places[place];
        if *writes == self.max_writes {
            (*key, *writes) = (self.next_key, 0);
            self.next_key += 1;
        }
        *writes += 1;
        *key
    }
}
