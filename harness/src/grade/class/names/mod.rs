//! Reads the names that Canvas, Moodle and Blackboard give to the files that they export.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use regex::Regex;

/// The smallest ID that is hardly a number in a name that a student has chosen.
const MIN_DISTINCTIVE_ID: u64 = 1000;

static MOODLE: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?x)^
        (?<owner>(?<author>.+?) (?:_(?<id>\d+))?)
        _assignsubmission_(?:file|onlinetext)_?
        (?<file>.*)
        $",
    )
});

static BLACKBOARD: LazyLock<Regex> =
    LazyLock::new(|| compile(r"^(?<owner>.+)_attempt_(?<time>\d{4}(?:-\d\d){5})_?(?<file>.*)$"));

static CANVAS: LazyLock<Regex> = LazyLock::new(|| {
    compile(
        r"(?x)^
        (?:(?<only_late>LATE_) | (?<author>[^_]*)_(?<late>LATE_|late_)?)?
        (?<id>[1-9][0-9]* | anon_[0-9A-Za-z]{5})_
        (?:(?<file_id>[1-9][0-9]{0,17})_(?<file>.+) | (?<text>(?:text|link)\.html))
        $",
    )
});

/// A name with a date and a time of day where Canvas has the IDs of the student and the file.
static TIMESTAMPED: LazyLock<Regex> =
    LazyLock::new(|| compile(r"(?:^|_)20\d\d[01]\d[0-3]\d_[0-2]\d(?:[0-5]\d){1,2}_"));

/// The number that Canvas adds if the student already has a file of that name.
static COPY_NUMBER: LazyLock<Regex> = LazyLock::new(|| compile(r"^(.+?)-\d+((?:\.tar)?\.\w+)?$"));

fn compile(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// The system that has named a file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum System {
    Blackboard {
        /// The time of the attempt, which sorts as text.
        time: String,
    },
    Canvas {
        /// The ID of the file, which grows with every upload. Typed text has none.
        file_id: Option<u64>,
        is_late: bool,
    },
    Moodle,
}

/// The parts of the name of an exported file.
#[derive(Debug, Clone)]
pub(super) struct ExportedName {
    pub(super) system: System,
    /// The part that all files of a student or a group share, in every attempt.
    pub(super) owner: String,
    /// The name of the student or the group, if the system has a field for it.
    pub(super) author: String,
    /// Their ID, likewise.
    pub(super) id: String,
    /// The name under which the file was uploaded.
    pub(super) file: String,
}

impl ExportedName {
    /// Splits `name`, if it has the form of an export.
    pub(super) fn parse(name: &str) -> Option<Self> {
        let patterns = [&MOODLE, &BLACKBOARD, &CANVAS];
        let captures = patterns.iter().find_map(|pattern| pattern.captures(name))?;
        let part = |group: &str| {
            let text = captures.name(group).map(|part| part.as_str());
            text.unwrap_or_default().to_owned()
        };

        let mut parsed = Self {
            system: System::Moodle,
            owner: part("owner"),
            author: part("author"),
            id: part("id"),
            file: part("file") + &part("text"),
        };
        if captures.name("time").is_some() {
            parsed.system = System::Blackboard { time: part("time") };
        } else if parsed.owner.is_empty() {
            if TIMESTAMPED.is_match(name) {
                return None;
            }
            parsed.system = System::Canvas {
                file_id: part("file_id").parse().ok(),
                is_late: captures
                    .name("late")
                    .or(captures.name("only_late"))
                    .is_some(),
            };
            parsed.owner = match captures.name("author") {
                Some(author) => format!("{}_{}", author.as_str(), parsed.id),
                None => parsed.id.clone(),
            };
        }
        Some(parsed)
    }

    /// Splits the names of all files of a class. Canvas's names have no fixed word, so those with
    /// small numbers count only if they name several authors, or if the roster has the ID.
    pub(super) fn parse_all(
        names: &[String],
        is_in_roster: impl Fn(&str) -> bool,
    ) -> Vec<Option<Self>> {
        let mut all = Vec::from_iter(names.iter().map(|name| Self::parse(name)));
        let from_canvas = all.iter().flatten().filter(|name| name.is_from_canvas());
        let has_several_authors =
            BTreeSet::from_iter(from_canvas.map(|name| &name.author)).len() > 1;

        for name in &mut all {
            name.take_if(|name| {
                name.has_small_numbers() && !has_several_authors && !is_in_roster(&name.id)
            });
        }
        all
    }

    fn is_from_canvas(&self) -> bool {
        matches!(self.system, System::Canvas { .. })
    }

    fn has_small_numbers(&self) -> bool {
        let numbers = [self.id.parse().ok(), self.file_id()];
        let is_small = |number: u64| number < MIN_DISTINCTIVE_ID;
        self.is_from_canvas() && numbers.into_iter().flatten().any(is_small)
    }

    pub(super) fn file_id(&self) -> Option<u64> {
        match self.system {
            System::Canvas { file_id, .. } => file_id,
            _ => None,
        }
    }

    pub(super) fn is_late(&self) -> bool {
        matches!(self.system, System::Canvas { is_late: true, .. })
    }

    /// Returns a value that is larger for a later attempt, as far as the name tells.
    fn attempt(&self) -> (bool, &str) {
        match &self.system {
            System::Blackboard { time } => (false, time),
            _ => (self.is_late(), ""),
        }
    }

    /// Returns the name of the file without a number that Canvas may have added.
    fn original_file(&self) -> String {
        if self.is_from_canvas() {
            COPY_NUMBER.replace(&self.file, "$1$2").into_owned()
        } else {
            self.file.clone()
        }
    }
}

/// Returns the name in the submission of each of one student's `files`, or `None` for a file that a
/// resubmission has replaced. Both are there if one export was unpacked over another.
pub(super) fn latest_files(files: &[&ExportedName]) -> Vec<Option<String>> {
    let last_attempt = files.iter().map(|file| file.attempt()).max();
    let mut by_original: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (index, file) in files.iter().enumerate() {
        if Some(file.attempt()) == last_attempt {
            by_original
                .entry(file.original_file())
                .or_default()
                .push(index);
        }
    }

    let mut names = vec![None; files.len()];
    for (original, indices) in by_original {
        // Without `part.py`, the student may have named `part-1.py` and `part-2.py`.
        let are_copies =
            indices.len() == 1 || indices.iter().any(|&index| files[index].file == original);
        for &index in &indices {
            let file = files[index];
            let is_replaced = indices.iter().map(|&other| files[other]).any(|other| {
                other.file_id() > file.file_id() && (are_copies || other.file == file.file)
            });
            if !is_replaced {
                names[index] = Some(if are_copies { &original } else { &file.file }.clone());
            }
        }
    }
    names
}
