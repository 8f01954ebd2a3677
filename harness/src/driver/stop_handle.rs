//! Cancellation of a run in progress.

use results::document::StopReason;

use crate::supervisor::cancellation::Cancellation;

/// A handle through which a driver waits for a stop request and records its reason.
pub(crate) struct StopHandle<'a> {
    pub(crate) cancellation: &'a mut Cancellation,
    pub(crate) reason: &'a mut Option<StopReason>,
}

impl StopHandle<'_> {
    /// Waits for a stop request or a limit, then records the reason.
    pub(crate) async fn wait(&mut self) {
        let cause = self.cancellation.cancelled().await;
        self.record(cause);
    }

    /// Records a stop request that has arrived as the run ended. A signal to all processes of a
    /// job may be why it ended. A failure of the machine stays, because it voids more of the run.
    pub(crate) async fn record_late_request(&mut self) {
        let is_void = matches!(self.reason, Some(StopReason::HostFailure(_)));
        if !is_void && let Some(reason) = self.cancellation.take_request().await {
            self.record(reason);
        }
    }

    /// Returns whether the recorded reason is an interrupt.
    pub(crate) fn is_interrupted(&self) -> bool {
        self.reason.as_ref().is_some_and(StopReason::is_interrupt)
    }

    /// Records the reason for stopping.
    pub(crate) fn record(&mut self, cause: StopReason) {
        tracing::debug!(reason = %cause, "stopping the run");
        *self.reason = Some(cause);
    }
}
