//! Gives each confined worker a cgroup, if the user has delegated one to this process:
//!
//! ```sh
//! systemd-run --user --scope -p Delegate=yes splitbrain grade ...
//! ```
//!
//! Unlike polling, a cgroup has no delay, and also counts tmpfs files and the kernel's buffers.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::os;

/// Maximum number of processes and threads of a worker.
const MAX_TASKS: u32 = 16_384;

/// The delegated cgroup, once it is ready to have children.
static DELEGATED: LazyLock<Option<PathBuf>> = LazyLock::new(|| take_delegated().ok().flatten());

/// A cgroup of version 2. Dropping it kills its processes.
pub(super) struct Cgroup(PathBuf);

impl Cgroup {
    /// Creates a cgroup in which `command` will start. Returns `None` if none is delegated.
    pub(super) fn create(command: &mut Command, max_memory_bytes: u64) -> io::Result<Option<Self>> {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        let Some(parent) = &*DELEGATED else {
            return Ok(None);
        };
        let dir = parent.join(format!("worker-{}", COUNT.fetch_add(1, Ordering::Relaxed)));
        fs::create_dir_all(&dir)?;
        let cgroup = Self(dir);

        cgroup.write("memory.max", max_memory_bytes)?;
        // If only a node were killed, its worker would blame the machine.
        cgroup.write("memory.oom.group", 1)?;
        // These files do not exist without swap and without the `pids` controller.
        let _ = cgroup.write("memory.swap.max", 0);
        let _ = cgroup.write("pids.max", MAX_TASKS.into());

        let members = fs::File::options()
            .write(true)
            .open(cgroup.0.join("cgroup.procs"))?;
        os::join_cgroup_on_spawn(command, members);
        Ok(Some(cgroup))
    }

    /// Returns whether the cgroup has run out of memory at its own limit.
    pub(super) fn has_reached_memory_limit(&self) -> bool {
        let events = fs::read_to_string(self.0.join("memory.events")).unwrap_or_default();
        events
            .lines()
            .any(|line| line.starts_with("oom ") && line != "oom 0")
    }

    fn write(&self, file: &str, value: u64) -> io::Result<()> {
        fs::write(self.0.join(file), value.to_string())
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        // If processes are still exiting, the owner of the delegated cgroup removes this one later.
        let _ = self.write("cgroup.kill", 1);
        let _ = fs::remove_dir(&self.0);
    }
}

/// Enables the controllers below the cgroup of this process, if it is the only member.
fn take_delegated() -> io::Result<Option<PathBuf>> {
    let membership = fs::read_to_string("/proc/self/cgroup")?;
    let Some(name) = membership
        .lines()
        .find_map(|line| line.strip_prefix("0::/"))
    else {
        return Ok(None);
    };
    let dir = Path::new("/sys/fs/cgroup").join(name);
    let has_memory = fs::read_to_string(dir.join("cgroup.controllers"))?.contains("memory");
    let members = fs::read_to_string(dir.join("cgroup.procs"))?;
    let is_alone = members.lines().count() == 1;
    if !has_memory || !is_alone {
        return Ok(None);
    }

    // A cgroup cannot have both processes and children with controllers.
    fs::create_dir_all(dir.join("grader"))?;
    fs::write(dir.join("grader/cgroup.procs"), "0")?;
    fs::write(dir.join("cgroup.subtree_control"), "+memory")?;
    let _ = fs::write(dir.join("cgroup.subtree_control"), "+pids");
    Ok(Some(dir))
}
