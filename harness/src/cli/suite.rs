//! Suites by their names or files, and all that a grading needs beside them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::Exit;
use workloads::options::unknown;
use workloads::random::Seed;
use workloads::scenario::Scenario;
use workloads::suite::{BUILT_IN, Item, ItemKind, Suite, built_in};
use workloads::{workload_by_name, workload_file, workload_names};

use super::strictness::Strictness;
use super::{Failure, cluster, workload};
use crate::grade::GradeRequest;
use crate::run::Clock;
use crate::supervisor::Program;

/// Maximum depth of suites in suites.
const MAX_DEPTH: usize = 4;

/// The names of all suites that ship with Splitbrain, and of the workloads that have none.
pub(super) fn names() -> impl Iterator<Item = &'static str> {
    let is_new = |name: &&str| built_in(name).is_none();
    let suites = BUILT_IN.iter().map(|suite| suite.name);
    suites.chain(workload_names().filter(is_new))
}

/// A built-in suite by its name, or a suite file by its path. A workload without a suite, or in a
/// file, is graded by its checks.
pub(super) fn load(name: &str) -> Result<Suite, Failure> {
    let broken = |errors| Failure::invalid_file("suite", name, &errors);
    if let Some(suite) = built_in(name) {
        return suite.suite().map_err(broken);
    }
    if let Ok(workload) = workload_by_name(name) {
        return Ok(Suite::of(workload));
    }
    let path = Path::new(name);
    if !is_path(name) && !path.is_file() {
        return Err(super::names::not_built_in(name, "suite", names()));
    }
    let text = std::fs::read_to_string(path)
        .map_err(|e| Failure::new(Exit::NoInput, format!("{name}: {e}")))?;
    if workload_file::is_workload(&text) {
        return Ok(Suite::of(workload::find(Path::new(""), name)?));
    }
    let base = path.parent().unwrap_or(Path::new(""));
    let find = |name: &str| workload::find(base, name).map_err(|failure| failure.message);
    let mut suite = Suite::parse(&text, &find).map_err(broken)?;
    for item in &mut suite.items {
        anchor(&mut item.kind, base)?;
    }
    Ok(suite)
}

fn is_path(name: &str) -> bool {
    name.ends_with(".toml") || name.contains('/')
}

/// Paths in a suite begin at its directory.
fn anchor(kind: &mut ItemKind, base: &Path) -> Result<(), Failure> {
    let below = |name: &mut String| {
        if is_path(name) || names().all(|other| other != name) && base.join(&name).is_file() {
            *name = base.join(&name).to_string_lossy().into_owned();
        }
    };
    match kind {
        ItemKind::Suite(name) => below(name),
        ItemKind::Cluster(cluster) => below(&mut cluster.scenario),
        ItemKind::Run(_) => {}
        ItemKind::Transcript(case) => {
            for peer in case.peers.values_mut() {
                let missing = |e| {
                    Failure::new(
                        Exit::NoInput,
                        format!("cannot find the peer program {}: {e}", peer.display()),
                    )
                };
                *peer = base.join(&peer).canonicalize().map_err(missing)?;
            }
        }
    }
    Ok(())
}

/// The suite with nothing but these items, if there are any.
pub(super) fn chosen(mut suite: Suite, items: &[String]) -> Result<Suite, Failure> {
    let known: Vec<&str> = suite.items.iter().map(|item| item.id.as_str()).collect();
    if let Some(wrong) = items.iter().find(|id| !known.contains(&id.as_str())) {
        return Err(Failure::usage(unknown("item", wrong, known.into_iter())));
    }
    suite
        .items
        .retain(|item| items.is_empty() || items.contains(&item.id));
    if suite.items.is_empty() {
        let notes = suite
            .notes
            .as_deref()
            .unwrap_or("the suite has no items to run");
        return Err(Failure::new(
            Exit::NothingToRun,
            format!("{}: {}", suite.name, notes.trim()),
        ));
    }
    Ok(suite)
}

/// What is graded, and how.
#[derive(Clone)]
pub(super) struct Subject {
    /// `--bin`.
    pub(super) program: Option<Program>,
    /// `--dir`: the programs of a cluster, or those that items name.
    pub(super) dir: Option<PathBuf>,
    pub(super) seed: Seed,
    pub(super) clock: Clock,
    pub(super) verify: bool,
}

impl Subject {
    /// Reads all files that the items name, so that mistakes are told before anything runs. The
    /// caller says where results go.
    pub(super) fn request(&self, suite: Suite) -> Result<GradeRequest, Failure> {
        self.dir.as_deref().map(cluster::check_dir).transpose()?;
        self.nested(suite, 0)
    }

    fn nested(&self, suite: Suite, depth: usize) -> Result<GradeRequest, Failure> {
        if depth > MAX_DEPTH {
            let error = format!(
                "suite {} contains itself, or nests suites more than {MAX_DEPTH} deep",
                suite.name
            );
            return Err(Failure::new(Exit::Config, error));
        }
        let is_for_nodes = suite
            .items
            .iter()
            .any(|item| !item.is_part() && !is_cluster(item));
        if is_for_nodes && self.program.is_none() {
            return Err(super::test::no_program());
        }
        // What runs on stdin and stdout cannot be one of a cluster as well.
        let replaces = self.program.as_ref().filter(|_| !is_for_nodes);
        let (mut scenarios, mut parts) = (BTreeMap::new(), BTreeMap::new());
        for item in &suite.items {
            if item.is_part() {
                parts.insert(item.id.clone(), self.part(&suite, item, depth)?);
            } else if let ItemKind::Cluster(cluster) = &item.kind {
                let mut scenario = cluster::load(&cluster.scenario, &cluster.more)?;
                if let Some(program) = replaces {
                    cluster::run_instead(&mut scenario, program)?;
                }
                scenarios.insert(item.id.clone(), scenario);
            }
        }
        let needs_dir = |scenario: &Scenario| replaces.is_none() || scenario.has_foreground();
        if self.dir.is_none() && scenarios.values().any(needs_dir) {
            return Err(no_dir(&suite, replaces.is_some()));
        }
        Ok(GradeRequest {
            suite,
            program: self.program.clone(),
            replaces: replaces.is_some(),
            programs: self
                .dir
                .clone()
                .filter(|_| !scenarios.is_empty() || !parts.is_empty()),
            scenarios,
            parts,
            seed: self.seed,
            clock: self.clock,
            dir: PathBuf::new(),
            replay: String::new(),
            verify: self.verify,
        })
    }

    /// The grading of an item that is a suite, or has a program of its own.
    fn part(&self, suite: &Suite, item: &Item, depth: usize) -> Result<GradeRequest, Failure> {
        let inner = match &item.kind {
            ItemKind::Suite(name) => chosen(load(name)?, &[])?,
            _ => Suite {
                items: vec![Item {
                    program: None,
                    ..item.clone()
                }],
                ..suite.clone()
            },
        };
        let mut subject = self.clone();
        if let Some(program) = &item.program {
            let path = self.dir.as_deref().unwrap_or(Path::new(".")).join(program);
            let wants_dir = inner
                .items
                .iter()
                .all(|item| is_cluster(item) || item.program.is_some());
            // Through a link it counts as missing.
            let is_inside = self
                .dir
                .iter()
                .all(|dir| crate::confine::is_within(&path, dir));
            let path = if is_inside {
                path
            } else {
                path.with_added_extension("(symlink outside the directory)")
            };
            match wants_dir && !path.is_file() {
                true => (subject.program, subject.dir) = (None, Some(path)),
                false => {
                    subject.program = Some(Program {
                        folder: self.dir.clone(),
                        ..Program::new(path, &[])
                    });
                }
            }
        }
        subject.nested(inner, depth + 1)
    }
}

/// Applies `--lenient` and its relatives to every run of a grading, including nested suites.
pub(super) fn apply(strictness: &Strictness, request: &mut GradeRequest) -> Result<(), Failure> {
    let (mut runs, mut pending) = (Vec::new(), vec![request]);
    while let Some(request) = pending.pop() {
        for item in &mut request.suite.items {
            if let ItemKind::Run(run) = &mut item.kind {
                runs.push(&mut run.options);
            }
        }
        pending.extend(request.parts.values_mut());
    }
    strictness.apply_all(runs)
}

fn is_cluster(item: &Item) -> bool {
    matches!(item.kind, ItemKind::Cluster(_))
}

fn no_dir(suite: &Suite, replaces: bool) -> Failure {
    let name = &suite.name;
    Failure::usage(match replaces {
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
