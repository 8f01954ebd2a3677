//! Ctrl-C (SIGINT), SIGTERM and SIGHUP stop a run early; what it has recorded until then is kept
//! and checked.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use results::Exit;
use serde::de::DeserializeOwned;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use crate::batch::Pool;
use crate::stop::{Budget, Stops};

/// Listens for signals while a command runs.
pub(crate) struct Interrupts {
    received: Arc<AtomicU8>,
    /// Gives the reason to stop, once, and when a limit is met.
    pub(super) stops: Stops,
}

impl Interrupts {
    /// Begins to listen; call it inside the runtime.
    pub(super) fn listen(budget: Budget) -> std::io::Result<Self> {
        let received = Arc::new(AtomicU8::new(Exit::Valid.code()));
        let (sender, requests) = mpsc::channel(2);
        let kinds = [
            (
                SignalKind::interrupt(),
                Exit::Interrupted,
                "interrupted (Ctrl-C)",
            ),
            (
                SignalKind::terminate(),
                Exit::Terminated,
                "terminated (SIGTERM)",
            ),
            (
                SignalKind::hangup(),
                Exit::Terminated,
                "the terminal was closed (SIGHUP)",
            ),
        ];
        for (kind, exit, reason) in kinds {
            // What was inherited as ignored, as under `nohup`, stays so.
            if crate::system::ignores(kind.as_raw_value()) {
                continue;
            }
            let mut signals = signal(kind)?;
            let (sender, received) = (sender.clone(), Arc::clone(&received));
            tokio::spawn(async move {
                while signals.recv().await.is_some() {
                    received.store(exit.code(), Ordering::Relaxed);
                    // Asking once is enough; further signals change only the exit code.
                    let _ = sender.try_send(Arc::from(reason));
                }
            });
        }
        let stops = Stops::new(requests, budget);
        Ok(Self { received, stops })
    }

    /// The next job of a pool that ends. A signal stops all of them.
    pub(super) async fn next_of<T: Send + 'static, R: DeserializeOwned + Send + 'static>(
        &mut self,
        pool: &mut Pool<T, R>,
    ) -> Option<(T, Result<R, String>)> {
        loop {
            tokio::select! {
                biased;
                _ = self.stops.next() => pool.stop(),
                ended = pool.next() => return ended,
            }
        }
    }

    /// The exit code that a signal demands, if there was one.
    pub(super) fn exit(&self) -> Option<Exit> {
        let code = self.received.load(Ordering::Relaxed);
        [Exit::Interrupted, Exit::Terminated]
            .into_iter()
            .find(|e| e.code() == code)
    }
}
