//! Loads suites by name or path, and builds the requests for grading them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::Exit;
use serde::{Deserialize, Serialize};
use workloads::loader::FileLoader;
use workloads::options::unknown_name_message;
use workloads::suite::{BUILT_IN, Item, ItemKind, Suite, built_in};
use workloads::{loader, workload_by_name, workload_names};

use super::flags::strictness::Strictness;
use super::{FatalError, scenario, workload};
use crate::batch::grade::{GradeRequest, GradeTarget, SuiteSource};
use crate::batch::inputs::{self, Fact};
use crate::program::Program;
use crate::run::grade_command;

/// Maximum nesting depth of suites.
const MAX_DEPTH: usize = 4;

/// Returns the names of the built-in suites, then those of the workloads that have no suite.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    let has_no_suite = |name: &&str| built_in(name).is_none();
    let suites = BUILT_IN.iter().map(|suite| suite.name);
    suites.chain(workload_names().filter(has_no_suite))
}

/// Loads a built-in suite by name, or a suite file by path.
///
/// Also accepts a workload name or a workload file, and derives a suite from the workload's checks.
pub(crate) fn load(name: &str) -> Result<Suite, FatalError> {
    let invalid_file = |errors| FatalError::invalid_file("suite", name, &errors);
    if let Some(suite) = built_in(name) {
        return suite.parse().map_err(invalid_file);
    }
    if let Ok(workload) = workload_by_name(name) {
        return Ok(Suite::from_workload(workload));
    }
    let path = Path::new(name);
    if !is_path(name) && !inputs::is_file(path) {
        return Err(super::names::not_found_error(name, "suite", names()));
    }
    let text = inputs::read_to_string(path)
        .map_err(|e| FatalError::new(Exit::NoInput, format!("{name}: {e}")))?;

    let files = FileLoader::default();
    if loader::is_workload_file(&text) {
        let workload = workload::find(&files, Path::new(""), name)?;
        return Ok(Suite::from_workload(&workload));
    }
    let base = path.parent().unwrap_or(Path::new(""));
    let find = |name: &str| scenario::load_for_suite(&files, base, name).map_err(Box::from);
    let mut suite = Suite::parse(&text, &find).map_err(invalid_file)?;
    for item in &mut suite.items {
        resolve_paths(&mut item.kind, base)?;
    }
    Ok(suite)
}

fn is_path(name: &str) -> bool {
    name.ends_with(".toml") || name.contains('/')
}

/// Resolves the relative paths in an item against `base`, the directory of the suite file.
fn resolve_paths(kind: &mut ItemKind, base: &Path) -> Result<(), FatalError> {
    let resolve = |name: &mut String| {
        if is_path(name) || names().all(|other| other != name) && inputs::is_file(&base.join(&name))
        {
            *name = base.join(&name).to_string_lossy().into_owned();
        }
    };
    match kind {
        ItemKind::Suite(name) => resolve(name),
        ItemKind::Run(_) => {}
        ItemKind::Transcript(case) => {
            for peer in case.peers.values_mut() {
                let missing = |e| {
                    FatalError::new(
                        Exit::NoInput,
                        format!("cannot find the peer program {}: {e}", peer.display()),
                    )
                };
                let path = base.join(&peer);
                let locate = || path.canonicalize().map(|real| real.display().to_string());
                *peer = inputs::remember(&path, Fact::Location, locate)
                    .map_err(missing)?
                    .into();
            }
        }
    }
    Ok(())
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

impl SuiteSource for SuiteSelection {
    fn name(&self) -> &str {
        &self.name
    }

    fn load(&self) -> Result<Suite, FatalError> {
        select_items(load(&self.name)?, &self.items)
    }

    fn request(&self, suite: &Suite, target: &GradeTarget) -> Result<GradeRequest, FatalError> {
        let mut request = target.build_request(suite.clone())?;
        apply_strictness(&self.strictness, &mut request)?;
        request.replay = grade_command(
            request.program.as_ref(),
            request.programs_dir.as_deref(),
            target.seed,
            &self.name,
            &self.items,
            &self.strictness.to_flags(),
        );
        Ok(request)
    }
}

impl GradeTarget {
    /// Builds the request for grading `suite`. The caller must set its `dir` and `replay` fields.
    ///
    /// Loads every file that the items refer to, so that errors are reported before anything runs.
    pub(crate) fn build_request(&self, suite: Suite) -> Result<GradeRequest, FatalError> {
        self.dir
            .as_deref()
            .map(scenario::validate_dir)
            .transpose()?;
        self.build_nested_request(suite, 0)
    }

    fn build_nested_request(&self, suite: Suite, depth: usize) -> Result<GradeRequest, FatalError> {
        if depth > MAX_DEPTH {
            let error = format!(
                "suite {} contains itself, or nests suites more than {MAX_DEPTH} deep",
                suite.name
            );
            return Err(FatalError::new(Exit::Config, error));
        }
        let own_items = || suite.items.iter().filter(|item| !item.is_sub_suite());
        let scenarios = Vec::from_iter(own_items().filter_map(Item::network_scenario));
        let has_stdio_items = scenarios.len() < own_items().count();
        if self.program.is_none() && (has_stdio_items || scenarios.iter().any(|it| it.needs_bin()))
        {
            return Err(super::program::missing_bin_error());
        }
        // A node that uses stdin and stdout cannot also serve as a member of a TCP cluster.
        let is_replacement = self.program.is_some() && !has_stdio_items;
        if is_replacement {
            scenarios
                .iter()
                .try_for_each(|it| scenario::validate_bin(it))?;
        }
        if self.dir.is_none() && scenarios.iter().any(|it| it.needs_project(is_replacement)) {
            return Err(missing_dir_error(&suite, is_replacement));
        }
        let mut parts = BTreeMap::new();
        for item in suite.items.iter().filter(|item| item.is_sub_suite()) {
            parts.insert(
                item.id.clone(),
                self.build_sub_suite_request(&suite, item, depth)?,
            );
        }
        let uses_dir = !scenarios.is_empty() || !parts.is_empty();
        Ok(GradeRequest {
            suite,
            program: self.program.clone(),
            replaces_cluster_programs: is_replacement,
            programs_dir: self.dir.clone().filter(|_| uses_dir),
            sub_suites: parts,
            item_programs: BTreeMap::new(),
            seed: self.seed,
            clock: self.clock,
            dir: PathBuf::new(),
            replay: String::new(),
            verify: self.verify,
            build: self.build.limit_only(),
        })
    }

    /// Builds the request for an item that is a nested suite or has its own program.
    fn build_sub_suite_request(
        &self,
        suite: &Suite,
        item: &Item,
        depth: usize,
    ) -> Result<GradeRequest, FatalError> {
        let inner = match &item.kind {
            ItemKind::Suite(name) => select_items(load(name)?, &[])?,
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
            let path = self.dir.as_deref().unwrap_or(Path::new(".")).join(program);
            let wants_dir = inner.items.iter().all(|item| {
                item.network_scenario().is_some_and(|it| !it.needs_bin()) || item.program.is_some()
            });
            // Treat a symlink that leaves the directory as a missing program, with a path that
            // the submission cannot create.
            let is_inside = self
                .dir
                .iter()
                .all(|dir| crate::sandbox_policy::is_within(&path, dir));
            let path = if is_inside {
                path
            } else {
                Path::new("/(symlink outside the directory)").join(program)
            };
            match wants_dir && !path.is_file() {
                true => (target.program, target.dir) = (None, Some(path)),
                false => {
                    target.program = Some(Program {
                        folder: self.dir.clone(),
                        ..Program::new(path, &[])
                    });
                }
            }
        }
        target.build_nested_request(inner, depth + 1)
    }
}

/// Returns a usage error if no item of `request` uses the `--bin` or the `--dir` of `target`.
pub(crate) fn validate_programs(
    request: &GradeRequest,
    target: &GradeTarget,
) -> Result<(), FatalError> {
    if target.program.is_some() && request.suite.items.iter().all(|it| it.program.is_some()) {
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
    let (mut runs, mut pending) = (Vec::new(), vec![request]);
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
    FatalError::usage(match has_bin {
        true => format!(
            "missing --dir DIR: {name} has foreground programs, which --bin does not replace. \
             Put each one in its own subdirectory of DIR."
        ),
        false => format!(
            "missing --dir DIR: {name} grades a cluster of programs. Put each program in its own \
             subdirectory of DIR, or use --bin PATH to run the same program in every role."
        ),
    })
}
