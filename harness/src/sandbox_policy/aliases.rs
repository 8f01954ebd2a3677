//! Chooses the directories that programs see under fixed names in virtual time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use vtime::PathAliases;

use super::env_vars::runtime_dirs;
use super::files::{installation_root, is_shared, submission_root};
use crate::program::environment::restored_environment;
use crate::program::{Grant, Program};

/// Returns the names for the directory that contains the nodes' own, and for the directories of
/// `programs`, whose paths are absolute.
pub(crate) fn path_aliases<'a>(
    nodes_dir: &Path,
    programs: impl Iterator<Item = &'a Program>,
) -> PathAliases {
    let canonical = |dir: &Path| dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
    let restored = restored_environment().map(|it| it.project_dir.clone());
    let cwd = restored
        .or_else(|| std::env::current_dir().ok())
        .filter(|it| !is_shared(it));
    let is_in_cwd = |path: &Path| cwd.as_ref().is_some_and(|it| path.starts_with(it));
    let mut aliases = PathAliases::new(&canonical(nodes_dir));
    let mut paths = Vec::from_iter(programs.flat_map(named_paths));
    // `python3 -m` finds its program through a variable.
    paths.extend(runtime_dirs().filter(|it| is_in_cwd(it)));
    let mut seen = BTreeSet::new();
    for path in paths.iter().filter(|it| seen.insert(*it)) {
        let root = submission_root(path);
        if !path.exists() || root.is_none() && !is_in_cwd(path) && is_installed(path) {
            continue;
        }
        let given = root
            .or(path.parent().filter(|_| !path.is_dir()))
            .unwrap_or(path);
        let dir = canonical(given);
        match (is_shared(&dir), path.file_name()) {
            (true, Some(name)) if path != given => aliases.add_program(&dir, &dir.join(name)),
            (true, _) => {}
            // A virtual environment or `node_modules` is often in a parent of the sources.
            _ => aliases.add_program(
                &dir,
                cwd.as_ref()
                    .filter(|it| dir.starts_with(it) && root.is_none())
                    .unwrap_or(&dir),
            ),
        }
        aliases.add_synonym(given, &dir);
    }
    aliases
}

/// Returns the absolute paths of a program. A script comes before its interpreter.
fn named_paths(program: &Program) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    for grant in &program.grants {
        if let Grant::Read(dir) = grant {
            paths.push(dir.clone());
        }
    }
    for arg in program.all_args() {
        paths.extend(arg.split([':', '=']).map(PathBuf::from));
    }
    paths.push(program.bin.clone());
    paths.retain(|path| path.is_absolute());
    paths
}

/// Returns whether a path belongs to the system or to the installation of a runtime.
pub(crate) fn is_installed(path: &Path) -> bool {
    let system = [
        "/bin", "/dev", "/etc", "/lib", "/lib64", "/proc", "/sbin", "/sys", "/usr",
    ];
    system.iter().any(|it| path.starts_with(it)) && !path.starts_with("/usr/src")
        || path.parent().and_then(installation_root).is_some()
}
