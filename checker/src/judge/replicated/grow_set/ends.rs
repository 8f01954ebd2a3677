//! Final reads: what they lack, and how they differ.

use super::{Element, FinalRead, GrowSet, violation};
use crate::judge::outcome::Violation;
use crate::run::Findings;
use crate::words::{listed, natural_order};

/// Maximum number of elements listed in a sentence.
const LISTED_MAX: usize = 5;

impl FinalRead {
    /// Elements that turned up later are not in it.
    fn has(&self, element: usize) -> bool {
        self.contains.get(element).copied().unwrap_or_default()
    }
}

impl GrowSet<'_> {
    /// The last final reads in the order of their nodes.
    pub(super) fn final_reads(&self) -> Vec<&FinalRead> {
        let reads = self.nodes.iter().filter_map(|node| node.last.as_ref());
        let mut reads: Vec<&FinalRead> = reads.collect();
        reads.sort_by(|a, b| natural_order(self.name(a.op), self.name(b.op)));
        reads
    }

    /// Acknowledged elements that some node lacks in the end, without those that it had shown:
    /// these have vanished.
    pub(super) fn lost(&self) -> Findings<Violation> {
        let reads = self.final_reads();
        let mut findings = Findings::new();
        for (number, element) in self.elements.iter().enumerate() {
            let Some(add) = element.add.filter(|_| element.is_acknowledged) else {
                continue;
            };
            let has_vanished = |read: &&FinalRead| {
                let node = &self.nodes[self.replicas.of_op[read.op as usize] as usize];
                let shown = node.shown.get(number).copied().flatten();
                shown.is_some_and(|shown| shown.has_vanished)
            };
            let (have, lack): (Vec<_>, Vec<_>) =
                reads.iter().copied().partition(|read| read.has(number));
            if !lack.iter().all(has_vanished) {
                findings.add(|| self.lost_on(add, element, &have, &lack));
            }
        }
        findings
    }

    fn lost_on(
        &self,
        add: u32,
        element: &Element,
        have: &[&FinalRead],
        lack: &[&FinalRead],
    ) -> Violation {
        let node = self.name(add);
        let holders = match have {
            [] => " No final read contains it.".to_owned(),
            [only] if self.name(only.op) == node => format!(" Only {node} has it."),
            _ => String::new(),
        };
        let names = lack.iter().map(|read| self.name(read.op).to_owned());
        let reads = if lack.len() == 1 { "read" } else { "reads" };
        let text = format!(
            "{} is missing from the final {reads} on {}, although {node} acknowledged it \
             ({}).{holders}",
            self.show(element.value),
            listed(&names.collect::<Vec<String>>()),
            self.cite(add),
        );
        let reads = lack.iter().map(|read| read.op);
        violation("lost-element", text, std::iter::once(add).chain(reads))
    }

    /// Elements that some node showed although every add of them failed.
    pub(super) fn refused_but_shown(&self) -> Findings<Violation> {
        let mut findings = Findings::new();
        let refused = |element: &&Element| element.attempts == 0 && !element.is_acknowledged;
        for element in self.elements.iter().filter(refused) {
            // An add that began after the read had ended is not the source of the element.
            if let (Some(add), Some(read)) = (element.add, element.present)
                && self.history.ops[add as usize].call < self.history.ops[read as usize].ret
            {
                findings.add(|| {
                    let text = format!(
                        "{} on {} returned {}, but {} rejected that element ({}).",
                        self.cite(read),
                        self.name(read),
                        self.show(element.value),
                        self.name(add),
                        self.cite(add),
                    );
                    violation("phantom-element", text, [add, read])
                });
            }
        }
        findings
    }

    /// Two nodes whose last final reads are not equal, if there are any.
    pub(super) fn diverged(&self) -> Findings<Violation> {
        let reads = self.final_reads();
        let mut findings = Findings::new();
        let all = 0..self.elements.len();
        let differs = |pair: &&[&FinalRead]| all.clone().any(|n| pair[0].has(n) != pair[1].has(n));
        if let Some(pair) = reads.windows(2).find(differs) {
            findings.add(|| self.differ(pair[0], pair[1]));
        }
        findings
    }

    fn differ(&self, one: &FinalRead, other: &FinalRead) -> Violation {
        let only = |one: &FinalRead, other: &FinalRead| {
            let elements = self.elements.iter().enumerate();
            let only = elements.filter(|(number, _)| one.has(*number) && !other.has(*number));
            let only: Vec<String> = only.map(|(_, element)| self.show(element.value)).collect();
            let node = self.name(one.op);
            (!only.is_empty()).then(|| format!("only {node} has {}", first_few(only)))
        };
        let differences = [only(one, other), only(other, one)];
        let differences: Vec<String> = differences.into_iter().flatten().collect();
        let text = format!(
            "in the final reads on {} ({}) and {} ({}), {}.",
            self.name(one.op),
            self.cite(one.op),
            self.name(other.op),
            self.cite(other.op),
            differences.join(", and ")
        );
        violation("diverged", text, [one.op, other.op])
    }
}

fn first_few(mut elements: Vec<String>) -> String {
    if elements.len() > LISTED_MAX {
        let more = elements.len() - LISTED_MAX;
        elements.truncate(LISTED_MAX);
        elements.push(format!("{more} more"));
    }
    listed(&elements)
}
