//! Runs build commands, and caches their results. The builds of `--bin`, of submissions and of
//! scenarios all go through [`Builder`] and [`CacheEntry`].
//!
//! - `plan`: the steps of a build.
//! - `command`: a command with its logs and limits.
//! - `real_time`, `virtual_time`: run a command in its sandbox.
//! - `download`: provides the dependencies of a build that has no network.
//! - `error`, `excuse`: the failure of a command, and whether the machine may have caused it.
//! - `blame`: the evidence that the submission has caused it.
//! - `cache`, `read_files`: keep the results until an input or an installed file changes.

mod blame;
mod cache;
mod command;
mod download;
mod error;
mod excuse;
mod plan;
mod read_files;
mod real_time;
#[cfg(test)]
mod tests;
mod virtual_time;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use results::run_dir::remove_tree;

use crate::program::sandbox_policy::{file_modes, host_user};
pub(crate) use blame::{Blame, Finding};
pub(crate) use cache::{CacheEntry, private_cache};
pub(crate) use command::{BuildCommand, shell_program, wall_limit_of_command};
use download::PendingBuild;
pub(crate) use download::{Dependencies, GoCaches, PNPM_LOCK, is_go_variable};
use error::DownloadFailure;
pub(crate) use error::{CommandError, CommandFailure, significant_lines};
pub(crate) use plan::{Built, FailedStep, Plan, Step};

/// The directory of the downloads, next to the copy of the project.
const DOWNLOADS_DIR: &str = "downloads";

/// Runs the builds of one copy of a project. Dropping it removes their downloads.
#[derive(Debug)]
pub(crate) struct Builder {
    /// The top directory of the project.
    root: PathBuf,
    /// The directory that contains the copy and the downloads.
    work_dir: PathBuf,
    is_offline: bool,
}

impl Builder {
    /// Creates a builder for the project at `root`. No build may be able to write to `work_dir`.
    pub(crate) fn new(root: &Path, work_dir: &Path, is_offline: bool) -> Self {
        Self {
            root: root.to_owned(),
            work_dir: work_dir.to_owned(),
            is_offline,
        }
    }

    /// Provides the dependencies of its `step`, if any, and then runs `command` in real time.
    ///
    /// A failed download matters only if the build fails too, because the project may not need all
    /// that it declares.
    pub(crate) async fn run(
        &self,
        mut command: BuildCommand<'_>,
        step: Option<&Step>,
    ) -> Result<(), CommandError> {
        let dependencies = step.and_then(|step| step.dependencies.as_ref());
        file_modes::close_builds(command.settings)?;
        command.program.is_offline = self.is_offline;
        let downloads_dir = self.work_dir.join(DOWNLOADS_DIR);
        let mut build = PendingBuild::new(&mut command, &downloads_dir);

        // With a network, a build downloads its own packages. Go still gains from shared caches.
        let is_go = matches!(dependencies, Some(Dependencies::Go(_)));
        if let Some(dependencies) = dependencies
            && (self.is_offline || is_go)
        {
            build.provide_within_limit(dependencies, &self.root).await?;
        }
        let download_error = build.download_error;
        let refused_address = build.refused_address;

        let java_caches = command.redirect_java_caches();
        let mut opened = BTreeSet::new();
        let needs_log = step.is_none_or(|step| !step.is_self_contained);
        let result = real_time::run(&command, needs_log.then_some(&mut opened)).await;
        read_files::record(&self.work_dir, opened, command.settings)?;
        // Files that cannot be deleted only waste space.
        let _ = remove_tree(&java_caches);
        file_modes::freeze(&self.work_dir, command.settings)?;
        let Err(mut error) = result else {
            return Ok(());
        };

        if let Some(download_error) = download_error {
            if matches!(download_error.failure, CommandFailure::Host(_)) {
                return Err(download_error);
            }
            // A malformed manifest stops both steps with the same error.
            let messages = download_error.messages();
            if messages.first() != error.messages().first() {
                error.download = Some(DownloadFailure::Failed(messages));
            }
        }
        if let Some(address) = refused_address {
            error.download = Some(DownloadFailure::Refused(address));
        }
        error.lacked_network = self.is_offline && !is_go;
        Err(error)
    }

    /// Runs `command` in virtual time and without a network. Returns a description of each source
    /// of nondeterminism that it used.
    pub(crate) async fn run_in_virtual_time(
        &self,
        command: &BuildCommand<'_>,
        seed: u64,
    ) -> Result<Vec<String>, CommandError> {
        file_modes::close_builds(command.settings)?;
        let result = virtual_time::run(command, seed, &self.work_dir).await;

        host_user::clean_up(command.settings)?;
        file_modes::freeze(&self.work_dir, command.settings)?;
        result
    }
}

impl Drop for Builder {
    fn drop(&mut self) {
        // Files that cannot be deleted only waste space.
        let _ = remove_tree(&self.work_dir.join(DOWNLOADS_DIR));
    }
}
