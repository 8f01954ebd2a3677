//! Finds the program of one item in a project: by an explicit choice, else by its name, else by a
//! probe that passes.
//!
//! If none of these applies and every candidate belongs to another item, the nearest one that
//! handles the requests runs. Only an item without such a program is not attempted.

mod doubt;
mod keys;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use workloads::suite::{Item, ItemKind, PathMatch, Suite};
use workloads::{Workload, resolve_workload};

use super::deadline::within;
use super::probe::{ProbeOutcome, ProbeResult, Prober, subcommands};
use crate::os::Deadline;
use crate::prepare::build::wall_limit_of_command;
use crate::prepare::{
    BuildOptions, Candidates, PrepareError, PrepareErrorKind, ProjectFile, Recipe, Workspace,
};
use crate::program::{Program, fill_placeholders, has_placeholder};
use doubt::Doubt;
use keys::describe_unknown_key;

/// Maximum number of programs with equally good names that are built and probed for one workload.
const MAX_PROBED: usize = 30;
/// The real time for all probes of a project, in addition to that of one build.
const BASE_PROBE_TIME: Duration = Duration::from_secs(120);

/// The programs that are attempts at one workload, by entry point.
type Attempts = BTreeMap<PathBuf, ProbeOutcome>;

/// The program of an item, and the subcommand that it needs.
type Choice = (Recipe, Option<String>);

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
    /// The end of the time for all builds, probes and items.
    pub(super) deadline: Option<Deadline>,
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
            deadline: None,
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
            let result = self.workspace.detect_matching(glob, self.options);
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

    /// Chooses the program of `item`. Probes if necessary.
    pub(super) async fn find(
        &mut self,
        suite: &Suite,
        item: &Item,
        prober: Prober,
    ) -> Result<Choice, PrepareError> {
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

        if let Some(found) = self.search(search, &own_paths).await? {
            return Ok(found);
        }
        if let Some(error) = self.doubt_unclaimed(search, &own_paths).await? {
            return Err(error);
        }
        if let Some((recipe, _)) = self.search(search, &bundled).await? {
            return Err(Doubt::Bundled.to_error(item, &recipe.entry));
        }
        if let Some(error) = self.candidates.find_gap() {
            return Err(error);
        }
        if let Some(found) = self.search_nearest(search, &own_paths).await? {
            return Ok(found);
        }
        let reason = "found no program for this item. If there is one, add \
                      `program.ITEM = \"PATH\"` to splitbrain.toml or to --overrides FILE.";
        Err(PrepareError::not_attempted(reason))
    }

    /// Chooses among `candidates`: one that is named after the item, else one whose probe passes,
    /// else a node whose name hints at the item.
    async fn search(
        &mut self,
        search: Search<'_>,
        candidates: &[PathBuf],
    ) -> Result<Option<Choice>, PrepareError> {
        use PathMatch::{Hinted, Named, Other, Unnamed};
        use ProbeResult::{NotBuilt, Passed, Started};

        for (relation, minimum) in [
            (Named, NotBuilt),
            (Hinted, Passed),
            (Unnamed, Passed),
            (Other, Passed),
            (Hinted, Started),
        ] {
            let mut attempts = self.probe_all(search, candidates, relation).await?;
            attempts.retain(|_, outcome| outcome.result >= minimum);
            if minimum == Started {
                // Students also number their programs in their own way.
                for path in Vec::from_iter(attempts.keys().cloned()) {
                    if self.passes_any_probe(&path, search).await? {
                        attempts.remove(&path);
                    }
                }
            }
            let paths = select_stage(search.suite, search.item, attempts.keys());
            if let Some(choice) = self.choose_best(search.item, &attempts, paths, relation)? {
                return Ok(Some(choice));
            }
        }
        Ok(None)
    }

    /// Chooses a program of another item that may do for this one too: it handles the requests, or
    /// it is the only one. The student then sees its failure, and it can still pass.
    async fn search_nearest(
        &mut self,
        search: Search<'_>,
        candidates: &[PathBuf],
    ) -> Result<Option<Choice>, PrepareError> {
        use PathMatch::{Hinted, Named, Unnamed};

        // One that is named after another workload has had its chance in the probe.
        for relation in [Named, Hinted, Unnamed] {
            let minimum = match (candidates, relation) {
                ([_], Unnamed) => ProbeResult::Started,
                _ => ProbeResult::Responded,
            };
            let mut attempts = self.probe_all(search, candidates, relation).await?;
            attempts.retain(|_, outcome| outcome.result >= minimum);

            let paths = Vec::from_iter(attempts.keys().map(PathBuf::as_path));
            let challenges = &search.suite.challenges;
            let nearest = challenges.select_nearest_stage(&search.item.id, &paths);
            if let Some(choice) = self.choose_best(search.item, &attempts, nearest, relation)? {
                return Ok(Some(choice));
            }
        }
        Ok(None)
    }

    /// Probes those `candidates` that have this `relation` to the item.
    async fn probe_all(
        &mut self,
        search: Search<'_>,
        candidates: &[PathBuf],
        relation: PathMatch,
    ) -> Result<Attempts, PrepareError> {
        let Search { suite, item, .. } = search;
        let candidates = candidates.iter().map(PathBuf::as_path);
        let paths = filter_paths(candidates, suite, suite.workload_name(item), relation);
        if paths.len() > MAX_PROBED {
            return Err(too_many_programs());
        }

        let mut attempts = Attempts::new();
        for path in paths {
            let outcome = self.probe(&path, search.workload, search.prober).await?;
            attempts.insert(path, outcome);
        }
        Ok(attempts)
    }

    /// Chooses among those `paths` of `attempts` whose probes got furthest. Returns `None` if there
    /// are none.
    fn choose_best(
        &self,
        item: &Item,
        attempts: &Attempts,
        mut paths: Vec<&Path>,
        relation: PathMatch,
    ) -> Result<Option<Choice>, PrepareError> {
        let Some(best) = paths.iter().map(|path| attempts[*path].result).max() else {
            return Ok(None);
        };
        paths.retain(|path| attempts[*path].result == best);
        if best == ProbeResult::NotBuilt {
            // The error of any of the builds says more than their number.
            paths.truncate(1);
        }

        let settings = &self.workspace.settings;
        let mut choice = self.candidates.choose(&paths, settings);
        let are_alternative_solutions = best == ProbeResult::Passed && relation == PathMatch::Named;
        // `counter-v2` sorts after `counter`.
        if choice.is_err()
            && are_alternative_solutions
            && let Some(&latest) = paths.iter().max_by_key(|path| path.with_extension(""))
        {
            choice = self.candidates.choose(&[latest], settings);
        }

        let recipe = choice.map_err(|error| Doubt::Tied(&error).to_error(item, paths[0]))?;
        let subcommand = attempts[&recipe.entry].subcommand.clone();
        Ok(Some((recipe, subcommand)))
    }

    /// Returns whether a program passes the probe of any workload of the suite.
    async fn passes_any_probe(
        &mut self,
        path: &Path,
        Search { suite, prober, .. }: Search<'_>,
    ) -> Result<bool, PrepareError> {
        for workload in suite.challenges.workloads() {
            if self.probe(path, workload, prober).await?.result == ProbeResult::Passed {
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
            return Err(too_many_programs());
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
                    summary: error.message,
                    output: error.output,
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
            let build = Box::pin(self.workspace.build(recipe, self.options));
            let result = within(Deadline::next_turn(self.deadline), build)
                .await
                .flatten();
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

fn too_many_programs() -> PrepareError {
    let reason = "trying all programs takes too long. Add `program.ITEM = \"PATH\"` to \
                  splitbrain.toml or to --overrides FILE.";
    PrepareError::new(PrepareErrorKind::AmbiguousProgram, reason)
}

fn select_stage<'a>(
    suite: &Suite,
    item: &Item,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> Vec<&'a Path> {
    let paths: Vec<&Path> = paths.into_iter().map(PathBuf::as_path).collect();
    suite.challenges.select_stage(&item.id, &paths)
}
