//! Gives each submission a user of its own, if Splitbrain is root but cannot create namespaces.
//!
//! With Landlock, that user may read all of its view. Without it, only the modes of files protect
//! the results, so they also decide what the user can read.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use sandbox::Impersonation;
use workloads::event::StartError;

use super::files::real_path;
use crate::program::Settings;

/// The ID for the first worker. Neither Debian nor systemd assigns the hundred IDs from here.
pub(crate) const FIRST_ID: u32 = 60_900;

/// Returns the ID with which programs run, unless it is that of this process.
pub(crate) fn id(settings: &Settings) -> Option<u32> {
    settings.worker.as_ref()?.host_user
}

/// Returns whether programs can read only what any user can.
pub(crate) fn obeys_modes(settings: &Settings) -> bool {
    id(settings).is_some()
        && settings
            .layers
            .is_some_and(|layers| !layers.isolates_files())
}

/// Lets the current thread trace programs while the result exists.
pub(crate) fn impersonate(settings: &Settings) -> io::Result<Option<Impersonation>> {
    id(settings).map(Impersonation::start).transpose()
}

/// Creates the directory `name` for work with programs that [`obeys_modes`] applies to.
///
/// They cannot enter root's home directory. In `/tmp`, they could leave a file such as `go.work` or
/// `package.json`, which the toolchains of their classmates would find.
pub(crate) fn create_open_dir(name: &str) -> io::Result<PathBuf> {
    let top = Path::new("/var/cache/splitbrain");
    let dir = top.join(name);
    fs::create_dir_all(&dir)
        .map_err(|error| io::Error::other(format!("cannot create {}: {error}", dir.display())))?;
    for part in [top, &dir] {
        fs::set_permissions(part, Permissions::from_mode(0o755))?;
    }
    Ok(dir)
}

/// Checks that no mode of the host's files keeps programs from using `path`.
pub(crate) fn check_access(path: &Path, settings: &Settings) -> Result<(), StartError> {
    if !obeys_modes(settings) {
        return Ok(());
    }
    let is_closed = |part: &&Path| {
        part.metadata().is_ok_and(|file| {
            let needed_bit = if file.is_dir() { 0o001 } else { 0o004 };
            file.mode() & needed_bit == 0 && Some(file.uid()) != id(settings)
        })
    };
    let real = real_path(path);
    let Some(closed) = path.ancestors().chain(real.ancestors()).find(is_closed) else {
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
