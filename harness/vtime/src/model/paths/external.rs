//! Detects paths outside a node's directory, where files can persist into the next run.

use std::path::{Component, Path, PathBuf};

/// Kernel-provided directories, whose files are not treated as persistent.
const PSEUDO_FS_DIRS: &[&str] = &["/dev", "/proc", "/sys"];

/// Returns the lexically normalized path if it is outside `node_dir` and all of `PSEUDO_FS_DIRS`.
pub(crate) fn external_path(node_dir: &Path, path: &Path) -> Option<PathBuf> {
    let mut normalized = PathBuf::new();
    for part in path.components() {
        match part {
            Component::ParentDir => {
                normalized.pop();
            }
            Component::CurDir => {}
            _ => normalized.push(part),
        }
    }

    let is_external = !normalized.starts_with(node_dir)
        && !PSEUDO_FS_DIRS.iter().any(|dir| normalized.starts_with(dir));
    is_external.then_some(normalized)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolve(path: &str, base: &str) -> Option<String> {
        let found = external_path(Path::new("/tmp/run/n0"), &Path::new(base).join(path));
        found.map(|path| path.display().to_string())
    }

    #[test]
    fn node_and_kernel_paths_are_not_external() {
        for path in [
            "seen.log",
            "./a/../b",
            "/proc/self/cwd/x",
            "/dev/null",
            "/tmp/run/n0/x",
        ] {
            assert_eq!(resolve(path, "/tmp/run/n0"), None, "{path}");
        }
    }

    #[test]
    fn detects_paths_outside_node_directory() {
        assert_eq!(
            resolve("/tmp/a.log", "/tmp/run/n0"),
            Some("/tmp/a.log".into())
        );
        assert_eq!(
            resolve("../n1/x", "/tmp/run/n0"),
            Some("/tmp/run/n1/x".into())
        );
        assert_eq!(
            resolve("a.log", "/home/ada"),
            Some("/home/ada/a.log".into())
        );
    }
}
