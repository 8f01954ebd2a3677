//! The result of one item of a suite.

use checker::Verdict;
use checker::report::AnomalyKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ItemCause, Points, UncaughtError, VerdictDocument};

/// The result of one suite item.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ItemResult {
    /// The item id.
    pub id: String,
    /// A short description of the item.
    pub title: String,
    /// The program that the item ran, if each item has its own.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub program: String,
    /// The verdict for this item.
    pub verdict: Verdict,
    /// The points earned.
    pub points: Points,
    /// If the teacher has set `points`, those that the program earned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earned_points: Option<Points>,
    /// The maximum number of points.
    pub max_points: u32,
    /// Whether the item checks so little that passing it is weak evidence of correctness.
    pub weak: bool,
    /// The time taken, in seconds.
    pub time_s: f64,
    /// The reason for a failure, or a warning about an item that passed.
    pub note: String,
    /// Whether the item passed only because it is lenient, and would fail with `--strict`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_excused: bool,
    /// A short label for the cause of the failure. Items that failed for the same reason have the
    /// same label.
    #[serde(default, skip_serializing_if = "ItemCause::is_none")]
    #[schemars(with = "String")]
    pub cause: ItemCause,
    /// The kind of failure of a transcript, such as `wrong body.value`. Unlike `cause`, it has no
    /// details of the program.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub kind: String,
    /// The expected transcript lines that did not match, in machine-readable form.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mismatches: Vec<Mismatch>,
    /// The last requests and responses, up to the first mismatch.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub requests: Vec<String>,
    /// The first mismatch formatted for display, as lines of at most 80 columns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The last lines of the program's stderr if a transcript failed, or the compiler's output if
    /// the build failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stderr_tail: Vec<String>,
    /// The first error that ended a thread of the program, even if the item passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uncaught: Option<UncaughtError>,
    /// The Gradescope visibility of the item, if the suite sets one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub visibility: Option<String>,
    /// The rules of a nested suite.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub rules: String,
    /// The items of a nested suite.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<ItemResult>,
    /// The runs performed for this item.
    pub runs: Vec<VerdictDocument>,
}

impl ItemResult {
    /// Creates a result that earns `max_points` if `verdict` is valid, and no points otherwise.
    #[must_use]
    pub fn new(id: &str, title: &str, verdict: Verdict, max_points: u32) -> Self {
        Self {
            id: id.to_owned(),
            title: title.to_owned(),
            verdict,
            points: if verdict == Verdict::Valid {
                max_points.into()
            } else {
                Points::default()
            },
            earned_points: None,
            max_points,
            program: String::new(),
            weak: false,
            time_s: 0.0,
            note: String::new(),
            is_excused: false,
            cause: ItemCause::None,
            kind: String::new(),
            mismatches: Vec::new(),
            requests: Vec::new(),
            details: Vec::new(),
            stderr_tail: Vec::new(),
            uncaught: None,
            rules: String::new(),
            items: Vec::new(),
            runs: Vec::new(),
            visibility: None,
        }
    }

    /// Adds an uncaught error, and starts the note with it.
    #[must_use]
    pub fn with_uncaught(mut self, uncaught: Option<UncaughtError>) -> Self {
        if let Some(error) = &uncaught {
            let label = if self.verdict == Verdict::Valid {
                "Warning: "
            } else {
                ""
            };
            self.note = format!("{label}{error} {}", self.note)
                .trim_end()
                .to_owned();
        }
        Self { uncaught, ..self }
    }

    /// Returns whether the state of the machine may have kept this item from being decided.
    #[must_use]
    pub fn is_worth_retrying(&self) -> bool {
        self.leaves()
            .iter()
            .any(|item| item.cause.is_worth_retrying())
    }

    /// Returns whether the item has no current result.
    #[must_use]
    pub fn is_pending(&self) -> bool {
        self.cause == ItemCause::NotRun
    }

    /// Returns the leaf items of a nested suite, or just this item if it has no children.
    #[must_use]
    pub fn leaves(&self) -> Vec<&Self> {
        if self.items.is_empty() {
            return vec![self];
        }
        self.items.iter().flat_map(Self::leaves).collect()
    }

    /// Returns the first run that did not pass, or `None` if the item as a whole passed.
    #[must_use]
    pub fn failed_run(&self) -> Option<&VerdictDocument> {
        if self.verdict == Verdict::Valid {
            return None;
        }
        // A search goes on after a run that has tested too little.
        let failed = self.runs.iter().filter(|run| run.verdict != Verdict::Valid);
        failed.min_by_key(|run| run.is_untested())
    }

    /// Returns the title, or else the id.
    pub(crate) fn name(&self) -> &str {
        if self.title.is_empty() {
            &self.id
        } else {
            &self.title
        }
    }

    /// Names a failure by what went wrong, and where. An item that never ran is not to blame.
    pub(crate) fn failure_title(&self) -> String {
        let kind = self.failure_kind();
        let mut label = match AnomalyKind::from_id(kind) {
            _ if self.uncaught.is_some() => "Uncaught error".to_owned(),
            Some(anomaly) if anomaly.label() != kind => anomaly.label().to_owned(),
            _ => kind.replace('-', " "),
        };
        if let Some(first_letter) = label.get_mut(..1) {
            first_letter.make_ascii_uppercase();
        }
        if self.has_run() {
            label += &format!(" in item {}", self.id);
        }
        label
    }

    /// Returns whether a failed item got as far as running the program.
    #[must_use]
    pub fn has_run(&self) -> bool {
        !self.runs.is_empty() || !self.kind.is_empty()
    }

    /// Returns the points earned, or `None` if the item is undecided.
    pub(crate) fn decided_points(&self) -> Option<Points> {
        (self.verdict != Verdict::Unknown || self.is_adjusted()).then_some(self.points)
    }

    /// Returns the points that the item has not earned.
    pub(crate) fn lost_points(&self) -> Points {
        Points::from(self.max_points).saturating_sub(self.points)
    }

    /// Returns whether the teacher has set the points.
    pub(crate) fn is_adjusted(&self) -> bool {
        self.earned_points.is_some()
    }

    /// Returns a label for the cause of the failure. It omits program-specific details, so it can
    /// group the failures of different submissions.
    #[must_use]
    pub fn failure_kind(&self) -> &str {
        match self.failed_run() {
            Some(run) => run.cause(),
            None if !self.kind.is_empty() => &self.kind,
            None if !self.cause.is_none() => self.cause.as_ref(),
            None if self.verdict == Verdict::Unknown => "undecided",
            None => "unexpected-result",
        }
    }

    /// Returns the Gradescope visibility that keeps this item, or one inside it, from students. If
    /// there are several, returns the one that hides it longest.
    #[must_use]
    pub fn hidden_until(&self) -> Option<&str> {
        self.items
            .iter()
            .filter_map(Self::hidden_until)
            .chain(self.own_restriction())
            .max_by_key(|visibility| match *visibility {
                "hidden" => 2,
                "after_published" => 1,
                _ => 0,
            })
    }

    /// Returns the visibility of this item itself, if it keeps the item from students.
    fn own_restriction(&self) -> Option<&str> {
        self.visibility
            .as_deref()
            .filter(|visibility| *visibility != "visible")
    }

    pub(super) fn has_hidden_items(&self) -> bool {
        self.hidden_until().is_some()
    }

    /// Returns the part of this item that students may see, if there is one. A nested suite is
    /// scored on its visible items, with their share of the points.
    #[must_use]
    pub fn without_hidden_items(&self) -> Option<Self> {
        if !self.has_hidden_items() {
            return Some(self.clone());
        }
        if self.own_restriction().is_some() {
            return None;
        }

        let items: Vec<Self> = self
            .items
            .iter()
            .filter_map(Self::without_hidden_items)
            .collect();
        let first_failure = items.iter().find(|item| item.verdict != Verdict::Valid);
        let example = first_failure.or(items.first())?.clone();

        // Convert the points of the nested suite to those of this item.
        let suite_max: u64 = self
            .items
            .iter()
            .map(|item| u64::from(item.max_points))
            .sum();
        let scale = |points: u64| (u64::from(self.max_points) * points / suite_max.max(1)) as u32;
        let visible_points = items.iter().map(|item| item.points.floor()).sum();
        let visible_max = items.iter().map(|item| u64::from(item.max_points)).sum();

        Some(Self {
            id: self.id.clone(),
            title: self.title.clone(),
            rules: self.rules.clone(),
            verdict: Verdict::merge(items.iter().map(|item| item.verdict)),
            points: scale(visible_points).into(),
            max_points: scale(visible_max),
            items,
            ..example
        })
    }
}

/// An expected transcript line that the program's output did not match.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Mismatch {
    /// The expected line.
    pub expected: String,
    /// The closest line of the actual output, if any.
    pub actual: Option<String>,
    /// A description of the difference.
    pub difference: String,
}
