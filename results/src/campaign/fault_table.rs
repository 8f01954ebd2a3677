//! The table of roles and faults.

use std::collections::BTreeMap;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::campaign::{Injection, Pattern};

use super::anomalies::{Category, CellFailure};
use super::memory::CellMemory;
use super::records::Origin;
use super::run_record::RunRecord;

/// The role in the rows of harsh, aimed and combined runs.
const ANY_ROLE: &str = "any";

/// The outcome of an injection.
// A higher number outranks a lower one. In the published schema, new variants must come last.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
pub enum InjectionOutcome {
    /// No run has tested it.
    #[default]
    NotTried = 0,
    /// The run passed.
    Passed = 1,
    /// The run passed, but took long to recover.
    RecoveredLate = 2,
    /// The run reached no verdict.
    Unknown = 4,
    /// A test got an error while its server was down.
    OutageError = 5,
    /// The run failed in any other way.
    Failed = 6,
    /// The run failed with an accepted finding.
    Known = 3,
}

impl InjectionOutcome {
    fn of_run(run: &RunRecord, failures: &[CellFailure]) -> Self {
        let is_known =
            find_failure(run, failures).is_some_and(|failure| failure.accepted.is_some());
        match run.verdict {
            Verdict::Invalid if is_known => Self::Known,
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
            Self::RecoveredLate | Self::Known | Self::Unknown | Self::OutageError => {
                Some(Verdict::Unknown)
            }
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
    /// The campaign that has done those runs, if it was an earlier one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<Origin>,
}

impl InjectionResult {
    /// Returns the result of each injection among the runs of a cell.
    pub(super) fn from_runs<'a>(
        runs: &[&'a RunRecord],
        failures: &[CellFailure],
    ) -> BTreeMap<&'a Injection, Self> {
        let mut results = BTreeMap::<_, Self>::new();
        for run in runs {
            if let Some(injection) = &run.injection {
                results.entry(injection).or_default().add(run, failures);
            }
        }
        results
    }

    /// Returns the result as later campaigns show it. They do not have its run.
    pub(super) fn for_later(self, origin: &Origin) -> Self {
        Self {
            id: String::new(),
            earlier: Some(origin.clone()),
            ..self
        }
    }

    fn add(&mut self, run: &RunRecord, failures: &[CellFailure]) {
        let outcome = InjectionOutcome::of_run(run, failures);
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
                earlier: None,
            };
        } else if outcome == self.outcome {
            self.count += 1;
        }
    }

    /// Returns the text of its table cell.
    pub(crate) fn label(&self) -> String {
        match &self.earlier {
            Some(origin) => format!("{} ({})", self.describe_outcome(), origin.day()),
            None => self.describe_outcome(),
        }
    }

    fn describe_outcome(&self) -> String {
        let word = match self.outcome {
            InjectionOutcome::NotTried => return "not tried".to_owned(),
            InjectionOutcome::RecoveredLate => {
                return format!("late: {} s", self.late_s.unwrap_or_default());
            }
            InjectionOutcome::Passed => "passed",
            InjectionOutcome::Known => "known",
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
        earlier: Option<&CellMemory>,
    ) -> Vec<Self> {
        if planned.is_empty() {
            return Vec::new();
        }

        let mut results = InjectionResult::from_runs(runs, failures);
        let remembered = earlier.map_or(&[][..], |known| &known.table);
        for injection in planned {
            let result = results.entry(injection).or_default();
            if result.outcome == InjectionOutcome::NotTried
                && let Some((_, entry)) = remembered.iter().find(|(other, _)| other == injection)
            {
                result.clone_from(entry);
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
            let name = match find_failure(run, failures).map(|failure| &failure.finding.faults[..])
            {
                None => "combined".to_owned(),
                Some([]) => "none".to_owned(),
                Some(faults) => faults.join(" + "),
            };
            results.entry(name).or_default().add(run, failures);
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

/// Returns the finding under which a failed run counts.
fn find_failure<'a>(run: &RunRecord, failures: &'a [CellFailure]) -> Option<&'a CellFailure> {
    failures.iter().find(|failure| {
        failure.is_conclusive() && failure.numbers.binary_search(&run.number).is_ok()
    })
}
