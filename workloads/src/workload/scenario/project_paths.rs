//! The paths that a scenario expects in the project, and those that it replaces.

use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};

use super::shipped::has_script_extension;
use super::{Layout, Process, Scenario, Variables};

impl Scenario {
    /// Returns the scripts and the directories, which end with a slash, without which a run cannot
    /// start. With `has_bin`, the background processes are left out, because `--bin` replaces them.
    #[must_use]
    pub fn required_paths(&self, layout: &Layout, has_bin: bool) -> BTreeSet<String> {
        let mut paths = BTreeSet::new();
        // Such a command may create anything.
        if !self.prepare.is_empty() {
            return paths;
        }

        for spec in &layout.processes {
            let Some((table, _)) = spec.table else {
                continue;
            };
            let process = &self.processes[table];
            if has_bin && process.is_background {
                continue;
            }

            let variables = Variables::of_host(&layout.ids[spec.host], spec.host);
            let dir = variables.expand(process.dir.as_deref().unwrap_or_default());
            let mut dirs = Path::new(&dir).ancestors();
            if let Some(script) = self.required_script(process) {
                paths.insert(normalize(&Path::new(&dir).join(script)));
            } else if let Some(own_dir) = dirs.find(|dir| !self.replaces(dir, true)) {
                paths.insert(normalize(own_dir) + "/");
            }
        }
        paths.remove("/");
        paths
    }

    /// Returns whether the `files` of an item take the place of the project's entry at `path`.
    ///
    /// That includes a file or a link where they need a directory. A link would lead them to
    /// another directory, whose contents are not replaced.
    #[must_use]
    pub fn replaces(&self, path: &Path, is_dir: bool) -> bool {
        let path = PathBuf::from(normalize(path));
        self.replaced_paths.iter().any(|replaced| {
            let replaced = PathBuf::from(normalize(replaced.as_ref()));
            path.starts_with(&replaced) || (!is_dir && replaced.starts_with(&path))
        })
    }

    /// Returns the script that builds or starts a process, unless the scenario may provide it.
    fn required_script<'a>(&self, process: &'a Process) -> Option<&'a str> {
        let first_build = self.processes.iter().find(|other| !other.build.is_empty());
        let command = match first_build {
            Some(builder) if builder.name == process.name => &process.build,
            Some(_) => return None,
            None => &process.command,
        };
        let script = match &command[..] {
            [program, ..] if program.contains('/') && !program.starts_with('/') => program,
            [_, argument, ..] if has_script_extension(argument) => argument,
            _ => return None,
        };

        let is_plain = !script.starts_with(['/', '-']) && !script.contains(['{', ' ']);
        let name = Path::new(script).file_name()?;
        let is_provided = self.is_shipped(script)
            || self
                .files
                .iter()
                .any(|file| Path::new(&file.path).ends_with(name));
        (is_plain && !is_provided).then_some(script)
    }
}

/// Removes the `.` components of a path.
fn normalize(path: &Path) -> String {
    let path: PathBuf = path
        .components()
        .filter(|part| *part != Component::CurDir)
        .collect();
    path.to_string_lossy().into_owned()
}
