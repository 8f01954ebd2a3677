//! Finds the program of one item in a project: by a pattern, by its name, or else by probing.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use workloads::options::unknown_name_message;
use workloads::suite::{BUILT_IN, Item, ItemKind, PathMatch, Suite};
use workloads::{Workload, built_in_workloads, resolve_workload, workload_names};

use super::probe::{ProbeResult, Prober, keywords, subcommands};
use crate::prepare::build::wall_limit_of_command;
use crate::prepare::{
    BuildOptions, Candidates, PrepareError, PrepareErrorKind, ProjectFile, Recipe, Workspace,
};
use crate::program::{Program, fill_placeholders, has_placeholder};

/// Maximum number of programs with equally good names that are built and probed for one workload.
const MAX_PROBED: usize = 30;
/// The real time for all probes of a project, in addition to that of one build.
const BASE_PROBE_TIME: Duration = Duration::from_secs(120);

/// The result of probing a program, and the subcommand that it needed.
type Probed = (ProbeResult, Option<String>);

/// The programs of one project, and all that has been learned about them.
pub(crate) struct Finder<'a> {
    workspace: &'a Workspace,
    options: &'a BuildOptions,
    /// The user's arguments for every program.
    args: &'a [String],
    candidates: Candidates,
    /// The builds, by entry point.
    built: BTreeMap<PathBuf, Result<Program, PrepareError>>,
    /// The probes, by entry point and workload.
    probed: BTreeMap<(PathBuf, String), Probed>,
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

    /// Chooses the program of `item` without running anything, unless that takes a probe.
    pub(crate) fn find_by_name(
        &self,
        suite: &Suite,
        item: &Item,
    ) -> Result<Option<Recipe>, PrepareError> {
        let workload = suite.workload_name(item);
        if let Some(pattern) = self.find_pattern(suite, item)? {
            let filled = item
                .labels()
                .map(|label| fill_placeholders(pattern, label, workload));
            for glob in &filled {
                match self.workspace.detect_matching(glob) {
                    Err(it)
                        if it.kind == PrepareErrorKind::NoProgram && has_placeholder(pattern) => {}
                    found => return found.map(Some),
                }
            }
            return Err(PrepareError::not_attempted(&format!(
                "no file matches {}",
                filled[0]
            )));
        }
        if suite.challenges.ids().all(|it| it != item.id) {
            return self.workspace.detect(&suite.name, self.options).map(Some);
        }
        let named = self.paths(suite, workload, PathMatch::Named);
        match select_stage(suite, item, &named)[..] {
            [only] => self.candidates.choose(&[only]).map(Some),
            _ => Ok(None),
        }
    }

    /// Returns the glob from `--program`, or else from the project's own file.
    fn find_pattern(&self, suite: &Suite, item: &Item) -> Result<Option<&'a String>, PrepareError> {
        let table = &self.workspace.file.program;
        let mut known: Vec<&str> = Vec::<&'static str>::from_iter(
            workload_names().chain(BUILT_IN.iter().map(|it| it.name)),
        );
        known.extend(
            suite
                .items
                .iter()
                .flat_map(|it| [&it.id, suite.workload_name(it), &suite.name]),
        );
        known.extend(suite.challenges.ids());
        if let Some(key) = table.keys().find(|it| !known.contains(&it.as_str())) {
            return Err(ProjectFile::error(&unknown_name_message(
                "item",
                key,
                known.into_iter(),
            )));
        }
        let mut keys = item
            .labels()
            .into_iter()
            .chain([suite.workload_name(item), &suite.name]);
        Ok(self
            .options
            .pattern
            .as_ref()
            .or(keys.find_map(|key| table.get(key))))
    }

    fn paths(&self, suite: &Suite, workload: &str, relation: PathMatch) -> Vec<PathBuf> {
        let is_wanted = |path: &&Path| suite.challenges.compare(path, workload) == relation;
        self.candidates
            .paths()
            .filter(is_wanted)
            .map(Path::to_owned)
            .collect()
    }

    /// Returns whether the project is known to be an attempt at `suite`, from its names alone.
    pub(super) fn has_named_program(&self, suite: &Suite) -> bool {
        self.options.pattern.is_none()
            && self
                .candidates
                .paths()
                .any(|it| suite.challenges.is_named(it))
    }

    /// Chooses the program of `item`, and the subcommand that it needs. Probes if necessary.
    pub(super) async fn find(
        &mut self,
        suite: &Suite,
        item: &Item,
        prober: Prober,
    ) -> Result<(Recipe, Option<String>), PrepareError> {
        use PathMatch::{Named, Numbered, Other, Unnamed};
        if let Some(recipe) = self.find_by_name(suite, item)? {
            return Ok((recipe, None));
        }
        let ItemKind::Run(run) = &item.kind else {
            unreachable!("challenges are runs")
        };
        let workload = resolve_workload(&run.options).expect("the suite has loaded the workload");
        let (words, is_alone) = (keywords(workload), self.candidates.paths().count() == 1);
        let mut is_truncated = false;
        for relation in [Named, Numbered, Unnamed, Other] {
            let mut attempts = BTreeMap::new();
            let paths = self.paths(suite, &run.options.workload, relation);
            is_truncated |= paths.len() > MAX_PROBED;
            for path in paths.into_iter().take(MAX_PROBED) {
                let is_mentioned = self.candidates.mentions(&path, &words);
                if relation != Other || is_mentioned {
                    let probed = self.probe(&path, workload, prober).await?;
                    let is_doubtful = relation != Named && probed.0 != ProbeResult::Passed;
                    if is_attempt(relation, probed.0, is_mentioned, is_alone)
                        && !(is_doubtful && self.solves_other(&path, workload, prober).await?)
                    {
                        attempts.insert(path, probed);
                    }
                }
            }
            let mut fitting = select_stage(suite, item, attempts.keys());
            if let Some(best) = fitting.iter().map(|it| attempts[*it].0).max() {
                fitting.retain(|it| attempts[*it].0 == best);
                let recipe = match best {
                    // The error of any of the builds says more than their number.
                    ProbeResult::NotBuilt => self.candidates.choose(&fitting[..1])?,
                    // These are alternative solutions. `counter-v2` sorts after `counter`.
                    ProbeResult::Passed if relation == Named => (self.candidates.choose(&fitting))
                        .or_else(|_| {
                            let last = fitting.iter().max_by_key(|it| it.with_extension(""));
                            self.candidates.choose(last.copied().as_slice())
                        })?,
                    _ => self.candidates.choose(&fitting)?,
                };
                let subcommand = attempts[&recipe.entry].1.clone();
                return Ok((recipe, subcommand));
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
        let reason = "found no program for this item. You can name one in splitbrain.toml.";
        Err(self
            .candidates
            .find_gap()
            .unwrap_or_else(|| PrepareError::not_attempted(reason)))
    }

    /// Returns whether a program passes another of Maelstrom's workloads that has the same request
    /// types, as `txn-list-append` has those of `txn-rw-register`.
    async fn solves_other(
        &mut self,
        path: &Path,
        workload: &Workload,
        prober: Prober,
    ) -> Result<bool, PrepareError> {
        for other in built_in_workloads() {
            let is_similar = other.is_from_maelstrom()
                && other.request_types(false) == workload.request_types(false)
                && other.request_types(true) == workload.request_types(true);
            if !is_similar {
                continue;
            }
            if self.probe(path, other, prober).await?.0 == ProbeResult::Passed {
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
    ) -> Result<Probed, PrepareError> {
        let key = (path.to_owned(), workload.name.clone());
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
        let probed = self.build_and_probe(path, workload, prober).await;
        self.probe_time += start.elapsed();
        Ok(self.probed.entry(key).or_insert(probed?).clone())
    }

    async fn build_and_probe(
        &mut self,
        path: &Path,
        workload: &Workload,
        prober: Prober,
    ) -> Result<Probed, PrepareError> {
        let Ok(built) = self.build(&self.candidates.choose(&[path])?).await else {
            return Ok((ProbeResult::NotBuilt, None));
        };
        let mut probed = (ProbeResult::NotStarted, None);
        for subcommand in [None]
            .into_iter()
            .chain(subcommands(workload).into_iter().map(Some))
        {
            let mut program = built.for_item("", &workload.name);
            program.args.extend(subcommand.clone());
            let result = prober.probe(&program, workload).await?;
            if result > probed.0 {
                probed = (result, subcommand);
                break;
            }
        }
        Ok(probed)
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
    match (relation, result) {
        (PathMatch::Named, _) | (_, ProbeResult::Passed) => true,
        (PathMatch::Other, _) => is_alone,
        (_, ProbeResult::Responded) => is_mentioned || is_alone,
        (PathMatch::Numbered, _) | (_, ProbeResult::NotBuilt) if is_mentioned => true,
        (_, ProbeResult::Started) => is_mentioned && is_alone,
        (_, ProbeResult::NotBuilt | ProbeResult::NotStarted) => is_alone,
    }
}

fn select_stage<'a>(
    suite: &Suite,
    item: &Item,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> Vec<&'a Path> {
    let paths = Vec::from_iter(paths.into_iter().map(PathBuf::as_path));
    suite.challenges.select_stage(&item.id, &paths)
}
