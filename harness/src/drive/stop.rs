//! How a run hears that it shall end early.

use crate::stop::{Cause, Stops};

/// The way in which a run hears that it shall stop, and remembers that it did.
pub(crate) struct Stop<'a> {
    pub(crate) stops: &'a mut Stops,
    pub(crate) cause: &'a mut Option<Cause>,
}

impl Stop<'_> {
    /// Waits until the run shall stop, and says why; for ever if nothing can end it.
    pub(crate) async fn requested(&mut self) -> String {
        let cause = self.stops.next().await;
        self.remember(cause)
    }

    /// Remembers why the run stops, and says it.
    pub(crate) fn remember(&mut self, cause: Cause) -> String {
        let text = cause.as_str().to_owned();
        *self.cause = Some(cause);
        text
    }
}
