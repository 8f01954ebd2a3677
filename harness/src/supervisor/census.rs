//! A cache of process tables for concurrent sweeps. Reading one is slow on a machine with thousands
//! of processes, so a blocking thread does it, and callers that wait meanwhile share the next one.

#![expect(clippy::disallowed_methods, reason = "how old a table is")]

use super::process_table::ProcessTable;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Mutex;

/// The latest process table.
#[derive(Default)]
pub(super) struct ProcessTableCache {
    latest: Mutex<Option<(Instant, Arc<ProcessTable>)>>,
}

impl ProcessTableCache {
    /// Returns a table whose reading began after this call.
    pub(super) async fn take(&self) -> Arc<ProcessTable> {
        self.not_older_than(Duration::ZERO).await
    }

    /// Returns a table whose reading began less than `age` before this call.
    pub(super) async fn not_older_than(&self, age: Duration) -> Arc<ProcessTable> {
        let asked = Instant::now();
        let mut latest = self.latest.lock().await;
        if let Some((_, table)) = latest.as_ref().filter(|(begun, _)| *begun + age > asked) {
            return Arc::clone(table);
        }
        let begun = Instant::now();
        // It fails only while the runtime shuts down; an empty table is harmless then.
        let table = tokio::task::spawn_blocking(ProcessTable::read)
            .await
            .unwrap_or_default();
        let table = Arc::new(table);
        *latest = Some((begun, Arc::clone(&table)));
        table
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn concurrent_calls_share_the_next_table_and_never_an_old_one() {
        let cache = ProcessTableCache::default();
        let old = cache.take().await;
        // Both calls wait for the lock before either can read.
        let gate = cache.latest.lock().await;
        let (first, second, ()) = tokio::join!(cache.take(), cache.take(), async { drop(gate) });
        assert!(!Arc::ptr_eq(&first, &old));
        assert!(Arc::ptr_eq(&first, &second));
    }
}
