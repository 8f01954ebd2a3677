//! Models by name.

use super::engine::judge;
use super::object::Object;
use super::objects::{
    Containers, Counters, CountingSemaphores, Deques, FailedCas, GrowingSets, LastWriters, Locks,
    Logs, MultiValues, Registers, Sets, Texts, WholeSets, reported_change,
};
use super::online::Online;
use super::outcome::{Judgement, UnsupportedOp};
use super::transactions;
use crate::model::Discipline;
use crate::recorded::{History, Val};
use crate::search::Budget;
use crate::{Isolation, Verdict};

/// The models that histories can be judged by.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ModelKind {
    /// A register with read and write; one for each key.
    Register,
    /// A register that also has compare-and-set.
    CasRegister,
    /// A key-value store: a register for each key.
    Kv,
    /// A counter with add and read.
    Counter,
    /// A grow-only set that is read whole.
    GSet,
    /// An unordered queue: each value comes out once.
    Queue,
    /// A FIFO queue.
    FifoQueue,
    /// A LIFO stack.
    Stack,
    /// A priority queue: the greatest value comes out first.
    PriorityQueue,
    /// A set with add and remove.
    Set,
    /// An observed-remove set: of a concurrent add and removal the add wins.
    OrSet,
    /// A lock with one holder.
    Mutex,
    /// A lock with several holders (--permits).
    Semaphore,
    /// An append-only log.
    Log,
    /// A multi-value register: keeps all values that none supersedes.
    MvRegister,
    /// A last-writer-wins register, by timestamp.
    LwwRegister,
    /// A text with put, append and get.
    Text,
    /// A double-ended queue.
    Deque,
    /// A mutex that its holder can acquire again.
    ReentrantMutex,
    /// A semaphore whose permits belong to no process (--permits).
    CountingSemaphore,
    /// Transactions that append to lists and read them.
    ListAppend,
    /// Transactions that write and read registers.
    RwRegister,
}

/// What a history does not record.
#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// The initial value of a register.
    pub initial: Val,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// Maximum number of holders of a semaphore.
    pub permits: u32,
    /// Whether the judgement includes linearizations.
    pub with_orders: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            initial: Val::NULL,
            failed_cas: FailedCas::DidNothing,
            permits: 1,
            with_orders: false,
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

    /// Whether its histories can be judged by weaker consistency levels, with
    /// [`super::level_report()`].
    #[must_use]
    pub fn has_levels(self) -> bool {
        matches!(self, Self::Register | Self::CasRegister | Self::Kv)
    }

    /// Whether its operations are transactions, which are judged by levels of [`Isolation`].
    #[must_use]
    pub fn is_transactional(self) -> bool {
        matches!(self, Self::ListAppend | Self::RwRegister)
    }

    /// The name.
    #[must_use]
    pub fn word(self) -> &'static str {
        self.about().0
    }

    /// What it is, in a few words.
    #[must_use]
    pub fn meaning(self) -> &'static str {
        self.about().1
    }

    fn about(self) -> (&'static str, &'static str) {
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

    /// Passes the object of this name to a function: the only place that distinguishes all models.
    fn with<F: WithObject>(self, settings: &Settings, function: F) -> F::Output {
        let registers = Registers::new(settings.initial, settings.failed_cas);
        match self {
            Self::Register => function.call(registers.without_cas()),
            Self::CasRegister | Self::Kv => function.call(registers),
            Self::Counter => function.call(Counters::default()),
            Self::GSet => function.call(GrowingSets::default()),
            Self::Queue => function.call(Containers::new(Discipline::Any)),
            Self::FifoQueue => function.call(Containers::new(Discipline::First)),
            Self::Stack => function.call(Containers::new(Discipline::Last)),
            Self::PriorityQueue => function.call(Containers::new(Discipline::Greatest)),
            // Whether a set will be read whole is not known while its history grows.
            Self::Set | Self::OrSet => function.call(WholeSets::default()),
            Self::Mutex => function.call(Locks::new(1)),
            Self::Semaphore => function.call(Locks::semaphores(settings.permits)),
            Self::Log => function.call(Logs::default()),
            Self::MvRegister => function.call(MultiValues::default()),
            Self::LwwRegister => function.call(LastWriters::default()),
            Self::Text => function.call(Texts::default()),
            Self::Deque => function.call(Deques::default()),
            Self::ReentrantMutex => function.call(Locks::reentrant()),
            Self::CountingSemaphore => function.call(CountingSemaphores::new(settings.permits)),
            Self::ListAppend | Self::RwRegister => function.call_transactions(self),
        }
    }

    /// An online checker for this model.
    #[must_use]
    pub fn online(self, settings: &Settings) -> Online {
        self.with(settings, NewOnline)
    }

    /// Judges whether a history is linearizable by this model: transactions, whether they are
    /// strict serializable.
    ///
    /// # Errors
    /// When the model does not support an operation.
    pub fn judge(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Judgement, UnsupportedOp> {
        let orders = settings.with_orders;
        match self {
            Self::Set | Self::OrSet => judge_set(history, budget, orders),
            Self::Log => judge(&Logs::of(history), history, budget, orders),
            _ => self.with(settings, Linearizable(history, budget, orders)),
        }
    }
}

/// A function of any object, and of transactions, which have none.
trait WithObject {
    type Output;

    fn call<O: Object + Send + 'static>(self, object: O) -> Self::Output;

    fn call_transactions(self, model: ModelKind) -> Self::Output;
}

struct NewOnline;

impl WithObject for NewOnline {
    type Output = Online;

    fn call<O: Object + Send + 'static>(self, object: O) -> Online {
        Online::of(object)
    }

    fn call_transactions(self, model: ModelKind) -> Online {
        Online(Box::new(transactions::Growing::new(model)))
    }
}

/// With the history, the budget, and whether linearizations are returned.
struct Linearizable<'a>(&'a History, &'a Budget<'a>, bool);

impl WithObject for Linearizable<'_> {
    type Output = Result<Judgement, UnsupportedOp>;

    fn call<O: Object + Send + 'static>(self, object: O) -> Self::Output {
        judge(&object, self.0, self.1, self.2)
    }

    fn call_transactions(self, model: ModelKind) -> Self::Output {
        transactions::judge(model, Isolation::StrictSerializable, self.0)
    }
}

/// Judges a set element by element, unless it is also read whole.
fn judge_set(
    history: &History,
    budget: &Budget<'_>,
    orders: bool,
) -> Result<Judgement, UnsupportedOp> {
    let has = |name: &str| history.functions.iter().any(|function| **function == *name);
    if !has("read") {
        return judge(&Sets::default(), history, budget, orders);
    }
    if !["insert", "remove", "delete", "contains"]
        .into_iter()
        .any(has)
    {
        let judgement = judge(&GrowingSets::default(), history, budget, orders)?;
        // The model of a grow-only set ignores the answers to adds.
        let is_complete = history.ops.iter().all(|op| reported_change(op).is_none());
        if is_complete || judgement.verdict() == Verdict::Invalid {
            return Ok(judgement);
        }
    }
    judge(&WholeSets::default(), history, budget, orders)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_meanings_are_unique() {
        let meanings: std::collections::BTreeSet<(&str, &str)> = ModelKind::ALL
            .map(|named| (named.word(), named.meaning()))
            .into();
        assert_eq!(meanings.len(), ModelKind::ALL.len());
        assert!(meanings.contains(&("fifo-queue", "A first-in, first-out queue")));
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
