//! The judgement of a history.

use std::collections::BTreeMap;

use serde_json::Value;

use super::coverage::Coverage;
use super::level_report::LevelReport;
use crate::Verdict;
use crate::levels::Level;
use crate::recorded::{CommonFunction, History, Val};
use crate::run::{Anomaly, CheckResult, Findings};
use crate::search::{Exhausted, Standstill};
use crate::words::counted;

/// An operation that the model does not support.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsupportedOp {
    /// The line of its invocation, from 1.
    pub line: u32,
    /// What is wrong with it, and what the model has.
    pub what: String,
}

impl std::fmt::Display for UnsupportedOp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}: {}", self.line, self.what)
    }
}

impl std::error::Error for UnsupportedOp {}

/// The judgement of a history.
#[derive(Debug, Clone, Default)]
pub struct Judgement {
    /// The name of one object: `register`.
    pub noun: &'static str,
    /// Number of objects.
    pub objects: usize,
    /// Number of operations that were judged: all but those that certainly had no effect, and
    /// indeterminate reads.
    pub judged: usize,
    /// Whether the history could have revealed an error.
    pub coverage: Coverage,
    /// The violations: one for each object that is not linearizable, or the first few of each kind
    /// in the copies of a replicated object.
    pub violations: Vec<Violation>,
    /// Number of violations, including those that are not kept.
    pub violation_count: u64,
    /// The undecided objects.
    pub undecided: Vec<Undecided>,
    /// Number of objects by the method that judged them.
    pub methods: BTreeMap<&'static str, usize>,
    /// Linearizations by object, if they were asked for: operations by number.
    pub orders: Vec<(Val, Vec<u32>)>,
    /// The level of consistency that the history was judged by.
    pub level: Level,
    /// The results for all levels, if a weaker one was asked for.
    pub levels: Option<LevelReport>,
    /// Why the verdict is unknown although there is no violation and no undecided object.
    pub doubt: Option<String>,
    /// What a valid history shows, if that is more than its level.
    pub finding: Option<String>,
    /// Measurements without a verdict.
    pub figures: BTreeMap<&'static str, Value>,
}

impl Judgement {
    /// A judgement with these violations.
    pub(super) fn of(findings: Findings<Violation>) -> Self {
        Self {
            violation_count: findings.count(),
            violations: findings.into_kept(),
            ..Self::default()
        }
    }

    /// Valid, invalid, or unknown. A history without judged operations is unknown.
    #[must_use]
    pub fn verdict(&self) -> Verdict {
        if !self.violations.is_empty() {
            Verdict::Invalid
        } else if !self.undecided.is_empty() || self.doubt.is_some() || self.judged == 0 {
            Verdict::Unknown
        } else {
            Verdict::Valid
        }
    }

    /// The verdict in a sentence.
    #[must_use]
    pub fn summary(&self) -> String {
        let (objects, level) = (self.objects, self.level.adjective());
        let all = match self.noun {
            noun if noun.ends_with('x') && objects != 1 => format!("{objects} {noun}es"),
            noun => counted(objects, noun),
        };
        let verdict = self.verdict();
        match (verdict, &self.doubt, &self.finding) {
            (Verdict::Unknown, Some(doubt), _) => return doubt.clone(),
            (Verdict::Valid, _, Some(finding)) => return finding.clone(),
            _ => {}
        }
        match verdict {
            Verdict::Valid if objects == 1 => format!("The history is {level}."),
            Verdict::Valid => format!("All {all} are {level}."),
            Verdict::Invalid if objects == 1 => format!("The history is not {level}."),
            Verdict::Invalid => {
                let broken = self.violations.len();
                let verb = if broken == 1 { "is" } else { "are" };
                format!("{broken} of {all} {verb} not {level}.")
            }
            Verdict::Unknown if self.judged == 0 => {
                "Nothing was checked: no operation completed with a usable result.".to_owned()
            }
            Verdict::Unknown if objects == 1 => {
                "No violation was found, but the check did not finish.".to_owned()
            }
            Verdict::Unknown => {
                let open = self.undecided.len();
                format!("No violation was found, but the check did not finish for {open} of {all}.")
            }
        }
    }

    /// The judgement as the result of a check of a run.
    #[must_use]
    pub fn into_check(self, name: &str, history: &History) -> CheckResult {
        let (verdict, summary) = (self.verdict(), self.summary());
        let anomalies: Vec<Anomaly> = self.violations.iter().map(|v| v.anomaly(history)).collect();
        let count = self.violation_count.max(anomalies.len() as u64);
        let mut result = match verdict {
            Verdict::Unknown => CheckResult::unknown(name, summary),
            _ => Findings::counted(anomalies, count).into_result(name, &summary),
        };
        let figures = self.figures.into_iter();
        result
            .figures
            .extend(figures.map(|(name, figure)| (name.to_owned(), figure)));
        result
    }
}

/// A violation: recorded operations that are not linearizable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// The key of the object, or null.
    pub key: Val,
    /// The element of the object, where elements are judged by themselves, or null.
    pub element: Val,
    /// The kind of anomaly, one of those that are explained.
    pub kind: &'static str,
    /// The label of the anomaly, the key if there is one, and the actual and expected result.
    pub summary: String,
    /// Why that is impossible, a sentence for each step.
    pub steps: Vec<String>,
    /// The operations of these sentences, by number, in the order of their calls.
    pub ops: Vec<u32>,
    /// These operations and those that they depend on: not linearizable by themselves.
    pub proof: Vec<u32>,
}

impl Violation {
    /// The violation as it appears in the document of a run, which identifies operations by the
    /// position of their invocation.
    fn anomaly(&self, history: &History) -> Anomaly {
        let mut anomaly = Anomaly::new(self.kind, self.summary.clone());
        for step in &self.steps {
            anomaly.summary += &format!(" {step}");
        }
        let call = |op: &u32| u64::from(history.ops[*op as usize].call);
        anomaly.ops = self.ops.iter().map(call).collect();
        // The nodes whose answers are wrong, if the violation shows in answers.
        let is_read = |op: &&u32| history.ops[**op as usize].common == CommonFunction::Read;
        let has_read = self.ops.iter().any(|op| is_read(&op));
        for op in self.ops.iter().filter(|op| !has_read || is_read(op)) {
            let node = history.values.show(history.origin(*op).node);
            let node = node.trim_matches('"').to_owned();
            if !anomaly.nodes.contains(&node) {
                anomaly.nodes.push(node);
            }
        }
        anomaly
    }
}

/// An object whose linearizability is undecided.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Undecided {
    /// The key of the object, or null.
    pub key: Val,
    /// The element of the object, where elements are judged by themselves, or null.
    pub element: Val,
    /// The resource that was lacking.
    pub lacking: Exhausted,
    /// The operations up to this line are linearizable.
    pub fits_to_line: u32,
    /// The last line of the object.
    pub last_line: u32,
    /// Number of events, from the first one, for which all possibilities are explored.
    pub explored: usize,
    /// Total number of events, of operations that matter.
    pub events: usize,
    /// Why the search got no further, if most of the budget was spent in one place.
    pub standstill: Option<Standstill>,
    /// Sentences about what is proved of all operations.
    pub conditions: &'static [&'static str],
}
