//! `splitbrain cluster`: runs a scenario against programs that communicate over TCP.

use std::path::{Path, PathBuf};

use clap::Args;
use results::outcome::CommandOutcome;
use results::{Exit, VerdictDocument};
use workloads::loader::is_workload_file;
use workloads::scenario::{BUILT_IN, Scenario, built_in};

use super::test::random_seed;
use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::flags::report_flags::ReportFlags;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::output::progress::Progress;
use crate::cli::store::DEFAULT_STORE_DIR;
use crate::cli::{CliError, workload};
use crate::run::RunLocation;
use crate::run::cluster::{ClusterError, ClusterRequest, cluster_score, run_cluster};
use crate::supervisor::{Program, program_argv};

/// Arguments for `splitbrain cluster`.
#[derive(Debug, Args)]
pub(crate) struct ClusterArgs {
    /// A scenario name (see `splitbrain list scenarios`) or file.
    pub(crate) scenario: String,

    /// Directory of programs [default: .]
    ///
    /// The scenario specifies a subdirectory for each program. The programs run in a copy of DIR,
    /// so the original is never modified.
    #[arg(long, value_name = "DIR")]
    pub(crate) dir: Option<PathBuf>,

    /// Run this program in place of every background process.
    ///
    /// Each instance gets its own directory, and build steps are skipped.
    #[arg(long, value_name = "PATH")]
    pub(crate) bin: Option<PathBuf>,

    /// Arguments for the --bin program.
    #[arg(last = true, value_name = "ARGS", requires = "bin")]
    pub(crate) args: Vec<String>,

    /// Random seed (decimal, hex or a git hash).
    ///
    /// The seed determines which requests the clients send and which connections a lossy link
    /// drops.
    #[arg(long)]
    pub(crate) seed: Option<workloads::random::Seed>,

    /// Write the results to DIR instead of under runs/.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,

    /// Time limits and sandbox options.
    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    pub(crate) reports: ReportFlags,
}

/// Runs `splitbrain cluster`.
pub(crate) fn run(args: &ClusterArgs, output: &Output) -> Result<Exit, CliError> {
    let mut scenario = load_scenario(&args.scenario, "")?;
    let program = args.bin.as_ref().map(|bin| Program::new(bin, &args.args));
    let prepare = |program| crate::cli::program::prepare(program, &scenario.name);
    let program = program.map(prepare).transpose()?;
    if let Some(program) = &program {
        override_background_program(&mut scenario, program)?;
    }
    let needs_dir = program.is_none() || scenario.has_foreground();
    let default_dir = || needs_dir.then(|| PathBuf::from("."));
    let dir = args.dir.clone().or_else(default_dir);
    if let Some(dir) = &dir {
        validate_dir(dir)?;
    }
    let request = ClusterRequest {
        scenario: &scenario,
        scenario_file: args.scenario.clone(),
        dir,
        program,
        seed: args.seed.unwrap_or_else(random_seed),
        location: match &args.out {
            Some(out) => RunLocation::Exact(out.clone()),
            None => RunLocation::UnderRoot(PathBuf::from(DEFAULT_STORE_DIR)),
        },
    };
    let runtime = crate::cli::build_runtime()?;
    runtime.block_on(async {
        let mut interrupts = InterruptListener::install(args.limits.to_run_limits())?;
        let progress = Progress::new(output, &scenario.name);
        let verdict = run_cluster(&request, &mut interrupts.cancellation).await?;
        drop(progress);
        report_verdict(&verdict, args, output)?;
        if let Some(signal_exit) = interrupts.exit_code() {
            return Ok(signal_exit);
        }
        if verdict.error.is_some() && verdict.verdict != checker::Verdict::Invalid {
            return Ok(Exit::Io);
        }
        Ok(Exit::from_verdict(verdict.verdict))
    })
}

/// Replaces the command of every background process in `scenario` with `program`.
pub(crate) fn override_background_program(
    scenario: &mut Scenario,
    program: &Program,
) -> Result<(), CliError> {
    let resolved = program.to_absolute(&std::env::current_dir()?);
    scenario.override_command(&program_argv(&resolved));
    Ok(())
}

/// Returns an error if the `--dir` argument is not a directory.
pub(crate) fn validate_dir(dir: &Path) -> Result<(), CliError> {
    if dir.is_dir() {
        return Ok(());
    }
    let message = format!("--dir {}: no such directory", dir.display());
    Err(CliError::new(Exit::NoInput, message))
}

fn report_verdict(
    verdict: &VerdictDocument,
    args: &ClusterArgs,
    output: &Output,
) -> Result<(), CliError> {
    let (points, max_points) = cluster_score(verdict);
    let table = format!(
        "{}Points:   {points} of {max_points}\n",
        output.render_run_report(verdict)
    );
    args.reports.print_and_publish(
        &CommandOutcome::from_run(verdict),
        &table,
        args.format,
        output,
    )
}

/// Loads a built-in scenario by name or a scenario file by path. `extra_toml` is appended to the
/// text before parsing.
///
/// If the file is a workload file, returns a scenario that runs that workload against three
/// replicas.
pub(crate) fn load_scenario(name: &str, extra_toml: &str) -> Result<Scenario, CliError> {
    let path = Path::new(name);
    let is_path = path.extension().is_some_and(|e| e == "toml") || name.contains('/');
    let text = match built_in(name).filter(|_| !is_path) {
        Some(scenario) => scenario.text.to_owned(),
        None if !is_path && !path.is_file() => {
            let known = BUILT_IN.iter().map(|scenario| scenario.name);
            return Err(crate::cli::names::not_found_error(name, "scenario", known));
        }
        None => std::fs::read_to_string(path)
            .map_err(|e| CliError::new(Exit::NoInput, format!("{}: {e}", path.display())))?,
    };
    let text = match (built_in("quorum-kv-http"), path.file_name()) {
        (Some(replicas), Some(file)) if is_workload_file(&text) => {
            workload::find(Path::new(""), name)?;
            let file = serde_json::to_string(&file.to_string_lossy())?;
            replicas.text.replace("\"quorum-kv\"", &file)
        }
        _ => text,
    };
    let base = path.parent().unwrap_or(Path::new(""));
    let find = |name: &str| workload::find(base, name).map_err(|failure| failure.message);
    Scenario::parse_with(&format!("{text}\n{extra_toml}"), &find)
        .map_err(|errors| CliError::invalid_file("scenario", name, &errors))
}

impl From<ClusterError> for CliError {
    fn from(error: ClusterError) -> Self {
        let exit = match &error {
            ClusterError::Directory(error) => error.exit_code(),
            ClusterError::Copy { .. } => Exit::NoInput,
            ClusterError::Links(_) => Exit::Io,
        };
        Self::new(exit, error.to_string())
    }
}
