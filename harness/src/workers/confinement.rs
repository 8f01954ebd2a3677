//! The parent's side of a confined worker: its sandbox, its deadline, and its limits on memory and
//! disk space. The worker applies the limits of single runs. These hold even if it fails to.

use std::cell::LazyCell;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use results::run_dir::tree_entries;

use super::cgroup::Cgroup;
use super::headroom::Headroom;
use crate::driver::WorkDirs;
use crate::os;
use crate::os::configure_pre_exec;
use crate::prepare::build::{GoCaches, private_cache};
use crate::prepare::check_program;
use crate::program::cache::{self, CacheGuard};
use crate::program::fingerprint::binary_hash;
use crate::program::sandbox_policy::{Trust, WorkerAccess, host_user};
use crate::program::settings::WorkerSettings;
use crate::program::{Settings, go_module_cache, require_utf8_dirs, sandbox_policy};
use crate::run::auth_tag;
use crate::run::environment::machine;
use crate::supervisor::{ProcessTable, kill_descendants};

/// The interval at which deadlines and memory are checked.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The number of polls between two measurements of all files and processes.
const POLLS_PER_FULL_CHECK: u32 = 8;
/// The time that a worker has to announce its first step.
const STARTUP_LIMIT: Duration = Duration::from_secs(60);
/// The time that a worker has to wrap up a step, in addition to half of the step's limit.
const GRACE_PERIOD: Duration = Duration::from_secs(5);
/// The memory and the disk space for the worker's own data, such as histories and copies.
const BASE_BYTES: u64 = 2 << 30;
/// The number of processes that may use all of `--memory-limit` at once.
const MEMORY_FACTOR: u64 = 2;
/// The number of nodes that may use all of `--disk-limit` at once.
const DISK_FACTOR: u64 = 32;

/// A limit at which the parent has killed a worker.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum WorkerLimit {
    #[error("the worker was killed, because it did not stop at its time limit (--wall-limit)")]
    Deadline,
    #[error("all processes together used more than {} MiB of memory (--memory-limit)", .0 >> 20)]
    Memory(u64),
    #[error("all files together took more than {} MiB (--disk-limit)", .0 >> 20)]
    Disk(u64),
    #[error(
        "the machine lost more memory or disk space than --memory-limit and --disk-limit allow"
    )]
    Headroom,
}

/// The resources of one confined worker.
pub(super) struct Confinement {
    /// It is counted in polls, so that suspending the parent does not use it up.
    remaining_time: Duration,
    poll_count: u32,
    max_memory_bytes: u64,
    max_disk_bytes: u64,
    /// The directories whose new entries count towards `max_disk_bytes`.
    own_dirs: Vec<PathBuf>,
    /// The time of the start, in seconds since 1970.
    started_at_s: i64,
    /// The free resources at the start of the current step.
    headroom: Headroom,
    /// Whether a disk has had less free space than a single node may use.
    pub(super) has_lacked_space: bool,
    exceeded: Option<WorkerLimit>,
    cgroup: Option<Cgroup>,
    /// Whether the worker grades a student of a class.
    is_in_class: bool,
    /// The settings of the worker, which keep its user reserved.
    settings: Settings,
    _dirs: WorkerDirs,
}

/// The directories of a worker.
struct WorkerDirs {
    scratch: PathBuf,
    cache: PathBuf,
    /// Their locks, unless they belong to the user of a submission.
    _locks: Option<(WorkDirs, CacheGuard)>,
}

impl Drop for Confinement {
    fn drop(&mut self) {
        // The builds of all students together could fill the disk before the command ends.
        if self.is_in_class {
            cache::trim();
        }
        // The tracer has created logs as this user, who is about to be another submission.
        if let Some(user) = host_user::id(&self.settings) {
            // A hard link to one of these files would become root's too, and stay forever.
            let _ = host_user::clean_up(&self.settings);
            for dir in &self.own_dirs {
                let real_dir = dir.canonicalize();
                let _ = real_dir.and_then(|dir| sandbox::transfer_files(&dir, user, 0));
            }
        }
    }
}

impl Confinement {
    /// Confines `command` to `access` and to directories of its own. Turns the `settings` of this
    /// process into those of the worker, whose programs have this `trust`.
    pub(super) fn new(
        command: &mut Command,
        trust: Trust,
        access: &WorkerAccess,
        settings: &mut Settings,
    ) -> io::Result<Self> {
        require_utf8_dirs(&access.writable)?;
        let parent_settings = settings.clone();
        *settings = settings.with_trust(trust).map_err(io::Error::other)?;
        let dirs = WorkerDirs::acquire(access, settings)?;
        let worker = worker_settings(&dirs, &parent_settings);
        settings.set_variables(sandbox_policy::current_environment(&parent_settings));
        settings.worker = Some(worker.clone());

        let mut access = access.clone();
        access
            .programs
            .extend(worker.models.values().flatten().cloned());
        access
            .writable
            .extend([worker.scratch_dir.clone(), worker.cache_dir.clone()]);
        let own_dirs = access.writable.clone();
        if let Some(caches) = GoCaches::for_worker(settings) {
            access.writable.extend([caches.build, caches.modules]);
        }

        // A submission that could exhaust the machine's memory could pass as its victim.
        let machine_share = os::machine_memory_bytes().map_or(u64::MAX, |bytes| bytes / 4 * 3);
        let max_memory_bytes = machine_share
            .min(BASE_BYTES + MEMORY_FACTOR * sandbox_policy::memory_limit_bytes(settings));
        command.env("TMPDIR", &dirs.scratch);
        configure_pre_exec(command);
        let cgroup = Cgroup::create(command, max_memory_bytes)?;
        access.confine(command, &parent_settings)?;

        Ok(Self {
            remaining_time: STARTUP_LIMIT,
            poll_count: 0,
            max_memory_bytes,
            max_disk_bytes: BASE_BYTES + DISK_FACTOR * sandbox_policy::disk_limit_bytes(settings),
            headroom: Headroom::measure(&own_dirs),
            own_dirs,
            started_at_s: dirs.scratch.metadata()?.ctime(),
            has_lacked_space: false,
            exceeded: None,
            cgroup,
            is_in_class: !access.uploads.is_empty(),
            settings: settings.clone(),
            _dirs: dirs,
        })
    }

    /// Sets the deadline for a step that starts now, and that the worker ends after `limit`.
    pub(super) fn start_step(&mut self, limit: Duration) {
        self.remaining_time = limit.saturating_add(limit / 2).saturating_add(GRACE_PERIOD);
        self.headroom = self.measure_headroom();
    }

    fn measure_headroom(&mut self) -> Headroom {
        let headroom = Headroom::measure(&self.own_dirs);
        let needed_bytes = sandbox_policy::disk_limit_bytes(&self.settings);
        self.has_lacked_space |= headroom.lacks_disk_space(needed_bytes);
        headroom
    }

    /// Shortens the deadline, because the worker has been asked to stop.
    pub(super) fn start_shutdown(&mut self) {
        self.remaining_time = self.remaining_time.min(2 * GRACE_PERIOD);
    }

    /// Kills the worker if it has reached a limit. Must be called once per [`POLL_INTERVAL`].
    pub(super) fn poll(
        &mut self,
        worker: Pid,
        processes: &LazyCell<ProcessTable>,
        worker_count: u64,
    ) {
        self.poll_count += 1;
        self.remaining_time = self.remaining_time.saturating_sub(POLL_INTERVAL);
        if self.exceeded.is_none()
            && let Some(limit) = self.find_exceeded_limit(worker, processes, worker_count)
        {
            self.exceeded = Some(limit);
            // The worker stays the ancestor of all orphans, but must not report their deaths.
            let _ = killpg(worker, Signal::SIGSTOP);
            kill_descendants(worker);
            let _ = killpg(worker, Signal::SIGKILL);
        }
    }

    /// Returns the limit at which the worker was killed, if any.
    pub(super) fn exceeded_limit(&self) -> Option<WorkerLimit> {
        if let Some(cgroup) = &self.cgroup
            && cgroup.has_reached_memory_limit()
        {
            return Some(WorkerLimit::Memory(self.max_memory_bytes));
        }
        self.exceeded
    }

    fn find_exceeded_limit(
        &mut self,
        worker: Pid,
        processes: &LazyCell<ProcessTable>,
        worker_count: u64,
    ) -> Option<WorkerLimit> {
        if self.remaining_time.is_zero() {
            return Some(WorkerLimit::Deadline);
        }
        // Listing the processes is costly, so it is done at every poll only if memory is vanishing.
        let headroom = self.measure_headroom();
        let is_due = self.poll_count.is_multiple_of(POLLS_PER_FULL_CHECK);
        let is_growing = headroom.memory_lost_since(&self.headroom) > self.max_memory_bytes / 4;
        if self.cgroup.is_none()
            && (is_due || is_growing)
            && total_resident_bytes(worker, processes) > self.max_memory_bytes
        {
            return Some(WorkerLimit::Memory(self.max_memory_bytes));
        }

        if is_due && self.exceeds_disk_limit() {
            return Some(WorkerLimit::Disk(self.max_disk_bytes));
        }
        if self.has_lost_headroom(&headroom, worker_count) {
            return Some(WorkerLimit::Headroom);
        }
        None
    }

    /// Returns whether more has vanished during this step than all workers together may use.
    fn has_lost_headroom(&self, now: &Headroom, worker_count: u64) -> bool {
        now.memory_lost_since(&self.headroom) / worker_count > self.max_memory_bytes
            || now.disk_lost_since(&self.headroom) / worker_count > self.max_disk_bytes
    }

    /// Leaves out the results and cached builds of earlier commands.
    fn exceeds_disk_limit(&self) -> bool {
        let mut total_bytes = 0;
        for dir in &self.own_dirs {
            let Ok(entries) = dir.read_dir() else {
                continue;
            };
            for entry in entries.flatten() {
                // Unlike the time of the last modification, a program cannot set this one.
                let is_old = entry
                    .metadata()
                    .is_ok_and(|file| file.ctime() < self.started_at_s);
                if is_old {
                    continue;
                }

                for (_, bytes) in tree_entries(&entry.path()).flatten() {
                    total_bytes += bytes;
                    if total_bytes > self.max_disk_bytes {
                        return true;
                    }
                }
            }
        }
        false
    }
}

impl WorkerDirs {
    fn acquire(access: &WorkerAccess, settings: &Settings) -> io::Result<Self> {
        if let Some(user) = settings.host_user() {
            return Ok(Self {
                scratch: user.work_dir(),
                cache: user.cache_dir(),
                _locks: None,
            });
        }

        let slot = WorkDirs::acquire_empty(settings)?;
        let (cache, guard) = worker_cache(access)?;
        Ok(Self {
            scratch: slot.root().to_owned(),
            cache,
            _locks: Some((slot, guard)),
        })
    }
}

/// Collects what a worker cannot find out itself.
fn worker_settings(dirs: &WorkerDirs, settings: &Settings) -> WorkerSettings {
    WorkerSettings {
        scratch_dir: dirs.scratch.clone(),
        cache_dir: dirs.cache.clone(),
        go_module_cache: go_module_cache(settings),
        binary_hash: binary_hash(settings).ok().map(Into::into),
        models: check_program::build_approved(settings),
        key: auth_tag::secret_key(settings),
        privileges: machine::privileges(settings),
    }
}

/// Returns the cache of a worker. That of a student in a class belongs to the student's results.
fn worker_cache(access: &WorkerAccess) -> io::Result<(PathBuf, CacheGuard)> {
    if access.uploads.is_empty() {
        return private_cache(&access.readable);
    }

    let results_dirs = access.writable.iter().map(std::path::absolute);
    private_cache(&results_dirs.collect::<io::Result<Vec<_>>>()?)
}

/// Returns the resident memory of a worker and all of its descendants.
fn total_resident_bytes(worker: Pid, processes: &ProcessTable) -> u64 {
    let descendant_bytes: u64 = processes
        .descendants(worker)
        .into_iter()
        .map(|process| os::resident_bytes(process.pid))
        .sum();
    descendant_bytes + os::resident_bytes(worker)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn files_of_all_own_directories_add_up() {
        let results = tempfile::tempdir().unwrap();
        let access = WorkerAccess {
            writable: vec![results.path().to_owned()],
            ..WorkerAccess::default()
        };
        let mut settings = Settings::unsandboxed();
        let mut confinement = Confinement::new(
            &mut Command::new("true"),
            Trust::Graded,
            &access,
            &mut settings,
        )
        .unwrap();
        confinement.max_disk_bytes = 150 << 10;

        fs::write(results.path().join("log"), [1; 100 << 10]).unwrap();
        assert!(!confinement.exceeds_disk_limit());

        let scratch_file = settings.worker.unwrap().scratch_dir.join("data");
        fs::write(scratch_file, [1; 100 << 10]).unwrap();
        assert!(confinement.exceeds_disk_limit());
    }
}
