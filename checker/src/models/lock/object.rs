//! Parses mutex and semaphore operations from a history and explains their violations.

use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable};
use crate::linearizability::explainer::{Explainer, Explanation, capitalize};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::lock::fast_path;
use crate::models::lock::spec::{Lock, LockOp, LockState};
use crate::report::{AnomalyKind, Step};

/// Locks with the functions `acquire` and `release`. A numeric response to an acquire is treated as
/// a fencing token.
#[derive(Debug, Clone, Copy)]
pub struct Locks {
    model: Lock<u32>,
    type_name: &'static str,
}

type ModelOp = LockOp<u32>;

impl Locks {
    /// Creates locks with `permits` permits. The type name in reports is "mutex" if there is one
    /// permit, and "semaphore" otherwise.
    #[must_use]
    pub fn new(permits: u32) -> Self {
        Self {
            model: Lock::semaphore(permits),
            type_name: if permits == 1 { "mutex" } else { "semaphore" },
        }
    }

    /// Creates reentrant mutexes, which the current holder can acquire again.
    #[must_use]
    pub fn reentrant() -> Self {
        Self {
            model: Lock::reentrant(),
            type_name: "reentrant mutex",
        }
    }

    /// Creates locks whose type name in reports is "semaphore", even if there is only one permit.
    #[must_use]
    pub fn semaphores(permits: u32) -> Self {
        Self {
            type_name: "semaphore",
            ..Self::new(permits)
        }
    }
}

/// Parses the fencing token in the response to an acquire, if there is one.
fn parse_fencing_token(history: &History, recorded: &Op) -> Result<Option<u64>, String> {
    let response = recorded.response;
    let is_echo = response == recorded.argument;
    // A token in quotes must not pass for the absence of one.
    let is_numeric = || {
        history.values.is_number(response)
            || ![Val::NULL, Val::TRUE, Val::FALSE].contains(&response)
                && history
                    .values
                    .display(response)
                    .trim_matches('"')
                    .parse::<u64>()
                    .is_ok()
    };
    if recorded.outcome != EventKind::Ok || is_echo || !is_numeric() {
        return Ok(None);
    }
    let token = response
        .as_integer()
        .and_then(|token| u64::try_from(token).ok());
    let token = token.ok_or_else(|| {
        let shown = history.values.display(response);
        format!("a fencing token must be an integer from 0 to 2^62, got {shown}")
    });
    token.map(Some)
}

impl Object for Locks {
    type Model = Lock<u32>;

    fn type_name(&self) -> &'static str {
        self.type_name
    }

    fn model(&self) -> &Lock<u32> {
        &self.model
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        let by = recorded.process;
        // A `false` response means that the operation had no effect.
        let mut record = |op| match recorded.outcome {
            EventKind::Ok if recorded.response == Val::FALSE => sink.push_failed(op),
            _ => sink.push_by_outcome(op),
        };
        match history.function_name(recorded) {
            "acquire" | "lock" => {
                let token = parse_fencing_token(history, recorded)?;
                record(ModelOp::Acquire { process: by, token });
            }
            "release" | "unlock" => record(ModelOp::Release { process: by }),
            other => {
                let noun = self.type_name();
                return Err(format!(
                    "unknown {noun} function `{other}` (expected acquire or release)"
                ));
            }
        }
        Ok(())
    }

    fn fast_path(
        &self,
        ops: &[TimedOp<ModelOp>],
        with_order: bool,
    ) -> Option<FastPathResult<ModelOp>> {
        match self.model.is_reentrant {
            true => None,
            false => fast_path::check(&self.model, ops, with_order),
        }
    }

    fn fast_path_name(&self) -> &'static str {
        "zones"
    }

    fn format_state(&self, state: &LockState<u32>, history: &History) -> Option<String> {
        let holders = state
            .holders
            .iter()
            .map(|process| &history.processes[*process as usize]);
        Some(match state.holders.is_empty() {
            true => "free".to_owned(),
            false => format!("held by {}", crate::models::format_values(holders, history)),
        })
    }

    fn describe_op(&self, op: &ModelOp, _: &ValueTable) -> String {
        match op {
            ModelOp::Acquire { token: None, .. } => "acquired the lock".to_owned(),
            ModelOp::Acquire {
                token: Some(token), ..
            } => format!("acquired the lock with token {token}"),
            ModelOp::Release { .. } => "released the lock".to_owned(),
        }
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        witness: &Witness<ModelOp>,
    ) -> Explanation {
        let holder = |op: &u32| match explainer.op(*op).op {
            ModelOp::Acquire { process: by, .. } | ModelOp::Release { process: by } => by,
        };
        let is_single_process = witness.ops.iter().map(holder).is_sorted_by(|a, b| a == b);
        let (noun, permits) = (self.type_name, self.model.permits);
        let (summary, last) = match (witness.kind, &witness.ops[..]) {
            (AnomalyKind::TooManyHolders, [first, ..]) if is_single_process && permits == 1 => (
                format!(
                    "{} acquired the {noun} while already holding it.",
                    explainer.process_name(*first)
                ),
                "If the lock is reentrant, use the reentrant-mutex model.",
            ),
            (AnomalyKind::TooManyHolders, _) => (
                format!(
                    "the {noun} had more than {} at the same time.",
                    pluralize(permits as usize, "holder")
                ),
                "A process holds the lock from the completion of its acquire until the start of \
                 its release.",
            ),
            (AnomalyKind::NonMonotonicToken, all) => (
                describe_token_regression(explainer, all),
                "Each acquire must return a greater token than the previous one.",
            ),
            (_, all) => return self.explain_invalid_release(explainer, all),
        };
        let step = |op: u32| {
            let description = self.describe_op(&explainer.op(op).op, explainer.values());
            capitalize(&format!(
                "{} {description} ({}).",
                explainer.process_name(op),
                explainer.op_label(op)
            ))
        };
        let steps = explainer.sorted_by_call(&witness.ops).into_iter().map(step);
        let steps = steps.chain([last.to_owned()]);
        (summary, steps.map(Step::from).collect())
    }

    fn describe_state(&self, state: &LockState<u32>, _: &ValueTable) -> Option<String> {
        state.holders.is_empty().then(|| "was free".to_owned())
    }
}

impl Locks {
    /// Explains a release by a process that did not hold the lock, such as a double release.
    fn explain_invalid_release(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        all: &[u32],
    ) -> Explanation {
        let Some((&release, earlier)) = all.split_last() else {
            return (String::new(), Vec::new());
        };
        let summary = format!(
            "{} released the {} ({}) without holding it.",
            explainer.process_name(release),
            self.type_name,
            explainer.op_label(release)
        );
        let steps = match *earlier {
            [acquire, release] => vec![
                format!(
                    "It had acquired the lock in {} and already released it in {}.",
                    explainer.op_label(acquire),
                    explainer.op_label(release)
                )
                .into(),
            ],
            _ => explainer.describe_each(earlier, &[]),
        };
        (summary, steps)
    }
}

/// Summarizes fencing tokens that do not increase.
fn describe_token_regression(explainer: &Explainer<'_, ModelOp>, all: &[u32]) -> String {
    let tokens = all.iter().filter_map(|op| match explainer.op(*op).op {
        ModelOp::Acquire { token, .. } => Some((*op, token?)),
        ModelOp::Release { .. } => None,
    });
    for (first, old) in tokens.clone() {
        let follows = |op: u32| explainer.op(first).precedes(explainer.op(op));
        if let Some((op, new)) = tokens.clone().find(|(op, new)| *new <= old && follows(*op)) {
            let name = explainer.op_label(op);
            return format!("{name} returned token {new}, expected a token greater than {old}.");
        }
    }
    "the tokens do not increase in the order in which the lock was held.".to_owned()
}
