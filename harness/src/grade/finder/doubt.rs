//! The reasons to leave an item ungraded because the choice of its program would be a guess.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::quote::escape_and_truncate_middle;
use workloads::Workload;
use workloads::suite::{Item, PathMatch, Suite};

use super::{Finder, MAX_PROBED, Search, probe_key, similar_workloads};
use crate::grade::probe::{ProbeResult, keywords};
use crate::prepare::{Bundle, PrepareError, PrepareErrorKind, decode_name};

/// Maximum length of a candidate's error. It leaves room for the advice.
const MAX_ERROR_CHARS: usize = 300;

/// A reason why a candidate is neither accepted as the program of an item, nor ruled out.
pub(super) enum Doubt<'a> {
    /// Its sources mention the item's requests, but its probe ended with this error. It may only
    /// lack an argument or an environment variable.
    Unusable(&'a str),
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
            Self::Unusable(error) => {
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

/// Returns whether a program's name leaves open which workload it is for.
pub(super) fn is_unassigned(relation: PathMatch) -> bool {
    matches!(relation, PathMatch::Numbered | PathMatch::Unnamed)
}

impl Finder<'_> {
    /// Fails if `entry` names no item and does not build, while the project has sources in another
    /// language. Those may be the real programs.
    pub(super) fn check_other_language(
        &self,
        Search { suite, item, .. }: Search<'_>,
        entry: &Path,
    ) -> Result<(), PrepareError> {
        let relation = suite.challenges.compare(entry, suite.workload_name(item));
        let Some(Err(error)) = self.built.get(entry) else {
            return Ok(());
        };
        let is_own_failure = error.kind == PrepareErrorKind::BuildFailed;
        if !is_own_failure || !is_unassigned(relation) || self.candidates.find_gap().is_none() {
            return Ok(());
        }

        let message = format!(
            "{} may be the program, but {}. If the programs are other files, give the command that \
             builds them with --build, or as `build` in splitbrain.toml or in --overrides FILE.",
            decode_name(entry.as_os_str()),
            shorten(&error.message)
        );
        Err(PrepareError {
            output: error.output.clone(),
            ..PrepareError::new(PrepareErrorKind::AmbiguousProgram, message)
        })
    }

    /// Returns a program among `paths` that may implement the workload although its probe has
    /// failed, and the error of that probe.
    pub(super) async fn find_unusable_program<'a>(
        &mut self,
        search: Search<'_>,
        paths: &'a [PathBuf],
    ) -> Result<Option<(&'a Path, String)>, PrepareError> {
        let workload_name = search.suite.workload_name(search.item);
        let words = keywords(search.workload);
        let similar = similar_workloads(search.workload);
        for path in paths {
            let probe_of = |workload: &Workload| self.probed.get(&probe_key(path, workload));
            let Some(outcome) = probe_of(search.workload).cloned() else {
                continue;
            };
            let mut others = similar.iter().filter_map(|other| probe_of(other));
            if others.any(|outcome| outcome.result == ProbeResult::Passed)
                || !self.candidates.mentions(path, &words)
            {
                continue;
            }

            let relation = search.suite.challenges.compare(path, workload_name);
            let may_fit = match outcome.result {
                // Even a program that is named after another workload would count if it passed.
                ProbeResult::NotBuilt | ProbeResult::NotStarted => relation != PathMatch::Named,
                // It may be in another mode.
                ProbeResult::Started if self.candidates.mentions_directly(path, &words) => {
                    is_unassigned(relation)
                }
                // A shared library lists the requests of all programs.
                ProbeResult::Started => !self.belongs_to_any_item(path, search).await?,
                _ => false,
            };
            if may_fit {
                return Ok(Some((path, outcome.summary)));
            }
        }
        Ok(None)
    }

    /// Returns whether a program is named after any item of the suite, or handles its requests.
    async fn belongs_to_any_item(
        &mut self,
        path: &Path,
        Search { suite, prober, .. }: Search<'_>,
    ) -> Result<bool, PrepareError> {
        if suite.challenges.is_named_or_numbered(path) {
            return Ok(true);
        }
        for workload in suite.challenges.workloads() {
            if self.probe(path, workload, prober).await?.result >= ProbeResult::Responded {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the programs whose directories may not be the student's.
    pub(super) fn find_bundles(&self, suite: &Suite) -> BTreeMap<PathBuf, Bundle> {
        let names_challenge = |path: &Path| suite.challenges.is_named_or_numbered(path);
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

        let challenges = &search.suite.challenges;
        let words = Vec::from_iter(challenges.workloads().flat_map(keywords));
        let rivals: Vec<PathBuf> = self
            .candidates
            .paths()
            .filter(|path| !bundles.contains_key(*path))
            .take(MAX_PROBED)
            .filter(|path| challenges.is_named(path) || self.candidates.mentions(path, &words))
            .map(Path::to_owned)
            .collect();
        if rivals.is_empty() {
            return Ok(Vec::new());
        }

        // A README proves little if the only rival is a script that runs the tests.
        if !self.has_node(&rivals, search).await? {
            bundles.retain(|_, bundle| *bundle == Bundle::Demos);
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
