//! Counting semaphores, whose permits are not owned by a process.

use crate::formatting::pluralize;
use crate::history::{History, Op, ValueTable};
use crate::interface::{Function, Interface};
use crate::linearizability::Model;
use crate::linearizability::object::{Object, ParseOpError};
use crate::linearizability::subhistory::OpSink;

/// Semaphores with the functions `acquire` and `release`. Any process may release a permit, even
/// one that was never acquired (Dijkstra, 1965; `java.util.concurrent.Semaphore`).
#[derive(Debug, Clone, Copy)]
pub struct CountingSemaphores(SemaphoreModel);

/// The model of a counting semaphore. The state is the number of free permits.
#[derive(Debug, Clone, Copy)]
pub struct SemaphoreModel {
    /// The initial number of permits.
    pub initial: u32,
}

/// An operation on a counting semaphore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SemaphoreOp {
    /// Takes a permit. Valid only if one is free.
    Acquire,
    /// Adds a permit.
    Release,
}

impl Model for SemaphoreModel {
    type Op = SemaphoreOp;
    type State = u32;
    type Next = Option<u32>;

    fn initial(&self) -> u32 {
        self.initial
    }

    fn step(&self, free: &u32, op: &SemaphoreOp) -> Option<u32> {
        match op {
            SemaphoreOp::Acquire => free.checked_sub(1),
            SemaphoreOp::Release => free.checked_add(1),
        }
    }
}

impl CountingSemaphores {
    /// Creates semaphores that start with `permits` permits.
    #[must_use]
    pub fn new(permits: u32) -> Self {
        Self(SemaphoreModel { initial: permits })
    }
}

impl Object for CountingSemaphores {
    type Model = SemaphoreModel;

    fn type_name(&self) -> &'static str {
        "semaphore"
    }

    fn model(&self) -> &SemaphoreModel {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, SemaphoreOp>,
    ) -> Result<(), ParseOpError> {
        let op = match sink.resolve(Interface::Lock, history) {
            Some(Function::Acquire) => SemaphoreOp::Acquire,
            Some(Function::Release) => SemaphoreOp::Release,
            _ => return Err(history.describe_unknown(Interface::Lock, recorded).into()),
        };
        sink.push_unless_refused(op);
        Ok(())
    }

    fn format_state(&self, state: &u32, _: &History) -> Option<String> {
        Some(format!("{state} free"))
    }

    fn describe_op(&self, op: &SemaphoreOp, _: &ValueTable) -> String {
        match op {
            SemaphoreOp::Acquire => "acquired a permit".to_owned(),
            SemaphoreOp::Release => "released a permit".to_owned(),
        }
    }

    fn describe_state(&self, free: &u32, _: &ValueTable) -> Option<String> {
        Some(format!("had {}", pluralize(*free as usize, "free permit")))
    }
}
