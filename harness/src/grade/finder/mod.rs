//! Finds the program of one item in a project: by a pattern, by its name, or else by probing.

mod doubt;
mod keys;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use workloads::suite::{Item, ItemKind, PathMatch, Suite};
use workloads::{Workload, built_in_workloads, resolve_workload};

use super::probe::{ProbeOutcome, ProbeResult, Prober, keywords, subcommands};
use crate::prepare::build::wall_limit_of_command;
use crate::prepare::{
    BuildOptions, Candidates, PrepareError, PrepareErrorKind, ProjectFile, Recipe, Workspace,
};
use crate::program::{Program, fill_placeholders, has_placeholder};
use doubt::{Doubt, is_unassigned};
use keys::describe_unknown_key;

/// Maximum number of programs with equally good names that are built and probed for one workload.
const MAX_PROBED: usize = 30;
/// The real time for all probes of a project, in addition to that of one build.
const BASE_PROBE_TIME: Duration = Duration::from_secs(120);

/// The programs that are attempts at one workload, by entry point.
type Attempts = BTreeMap<PathBuf, ProbeOutcome>;

/// The item whose program is being searched for by probing.
#[derive(Clone, Copy)]
struct Search<'a> {
    suite: &'a Suite,
    item: &'a Item,
    workload: &'a Workload,
    prober: Prober,
}

/// The programs of one project, and all that has been learned about them.
pub(crate) struct Finder<'a> {
    workspace: &'a Workspace,
    options: &'a BuildOptions,
    /// The user's arguments for every program.
    args: &'a [String],
    candidates: Candidates,
    /// The builds, by entry point.
    built: BTreeMap<PathBuf, Result<Program, PrepareError>>,
    /// The probes, by [`probe_key`].
    probed: BTreeMap<(PathBuf, String), ProbeOutcome>,
    /// The real time that probes and their builds have taken.
    probe_time: Duration,
}

impl<'a> Finder<'a> {
    pub(crate) fn new(
        workspace: &'a Workspace,
        options: &'a BuildOptions,
        args: &'a [String],
    ) -> Self {
        Self {
            workspace,
            options,
            args,
            candidates: workspace.candidates(options),
            built: BTreeMap::new(),
            probed: BTreeMap::new(),
            probe_time: Duration::ZERO,
        }
    }

    /// Returns whether the build of any program has failed, even if another one was chosen.
    pub(crate) fn has_failed_build(&self) -> bool {
        self.built.values().any(Result::is_err)
    }

    /// Chooses the program of `item` without running anything, unless that takes a probe.
    pub(crate) fn find_by_name(
        &self,
        suite: &Suite,
        item: &Item,
    ) -> Result<Option<Recipe>, PrepareError> {
        let workload = suite.workload_name(item);
        if let Some(pattern) = self.find_pattern(suite, item)? {
            return self.find_by_pattern(pattern, item, workload).map(Some);
        }

        let is_challenge = suite.challenges.ids().any(|id| id == item.id);
        if !is_challenge {
            return self.workspace.detect(&suite.name, self.options).map(Some);
        }

        let named_paths = filter_paths(self.candidates.paths(), suite, workload, PathMatch::Named);
        match select_stage(suite, item, &named_paths)[..] {
            [only_path] if !self.find_bundles(suite).contains_key(only_path) => self
                .candidates
                .choose(&[only_path], &self.workspace.settings)
                .map(Some),
            _ => Ok(None),
        }
    }

    /// Chooses the program that matches `pattern` with one of the item's labels filled in.
    fn find_by_pattern(
        &self,
        pattern: &str,
        item: &Item,
        workload: &str,
    ) -> Result<Recipe, PrepareError> {
        let globs = item
            .labels()
            .map(|label| fill_placeholders(pattern, label, workload));
        for glob in &globs {
            let result = self.workspace.detect_matching(glob);
            let is_missing = result
                .as_ref()
                .is_err_and(|error| error.kind == PrepareErrorKind::NoProgram);
            if is_missing && has_placeholder(pattern) {
                continue;
            }
            return result;
        }

        let reason = format!("no file matches {}", globs[0]);
        Err(PrepareError::not_attempted(&reason))
    }

    /// Returns the glob from `--overrides`, from `--program`, or else from the project's own file.
    fn find_pattern(&self, suite: &Suite, item: &Item) -> Result<Option<&'a String>, PrepareError> {
        let overrides = &self.options.item_patterns;
        let table = &self.workspace.file.program;
        if let Some(message) = describe_unknown_key(overrides, suite) {
            let message = format!("invalid `program` in --overrides: {message}");
            return Err(PrepareError::new(PrepareErrorKind::NoProgram, message));
        }
        if let Some(message) = describe_unknown_key(table, suite) {
            return Err(ProjectFile::error(&message));
        }

        let [id, short_id] = item.labels();
        let keys = [id, short_id, suite.workload_name(item), &suite.name];
        let look_up = |table: &'a BTreeMap<_, _>| keys.into_iter().find_map(|key| table.get(key));
        Ok(look_up(overrides)
            .or(self.options.pattern.as_ref())
            .or_else(|| look_up(table)))
    }

    /// Returns whether the project is known to be an attempt at `suite`, from its names alone.
    pub(super) fn has_named_program(&self, suite: &Suite) -> bool {
        self.options.pattern.is_none()
            && self
                .candidates
                .paths()
                .any(|path| suite.challenges.is_named(path))
    }

    /// Chooses the program of `item`, and the subcommand that it needs. Probes if necessary.
    pub(super) async fn find(
        &mut self,
        suite: &Suite,
        item: &Item,
        prober: Prober,
    ) -> Result<(Recipe, Option<String>), PrepareError> {
        if let Some(recipe) = self.find_by_name(suite, item)? {
            return Ok((recipe, None));
        }

        let ItemKind::Run(run) = &item.kind else {
            unreachable!("challenges are runs")
        };
        let workload = resolve_workload(&run.options).expect("the suite has loaded the workload");
        let search = Search {
            suite,
            item,
            workload,
            prober,
        };
        let bundled = self.find_bundled_programs(search).await?;
        let mut own_paths = Vec::from_iter(self.candidates.paths().map(Path::to_owned));
        own_paths.retain(|path| !bundled.contains(path));

        if let Some((recipe, subcommand)) = self.search(search, &own_paths).await? {
            self.check_other_language(search, &recipe.entry)?;
            return Ok((recipe, subcommand));
        }
        if let Some((path, error)) = self.find_unusable_program(search, &own_paths).await? {
            return Err(Doubt::Unusable(&error).to_error(item, path));
        }
        if let Some((recipe, _)) = self.search(search, &bundled).await? {
            return Err(Doubt::Bundled.to_error(item, &recipe.entry));
        }
        if let Some(error) = self.candidates.find_gap() {
            return Err(error);
        }
        let reason = "found no program for this item. If there is one, add \
                      `program.ITEM = \"PATH\"` to splitbrain.toml or to --overrides FILE.";
        Err(PrepareError::not_attempted(reason))
    }

    /// Chooses among `candidates` by probing, and prefers those with better names.
    async fn search(
        &mut self,
        search: Search<'_>,
        candidates: &[PathBuf],
    ) -> Result<Option<(Recipe, Option<String>)>, PrepareError> {
        use PathMatch::{Named, Numbered, Other, Unnamed};
        let Search {
            suite,
            item,
            workload,
            prober,
        } = search;
        let words = keywords(workload);

        let mut is_truncated = false;
        for relation in [Named, Numbered, Unnamed, Other] {
            let candidates = candidates.iter().map(PathBuf::as_path);
            let mut paths = filter_paths(candidates, suite, suite.workload_name(item), relation);
            is_truncated |= paths.len() > MAX_PROBED;
            paths.truncate(MAX_PROBED);

            let attempts = self
                .find_attempts(paths, relation, workload, &words, prober)
                .await?;
            let stage_paths = select_stage(suite, item, attempts.keys());
            if let Some(recipe) = self.choose_best(item, stage_paths, &attempts, relation)? {
                let subcommand = attempts[&recipe.entry].subcommand.clone();
                return Ok(Some((recipe, subcommand)));
            }
        }

        if is_truncated {
            let reason = format!(
                "none of the first {MAX_PROBED} programs fits. Name one in splitbrain.toml."
            );
            return Err(PrepareError::new(
                PrepareErrorKind::AmbiguousProgram,
                reason,
            ));
        }
        Ok(None)
    }

    /// Probes the programs at `paths`, and returns those that are attempts at `workload`. `words`
    /// are its [`keywords`].
    async fn find_attempts(
        &mut self,
        paths: Vec<PathBuf>,
        relation: PathMatch,
        workload: &Workload,
        words: &[String],
        prober: Prober,
    ) -> Result<Attempts, PrepareError> {
        let is_alone = self.candidates.paths().count() == 1;
        let mut attempts = Attempts::new();
        for path in paths {
            let is_mentioned = self.candidates.mentions(&path, words);
            if relation == PathMatch::Other && !is_mentioned {
                continue;
            }

            let outcome = self.probe(&path, workload, prober).await?;
            let may_lack_setting = outcome.has_declined && is_mentioned && is_unassigned(relation);
            if may_lack_setting || !is_attempt(relation, outcome.result, is_mentioned, is_alone) {
                continue;
            }

            let is_doubtful = relation != PathMatch::Named && outcome.result != ProbeResult::Passed;
            if is_doubtful && self.solves_other(&path, workload, prober).await? {
                continue;
            }
            attempts.insert(path, outcome);
        }
        Ok(attempts)
    }

    /// Chooses among the `paths` whose probes got furthest. Returns `None` if there are no paths.
    fn choose_best(
        &self,
        item: &Item,
        mut paths: Vec<&Path>,
        attempts: &Attempts,
        relation: PathMatch,
    ) -> Result<Option<Recipe>, PrepareError> {
        let Some(best) = paths.iter().map(|path| attempts[*path].result).max() else {
            return Ok(None);
        };
        paths.retain(|path| attempts[*path].result == best);
        if best == ProbeResult::NotBuilt {
            // The error of any of the builds says more than their number.
            paths.truncate(1);
        }

        let choice = self.candidates.choose(&paths, &self.workspace.settings);
        let are_alternative_solutions = best == ProbeResult::Passed && relation == PathMatch::Named;
        // `counter-v2` sorts after `counter`.
        if choice.is_err()
            && are_alternative_solutions
            && let Some(&latest) = paths.iter().max_by_key(|path| path.with_extension(""))
        {
            return self
                .candidates
                .choose(&[latest], &self.workspace.settings)
                .map(Some);
        }
        choice
            .map(Some)
            .map_err(|error| Doubt::Tied(&error).to_error(item, paths[0]))
    }

    /// Returns whether a program passes one of the [`similar_workloads`].
    async fn solves_other(
        &mut self,
        path: &Path,
        workload: &Workload,
        prober: Prober,
    ) -> Result<bool, PrepareError> {
        for other in similar_workloads(workload) {
            let outcome = self.probe(path, other, prober).await?;
            if outcome.result == ProbeResult::Passed {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Builds and probes a program, once for each workload.
    async fn probe(
        &mut self,
        path: &Path,
        workload: &Workload,
        prober: Prober,
    ) -> Result<ProbeOutcome, PrepareError> {
        let key = probe_key(path, workload);
        if let Some(known) = self.probed.get(&key) {
            return Ok(known.clone());
        }
        if self.probe_time > BASE_PROBE_TIME + wall_limit_of_command(self.options.cpu_limit()) {
            let reason = "trying all programs takes too long. Name one in splitbrain.toml.";
            return Err(PrepareError::new(
                PrepareErrorKind::AmbiguousProgram,
                reason,
            ));
        }

        #[expect(clippy::disallowed_methods, reason = "the limit is on real time")]
        let start = Instant::now();
        let outcome = self.build_and_probe(path, workload, prober).await;
        self.probe_time += start.elapsed();

        let outcome = outcome?;
        self.probed.insert(key, outcome.clone());
        Ok(outcome)
    }

    async fn build_and_probe(
        &mut self,
        path: &Path,
        workload: &Workload,
        prober: Prober,
    ) -> Result<ProbeOutcome, PrepareError> {
        let recipe = self.candidates.choose(&[path], &self.workspace.settings)?;
        let mut program = match self.build(&recipe).await {
            Ok(program) => program.for_item("", &workload.name),
            Err(error) if error.kind == PrepareErrorKind::MachineFailed => return Err(error),
            Err(error) => {
                return Ok(ProbeOutcome {
                    result: ProbeResult::NotBuilt,
                    subcommand: None,
                    has_declined: false,
                    summary: error.message,
                });
            }
        };

        let settings = &self.workspace.settings;
        let plain_outcome = prober.probe(&program, workload, settings).await?;
        if plain_outcome.result > ProbeResult::NotStarted {
            return Ok(plain_outcome);
        }

        for subcommand in subcommands(workload) {
            program.args.push(subcommand);
            let outcome = prober.probe(&program, workload, settings).await?;
            let subcommand = program.args.pop();
            if outcome.result > ProbeResult::NotStarted {
                return Ok(ProbeOutcome {
                    subcommand,
                    ..outcome
                });
            }
        }
        Ok(plain_outcome)
    }

    /// Builds a program, or returns the result of its earlier build.
    pub(super) async fn build(&mut self, recipe: &Recipe) -> Result<Program, PrepareError> {
        if !self.built.contains_key(&recipe.entry) {
            let result = self.workspace.build(recipe, self.options).await;
            self.built.insert(recipe.entry.clone(), result);
        }
        let mut program = self.built[&recipe.entry].clone()?;
        program.push_args(self.args);
        Ok(program)
    }
}

/// Identifies a probe. The name of the workload is not enough, because a hidden one may share it.
fn probe_key(path: &Path, workload: &Workload) -> (PathBuf, String) {
    (path.to_owned(), workload.text.clone())
}

/// Returns those of `paths` that have this `relation` to `workload`.
fn filter_paths<'a>(
    paths: impl Iterator<Item = &'a Path>,
    suite: &Suite,
    workload: &str,
    relation: PathMatch,
) -> Vec<PathBuf> {
    paths
        .filter(|path| suite.challenges.compare(path, workload) == relation)
        .map(Path::to_owned)
        .collect()
}

/// Returns whether a program is an attempt at a workload, given whether its sources mention the
/// workload's requests and whether it is the only program.
///
/// A broken program counts if anything suggests that it was meant for the workload, so that the
/// student sees the failure instead of "not attempted".
fn is_attempt(
    relation: PathMatch,
    result: ProbeResult,
    is_mentioned: bool,
    is_alone: bool,
) -> bool {
    if relation == PathMatch::Named {
        return true;
    }
    match result {
        ProbeResult::Passed => true,
        _ if relation == PathMatch::Other => is_alone,
        _ if relation == PathMatch::Numbered && is_mentioned => true,
        ProbeResult::Responded | ProbeResult::NotBuilt => is_mentioned || is_alone,
        ProbeResult::Started => is_mentioned && is_alone,
        ProbeResult::NotStarted => is_alone,
    }
}

/// Returns those of Maelstrom's workloads that have the same request types as `workload`, as
/// `txn-list-append` has those of `txn-rw-register`.
fn similar_workloads(workload: &Workload) -> Vec<&'static Workload> {
    let mut others = Vec::from_iter(built_in_workloads().map(AsRef::as_ref));
    others.retain(|other: &&Workload| {
        other.is_from_maelstrom()
            && other.request_types(false) == workload.request_types(false)
            && other.request_types(true) == workload.request_types(true)
    });
    others
}

fn select_stage<'a>(
    suite: &Suite,
    item: &Item,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> Vec<&'a Path> {
    let paths: Vec<&Path> = paths.into_iter().map(PathBuf::as_path).collect();
    suite.challenges.select_stage(&item.id, &paths)
}
