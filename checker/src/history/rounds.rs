//! The rounds of a history. Each consists of operations, followed by final reads.

use super::{History, Op};

impl History {
    /// Returns the index of the first operation of each round but the first, in `O(n)` time.
    ///
    /// A round starts with an update that follows a final read and is not final itself. No earlier
    /// operation may complete after its invocation, so the rounds before it are a history too.
    pub(crate) fn round_starts(&self, is_read: impl Fn(&Op) -> bool) -> Vec<u32> {
        let mut starts = Vec::new();
        if !self.origins.iter().any(|origin| origin.is_final) {
            return starts;
        }

        let mut has_final_read = false;
        let mut last_completion = 0;
        for (index, op) in (0..).zip(&self.ops) {
            if self.origin(index).is_final {
                has_final_read |= is_read(op);
            } else if has_final_read && last_completion < op.call && !is_read(op) {
                starts.push(index);
                has_final_read = false;
            }
            if !op.is_indeterminate() {
                last_completion = last_completion.max(op.ret);
            }
        }
        starts
    }
}
