//! Keeps a check that panics from taking the others with it.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind};

use checker::run::CheckResult;

use crate::Event;
use crate::monitor::Monitor;

/// A check, or why it is none any more.
pub(super) struct Guarded<R = CheckResult> {
    name: &'static str,
    check: Result<Box<dyn Monitor<R>>, String>,
}

impl<R> Guarded<R> {
    pub(super) fn new(check: Box<dyn Monitor<R>>) -> Self {
        Self {
            name: check.name(),
            check: Ok(check),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event) {
        self.guarded(|check| check.on_event(event));
    }

    pub(super) fn interrupted(&mut self) {
        self.guarded(|check| check.interrupted());
    }

    /// A check that failed has nothing to wait for.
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

    fn guarded(&mut self, act: impl FnOnce(&mut dyn Monitor<R>)) {
        let Ok(check) = &mut self.check else { return };
        // A check that has panicked is never touched again, so its broken state does not matter.
        if let Err(panic) = catch_unwind(AssertUnwindSafe(|| act(check.as_mut()))) {
            self.check = Err(text_of(panic.as_ref()));
        }
    }

    /// Its result, or an unknown one that says why there is none.
    pub(super) fn finish(self) -> Result<R, CheckResult> {
        let result = self.check.and_then(|mut check| {
            catch_unwind(AssertUnwindSafe(|| check.finish()))
                .map_err(|panic| text_of(panic.as_ref()))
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

fn text_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no panic message")
        .to_owned()
}
