//! Decides which isolation levels hold.
//!
//! A level is violated if an anomaly forbids it, and holds if some version order avoids all of its
//! anomalies. A graph without a cycle is not enough for that, because it lacks the edges between
//! versions whose order is not known.

use std::borrow::Cow;

use super::cycle::{Class, Cycle, Shape};
use super::cycle_search::{Found, find_any_cycle, find_cycle, find_g_single};
use super::explain::Explanation;
use super::findings::{Findings, implies};
use super::graph::DependencyGraph;
use super::order::NodeOrder;
use super::proof::Claim;
use super::solver::{Failure, solve};
use super::transactions::Transactions;
use super::versions::VersionOrder;
use super::view::{Isolation, Precedence, Rules, View};
use super::visibility::{RULES, Rule, find_missed_write};
use crate::budget::{Budget, Exhausted};
use crate::level::Level;
use crate::report::AnomalyKind;

/// The step limit for the first attempt at each level, which decides most small histories.
const FIRST_STEPS: u64 = 2_000_000;
/// The steps per transaction that it takes to start a search.
const SETUP_STEPS: u64 = 30;
/// The factor by which the step limit grows between attempts.
const GROWTH: u64 = 8;

/// The step limit for one cycle search. It allows trying every start in all but huge graphs.
const CYCLE_STEPS: u64 = 1_000_000;

const STRICT: Rules = Rules(Isolation::Serializable, Precedence::RealTime);
const COMMITTED: Rules = Rules(Isolation::Committed, Precedence::None);

/// Returns the levels that need the solver, strongest first, with their views.
fn searches() -> impl Iterator<Item = (Rules, Level)> {
    let strong = Rules::all().rev().filter(|it| it.0 >= Isolation::Snapshot);
    strong
        .map(|it| (it, it.level()))
        .chain([Level::ConsistentView, Level::CursorStability].map(|it| (COMMITTED, it)))
}

/// The state of the decision for all levels.
pub(super) struct Analysis<'a> {
    pub(super) txns: &'a Transactions<'a>,
    pub(super) versions: &'a VersionOrder,
    pub(super) graph: &'a DependencyGraph,
    pub(super) findings: Findings,
    /// The levels that may use the whole budget.
    requested: &'a [Level],
    budget: &'a Budget<'a>,
    /// An order of the view with all edges.
    order: NodeOrder,
    state: Progress,
}

/// The results of the steps of an [`Analysis`].
#[derive(Default)]
struct Progress {
    /// Whether a view is acyclic, for each one that was examined.
    examined: Vec<(Rules, bool)>,
    /// The levels whose cycles are ruled out. They hold unless they forbid a direct anomaly.
    proven: Vec<Level>,
    /// The levels whose search has ended, even if it did not decide them.
    finished: Vec<Level>,
    /// The levels whose check ran out of a resource.
    exhausted: Vec<(Level, Exhausted)>,
}

impl<'a> Analysis<'a> {
    /// Decides all levels. The `requested` ones may use the whole budget.
    pub(super) fn new(
        (txns, versions, graph): (&'a Transactions<'a>, &'a VersionOrder, &'a DependencyGraph),
        findings: Findings,
        requested: &'a [Level],
        budget: &'a Budget<'a>,
    ) -> Self {
        let (order, state) = (
            NodeOrder::new(View {
                graph,
                rules: STRICT,
            }),
            Progress::default(),
        );
        let mut analysis = Self {
            txns,
            versions,
            graph,
            findings,
            requested,
            budget,
            order,
            state,
        };
        analysis.run();
        analysis
    }

    fn run(&mut self) {
        self.record(STRICT, self.order.is_acyclic());
        self.record(
            Rules(Isolation::Committed, Precedence::RealTime),
            self.order.is_committed_order,
        );
        Rules::all().for_each(|rules| self.search_cycles(rules));
        self.try_all_levels(FIRST_STEPS);
        let steps = 2 * (FIRST_STEPS + SETUP_STEPS * u64::from(self.txns.len()));
        if self.requested.len() > 1 {
            self.try_all_levels(steps);
        }
        self.requested
            .iter()
            .rev()
            .for_each(|level| self.decide(*level, steps));
        // The weakest violated level says most about a bug.
        if self.requested.iter().any(|it| self.findings.violates(*it)) {
            self.try_all_levels(steps);
        }
    }

    fn try_all_levels(&mut self, steps: u64) {
        searches().for_each(|search| self.solve(search, steps));
        for rule in RULES {
            // The session guarantees share the steps of one level.
            let share = if Level::ReadAtomic.implies(rule.0) {
                steps
            } else {
                steps / 4
            };
            self.search_missed_writes(rule, share);
        }
    }

    /// Spends the budget on one level. A stronger level leaves fewer orders to try, and is often
    /// much faster to prove, so those get most of each round.
    fn decide(&mut self, level: Level, mut steps: u64) {
        for rule in RULES.into_iter().filter(|it| it.0 == level) {
            self.search_missed_writes(rule, u64::MAX);
        }
        while self.is_open(level) && self.budget.try_spend(1) {
            let open = Vec::from_iter(
                searches().filter(|it| implies(it.1, level) && self.is_solvable(*it)),
            );
            steps = if open.len() > 1 {
                steps.saturating_mul(GROWTH)
            } else {
                u64::MAX
            };
            for (at, search) in open.into_iter().enumerate() {
                self.solve(search, if at == 0 { steps } else { steps / GROWTH });
            }
            if steps == u64::MAX {
                break;
            }
        }
    }

    /// Returns whether `level` holds.
    ///
    /// # Errors
    ///
    /// Returns the reason if that is unknown.
    pub(super) fn holds(&self, level: Level) -> Result<bool, &'static str> {
        let has_incompatible_reads = || self.txns.lists.iter().any(|it| it.has_incompatible_reads);
        if self.findings.violates(level) {
            return Ok(false);
        }
        if has_incompatible_reads() {
            return Err("the reads of a list disagree, so the order of its appends is not known");
        }
        if self.is_proven(level) {
            return Ok(true);
        }
        if !self.txns.ambiguous_reads.is_empty() && self.state.finished.contains(&level) {
            return Err("it is not known which reads observed which deletes");
        }
        let mut exhausted = self.state.exhausted.iter().rev();
        let resource = exhausted.find(|(other, _)| implies(*other, level));
        let default = "too little is known about the order of writes";
        Err(resource.map_or(default, |(_, resource)| resource.reason()))
    }

    pub(super) fn has_step_limited_levels(&self) -> bool {
        let mut exhausted = self.state.exhausted.iter();
        exhausted.any(|(level, resource)| *resource == Exhausted::Steps && self.is_open(*level))
    }

    fn is_proven(&self, level: Level) -> bool {
        self.state.proven.iter().any(|it| implies(*it, level))
    }

    fn is_open(&self, level: Level) -> bool {
        !self.is_proven(level) && !self.findings.violates(level)
    }

    fn view(&self, rules: Rules) -> View<'a> {
        let graph = self.graph;
        View { graph, rules }
    }

    fn record(&mut self, rules: Rules, is_acyclic: bool) {
        self.state.examined.push((rules, is_acyclic));
    }

    /// Returns whether a view is acyclic, if that follows from the views that were examined.
    fn is_acyclic(&self, rules: Rules) -> Option<bool> {
        let known = self
            .state
            .examined
            .iter()
            .find(|(other, is_acyclic)| match is_acyclic {
                true => other.includes(rules),
                false => rules.includes(*other),
            });
        known.map(|(_, is_acyclic)| *is_acyclic)
    }

    /// Returns an order in which only read-write edges point backwards, under `precedence`.
    fn committed_order(&self, precedence: Precedence) -> Cow<'_, NodeOrder> {
        match self.order.is_committed_order {
            true => Cow::Borrowed(&self.order),
            false => Cow::Owned(NodeOrder::new(
                self.view(Rules(Isolation::Serializable, precedence)),
            )),
        }
    }

    /// Returns whether a search with this step limit is worth starting, and records it if not.
    fn can_afford(&mut self, level: Level, steps: u64) -> bool {
        let setup = SETUP_STEPS * u64::from(self.txns.len());
        let exhausted = self.budget.with_step_limit(steps, |it| it.spend(setup, 0));
        self.state.exhausted.extend(exhausted.map(|it| (level, it)));
        exhausted.is_none()
    }

    /// Records that a search found no violation. Those for weak levels ignore ambiguous reads.
    fn record_success(&mut self, level: Level) {
        self.state.finished.push(level);
        if self.txns.ambiguous_reads.is_empty() || level.implies(Level::SnapshotIsolation) {
            self.state.proven.push(level);
        }
    }

    fn is_solvable(&self, (rules, level): (Rules, Level)) -> bool {
        self.is_open(level)
            && self.is_acyclic(rules) == Some(true)
            && !self.state.finished.contains(&level)
            && !self.state.exhausted.contains(&(level, Exhausted::Memory))
    }

    /// Decides whether a view is acyclic, and reports a shortest cycle unless a weaker view has
    /// one. All weaker views must have been decided.
    fn search_cycles(&mut self, rules: Rules) {
        let view = self.view(rules);
        let mut weaker = Rules::all().filter(|it| rules.includes(*it) && *it != rules);
        if weaker.any(|weaker| self.is_acyclic(weaker) == Some(false)) {
            // These would be the most important anomalies once the worse ones are fixed.
            if rules.1 == Precedence::None && rules.0 != Isolation::Snapshot {
                let found = self.search(view, &self.order, Some(rules));
                found
                    .cycle
                    .iter()
                    .for_each(|cycle| self.report_cycle(cycle));
            }
            return;
        }
        let cycle = self.find_weakest_cycle(rules);
        self.record(rules, cycle.is_none());
        match cycle {
            Some(cycle) => self.report_cycle(&cycle),
            // A topological order is a version order that adds no cycle, unless it adds read-write
            // edges or overlaps of writers. The appends that nobody read add neither.
            None if rules.0 <= Isolation::Committed
                || rules.0 == Isolation::Serializable && self.txns.is_list_append =>
            {
                self.state.proven.push(rules.level());
            }
            None => {}
        }
    }

    fn search(&self, view: View<'_>, order: &NodeOrder, wanted: Option<Rules>) -> Found {
        let is_wanted = |class: Class| wanted.is_none_or(|rules| class.rules() == rules);
        self.budget
            .with_step_limit(CYCLE_STEPS, |it| find_cycle(view, order, is_wanted, it))
    }

    /// Returns a cycle of a view whose weaker views have none. Tries the cheapest methods first.
    fn find_weakest_cycle(&mut self, rules: Rules) -> Option<Cycle> {
        let view = self.view(rules);
        if self.is_acyclic(rules) == Some(true) {
            return None;
        }
        if rules.0 == Isolation::Snapshot
            && let Some(cycle) = self.search_g_single(rules.1)
        {
            return Some(cycle);
        }
        let found = self.search(view, &self.order, None);
        if found.cycle.is_some() || found.is_exhaustive {
            return found.cycle;
        }
        let stronger = match rules.0 {
            Isolation::Snapshot => Rules(Isolation::Serializable, rules.1),
            _ => rules,
        };
        let order = NodeOrder::new(self.view(stronger));
        self.record(stronger, order.is_acyclic());
        let found = self.search(view, &order, None);
        if found.cycle.is_some() || found.is_exhaustive {
            return found.cycle;
        }
        drop(order);
        (!NodeOrder::new(view).is_acyclic()).then(|| find_any_cycle(view))?
    }

    fn search_g_single(&mut self, precedence: Precedence) -> Option<Cycle> {
        let (view, order) = (
            self.view(Rules(Isolation::Committed, precedence)),
            self.committed_order(precedence),
        );
        let is_requested =
            self.requested.contains(&Level::ConsistentView) && precedence == Precedence::None;
        let steps = if is_requested { u64::MAX } else { CYCLE_STEPS };
        let found = self
            .budget
            .with_step_limit(steps, |it| find_g_single(view, &order, it));
        if found.cycle.is_none() && found.is_exhaustive && self.versions.is_total() {
            self.record_success(Level::ConsistentView);
        }
        found.cycle
    }

    fn report_cycle(&mut self, cycle: &Cycle) {
        let (class, txns) = (cycle.class(), self.txns);
        let explain = || Explanation::of_cycle(txns, cycle);
        self.findings
            .push_with(class.kind(), class.weakest_level(), explain);
    }

    /// Searches for a version order under which the view of `level` is acyclic.
    fn solve(&mut self, (rules, level): (Rules, Level), steps: u64) {
        if !self.is_solvable((rules, level)) || !self.can_afford(level, steps) {
            return;
        }
        let (view, txns) = (self.view(rules), self.txns);
        let order = if rules == STRICT {
            self.order.clone()
        } else {
            NodeOrder::new(view)
        };
        let proof = match self.budget.with_step_limit(steps, |it| {
            solve(txns, self.versions, (level, view, order), it)
        }) {
            Ok(()) => return self.record_success(level),
            Err(Failure::Exhausted(resource)) => {
                return self.state.exhausted.push((level, resource));
            }
            Err(Failure::Contradiction(proof)) => proof,
        };
        self.state.finished.push(level);
        // The solver relies on chains, and a version order that breaks one has a G-single cycle.
        // Real-time order rules out deletes without any cycle.
        let has_deletes = proof
            .claims
            .iter()
            .any(|it| matches!(it, Claim::Misses { .. }));
        let class = proof.class().join(Class(
            Shape::GSingle,
            if has_deletes {
                rules.1
            } else {
                Precedence::None
            },
        ));
        let (kind, weakest) = match level {
            Level::CursorStability if !self.versions.has_late_reads => {
                (AnomalyKind::LostUpdate, level)
            }
            _ => (class.kind(), class.weakest_level()),
        };
        if !self.findings.violates(weakest) {
            self.findings.push_with(kind, weakest, || {
                Explanation::of_contradiction(txns, kind, &proof)
            });
        }
    }

    fn search_missed_writes(&mut self, (level, rule): (Level, Rule), steps: u64) {
        let (kind, precedence) = match Level::ReadAtomic.implies(level) {
            true => (AnomalyKind::FracturedRead, Precedence::None),
            false => (AnomalyKind::StaleRead, Precedence::Process),
        };
        let rules = Rules(Isolation::Committed, precedence);
        if !self.is_solvable((rules, level)) || !self.can_afford(level, steps) {
            return;
        }
        let (start, txns) = (
            (
                self.view(rules),
                self.committed_order(precedence).into_owned(),
            ),
            self.txns,
        );
        match self.budget.with_step_limit(steps, |it| {
            find_missed_write(txns, start, (level, rule), it)
        }) {
            Ok(None) => self.record_success(level),
            Ok(Some(found)) => self.findings.push_with(kind, level, || {
                Explanation::of_missed_write(txns, kind, &found)
            }),
            Err(resource) => self.state.exhausted.push((level, resource)),
        }
    }
}
