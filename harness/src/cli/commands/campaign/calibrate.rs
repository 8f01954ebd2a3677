//! Measures the timing of the programs whose runs draw their own options.

use std::collections::BTreeMap;
use std::path::Path;

use results::Exit;
use results::campaign::CampaignDir;
use workloads::campaign::Timing;

use super::plan::CampaignPlan;
use crate::batch::WorkerPool;
use crate::cli::CliError;
use crate::cli::commands::worker::Task;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;

/// Sets the timing of each cell that needs one. The runs use worker processes, because virtual time
/// ties a process and its children to one CPU. `dir` is the directory of the campaign's runs.
pub(super) async fn calibrate(
    plan: &mut CampaignPlan,
    dir: &Path,
    jobs: Option<u16>,
    interrupts: &mut InterruptListener,
    output: &Output,
) -> Result<(), CliError> {
    let mut groups: BTreeMap<_, Vec<usize>> = BTreeMap::new();
    for (index, cell) in plan
        .campaign
        .cells
        .iter()
        .enumerate()
        .filter(|(_, it)| it.fixed_options.is_some())
    {
        let key = (cell.program.name.clone(), cell.options.workload.clone());
        groups.entry(key).or_default().push(index);
    }
    let mut pool: WorkerPool<(String, Vec<usize>), Option<Timing>> = WorkerPool::new(dir, jobs)?;
    loop {
        while let Some(((name, _), cells)) =
            pool.has_capacity().then(|| groups.pop_first()).flatten()
        {
            let (_, mut job) = plan.create_job(cells[0], 0, CampaignDir(dir));
            if let Task::Run(task) = job.task {
                job.task = Task::Calibrate(task);
            }
            pool.spawn((name, cells), &job)?;
        }
        let Some(((name, cells), result)) = interrupts.wait_for_job(&mut pool).await else {
            return Ok(());
        };
        let timing = match result {
            Ok(timing) => timing,
            Err(_) if interrupts.exit_code().is_some() => continue,
            // With the default timing, the campaign could test a slow program too weakly and pass.
            Err(error) => return Err(CliError::new(Exit::Internal, format!("{name}: {error}"))),
        };
        output.info(&match timing {
            Some(timing) => format!("{name}: {timing}."),
            None => {
                format!(
                    "{name}: no election was measured, so the runs assume {}.",
                    Timing::default()
                )
            }
        });
        for cell in cells {
            plan.campaign.cells[cell].timing = timing.unwrap_or_default();
        }
    }
}
