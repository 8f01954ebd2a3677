//! A campaign on this machine: its programs, the hash of its plan, and its jobs.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::{Path, PathBuf};

use checker::Verdict;
use results::campaign::{CampaignDir, Cell, Manifest, RunRecord, Shard};
use results::{Exit, render};
use serde_json::{Value, json};
use workloads::campaign::{Campaign, Subject};
use workloads::random::Seed;

use crate::cli::args::Format;
use crate::cli::limit_flags::LimitFlags;
use crate::cli::output::{Output, counted};
use crate::cli::worker::{Job, RunTask, Task};
use crate::cli::{Failure, workload};
use crate::run::Clock;
use crate::supervisor::Program;

pub(super) struct Planned {
    pub(super) campaign: Campaign,
    /// The directory of its file, where paths begin.
    base: PathBuf,
    splitbrain: PathBuf,
    clock: Clock,
    limits: LimitFlags,
}

impl Planned {
    pub(super) fn read(
        file: &Path,
        seed: Seed,
        clock: Clock,
        limits: &LimitFlags,
    ) -> Result<Self, Failure> {
        let name = file.display();
        let text = std::fs::read_to_string(file)
            .map_err(|error| Failure::new(Exit::NoInput, format!("{name}: {error}")))?;
        let base = std::path::absolute(file)?.with_file_name("");
        let find = |name: &str| workload::find(&base, name).map_err(|failure| failure.message);
        let broken = |errors| Failure::invalid_file("campaign", &name.to_string(), &errors);
        let campaign = Campaign::parse(&text, seed, &find).map_err(broken)?;
        Ok(Self {
            campaign,
            base,
            splitbrain: std::env::current_exe()?,
            clock,
            limits: limits.clone(),
        })
    }

    fn program(&self, subject: &Subject) -> Program {
        match subject.bin.as_str() {
            "splitbrain" => Program::new(&self.splitbrain, &subject.args),
            bin => Program::new(bin, &subject.args).anchored(&self.base),
        }
    }

    /// The hash has the contents of the files that a program's command names, so that runs of
    /// different versions are never mixed. It has nothing else of this machine.
    pub(super) fn manifest(&self, shard: Shard) -> Manifest {
        let Campaign {
            name,
            seed,
            minutes,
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
            let Subject {
                bin,
                args,
                max_failure_rate,
                ..
            } = &cell.program;
            for word in args.iter().chain([bin]).filter(|_| bin != "splitbrain") {
                files
                    .entry(word)
                    .or_insert_with(|| content_hash(&self.base.join(word)));
            }
            hasher.update(
                json!([cell.identity(), bin, args, cell.planned, max_failure_rate])
                    .to_string()
                    .as_bytes(),
            );
        }
        let cells = cells.iter().map(|cell| Cell {
            program: cell.program.name.clone(),
            workload: cell.options.workload.clone(),
            variant: cell.variant.clone(),
            control: cell.control,
            planned: cell.planned,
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
        }
    }

    /// The record of a run as far as the plan knows it, and the job that does it.
    pub(super) fn job(&self, cell: usize, number: u32, dir: CampaignDir<'_>) -> (RunRecord, Job) {
        let (run, own) = (self.campaign.run(cell, number), &self.campaign.cells[cell]);
        let faults = run
            .options
            .nemesis
            .iter()
            .map(ToString::to_string)
            .collect();
        let task = RunTask {
            program: self.program(&own.program),
            workload_text: run.options.workload_text.as_deref().map(str::to_owned),
            options: run.options,
            must_fail: own.control == Some(Verdict::Invalid),
            shrinks: self.campaign.shrinks,
        };
        let job = Job {
            dir: dir.run(&run.id),
            seed: run.seed,
            given_seed: results::seed::given(),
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

    /// The runs of the shard, a line for each; where time is the budget, the first ones.
    pub(super) fn listed(
        &self,
        manifest: &Manifest,
        format: Format,
        output: &Output,
    ) -> Result<String, Failure> {
        const TIMED: usize = 20;
        let runs = manifest.cells.iter().enumerate().flat_map(|(at, cell)| {
            let own = (0..cell.planned).filter(move |number| manifest.shard.has(at, *number));
            own.take(if manifest.is_timed { TIMED } else { usize::MAX })
                .map(move |number| (cell, self.campaign.run(at, number)))
        });
        if format == Format::Json {
            let runs = runs.map(|(cell, run)| json!({"id": run.id, "program": cell.program, "control": cell.control, "seed": run.seed, "options": run.options}));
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
        output.say(&format!("{} planned{more}", counted(lines.len(), "run")));
        Ok(lines.concat())
    }
}

fn content_hash(path: &Path) -> Option<String> {
    let file = File::open(Some(path).filter(|path| path.is_file())?).ok()?;
    Some(
        blake3::Hasher::new()
            .update_reader(file)
            .ok()?
            .finalize()
            .to_string(),
    )
}
