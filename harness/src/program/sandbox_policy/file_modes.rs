//! Uses the modes of files where a submission has a user of its own.
//!
//! Without Landlock, that user can open whatever any user can, and can change what it owns. So the
//! builds and the runs of other items are closed to it, and it owns files only during one step.
//!
//! With Landlock, it may override the modes, to reach a toolchain in a directory such as `/root`.
//! That also lets it set the timestamp of any file, so no classmate is graded meanwhile.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use sandbox::{Access, View};
use workloads::event::StartError;

use super::env_vars::local_mirrors;
use super::files::{add_program, base_view, real_path};
use super::{grading, host_user};
use crate::os::dir_entries;
use crate::program::{Program, Settings};

/// The permission bits of users who are neither the owner of a file nor in its group.
const OTHERS: u32 = 0o007;

/// Returns whether only the modes of files restrict what programs can open.
fn apply(settings: &Settings) -> bool {
    let has_view = settings
        .layers
        .is_some_and(|layers| layers.isolates_files());
    host_user::id(settings).is_some() && !has_view
}

/// Returns a file or directory whose mode keeps a submission's user from the toolchains or from
/// one of `programs`.
pub(crate) fn find_obstacle<'a>(
    programs: impl Iterator<Item = &'a Program>,
    settings: &Settings,
) -> Option<PathBuf> {
    let mut view = base_view(settings).clone();
    for program in programs {
        add_program(&mut view, program, settings);
    }
    view.set_access(Access::Read, &settings.flags.sandbox_read);
    view.set_access(Access::Read, local_mirrors(settings));
    view.set_access(Access::Hidden, grading::installed_binaries(settings));

    let mut paths = view.readable_paths();
    paths.find_map(|path| find_closed_part(path, settings))
}

/// Closes the new directory of a submission's run, which may get the tests of a hidden item.
pub(crate) fn close_run(dir: &Path, settings: &Settings) -> io::Result<()> {
    if !apply(settings) {
        return Ok(());
    }
    let mode = dir.metadata()?.mode();
    fs::set_permissions(dir, Permissions::from_mode(mode & !OTHERS))
}

/// Closes all builds in the cache, because they may contain the tests of another item.
pub(crate) fn close_builds(settings: &Settings) -> io::Result<()> {
    // The workers of one rerun share their cache, and repeat a single item.
    if settings.worker.is_none() {
        return Ok(());
    }
    set_mode_of_builds(0o700, &|_| true, settings)
}

/// Opens the builds that a program with this `view` uses.
pub(super) fn open_builds(view: &View, settings: &Settings) -> io::Result<()> {
    set_mode_of_builds(0o755, &|dir| view.shows(dir), settings)
}

fn set_mode_of_builds(
    mode: u32,
    is_selected: &dyn Fn(&Path) -> bool,
    settings: &Settings,
) -> io::Result<()> {
    let Some(user) = settings.host_user().filter(|_| apply(settings)) else {
        return Ok(());
    };
    for entry in dir_entries(&user.cache_dir()) {
        if entry.file_type()?.is_dir() && is_selected(&entry.path()) {
            fs::set_permissions(entry.path(), Permissions::from_mode(mode))?;
        }
    }
    Ok(())
}

/// Makes what a build has written in `dir` read-only for the later steps of its submission.
pub(crate) fn freeze(dir: &Path, settings: &Settings) -> io::Result<()> {
    match host_user::id(settings) {
        Some(user) if apply(settings) => sandbox::freeze_files(dir, user),
        _ => Ok(()),
    }
}

/// Checks that no mode of the host's files keeps programs from using `path`.
pub(crate) fn check_access(path: &Path, settings: &Settings) -> Result<(), StartError> {
    if !apply(settings) {
        return Ok(());
    }
    // The modes in this directory follow from the steps of the submission.
    if path.starts_with(host_user::TOP_DIR) {
        return Ok(());
    }
    let Some(closed) = find_closed_part(path, settings) else {
        return Ok(());
    };

    let reason = format!(
        "submissions run as an unprivileged user here, who cannot reach {}. Use another location, \
         or run `chmod o+rX {}`",
        path.display(),
        closed.display()
    );
    Err(StartError::HostSetup { reason })
}

/// Returns the part of `path` whose mode keeps the user of the programs out.
fn find_closed_part(path: &Path, settings: &Settings) -> Option<PathBuf> {
    let is_closed = |part: &&Path| {
        part.metadata().is_ok_and(|file| {
            let needed_bit = if file.is_dir() { 0o001 } else { 0o004 };
            file.mode() & needed_bit == 0 && Some(file.uid()) != host_user::id(settings)
        })
    };
    let real = real_path(path);
    let closed = path.ancestors().chain(real.ancestors()).find(is_closed)?;
    Some(closed.to_owned())
}
