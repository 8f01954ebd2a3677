//! Finds the files and environment variables that the sandbox has kept from a program.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};

use results::quote::shell_quote;
use sandbox::{Access, View};
use vtime::World;

use super::environment::recorded_environment;
use crate::driver::RunSpec;
use crate::program::Grant;
use crate::program::diagnose::ErrorKind;
use crate::program::sandbox_policy::{SandboxFactory, command_dir, is_system_path};

/// An access that would have succeeded in the user's shell.
pub(super) struct Denial {
    path: PathBuf,
    is_write: bool,
    /// Whether tools try such paths all the time, and work without them.
    pub(super) is_routine: bool,
}

impl Denial {
    /// Returns whether one of `lines` is an error about the file.
    pub(super) fn is_reported_in(&self, lines: &[&str]) -> bool {
        let name = self.path.file_name().unwrap_or_default().to_string_lossy();
        lines.iter().any(|line| {
            let mut words = line.split([' ', '/', ':', '\'', '"', '`']);
            words.any(|word| word == name)
                && (ErrorKind::FileMissing.is_in(line) || ErrorKind::WriteDenied.is_in(line))
        })
    }

    pub(super) fn describe(&self) -> String {
        let path = shell_quote(&self.path.to_string_lossy());
        if self.is_write {
            format!("the sandbox denied writing to {path}. Write to $TMPDIR, or pass --sandbox off")
        } else {
            format!("the sandbox hides {path}. If the tests need it, pass --sandbox-read {path}")
        }
    }
}

/// Returns the denials of a finished run. A submission learns nothing about the grader's files.
pub(super) fn find(world: &World, spec: &RunSpec<'_>) -> Vec<Denial> {
    let [program] = &spec.programs[..] else {
        return Vec::new();
    };
    if !program.is_test_command || spec.settings.trust().is_graded() {
        return Vec::new();
    }
    let program = program.to_absolute("/".as_ref(), spec.settings);
    let factory = SandboxFactory::new(&program, spec.nodes_dir, spec.settings);
    let Some(copy) = &program.folder else {
        return Vec::new();
    };
    let Some(view) = factory.view() else {
        return Vec::new();
    };

    let mut denials = Vec::new();
    for (path, &is_write) in world.used_paths() {
        let path = Path::new(path);
        let resolved = resolve(path);
        if !resolved.starts_with(copy) {
            // The directories above the copy are not those above the project.
            if !copy.parent().is_some_and(|slot| resolved.starts_with(slot)) {
                denials.extend(examine(view, resolved, is_write));
            }
        } else if !is_write && !resolved.exists() {
            denials.extend(examine_original(view, &resolved, copy, &program.grants));
        }
    }
    denials.dedup_by(|first, second| first.path == second.path);
    denials
}

/// Returns the environment variables that `lines` name, and that the user has but no program got.
/// A submission learns nothing about the grader's variables.
pub(super) fn find_variables<'a>(lines: &[&'a str], spec: &RunSpec<'_>) -> BTreeSet<&'a str> {
    if spec.settings.trust().is_graded() {
        return BTreeSet::new();
    }

    let mut names: BTreeSet<&str> = lines
        .iter()
        .flat_map(|line| line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_'))
        // Shells set the variable `_`, which is also a common name in code.
        .filter(|word| word.len() > 1 && env::var_os(word).is_some())
        .collect();
    for program in &spec.programs {
        let passed = recorded_environment(program, spec.settings);
        names.retain(|name| !passed.contains_key(*name));
    }
    names
}

/// Returns the canonical form of a path whose last components may not exist.
fn resolve(path: &Path) -> PathBuf {
    // These lead to the files of the process that asks.
    if path.starts_with("/proc") || path.starts_with("/dev") {
        return path.to_owned();
    }
    match (path.canonicalize(), path.parent(), path.file_name()) {
        (Ok(real), ..) => real,
        (Err(_), Some(parent), Some(name)) => resolve(parent).join(name),
        _ => path.to_owned(),
    }
}

/// Examines the file that the user has in place of one that is missing from the copy.
fn examine_original(view: &View, path: &Path, copy: &Path, grants: &[Grant]) -> Option<Denial> {
    if let Ok(relative) = path.strip_prefix(command_dir(copy, "home")) {
        let denial = examine(view, resolve(&env::home_dir()?.join(relative)), false)?;
        return Some(Denial {
            is_routine: true,
            ..denial
        });
    }
    let Grant::Original(project) = grants.first()? else {
        return None;
    };
    examine(view, project.join(path.strip_prefix(copy).ok()?), false)
}

fn examine(view: &View, path: PathBuf, is_write: bool) -> Option<Denial> {
    let is_denied = if is_write {
        matches!(view.access(&path), Access::Read | Access::Hidden) && !path.is_dir()
    } else {
        !view.shows(&path) && path.exists()
    };
    let is_routine =
        is_system_path(&path) || path.iter().any(|name| name == ".git" || name == ".npmrc");
    (is_denied && !path.starts_with("/proc")).then_some(Denial {
        path,
        is_write,
        is_routine,
    })
}
