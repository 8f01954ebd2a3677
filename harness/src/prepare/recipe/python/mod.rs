//! The command line of a Python program.

mod needs;
mod packages;

use std::collections::BTreeSet;
use std::path::Path;

use sandbox::lookup;

use super::interpreted::interpreter;
use super::{Recipe, Target};
use crate::prepare::project::{Project, SourceFile, python_top_level_imports};
use crate::program::program_argv;
pub(in crate::prepare) use needs::has_inline_dependencies;

/// Maximum number of imports that are looked up in the directories above a Python file.
const MAX_IMPORTS: usize = 100;
/// Runs the module `argv[2]` of the packages in `argv[1]`, as `python3 -m` does in that directory.
const RUN_MODULE: &str = "import os, runpy, sys; base, name = sys.argv[1:3]; \
    del sys.argv[1:3]; sys.path[:1] = [base, os.path.join(base, *name.split('.')[:-1])]; \
    runpy.run_module(name, None, '__main__', True)";
/// Calls the function `argv[2]` of the packages in `argv[1]`, as an installed command does.
const RUN_FUNCTION: &str = "import pkgutil, sys; sys.path[0], name = sys.argv[1:3]; \
    del sys.argv[1:3]; sys.exit(pkgutil.resolve_name(name)())";

pub(super) fn recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let (runner, base, name) = if let Some(script) = &entry.script {
        (RUN_FUNCTION, &*script.base, script.target.clone())
    } else if let Some((base, module)) = find_module(project, entry) {
        (RUN_MODULE, base, module)
    } else {
        let program = target.interpreted();
        return target.recipe(packages::steps(target, &program, entry.dir()), program);
    };

    let args = ["-c", runner, &target.absolute(base), &name].map(str::to_owned);
    let program = interpreter(entry.language, &entry.text, &args, target.settings);
    let mut shown = program_argv(&program);
    shown.truncate(shown.len() - args.len());
    if runner == RUN_MODULE {
        shown.push("-m".to_owned());
    }
    shown.push(name);
    Recipe {
        shown_command: Some(shown),
        ..target.recipe(packages::steps(target, &program, base), program)
    }
}

/// Returns the directory of the top package and the name of the module, if `entry` has a relative
/// import or imports from a directory above its own.
fn find_module<'a>(project: &Project, entry: &'a SourceFile) -> Option<(&'a Path, String)> {
    let base = import_base(project, entry)?;
    let relative_path = entry.path.strip_prefix(base).ok()?.with_extension("");
    let module_path = relative_path.to_str()?;
    let is_plain = |character: char| character.is_alphanumeric() || "/_- ".contains(character);
    let has_plain_name = module_path.chars().all(is_plain);
    has_plain_name.then(|| (base, module_path.replace('/', ".")))
}

/// Returns the directory from which the imports of `entry` start, if that is above its own.
fn import_base<'a>(project: &Project, entry: &'a SourceFile) -> Option<&'a Path> {
    let has_module = |dir: &Path, name: &str| {
        let path = project.root.join(dir).join(name);
        lookup::is_dir(&path) || lookup::is_file(path.with_extension("py"))
    };
    let imports: BTreeSet<&str> = python_top_level_imports(&entry.text).collect();
    let outside_imports: Vec<_> = imports
        .iter()
        .take(MAX_IMPORTS)
        .filter(|name| !has_module(entry.dir(), name))
        .collect();

    for dir in entry.dir().ancestors().skip(1) {
        if outside_imports.iter().any(|name| has_module(dir, name)) {
            return Some(dir);
        }
    }

    let has_relative_import = entry.text.lines().any(|line| line.starts_with("from ."));
    if !has_relative_import {
        return None;
    }
    let is_package = |dir: &Path| lookup::exists(project.root.join(dir).join("__init__.py"));
    entry.dir().ancestors().skip(1).find(|dir| !is_package(dir))
}
