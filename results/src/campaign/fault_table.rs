//! The table of roles and faults.

use std::collections::BTreeMap;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::{Injection, Pattern};

use super::anomalies::{Category, CellFailure};
use super::run_record::RunRecord;

/// The role in the rows of harsh, aimed and combined runs.
const ANY_ROLE: &str = "any";

/// The outcome of an injection. A later variant outranks an earlier one.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum InjectionOutcome {
    /// No run has tested it.
    #[default]
    NotTried,
    /// The run passed.
    Passed,
    /// The run passed, but took long to recover.
    RecoveredLate,
    /// The run reached no verdict.
    Unknown,
    /// A test got an error while its server was down.
    OutageError,
    /// The run failed in any other way.
    Failed,
}

impl InjectionOutcome {
    fn of_run(run: &RunRecord) -> Self {
        match run.verdict {
            Verdict::Valid if run.late_s.is_some() => Self::RecoveredLate,
            Verdict::Valid => Self::Passed,
            Verdict::Unknown if run.untested => Self::NotTried,
            Verdict::Unknown => Self::Unknown,
            Verdict::Invalid
                if Category::new(run.verdict, &run.symptom.kind) == Category::Outage =>
            {
                Self::OutageError
            }
            Verdict::Invalid => Self::Failed,
        }
    }

    /// Returns the verdict whose color it has in a table, if any.
    pub(crate) fn severity(self) -> Option<Verdict> {
        match self {
            Self::NotTried => None,
            Self::Passed => Some(Verdict::Valid),
            Self::RecoveredLate | Self::Unknown | Self::OutageError => Some(Verdict::Unknown),
            Self::Failed => Some(Verdict::Invalid),
        }
    }
}

/// The runs with one injection.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct InjectionResult {
    /// The worst outcome.
    pub outcome: InjectionOutcome,
    /// The number of runs with that outcome.
    pub count: usize,
    /// The number of runs that have tested the injection.
    pub runs: usize,
    /// The ID of the first run with that outcome, or else an empty string.
    pub id: String,
    /// The seconds after which that run recovered, if it was late.
    pub late_s: Option<u64>,
}

impl InjectionResult {
    fn add(&mut self, run: &RunRecord) {
        let outcome = InjectionOutcome::of_run(run);
        if outcome == InjectionOutcome::NotTried {
            return;
        }
        self.runs += 1;
        if outcome > self.outcome {
            *self = Self {
                outcome,
                count: 1,
                runs: self.runs,
                id: run.id.clone(),
                late_s: run.late_s,
            };
        } else if outcome == self.outcome {
            self.count += 1;
        }
    }

    /// Returns the text of its table cell.
    pub(crate) fn label(&self) -> String {
        let word = match self.outcome {
            InjectionOutcome::NotTried => return "not tried".to_owned(),
            InjectionOutcome::RecoveredLate => {
                return format!("late: {} s", self.late_s.unwrap_or_default());
            }
            InjectionOutcome::Passed => "passed",
            InjectionOutcome::Unknown => "unknown",
            InjectionOutcome::OutageError => "error",
            InjectionOutcome::Failed => "failed",
        };
        format!("{word} {}/{}", self.count, self.runs)
    }
}

/// The results of one kind of fault on one role.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct FaultRow {
    /// The name of a process, or `leader`, `all nodes`, `client` or `any`.
    pub role: String,
    /// The kind of fault. For `any`, the kinds that a failure needs, or else `combined`.
    pub fault: String,
    /// The result for each pattern that applies.
    pub results: BTreeMap<Pattern, InjectionResult>,
}

impl FaultRow {
    /// Returns a row for each role and fault in `planned`, followed by those of the other runs.
    pub(super) fn from_runs(
        planned: &[Injection],
        runs: &[&RunRecord],
        failures: &[CellFailure],
    ) -> Vec<Self> {
        if planned.is_empty() {
            return Vec::new();
        }

        let mut results: BTreeMap<&Injection, InjectionResult> = planned
            .iter()
            .map(|injection| (injection, InjectionResult::default()))
            .collect();
        for run in runs {
            if let Some(injection) = &run.injection {
                results.entry(injection).or_default().add(run);
            }
        }

        let mut rows = BTreeMap::new();
        for (
            Injection {
                role,
                fault,
                pattern,
            },
            result,
        ) in results
        {
            let row = rows.entry((role, fault.as_str())).or_insert_with(|| Self {
                role: role.clone(),
                fault: fault.to_string(),
                results: BTreeMap::new(),
            });
            row.results.insert(*pattern, result);
        }
        let mut rows = Vec::from_iter(rows.into_values());
        rows.extend(Self::for_combined_runs(runs, failures));
        rows
    }

    /// Returns the rows of the runs whose faults hit any role. A failed run counts under the
    /// faults that its finding needs.
    fn for_combined_runs(runs: &[&RunRecord], failures: &[CellFailure]) -> Vec<Self> {
        let mut results = BTreeMap::<String, InjectionResult>::new();
        for run in runs.iter().filter(|run| run.injection.is_none()) {
            let name = match find_needed_faults(run, failures) {
                None => "combined".to_owned(),
                Some([]) => "none".to_owned(),
                Some(faults) => faults.join(" + "),
            };
            results.entry(name).or_default().add(run);
        }

        let to_row = |(fault, result)| Self {
            role: ANY_ROLE.to_owned(),
            fault,
            results: BTreeMap::from([(Pattern::Repeated, result)]),
        };
        results.into_iter().map(to_row).collect()
    }

    /// Returns the results in the order of the columns.
    pub(crate) fn columns(&self) -> [Option<&InjectionResult>; 3] {
        Pattern::ALL.map(|pattern| self.results.get(&pattern))
    }
}

/// Returns the fewest faults of a failed run that are known to cause its finding.
fn find_needed_faults<'a>(run: &'a RunRecord, failures: &'a [CellFailure]) -> Option<&'a [String]> {
    if run.verdict != Verdict::Invalid {
        return None;
    }

    let has_finding = |failure: &&CellFailure| {
        failure.key == run.symptom || failure.consequences.contains_key(&run.symptom)
    };
    let triggers = failures
        .iter()
        .filter(has_finding)
        .flat_map(|failure| &failure.triggers);
    let mut known = triggers.map(|trigger| &trigger.faults);
    let needed = known.find(|faults| faults.iter().all(|fault| run.faults.contains(fault)));
    Some(needed.unwrap_or(&run.faults))
}
