//! Queues with two ends.

use std::collections::VecDeque;

use super::function;
use crate::EventKind;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Model, Role};
use crate::recorded::{History, Recorded, Val, Values};

/// Deques with the functions `push_front`, `push_back`, `pop_front` and `pop_back`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Deques(Deque);

/// A queue that is initially empty and has two ends.
#[derive(Debug, Clone, Copy, Default)]
pub struct Deque;

/// One end of a deque.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Side {
    /// Where the first value is.
    Front,
    /// Where the last value is.
    Back,
}

/// An operation on a deque.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DequeOp {
    /// Puts a value in.
    Push(Side, Val),
    /// Takes this value out, or finds it empty (`None`).
    Pop(Side, Option<Val>),
    /// Takes the next value out, if there is one. The value is unknown.
    PopUnseen(Side),
}

impl Model for Deque {
    type Op = DequeOp;
    type State = VecDeque<Val>;
    type Next = Option<VecDeque<Val>>;

    fn initial(&self) -> VecDeque<Val> {
        VecDeque::new()
    }

    fn step(&self, held: &VecDeque<Val>, op: &DequeOp) -> Option<VecDeque<Val>> {
        let mut held = held.clone();
        let pop = |held: &mut VecDeque<Val>, side: &Side| match side {
            Side::Front => held.pop_front(),
            Side::Back => held.pop_back(),
        };
        match op {
            DequeOp::Push(Side::Front, value) => held.push_front(*value),
            DequeOp::Push(Side::Back, value) => held.push_back(*value),
            DequeOp::Pop(side, found) if pop(&mut held, side) != *found => return None,
            DequeOp::Pop(..) => {}
            DequeOp::PopUnseen(side) => _ = pop(&mut held, side),
        }
        Some(held)
    }

    fn role(&self, op: &DequeOp) -> Role {
        match op {
            DequeOp::Pop(_, None) => Role::Observes,
            _ => Role::Changes,
        }
    }
}

impl Object for Deques {
    type Model = Deque;

    fn noun(&self) -> &'static str {
        "deque"
    }

    fn model(&self) -> &Deque {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, DequeOp>,
    ) -> Result<(), String> {
        let pop = |side| match recorded.end {
            EventKind::Ok => DequeOp::Pop(
                side,
                Some(recorded.answer).filter(|found| *found != Val::NULL),
            ),
            _ => DequeOp::PopUnseen(side),
        };
        intake.did_unless_failed(match function(history, recorded) {
            "push_front" => DequeOp::Push(Side::Front, recorded.argument),
            "push_back" => DequeOp::Push(Side::Back, recorded.argument),
            "pop_front" => pop(Side::Front),
            "pop_back" => pop(Side::Back),
            other => {
                return Err(format!(
                    "unknown deque function `{other}` (expected push_front, push_back, pop_front \
                     or pop_back)"
                ));
            }
        });
        Ok(())
    }

    fn did(&self, op: &DequeOp, values: &Values) -> String {
        let end = |side: Side| match side {
            Side::Front => "front",
            Side::Back => "back",
        };
        match *op {
            DequeOp::Push(side, value) => {
                format!("pushed {} to the {}", values.show(value), end(side))
            }
            DequeOp::Pop(side, Some(value)) => {
                format!("popped {} from the {}", values.show(value), end(side))
            }
            DequeOp::Pop(_, None) => "found the deque empty".to_owned(),
            DequeOp::PopUnseen(side) => format!("popped an unknown value from the {}", end(side)),
        }
    }

    fn state(&self, state: &VecDeque<Val>, values: &Values) -> Option<String> {
        let held: Vec<String> = state.iter().map(|value| values.show(*value)).collect();
        Some(match &held[..] {
            [] => "was empty".to_owned(),
            held => format!("held {}", held.join(", ")),
        })
    }
}
