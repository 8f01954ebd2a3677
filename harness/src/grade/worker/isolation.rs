//! Separates submissions from the course and from each other, where their sandbox does not.

use std::path::Path;

use workloads::suite::ItemKind;

use super::GradeTask;
use crate::driver::real_time::{MAX_LINGER, wait_for_ports};
use crate::error::FatalError;
use crate::grade::GradeRequest;
use crate::os::deadline;
use crate::prepare::{PrepareError, PrepareErrorKind};
use crate::program::sandbox_policy::{
    Isolation, Trust, file_modes, has_consent, refuse_host_network,
};
use crate::workers::Executor;

/// Prepares the machine and `executor` for `tasks`, if they are submissions.
pub(super) fn isolate_submissions<S, P>(
    tasks: &[GradeTask<S, P>],
    executor: &mut Executor,
) -> Result<(), FatalError> {
    let Some(first) = tasks.first().filter(|task| task.trust == Trust::Submission) else {
        return Ok(());
    };
    let settings = executor.settings.with_trust(first.trust)?;
    if first.access.has_sockets && !first.target.clock.is_virtual() {
        refuse_host_network(&settings)?;
    }

    let mut course_paths = settings.sources.read_files();
    course_paths.extend(settings.sources.models().into_iter().map(Into::into));
    let class_dir = first.access.uploads.first().and_then(|file| file.parent());
    course_paths.extend(class_dir.map(Path::to_owned));
    // A plan is JSON.
    let absolute = course_paths.iter().flat_map(std::path::absolute);
    executor.settings.course_paths = absolute.filter(|path| path.to_str().is_some()).collect();

    let mut obstacle = None;
    if Isolation::of(settings.layers.unwrap_or_default()) == Isolation::OwnUserWithLandlock {
        let programs = tasks.iter().flat_map(|task| &task.access.programs);
        obstacle = file_modes::find_obstacle(programs, &settings);
        executor.settings.obeys_modes = obstacle.is_none();
    }

    let reason = if first.target.clock.is_virtual() {
        obstacle.map(|path| {
            format!(
                "they need files in {}, which only root can enter. The privilege for that lets \
                 them change each other's timestamps. Move those files, or take them out of PATH",
                path.display()
            )
        })
    } else {
        Some("they would share the CPUs in real time".to_owned())
    };
    let is_parallel = tasks.len() > 1 && executor.max_workers > 1;
    if let Some(reason) = reason.filter(|_| is_parallel && !has_consent(&settings)) {
        executor.max_workers = 1;
        executor.reporter.info(&format!(
            "Grading one submission at a time, because {reason}. To accept the risk, pass \
             --sandbox partial."
        ));
    }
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
