//! Semaphores whose permits belong to no process.

use super::function;
use crate::EventKind;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::Model;
use crate::recorded::{History, Recorded, Val, Values};
use crate::words::counted;

/// Semaphores with the functions `acquire` and `release`. Any process may release a permit, also
/// one that was never acquired (Dijkstra, 1965; `java.util.concurrent.Semaphore`).
#[derive(Debug, Clone, Copy)]
pub struct CountingSemaphores(Permits);

/// A number of permits that is never negative.
#[derive(Debug, Clone, Copy)]
pub struct Permits {
    /// The initial number.
    pub initial: u32,
}

/// An operation on a number of permits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PermitsOp {
    /// Takes one.
    Acquire,
    /// Adds one.
    Release,
}

impl Model for Permits {
    type Op = PermitsOp;
    type State = u32;
    type Next = Option<u32>;

    fn initial(&self) -> u32 {
        self.initial
    }

    fn step(&self, free: &u32, op: &PermitsOp) -> Option<u32> {
        match op {
            PermitsOp::Acquire => free.checked_sub(1),
            PermitsOp::Release => free.checked_add(1),
        }
    }
}

impl CountingSemaphores {
    /// Semaphores with this number of permits.
    #[must_use]
    pub fn new(permits: u32) -> Self {
        Self(Permits { initial: permits })
    }
}

impl Object for CountingSemaphores {
    type Model = Permits;

    fn noun(&self) -> &'static str {
        "semaphore"
    }

    fn model(&self) -> &Permits {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, PermitsOp>,
    ) -> Result<(), String> {
        let op = match function(history, recorded) {
            "acquire" => PermitsOp::Acquire,
            "release" => PermitsOp::Release,
            other => {
                return Err(format!(
                    "unknown semaphore function `{other}` (expected acquire or release)"
                ));
            }
        };
        // The answer `false` means that it had no effect.
        match recorded.end {
            EventKind::Ok if recorded.answer == Val::FALSE => intake.failed(op),
            _ => intake.did_unless_failed(op),
        }
        Ok(())
    }

    fn did(&self, op: &PermitsOp, _: &Values) -> String {
        match op {
            PermitsOp::Acquire => "acquired a permit".to_owned(),
            PermitsOp::Release => "released a permit".to_owned(),
        }
    }

    fn state(&self, free: &u32, _: &Values) -> Option<String> {
        Some(format!("had {}", counted(*free as usize, "free permit")))
    }
}
