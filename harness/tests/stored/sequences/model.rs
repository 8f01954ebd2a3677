//! The model of a class: its latest inputs, and the points that a fresh grading of them gives.

use std::collections::{BTreeMap, BTreeSet};

/// The students of the roster.
pub(super) const STUDENTS: [&str; 3] = ["ada", "bob", "cal"];
/// The student whose total the overrides set.
pub(super) const ADJUSTED: &str = "bob";
pub(super) const ADJUSTED_TOTAL: &str = "1.5";

/// One version of a student's files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Work {
    /// A number that no other version has.
    pub(super) version: usize,
    /// Whether its library is wrong.
    pub(super) is_broken: bool,
}

/// The ways in which the teacher edits the suite.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Suite {
    /// Whether the run `many` has 8 points instead of 2.
    pub(super) is_reweighed: bool,
    /// Whether the transcript `two` expects the answer of a broken program.
    pub(super) is_inverted: bool,
    /// Whether it has the item that every program passes.
    pub(super) has_third_item: bool,
}

impl Suite {
    /// Returns the points of `two`, `many` and the third item.
    fn weights(self) -> [u32; 3] {
        let many = if self.is_reweighed { 8 } else { 2 };
        [1, many, 4 * u32::from(self.has_third_item)]
    }

    fn max_points(self) -> u32 {
        self.weights().iter().sum()
    }
}

/// The inputs that one command names. Those that are `None` are left out.
#[derive(Debug, Clone)]
pub(super) struct Named {
    pub(super) folder: BTreeMap<&'static str, Work>,
    pub(super) suite: Suite,
    /// Whether the overrides have an adjustment, with a new reason.
    pub(super) is_adjusted: Option<bool>,
    /// Whether a build command deletes the library, or that command is forgotten.
    pub(super) has_build: Option<bool>,
    pub(super) has_all_items: bool,
}

/// The latest inputs of a class.
#[derive(Debug, Clone, Default, PartialEq)]
pub(super) struct Model {
    pub(super) work: BTreeMap<&'static str, Work>,
    /// The versions that the class has ever had. None of them replaces a later one.
    seen: BTreeSet<Work>,
    pub(super) suite: Suite,
    /// The suite's maximum when the adjustment was set.
    pub(super) adjusted_for: Option<u32>,
    pub(super) has_build: bool,
    /// Whether the last command has run all items to their end, so that no cell may be missing.
    pub(super) is_complete: bool,
}

impl Model {
    /// Returns the class after a command.
    pub(super) fn after(&self, named: &Named) -> Self {
        let mut model = self.clone();
        for (student, work) in &named.folder {
            if model.seen.insert(*work) {
                model.work.insert(student, *work);
            }
        }
        model.suite = named.suite;
        if let Some(is_adjusted) = named.is_adjusted {
            model.adjusted_for = is_adjusted.then(|| named.suite.max_points());
        }
        model.has_build = named.has_build.unwrap_or(self.has_build);
        model.is_complete = named.has_all_items;
        model
    }

    /// Returns the student's cell in the gradebook once everything has run.
    pub(super) fn cell(&self, student: &str) -> String {
        if let Some(maximum) = self.adjusted_for.filter(|_| student == ADJUSTED) {
            let is_confirmed = maximum == self.suite.max_points();
            return String::from(if is_confirmed { ADJUSTED_TOTAL } else { "" });
        }
        let Some(work) = self.work.get(student) else {
            return String::new();
        };

        let is_correct = self.has_build || !work.is_broken;
        let passes = [is_correct != self.suite.is_inverted, is_correct, true];
        let items = self.suite.weights().into_iter().zip(passes);
        let points: u32 = items
            .map(|(points, passes)| points * u32::from(passes))
            .sum();
        points.to_string()
    }

    /// Returns whether this class may export these `cells`.
    pub(super) fn allows(&self, cells: &[String]) -> bool {
        STUDENTS.iter().zip(cells).all(|(student, cell)| {
            *cell == self.cell(student) || (cell.is_empty() && !self.is_complete)
        })
    }
}
