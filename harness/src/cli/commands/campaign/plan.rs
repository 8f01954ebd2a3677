//! The execution plan of a campaign: resolves its programs, computes its plan hash and creates its
//! jobs.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};

use checker::Verdict;
use checker::formatting::pluralize;
use results::campaign::{CampaignDir, Cell, Manifest, Origin, RunRecord, Shard};
use results::{Exit, render};
use serde_json::{Value, json};
use workloads::campaign::{Campaign, MatrixCell, ProgramSpec};
use workloads::options::Fault;
use workloads::random::Seed;
use workloads::{Workload, resolve_workload};

use crate::cli::commands::worker::{Job, RunTask, Task};
use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::output::Output;
use crate::cli::program::prepare;
use crate::cli::{CliError, scenario};
use crate::run::ClockMode;
use crate::supervisor::Program;
use crate::supervisor::prepare::hash_sources;

/// A parsed campaign file, with the settings needed to run it on this machine.
pub(super) struct CampaignPlan {
    pub(super) campaign: Campaign,
    /// The directory of the campaign file, against which relative paths are resolved.
    base_dir: PathBuf,
    current_exe: PathBuf,
    /// The program of each cell, once `build_programs` has been called.
    programs: Vec<Program>,
    clock: ClockMode,
    limits: LimitFlags,
}

impl CampaignPlan {
    /// Reads and validates a campaign file.
    pub(super) fn load(
        file: &Path,
        seed: Seed,
        clock: ClockMode,
        limits: &LimitFlags,
    ) -> Result<Self, CliError> {
        let name = file.display();
        let text = std::fs::read_to_string(file)
            .map_err(|error| CliError::new(Exit::NoInput, format!("{name}: {error}")))?;
        let base_dir = std::path::absolute(file)?.with_file_name("");
        let find = |name: &str| {
            scenario::load_runnable(&base_dir, name).map_err(|failure| failure.message)
        };
        let invalid = |errors| CliError::invalid_file("campaign", &name.to_string(), &errors);
        let mut campaign = Campaign::parse(&text, seed, &find).map_err(invalid)?;
        if clock == ClockMode::Real || !vtime::IS_SUPPORTED {
            // Power loss needs virtual time, so leave it out unless the file asks for it.
            let has_default_faults = |cell: &&mut MatrixCell| {
                cell.fixed_options
                    .as_ref()
                    .is_some_and(|keys| !keys.contains("nemesis"))
            };
            for cell in campaign.cells.iter_mut().filter(has_default_faults) {
                cell.options.nemesis.retain(|fault| *fault != Fault::Power);
            }
        }
        Ok(Self {
            campaign,
            base_dir,
            current_exe: std::env::current_exe()?,
            programs: Vec::new(),
            clock,
            limits: limits.clone(),
        })
    }

    fn resolve_program(
        &self,
        spec: &ProgramSpec,
        workload: &Workload,
    ) -> Result<Program, CliError> {
        let program = match spec.bin.as_str() {
            "" => None,
            "splitbrain" => Some(Program::new(&self.current_exe, &spec.args)),
            bin => Some(Program::new(bin, &spec.args).to_absolute(&self.base_dir)),
        };
        let dir = spec.dir.as_ref().map(|dir| self.base_dir.join(dir));
        match (workload.scenario, program) {
            (_, program) if let Some(servers) = workload.deployment() => {
                let file = self.base_dir.join(&workload.options.workload);
                scenario::select_servers(servers, &file, program.as_ref(), dir)
            }
            (Some(scenario), program) => {
                let default = || scenario.has_foreground().then(|| self.base_dir.clone());
                scenario::select_programs(scenario, program, dir.or_else(default))
            }
            (None, Some(program)) => Ok(program),
            (None, None) => {
                let error = format!(
                    "the program {} needs `bin` for the workload {}",
                    spec.name, workload.name
                );
                Err(CliError::new(Exit::Config, error))
            }
        }
    }

    /// Finds and builds the program of every cell.
    pub(super) fn build_programs(&mut self) -> Result<(), CliError> {
        let mut built = BTreeMap::new();
        for cell in &self.campaign.cells {
            let (spec, workload) = (&cell.program, &cell.options.workload);
            let program = match built.entry((&spec.bin, &spec.args, &spec.dir, workload)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => {
                    let workload = resolve_workload(&cell.options).map_err(CliError::usage)?;
                    new.insert(prepare(
                        self.resolve_program(spec, workload)?,
                        workload.name,
                    )?)
                }
            };
            self.programs.push(program.clone());
        }
        Ok(())
    }

    /// Builds the manifest for `shard`.
    ///
    /// The plan hash covers the files named in each program's command line, or the sources in its
    /// directory, so that results from different versions of a program are never mixed. It includes
    /// nothing else that is specific to this machine.
    pub(super) fn to_manifest(&self, shard: Shard) -> Manifest {
        let Campaign {
            name,
            seed,
            time_limit_minutes: minutes,
            cells,
            ..
        } = &self.campaign;
        let (mut hasher, mut files) = (blake3::Hasher::new(), BTreeMap::new());
        hasher.update(
            json!([
                env!("CARGO_PKG_VERSION"),
                name,
                seed,
                minutes.is_some(),
                self.clock,
                self.limits
            ])
            .to_string()
            .as_bytes(),
        );
        for cell in cells {
            let ProgramSpec {
                bin,
                args,
                max_failure_rate,
                ..
            } = &cell.program;
            self.hash_program_files(&cell.program, &mut files);
            hasher.update(
                json!([
                    cell.identity_key(),
                    bin,
                    args,
                    cell.planned_runs,
                    max_failure_rate
                ])
                .to_string()
                .as_bytes(),
            );
        }
        let cells = cells.iter().map(|cell| Cell {
            program: cell.program.name.clone(),
            workload: cell.options.workload.clone(),
            variant: cell.variant.clone(),
            control: cell.control,
            planned: cell.planned_runs,
            max_failure_rate: cell.program.max_failure_rate.unwrap_or(0.0),
        });
        Manifest {
            name: name.clone(),
            plan_hash: format!(
                "blake3:{}",
                hasher
                    .update(json!(files).to_string().as_bytes())
                    .finalize()
            ),
            is_timed: minutes.is_some(),
            cells: cells.collect(),
            shard,
            ended: [].into(),
            origin: current_origin(&self.base_dir),
        }
    }

    /// Adds the words of a program's command line to `files`, each with the hash of the file or
    /// directory that it names.
    fn hash_program_files<'a>(
        &self,
        spec: &'a ProgramSpec,
        files: &mut BTreeMap<&'a String, Option<String>>,
    ) {
        let has_files = !["", "splitbrain"].contains(&spec.bin.as_str());
        let words = spec.args.iter().chain([&spec.bin]).filter(|_| has_files);
        for word in words.chain(&spec.dir) {
            let path = self.base_dir.join(word);
            let is_program = path.is_file() || !spec.args.contains(word) && path.is_dir();
            files
                .entry(word)
                .or_insert_with(|| is_program.then(|| hash_sources(&path)));
        }
    }

    /// Returns the record of run `number` of the given cell, with its result fields still unset,
    /// and the worker job that executes the run.
    pub(super) fn create_job(
        &self,
        cell: usize,
        number: u32,
        dir: CampaignDir<'_>,
    ) -> (RunRecord, Job) {
        let (run, campaign_cell) = (
            self.campaign.plan_run(cell, number),
            &self.campaign.cells[cell],
        );
        let faults = run
            .options
            .nemesis
            .iter()
            .map(ToString::to_string)
            .collect();
        let task = RunTask {
            program: self.programs[cell].clone(),
            options: run.options,
            must_fail: campaign_cell.control == Some(Verdict::Invalid),
            shrinks: self.campaign.shrink_failures,
        };
        let job = Job {
            dir: dir.run_path(&run.id),
            seed: run.seed,
            given_seed: results::seed::cli_arg(),
            clock: self.clock,
            limits: self.limits.clone(),
            task: Task::Run(Box::new(task)),
        };
        (
            RunRecord {
                cell,
                number,
                id: run.id,
                seed: run.seed.to_string(),
                faults,
                ..RunRecord::default()
            },
            job,
        )
    }

    /// Formats the runs of the shard for `--dry-run`. A time-limited campaign shows only the first
    /// 20 runs of each cell.
    pub(super) fn format_runs(
        &self,
        manifest: &Manifest,
        format: Format,
        output: &Output,
    ) -> Result<String, CliError> {
        const MAX_TIMED_RUNS: usize = 20;
        let runs = manifest.cells.iter().enumerate().flat_map(|(index, cell)| {
            let numbers =
                (0..cell.planned).filter(move |number| manifest.shard.contains(index, *number));
            numbers
                .take(if manifest.is_timed {
                    MAX_TIMED_RUNS
                } else {
                    usize::MAX
                })
                .map(move |number| (cell, self.campaign.plan_run(index, number)))
        });
        if format == Format::Json {
            let runs = runs.map(|(cell, run)| json!({"id": run.id, "program": cell.program, "control": cell.control, "seed": run.seed, "options": run.options.to_fields()}));
            return Ok(render::to_json(
                &json!({"schema": "splitbrain/campaign-plan/1", "plan_hash": manifest.plan_hash, "runs": runs.collect::<Value>()}),
            )?);
        }
        let lines = runs.map(|(cell, run)| {
            let faults: String = run
                .options
                .nemesis
                .iter()
                .map(|fault| format!(" {fault}"))
                .collect();
            let role = if cell.control.is_some() {
                " (self-check)"
            } else {
                ""
            };
            format!(
                "{}  {}{role}  {}  seed {}{faults}\n",
                run.id,
                cell.program,
                cell.label(),
                results::seed::display(&run.seed)
            )
        });
        let lines: Vec<String> = lines.collect();
        let more = if manifest.is_timed {
            ", plus more seeds until the time limit"
        } else {
            ""
        };
        output.info(&format!("{} planned{more}", pluralize(lines.len(), "run")));
        Ok(lines.concat())
    }
}

/// Returns the current time and the git commit that is checked out in `dir`. CI systems that check
/// out without git name the commit in a variable.
fn current_origin(dir: &Path) -> Origin {
    let mut git = std::process::Command::new("git");
    let output = git
        .args(["rev-parse", "--verify", "HEAD"])
        .current_dir(dir)
        .output();
    let head = output.ok().filter(|output| output.status.success());
    let head = head.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    let from_ci = || {
        ["GITHUB_SHA", "CI_COMMIT_SHA"]
            .iter()
            .find_map(|it| std::env::var(it).ok())
    };
    Origin {
        date: format!("{:.3}", crate::cli::now().timestamp()),
        commit: head.or_else(from_ci),
    }
}
