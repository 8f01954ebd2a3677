//! Resets the directory of a node for the fault `wipe`.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use engine::plan::Plan;
use results::run_dir::{make_writable, remove_tree};
use vtime::HIDDEN_PREFIX;
use workloads::fault::Fault;

use crate::driver::WorkDirs;
use crate::prepare::copy_tree;
use crate::program::Settings;
use crate::program::sandbox_policy::ScratchDir;

/// Copies of the files that nodes had before their first start, such as their configuration.
pub(super) struct InitialFiles {
    by_host: BTreeMap<usize, ScratchDir>,
}

impl InitialFiles {
    /// Copies the directories that `plan` may wipe.
    pub(super) fn save(plan: &Plan, work_dirs: &WorkDirs, settings: &Settings) -> io::Result<Self> {
        let mut by_host = BTreeMap::new();
        if plan
            .faults
            .iter()
            .any(|planned| planned.fault == Fault::Wipe)
        {
            for host in plan.layout.eligible_nodes(Fault::Wipe).unwrap_or_default() {
                let copy = ScratchDir::create(settings)?;
                copy_tree(work_dirs.directory(host), copy.path())?;
                remove_entries(copy.path(), is_hidden)?;
                by_host.insert(host, copy);
            }
        }
        Ok(Self { by_host })
    }

    /// Resets `dir`, the directory of `host`. The harness's own files in it are kept.
    pub(super) fn restore(&self, host: usize, dir: &Path) -> io::Result<()> {
        let copy = self.by_host.get(&host).ok_or(io::ErrorKind::Unsupported)?;

        make_writable(dir);
        remove_entries(dir, |name| !is_hidden(name))?;
        copy_tree(copy.path(), dir)
    }
}

fn is_hidden(name: &str) -> bool {
    name.starts_with(HIDDEN_PREFIX)
}

fn remove_entries(dir: &Path, is_removed: fn(&str) -> bool) -> io::Result<()> {
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if is_removed(&entry.file_name().to_string_lossy()) {
            remove_tree(&entry.path())?;
        }
    }
    Ok(())
}
