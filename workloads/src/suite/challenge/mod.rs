//! Matches the paths of programs to the items of a suite with several workloads.
//!
//! Students keep one program for each such item, under names like `ch3b-broadcast`,
//! `cmd/kafka_c.go` or `broadcast/part2`. A path names a workload, and possibly some of its
//! *stages*, which are the letters in IDs such as `3b`.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

use super::{Item, ItemKind, RunItem};
use crate::loader::registry::workload_names;
use crate::loader::scenarios::resolve_workload;
use crate::workload::Workload;

/// Matches a number, or a word in any of the usual case styles.
static WORD: LazyLock<Regex> =
    LazyLock::new(|| Regex::new("[0-9]+|[A-Z]?[a-z]+|[A-Z]+").expect("a valid regex"));

/// The items of a suite that may each have their own program. Empty if they share one workload.
#[derive(Debug, Clone, Default)]
pub struct Challenges(Vec<Challenge>);

#[derive(Debug, Clone)]
struct Challenge {
    id: String,
    workload: String,
    /// The words of the title, up to any colon.
    title: Vec<String>,
    /// The number in an ID such as `3b`.
    number: Option<String>,
    /// The letter after that number.
    stage: Option<char>,
    run: RunItem,
}

/// The relation between the path of a program and the workload of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathMatch {
    /// The path names the workload, or one of its stages.
    Named,
    /// The path has only the item's number or one of its requests, as `3.py` and `generate.rs` do.
    /// It may also follow a student's own numbering, or be a tool.
    Hinted,
    /// The path names no workload.
    Unnamed,
    /// The path names another workload.
    Other,
}

impl Challenges {
    /// Lists the items that run the default program on stdin and stdout.
    pub(super) fn new(items: &[Item]) -> Self {
        let challenges: Vec<Challenge> = items
            .iter()
            .filter(|item| !item.is_sub_suite() && item.network_scenario().is_none())
            .filter_map(Challenge::new)
            .collect();

        let has_one_workload = challenges
            .iter()
            .all(|challenge| challenge.workload == challenges[0].workload);
        if has_one_workload {
            Self::default()
        } else {
            Self(challenges)
        }
    }

    /// Returns whether one program serves the whole suite.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the IDs of the items, even of those that the user has not selected.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|challenge| challenge.id.as_str())
    }

    /// Returns all that the choice of a program for an item depends on: the ID, the workload and
    /// the title of each, and the first item that has the same runs.
    #[must_use]
    pub fn outline(&self) -> impl std::fmt::Debug {
        Vec::from_iter(self.0.iter().map(|challenge| {
            let twin = self.0.iter().position(|other| other.run == challenge.run);
            (&challenge.id, &challenge.workload, &challenge.title, twin)
        }))
    }

    /// Returns whether `path` names any of the workloads.
    #[must_use]
    pub fn is_named(&self, path: &Path) -> bool {
        self.0
            .iter()
            .any(|challenge| self.compare(path, &challenge.workload) == PathMatch::Named)
    }

    /// Returns whether `path` names any of the workloads, or hints at one.
    #[must_use]
    pub fn is_named_or_hinted(&self, path: &Path) -> bool {
        self.0
            .iter()
            .any(|challenge| self.compare(path, &challenge.workload) != PathMatch::Unnamed)
    }

    /// Returns the workload of each item, even of those that the user has not selected.
    pub fn workloads(&self) -> impl Iterator<Item = &Workload> {
        self.0
            .iter()
            .filter_map(|challenge| resolve_workload(&challenge.run.options).ok())
            .map(AsRef::as_ref)
    }

    /// Compares `path` with `workload`. The deepest component that names a workload decides.
    #[must_use]
    pub fn compare(&self, path: &Path, workload: &str) -> PathMatch {
        let words = path_words(path);
        if names_similar_workload(&words, workload) {
            return PathMatch::Other;
        }

        let named = self.named_by(path, &words);
        if named.iter().any(|challenge| challenge.workload == workload) {
            return PathMatch::Named;
        }
        if !named.is_empty() {
            return PathMatch::Other;
        }

        let number = words.iter().find(|word| is_number(word));
        let is_hinted = self.with_workload(workload).any(|challenge| {
            number.is_some_and(|number| challenge.has_number(number))
                || challenge.has_request_among(&words)
        });
        if is_hinted {
            PathMatch::Hinted
        } else {
            PathMatch::Unnamed
        }
    }

    /// Returns the challenges that a path with these `words` names by their workload, or else by
    /// their label, or else by their title.
    fn named_by(&self, path: &Path, words: &[String]) -> Vec<&Challenge> {
        for component in path.with_extension("").iter().rev() {
            let component_words = split_words(&component.to_string_lossy());
            let by_topic = best(self.0.iter(), &|challenge| {
                challenge.topic_score(&component_words)
            });
            if !by_topic.is_empty() {
                return by_topic;
            }
        }

        let by_label: Vec<&Challenge> = self
            .0
            .iter()
            .filter(|challenge| self.has_label(challenge, words))
            .collect();
        if !by_label.is_empty() {
            return by_label;
        }

        self.0
            .iter()
            .filter(|challenge| challenge.stage.is_some() && challenge.title_score(words) > 1)
            .collect()
    }

    /// Iterates over the challenges that run `workload`.
    fn with_workload(&self, workload: &str) -> impl Iterator<Item = &Challenge> {
        self.0
            .iter()
            .filter(move |challenge| challenge.workload == workload)
    }

    /// Returns those of `paths` that fit the item `id` best. All must implement its workload.
    ///
    /// A program for a later stage also serves an earlier one, but not the other way round, unless
    /// both have the same runs.
    #[must_use]
    pub fn select_stage<'a>(&self, id: &str, paths: &[&'a Path]) -> Vec<&'a Path> {
        let Some(challenge) = self.0.iter().find(|challenge| challenge.id == id) else {
            return paths.to_vec();
        };
        let Some(mut wanted) = challenge.stage else {
            return paths.to_vec();
        };

        let mut programs = Vec::new();
        for &path in paths {
            let stages = self.stages(challenge, &path_words(path), paths.len() > 1);
            programs.push(StagedProgram { path, stages });
        }
        if let Some(latest) = latest_version(&programs, &self.all_stages(challenge)) {
            wanted = wanted.min(latest);
        }

        let best_rank = programs
            .iter()
            .filter_map(|program| program.rank(wanted))
            .min();
        if best_rank.is_none() {
            let first_twin = self.0.iter().find(|other| other.run == challenge.run);
            return match first_twin {
                Some(twin) if twin.id != id => self.select_stage(&twin.id, paths),
                _ => Vec::new(),
            };
        }
        programs
            .iter()
            .filter(|program| program.rank(wanted) == best_rank)
            .map(|program| program.path)
            .collect()
    }

    /// Like [`Self::select_stage`], but resorts to the latest earlier stage that has a program.
    #[must_use]
    pub fn select_nearest_stage<'a>(&self, id: &str, paths: &[&'a Path]) -> Vec<&'a Path> {
        let mut nearest = self.select_stage(id, paths);
        if let Some(wanted) = self.0.iter().find(|challenge| challenge.id == id) {
            let mut stages = Vec::from_iter(self.with_workload(&wanted.workload));
            stages.sort_by_key(|challenge| challenge.stage);
            while nearest.is_empty()
                && let Some(latest) = stages.pop()
            {
                nearest = self.select_stage(&latest.id, paths);
            }
        }
        nearest
    }

    /// Returns the stages of the workload of `challenge` that a path stands for. A number such as
    /// that of `part2` counts only if the workload `has_several` programs.
    fn stages(&self, challenge: &Challenge, words: &[String], has_several: bool) -> BTreeSet<char> {
        let names_workload = |word: &String| {
            challenge.has_number(word) || challenge.topic_score(std::slice::from_ref(word)) > 0
        };
        let after_name = match words.iter().position(names_workload) {
            Some(index) => &words[index + 1..],
            None => words,
        };

        let mut letters = BTreeSet::new();
        for word in after_name {
            if self.is_stage_list(challenge, word) {
                letters.extend(word.chars());
            }
        }
        if let Some(&first) = letters.first()
            && let Some(&last) = letters.last()
        {
            return (first..=last).collect();
        }

        // Adding 1 makes all stages tie if no title matches.
        let siblings = self.with_workload(&challenge.workload);
        let by_title: BTreeSet<char> = best(siblings, &|sibling| 1 + sibling.title_score(words))
            .iter()
            .filter_map(|sibling| sibling.stage)
            .collect();
        if has_several
            && let Some(ordinal) = last_ordinal(after_name)
            && ordinal > 0
            && let Some(&stage) = by_title.iter().nth(ordinal - 1)
        {
            return BTreeSet::from([stage]);
        }
        by_title
    }

    /// Returns all stages of the workload of `challenge`.
    fn all_stages(&self, challenge: &Challenge) -> BTreeSet<char> {
        self.with_workload(&challenge.workload)
            .filter_map(|sibling| sibling.stage)
            .collect()
    }

    /// Returns whether `words` has the number of `challenge` and then stages, as in `3b` or `3de`.
    fn has_label(&self, challenge: &Challenge, words: &[String]) -> bool {
        words
            .windows(2)
            .any(|pair| challenge.has_number(&pair[0]) && self.is_stage_list(challenge, &pair[1]))
    }

    fn is_stage_list(&self, challenge: &Challenge, word: &str) -> bool {
        let letters: String = self.all_stages(challenge).into_iter().collect();
        letters.contains(word)
    }
}

impl Challenge {
    fn new(item: &Item) -> Option<Self> {
        let ItemKind::Run(run) = &item.kind else {
            return None;
        };
        let title = item.title.split(':').next()?;

        let mut label = split_words(&item.id)
            .into_iter()
            .skip_while(|word| !is_number(word));
        let number = label.next();
        let letter = label.next().and_then(|word| word.parse().ok());
        Some(Self {
            id: item.id.clone(),
            workload: run.options.workload.clone(),
            title: split_words(title),
            number,
            run: RunItem::clone(run),
            stage: letter.filter(char::is_ascii_lowercase),
        })
    }

    /// Returns whether `word` is the number in the ID.
    fn has_number(&self, word: &str) -> bool {
        self.number.as_deref() == Some(word)
    }

    /// Returns whether one of `words` is the type of a request. Most workloads have a `read`.
    fn has_request_among(&self, words: &[String]) -> bool {
        resolve_workload(&self.run.options).is_ok_and(|workload| {
            let types = [workload.request_types(false), workload.request_types(true)].concat();
            words
                .iter()
                .any(|word| word != "read" && types.contains(&word.as_str()))
        })
    }

    /// Counts the letters of the workload's name that are among `words`. A long word may be part of
    /// another, as in `gcounter`. A match needs at least three letters.
    fn topic_score(&self, words: &[String]) -> usize {
        let occurs = |part: &str| {
            let is_long = part.len() > 3;
            words
                .iter()
                .any(|word| word == part || (is_long && word.contains(part)))
        };

        let name_parts = split_words(&self.workload);
        let has_whole_name = occurs(&name_parts.concat());
        let letters = name_parts
            .iter()
            .filter(|part| has_whole_name || occurs(part))
            .map(String::len)
            .sum();
        if letters >= 3 { letters } else { 0 }
    }

    /// Counts the words of the title that share their first five letters with one of `words`.
    fn title_score(&self, words: &[String]) -> usize {
        const STEM_LENGTH: usize = 5;

        self.title
            .iter()
            .filter(|part| part.len() >= STEM_LENGTH && !self.workload.contains(*part))
            .map(|part| &part[..STEM_LENGTH])
            .filter(|stem| words.iter().any(|word| word.starts_with(stem)))
            .count()
    }
}

/// The path of a program, with the stages that it stands for.
struct StagedProgram<'a> {
    path: &'a Path,
    stages: BTreeSet<char>,
}

impl StagedProgram<'_> {
    /// Returns a sort key that prefers the nearest stage from `wanted` on, and then the fewest
    /// stages. Returns `None` if the program has only earlier stages.
    fn rank(&self, wanted: char) -> Option<(char, usize)> {
        let nearest = self.stages.range(wanted..).next()?;
        Some((*nearest, self.stages.len()))
    }

    /// Returns whether the program is in a subdirectory of the directory of `other`.
    fn is_below(&self, other: &Self) -> bool {
        self.path
            .ancestors()
            .skip(2)
            .any(|dir| other.path.parent() == Some(dir))
    }
}

/// Returns the last stage with its own program, if a program without a stage is the first version.
///
/// Next to `kafka-5b`, a plain `kafka` is the first version, so `kafka-5b` also serves 5c. A
/// program inside the directory of the plain one is an earlier snapshot instead.
fn latest_version(programs: &[StagedProgram<'_>], all_stages: &BTreeSet<char>) -> Option<char> {
    let (plain, staged): (Vec<_>, Vec<_>) = programs
        .iter()
        .partition(|program| program.stages == *all_stages);
    if plain.is_empty() {
        return None;
    }

    let mut stages = BTreeSet::new();
    for program in staged {
        let is_snapshot = plain.iter().any(|other| program.is_below(other));
        if !is_snapshot {
            stages.extend(&program.stages);
        }
    }

    let plain_is_first = stages.first() > all_stages.first();
    if plain_is_first {
        stages.last().copied()
    } else {
        None
    }
}

/// Returns the last number in `words`, which may also be the Roman numeral I or II.
fn last_ordinal(words: &[String]) -> Option<usize> {
    for (index, word) in words.iter().enumerate().rev() {
        // `v2` is a rewrite, not a stage.
        if index > 0 && words[index - 1] == "v" {
            continue;
        }

        let ordinal = match word.as_str() {
            "i" => Some(1),
            "ii" => Some(2),
            _ => word.parse().ok(),
        };
        if ordinal.is_some() {
            return ordinal;
        }
    }
    None
}

/// Returns whether a path has the full name of a built-in workload that shares a word with
/// `workload`, as `pn-counter` does with `g-counter`, but not the name of `workload`.
fn names_similar_workload(path: &[String], workload: &str) -> bool {
    let text = path.concat();
    let workload_words = split_words(workload);
    if text.contains(&workload_words.concat()) {
        return false;
    }

    workload_names().map(split_words).any(|other_words| {
        let shares_word = other_words
            .iter()
            .any(|word| word.len() > 2 && workload_words.contains(word));
        other_words.len() > 1 && shares_word && text.contains(&other_words.concat())
    })
}

/// Returns the challenges with the highest score, unless that is zero.
fn best<'a>(
    challenges: impl Iterator<Item = &'a Challenge>,
    score_of: &dyn Fn(&Challenge) -> usize,
) -> Vec<&'a Challenge> {
    let mut top_score = 1;
    let mut best = Vec::new();
    for challenge in challenges {
        let score = score_of(challenge);
        if score > top_score {
            top_score = score;
            best.clear();
        }
        if score == top_score {
            best.push(challenge);
        }
    }
    best
}

/// Returns the words of a path without its extension.
fn path_words(path: &Path) -> Vec<String> {
    split_words(&path.with_extension("").to_string_lossy())
}

/// Splits text into lowercase words, and numbers without leading zeros.
fn split_words(text: &str) -> Vec<String> {
    // `GCounter` must not become `gc` and `ounter`.
    static CAPITALIZED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("[A-Z][a-z]").expect("a valid regex"));

    let spaced = CAPITALIZED.replace_all(text, " $0");
    WORD.find_iter(&spaced)
        .map(|word| word.as_str().trim_start_matches('0').to_lowercase())
        .filter(|word| !word.is_empty())
        .collect()
}

fn is_number(word: &str) -> bool {
    word.starts_with(|first: char| first.is_ascii_digit())
}
