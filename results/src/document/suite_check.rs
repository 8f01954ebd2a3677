//! `splitbrain/suite-check/1`: what the items of a suite catch.

use checker::Verdict;
use serde::Serialize;

use super::grade::GradeDocument;

/// What `check-suite --format json` prints.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct SuiteCheckDocument {
    /// The name and version of this format.
    pub schema: &'static str,
    /// The suite's name.
    pub suite: String,
    /// Valid if the right program passes, no broken one does, and every item catches one.
    pub verdict: Verdict,
    /// The seed of all gradings.
    pub seed: String,
    /// The directory with their runs: the right program in `0`, the broken ones from `1` on.
    pub record: String,
    /// The items, in the order of the suite.
    pub items: Vec<CheckedItem>,
    /// The broken programs that no item catches.
    pub survivors: Vec<String>,
}

/// What one item catches.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct CheckedItem {
    /// The item's id.
    pub id: String,
    /// The verdict of the right program.
    pub right: Verdict,
    /// Why that is not valid.
    pub note: String,
    /// The broken programs that fail it, while the right one passes.
    pub catches: Vec<String>,
    /// What a transcript cannot catch.
    pub blind_spots: Option<String>,
}

impl SuiteCheckDocument {
    /// Compares the grades of broken programs, each with its name, with that of a right one.
    #[must_use]
    pub fn new(right: &GradeDocument, broken: &[(String, GradeDocument)]) -> Self {
        let items = right.items.iter().enumerate().map(|(at, item)| {
            let tells =
                |other: Verdict| (item.verdict, other) == (Verdict::Valid, Verdict::Invalid);
            let caught = broken
                .iter()
                .filter(|(_, grade)| tells(grade.items[at].verdict));
            CheckedItem {
                id: item.id.clone(),
                right: item.verdict,
                note: item.note.clone(),
                catches: caught.map(|(name, _)| name.clone()).collect(),
                blind_spots: None,
            }
        });
        let items: Vec<CheckedItem> = items.collect();
        let names = broken.iter().map(|(name, _)| name.clone());
        let survivors: Vec<String> = names
            .filter(|name| items.iter().all(|item| !item.catches.contains(name)))
            .collect();
        let is_sharp = survivors.is_empty() && items.iter().all(|item| !item.catches.is_empty());
        Self {
            schema: "splitbrain/suite-check/1",
            suite: right.suite.clone(),
            verdict: match right.verdict {
                Verdict::Valid if !is_sharp => Verdict::Invalid,
                verdict => verdict,
            },
            seed: String::new(),
            record: String::new(),
            items,
            survivors,
        }
    }
}
