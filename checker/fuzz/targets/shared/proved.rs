//! Compares rules with the search, and verifies the proofs of both.

use checker::Timed;
use checker::judge::Ruling;
use checker::judge::{
    Containers, Counters, CountingSemaphores, Deques, GrowingSets, Intake, Judgement, LastWriters,
    Locks, Logs, ModelKind, MultiValues, Object, OpOf, Registers, Sets, Texts, UnsupportedOp,
    WholeSets, judge,
};
use checker::model::Discipline;
use checker::recorded::{History, Recorded, Values};
use checker::search::{Budget, Found, search, verify};

use super::written::Written;

impl Written {
    /// Judges by search, and compares the rule of every object with it.
    pub(crate) fn prove(&self, history: &History) -> Result<Judgement, UnsupportedOp> {
        let Self { settings, .. } = self;
        let registers = Registers::new(settings.initial, settings.failed_cas);
        let containers = |discipline| self.by(history, Containers::new(discipline));
        match self.model {
            ModelKind::Register => self.by(history, registers.without_cas()),
            ModelKind::CasRegister | ModelKind::Kv => self.by(history, registers),
            ModelKind::Counter => self.by(history, Counters::default()),
            ModelKind::GSet => self.by(history, GrowingSets::default()),
            ModelKind::Queue => containers(Discipline::Any),
            ModelKind::FifoQueue => containers(Discipline::First),
            ModelKind::Stack => containers(Discipline::Last),
            ModelKind::PriorityQueue => containers(Discipline::Greatest),
            // Only reads need the whole set; without, every element is judged by itself.
            ModelKind::Set | ModelKind::OrSet
                if history.functions.iter().any(|name| **name == *"read") =>
            {
                self.by(history, WholeSets::default())
            }
            ModelKind::Set | ModelKind::OrSet => self.by(history, Sets::default()),
            ModelKind::Mutex => self.by(history, Locks::new(1)),
            ModelKind::Semaphore => self.by(history, Locks::new(settings.permits)),
            ModelKind::Log => self.by(history, Logs::default()),
            ModelKind::MvRegister => self.by(history, MultiValues::default()),
            ModelKind::LwwRegister => self.by(history, LastWriters::default()),
            ModelKind::Text => self.by(history, Texts::default()),
            ModelKind::Deque => self.by(history, Deques::default()),
            ModelKind::ReentrantMutex => self.by(history, Locks::reentrant()),
            ModelKind::CountingSemaphore => {
                self.by(history, CountingSemaphores::new(settings.permits))
            }
            // Transactions have no search; their witnesses are checked all the same.
            ModelKind::ListAppend | ModelKind::RwRegister => super::judged(self, history),
        }
    }

    fn by<O: Object>(&self, history: &History, object: O) -> Result<Judgement, UnsupportedOp> {
        let text = &self.text;
        judge(&Proved { object, text }, history, &Budget::AMPLE, true)
    }
}

/// An object whose rule is compared with the search. It does not implement `reads` and `broken`, so
/// that everything is searched.
struct Proved<'a, O> {
    object: O,
    text: &'a str,
}

impl<O: Object> Object for Proved<'_, O> {
    type Model = O::Model;

    fn noun(&self) -> &'static str {
        self.object.noun()
    }

    fn model(&self) -> &O::Model {
        self.object.model()
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, OpOf<O>>,
    ) -> Result<(), String> {
        self.object.parse(history, recorded, intake)
    }

    fn did(&self, op: &OpOf<O>, values: &Values) -> String {
        self.object.did(op, values)
    }

    /// Returns `None`, so that the search finds its own violation. Asserts that it agrees with the
    /// rule.
    fn rule(&self, ops: &[Timed<OpOf<O>>], _: bool) -> Option<Ruling<OpOf<O>>> {
        let found = search(self.model(), ops, &Budget::AMPLE, true);
        if let Found::Linearizable(order) = &found {
            assert_eq!(verify(self.model(), ops, order), Ok(()), "{}", self.text);
        }
        let is_possible = matches!(found, Found::Linearizable(_));
        for with_order in [true, false] {
            match self.object.rule(ops, with_order)? {
                Ruling::Linearizable(order) => {
                    assert!(is_possible, "{}", self.text);
                    let is_asked = with_order || !order.is_empty();
                    let flaw = is_asked.then(|| verify(self.model(), ops, &order));
                    assert!(
                        matches!(flaw, None | Some(Ok(()))),
                        "{flaw:?}\n{}",
                        self.text
                    );
                }
                Ruling::Impossible(witness) => {
                    let again = search(self.model(), &witness.proof, &Budget::AMPLE, false);
                    let is_proof = matches!(again, Found::Impossible { .. });
                    assert!(
                        !is_possible && is_proof,
                        "{:?}\n{}",
                        witness.kind,
                        self.text
                    );
                }
            }
        }
        None
    }
}
