//! Separates submissions from the course and from each other, where their sandbox does not.

use workloads::suite::ItemKind;

use super::GradeTask;
use crate::driver::real_time::{MAX_LINGER, wait_for_ports};
use crate::error::FatalError;
use crate::grade::GradeRequest;
use crate::os::deadline;
use crate::prepare::{PrepareError, PrepareErrorKind};
use crate::program::sandbox_policy::{
    Trust, WorkerAccess, file_modes, has_consent, refuse_host_network,
};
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
    if first.access.has_sockets && !first.target.clock.is_virtual() {
        refuse_host_network(&settings)?;
    }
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
        Some("the CPUs in real time")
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

/// Waits until an earlier submission's connections have released the ports that `request` needs.
/// Only programs in real time use the network of the host.
///
/// # Errors
///
/// Fails if they stay occupied, which is no fault of this submission.
pub(super) async fn wait_for_network(request: &GradeRequest) -> Result<(), PrepareError> {
    if request.clock.is_virtual() {
        return Ok(());
    }

    let mut fixed_ports = Vec::new();
    for request in request.with_nested() {
        for item in &request.suite.items {
            if let ItemKind::Run(run) = &item.kind
                && let Ok(scenario) = workloads::resolve_scenario(&run.options)
            {
                for process in &scenario.processes {
                    fixed_ports.extend_from_slice(&process.listen);
                }
            }
        }
    }

    let _step = deadline::nested_step(MAX_LINGER);
    let are_free = wait_for_ports(&fixed_ports).await;
    if are_free {
        return Ok(());
    }
    let message = "not run: another program on this machine occupies a port that the suite needs";
    Err(PrepareError::new(
        PrepareErrorKind::MachineOrProgram,
        message,
    ))
}
