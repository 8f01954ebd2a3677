//! Gives the user's own test command a private, writable view of its project and its packages, each
//! at its own path. Wrappers such as uv, tox and Poetry then find all that they left in the shell,
//! and can change it. The tracer copies a file only when the command needs that.

use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::{fs, io};

use results::run_dir::retain_files;
use sandbox::lookup;
use vtime::{CopyOn, HIDDEN_PREFIX, Layer};

use super::checkout::{Checkout, is_environment, place_build_output};
use super::downloads::PackageManager;
use super::git_config;
use super::staged::StagedFiles;
use super::test_build::TESTS_DIR;
use crate::prepare::copy::copy_with_times;
use crate::program::files::{FileClass, classify};
use crate::program::sandbox_policy::{cache_dir, command_dir};
use crate::program::{Program, Settings};

impl Checkout {
    /// Prepares the directory of a run, given the one in which its tests were `built`. Returns the
    /// view of the project, followed by those of the packages outside it.
    pub(super) fn stage_layers(
        &self,
        built: Option<&Path>,
        to: &Path,
        settings: &Settings,
    ) -> io::Result<Vec<Layer>> {
        if let Some(dir) = built {
            copy_with_times(dir, to, &|path, _| place_build_output(path))?;
        }
        self.create_command_dirs(to)?;
        git_config::copy_public_part(&self.top, to)?;

        let granted_paths = self.granted_paths.clone();
        let mut layers = vec![Layer {
            path: settings.project_path.as_ref().unwrap_or(&self.top).clone(),
            lower: self.top.clone(),
            upper: to.to_owned(),
            copy_on: CopyOn::Open,
            rule: Rc::new(move |path, is_dir, parent| {
                copy_rule(path, is_dir, parent, &granted_paths)
            }),
        }];

        for (index, (manager, dir)) in self.package_dirs().into_iter().enumerate() {
            let upper = match dir.strip_prefix(&self.top) {
                Ok(relative) => to.join(relative),
                Err(_) => command_dir(to, &format!("packages-{index}")),
            };
            fs::create_dir_all(&upper)?;
            for (name, text) in manager.replaced_files() {
                fs::write(upper.join(name), text)?;
            }
            if layers.iter().any(|layer| is_nested(&dir, &layer.lower)) {
                continue;
            }
            layers.push(Layer {
                path: dir.clone(),
                lower: dir,
                upper,
                copy_on: CopyOn::Change,
                rule: Rc::new(|_, _, _| Some(CopyOn::Change)),
            });
        }
        Ok(layers)
    }

    /// Returns the canonical directories in which the project's tools keep its packages.
    fn package_dirs(&self) -> Vec<(PackageManager, PathBuf)> {
        let mut dirs = Vec::new();
        for (manager, top) in &self.downloads {
            for dir in manager.download_dirs(top) {
                dirs.extend(lookup::canonicalize(&dir).map(|dir| (*manager, dir)));
            }
        }
        dirs
    }

    /// Deletes the files of `built`, a copy of the project, that its build has not changed.
    pub(super) fn keep_build_output(&self, built: &Path) -> io::Result<()> {
        let mut staged = StagedFiles::default();
        staged.add_copy(built, &self.top)?;

        // The tests keep their links and their empty directories.
        let tests = built.join(TESTS_DIR);
        let parked = built.with_file_name(TESTS_DIR);
        fs::create_dir_all(&tests)?;
        fs::rename(&tests, &parked)?;
        retain_files(built, &|path| !staged.is_unchanged(path))?;
        fs::rename(&parked, &tests)
    }

    /// Lets the wrappers of a command in `dir`, below the top, work without a network.
    pub(super) fn configure_wrappers(&self, program: &mut Program, dir: &Path) {
        let mut variables = vec![("UV_OFFLINE", "1")];
        // pip downloads the build system for each source distribution, even with a full cache.
        let dir = self.top.join(dir);
        if has_source_distribution(&dir.join(".tox/.pkg/dist")) {
            variables.push((
                "TOX_OVERRIDE",
                "testenv.package=wheel;env_run_base.package=wheel",
            ));
        }

        // Later entries take precedence.
        for (name, value) in variables {
            program.env.insert(0, (name.to_owned(), value.to_owned()));
        }
    }
}

fn is_nested(first: &Path, second: &Path) -> bool {
    first.starts_with(second) || second.starts_with(first)
}

fn has_source_distribution(dir: &Path) -> bool {
    lookup::dir_entries(dir).any(|entry| entry.path().extension() == Some("gz".as_ref()))
}

/// Implements [`vtime::CopyRule`] for a project.
fn copy_rule(path: &Path, is_dir: bool, parent: CopyOn, granted: &[PathBuf]) -> Option<CopyOn> {
    let name = path.file_name()?.to_string_lossy();
    match parent {
        CopyOn::Change => return Some(parent),
        // Builds ask Git for their version. Its configuration may hold credentials.
        CopyOn::Lookup => {
            let is_config = !is_dir && (name == "config" || name == "config.worktree");
            return (!is_config).then_some(parent);
        }
        CopyOn::Open => {}
    }

    if granted.iter().any(|granted| granted == path) {
        return Some(CopyOn::Open);
    }
    match classify(path, is_dir) {
        _ if name.starts_with(HIDDEN_PREFIX) => None,
        FileClass::Repository => is_dir.then_some(CopyOn::Lookup),
        FileClass::Secret | FileClass::Result | FileClass::Cache => None,
        FileClass::Input | FileClass::Clutter if is_dir && is_generated(path) => {
            Some(CopyOn::Change)
        }
        FileClass::Input | FileClass::Clutter => Some(CopyOn::Open),
    }
}

/// Returns whether a tool has filled `dir` with packages or the output of a compiler.
fn is_generated(dir: &Path) -> bool {
    dir.ends_with("node_modules")
        || is_environment(dir)
        // See https://bford.info/cachedir.
        || lookup::exists(dir.join("CACHEDIR.TAG"))
        || cache_dir().is_some_and(|cache| cache == dir)
}
