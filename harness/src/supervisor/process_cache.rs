//! A cache of the process table, shared by the tasks that look for the processes of nodes.
//!
//! Reading the table is slow on a machine with thousands of processes, so it is done on another
//! thread. Callers that arrive during a read share the next one.

#![expect(
    clippy::disallowed_methods,
    reason = "the age of a table is measured in real time"
)]

use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use tokio::sync::{Mutex, oneshot};

use super::process_table::ProcessTable;

/// A cache that holds the most recently read process table.
#[derive(Default)]
pub(super) struct ProcessTableCache {
    /// The table, and the time at which reading it started.
    latest: Mutex<Option<(Instant, Arc<ProcessTable>)>>,
}

impl ProcessTableCache {
    /// Returns a table that was read entirely after this call started.
    pub(super) async fn get_fresh(&self) -> Arc<ProcessTable> {
        self.get_with_max_age(Duration::ZERO).await
    }

    /// Returns a table whose read started less than `age` before this call.
    pub(super) async fn get_with_max_age(&self, age: Duration) -> Arc<ProcessTable> {
        let requested_at = Instant::now();
        let mut latest = self.latest.lock().await;
        if let Some((read_at, table)) = &*latest
            && *read_at + age > requested_at
        {
            return Arc::clone(table);
        }

        let read_at = Instant::now();
        let table = Arc::new(read_in_background().await);
        *latest = Some((read_at, Arc::clone(&table)));
        table
    }
}

/// Reads the table on a new thread, or on this one if a program has used up all threads. Tokio's
/// `spawn_blocking` would panic then.
async fn read_in_background() -> ProcessTable {
    let (sender, receiver) = oneshot::channel();
    let _detached = thread::Builder::new().spawn(move || drop(sender.send(ProcessTable::read())));
    receiver.await.unwrap_or_else(|_| ProcessTable::read())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn concurrent_calls_share_one_fresh_table() {
        let cache = ProcessTableCache::default();
        let old = cache.get_fresh().await;
        // Both calls wait for the lock before either can read.
        let gate = cache.latest.lock().await;
        let (first, second, ()) =
            tokio::join!(cache.get_fresh(), cache.get_fresh(), async { drop(gate) });
        assert!(!Arc::ptr_eq(&first, &old));
        assert!(Arc::ptr_eq(&first, &second));
    }
}
