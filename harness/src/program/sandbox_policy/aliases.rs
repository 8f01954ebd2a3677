//! Chooses the directories that programs see under fixed names in virtual time.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use sandbox::lookup;
use vtime::{HIDDEN_PREFIX, Layer, PathAliases};

use super::env_vars::runtime_dirs;
use super::files::{installation_root, is_shared, real_path, submission_root};
use crate::program::files::classify;
use crate::program::{Grant, Program, Settings};

/// The further directories of a test command, each as its variable and its name. They are stored in
/// the copy of the project, so that a temporary file can be renamed into the project.
pub(crate) const COMMAND_DIRS: [(&str, &str); 2] = [("HOME", "home"), ("TMPDIR", "tmp")];

/// Returns the names for the directory that contains the nodes' own, and for the directories of
/// `programs`, whose paths are absolute. `layers` keep their own paths.
pub(crate) fn path_aliases<'a>(
    nodes_dir: &Path,
    programs: impl Iterator<Item = &'a Program>,
    layers: &[Layer],
    settings: &Settings,
) -> PathAliases {
    let cwd = original_cwd(settings).filter(|dir| !is_shared(dir));
    let programs = Vec::from_iter(programs);
    let mut paths: Vec<_> = programs.iter().copied().flat_map(named_paths).collect();
    if let Some(cwd) = &cwd {
        // `python3 -m` finds its program through a variable.
        paths.extend(runtime_dirs(settings).filter(|dir| dir.starts_with(cwd)));
    }

    let mut aliases = PathAliases::new(&real_path(nodes_dir));
    // These entries differ between the checkouts of a program.
    aliases.is_unlisted = Some(|path, is_dir| !classify(path, is_dir).is_significant());

    for layer in layers {
        aliases.add_layer(layer);
        paths.retain(|path| !path.starts_with(&layer.lower) && !path.starts_with(&layer.upper));
    }

    let mut known_paths = BTreeSet::new();
    for path in &paths {
        let is_new = known_paths.insert(path);
        if is_new && lookup::exists(path) {
            add_alias(&mut aliases, path, cwd.as_deref());
        }
    }
    for program in programs {
        if program.is_test_command
            && let Some(copy) = &program.folder
        {
            add_project_copy(&mut aliases, copy, &program.grants);
        }
    }
    aliases
}

/// Returns the real path of one of [`COMMAND_DIRS`].
pub(crate) fn command_dir(copy: &Path, name: &str) -> PathBuf {
    copy.join(format!("{HIDDEN_PREFIX}{name}"))
}

/// Lets the copy of a project stand in for its originals, and moves [`COMMAND_DIRS`] out of it.
fn add_project_copy(aliases: &mut PathAliases, copy: &Path, grants: &[Grant]) {
    for (_, name) in COMMAND_DIRS {
        aliases.add_node_dir(name, &command_dir(copy, name));
    }
    for grant in grants {
        if let Grant::Original(dir) = grant {
            aliases.redirect(&real_path(dir), copy);
        }
    }
}

/// Returns the current directory, or its counterpart in the run that this process replays.
fn original_cwd(settings: &Settings) -> Option<PathBuf> {
    match settings.variables() {
        Some(recorded) => Some(recorded.project_dir.clone()),
        None => std::env::current_dir().ok(),
    }
}

/// Names the directory that an existing `path` belongs to, unless it is part of an installation.
fn add_alias(aliases: &mut PathAliases, path: &Path, cwd: Option<&Path>) {
    let submission = submission_root(path);
    let is_in_cwd = cwd.is_some_and(|cwd| path.starts_with(cwd));
    if submission.is_none() && !is_in_cwd && is_installed(path) {
        return;
    }

    let given_dir = match submission {
        Some(root) => root,
        None if lookup::is_dir(path) => path,
        None => path.parent().unwrap_or(path),
    };
    let dir = real_path(given_dir);

    if !is_shared(&dir) {
        // A virtual environment or `node_modules` is often in a parent of the sources.
        let top = match cwd {
            Some(cwd) if submission.is_none() && dir.starts_with(cwd) => cwd,
            _ => &dir,
        };
        aliases.add_program(&dir, top);
    } else if path != given_dir
        && let Some(name) = path.file_name()
    {
        aliases.add_program(&dir, &dir.join(name));
    }
    aliases.add_synonym(given_dir, &dir);
}

/// Returns the absolute paths of a program. A script comes before its interpreter.
fn named_paths(program: &Program) -> Vec<PathBuf> {
    let mut paths = Vec::new();
    // The name of a project must not depend on whether the machine has a cache of packages.
    let mut grants = Vec::from_iter(&program.grants);
    grants.sort_by_key(|grant| !matches!(grant, Grant::Original(_)));
    for grant in grants {
        if let Grant::Read(dir) | Grant::Original(dir) = grant {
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
    is_system_path(path) || path.parent().and_then(installation_root).is_some()
}

/// Returns whether a path belongs to the operating system.
pub(crate) fn is_system_path(path: &Path) -> bool {
    let system = [
        "/bin", "/dev", "/etc", "/lib", "/lib64", "/proc", "/sbin", "/sys", "/usr",
    ];
    system.iter().any(|dir| path.starts_with(dir)) && !path.starts_with("/usr/src")
}
