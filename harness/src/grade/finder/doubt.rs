//! The reasons to leave an item ungraded because the choice of its program would be a guess.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use checker::Verdict;
use results::quote::escape_and_truncate_middle;
use workloads::suite::{Item, PathMatch, Suite};

use super::{Finder, MAX_PROBED, Search};
use crate::grade::probe::ProbeResult;
use crate::prepare::{Bundle, PrepareError, PrepareErrorKind, decode_name};

/// Maximum length of a candidate's error. It leaves room for the advice.
const MAX_ERROR_CHARS: usize = 300;

/// A reason why a candidate is neither accepted as the program of an item, nor ruled out.
pub(super) enum Doubt<'a> {
    /// It belongs to no other item, and its probe ended with this error. It may only lack an
    /// argument or an environment variable.
    Unclaimed(&'a str),
    /// It may not be the student's.
    Bundled,
    /// Other programs fit equally well, as this error says.
    Tied(&'a PrepareError),
}

impl Doubt<'_> {
    /// Returns the error of `item`, with the line that would choose `candidate`.
    pub(super) fn to_error(&self, item: &Item, candidate: &Path) -> PrepareError {
        let name = decode_name(candidate.as_os_str());
        let reason = match self {
            Self::Unclaimed(error) => {
                format!("{name} may be the program, but failed: {}", shorten(error))
            }
            Self::Bundled => format!("{name} fits, but may be an example from elsewhere"),
            Self::Tied(error) => shorten(&error.message),
        };

        let line = toml::Table::from_iter([(item.id.clone(), globset::escape(&name).into())]);
        let line = line.to_string();
        let message = format!(
            "{reason}. To grade it, add `program.{}` to splitbrain.toml, or to the submission's \
             table in --overrides FILE, which can also set `args` and `build`.",
            line.trim_end()
        );
        PrepareError::new(PrepareErrorKind::AmbiguousProgram, message)
    }
}

fn shorten(error: &str) -> String {
    escape_and_truncate_middle(error.trim_end_matches('.'), MAX_ERROR_CHARS)
}

impl Finder<'_> {
    /// Returns the error for the program among `paths` that belongs to no item, and whose probe got
    /// furthest. Returns `None` if each belongs to an item.
    pub(super) async fn doubt_unclaimed(
        &mut self,
        search: Search<'_>,
        paths: &[PathBuf],
    ) -> Result<Option<PrepareError>, PrepareError> {
        let mut unclaimed = Vec::new();
        for relation in [PathMatch::Unnamed, PathMatch::Hinted] {
            for (path, outcome) in self.probe_all(search, paths, relation).await? {
                let has_hint = search.suite.challenges.is_named_or_hinted(&path);
                let is_hinted_node = has_hint && outcome.result >= ProbeResult::Started;
                if !is_hinted_node && !self.passes_any_probe(&path, search).await? {
                    unclaimed.push((relation == PathMatch::Hinted, outcome, path));
                }
            }
        }

        let likeliest = unclaimed
            .into_iter()
            .max_by_key(|(is_hinted, outcome, _)| (*is_hinted, outcome.result));
        let Some((_, outcome, path)) = likeliest else {
            return Ok(None);
        };
        // Choosing it would not help with this error.
        if let Some(Err(failure)) = self.built.get(&path)
            && failure.kind.verdict() == Verdict::Unknown
        {
            return Ok(Some(failure.clone()));
        }
        let error = Doubt::Unclaimed(&outcome.summary).to_error(search.item, &path);
        Ok(Some(PrepareError {
            output: outcome.output,
            ..error
        }))
    }

    /// Returns the programs whose directories may not be the student's.
    pub(super) fn find_bundles(&self, suite: &Suite) -> BTreeMap<PathBuf, Bundle> {
        let names_challenge = |path: &Path| suite.challenges.is_named_or_hinted(path);
        let mut bundles = BTreeMap::new();
        for path in self.candidates.paths() {
            if let Some(bundle) = self.candidates.find_bundle(path, &names_challenge) {
                bundles.insert(path.to_owned(), bundle);
            }
        }
        bundles
    }

    /// Returns the programs that may not be the student's, because the student's are elsewhere.
    pub(super) async fn find_bundled_programs(
        &mut self,
        search: Search<'_>,
    ) -> Result<Vec<PathBuf>, PrepareError> {
        let mut bundles = self.find_bundles(search.suite);
        if bundles.is_empty() {
            return Ok(Vec::new());
        }

        let rivals: Vec<PathBuf> = self
            .candidates
            .paths()
            .filter(|path| !bundles.contains_key(*path))
            .take(MAX_PROBED)
            .map(Path::to_owned)
            .collect();
        // A script that only runs the tests is no rival.
        if !self.has_node(&rivals, search).await? {
            let is_named = |path: &PathBuf| search.suite.challenges.is_named(path);
            let has_named_rival = rivals.iter().any(is_named);
            bundles.retain(|_, bundle| has_named_rival && *bundle == Bundle::Demos);
        }
        Ok(bundles.into_keys().collect())
    }

    /// Returns whether any of `paths` responds to `init`, or might once it compiles.
    async fn has_node(
        &mut self,
        paths: &[PathBuf],
        search: Search<'_>,
    ) -> Result<bool, PrepareError> {
        for path in paths {
            let outcome = self.probe(path, search.workload, search.prober).await?;
            if outcome.result != ProbeResult::NotStarted {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
