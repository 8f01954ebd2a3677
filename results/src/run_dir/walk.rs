//! Walks directory trees.

use std::path::Path;

use walkdir::WalkDir;

/// The number of directories that one walk keeps open.
const MAX_OPEN_DIRS: usize = 16;

/// Returns a walk of the tree at `root`, which can be configured further.
///
/// By default, a walk holds one file descriptor per level. A program under test could then use up
/// the descriptors of the whole process with a deep tree.
#[expect(clippy::disallowed_methods, reason = "this walk has a limit")]
pub fn walk_tree(root: impl AsRef<Path>) -> WalkDir {
    WalkDir::new(root).max_open(MAX_OPEN_DIRS)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn deep_tree_takes_few_descriptors() {
        let dir = tempfile::tempdir().unwrap();
        let root = dir.path().canonicalize().unwrap();
        std::fs::create_dir_all(root.join("d/".repeat(200))).unwrap();

        let mut walk = walk_tree(&root).into_iter();
        let deepest = walk.nth(200).unwrap().unwrap();
        let open_dirs = std::fs::read_dir("/proc/self/fd")
            .unwrap()
            .filter_map(|entry| entry.ok()?.path().read_link().ok())
            .filter(|target| target.starts_with(&root))
            .count();

        assert_eq!(deepest.depth(), 200);
        assert!((1..=MAX_OPEN_DIRS).contains(&open_dirs), "{open_dirs}");
    }
}
