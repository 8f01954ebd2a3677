//! Mutexes and semaphores.

use super::function;
use crate::EventKind;
use crate::judge::explainer::{Explainer, capital};
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Held, Lock, LockOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, lock};
use crate::timed::Timed;
use crate::words::counted;

/// Locks with the functions `acquire` and `release`. A number in the answer to an acquire is its
/// fencing token.
#[derive(Debug, Clone, Copy)]
pub struct Locks {
    model: Lock<u32>,
    noun: &'static str,
}

type Op = LockOp<u32>;

impl Locks {
    /// Locks with this number of permits.
    #[must_use]
    pub fn new(permits: u32) -> Self {
        Self {
            model: Lock::semaphore(permits),
            noun: if permits == 1 { "mutex" } else { "semaphore" },
        }
    }

    /// Mutexes that their holder can acquire again.
    #[must_use]
    pub fn reentrant() -> Self {
        Self {
            model: Lock::reentrant(),
            noun: "reentrant mutex",
        }
    }

    /// The same, called semaphores even with one permit.
    #[must_use]
    pub fn semaphores(permits: u32) -> Self {
        Self {
            noun: "semaphore",
            ..Self::new(permits)
        }
    }
}

/// The fencing token in the answer to an acquire.
fn token(history: &History, recorded: &Recorded) -> Result<Option<u64>, String> {
    let answer = recorded.answer;
    let is_echo = answer == recorded.argument;
    if recorded.end != EventKind::Ok || is_echo || !history.values.is_number(answer) {
        return Ok(None);
    }
    let token = answer
        .as_integer()
        .and_then(|token| u64::try_from(token).ok());
    let token = token.ok_or_else(|| {
        let shown = history.values.show(answer);
        format!("a fencing token must be an integer from 0 to 2^62, got {shown}")
    });
    token.map(Some)
}

impl Object for Locks {
    type Model = Lock<u32>;

    fn noun(&self) -> &'static str {
        self.noun
    }

    fn model(&self) -> &Lock<u32> {
        &self.model
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        let by = recorded.process;
        // The answer `false` means that it had no effect.
        let mut did = |op| match recorded.end {
            EventKind::Ok if recorded.answer == Val::FALSE => intake.failed(op),
            _ => intake.did_unless_failed(op),
        };
        match function(history, recorded) {
            "acquire" | "lock" => {
                let token = token(history, recorded)?;
                did(Op::Acquire { by, token });
            }
            "release" | "unlock" => did(Op::Release { by }),
            other => {
                let noun = self.noun();
                return Err(format!(
                    "unknown {noun} function `{other}` (expected acquire or release)"
                ));
            }
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<Op>], with_order: bool) -> Option<Ruling<Op>> {
        match self.model.is_reentrant {
            true => None,
            false => lock::judge(&self.model, ops, with_order),
        }
    }

    fn rule_name(&self) -> &'static str {
        "zones"
    }

    fn did(&self, op: &Op, _: &Values) -> String {
        match op {
            Op::Acquire { token: None, .. } => "acquired the lock".to_owned(),
            Op::Acquire {
                token: Some(token), ..
            } => format!("acquired the lock with token {token}"),
            Op::Release { .. } => "released the lock".to_owned(),
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let by = |op: &u32| match explainer.op(*op).op {
            Op::Acquire { by, .. } | Op::Release { by } => by,
        };
        let is_one = witness.ops.iter().map(by).is_sorted_by(|a, b| a == b);
        let (noun, permits) = (self.noun, self.model.permits);
        let (summary, last) = match (witness.kind, &witness.ops[..]) {
            (Kind::TooManyHolders, [first, ..]) if is_one && permits == 1 => (
                format!(
                    "{} acquired the {noun} while already holding it.",
                    explainer.process(*first)
                ),
                "If the lock is reentrant, use `--model reentrant-mutex`.",
            ),
            (Kind::TooManyHolders, _) => (
                format!(
                    "the {noun} had more than {} at the same time.",
                    counted(permits as usize, "holder")
                ),
                "A process holds the lock from the completion of its acquire until the start of \
                 its release.",
            ),
            (Kind::TokenBackwards, all) => (
                token_backwards(explainer, all),
                "Each acquire must return a greater token than the previous one.",
            ),
            (_, all) => return self.unheld(explainer, all),
        };
        let step = |op: u32| {
            let did = self.did(&explainer.op(op).op, explainer.values());
            capital(&format!(
                "{} {did} ({}).",
                explainer.process(op),
                explainer.name(op)
            ))
        };
        let steps = explainer.by_call(&witness.ops).into_iter().map(step);
        (summary, steps.chain([last.to_owned()]).collect())
    }

    fn state(&self, state: &Held<u32>, _: &Values) -> Option<String> {
        state.by.is_empty().then(|| "was free".to_owned())
    }
}

impl Locks {
    /// Explains the release of a lock that the process did not hold, perhaps because it had
    /// released it before.
    fn unheld(&self, explainer: &Explainer<'_, Op>, all: &[u32]) -> (String, Vec<String>) {
        let Some((&release, earlier)) = all.split_last() else {
            return (String::new(), Vec::new());
        };
        let summary = format!(
            "{} released the {} ({}) without holding it.",
            explainer.process(release),
            self.noun,
            explainer.name(release)
        );
        let steps = match *earlier {
            [acquire, release] => vec![format!(
                "It had acquired the lock in {} and already released it in {}.",
                explainer.name(acquire),
                explainer.name(release)
            )],
            _ => explainer.sentences(earlier, &[]),
        };
        (summary, steps)
    }
}

/// Summarizes fencing tokens that do not increase.
fn token_backwards(explainer: &Explainer<'_, Op>, all: &[u32]) -> String {
    let tokens = all.iter().filter_map(|op| match explainer.op(*op).op {
        Op::Acquire { token, .. } => Some((*op, token?)),
        Op::Release { .. } => None,
    });
    for (first, old) in tokens.clone() {
        let follows = |op: u32| explainer.op(first).precedes(explainer.op(op));
        if let Some((op, new)) = tokens.clone().find(|(op, new)| *new <= old && follows(*op)) {
            let name = explainer.name(op);
            return format!("{name} returned token {new}, expected a token greater than {old}.");
        }
    }
    "the tokens do not increase in the order in which the lock was held.".to_owned()
}
