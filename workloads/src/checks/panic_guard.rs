//! Isolates panics in a check, so that the other checks still produce results.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use checker::report::CheckResult;

use crate::event::Event;
use crate::monitor::Monitor;

/// A monitor whose panics are caught. After a panic it holds the panic message instead.
pub(super) struct PanicGuard<R = CheckResult> {
    name: &'static str,
    check: Result<Box<dyn Monitor<R>>, String>,
}

impl<R> PanicGuard<R> {
    pub(super) fn new(check: Box<dyn Monitor<R>>) -> Self {
        Self {
            name: check.name(),
            check: Ok(check),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        self.with_check(|check| check.on_event(event));
    }

    pub(super) fn on_interrupt(&mut self) {
        self.with_check(|check| check.on_interrupt());
    }

    /// Returns whether the check has converged. A check that panicked counts as converged, so that
    /// the run does not wait for it.
    pub(super) fn has_converged(&self) -> bool {
        let has_converged = |check: &dyn Monitor<R>| {
            catch_unwind(AssertUnwindSafe(|| check.has_converged())).unwrap_or(true)
        };
        self.check
            .as_ref()
            .map_or(true, |check| has_converged(check.as_ref()))
    }

    pub(super) fn is_violated(&self) -> bool {
        self.check.as_ref().is_ok_and(|check| check.is_violated())
    }

    fn with_check(&mut self, action: impl FnOnce(&mut dyn Monitor<R>)) {
        let Ok(check) = &mut self.check else { return };
        // A check that has panicked is never touched again, so its broken state does not matter.
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| action(check.as_mut()))) {
            self.check = Err(panic_message(panic.as_ref()));
        }
    }

    /// Returns the result of the check, or an `unknown` result with the panic message as the error.
    pub(super) fn finish(self) -> Result<R, CheckResult> {
        let result = self.check.and_then(|mut check| {
            catch_unwind(AssertUnwindSafe(|| check.finish()))
                .map_err(|panic| panic_message(panic.as_ref()))
        });
        result.map_err(|reason| {
            CheckResult::unknown(
                self.name,
                format!(
                    "Internal error: the check panicked ({reason}). This is a bug in Splitbrain."
                ),
            )
        })
    }
}

fn panic_message(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no panic message")
        .to_owned()
}
