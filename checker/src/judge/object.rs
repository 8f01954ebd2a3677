//! What defines a kind of object for a judgement.

use crate::model::Model;
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Ruling, Witness};
use crate::timed::Timed;

use super::explainer::Explainer;
use super::parts::Intake;

/// The operations of an object's model.
pub type OpOf<O> = <<O as Object>::Model as Model>::Op;
/// The states of an object's model.
pub type StateOf<O> = <<O as Object>::Model as Model>::State;

/// A kind of object in recorded histories: how its operations are parsed, which rule decides them
/// in near-linear time, and how they are described in reports.
///
/// Only [`noun`](Self::noun), [`model`](Self::model), [`parse`](Self::parse) and [`did`](Self::did)
/// are required: any model can be judged by search.
pub trait Object: Sync {
    /// The sequential specification.
    type Model: Model<Op: Send + Sync, State: Send> + Sync;

    /// The name of one object: `register`.
    fn noun(&self) -> &'static str;

    /// The sequential specification.
    fn model(&self) -> &Self::Model;

    /// Parses a recorded operation and adds the result to `intake`: one operation mostly, none if
    /// it gives no information, several for a drain.
    ///
    /// # Errors
    /// When the object has no such operation: a clause that says which it has.
    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, OpOf<Self>>,
    ) -> Result<(), String>;

    /// Decides linearizability quickly and exactly. Returns nothing if the search has to decide.
    fn rule(&self, ops: &[Timed<OpOf<Self>>], with_order: bool) -> Option<Ruling<OpOf<Self>>> {
        let _ = (ops, with_order);
        None
    }

    /// The rule's name in reports.
    fn rule_name(&self) -> &'static str {
        "rule"
    }

    /// Looks for the violation of a necessary condition before a search begins. Quick and never
    /// wrong, but incomplete. Also returns the name of the condition for reports.
    fn broken(&self, ops: &[Timed<OpOf<Self>>]) -> Option<(&'static str, Witness<OpOf<Self>>)> {
        let _ = ops;
        None
    }

    /// Sentences about what is proved when [`broken`](Self::broken) finds nothing and there is no
    /// thin-air read.
    fn conditions(&self) -> &'static [&'static str] {
        &[]
    }

    /// Describes what an operation did, as the predicate of a sentence: `read 5`.
    fn did(&self, op: &OpOf<Self>, values: &Values) -> String;

    /// Explains why operations are impossible: a summary, and a sentence for each step. The
    /// summary follows the label of the anomaly, so it starts in lower case.
    fn why(
        &self,
        explainer: &Explainer<'_, OpOf<Self>>,
        witness: &Witness<OpOf<Self>>,
    ) -> (String, Vec<String>)
    where
        Self: Sized,
    {
        (explainer.together(&witness.ops), Vec::new())
    }

    /// Describes a state: `held 3`. Returns nothing if that would not help.
    fn state(&self, state: &StateOf<Self>, values: &Values) -> Option<String> {
        let _ = (state, values);
        None
    }

    /// All possible final states after operations that have all returned, and perhaps more. Returns
    /// nothing if they are not easy to find. With them an online checker can discard operations.
    fn final_states(
        &self,
        ops: &[Timed<OpOf<Self>>],
    ) -> Option<Vec<FinalState<StateOf<Self>, OpOf<Self>>>> {
        let _ = ops;
        None
    }

    /// The values that an operation read and that another one must have written.
    fn reads<'a>(&self, op: &'a OpOf<Self>) -> &'a [Val] {
        let _ = op;
        &[]
    }

    /// The value of an operation, if all operations on one value can be removed without any effect
    /// on the others.
    fn alone(&self, op: &OpOf<Self>) -> Option<Val> {
        let _ = op;
        None
    }

    /// The value that an operation writes, if any.
    fn writes(&self, op: &OpOf<Self>) -> Option<Val> {
        let _ = op;
        None
    }
}

/// A possible final state of an object, when no operation is pending.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FinalState<S, O> {
    /// The state.
    pub state: S,
    /// Operations that lead from the initial state to this one, in this order.
    pub setup: Vec<O>,
    /// An operation that is possible in this state only, and does not change it.
    pub probe: O,
}
