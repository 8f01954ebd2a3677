//! The definitions of the four session guarantees.

use super::{BruteForceOracle, has_order};

impl BruteForceOracle {
    /// Returns whether `older` is the initial value (`None`) and `newer` is not, or one session
    /// wrote both in this order.
    fn is_older(&self, older: Option<usize>, newer: Option<usize>) -> bool {
        match (older, newer) {
            (_, None) => false,
            (None, Some(_)) => true,
            (Some(older), Some(newer)) => self.precedes_in_session(older, newer),
        }
    }

    /// Returns the writes that the session of `read` had observed before it, on any key.
    fn observed_before(&self, read: usize) -> impl Iterator<Item = usize> {
        self.reads()
            .filter(move |earlier| self.precedes_in_session(*earlier, read))
            .filter_map(|earlier| self.source(earlier))
    }

    /// Returns whether `read` violates the read-your-writes guarantee.
    pub(super) fn violates_read_your_writes(&self, read: usize) -> bool {
        let key = self.key(read);
        let version = self.source(read);
        for own_write in self.writes_to(key) {
            if !self.precedes_in_session(own_write, read) {
                continue;
            }
            // Reading this write or a later write of the same session is allowed.
            if let Some(source) = version
                && self.is_same_or_precedes_in_session(own_write, source)
                && self.precedes_in_session(source, read)
            {
                continue;
            }

            let was_overwritten = self
                .reads_of(key)
                .filter(|earlier| self.is_same_or_precedes_in_session(*earlier, own_write))
                .map(|earlier| self.source(earlier))
                .any(|prior| version == prior || self.is_older(version, prior));
            if was_overwritten || self.is_older(version, Some(own_write)) {
                return true;
            }
        }
        false
    }

    /// Returns whether one order of the versions explains all of a session's reads of a key.
    pub(super) fn is_monotonic(&self, session: u32, key: u32) -> bool {
        let versions: Vec<usize> = self.writes_to(key).collect();
        let precedes = |first, second| self.precedes_in_session(first, second);

        has_order(&versions, &precedes, &|prefix, next| {
            let order = [prefix, &[next]].concat();
            if order.len() < versions.len() {
                return true;
            }

            // The initial value has the position `None`, which is the lowest.
            self.session_reads(session, key)
                .map(|read| self.source(read))
                .map(|source| order.iter().position(|write| Some(*write) == source))
                .is_sorted()
        })
    }

    pub(super) fn violates_monotonic_writes(&self, read: usize) -> bool {
        let version = self.source(read);
        for write in self.writes_to(self.key(read)) {
            let is_visible = self.observed_before(read).any(|observed_write| {
                self.precedes_in_session(write, observed_write)
                    || (version.is_some() && write == observed_write)
            });
            if is_visible && self.is_older(version, Some(write)) {
                return true;
            }
        }
        false
    }

    pub(super) fn violates_writes_follow_reads(&self, read: usize) -> bool {
        let key = self.key(read);
        let version = self.source(read);
        for effect in self.observed_before(read) {
            for cause in self.reads_of(key) {
                if !self.is_same_or_precedes_in_session(cause, effect) {
                    continue;
                }

                let prior = self.source(cause);
                let was_overwritten = self.writes_to(key).any(|write| {
                    self.is_same_or_precedes_in_session(cause, write)
                        && self.is_same_or_precedes_in_session(write, effect)
                });
                if self.is_older(version, prior) || (version == prior && was_overwritten) {
                    return true;
                }
            }
        }
        false
    }
}
