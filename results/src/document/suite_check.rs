//! `splitbrain/suite-check/1`: the result of mutation testing for a suite. The suite grades a
//! correct program and variants of it, each of which is either broken or still correct.

use checker::Verdict;
use serde::Serialize;

use super::ItemResult;

/// The output of `check-suite --format json`.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct SuiteCheckDocument {
    /// The name and version of this format.
    pub schema: &'static str,
    /// The name of the suite.
    pub suite: String,
    /// Valid if the correct program passes and every variant has the expected result or an
    /// exception, which is a reason recorded in the suite or workload file. At least one variant
    /// must be applicable.
    pub verdict: Verdict,
    /// The seeds with which every program was graded.
    pub seeds: Vec<String>,
    /// The directory that contains the runs: `0` for the correct program, and `1` onwards for the
    /// variants.
    pub record: String,
    /// Whether every default variant was graded by every item that it affects. Only then does an
    /// empty `ItemCoverage::catches` mean that the item detects no bug.
    pub exhaustive: bool,
    /// The items, in the order of the suite. An item of a nested suite has the id `OUTER/INNER`.
    pub items: Vec<ItemCoverage>,
    /// The results of the automatically derived variants, the workload's injected bugs, and the
    /// programs passed to `--broken`.
    pub variants: Vec<VariantResult>,
    /// The names of the broken variants that fail no item and have no recorded exception.
    pub survivors: Vec<String>,
}

/// A suite item and the broken variants that it catches.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct ItemCoverage {
    /// The item's id.
    pub id: String,
    /// The verdict of the correct program.
    pub right: Verdict,
    /// The reason why the correct program did not pass, if it did not.
    pub note: String,
    /// The names of the broken variants that fail this item, while the correct program does not.
    pub catches: Vec<String>,
    /// A description of the bugs that this item cannot catch, if it is a transcript.
    pub blind_spots: Option<String>,
}

impl ItemCoverage {
    /// Creates an entry from the correct program's result, with an empty `catches`.
    #[must_use]
    pub fn new(id: &str, correct: &ItemResult, blind_spots: Option<String>) -> Self {
        Self {
            id: id.to_owned(),
            right: correct.verdict,
            note: correct.note.clone(),
            catches: Vec::new(),
            blind_spots,
        }
    }
}

/// The result of one variant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct VariantResult {
    /// The name of the variant or bug, or the command of `--broken`.
    pub name: String,
    /// The result, compared with the expectation.
    pub outcome: VariantOutcome,
    /// The items that the variant fails. For `unknown`, the items without a verdict.
    pub items: Vec<String>,
    /// The explanation of the outcome: the recorded exception, the evidence for `not-applicable`,
    /// or the note of the first of `items`.
    pub reason: String,
    /// The directory that contains the variant's runs, if there are any.
    pub record: Option<String>,
    /// The items in which the variant's points depend on the seed.
    pub unstable: Vec<UnstableItem>,
}

/// An item that gave one program different points for different seeds.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct UnstableItem {
    /// The item's id.
    pub id: String,
    /// The points for each of the document's `seeds`.
    pub points: Vec<super::Points>,
}

/// The result of a variant, compared with the expectation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum VariantOutcome {
    /// A broken variant failed an item with every seed.
    Caught,
    /// A broken variant failed no item, and the suite records no exception for it.
    Survived,
    /// A broken variant failed no item, and the suite records that the assignment allows its
    /// behavior.
    Allowed,
    /// A correct variant kept every point.
    Passed,
    /// A correct variant lost points, and the suite records no exception for it.
    Failed,
    /// A correct variant lost points, and the suite records that the assignment forbids its
    /// behavior.
    Forbidden,
    /// The variant cannot differ from the correct program.
    NotApplicable,
    /// An item had no verdict, so the result is not known.
    Unknown,
}

impl VariantOutcome {
    /// Returns the outcome's contribution to the verdict on the suite.
    #[must_use]
    pub fn verdict(self) -> Verdict {
        match self {
            Self::Survived | Self::Failed => Verdict::Invalid,
            Self::Unknown => Verdict::Unknown,
            _ => Verdict::Valid,
        }
    }

    /// Returns the label for tables. Outcomes that need attention are in upper case.
    #[must_use]
    pub fn label(self) -> &'static str {
        match self {
            Self::Caught => "caught",
            Self::Survived => "SURVIVED",
            Self::Allowed => "allowed",
            Self::Passed => "passed",
            Self::Failed => "LOST POINTS",
            Self::Forbidden => "forbidden",
            Self::NotApplicable => "not applicable",
            Self::Unknown => "UNKNOWN",
        }
    }
}

impl SuiteCheckDocument {
    /// Creates the document, and fills in each item's `catches` from `variants`. The caller sets
    /// `seeds`, `record` and `exhaustive`.
    #[must_use]
    pub fn new(suite: &str, mut items: Vec<ItemCoverage>, variants: Vec<VariantResult>) -> Self {
        for item in &mut items {
            item.catches = variants
                .iter()
                .filter(|variant| variant.outcome == VariantOutcome::Caught)
                .filter(|variant| variant.items.contains(&item.id))
                .map(|variant| variant.name.clone())
                .collect();
        }
        let survivors = variants
            .iter()
            .filter(|variant| variant.outcome == VariantOutcome::Survived)
            .map(|variant| variant.name.clone())
            .collect();

        let item_verdicts = items.iter().map(|item| item.right);
        let variant_verdicts = variants
            .iter()
            .filter(|variant| variant.outcome != VariantOutcome::NotApplicable)
            .map(|variant| variant.outcome.verdict());
        Self {
            schema: "splitbrain/suite-check/1",
            suite: suite.to_owned(),
            verdict: Verdict::merge(item_verdicts).max(Verdict::merge(variant_verdicts)),
            seeds: Vec::new(),
            record: String::new(),
            exhaustive: false,
            survivors,
            items,
            variants,
        }
    }
}
