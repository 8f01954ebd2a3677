//! `splitbrain campaign`: executes many runs in parallel, or merges the results of shards.

mod source;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use clap::Args;
use results::Exit;
use results::campaign::{Cell, Manifest, Shard, default_seed};
use serde_json::{Value, json};
use workloads::campaign::{AcceptedFinding, Campaign, PlannedRun, ProgramSpec};
use workloads::loader::FileLoader;
use workloads::random::Seed;
use workloads::{Scenario, resolve_scenario};

use crate::campaign;
use crate::campaign::{CampaignPaths, CampaignPlan, CampaignRequest, detect_shard};
use crate::cli::flags::format::Format;
use crate::cli::flags::option_flags::STRICTNESS_GROUP;
use crate::cli::flags::program_args::find_own_flag;
use crate::cli::flags::report_flags::{ReportFlags, hide_score_flag};
use crate::cli::output::Output;
use crate::cli::program::{prepare, refuse_ambiguous_name};
use crate::cli::{FatalError, scenario};
use crate::program::{Program, Settings};
use crate::supervisor::ClockMode;
use crate::workers::{Executor, LimitFlags};
use source::SourceArgs;

/// The arguments that have no meaning with `--merge`.
const RUN_ONLY_ARGS: [&str; 11] = [
    "file",
    "time_budget",
    "dry_run",
    "fail_fast",
    "jobs",
    "shard",
    "seed",
    "time",
    "wall_limit",
    "cpu_limit",
    STRICTNESS_GROUP,
];

/// Arguments for `splitbrain campaign`.
#[derive(Debug, Args)]
#[command(mut_args = hide_score_flag)]
pub(crate) struct CampaignArgs {
    #[command(flatten)]
    source: SourceArgs,

    /// Combine the results of shards instead of running a campaign.
    ///
    /// Each DIR is the result of a shard or of an earlier merge. The order does not matter.
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = RUN_ONLY_ARGS)]
    pub(crate) merge: Vec<PathBuf>,

    /// List the planned runs without running them.
    #[arg(long)]
    dry_run: bool,

    /// Start no more runs after the first failure.
    #[arg(long)]
    fail_fast: bool,

    /// Number of parallel runs [default: one per CPU]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,

    /// Run one shard, such as 2/8.
    ///
    /// `auto` reads the shard from the environment variables of a CI system or job scheduler.
    /// Combine the shards with --merge.
    #[arg(long, value_name = "I/N")]
    shard: Option<String>,

    /// First seed (decimal, hex or a git hash) [default: the next after the previous campaign, or
    /// 1]
    ///
    /// With a seed, a campaign always has the same runs. All shards must use the same seed.
    #[arg(long)]
    seed: Option<Seed>,

    /// Write the results to DIR instead of under runs/.
    ///
    /// If DIR contains an unfinished campaign with the same plan, that campaign is resumed.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Clock to use. Virtual time is deterministic and skips idle periods. `auto` selects virtual
    /// time if it is available.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockMode::Auto)]
    time: ClockMode,

    /// Continue the campaign in DIR, and compare with it [default: the latest of the same name, in
    /// runs/ or next to the output directory]
    ///
    /// DIR may be empty, as on the first night of a job.
    #[arg(long, value_name = "DIR")]
    compare: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    pub(crate) reports: ReportFlags,
}

/// Runs `splitbrain campaign`.
pub(crate) fn run(
    args: &CampaignArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    args.reports.refuse_scores()?;
    let paths = CampaignPaths {
        out: args.out.clone(),
        compare: args.compare.clone(),
    };
    if !args.merge.is_empty() {
        if let Some(flag) = args.source.find_flag_of_test() {
            return Err(FatalError::ignored_flag(&flag, "--merge runs nothing"));
        }
        let (outcome, _lock) = campaign::merge(&args.merge, paths, output)?;
        return args
            .reports
            .print_and_publish(&outcome, args.format, output, settings);
    }

    let shard = resolve_shard(args.shard.as_deref(), output)?;
    let mut plan = load_plan(args, settings)?;
    let programs = match resolve_programs(&plan, settings) {
        // The runs can be listed on a machine that lacks their programs.
        Err(_) if args.dry_run => Vec::new(),
        result => result?,
    };

    let inputs = plan.fingerprint(&programs, &args.limits, settings);
    if let Some(error) = inputs.unreadable_input() {
        if !error.is_permanent() {
            return Err(FatalError::new(Exit::Io, error.to_string()));
        }
        output.info(&format!(
            "Warning: {error}. This campaign cannot be resumed or merged with other shards."
        ));
    }

    let mut manifest = plan.to_manifest(shard, inputs);
    if args.dry_run {
        plan.preview(&mut manifest, &paths)?;
        print_runs(&plan, &manifest, args.format, output)?;
        return Ok(Exit::Valid);
    }
    if !has_runs(&manifest, shard) {
        let error = format!("shard {shard} has no runs. Use fewer shards or more seeds");
        return Err(FatalError::new(Exit::NothingToRun, error));
    }

    let request = CampaignRequest {
        programs: build_programs(&plan, programs, settings)?,
        plan,
        manifest,
        fail_fast: args.fail_fast,
        log: &|kind, event| args.reports.log_event(kind, &event),
    };

    let mut executor = Executor::new(args.limits.to_run_limits(), args.jobs, *output, settings)?;
    let (outcome, _lock) = campaign::run(request, paths, &mut executor)?;
    let exit = args
        .reports
        .print_and_publish(&outcome, args.format, output, settings)?;
    Ok(executor.signal_exit().unwrap_or(exit))
}

/// Returns whether the shard has any run other than the control runs.
fn has_runs(manifest: &Manifest, shard: Shard) -> bool {
    for (index, cell) in manifest.cells.iter().enumerate() {
        if cell.control.is_none() && (0..cell.planned).any(|run| shard.contains(index, run)) {
            return true;
        }
    }
    false
}

/// Parses the value of `--shard`.
pub(super) fn resolve_shard(flag: Option<&str>, output: &Output) -> Result<Shard, FatalError> {
    match flag {
        None => Ok(Shard::WHOLE),
        Some("auto") => {
            let read_variable =
                |name: &str| std::env::var(name).ok().filter(|text| !text.is_empty());
            let (shard, source) = detect_shard(read_variable).map_err(|error| {
                FatalError::usage(format!(
                    "--shard auto: {error}. Specify the shard, such as --shard 2/8"
                ))
            })?;
            output.info(&source);
            Ok(shard)
        }
        Some(text) => text
            .parse::<Shard>()
            .map_err(|error| FatalError::usage(error.to_string())),
    }
}

/// Reads and validates the campaign.
fn load_plan(args: &CampaignArgs, settings: &Settings) -> Result<CampaignPlan, FatalError> {
    let source = args.source.load(settings)?;
    let name = &source.name;
    let loader = FileLoader::default();
    let find =
        |name: &str| scenario::load(&loader, &source.base_dir, name, settings).map_err(Box::from);
    let seed = args.seed.unwrap_or_else(default_seed);
    let campaign = Campaign::parse(&source.text, seed, &find)
        .map_err(|errors| FatalError::invalid_file("campaign", name, &errors))?;

    let mut plan = CampaignPlan::new(campaign, source.base_dir, args.time);
    plan.has_own_seed = args.seed.is_some();
    plan.accepted = read_accepted(&plan.accepted_file())?;
    if !source.has_flags {
        apply_flags(&args.source, &mut plan.campaign)?;
    }
    plan.validate()
        .map_err(|error| FatalError::new(Exit::Config, format!("{name}: {error}")))?;
    Ok(plan)
}

/// Reads the accepted findings in `file`, which need not exist.
fn read_accepted(file: &Path) -> Result<Vec<AcceptedFinding>, FatalError> {
    let name = file.display().to_string();
    match crate::os::read_text(file) {
        Ok(text) => AcceptedFinding::parse_all(&text)
            .map_err(|errors| FatalError::invalid_file("findings", &name, &errors)),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(FatalError::unreadable(&name, &error)),
    }
}

/// Overrides the options of a campaign file.
fn apply_flags(args: &SourceArgs, campaign: &mut Campaign) -> Result<(), FatalError> {
    if args.time_budget.is_some() {
        // Adding a budget would change which runs the file plans.
        if campaign.time_limit_minutes.is_none() {
            let error = FatalError::ignored_flag("--time-budget", "the file counts its runs");
            return Err(error.with_hint("Replace `seeds` with `time_budget` in [campaign]."));
        }
        campaign.time_limit_minutes = args.time_budget;
    }

    let strictness = &args.run.strictness;
    let mut runs = Vec::new();
    for cell in &mut campaign.cells {
        // Control runs test the harness itself, so the strictness flags do not apply to them.
        if cell.control.is_some() {
            continue;
        }
        if let Some(fixed_options) = &mut cell.fixed_options
            && strictness.sets("recovery")
        {
            fixed_options.insert("recovery".to_owned());
        }
        cell.has_own_recovery |= strictness.sets("recovery");
        runs.push(&mut cell.options);
    }
    strictness.apply_all(runs)
}

/// Finds the program of every cell.
fn resolve_programs(plan: &CampaignPlan, settings: &Settings) -> Result<Vec<Program>, FatalError> {
    let mut programs = Vec::new();
    for cell in &plan.campaign.cells {
        let scenario = resolve_scenario(&cell.options)?;
        programs.push(resolve_program(
            &plan.base_dir,
            &cell.program,
            scenario,
            settings,
        )?);
    }
    Ok(programs)
}

/// Builds the `given` program of every cell.
fn build_programs(
    plan: &CampaignPlan,
    given: Vec<Program>,
    settings: &Settings,
) -> Result<Vec<Program>, FatalError> {
    let mut cache = BTreeMap::new();
    let mut programs = Vec::new();
    for (cell, program) in plan.campaign.cells.iter().zip(given) {
        let spec = &cell.program;
        let key = (&spec.bin, &spec.args, &spec.dir, &cell.options.workload);
        let program = match cache.entry(key) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let scenario = resolve_scenario(&cell.options)?;
                let built = prepare(program, &scenario.name, settings)?;
                // Otherwise every run would fail in the same way until the time is over.
                let resolved = built.to_absolute(&plan.base_dir, settings);
                if scenario.needs_bin()
                    && let Err(error) = resolved.validate(settings)
                {
                    let message = format!("cannot start {}: {error}", spec.name);
                    return Err(FatalError::new(Exit::NoInput, message));
                }
                entry.insert(built)
            }
        };
        programs.push(program.clone());
    }
    Ok(programs)
}

fn resolve_program(
    base_dir: &Path,
    spec: &ProgramSpec,
    scenario: &Scenario,
    settings: &Settings,
) -> Result<Program, FatalError> {
    if let Some(flag) = find_own_flag(&spec.args) {
        let error = FatalError::ignored_flag(flag, "`args` goes to the program");
        return Err(error.with_hint("Set the option in [[run]] instead."));
    }

    let program = match spec.bin.as_str() {
        "" => None,
        "splitbrain" => Some(Program::new(std::env::current_exe()?, &spec.args)),
        bin => {
            refuse_ambiguous_name(bin.as_ref(), base_dir)?;
            Some(Program::new(bin, &spec.args).to_absolute(base_dir, settings))
        }
    };
    if program.is_none() && scenario.needs_bin() {
        let name = &spec.name;
        let workload = &scenario.name;
        let error = format!("the program {name} needs `bin` for the workload {workload}");
        return Err(FatalError::new(Exit::Config, error));
    }

    let dir = match &spec.dir {
        Some(dir) if !scenario.needs_bin() => Some(base_dir.join(dir)),
        _ => None,
    };
    scenario::select_programs(scenario, base_dir, program, dir, settings)
}

/// Prints the runs of the shard, for `--dry-run`.
fn print_runs(
    plan: &CampaignPlan,
    manifest: &Manifest,
    format: Format,
    output: &Output,
) -> Result<(), FatalError> {
    let runs = plan.list_runs(manifest);
    if format == Format::Json {
        let runs: Value = runs
            .iter()
            .map(|(cell, run)| run_to_json(cell, run))
            .collect();
        let document = json!({
            "schema": "splitbrain/campaign-plan/1",
            "plan_hash": manifest.plan_hash,
            "runs": runs,
        });
        return output.print(&results::json::to_text(&document)?);
    }

    let more = if manifest.is_timed {
        ", plus more seeds until the time limit"
    } else {
        ""
    };
    output.info(&format!("{} planned{more}", pluralize(runs.len(), "run")));

    let text: String = runs
        .iter()
        .map(|(cell, run)| format_run(cell, run))
        .collect();
    output.print(&text)
}

/// Describes a planned run as a JSON object.
fn run_to_json(cell: &Cell, run: &PlannedRun) -> Value {
    json!({
        "id": run.id,
        "program": cell.program,
        "control": cell.control,
        "seed": run.seed,
        "options": run.options.to_fields(),
    })
}

/// Describes a planned run in one line.
fn format_run(cell: &Cell, run: &PlannedRun) -> String {
    let mut line = format!("{}  {}", run.id, cell.program);
    if cell.control.is_some() {
        line += " (self-check)";
    }

    let seed = results::seed::display(&run.seed);
    line += &format!("  {}  seed {seed}", cell.label());
    for fault in &run.options.nemesis {
        line += &format!(" {fault}");
    }
    line + "\n"
}
