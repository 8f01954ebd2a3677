//! Verifies the argument of an anomaly, sentence by sentence. It shares no code with the checker,
//! and rejects every sentence that it does not understand.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use regex::{Captures, Regex};

use super::store::{Step, Txn, register_value, visible};
use crate::{Anomaly, EventKind, Level};
use EdgeKind::{Process, ReadWrite, RealTime, WriteRead, WriteWrite};

/// The kind of a dependency.
#[derive(Clone, Copy, PartialEq)]
enum EdgeKind {
    WriteWrite,
    WriteRead,
    ReadWrite,
    Process,
    RealTime,
}

/// A dependency between two transactions.
#[derive(Clone, Copy, PartialEq)]
struct Edge {
    from: usize,
    kind: EdgeKind,
    to: usize,
    /// The key, or 0 if the dependency has none.
    key: usize,
}

impl Edge {
    fn new(from: usize, kind: EdgeKind, to: usize, key: usize) -> Self {
        Self {
            from,
            kind,
            to,
            key,
        }
    }
}

pub(super) struct Verifier<'a> {
    pub(super) txns: &'a [Txn],
    pub(super) is_list: bool,
    pub(super) level: Level,
}

/// The facts established within one case, or outside all cases.
#[derive(Default)]
struct Scope {
    hypothesis: Vec<Edge>,
    facts: Vec<Edge>,
    refuted: Vec<Vec<Edge>>,
    cycle: Vec<Edge>,
}

/// Returns `None`, which rejects the current step, unless `condition` holds.
fn ensure(condition: bool) -> Option<()> {
    condition.then_some(())
}

impl Verifier<'_> {
    /// Returns the first step that does not follow.
    pub(super) fn verify(&self, anomaly: &Anomaly<u32>) -> Result<(), String> {
        if anomaly.steps.is_empty() {
            return Ok(());
        }

        let mut scopes = vec![Scope::default()];
        for step in &anomaly.steps {
            let text = step.text.to_lowercase();
            self.verify_step(text.trim_end_matches('.'), &mut scopes)
                .ok_or(&step.text)?;
        }

        match &scopes[..] {
            [scope] if self.forbids(&scope.cycle) => Ok(()),
            _ => Err("no forbidden cycle".to_owned()),
        }
    }

    fn verify_step(&self, mut text: &str, scopes: &mut Vec<Scope>) -> Option<()> {
        if text.starts_with("that is a cycle") {
            let case = scopes.pop()?;
            ensure(self.forbids(&case.cycle))?;
            scopes.last_mut()?.refuted.push(case.hypothesis);
            return Some(());
        }

        // Whatever depends on a hypothesis must say so.
        if scopes.len() > 1 {
            let (_case_number, rest) = text.strip_prefix("in case ")?.split_once(", ")?;
            text = rest;
        }

        let scope = scopes.last_mut()?;
        if text.starts_with("suppose") {
            let (_, clauses) = text.split_once(" that ")?;
            let hypothesis = self.parse(clauses)?;
            let facts = [&scope.facts[..], &hypothesis].concat();
            scopes.push(Scope {
                hypothesis,
                facts,
                ..Scope::default()
            });
        } else if let Some(clauses) = text.strip_prefix("the only possibility left is that ") {
            let claim = self.parse(clauses)?;
            ensure(self.is_only_possibility(&claim, scope))?;
            scope.facts.extend(claim);
        } else if let Some((clause, reason)) = text.split_once(", because ") {
            let claim = self.parse(clause)?[0];
            self.verify_write_order(claim, reason, scope)?;
            scope.facts.push(claim);
        } else if !text.ends_with("would be lost") && !text.contains(" empty, ") {
            // Those two announce a choice, which `is_only_possibility` derives independently.
            let edges = self.parse_facts(text, scope)?;
            scope.cycle.extend(edges);
        }
        Some(())
    }

    /// Verifies the `reason` for a `claim` that one write precedes another.
    fn verify_write_order(&self, claim: Edge, reason: &str, scope: &mut Scope) -> Option<()> {
        if let Some((read_clause, path_clauses)) = reason.split_once(", although ") {
            let read = self.parse_facts(read_clause, scope)?[0];
            ensure(read.from == claim.to && read.key == claim.key)?;

            // In the opposite order, the reader would have missed a write that it must see.
            let mut cycle = self.parse_facts(path_clauses, scope)?;
            cycle.push(Edge::new(read.to, ReadWrite, claim.from, claim.key));
            return ensure(self.forbids(&cycle));
        }

        let mut cycle = self.parse_facts(reason, scope)?;
        let path_end = cycle.last()?.to;
        let closing_edge = Edge::new(path_end, WriteWrite, cycle[0].from, claim.key);
        cycle.push(closing_edge);
        ensure(self.forbids(&cycle))?;

        scope.refuted.push(vec![closing_edge]);
        ensure(self.is_only_possibility(&[claim], scope))
    }

    /// Parses a list of clauses, each of which must follow from the history and the scope.
    fn parse_facts(&self, text: &str, scope: &Scope) -> Option<Vec<Edge>> {
        let edges = self.parse(text)?;
        for &edge in &edges {
            ensure(self.follows(edge, &scope.facts))?;
        }
        Some(edges)
    }

    /// Returns whether the scope has refuted all alternatives to a claim.
    fn is_only_possibility(&self, claim: &[Edge], scope: &Scope) -> bool {
        let alternatives = match *claim {
            [order] if order.kind == WriteWrite => return self.is_opposite_refuted(order, scope),
            [miss] if miss.kind == ReadWrite => self.ways_to_miss(miss.from, miss.to, miss.key),
            [delete, read] if delete.kind == WriteWrite && read.kind == WriteRead => {
                self.ways_to_miss(read.to, delete.from, delete.key)
            }
            _ => return false,
        };
        alternatives
            .iter()
            .all(|alternative| alternative == claim || scope.refuted.contains(alternative))
    }

    /// Returns whether the opposite of a write-write edge implies an order that was refuted.
    fn is_opposite_refuted(&self, claim: Edge, scope: &Scope) -> bool {
        let mut facts = scope.facts.clone();
        facts.push(Edge::new(claim.to, WriteWrite, claim.from, claim.key));
        let order = self.version_order(claim.key, &facts);

        scope.refuted.iter().any(|hypothesis| {
            let [edge] = hypothesis[..] else {
                return false;
            };
            edge.kind == WriteWrite
                && edge.key == claim.key
                && order.contains(&(edge.from, edge.to))
        })
    }

    /// Returns the claims that could explain why `reader` found `key` empty despite `writer`.
    fn ways_to_miss(&self, reader: usize, writer: usize, key: usize) -> Vec<Vec<Edge>> {
        let has_real_time = self.level.implies(Level::StrongReadUncommitted);
        let mut claims = Vec::new();
        for deleter in self.deleters(reader, key) {
            let is_too_old = has_real_time && self.txns[deleter].precedes(&self.txns[writer]);
            if !is_too_old {
                claims.push(vec![
                    Edge::new(writer, WriteWrite, deleter, key),
                    Edge::new(deleter, WriteRead, reader, key),
                ]);
            }
        }

        claims.push(vec![Edge::new(reader, ReadWrite, writer, key)]);
        claims
    }

    /// Returns whether the edges form a cycle that the level forbids.
    fn forbids(&self, cycle: &[Edge]) -> bool {
        let pairs = || cycle.iter().zip(cycle.iter().cycle().skip(1));
        let is_closed = cycle.len() > 1 && pairs().all(|(edge, next)| edge.to == next.from);
        if !is_closed {
            return false;
        }

        let level = self.level;
        let kinds: Vec<EdgeKind> = cycle.iter().map(|edge| edge.kind).collect();
        if kinds.contains(&RealTime) && !level.implies(Level::StrongReadUncommitted) {
            return false;
        }
        if kinds.contains(&Process) && !level.implies(Level::StrongSessionReadUncommitted) {
            return false;
        }

        let read_write_count = kinds.iter().filter(|kind| **kind == ReadWrite).count();
        let has_adjacent_read_writes =
            pairs().any(|(edge, next)| edge.kind == ReadWrite && next.kind == ReadWrite);
        match read_write_count {
            0 => !kinds.contains(&WriteRead) || level.implies(Level::ReadCommitted),
            1 => self.forbids_missed_write(&kinds) || level.implies(Level::ConsistentView),
            _ if has_adjacent_read_writes => level.implies(Level::RepeatableRead),
            _ => level.implies(Level::RepeatableRead) || level.implies(Level::SnapshotIsolation),
        }
    }

    /// Returns whether a visibility guarantee forbids a cycle with one read-write edge.
    fn forbids_missed_write(&self, kinds: &[EdgeKind]) -> bool {
        let weakest = match kinds {
            [WriteRead, ReadWrite] => Level::MonotonicAtomicView,
            [Process, ReadWrite] => Level::TxnReadYourWrites,
            [WriteRead, Process, ReadWrite] => Level::TxnMonotonicReads,
            [Process, WriteRead, ReadWrite] => Level::TxnMonotonicWrites,
            [WriteRead, WriteRead, ReadWrite] | [WriteRead, Process, WriteRead, ReadWrite] => {
                Level::TxnWritesFollowReads
            }
            _ if kinds.contains(&WriteWrite) => return false,
            _ => Level::TxnCausal,
        };
        self.level.implies(weakest)
    }
}

/// Each form of clause with its kind. A transaction `txn` wrote `value`, `later_txn` wrote
/// `later_value`, and `reader` read `result`. Without a `later_txn`, `txn` wrote `later_value`.
const CLAUSE_FORMS: [(EdgeKind, &str); 5] = [
    (
        WriteWrite,
        concat!(
            r"op <txn> \w+ <value> to key <key> before op <later_txn> \w+ <later_value>",
            r"( \((op <reader> read <result>)?[^)]*\))?"
        ),
    ),
    (
        WriteRead,
        r"op <reader> read <result> from key <key>, (which|with the <value> that) op <txn> \w+",
    ),
    (
        ReadWrite,
        "op <reader> read <result> from key <key>, (before|without the <value> that) op <txn> \
         (appended|(wrote|overwrote it with) <later_value>)",
    ),
    (
        Process,
        "op <txn> came before op <later_txn> in the same process",
    ),
    (RealTime, "op <txn> completed before op <later_txn> started"),
];

static CLAUSES: LazyLock<[(EdgeKind, Regex); 5]> =
    LazyLock::new(|| CLAUSE_FORMS.map(|(kind, form)| (kind, compile_form(form))));

/// Compiles a clause and the separator after it. Each `<name>` captures a word or a list.
fn compile_form(form: &str) -> Regex {
    let pattern = form.replace('<', "(?<").replace('>', r">\w+|\[[\d,]*\])");
    Regex::new(&format!("^{pattern}(, and |, | and |$)")).expect("a pattern")
}

/// Matches the clause at the start of `text`.
fn match_clause(text: &str) -> Option<(EdgeKind, Captures<'_>)> {
    for (kind, regex) in CLAUSES.iter() {
        if let Some(captures) = regex.captures(text) {
            return Some((*kind, captures));
        }
    }
    None
}

/// Returns the numbers in a quoted value, which is a number, a list or `null`.
fn parse_values(text: &str) -> Vec<u32> {
    text.split(['[', ',', ']'])
        .filter_map(|number| number.parse().ok())
        .collect()
}

impl Verifier<'_> {
    /// Parses a list of clauses, and checks the reads and writes that they quote.
    fn parse(&self, mut text: &str) -> Option<Vec<Edge>> {
        let mut edges = Vec::new();
        while !text.is_empty() {
            let (kind, captures) = match_clause(text)?;
            edges.push(self.parse_clause(kind, &captures)?);
            text = &text[captures[0].len()..];
        }
        Some(edges)
    }

    /// Checks the reads and writes that a clause quotes, and returns the edge that it states.
    fn parse_clause(&self, kind: EdgeKind, captures: &Captures<'_>) -> Option<Edge> {
        let field = |name| captures.name(name).map(|capture| capture.as_str());
        let txn = self.find_txn(&captures["txn"])?;
        let later_txn = match field("later_txn") {
            Some(label) => self.find_txn(label)?,
            None => txn,
        };
        let key = field("key").unwrap_or("0").parse().ok()?;

        if let Some(value) = field("value") {
            ensure(self.has_written(txn, key, value))?;
        }
        if let Some(value) = field("later_value") {
            ensure(self.has_written(later_txn, key, value))?;
        }

        let Some(result) = field("result") else {
            return Some(Edge::new(txn, kind, later_txn, key));
        };
        let reader = self.find_txn(&captures["reader"])?;
        ensure(self.reads(reader, key).contains(&parse_values(result)))?;

        let shows_write = || match field("value") {
            Some(value) => parse_values(result).contains(&parse_values(value)[0]),
            // An empty register does not reveal whose delete it shows, so either claim is possible.
            None if result == "null" => kind == WriteRead,
            None => self.has_written(txn, key, result),
        };
        match kind {
            WriteRead if shows_write() => Some(Edge::new(txn, kind, reader, key)),
            ReadWrite if !shows_write() => Some(Edge::new(reader, kind, txn, key)),
            WriteRead | ReadWrite => None,
            _ => Some(Edge::new(txn, kind, later_txn, key)),
        }
    }

    /// Returns the transaction whose invocation is on this line of the history.
    fn find_txn(&self, line: &str) -> Option<usize> {
        self.txns
            .iter()
            .position(|txn| line == (txn.call + 1).to_string())
    }

    /// Returns whether a transaction wrote the quoted value to `key`.
    fn has_written(&self, txn: usize, key: usize, quote: &str) -> bool {
        let expected = parse_values(quote).pop();
        self.txns[txn]
            .writes(key)
            .any(|value| visible(value) == expected)
    }
}

/// Pairs of transactions, of which the first wrote a key before the second.
type WriteOrder = BTreeSet<(usize, usize)>;

impl Verifier<'_> {
    /// Returns whether an edge follows from the history and the `facts`.
    fn follows(&self, edge: Edge, facts: &[Edge]) -> bool {
        if facts.contains(&edge) {
            return true;
        }

        let Edge { from, to, key, .. } = edge;
        let first = &self.txns[from];
        let second = &self.txns[to];
        match edge.kind {
            RealTime => first.precedes(second),
            Process => first.precedes(second) && first.process == second.process,
            WriteRead => {
                let values = self.reads(to, key).concat();
                values.iter().any(|value| self.writer(key, *value) == from)
            }
            WriteWrite => self.version_order(key, facts).contains(&(from, to)),
            // `parse` has checked that the list lacks the element.
            ReadWrite if self.is_list => true,
            ReadWrite => {
                let order = self.version_order(key, facts);
                let sources = self.sources(from, key);
                sources.iter().any(|&source| order.contains(&(source, to)))
            }
        }
    }

    /// Returns the other transactions whose delete of `key` the `reader` may have seen.
    fn deleters(&self, reader: usize, key: usize) -> impl Iterator<Item = usize> {
        (0..self.txns.len()).filter(move |&id| {
            let txn = &self.txns[id];
            let last_write = txn.writes(key).last();
            id != reader
                && txn.outcome != EventKind::Fail
                && txn.call < self.txns[reader].ret
                && last_write.is_some_and(|value| visible(value).is_none())
        })
    }

    /// Returns the results of a transaction's reads of `key`, as the history shows them.
    fn reads(&self, txn: usize, key: usize) -> Vec<Vec<u32>> {
        if self.txns[txn].outcome != EventKind::Ok {
            return Vec::new();
        }

        let mut results = Vec::new();
        for step in &self.txns[txn].steps {
            if let Step::Read(read_key, list) = step
                && *read_key == key
            {
                let result = if self.is_list {
                    list.clone()
                } else {
                    register_value(list).into_iter().collect()
                };
                results.push(result);
            }
        }
        results
    }

    /// Returns the transaction after the last, to which the initial version belongs.
    fn initial_writer(&self) -> usize {
        self.txns.len()
    }

    fn writer(&self, key: usize, value: u32) -> usize {
        self.txns
            .iter()
            .position(|txn| txn.writes_value(key, value))
            .unwrap_or(self.initial_writer())
    }

    /// Returns the other transactions whose versions `txn` certainly read.
    fn sources(&self, txn: usize, key: usize) -> Vec<usize> {
        let may_see_delete = self.deleters(txn, key).next().is_some();
        let mut sources = Vec::new();
        for result in self.reads(txn, key) {
            let last_other_writer = result
                .iter()
                .map(|value| self.writer(key, *value))
                .rfind(|writer| *writer != txn);
            if let Some(writer) = last_other_writer {
                sources.push(writer);
            } else if (self.is_list || result.is_empty()) && !may_see_delete {
                sources.push(self.initial_writer());
            }
        }
        sources
    }

    /// Returns the pairs of transactions that must have written a key in this order.
    fn version_order(&self, key: usize, facts: &[Edge]) -> WriteOrder {
        let writers: Vec<usize> = (0..self.txns.len())
            .filter(|txn| self.txns[*txn].writes_key(key))
            .collect();

        let mut updates = WriteOrder::new();
        let mut order = WriteOrder::new();
        for &newer in &writers {
            order.insert((self.initial_writer(), newer));
            for source in self.sources(newer, key) {
                updates.insert((source, newer));
            }
            for &older in &writers {
                let is_fact = facts.contains(&Edge::new(older, WriteWrite, newer, key));
                if older != newer && (is_fact || self.shows_order(key, older, newer)) {
                    order.insert((older, newer));
                }
            }
        }

        order.extend(&updates);
        self.saturate(order, &updates)
    }

    /// Returns whether a list or the commit timestamps show that `older` wrote before `newer`.
    fn shows_order(&self, key: usize, older: usize, newer: usize) -> bool {
        if !self.is_list {
            let older_ts = self.txns[older].commit_ts;
            return older_ts.is_some() && older_ts < self.txns[newer].commit_ts;
        }

        for list in (0..self.txns.len()).flat_map(|txn| self.reads(txn, key)) {
            for (index, &element) in list.iter().enumerate() {
                let is_still_missing = |value| !list[..index].contains(&value);
                if self.writer(key, element) == older
                    && self.txns[newer].writes(key).any(is_still_missing)
                {
                    return true;
                }
            }
        }
        false
    }

    /// Adds all pairs that follow from `order`. `updates` pairs the writer of a version with each
    /// transaction that read it and also wrote the key.
    fn saturate(&self, mut order: WriteOrder, updates: &WriteOrder) -> WriteOrder {
        loop {
            let previous = order.clone();
            for &(older, newer) in &previous {
                for &(_, newest) in previous.range((newer, 0)..(newer + 1, 0)) {
                    order.insert((older, newest));
                }
                if !self.level.implies(Level::CursorStability) {
                    continue;
                }

                // Nothing comes between the version that an update read and its own.
                for &(source, updater) in updates {
                    if source == older && updater != newer {
                        order.insert((updater, newer));
                    } else if source != older && updater == newer {
                        order.insert((older, source));
                    }
                }
            }

            if order.len() == previous.len() {
                return order;
            }
        }
    }
}
