//! The built-in models, selected by name.

use super::engine::check_linearizability;
use super::object::Object;
use super::objects::{
    Containers, Counters, CountingSemaphores, Deques, FailedCas, GrowOnlySets, Locks, Logs,
    LwwRegisters, MvRegisters, Registers, Sets, Strings, WholeSets, parse_changed_flag,
};
use super::online::OnlineChecker;
use super::outcome::{Report, UnsupportedOp};
use super::transactions;
use crate::model::Discipline;
use crate::recorded::{History, Val};
use crate::search::Budget;
use crate::{Isolation, Verdict};

/// A built-in model that histories can be checked against.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ModelKind {
    /// A read/write register for each key.
    Register,
    /// A register with read, write and compare-and-set.
    CasRegister,
    /// A key-value store: a register for each key.
    Kv,
    /// A counter with add and read.
    Counter,
    /// A grow-only set whose reads return all elements.
    GSet,
    /// An unordered queue that delivers each value once.
    Queue,
    /// A FIFO queue.
    FifoQueue,
    /// A LIFO stack.
    Stack,
    /// A priority queue that returns the greatest value first.
    PriorityQueue,
    /// A set with add and remove.
    Set,
    /// An observed-remove set, in which an add wins over a concurrent remove.
    OrSet,
    /// A lock with one holder.
    Mutex,
    /// A lock with up to `Settings::permits` holders.
    Semaphore,
    /// An append-only log.
    Log,
    /// A multi-value register, which keeps concurrent writes as siblings.
    MvRegister,
    /// A last-writer-wins register, by timestamp.
    LwwRegister,
    /// A string with put, append and get.
    Text,
    /// A double-ended queue.
    Deque,
    /// A mutex that its holder can acquire again.
    ReentrantMutex,
    /// A semaphore with `Settings::permits` permits, which any process can release.
    CountingSemaphore,
    /// Transactions that append to lists and read them.
    ListAppend,
    /// Transactions that write and read registers.
    RwRegister,
}

/// Model parameters and checker options that are not part of the history.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// The initial value of a register.
    pub initial: Val,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// Maximum number of holders of a semaphore.
    pub permits: u32,
    /// Whether the report includes a linearization of each linearizable object.
    pub with_linearizations: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            initial: Val::NULL,
            failed_cas: FailedCas::NoEffect,
            permits: 1,
            with_linearizations: false,
        }
    }
}

impl ModelKind {
    /// All models.
    pub const ALL: [Self; 22] = [
        Self::Register,
        Self::CasRegister,
        Self::Kv,
        Self::Counter,
        Self::GSet,
        Self::Queue,
        Self::FifoQueue,
        Self::Stack,
        Self::PriorityQueue,
        Self::Set,
        Self::OrSet,
        Self::Mutex,
        Self::Semaphore,
        Self::Log,
        Self::MvRegister,
        Self::LwwRegister,
        Self::Text,
        Self::Deque,
        Self::ReentrantMutex,
        Self::CountingSemaphore,
        Self::ListAppend,
        Self::RwRegister,
    ];

    /// Returns whether [`super::level_report()`] can check this model at weaker consistency levels.
    #[must_use]
    pub fn has_levels(self) -> bool {
        matches!(self, Self::Register | Self::CasRegister | Self::Kv)
    }

    /// Returns whether operations are transactions, which are checked against an [`Isolation`]
    /// level.
    #[must_use]
    pub fn is_transactional(self) -> bool {
        matches!(self, Self::ListAppend | Self::RwRegister)
    }

    /// Returns the name used on the command line, such as `cas-register`.
    #[must_use]
    pub fn as_str(self) -> &'static str {
        self.name_and_description().0
    }

    /// Returns a one-line description for help output.
    #[must_use]
    pub fn description(self) -> &'static str {
        self.name_and_description().1
    }

    fn name_and_description(self) -> (&'static str, &'static str) {
        match self {
            Self::Register => ("register", "A read/write register for each key"),
            Self::CasRegister => (
                "cas-register",
                "A register with read, write and compare-and-set",
            ),
            Self::Kv => ("kv", "A key-value store with one register per key"),
            Self::Counter => ("counter", "A counter with add and read"),
            Self::GSet => ("g-set", "A grow-only set whose reads return all elements"),
            Self::Queue => ("queue", "An unordered queue that delivers each value once"),
            Self::FifoQueue => ("fifo-queue", "A first-in, first-out queue"),
            Self::Stack => ("stack", "A last-in, first-out stack"),
            Self::PriorityQueue => (
                "priority-queue",
                "A queue that returns the greatest value first",
            ),
            Self::Set => ("set", "A set with add and remove"),
            Self::OrSet => (
                "or-set",
                "An observed-remove set, where an add wins over a concurrent remove",
            ),
            Self::Mutex => ("mutex", "A lock with one holder at a time"),
            Self::Semaphore => (
                "semaphore",
                "A lock with a limited number of holders (--permits)",
            ),
            Self::Log => ("log", "An append-only log"),
            Self::MvRegister => (
                "mv-register",
                "A multi-value register that keeps concurrent writes as siblings",
            ),
            Self::LwwRegister => (
                "lww-register",
                "A last-writer-wins register, ordered by timestamp",
            ),
            Self::Text => ("text", "A string with put, append and get"),
            Self::Deque => ("deque", "A double-ended queue"),
            Self::ReentrantMutex => (
                "reentrant-mutex",
                "A lock that its holder can acquire again",
            ),
            Self::CountingSemaphore => (
                "counting-semaphore",
                "A semaphore that any process can release (--permits)",
            ),
            Self::ListAppend => (
                "list-append",
                "Transactions that append to lists and read them",
            ),
            Self::RwRegister => ("rw-register", "Transactions that write and read registers"),
        }
    }

    /// Constructs the object for this model and passes it to `visitor`.
    fn visit<F: ModelVisitor>(self, settings: &Settings, visitor: F) -> F::Output {
        let registers = Registers::new(settings.initial, settings.failed_cas);
        match self {
            Self::Register => visitor.visit_object(registers.without_cas()),
            Self::CasRegister | Self::Kv => visitor.visit_object(registers),
            Self::Counter => visitor.visit_object(Counters::default()),
            Self::GSet => visitor.visit_object(GrowOnlySets::default()),
            Self::Queue => visitor.visit_object(Containers::new(Discipline::Unordered)),
            Self::FifoQueue => visitor.visit_object(Containers::new(Discipline::Fifo)),
            Self::Stack => visitor.visit_object(Containers::new(Discipline::Lifo)),
            Self::PriorityQueue => visitor.visit_object(Containers::new(Discipline::Priority)),
            // An online checker cannot know whether a later operation will read the whole set.
            Self::Set | Self::OrSet => visitor.visit_object(WholeSets::default()),
            Self::Mutex => visitor.visit_object(Locks::new(1)),
            Self::Semaphore => visitor.visit_object(Locks::semaphores(settings.permits)),
            Self::Log => visitor.visit_object(Logs::default()),
            Self::MvRegister => visitor.visit_object(MvRegisters::default()),
            Self::LwwRegister => visitor.visit_object(LwwRegisters::default()),
            Self::Text => visitor.visit_object(Strings::default()),
            Self::Deque => visitor.visit_object(Deques::default()),
            Self::ReentrantMutex => visitor.visit_object(Locks::reentrant()),
            Self::CountingSemaphore => {
                visitor.visit_object(CountingSemaphores::new(settings.permits))
            }
            Self::ListAppend | Self::RwRegister => visitor.visit_transactions(self),
        }
    }

    /// Creates an online checker for this model.
    #[must_use]
    pub fn online_checker(self, settings: &Settings) -> OnlineChecker {
        self.visit(settings, OnlineCheckerFactory)
    }

    /// Checks whether a history is linearizable with respect to this model. Transactional models
    /// are checked for violations of strict serializability instead.
    ///
    /// # Errors
    ///
    /// Fails if the model does not support an operation in the history.
    pub fn check(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let orders = settings.with_linearizations;
        match self {
            Self::Set | Self::OrSet => check_set(history, budget, orders),
            Self::Log => {
                check_linearizability(&Logs::from_history(history), history, budget, orders)
            }
            _ => self.visit(settings, LinearizabilityCheck(history, budget, orders)),
        }
    }
}

/// A callback that is generic over the object type. Transactional models have no object, so they
/// use a separate method.
trait ModelVisitor {
    type Output;

    fn visit_object<O: Object + Send + 'static>(self, object: O) -> Self::Output;

    fn visit_transactions(self, model: ModelKind) -> Self::Output;
}

struct OnlineCheckerFactory;

impl ModelVisitor for OnlineCheckerFactory {
    type Output = OnlineChecker;

    fn visit_object<O: Object + Send + 'static>(self, object: O) -> OnlineChecker {
        OnlineChecker::new(object)
    }

    fn visit_transactions(self, model: ModelKind) -> OnlineChecker {
        OnlineChecker(Box::new(transactions::OnlineTransactionChecker::new(model)))
    }
}

/// Checks a complete history. The fields are the history, the budget, and whether to return
/// linearizations.
struct LinearizabilityCheck<'a>(&'a History, &'a Budget<'a>, bool);

impl ModelVisitor for LinearizabilityCheck<'_> {
    type Output = Result<Report, UnsupportedOp>;

    fn visit_object<O: Object + Send + 'static>(self, object: O) -> Self::Output {
        check_linearizability(&object, self.0, self.1, self.2)
    }

    fn visit_transactions(self, model: ModelKind) -> Self::Output {
        transactions::check(model, Isolation::StrictSerializable, self.0)
    }
}

/// Checks a set one element at a time, unless the history also reads the whole set.
fn check_set(
    history: &History,
    budget: &Budget<'_>,
    orders: bool,
) -> Result<Report, UnsupportedOp> {
    let has = |name: &str| history.functions.iter().any(|function| **function == *name);
    if !has("read") {
        return check_linearizability(&Sets::default(), history, budget, orders);
    }
    if !["insert", "remove", "delete", "contains"]
        .into_iter()
        .any(has)
    {
        let report = check_linearizability(&GrowOnlySets::default(), history, budget, orders)?;
        // The grow-only set model ignores whether an add reported a change.
        let is_complete = history
            .ops
            .iter()
            .all(|op| parse_changed_flag(op).is_none());
        if is_complete || report.verdict() == Verdict::Invalid {
            return Ok(report);
        }
    }
    check_linearizability(&WholeSets::default(), history, budget, orders)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_descriptions_are_unique() {
        let entries: std::collections::BTreeSet<(&str, &str)> = ModelKind::ALL
            .map(|model| (model.as_str(), model.description()))
            .into();
        assert_eq!(entries.len(), ModelKind::ALL.len());
        assert!(entries.contains(&("fifo-queue", "A first-in, first-out queue")));
    }

    #[test]
    fn only_registers_have_levels() {
        let with_levels: Vec<ModelKind> = ModelKind::ALL
            .into_iter()
            .filter(|n| n.has_levels())
            .collect();
        assert_eq!(
            with_levels,
            [ModelKind::Register, ModelKind::CasRegister, ModelKind::Kv]
        );
    }
}
