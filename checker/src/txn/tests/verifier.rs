//! Verifies the argument of an anomaly, sentence by sentence. It shares no code with the checker,
//! and rejects every sentence that it does not understand.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::Regex;

use super::store::{Step, Txn, visible};
use crate::{Anomaly, EventKind, Level};

/// A dependency between two transactions, with its key. The kinds are `w` (write-write), `r`
/// (write-read), `a` (read-write), `p` (process) and `t` (real time).
type Edge = (usize, char, usize, usize);

/// Each form of clause with its kind. A transaction `x` wrote `v` and `y` wrote `w`, and `z` read
/// `r`.
static CLAUSES: LazyLock<[(char, Regex); 5]> = LazyLock::new(|| {
    [('w', r"op <x> \w+ <v> to key <k> before op <y> \w+ <w>( \((op <z> read <r>)?[^)]*\))?"),
('r', r"op <z> read <r> from key <k>, (which|with the <v> that) op <x> \w+"),
('a', r"op <z> read <r> from key <k>, (before|without the <v> that) op <x> (appended|(wrote|overwrote it with) <w>)"),
('p', "op <x> came before op <y> in the same process"),
('t', "op <x> completed before op <y> started")].map(|(kind, form)| {
 let pattern = form.replace('<', "(?<").replace('>', r">\w+|\[[\d,]*\])");
 (kind, Regex::new(&format!("^{pattern}(, and |, | and |$)")).expect("a pattern"))
})
});

pub(super) struct Verifier<'a> {
    pub(super) txns: &'a [Txn],
    pub(super) is_list: bool,
    pub(super) level: Level,
}

/// The facts established within one case, or outside all cases.
#[derive(Default, Clone)]
struct Scope {
    hypothesis: Vec<Edge>,
    facts: Vec<Edge>,
    refuted: Vec<Vec<Edge>>,
    cycle: Vec<Edge>,
}

fn ensure(condition: bool) -> Option<()> {
    condition.then_some(())
}

impl Verifier<'_> {
    /// Returns the first step that does not follow.
    pub(super) fn verify(&self, anomaly: &Anomaly<u32>) -> Result<(), String> {
        let mut scopes = vec![Scope::default()];
        for step in &anomaly.steps {
            self.verify_step(step.text.to_lowercase().trim_end_matches('.'), &mut scopes)
                .ok_or(&step.text)?;
        }
        ensure(anomaly.steps.is_empty() || scopes.len() == 1 && self.forbids(&scopes[0].cycle))
            .ok_or("no forbidden cycle".to_owned())
    }

    fn verify_step(&self, mut text: &str, scopes: &mut Vec<Scope>) -> Option<()> {
        if text.starts_with("that is a cycle") {
            let case = scopes.pop().filter(|it| self.forbids(&it.cycle))?;
            return scopes.last_mut().map(|it| it.refuted.push(case.hypothesis));
        }
        // Whatever depends on a hypothesis must say so.
        if scopes.len() > 1 {
            text = text.strip_prefix("in case ")?.split_once(", ")?.1;
        }
        let scope = scopes.last_mut()?;
        if text.starts_with("suppose") {
            let hypothesis = self.parse(text.split_once(" that ")?.1)?;
            let facts = [&scope.facts[..], &hypothesis].concat();
            scopes.push(Scope {
                hypothesis,
                facts,
                ..Scope::default()
            });
        } else if let Some(claim) = text.strip_prefix("the only possibility left is that ") {
            let claim = self.parse(claim)?;
            ensure(self.is_only_possibility(&claim, scope))?;
            scope.facts.extend(claim);
        } else if let Some((claim, reason)) = text.split_once(", because ") {
            let claim @ (older, _, newer, key) = self.parse(claim)?[0];
            if let Some((read, path)) = reason.split_once(", although ") {
                let (writer, _, reader, read_key) = self.parse_facts(read, scope)?[0];
                ensure(
                    (writer, read_key) == (newer, key)
                        && self.forbids(
                            &[
                                self.parse_facts(path, scope)?,
                                vec![(reader, 'a', older, key)],
                            ]
                            .concat(),
                        ),
                )?;
            } else {
                let mut path = self.parse_facts(reason, scope)?;
                let closing = *path.push_mut((path.last()?.2, 'w', path[0].0, key));
                scope.refuted.push(vec![closing]);
                ensure(self.forbids(&path) && self.is_only_possibility(&[claim], scope))?;
            }
            scope.facts.push(claim);
        } else if !text.ends_with("would be lost") && !text.contains(" empty, ") {
            // Those two announce a choice, which `is_only_possibility` derives independently.
            scope.cycle.extend(self.parse_facts(text, scope)?);
        }
        Some(())
    }

    /// Parses a list of clauses, and checks the reads and writes that they quote.
    fn parse(&self, mut text: &str) -> Option<Vec<Edge>> {
        let mut edges = Vec::new();
        while !text.is_empty() {
            let (kind, found) = CLAUSES
                .iter()
                .find_map(|(kind, it)| Some((*kind, it.captures(text)?)))?;
            let [x, y, z, v, w, r, k] =
                ["x", "y", "z", "v", "w", "r", "k"].map(|it| found.name(it).map(|it| it.as_str()));
            let [x, y, z] = [x, y, z].map(|name| {
                self.txns
                    .iter()
                    .position(|it| name == Some(&(it.call + 1).to_string()))
            });
            let key = k.map_or(Some(0), |it| it.parse().ok())?;
            let values = |text: &str| {
                Vec::from_iter(
                    text.split(['[', ',', ']'])
                        .filter_map(|it| it.parse::<u32>().ok()),
                )
            };
            let wrote = |txn: usize, text| {
                self.txns[txn]
                    .writes(key)
                    .any(|it| visible(it) == values(text).pop())
            };
            ensure(
                v.is_none_or(|it| x.is_some_and(|x| wrote(x, it)))
                    && w.is_none_or(|it| y.or(x).is_some_and(|y| wrote(y, it))),
            )?;
            ensure(r.is_none_or(|it| z.is_some_and(|z| self.reads(z, key).contains(&values(it)))))?;
            ensure(
                !"ra".contains(kind)
                    || (kind == 'r')
                        == v.map_or(
                            wrote(x?, r?) && r != Some("null") || r == Some("null") && kind == 'r',
                            |it| r.is_some_and(|r| values(r).contains(&values(it)[0])),
                        ),
            )?;
            edges.push(match kind {
                'r' => (x?, kind, z?, key),
                'a' => (z?, kind, x?, key),
                _ => (x?, kind, y?, key),
            });
            text = &text[found[0].len()..];
        }
        Some(edges)
    }

    fn parse_facts(&self, text: &str, scope: &Scope) -> Option<Vec<Edge>> {
        let holds = |edge @ &(from, kind, to, key): &Edge| {
            let (first, second) = (&self.txns[from], &self.txns[to]);
            let precedes = first.outcome == EventKind::Ok && first.ret < second.call;
            scope.facts.contains(edge)
                || match kind {
                    't' => precedes,
                    'p' => precedes && first.process == second.process,
                    'r' => self
                        .reads(to, key)
                        .concat()
                        .iter()
                        .any(|it| self.writer(key, *it) == from),
                    'w' => self.version_order(key, &scope.facts).contains(&(from, to)),
                    _ => {
                        self.is_list
                            || self
                                .sources(from, key)
                                .any(|it| self.version_order(key, &scope.facts).contains(&(it, to)))
                    }
                }
        };
        self.parse(text).filter(|it| it.iter().all(holds))
    }

    fn is_only_possibility(&self, claim: &[Edge], scope: &Scope) -> bool {
        let (reader, writer, key) = match *claim {
            [(older, 'w', newer, key)] => {
                let order = self.version_order(
                    key,
                    &[&scope.facts[..], &[(newer, 'w', older, key)]].concat(),
                );
                return scope.refuted.iter().any(
                    |it| matches!(it[..], [(a, 'w', b, k)] if k == key && order.contains(&(a, b))),
                );
            }
            [(reader, 'a', writer, key)] | [(writer, 'w', _, key), (_, 'r', reader, _)] => {
                (reader, writer, key)
            }
            _ => return false,
        };
        let is_too_old = |it: &usize| {
            self.level.implies(Level::StrongReadUncommitted)
                && self.txns[*it].outcome == EventKind::Ok
                && self.txns[*it].ret < self.txns[writer].call
        };
        let deletes = self.deleters(reader, key).filter(|it| !is_too_old(it));
        let cases = deletes.map(|it| vec![(writer, 'w', it, key), (it, 'r', reader, key)]);
        cases
            .chain([vec![(reader, 'a', writer, key)]])
            .all(|it| it == claim || scope.refuted.contains(&it))
    }

    fn deleters(&self, reader: usize, key: usize) -> impl Iterator<Item = usize> {
        (0..self.txns.len()).filter(move |id| {
            let it = &self.txns[*id];
            *id != reader
                && it.outcome != EventKind::Fail
                && it.call < self.txns[reader].ret
                && it.writes(key).last().map(visible) == Some(None)
        })
    }

    fn reads(&self, txn: usize, key: usize) -> Vec<Vec<u32>> {
        let steps = self.txns[txn]
            .steps
            .iter()
            .filter(|_| self.txns[txn].outcome == EventKind::Ok);
        steps
            .filter_map(|step| match step {
                Step::Read(read, list) if *read == key => Some(if self.is_list {
                    list.clone()
                } else {
                    Vec::from_iter(list.last().copied().and_then(visible))
                }),
                _ => None,
            })
            .collect()
    }

    /// The initial version belongs to the transaction after the last.
    fn writer(&self, key: usize, value: u32) -> usize {
        self.txns
            .iter()
            .take_while(|txn| txn.writes(key).all(|it| it != value))
            .count()
    }

    /// Returns the other transactions whose versions `txn` certainly read.
    fn sources(&self, txn: usize, key: usize) -> impl Iterator<Item = usize> {
        self.reads(txn, key).into_iter().filter_map(move |list| {
            let is_initial =
                (self.is_list || list.is_empty()) && self.deleters(txn, key).next().is_none();
            list.iter()
                .map(|it| self.writer(key, *it))
                .rfind(|it| *it != txn)
                .or(is_initial.then_some(self.txns.len()))
        })
    }

    /// Returns the pairs of transactions that must have written a key in this order.
    fn version_order(&self, key: usize, facts: &[Edge]) -> BTreeSet<(usize, usize)> {
        let writers = Vec::from_iter(
            (0..self.txns.len()).filter(|it| self.txns[*it].writes(key).next().is_some()),
        );
        let updates = Vec::from_iter(
            writers
                .iter()
                .flat_map(|&to| self.sources(to, key).map(move |from| (from, to))),
        );
        let lists = Vec::from_iter(
            (0..self.txns.len())
                .filter(|_| self.is_list)
                .flat_map(|it| self.reads(it, key)),
        );
        let is_evident = |&(a, b): &(usize, usize)| {
            let (one, other) = (&self.txns[a], &self.txns[b]);
            let is_listed = |list: &Vec<u32>| {
                (0..list.len()).any(|at| {
                    self.writer(key, list[at]) == a
                        && other.writes(key).any(|it| !list[..at].contains(&it))
                })
            };
            a != b
                && (facts.contains(&(a, 'w', b, key))
                    || lists.iter().any(is_listed)
                    || !self.is_list && one.commit_ts.is_some() && one.commit_ts < other.commit_ts)
        };
        let mut order = BTreeSet::from_iter(
            writers
                .iter()
                .flat_map(|a| writers.iter().map(|b| (*a, *b)))
                .filter(is_evident),
        );
        order.extend(
            writers
                .iter()
                .map(|it| (self.txns.len(), *it))
                .chain(updates.clone()),
        );
        loop {
            let old = order.clone();
            for &(a, b) in &old {
                order.extend(old.range((b, 0)..(b + 1, 0)).map(|it| (a, it.1)));
                // Nothing comes between the version that an update read and its own.
                for &(from, to) in updates
                    .iter()
                    .filter(|it| **it != (a, b) && self.level.implies(Level::CursorStability))
                {
                    order.extend(
                        (from == a)
                            .then_some((to, b))
                            .or((to == b).then_some((a, from))),
                    );
                }
            }
            if order.len() == old.len() {
                return order;
            }
        }
    }

    /// Returns whether the edges form a cycle that the level forbids.
    fn forbids(&self, cycle: &[Edge]) -> bool {
        let (kinds, has) = (String::from_iter(cycle.iter().map(|it| it.1)), |level| {
            self.level.implies(level)
        });
        let is_closed = cycle.len() > 1
            && cycle
                .iter()
                .zip(cycle.iter().cycle().skip(1))
                .all(|(edge, next)| edge.2 == next.0);
        let has_order = (!kinds.contains('t') || has(Level::StrongReadUncommitted))
            && (!kinds.contains('p') || has(Level::StrongSessionReadUncommitted));
        let is_visible = match kinds.as_str() {
            "ra" => has(Level::MonotonicAtomicView),
            "pa" => has(Level::TxnReadYourWrites),
            "rpa" => has(Level::TxnMonotonicReads),
            "pra" => has(Level::TxnMonotonicWrites),
            "rra" | "rpra" => has(Level::TxnWritesFollowReads),
            _ => !kinds.contains('w') && has(Level::TxnCausal),
        };
        is_closed
            && has_order
            && match kinds.matches('a').count() {
                0 => !kinds.contains('r') || has(Level::ReadCommitted),
                1 => is_visible || has(Level::ConsistentView),
                _ => {
                    has(Level::RepeatableRead)
                        || !kinds.repeat(2).contains("aa") && has(Level::SnapshotIsolation)
                }
            }
    }
}
