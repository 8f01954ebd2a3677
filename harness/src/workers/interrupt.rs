//! Signal handling. SIGINT (Ctrl-C), SIGTERM and SIGHUP stop a run early. The history recorded up
//! to that point is saved and checked.

use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use results::Exit;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use crate::supervisor::cancellation::{Cancellation, RunLimits};

/// A listener that turns termination signals into cancellation requests.
pub(super) struct InterruptListener {
    /// The exit code for the last signal received, or the code of `Exit::Valid` if there was none.
    signal_exit_code: Arc<AtomicU8>,
    /// Yields the reason to stop when a signal arrives or a limit is reached.
    pub(super) cancellation: Cancellation,
}

impl InterruptListener {
    /// Installs the signal handlers. Must be called from within a Tokio runtime.
    pub(super) fn install(limits: RunLimits) -> std::io::Result<Self> {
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
            // Keep ignoring signals that were ignored at startup, such as SIGHUP under `nohup`.
            if crate::os::is_signal_ignored(kind.as_raw_value()) {
                continue;
            }
            let mut signals = signal(kind)?;
            let sender = sender.clone();
            let received = Arc::clone(&received);
            tokio::spawn(async move {
                while signals.recv().await.is_some() {
                    received.store(exit.code(), Ordering::Relaxed);
                    // One request is enough, so ignore a full channel. Later signals only change
                    // the exit code.
                    let _ = sender.try_send(Arc::from(reason));
                }
            });
        }

        let cancellation = Cancellation::new(requests, limits);
        Ok(Self {
            signal_exit_code: received,
            cancellation,
        })
    }

    /// Returns the exit code for the last signal received, if any.
    pub(super) fn exit_code(&self) -> Option<Exit> {
        let code = self.signal_exit_code.load(Ordering::Relaxed);
        [Exit::Interrupted, Exit::Terminated]
            .into_iter()
            .find(|exit| exit.code() == code)
    }
}
