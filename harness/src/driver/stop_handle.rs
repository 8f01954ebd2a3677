//! Cancellation of a run in progress.

use crate::driver::cancellation::Cancellation;
use crate::supervisor::StopReason;

/// A handle through which a driver waits for a stop request and records its reason.
pub(crate) struct StopHandle<'a> {
    pub(crate) cancellation: &'a mut Cancellation,
    pub(crate) reason: &'a mut Option<StopReason>,
}

impl StopHandle<'_> {
    /// Waits for a stop request or a limit, then records the reason and returns its description.
    pub(crate) async fn wait(&mut self) -> String {
        let cause = self.cancellation.cancelled().await;
        self.record(cause)
    }

    /// Records the reason for stopping, and returns its description.
    pub(crate) fn record(&mut self, cause: StopReason) -> String {
        tracing::debug!(reason = %cause, "stopping the run");
        let text = cause.as_str().to_owned();
        *self.reason = Some(cause);
        text
    }
}
