//! Replicated sets with removals.
//!
//! A removal takes the adds that its node has observed (Shapiro and others, *A comprehensive study
//! of convergent and commutative replicated data types*, 2011). A history does not say which these
//! are, so each add is certainly removed, certainly kept, or open.
//!
//! Takes time in proportion to the size of all reads, and to adds times removals of each element.

use std::collections::{BTreeMap, BTreeSet};

use super::copies::Copies;
use super::{function, unsupported, violation};
use crate::judge::outcome::{Judgement, UnsupportedOp, Violation};
use crate::recorded::{History, Val};
use crate::run::Findings;

/// What becomes of an add and a removal that have not observed each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::judge) enum Conflict {
    /// The element stays, as in an observed-remove set.
    AddWins,
    /// The nodes only have to agree.
    EitherWins,
}

/// The updates of an element.
#[derive(Default)]
struct Element {
    adds: Vec<u32>,
    removals: Vec<u32>,
}

struct Set<'a> {
    copies: Copies<'a>,
    conflict: Conflict,
    elements: BTreeMap<Val, Element>,
    /// By read.
    shown: BTreeMap<u32, BTreeSet<Val>>,
}

/// Judges the history of one set.
pub(in crate::judge) fn judge(
    history: &History,
    conflict: Conflict,
) -> Result<Judgement, UnsupportedOp> {
    let copies = Copies::of(history);
    let mut elements: BTreeMap<Val, Element> = BTreeMap::new();
    for update in &copies.updates {
        let op = copies.op(*update);
        let element = elements.entry(op.argument).or_default();
        match function(history, op) {
            "add" | "insert" => element.adds.push(*update),
            "remove" | "delete" => element.removals.push(*update),
            _ => {
                return Err(unsupported(
                    op,
                    "unknown replicated set function (expected add, remove or read)",
                ));
            }
        }
    }
    let (mut findings, mut shown) = (Findings::new(), BTreeMap::new());
    for read in &copies.reads {
        let op = copies.op(*read);
        let items = history.values.items(op.answer);
        let items = items.ok_or_else(|| unsupported(op, "a set read must return a list"))?;
        let found: &mut BTreeSet<Val> = shown.entry(*read).or_default();
        for twice in items.iter().filter(|item| !found.insert(**item)) {
            let (node, twice) = (copies.node(*read), history.values.show(*twice));
            let text = format!("{} on {node} returned {twice} twice.", history.cite(*read));
            findings.add(|| violation("duplicate-element", text, [*read]));
        }
    }
    let set = Set {
        copies,
        conflict,
        elements,
        shown,
    };
    for read in &set.copies.reads {
        for found in set.phantom(*read).into_iter().chain(set.vanished(*read)) {
            findings.add(|| found);
        }
    }
    for (value, element) in &set.elements {
        let wrong = |read: &u32| match set.shown[read].contains(value) {
            true => set.resurrected(*value, element, *read),
            false => set.lost(*value, element, *read),
        };
        if let Some(found) = set.copies.finals.iter().find_map(wrong) {
            findings.add(|| found);
        }
    }
    Ok(set
        .copies
        .judgement("set", findings, |read| &set.shown[&read]))
}

impl Set<'_> {
    fn show(&self, value: Val) -> String {
        self.copies.history.values.show(value)
    }

    fn place(&self, op: u32) -> String {
        self.copies.history.place(op)
    }

    /// Whether one of these updates was invoked before a read completed.
    fn may_see(&self, read: u32, updates: &[u32]) -> bool {
        let first = updates.first();
        first.is_some_and(|update| !self.copies.precedes(read, *update))
    }

    fn phantom(&self, read: u32) -> Option<Violation> {
        let value = self.shown[&read].iter().find(|value| {
            let element = self.elements.get(value);
            !element.is_some_and(|element| self.may_see(read, &element.adds))
        })?;
        let (value, place) = (self.show(*value), self.place(read));
        let text = format!("{place} returned {value}, which had not been added.");
        Some(violation("phantom-element", text, [read]))
    }

    fn vanished(&self, read: u32) -> Option<Violation> {
        let before = self.copies.read_before(read)?;
        let mut gone = self.shown[&before].difference(&self.shown[&read]);
        let value = gone.find(|value| {
            let element = self.elements.get(value);
            element.is_some_and(|element| !self.may_see(read, &element.removals))
        })?;
        let text = format!(
            "{} did not return {}, although {} had returned it and no operation had removed it.",
            self.place(read),
            self.show(*value),
            self.place(before)
        );
        Some(violation("lost-element", text, [before, read]))
    }

    /// An acknowledged add that no removal can have taken.
    fn lost(&self, value: Val, element: &Element, read: u32) -> Option<Violation> {
        let copies = &self.copies;
        let survives = |add: u32, removal: u32| match self.conflict {
            Conflict::AddWins => copies.precedes(removal, add),
            Conflict::EitherWins => copies.precedes_locally(removal, add),
        };
        let add = element.adds.iter().copied().rfind(|add| {
            let mut removals = element.removals.iter().rev();
            copies.precedes(*add, read) && removals.all(|removal| survives(*add, *removal))
        })?;
        let text = format!(
            "{} is missing from {}'s final read ({}), although {} added it and no later operation \
             removed it.",
            self.show(value),
            copies.node(read),
            copies.history.cite(read),
            self.place(add)
        );
        Some(violation("lost-element", text, [add, read]))
    }

    /// Every add was observed by an acknowledged removal.
    fn resurrected(&self, value: Val, element: &Element, read: u32) -> Option<Violation> {
        let copies = &self.copies;
        // Of several adds a read does not tell which one it shows.
        let was_shown = |removal: u32| {
            let shows = |read| self.shown[&read].contains(&value);
            element.adds.len() == 1 && copies.read_before(removal).is_some_and(shows)
        };
        let taken = element.adds.iter().map(|add| {
            let removal = element.removals.iter().copied().rfind(|removal| {
                let has_observed = copies.precedes_locally(*add, *removal) || was_shown(*removal);
                has_observed && copies.precedes(*removal, read)
            });
            Some((*add, removal?))
        });
        let (add, removal) = taken.collect::<Option<Vec<_>>>()?.pop()?;
        let text = format!(
            "{}'s final read ({}) contains {}, although {} removed it. That node had seen the \
             add, and the element was not added again.",
            copies.node(read),
            copies.history.cite(read),
            self.show(value),
            self.place(removal)
        );
        Some(violation("seen-after-removal", text, [add, removal, read]))
    }
}
