//! Gives each submission a user of its own, if Splitbrain is root but cannot create namespaces.
//!
//! The user works below [`TOP_DIR`]. It could not enter root's home directory, and in `/tmp` it
//! could leave a file such as `go.work`, which the toolchains of its classmates would find.
//! Nothing of one user's work remains when the next submission gets the same ID.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, chown};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use results::run_dir::remove_tree;
use sandbox::{HostIds, Impersonation};
use serde::{Deserialize, Serialize};

use super::work_root::{SLOT_COUNT, lock_free_slot, slot_path};
use crate::os::dir_entries;
use crate::program::Settings;

/// The directory that only root can write to, with all files of these users.
pub(crate) const TOP_DIR: &str = "/var/cache/splitbrain";

/// The subdirectory with a slot for each user, which exists for as long as that is in use.
const USERS_DIR: &str = "users";

/// The ID of the first submission. Neither Debian nor systemd assigns the IDs from 60,706 to
/// 61,183.
const FIRST_ID: u32 = 60_900;
/// The ID that fills the caches which all submissions read. It runs none of their code.
const DOWNLOADER_ID: u32 = FIRST_ID - 1;
/// The distance from a submission's ID to an ID without processes.
const SPARE_ID_OFFSET: u32 = SLOT_COUNT;

/// The directories in which any user can create files.
const PUBLIC_DIRS: [&str; 5] = ["/dev/mqueue", "/dev/shm", "/run/lock", "/tmp", "/var/tmp"];

/// The user and group of one submission.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct HostUser {
    id: u32,
    /// It alone can enter `dir`. A shared download has another `id`, but the same group.
    group: u32,
    dir: PathBuf,
    /// Present in the process that has acquired the user. Its workers only borrow it.
    #[serde(skip)]
    lease: Option<Arc<Lease>>,
}

/// The exclusive use of an ID and its directory.
struct Lease {
    id: u32,
    dir: PathBuf,
    _lock: File,
}

impl Drop for Lease {
    fn drop(&mut self) {
        // The next lease repeats these steps, and reports their errors.
        let _ = sandbox::kill_processes(self.id, self.id + SPARE_ID_OFFSET);
        let _ = remove_public_files(self.id);
        let _ = remove_tree(&self.dir);
    }
}

impl HostUser {
    /// Reserves a user without processes or files, until the last clone of the result is dropped.
    pub(super) fn acquire() -> io::Result<Self> {
        let slot = lock_free_slot(&create_open_dir(USERS_DIR)?)?;
        let id = FIRST_ID + slot.number;
        sandbox::kill_processes(id, id + SPARE_ID_OFFSET)?;
        remove_public_files(id)?;

        let dir = slot.path;
        let lease = Lease {
            id,
            dir: dir.clone(),
            _lock: slot.lock,
        };
        let user = Self {
            id,
            group: id,
            dir,
            lease: Some(Arc::new(lease)),
        };

        fs::create_dir(&user.dir)?;
        chown(&user.dir, None, Some(id))?;
        fs::set_permissions(&user.dir, Permissions::from_mode(0o750))?;
        for dir in [user.work_dir(), user.cache_dir()] {
            fs::create_dir(&dir)?;
            fs::set_permissions(dir, Permissions::from_mode(0o755))?;
        }
        Ok(user)
    }

    pub(super) fn ids(&self) -> HostIds {
        HostIds {
            user: self.id,
            group: self.group,
        }
    }

    /// Returns the directory for temporary files and the working directories of nodes.
    pub(crate) fn work_dir(&self) -> PathBuf {
        self.dir.join("work")
    }

    /// Returns the cache of built programs.
    pub(crate) fn cache_dir(&self) -> PathBuf {
        self.dir.join("cache")
    }
}

/// Returns the ID with which programs run, unless it is that of this process.
pub(crate) fn id(settings: &Settings) -> Option<u32> {
    settings.host_user().map(|user| user.id)
}

/// Returns whether the submissions that this process grades get users of their own.
pub(crate) fn is_used(settings: &Settings) -> bool {
    let layers = settings.layers.unwrap_or_default();
    !layers.namespaces && layers.can_change_user
}

/// Returns the settings for a download into shared caches, in which no submission may own a file.
pub(crate) fn for_shared_download(settings: &Settings) -> Settings {
    let mut settings = settings.clone();
    if let Some(user) = &mut settings.host_user {
        user.id = DOWNLOADER_ID;
    }
    settings
}

/// Lets the current thread trace programs while the result exists.
pub(crate) fn impersonate(settings: &Settings) -> io::Result<Option<Impersonation>> {
    id(settings).map(Impersonation::start).transpose()
}

/// Removes the processes and the public files that a finished build or run has left. Otherwise a
/// hidden item could pass its tests on to a visible one.
pub(crate) fn clean_up(settings: &Settings) -> io::Result<()> {
    let Some(user) = settings.host_user() else {
        return Ok(());
    };
    // The workers of one rerun share their user, and so do all downloads.
    let is_only_process = user.lease.is_some() || settings.worker.is_some();
    if !is_only_process || user.id == DOWNLOADER_ID {
        return Ok(());
    }

    sandbox::kill_processes(user.id, user.id + SPARE_ID_OFFSET)?;
    remove_public_files(user.id)
}

/// Removes the files of the user `id`, and those of any user that is not in use. An accomplice may
/// have kept them out of sight while that user was cleaned up.
fn remove_public_files(id: u32) -> io::Result<()> {
    for dir in PUBLIC_DIRS {
        for entry in dir_entries(Path::new(dir)) {
            let owner = entry.metadata().map(|file| file.uid());
            if owner.is_ok_and(|owner| owner == id || is_released(owner)) {
                remove_tree(&entry.path())?;
            }
        }
    }
    Ok(())
}

/// Returns whether `id` is that of a submission that has ended.
fn is_released(id: u32) -> bool {
    let users = Path::new(TOP_DIR).join(USERS_DIR);
    (FIRST_ID..FIRST_ID + SLOT_COUNT).contains(&id) && !slot_path(&users, id - FIRST_ID).exists()
}

/// Creates the path `name` in [`TOP_DIR`]. Whatever the umask is, other users can only read it.
pub(crate) fn create_open_dir(name: impl AsRef<Path>) -> io::Result<PathBuf> {
    let dir = Path::new(TOP_DIR).join(name);
    DirBuilder::new().recursive(true).mode(0o755).create(&dir)?;
    for part in dir.ancestors().take_while(|part| part.starts_with(TOP_DIR)) {
        fs::set_permissions(part, Permissions::from_mode(0o755))?;
    }
    dir.canonicalize()
}
