//! Recreates the journal, the history and the logs that a class has deleted to save space.

use results::Exit;
use results::run_dir::link_tree;

use crate::driver::virtual_time::Probes;
use crate::error::FatalError;
use crate::program::Program;
use crate::program::sandbox_policy::ScratchDir;
use crate::rerun::Rerun;
use crate::run::RunLocation;
use crate::run::recorded_run::RecordedRun;
use crate::supervisor::ClockMode;
use crate::workers::Executor;

/// Replays a run, and gives it the files that it lacks. Fails unless the journal is the same.
pub(crate) fn restore(
    recorded: &RecordedRun,
    program: &Program,
    executor: &mut Executor,
) -> Result<(), FatalError> {
    let scratch = ScratchDir::create(&executor.settings)?;
    let replay_dir = scratch.path().join("run");
    let replay = Rerun::new(recorded.plan.clone(), program).record(
        &RunLocation::Exact(replay_dir.clone()),
        ClockMode::Virtual,
        "replay",
        &mut |_| {},
        executor,
        &mut Probes::default(),
    )?;
    executor.check_signal()?;

    let dir = recorded.directory.path();
    let is_same = recorded
        .verdict
        .as_ref()
        .is_some_and(|run| run.journal_hash == replay.journal_hash);
    if replay.has_machine_failed() {
        let message = format!(
            "cannot recreate the deleted files of {}: {}",
            dir.display(),
            replay.summary
        );
        return Err(FatalError::new(Exit::Unknown, message));
    }
    if !is_same {
        let message = format!(
            "cannot recreate the deleted files of {}, because the replay differs from the run",
            dir.display()
        );
        let hint = "Grade the submission alone with --dir, which keeps all files.";
        return Err(FatalError::new(Exit::BadData, message).with_hint(hint));
    }
    Ok(link_tree(&replay_dir, dir)?)
}
