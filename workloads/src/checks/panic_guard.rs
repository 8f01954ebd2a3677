//! Isolates panics in a check, so that the other checks still produce results.

use std::any::Any;
use std::cell::OnceCell;
use std::panic::{AssertUnwindSafe, catch_unwind};

use checker::report::{CheckCategory, CheckResult};

use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// A monitor whose panics are caught. A monitor that has panicked is never called again, so its
/// broken state does not matter.
pub(super) struct PanicGuard<'a, R = CheckResult> {
    pub(super) name: String,
    pub(super) category: CheckCategory,
    check: Box<dyn Monitor<R> + 'a>,
    /// The message of the panic, if there was one.
    panic: OnceCell<String>,
}

impl<'a, R> PanicGuard<'a, R> {
    pub(super) fn new(check: Box<dyn Monitor<R> + 'a>) -> Self {
        Self {
            name: check.name().to_owned(),
            category: check.category(),
            check,
            panic: OnceCell::new(),
        }
    }

    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        guard(&self.panic, || self.check.on_event(event, faults)).ok();
    }

    pub(super) fn on_next_round(&mut self) {
        guard(&self.panic, || self.check.on_next_round()).ok();
    }

    pub(super) fn on_interrupt(&mut self) {
        guard(&self.panic, || self.check.on_interrupt()).ok();
    }

    pub(super) fn on_reduced_load(&mut self) {
        let _ = guard(&self.panic, || self.check.on_reduced_load());
    }

    /// Returns whether the check has converged. A check that panicked counts as converged, so that
    /// the run does not wait for it.
    pub(super) fn has_converged(&self) -> bool {
        guard(&self.panic, || self.check.has_converged()).unwrap_or(true)
    }

    pub(super) fn is_eventual(&self) -> bool {
        guard(&self.panic, || self.check.is_eventual()).unwrap_or(false)
    }

    pub(super) fn is_violated(&self) -> bool {
        guard(&self.panic, || self.check.is_violated()).unwrap_or(false)
    }

    pub(super) fn has_round_failed(&self) -> bool {
        guard(&self.panic, || self.check.has_round_failed()).unwrap_or(false)
    }

    pub(super) fn is_optional(&self) -> bool {
        guard(&self.panic, || self.check.is_optional()).unwrap_or(false)
    }

    /// Returns the result of the check, or an `unknown` result with the panic message as the error.
    pub(super) fn finish(mut self) -> Result<R, Box<CheckResult>> {
        guard(&self.panic, || self.check.finish()).map_err(|message| {
            Box::new(panic_result(&self.name, message).with_category(self.category))
        })
    }
}

/// Runs `action` unless `panic` holds the message of an earlier panic. Stores that of a new one.
fn guard<T>(panic: &OnceCell<String>, action: impl FnOnce() -> T) -> Result<T, &String> {
    match panic.get() {
        Some(message) => Err(message),
        None => catch_panic(action).map_err(|caught| panic.get_or_init(|| caught.to_string())),
    }
}

/// Returns the `unknown` result of the check `name`, which panicked with `message`.
fn panic_result(name: &str, message: &str) -> CheckResult {
    CheckResult::unknown(
        name,
        format!("Internal error: the check panicked ({message}). This is a bug in Splitbrain."),
    )
}

/// Runs `action`. The caller must not rely on any state that a panic may have left incomplete.
///
/// # Errors
///
/// Fails if `action` panics.
pub fn catch_panic<T>(action: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    catch_unwind(AssertUnwindSafe(action)).map_err(|payload| CaughtPanic { payload })
}

/// A panic that [`catch_panic`] has stopped.
#[derive(Debug, thiserror::Error)]
#[error("{}", self.message())]
pub struct CaughtPanic {
    payload: Box<dyn Any + Send>,
}

impl CaughtPanic {
    pub(super) fn message(&self) -> &str {
        if let Some(message) = self.payload.downcast_ref::<&str>() {
            message
        } else if let Some(message) = self.payload.downcast_ref::<String>() {
            message
        } else {
            "no panic message"
        }
    }
}
