//! Bypasses the shims of pyenv and its relatives. A shim is a shell script that selects a runtime
//! at every start, which takes several times as long as starting that runtime.

use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The name of each version manager, and the file in which a project selects its version.
const MANAGERS: [(&str, &str); 3] = [
    ("pyenv", ".python-version"),
    ("rbenv", ".ruby-version"),
    ("nodenv", ".node-version"),
];

/// Returns `path` with the runtimes that a shell in `cwd` would select inserted before their shims.
pub(super) fn resolve_shims(path: &OsStr, cwd: &Path) -> OsString {
    let dirs = env::split_paths(path);
    let dirs = dirs.flat_map(|dir| selected_runtime(&dir, cwd).into_iter().chain([dir]));
    env::join_paths(dirs).unwrap_or_else(|_| path.to_owned())
}

fn selected_runtime(shims: &Path, cwd: &Path) -> Option<PathBuf> {
    let root = shims.parent().filter(|_| shims.ends_with("shims"))?;
    let name = root.file_name()?.to_str()?.trim_start_matches('.');
    let (_, file) = MANAGERS.iter().find(|it| it.0 == name)?;
    let mut files = cwd
        .ancestors()
        .map(|dir| dir.join(file))
        .chain([root.join("version")]);
    let variable = env::var(format!("{}_VERSION", name.to_uppercase())).ok();
    let selection = variable.or_else(|| files.find_map(|it| fs::read_to_string(it).ok()))?;
    let wanted = selection.trim().split([':', ' ', '\r', '\n']).next()?;
    // "3.12" selects the latest 3.12.x.
    let patch_level = |dir: &Path| match dir.file_name()?.to_str()?.strip_prefix(wanted)? {
        "" => Some(u32::MAX),
        rest => rest.strip_prefix('.')?.parse().ok(),
    };
    let installed = root.join("versions").read_dir().ok()?.flatten();
    let matching = installed.filter_map(|it| Some((patch_level(&it.path())?, it.path())));
    Some(matching.max()?.1.join("bin"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_the_version_that_the_shim_would() {
        let home = tempfile::tempdir().unwrap();
        let root = home.path().join(".nodenv");
        for version in ["20.1.9", "20.1.10", "20.11.0"] {
            fs::create_dir_all(root.join("versions").join(version)).unwrap();
        }
        for (file, selection, first) in [
            (".nodenv/version", "20.1\n", "versions/20.1.10/bin"),
            (".node-version", "20.1.9", "versions/20.1.9/bin"),
            (".node-version", "system", "shims"),
            (".node-version", "../..", "shims"),
        ] {
            fs::write(home.path().join(file), selection).unwrap();
            let path = resolve_shims(root.join("shims").as_ref(), &home.path().join("project"));
            assert_eq!(env::split_paths(&path).next(), Some(root.join(first)));
        }
    }
}
