//! The options that decide the verdict of a run, but not its events.

use checker::Level;

use super::RunOptions;

impl RunOptions {
    /// The keys of the options that [`Self::has_same_events`] disregards.
    pub(crate) const CHECK_ONLY_KEYS: [&str; 4] = [
        "level",
        "max_latency_max",
        "max_latency_median",
        "max_msgs_per_op",
    ];

    /// Returns whether runs with these options have the same events, as long as both pass.
    #[must_use]
    pub fn has_same_events(&self, other: &Self) -> bool {
        let mut aligned = Self {
            max_latency_max: other.max_latency_max,
            max_latency_median: other.max_latency_median,
            max_msgs_per_op: other.max_msgs_per_op,
            ..self.clone()
        };
        if !self.may_wait_for_convergence() && !other.may_wait_for_convergence() {
            aligned.level.clone_from(&other.level);
        }
        aligned == *other
    }

    /// Returns whether the consistency level may make the run wait before its final reads.
    fn may_wait_for_convergence(&self) -> bool {
        self.level
            .as_ref()
            .is_none_or(|models| models.levels().contains(&Level::Eventual))
    }
}
