//! Gives each node the directory that its suite expects, if a submission has one program per role.
//!
//! The role of a node is its name without the number. `peer.go` or `peer/` therefore becomes
//! `peer0/`, `peer1/` and `peer2/`.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use results::run_dir::remove_tree;
use sandbox::lookup;
use workloads::language::Language;

use super::copy_tree;
use super::project::Project;

/// Creates the `expected_dirs` that the copy at `root` lacks. Changes nothing unless there is a
/// program for each of them.
pub(super) fn expand_roles(root: &Path, expected_dirs: &[String]) -> io::Result<()> {
    let mut moves = BTreeSet::new();
    for name in expected_dirs {
        if root.join(name).symlink_metadata().is_ok() {
            continue;
        }
        let role = root.join(role_of(name));
        let file = role.with_added_extension("go");
        let source = if lookup::is_dir(&role) { role } else { file };
        if source == root || !lookup::exists(&source) || lookup::is_symlink(&source) {
            return Ok(());
        }
        moves.insert((source, root.join(name)));
    }

    for (source, dir) in &moves {
        if lookup::is_dir(source) {
            copy_tree(source, dir)?;
        } else {
            write_go_package(root, source, dir)?;
        }
    }
    moves.iter().try_for_each(|(source, _)| remove_tree(source))
}

/// Returns the first component of each path in a project, apart from the project itself.
pub(crate) fn top_level_names<'a>(paths: impl IntoIterator<Item = &'a String>) -> Vec<String> {
    paths
        .into_iter()
        .filter_map(|path| path.trim_start_matches("./").split('/').next())
        .filter(|name| *name != ".")
        .map(str::to_owned)
        .collect()
}

/// Returns the role of the node or the directory `name`.
pub(super) fn role_of(name: &str) -> &str {
    name.trim_end_matches(|character: char| character.is_ascii_digit())
}

/// Fills the new directory `dir` with `main_file`, and with the code in `root` that programs share.
fn write_go_package(root: &Path, main_file: &Path, dir: &Path) -> io::Result<()> {
    fs::create_dir(dir)?;
    for file in Project::scan(root).files {
        let path = root.join(&file.path);
        if path == main_file {
            // Two programs in one directory often exclude themselves from its package.
            let text = String::from_utf8_lossy(&fs::read(&path)?)
                .replace("//go:build ", "// ")
                .replace("// +build ", "// ");
            fs::write(dir.join(&file.path), text)?;
        } else if file.language == Language::Go && path.parent() == Some(root) && !file.has_main() {
            fs::copy(&path, dir.join(&file.path))?;
        }
    }
    Ok(())
}
