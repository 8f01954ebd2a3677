//! Where nodes run in virtual time: directories whose path is the same from run to run, because a
//! node may show it.
//!
//! They are `/tmp/splitbrain-USER/SLOT/NODE`, in a slot that no other run has. While a run
//! lasts, its directory has links to them; afterwards it has the directories themselves.
//!
//! A sandbox with namespaces hides the slot number ([`mount_point`]). For other sandboxes, a run
//! prefers a slot that depends on its plan, so that unrelated runs rarely displace it.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, symlink};
use std::path::{Path, PathBuf};

use nix::fcntl::{Flock, FlockArg};
use results::run_dir::{make_ours, remove_tree};

use crate::plan::Plan;

/// More runs at a time than any machine has.
const SLOTS: u32 = 100;

/// The directories of one run.
pub(crate) struct WorkPlace {
    slot: PathBuf,
    /// Each node's directory, and where it belongs afterwards.
    nodes: Vec<(PathBuf, PathBuf)>,
    _lock: Flock<File>,
}

impl WorkPlace {
    /// Takes a slot, and makes an empty directory for each node.
    pub(crate) fn take(nodes_dir: &Path, plan: &Plan) -> io::Result<Self> {
        let hash = blake3::hash(&serde_json::to_vec(&(plan.seed, &plan.options))?);
        let preferred = hash.as_bytes()[0].into();
        Self::take_below(&root()?, preferred, nodes_dir, &plan.node_ids)
    }

    fn take_below(
        root: &Path,
        preferred: u32,
        nodes_dir: &Path,
        ids: &[String],
    ) -> io::Result<Self> {
        let (slot, lock) = free_slot(root, preferred)?;
        fs::create_dir_all(nodes_dir)?;
        let mut nodes = Vec::new();
        for id in ids {
            let (here, there) = (slot.join(id), nodes_dir.join(id));
            fs::create_dir_all(&here)?;
            symlink(&here, &there)?;
            nodes.push((here, there));
        }
        Ok(Self {
            slot,
            nodes,
            _lock: lock,
        })
    }

    /// Where a node runs.
    pub(crate) fn directory(&self, node: usize) -> &Path {
        &self.nodes[node].0
    }

    /// Puts the directories where they belong.
    ///
    /// # Errors
    /// When something of them could not be copied; the rest is there.
    pub(crate) fn hand_over(mut self) -> io::Result<()> {
        self.put_back()
    }

    fn put_back(&mut self) -> io::Result<()> {
        let mut first_error = Ok(());
        for (here, there) in std::mem::take(&mut self.nodes) {
            first_error = first_error.and(put(&here, &there));
        }
        first_error.and(remove_tree(&self.slot))
    }
}

impl Drop for WorkPlace {
    fn drop(&mut self) {
        if !self.nodes.is_empty() {
            // What stays behind is removed by the next run that has the slot.
            let _left = self.put_back();
        }
    }
}

/// The directory of all slots.
pub(crate) fn work_root() -> PathBuf {
    format!("/tmp/splitbrain-{}", nix::unistd::getuid()).into()
}

/// Returns the path of a node's directory in a sandbox with namespaces. It is the same for all
/// slots.
pub(crate) fn mount_point(directory: &Path) -> PathBuf {
    work_root()
        .join("00")
        .join(directory.file_name().unwrap_or_default())
}

/// A directory of this user alone.
fn root() -> io::Result<PathBuf> {
    let user = nix::unistd::getuid();
    let root = work_root();
    match fs::DirBuilder::new().mode(0o700).create(&root) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    let found = fs::symlink_metadata(&root)?;
    if found.is_dir() && found.uid() == user.as_raw() {
        Ok(root)
    } else {
        let what = format!(
            "{} is not a directory owned by the current user",
            root.display()
        );
        Err(io::Error::other(what))
    }
}

fn free_slot(root: &Path, preferred: u32) -> io::Result<(PathBuf, Flock<File>)> {
    for number in (0..SLOTS).map(|step| (preferred + step) % SLOTS) {
        let slot = root.join(format!("{number:02}"));
        let lock = File::create(slot.with_extension("lock"))?;
        if let Ok(lock) = Flock::lock(lock, FlockArg::LockExclusiveNonblock)
            // A run that was killed may have left something; what cannot be removed may stay.
            && remove_tree(&slot).is_ok()
        {
            return Ok((slot, lock));
        }
    }
    Err(io::Error::other(format!(
        "more than {SLOTS} concurrent runs"
    )))
}

/// Moves a directory to where there is a link to it.
fn put(here: &Path, there: &Path) -> io::Result<()> {
    fs::remove_file(there)?;
    make_ours(here);
    match fs::rename(here, there) {
        // On another file system: copied.
        Err(_) => copy(here, there),
        moved => moved,
    }
}

/// Copies all files, directories and links that can be copied; the first error with what could not.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let mut first_error = Ok(());
    let mut waiting = vec![(from.to_owned(), to.to_owned())];
    while let Some((from, to)) = waiting.pop() {
        make_ours(&from);
        let entries = fs::create_dir_all(&to).and_then(|()| fs::read_dir(&from));
        let copied = entries.and_then(|entries| {
            for entry in entries {
                let entry = entry?;
                let (kind, target) = (entry.file_type()?, to.join(entry.file_name()));
                if kind.is_dir() {
                    waiting.push((entry.path(), target));
                } else if kind.is_symlink() {
                    symlink(fs::read_link(entry.path())?, target)?;
                } else if kind.is_file() {
                    fs::copy(entry.path(), target)?;
                }
            }
            Ok(())
        });
        first_error = first_error.and(copied);
    }
    first_error
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    fn ids() -> Vec<String> {
        vec!["n0".to_owned(), "n1".to_owned()]
    }

    #[test]
    fn two_runs_at_a_time_have_two_places_and_one_after_the_other_the_same() {
        let temp = tempfile::tempdir().expect("a directory");
        let take = |run: &str| {
            let place = WorkPlace::take_below(temp.path(), 0, &temp.path().join(run), &ids());
            place.expect("a place")
        };
        let (first, second) = (take("a"), take("b"));
        assert_eq!(first.directory(1), temp.path().join("00/n1"));
        assert_eq!(second.directory(1), temp.path().join("01/n1"));
        first.hand_over().expect("handed over");
        assert_eq!(take("c").directory(0), temp.path().join("00/n0"));
    }

    #[test]
    fn what_a_node_wrote_is_reachable_at_any_time() {
        let temp = tempfile::tempdir().expect("a directory");
        let run = temp.path().join("run");
        let place = WorkPlace::take_below(temp.path(), 0, &run, &ids()).expect("a place");
        fs::write(place.directory(0).join("log"), "text").expect("written");
        let read = || fs::read_to_string(run.join("n0/log")).expect("readable");
        assert_eq!(read(), "text");
        place.hand_over().expect("handed over");
        assert_eq!(read(), "text");
        assert!(
            !fs::symlink_metadata(run.join("n0"))
                .expect("there")
                .is_symlink()
        );
        assert!(!temp.path().join("00").exists());
    }

    #[test]
    fn what_a_killed_run_left_is_gone() {
        let temp = tempfile::tempdir().expect("a directory");
        fs::create_dir_all(temp.path().join("00/n0/old")).expect("left over");
        let run = temp.path().join("run");
        let place = WorkPlace::take_below(temp.path(), 0, &run, &ids()).expect("a place");
        assert_eq!(
            fs::read_dir(place.directory(0)).expect("readable").count(),
            0
        );
    }

    #[test]
    fn files_are_copied_where_they_cannot_be_moved_and_pipes_are_left_out() {
        let temp = tempfile::tempdir().expect("a directory");
        let (from, to) = (temp.path().join("from"), temp.path().join("to"));
        fs::create_dir_all(from.join("a/b")).expect("made");
        fs::write(from.join("a/b/file"), "text").expect("written");
        symlink("/dev/zero", from.join("endless")).expect("a link");
        nix::unistd::mkfifo(&from.join("pipe"), nix::sys::stat::Mode::S_IRWXU).expect("a pipe");
        fs::set_permissions(from.join("a"), fs::Permissions::from_mode(0o500)).expect("read-only");
        copy(&from, &to).expect("copied");
        assert_eq!(
            fs::read_to_string(to.join("a/b/file")).expect("there"),
            "text"
        );
        assert!(fs::read_link(to.join("endless")).is_ok());
        assert!(!to.join("pipe").exists());
    }
}
