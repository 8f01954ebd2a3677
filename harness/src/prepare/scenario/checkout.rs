//! Shows a project to its own test command as the user's shell would.
//!
//! In virtual time, the user's own command gets a private view at the project's own path: see
//! `layers`. Builds, graded commands and commands in real time work in a copy, in which installed
//! packages are only linked, because they are large. Secrets are always left out.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use results::run_dir::walk_tree;
use results::untrusted::UntrustedDir;
use sandbox::lookup;
use serde::{Deserialize, Serialize};
use vtime::HIDDEN_PREFIX;
use workloads::Scenario;

use super::downloads::PackageManager;
use super::test_build::TESTS_DIR;
use crate::prepare::copy::{Placement, copy_with_times};
use crate::program::files::{classify, classify_walked};
use crate::program::fingerprint::Fingerprint;
use crate::program::sandbox_policy::{COMMAND_DIRS, command_dir, granted_paths, is_shared};
use crate::program::{Grant, Program, Settings};

/// The project of a test command. All paths are canonical.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Checkout {
    pub(super) top: PathBuf,
    /// The entries that are not simply copied.
    placements: BTreeMap<PathBuf, Placement>,
    /// The secrets, repositories and results.
    private_paths: Vec<PathBuf>,
    /// The paths of `--sandbox-read`.
    pub(super) granted_paths: Vec<PathBuf>,
    /// The directory of each tool that the project's manifests name.
    pub(super) downloads: BTreeMap<PackageManager, PathBuf>,
}

impl Checkout {
    /// Walks the project of `command`. `scenario` adds `given_files` to it, by relative path.
    pub(super) fn scan(
        project: &Path,
        command: &[String],
        scenario: &Scenario,
        given_files: &[String],
        settings: &Settings,
    ) -> io::Result<Self> {
        let top = project.canonicalize()?;
        let mut checkout = Self {
            top: top.clone(),
            granted_paths: granted_paths(settings),
            ..Self::default()
        };

        let mut managers = BTreeSet::<PackageManager>::new();
        let mut walk = walk_tree(&top).min_depth(1).into_iter();
        while let Some(entry) = walk.next() {
            // The copy reports what cannot be read.
            let Ok(entry) = entry else { continue };
            let path = entry.path();
            let is_dir = entry.file_type().is_dir();
            let relative = path
                .strip_prefix(&top)
                .expect("the walk stays below its top");

            let class = classify_walked(&entry);
            let placement = if class.is_private() {
                checkout.place_private(path)
            } else if !class.is_significant()
                || is_reserved(relative)
                || scenario.replaces(relative, is_dir)
                || is_replaced_test(relative, given_files)
            {
                Placement::Omit
            } else if is_dir && !settings.trust().is_graded() {
                place_directory(path, command)
            } else {
                Placement::Copy
            };

            if placement != Placement::Copy {
                checkout.placements.insert(path.to_owned(), placement);
                if is_dir {
                    walk.skip_current_dir();
                }
            } else if !settings.trust().is_graded() {
                managers.extend(PackageManager::of_manifest(entry.file_name()));
            }
        }

        for manager in managers {
            if let Some(dir) = manager.directory(settings) {
                checkout.downloads.insert(manager, dir);
            }
        }
        Ok(checkout)
    }

    fn place_private(&mut self, path: &Path) -> Placement {
        if self.granted_paths.iter().any(|granted| granted == path) {
            return Placement::Link;
        }
        // A link would hide its target, which the project chooses.
        if !lookup::is_symlink(path) {
            self.private_paths.push(path.to_owned());
        }
        Placement::Omit
    }

    /// Keeps what a copy lacks out of `fingerprint`.
    pub(super) fn exclude_omitted(&self, fingerprint: &mut Fingerprint) {
        for path in self.paths_with(Placement::Omit) {
            // Excluding a link would exclude its target.
            if !self.private_paths.contains(path) && !lookup::is_symlink(path) {
                fingerprint.exclude(path);
            }
        }
    }

    fn paths_with(&self, wanted: Placement) -> impl Iterator<Item = &PathBuf> {
        self.placements
            .iter()
            .filter(move |(_, placement)| **placement == wanted)
            .map(|(path, _)| path)
    }

    /// Copies the project.
    pub(super) fn copy_to(&self, to: &Path) -> io::Result<()> {
        copy_with_times(
            &self.top,
            to,
            &|path, is_dir| match self.placements.get(path) {
                Some(placement) => *placement,
                None if classify(path, is_dir).is_significant() => Placement::Copy,
                // Another run has started since the walk.
                None => Placement::Omit,
            },
        )
    }

    /// Fills the directory of a run from the project, or from the copy in which it was `built`.
    pub(super) fn stage(&self, built: Option<&Path>, to: &Path) -> io::Result<()> {
        match built {
            Some(dir) => copy_with_times(dir, to, &|path, _| place_build_output(path))?,
            None => self.copy_to(to)?,
        }
        self.create_command_dirs(to)
    }

    /// Creates the home and temporary directories of the command in the directory of a run.
    pub(super) fn create_command_dirs(&self, to: &Path) -> io::Result<()> {
        let handle = UntrustedDir::open(to)?;
        for (_, name) in COMMAND_DIRS {
            handle.create_dir_all(command_dir("".as_ref(), name))?;
        }

        // The command has a home directory of its own, in which it must find what the user grants.
        let user_home = std::env::home_dir().unwrap_or_default();
        for path in &self.granted_paths {
            if let Ok(relative) = path.strip_prefix(&user_home)
                && let Some(parent) = relative.parent()
                && handle
                    .create_dir_all(command_dir("".as_ref(), "home").join(parent))
                    .is_ok()
            {
                // This fails if the path lies around another one.
                let _ = symlink(path, command_dir(to, "home").join(relative));
            }
        }
        Ok(())
    }

    /// Lets the command, or a step that builds it, read all that its copy or its layers refer to.
    pub(super) fn expose_to(&self, program: &mut Program, has_layers: bool) {
        program.is_test_command = true;
        if is_shared(&self.top) {
            program
                .grants
                .extend(self.paths_with(Placement::Link).cloned().map(Grant::Read));
        } else {
            program.grants.insert(0, Grant::Original(self.top.clone()));
        }
        program
            .grants
            .extend(self.private_paths.iter().cloned().map(Grant::Hidden));
        for (manager, dir) in &self.downloads {
            if has_layers || !manager.needs_layers() {
                manager.expose_downloads(dir, program);
            }
        }
    }
}

/// Returns the form in which a run gets an entry of the directory in which its tests were built.
pub(super) fn place_build_output(path: &Path) -> Placement {
    if path.ends_with(TESTS_DIR) {
        Placement::Link
    } else {
        Placement::Copy
    }
}

fn is_reserved(relative: &Path) -> bool {
    relative.to_string_lossy().starts_with(HIDDEN_PREFIX)
}

/// Returns whether Go would compile a test file together with one that the scenario gives.
fn is_replaced_test(relative: &Path, given_files: &[String]) -> bool {
    const SUFFIX: &str = "_test.go";
    let is_sibling =
        |given: &String| Path::new(given.trim_start_matches("./")).parent() == relative.parent();
    relative.to_string_lossy().ends_with(SUFFIX)
        && given_files
            .iter()
            .any(|given| given.ends_with(SUFFIX) && is_sibling(given))
}

/// Returns whether `dir` is a virtual environment or a directory of gems.
pub(super) fn is_environment(dir: &Path) -> bool {
    let has = |name| lookup::exists(dir.join(name));
    has("pyvenv.cfg") || has("conda-meta") || (has("specifications") && has("gems"))
}

fn place_directory(dir: &Path, command: &[String]) -> Placement {
    let has = |name| lookup::exists(dir.join(name));
    // Tools write caches to `node_modules`, so only its packages are linked.
    let is_node_package = dir.iter().any(|name| name == "node_modules")
        && (dir.ends_with(".pnpm") || has("package.json"));
    if is_node_package || is_environment(dir) {
        return Placement::Link;
    }

    let is_cargo_cache = has("../.fingerprint") && !dir.ends_with("examples");
    if !is_cargo_cache {
        Placement::Copy
    } else if command.iter().any(|word| word.contains("/deps/")) {
        Placement::Link
    } else {
        Placement::Omit
    }
}
