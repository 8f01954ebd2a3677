//! Loads suites by name or path, and builds the requests for grading them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::Exit;
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use workloads::loader::FileLoader;
use workloads::loader::is_toml_name;
use workloads::options::unknown_name_message;
use workloads::suite::{BUILT_IN, Item, ItemKind, Suite, built_in};
use workloads::{loader, workload_by_name, workload_names};

use super::flags::strictness::Strictness;
use super::{FatalError, scenario, shipped_files, workload};
use crate::grade::{GradeRequest, GradeTarget, SuiteSource};
use crate::program::settings::Fact;
use crate::program::{Program, Settings};
use crate::run::{ExecutionMode, grade_command};
use crate::supervisor::ClockMode;

/// Maximum nesting depth of suites.
const MAX_DEPTH: usize = 4;

/// Returns the names of the built-in suites, then those of the workloads that have no suite.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let suites = BUILT_IN.iter().map(|suite| suite.name);
    let workloads = workload_names().filter(|name| built_in(name).is_none());
    suites.chain(workloads)
}

/// Loads a built-in suite by name, or a suite file by path.
///
/// Also accepts a workload name or a workload file, and derives a suite from the workload's checks.
pub(crate) fn load(name: &str, settings: &Settings) -> Result<Suite, FatalError> {
    let invalid_file = |errors| FatalError::invalid_file("suite", name, &errors);
    if let Some(suite) = built_in(name) {
        return suite.parse().map_err(invalid_file);
    }
    if let Ok(workload) = workload_by_name(name) {
        return Ok(Suite::from_workload(workload));
    }

    let path = Path::new(name);
    if !is_path(name) && !settings.sources.is_file(path) {
        return Err(super::names::not_found_error(name, "suite", names()));
    }

    let text = settings
        .sources
        .read_text(path)
        .map_err(|error| FatalError::unreadable(name, &error))?;

    let files = FileLoader::default();
    if loader::is_workload_file(&text) {
        let workload = workload::find(&files, Path::new(""), name, settings)?;
        return Ok(Suite::from_workload(&workload));
    }

    let text = super::check_programs::resolve(text, path, settings)?;
    let base = path.parent().unwrap_or(Path::new(""));
    let find =
        |name: &str| scenario::load_for_suite(&files, base, name, settings).map_err(Box::from);
    let mut suite = match Suite::parse(&text, &find) {
        Ok(suite) => suite,
        Err(_) if !is_toml_name(name) && text.parse::<toml::Table>().is_err() => {
            return Err(not_a_suite_error(name));
        }
        Err(errors) => return Err(invalid_file(errors)),
    };
    for item in &mut suite.items {
        resolve_paths(&mut item.kind, base, settings)?;
    }
    Ok(suite)
}

fn not_a_suite_error(name: &str) -> FatalError {
    let hint = format!(
        "If it is your program, choose a suite from `splitbrain list suites`, and run:\n  \
         splitbrain grade SUITE --bin {}",
        results::quote::shell_quote(name)
    );
    FatalError::usage(format!("{name} is not a suite: expected a TOML file")).with_hint(&hint)
}

fn is_path(name: &str) -> bool {
    is_toml_name(name) || name.contains('/')
}

/// Resolves the relative paths in an item against `base`, the directory of the suite file.
fn resolve_paths(kind: &mut ItemKind, base: &Path, settings: &Settings) -> Result<(), FatalError> {
    match kind {
        ItemKind::Suite(name) => {
            let path = base.join(&name);
            if is_path(name) || (!is_built_in(name) && settings.sources.is_file(&path)) {
                *name = path.to_string_lossy().into_owned();
            }
        }
        ItemKind::Run(run) => shipped_files::embed_in_item(run, base, settings)?,
        ItemKind::Transcript(case) => {
            for peer in case.peers.values_mut() {
                *peer = locate_peer(peer, base, settings)?;
            }
        }
    }
    Ok(())
}

fn is_built_in(name: &str) -> bool {
    names().any(|built_in_name| built_in_name == name)
}

/// Returns the canonical path of a transcript's peer program.
fn locate_peer(peer: &Path, base: &Path, settings: &Settings) -> Result<PathBuf, FatalError> {
    let path = base.join(peer);
    let locate = || path.canonicalize().map(|real| real.display().to_string());
    match settings.sources.remember(&path, Fact::Location, locate) {
        Ok(location) => Ok(location.into()),
        Err(error) => {
            let message = format!("cannot find the peer program {}: {error}", peer.display());
            Err(FatalError::new(Exit::NoInput, message))
        }
    }
}

/// Restricts the suite to the items with the given IDs. An empty list selects all items.
///
/// # Errors
///
/// Fails if an ID is unknown or the suite has no items.
pub(crate) fn select_items(mut suite: Suite, items: &[String]) -> Result<Suite, FatalError> {
    let known: Vec<&str> = suite.items.iter().map(|item| item.id.as_str()).collect();
    if let Some(unknown_id) = items.iter().find(|id| !known.contains(&id.as_str())) {
        return Err(FatalError::usage(unknown_name_message(
            "item",
            unknown_id,
            known.into_iter(),
        )));
    }

    suite
        .items
        .retain(|item| items.is_empty() || items.contains(&item.id));
    if suite.items.is_empty() {
        let notes = suite
            .notes
            .as_deref()
            .unwrap_or("the suite has no items to run");
        return Err(FatalError::new(
            Exit::NothingToRun,
            format!("{}: {}", suite.name, notes.trim()),
        ));
    }
    Ok(suite)
}

/// A suite as the command line selects it.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SuiteSelection {
    /// The name or path of the suite.
    pub(crate) name: String,
    /// The IDs of the items to run, or none for all items.
    pub(crate) items: Vec<String>,
    pub(crate) strictness: Strictness,
}

impl SuiteSelection {
    /// Formats the flags that can change a verdict, with a leading space.
    fn flags(&self, target: &GradeTarget) -> String {
        let mode = if target.clock == ClockMode::Real {
            ExecutionMode::RealTime
        } else if target.verify {
            ExecutionMode::Verified
        } else {
            ExecutionMode::Default
        };
        self.strictness.to_flags() + mode.flag()
    }
}

impl SuiteSource for SuiteSelection {
    fn name(&self) -> &str {
        &self.name
    }

    fn load(&self, settings: &Settings) -> Result<Suite, FatalError> {
        select_items(load(&self.name, settings)?, &self.items)
    }

    fn without_selection(&self) -> Option<Self> {
        (!self.items.is_empty()).then(|| Self {
            items: Vec::new(),
            ..self.clone()
        })
    }

    fn request(
        &self,
        suite: &Suite,
        target: &GradeTarget,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError> {
        let mut request = target.build_request(suite.clone(), settings)?;
        apply_strictness(&self.strictness, &mut request)?;
        Ok(request)
    }

    fn portable_args(&self, target: &GradeTarget) -> Vec<String> {
        let file_name = self.name.rsplit('/').next().unwrap_or_default();
        let seed = results::seed::display(&target.seed);
        let flags = format!("--dir . --seed {seed}{}", self.flags(target));

        let mut args = vec![file_name.to_owned()];
        for id in &self.items {
            args.extend(["--item".to_owned(), id.clone()]);
        }
        args.extend(shlex::split(&flags).expect("the flags are quoted"));
        args
    }

    fn command(&self, target: &GradeTarget, settings: &Settings) -> String {
        grade_command(
            target.program.as_ref(),
            target.dir.as_deref(),
            target.seed,
            &self.name,
            &self.items,
            &self.flags(target),
            settings,
        )
    }
}

impl GradeTarget {
    /// Builds the request for grading `suite`. The caller must set its `dir` and `replay` fields.
    ///
    /// Loads every file that the items refer to, so that errors are reported before anything runs.
    pub(crate) fn build_request(
        &self,
        suite: Suite,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError> {
        if let Some(dir) = &self.dir {
            scenario::validate_dir(dir)?;
        }
        self.build_nested_request(suite, 0, settings)
    }

    fn build_nested_request(
        &self,
        suite: Suite,
        depth: usize,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError> {
        if depth > MAX_DEPTH {
            let error = format!(
                "suite {} contains itself, or nests suites more than {MAX_DEPTH} deep",
                suite.name
            );
            return Err(FatalError::new(Exit::Config, error));
        }

        let mut scenarios = Vec::new();
        let mut has_stdio_items = false;
        for item in suite.items.iter().filter(|item| !item.is_sub_suite()) {
            match item.network_scenario() {
                Some(scenario) => scenarios.push(scenario),
                None => has_stdio_items = true,
            }
        }

        let needs_bin = has_stdio_items || scenarios.iter().any(|scenario| scenario.needs_bin());
        if needs_bin && self.program.is_none() {
            return Err(super::program::missing_bin_error());
        }

        // A node that uses stdin and stdout cannot also serve as a member of a TCP cluster.
        let is_replacement = self.replaces_commands && self.program.is_some() && !has_stdio_items;
        if is_replacement {
            for scenario in &scenarios {
                scenario::validate_bin(scenario)?;
            }
        }

        let needs_dir = scenarios
            .iter()
            .any(|scenario| scenario.needs_project(is_replacement));
        if needs_dir && self.dir.is_none() {
            return Err(missing_dir_error(&suite, is_replacement));
        }

        let mut sub_suites = BTreeMap::new();
        for item in suite.items.iter().filter(|item| item.is_sub_suite()) {
            let request = self.build_sub_suite_request(&suite, item, depth, settings)?;
            sub_suites.insert(item.id.clone(), request);
        }

        let uses_dir = !scenarios.is_empty() || !sub_suites.is_empty();
        Ok(GradeRequest {
            suite,
            program: self.program.clone(),
            replaces_cluster_programs: is_replacement,
            programs_dir: if uses_dir { self.dir.clone() } else { None },
            sub_suites,
            item_programs: BTreeMap::new(),
            has_unbuilt_candidate: false,
            seed: self.seed,
            clock: self.clock,
            dir: PathBuf::new(),
            replay: String::new(),
            verify: self.verify,
            build: self.build.limit_only(),
            deadline: self.deadline,
            jobs: 1,
        })
    }

    /// Builds the request for an item that is a nested suite or has its own program.
    fn build_sub_suite_request(
        &self,
        suite: &Suite,
        item: &Item,
        depth: usize,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError> {
        let inner = match &item.kind {
            ItemKind::Suite(name) => select_items(load(name, settings)?, &[])?,
            _ => Suite {
                items: vec![Item {
                    program: None,
                    ..item.clone()
                }],
                ..suite.clone()
            },
        };

        let mut target = self.clone();
        if let Some(program) = &item.program {
            let path = self.item_program_path(program.as_ref());
            if inner.items.iter().all(takes_programs_from_dir) && !lookup::is_file(&path) {
                target.program = None;
                target.dir = Some(path);
            } else {
                target.replaces_commands = true;
                target.program = Some(Program {
                    folder: self.dir.clone(),
                    ..Program::new(path, &[])
                });
            }
        }
        target.build_nested_request(inner, depth + 1, settings)
    }

    /// Returns the path of the `program` that an item names.
    fn item_program_path(&self, program: &Path) -> PathBuf {
        let Some(dir) = &self.dir else {
            return Path::new(".").join(program);
        };

        let path = dir.join(program);
        if crate::program::sandbox_policy::is_within(&path, dir) {
            path
        } else {
            // Treat a symlink that leaves the directory as a missing program, with a path that
            // the submission cannot create.
            Path::new("/(symlink outside the directory)").join(program)
        }
    }
}

/// Returns whether an item can run with a directory of programs instead of `--bin`.
fn takes_programs_from_dir(item: &Item) -> bool {
    let has_own_commands = item
        .network_scenario()
        .is_some_and(|scenario| !scenario.needs_bin());
    has_own_commands || item.program.is_some()
}

/// Returns a usage error if no item of `request` uses the `--bin` or the `--dir` of `target`.
pub(crate) fn validate_programs(
    request: &GradeRequest,
    target: &GradeTarget,
) -> Result<(), FatalError> {
    let items = &request.suite.items;
    if target.program.is_some() && items.iter().all(|item| item.program.is_some()) {
        Err(FatalError::ignored_flag(
            "--bin",
            "every item names its own `program`",
        ))
    } else if target.dir.is_some() && request.programs_dir.is_none() {
        Err(FatalError::ignored_flag(
            "--dir",
            "every item runs the program of --bin",
        ))
    } else {
        Ok(())
    }
}

/// Applies the strictness flags to every run in `request`, including those of nested suites.
fn apply_strictness(strictness: &Strictness, request: &mut GradeRequest) -> Result<(), FatalError> {
    let mut runs = Vec::new();
    let mut pending = vec![request];
    while let Some(request) = pending.pop() {
        for item in &mut request.suite.items {
            if let ItemKind::Run(run) = &mut item.kind {
                runs.push(&mut run.options);
            }
        }
        pending.extend(request.sub_suites.values_mut());
    }
    strictness.apply_all(runs)
}

fn missing_dir_error(suite: &Suite, has_bin: bool) -> FatalError {
    let name = &suite.name;
    let message = if has_bin {
        format!(
            "missing --dir DIR: {name} has foreground programs, which --bin does not replace. \
             Put each one in its own subdirectory of DIR."
        )
    } else {
        format!(
            "missing --dir DIR: {name} grades a cluster of programs. Put each program in its own \
             subdirectory of DIR, or use --bin PATH to run the same program in every role."
        )
    };
    FatalError::usage(message)
}
