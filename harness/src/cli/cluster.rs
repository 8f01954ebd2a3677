//! `splitbrain cluster`: a scenario with the programs of a directory.

use std::path::{Path, PathBuf};

use results::outcome::Outcome;
use results::{Exit, VerdictDocument};
use workloads::scenario::{BUILT_IN, Scenario, built_in};
use workloads::workload_file::is_workload;

use super::args::ClusterArgs;
use super::interrupt::Interrupts;
use super::output::Output;
use super::progress::Progress;
use super::store::RUNS;
use super::test::draw_seed;
use super::{Failure, workload};
use crate::cluster::{ClusterError, ClusterRequest, points_of, run_cluster};
use crate::run::{Place, program_words};
use crate::supervisor::Program;

pub(super) fn run(args: &ClusterArgs, output: &Output) -> Result<Exit, Failure> {
    let mut scenario = load(&args.scenario, "")?;
    let program = args.bin.as_ref().map(|bin| Program::new(bin, &args.args));
    if let Some(program) = &program {
        run_instead(&mut scenario, program)?;
    }
    let is_needed = program.is_none() || scenario.has_foreground();
    let here = || is_needed.then(|| PathBuf::from("."));
    let dir = args.dir.clone().or_else(here);
    if let Some(dir) = &dir {
        check_dir(dir)?;
    }
    let request = ClusterRequest {
        scenario: &scenario,
        scenario_file: args.scenario.clone(),
        dir,
        program,
        seed: args.seed.unwrap_or_else(draw_seed),
        place: match &args.out {
            Some(out) => Place::At(out.clone()),
            None => Place::Below(PathBuf::from(RUNS)),
        },
    };
    let runtime = crate::cli::runtime()?;
    runtime.block_on(async {
        let mut interrupts = Interrupts::listen(args.limits.budget())?;
        let progress = Progress::new(output, &scenario.name);
        let verdict = run_cluster(&request, &mut interrupts.stops).await?;
        drop(progress);
        show(&verdict, args, output)?;
        if let Some(signalled) = interrupts.exit() {
            return Ok(signalled);
        }
        if verdict.error.is_some() && verdict.verdict != checker::Verdict::Invalid {
            return Ok(Exit::Io);
        }
        Ok(Exit::from_verdict(verdict.verdict))
    })
}

/// Runs the program in the place of everything in the background.
pub(super) fn run_instead(scenario: &mut Scenario, program: &Program) -> Result<(), Failure> {
    let found = program.anchored(&std::env::current_dir()?);
    scenario.run_instead(&program_words(&found));
    Ok(())
}

/// There has to be a directory of programs where one was named.
pub(super) fn check_dir(dir: &Path) -> Result<(), Failure> {
    if dir.is_dir() {
        return Ok(());
    }
    let what = format!("--dir {}: no such directory", dir.display());
    Err(Failure::new(Exit::NoInput, what))
}

fn show(verdict: &VerdictDocument, args: &ClusterArgs, output: &Output) -> Result<(), Failure> {
    let (points, of) = points_of(verdict);
    let table = format!("{}Points:   {points} of {of}\n", output.report(verdict));
    args.reports
        .conclude(&Outcome::of_run(verdict), &table, args.format, output)
}

/// A built-in scenario by its name, or a scenario file by its path, with more at its end. A
/// workload file stands for three replicas that are tested by it.
pub(super) fn load(name: &str, more: &str) -> Result<Scenario, Failure> {
    let path = Path::new(name);
    let is_path = path.extension().is_some_and(|e| e == "toml") || name.contains('/');
    let text = match built_in(name).filter(|_| !is_path) {
        Some(scenario) => scenario.text.to_owned(),
        None if !is_path && !path.is_file() => {
            let known = BUILT_IN.iter().map(|scenario| scenario.name);
            return Err(super::names::not_built_in(name, "scenario", known));
        }
        None => std::fs::read_to_string(path)
            .map_err(|e| Failure::new(Exit::NoInput, format!("{}: {e}", path.display())))?,
    };
    let text = match (built_in("quorum-kv-http"), path.file_name()) {
        (Some(replicas), Some(file)) if is_workload(&text) => {
            workload::find(Path::new(""), name)?;
            let file = serde_json::to_string(&file.to_string_lossy())?;
            replicas.text.replace("\"quorum-kv\"", &file)
        }
        _ => text,
    };
    let base = path.parent().unwrap_or(Path::new(""));
    let find = |name: &str| workload::find(base, name).map_err(|failure| failure.message);
    Scenario::parse_with(&format!("{text}\n{more}"), &find)
        .map_err(|errors| Failure::invalid_file("scenario", name, &errors))
}

impl From<ClusterError> for Failure {
    fn from(error: ClusterError) -> Self {
        let exit = match &error {
            ClusterError::Directory(error) => error.exit(),
            ClusterError::Copy { .. } => Exit::NoInput,
            ClusterError::Links(_) => Exit::Io,
        };
        Self::new(exit, error.to_string())
    }
}
