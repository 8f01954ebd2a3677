//! Separates submissions from the course and from each other, where their sandbox does not.

use super::GradeTask;
use crate::error::FatalError;
use crate::program::sandbox_policy::{Trust, WorkerAccess, file_modes, has_consent};
use crate::run::store::DEFAULT_STORE_DIR;
use crate::workers::Executor;

/// Prepares the machine and `executor` for `tasks`, if they are submissions.
pub(super) fn isolate_submissions<S, P>(
    tasks: &[GradeTask<S, P>],
    executor: &mut Executor,
) -> Result<(), FatalError> {
    let Some(first) = tasks.first().filter(|task| task.trust == Trust::Submission) else {
        return Ok(());
    };
    let mut settings = executor.settings.with_trust(first.trust)?;
    let item_files = tasks.iter().flat_map(|task| &task.access.item_files);
    file_modes::refuse_open_files(item_files, &settings)?;

    let store = WorkerAccess {
        hidden: vec![DEFAULT_STORE_DIR.into()],
        ..WorkerAccess::default()
    };
    let workers = Vec::from_iter(tasks.iter().map(|task| &task.access).chain([&store]));
    settings.private_paths = file_modes::find_private_paths(&workers, &settings);
    if let Some(notice) = file_modes::close_course(&settings)? {
        executor.reporter.info(&notice);
    }

    let shared = if !first.target.clock.is_virtual() {
        Some("the CPUs and the network in real time")
    } else if file_modes::apply(&settings) {
        Some("/tmp on this machine")
    } else {
        None
    };
    let is_parallel = tasks.len() > 1 && executor.max_workers > 1;
    if let Some(shared) = shared.filter(|_| is_parallel && !has_consent(&settings)) {
        executor.max_workers = 1;
        executor.reporter.info(&format!(
            "Grading one submission at a time, because they would share {shared}. To accept that, \
             pass --sandbox partial."
        ));
    }

    // A plan is JSON.
    settings
        .private_paths
        .retain(|path| path.to_str().is_some());
    executor.settings.private_paths = settings.private_paths;
    Ok(())
}
