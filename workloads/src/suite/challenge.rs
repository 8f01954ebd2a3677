//! Matches the paths of programs to the items of a suite with several workloads.
//!
//! Students keep one program for each such item, under names like `ch3b-broadcast`,
//! `cmd/kafka_c.go` or `broadcast/part2`. A path names a workload, and possibly some of its
//! *stages*, which are the letters in IDs such as `3b`.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

use super::{Item, ItemKind};
use crate::loader::registry::workload_names;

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
}

/// The relation between the path of a program and the workload of an item.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PathMatch {
    /// The path names the workload, or one of its stages.
    Named,
    /// The path has only the item's number, which may also be a student's own numbering.
    Numbered,
    /// The path names no workload.
    Unnamed,
    /// The path names another workload.
    Other,
}

impl Challenges {
    /// Lists the items that run the default program on stdin and stdout.
    pub(super) fn new(items: &[Item]) -> Self {
        let own = |item: &&Item| !item.is_sub_suite() && item.network_scenario().is_none();
        let all = Vec::from_iter(items.iter().filter(own).filter_map(Challenge::new));
        match all.iter().all(|it| it.workload == all[0].workload) {
            true => Self::default(),
            false => Self(all),
        }
    }

    /// Returns whether one program serves the whole suite.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the IDs of the items, even of those that the user has not selected.
    pub fn ids(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|it| it.id.as_str())
    }

    /// Returns whether `path` names any of the workloads.
    #[must_use]
    pub fn is_named(&self, path: &Path) -> bool {
        self.0
            .iter()
            .any(|it| self.compare(path, &it.workload) == PathMatch::Named)
    }

    /// Compares `path` with `workload`. The deepest component that names a workload decides.
    #[must_use]
    pub fn compare(&self, path: &Path, workload: &str) -> PathMatch {
        let stem = path.with_extension("");
        let all = words(&stem.to_string_lossy());
        let by_topic = stem.iter().rev().map(|name| {
            let words = words(&name.to_string_lossy());
            best(&self.0, |it| it.topic_score(&words))
        });
        let by_label = best(&self.0, |it| usize::from(self.has_label(it, &all)));
        let by_title = best(&self.0, |it| {
            usize::from(it.stage.is_some() && it.title_score(&all) > 1)
        });
        let is_own = |it: &Challenge| it.workload == workload;
        let number = all.iter().find(|word| is_number(word));
        let is_numbered =
            |it: &Challenge| is_own(it) && number.is_some() && it.number.as_ref() == number;
        match by_topic
            .chain([by_label, by_title])
            .find(|it| !it.is_empty())
        {
            _ if names_similar_workload(&all, workload) => PathMatch::Other,
            Some(named) if named.iter().copied().any(is_own) => PathMatch::Named,
            Some(_) => PathMatch::Other,
            None if self.0.iter().any(is_numbered) => PathMatch::Numbered,
            None => PathMatch::Unnamed,
        }
    }

    /// Returns those of `paths` that fit the item `id` best. All must implement its workload.
    ///
    /// A program for a later stage also serves an earlier one, but not the other way round.
    #[must_use]
    pub fn select_stage<'a>(&self, id: &str, paths: &[&'a Path]) -> Vec<&'a Path> {
        let own = self.0.iter().find(|it| it.id == id);
        let Some((own, wanted)) = own.and_then(|it| Some((it, it.stage?))) else {
            return paths.to_vec();
        };
        let stages = |path: &Path| {
            let words = words(&path.with_extension("").to_string_lossy());
            self.stages(own, &words, paths.len() > 1)
        };
        // Next to `kafka-5b`, a plain `kafka` is the first version, so `kafka-5b` also serves 5c.
        // A program inside the directory of the plain one is an earlier snapshot instead.
        let all = self.stages(own, &[], false);
        let (plain, staged): (Vec<&Path>, Vec<_>) = paths.iter().partition(|it| stages(it) == all);
        let is_beside = |path: &&Path| {
            let mut above = path.ancestors().skip(2);
            !above.any(|dir| plain.iter().any(|it| it.parent() == Some(dir)))
        };
        let staged = BTreeSet::from_iter(staged.into_iter().filter(is_beside).flat_map(stages));
        let latest = staged
            .last()
            .filter(|_| !plain.is_empty() && staged.first() > all.first());
        let wanted = latest.map_or(wanted, |it| wanted.min(*it));
        let rank = |path: &Path| {
            let stages = stages(path);
            Some((*stages.range(wanted..).next()?, stages.len()))
        };
        let top = paths.iter().filter_map(|it| rank(it)).min();
        let mut fitting = paths.to_vec();
        fitting.retain(|it| top.is_some() && rank(it) == top);
        fitting
    }

    /// Returns the stages of the workload of `own` that a path stands for. A number such as that of
    /// `part2` counts only if the workload `has_several` programs.
    fn stages(&self, own: &Challenge, words: &[String], has_several: bool) -> BTreeSet<char> {
        let is_start = |word: &String| {
            own.number.as_ref() == Some(word) || own.topic_score(std::slice::from_ref(word)) > 0
        };
        let rest = words
            .iter()
            .position(is_start)
            .map_or(words, |at| &words[at + 1..]);
        let letters = rest.iter().filter(|word| self.is_stage_list(own, word));
        let letters = BTreeSet::from_iter(letters.flat_map(|word| word.chars()));
        if let (Some(first), Some(last)) = (letters.first(), letters.last()) {
            return (*first..=*last).collect();
        }
        let siblings = self.0.iter().filter(|it| it.workload == own.workload);
        let titled = best(siblings, |it| 1 + it.title_score(words));
        let titled = BTreeSet::from_iter(titled.iter().filter_map(|it| it.stage));
        // `v2` is a rewrite, not a stage.
        let numbers = (0..rest.len()).filter(|at| *at == 0 || rest[at - 1] != "v");
        let ordinal = numbers
            .rev()
            .map(|at| &rest[at])
            .find_map(|word| match word.as_str() {
                "i" | "ii" => Some(word.len()),
                _ => word.parse::<usize>().ok(),
            });
        let nth = ordinal.and_then(|it| titled.iter().nth(it.checked_sub(1)?).copied());
        nth.filter(|_| has_several).map_or(titled, |it| [it].into())
    }

    /// Returns whether `words` has the number of `own`, followed by stages as in `3b` or `3de`.
    fn has_label(&self, own: &Challenge, words: &[String]) -> bool {
        let is_label =
            |it: &[String]| own.number.as_ref() == Some(&it[0]) && self.is_stage_list(own, &it[1]);
        words.windows(2).any(is_label)
    }

    fn is_stage_list(&self, own: &Challenge, word: &str) -> bool {
        let siblings = self.0.iter().filter(|it| it.workload == own.workload);
        let letters = BTreeSet::from_iter(siblings.filter_map(|it| it.stage));
        String::from_iter(letters).contains(word)
    }
}

impl Challenge {
    fn new(item: &Item) -> Option<Self> {
        let ItemKind::Run(run) = &item.kind else {
            return None;
        };
        let mut label = words(&item.id).into_iter().skip_while(|it| !is_number(it));
        Some(Self {
            id: item.id.clone(),
            workload: run.options.workload.clone(),
            title: words(item.title.split(':').next()?),
            number: label.next(),
            stage: label
                .next()
                .and_then(|it| it.parse().ok())
                .filter(char::is_ascii_lowercase),
        })
    }

    /// Counts the letters of the workload's name that are among `words`. A long word may be part of
    /// another, as in `gcounter`. A match needs at least three letters.
    fn topic_score(&self, words: &[String]) -> usize {
        let name = self::words(&self.workload);
        let has = |part: &String| {
            words
                .iter()
                .any(|it| it == part || part.len() > 3 && it.contains(part))
        };
        let is_whole = has(&name.concat());
        let letters = name
            .iter()
            .filter(|it| is_whole || has(it))
            .map(String::len)
            .sum();
        if letters > 2 { letters } else { 0 }
    }

    /// Counts the words of the title that share their first five letters with one of `words`.
    fn title_score(&self, words: &[String]) -> usize {
        let is_distinctive = |it: &&String| it.len() > 4 && !self.workload.contains(*it);
        let title = self.title.iter().filter(is_distinctive);
        title
            .filter(|part| words.iter().any(|it| it.starts_with(&part[..5])))
            .count()
    }
}

/// Returns whether a path has the full name of a built-in workload that shares a word with
/// `workload`, as `pn-counter` does with `g-counter`, but not the name of `workload`.
fn names_similar_workload(path: &[String], workload: &str) -> bool {
    let (text, own) = (path.concat(), words(workload));
    let is_similar = |name: &[String]| name.iter().any(|it| it.len() > 2 && own.contains(it));
    let mut others = workload_names().map(words).filter(|it| it.len() > 1);
    !text.contains(&own.concat()) && others.any(|it| is_similar(&it) && text.contains(&it.concat()))
}

/// Returns the challenges with the highest score, unless that is zero.
fn best<'a>(
    all: impl IntoIterator<Item = &'a Challenge> + Clone,
    score: impl Fn(&Challenge) -> usize,
) -> Vec<&'a Challenge> {
    let top = all.clone().into_iter().map(&score).fold(1, usize::max);
    all.into_iter().filter(|it| score(it) == top).collect()
}

/// Splits text into lowercase words, and numbers without leading zeros.
fn words(text: &str) -> Vec<String> {
    // `GCounter` must not become `gc` and `ounter`.
    static CAPITALIZED: LazyLock<Regex> =
        LazyLock::new(|| Regex::new("[A-Z][a-z]").expect("a valid regex"));
    let text = CAPITALIZED.replace_all(text, " $0");
    let all = WORD
        .find_iter(&text)
        .map(|it| it.as_str().trim_start_matches('0').to_lowercase());
    all.filter(|it| !it.is_empty()).collect()
}

fn is_number(word: &str) -> bool {
    word.starts_with(|it: char| it.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::suite::built_in;

    fn challenges(suite: &str) -> Challenges {
        built_in(suite)
            .expect("built in")
            .parse()
            .expect("a suite")
            .challenges
    }

    #[test]
    fn path_names_a_workload_by_its_words_or_its_label() {
        use PathMatch::{Named, Numbered, Other, Unnamed};
        let all = challenges("gossip-glomers");
        for (path, workload, expected) in [
            ("cmd/maelstrom-echo/main.go", "echo", Named),
            ("4_growonlycounter/main.go", "g-counter", Named),
            ("src/GCounter.java", "g-counter", Named),
            ("ch06/a/main.go", "txn-rw-register", Named),
            ("echo/src/bin/broadcast.rs", "echo", Other),
            ("4-broadcast-multi/main.go", "g-counter", Other),
            ("multi-node-fault-tolerance/main.go", "broadcast", Named),
            ("cmd/pn-counter/main.go", "g-counter", Other),
            ("02-uid.rs", "unique-ids", Numbered),
            ("src/main.c", "broadcast", Unnamed),
        ] {
            assert_eq!(all.compare(path.as_ref(), workload), expected, "{path}");
        }
        let compare = |path: &str| challenges("maelstrom").compare(path.as_ref(), "g-counter");
        assert_eq!(["pn_counter.rb", "counter.rb"].map(compare), [Other, Named]);
    }

    /// The digits are the indices of the programs for 3a to 3e.
    #[test]
    fn each_stage_gets_the_most_specific_program() {
        let all = challenges("gossip-glomers");
        for (paths, expected) in [
            ("broadcast.c", "0,0,0,0,0"),
            ("broadcast3.py", "0,0,0,0,0"),
            ("3a/m.go c3B/m.go 03-d/m.go", "0,1,2,2,"),
            ("3a-3c.py 3de.py", "0,0,0,1,1"),
            ("broadcast.go broadcast_d.go broadcast_e.go", "0,0,0,1,2"),
            ("broadcast/part1/m.c broadcast/part3/m.c", "0,1,1,,"),
            ("3-broadcast-single.rs 4-multinode-broadcast.rs", "0,1,,,"),
            (
                "broadcast.rs efficient_broadcast.rs efficient_broadcast_ii.rs",
                "0,0,0,1,2",
            ),
            ("broadcast.c broadcast-v2.c", "01,01,01,01,01"),
            (
                "3/v1-single.c 3/v4-efficiency-1.c 3/v4-efficiency-2.c",
                "0,1,1,1,2",
            ),
            ("broadcast.c broadcast2.c broadcast3.c", "0,1,2,2,2"),
            ("3/main.c 3/fault-tolerant/main.c", "0,0,1,0,0"),
            ("3a.c broadcast.c", "0,1,1,1,1"),
            ("go/3b.go rust/3b.rs", "01,01,,,"),
        ] {
            let paths = Vec::from_iter(paths.split(' ').map(Path::new));
            let index = |path: &Path| Some(paths.iter().position(|it| *it == path)?.to_string());
            let actual = ["3a", "3b", "3c", "3d", "3e"].map(|id| {
                String::from_iter(all.select_stage(id, &paths).into_iter().filter_map(index))
            });
            assert_eq!(actual.join(","), expected, "{paths:?}");
        }
    }
}
