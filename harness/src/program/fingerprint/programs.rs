//! Finds the files and variables that a program depends on.
//!
//! Any file that the sandbox lets a program read in its own directories counts. Of the installed
//! software, only the executables are known in advance. See `installed` for the rest.

use std::io;
use std::path::Path;

use sandbox::lookup;
use workloads::language::Language;

use super::contents::is_own_binary;
use super::outputs::{FileId, recorded_outputs};
use super::{Fingerprint, Selection};
use crate::program::sandbox_policy::{
    extra_input_paths, input_variables, is_in_search_path, is_shared, is_system_path,
};
use crate::program::{Grant, Program, Settings, find_in_path, read_head, shebang_interpreters};

/// Splits an argument, which may be a shell script or a list, into the words that could name
/// inputs.
pub(crate) fn shell_words(text: &str) -> Vec<&str> {
    let is_separator =
        |character: char| character.is_whitespace() || "\"'`;&|()<=:,*".contains(character);

    let mut words = vec![text];
    for (index, part) in text.split('>').enumerate() {
        // The word after `>` names an output.
        let outputs = usize::from(index > 0);
        words.extend(
            part.split(is_separator)
                .filter(|word| !word.is_empty())
                .skip(outputs),
        );
    }
    words.dedup();
    words
}

impl Fingerprint {
    /// Adds the variables that all programs inherit, and the further paths that they may read.
    pub(crate) fn add_environment(&mut self) {
        self.add_value(&input_variables(&self.settings));
        for path in extra_input_paths(&self.settings) {
            self.add_path(&path);
        }
    }

    /// Adds the files that a program with absolute paths names, and the files next to them.
    pub(crate) fn add_program(&mut self, program: &Program) {
        if let Some(project) = &program.cluster_dir {
            self.add_project(project);
        }
        for grant in program.all_grants() {
            if let Grant::Named(path) | Grant::Code(path) = grant {
                self.add_with_folder(&path);
            }
        }
        for arg in &program.args {
            let may_be_script = arg.contains(char::is_whitespace);
            if may_be_script {
                self.add_command_text(arg);
            }
        }
    }

    /// Adds the directory of a scenario's programs, which they read in place.
    pub(crate) fn add_project(&mut self, dir: &Path) {
        if is_shared(dir) {
            let reason = "it holds more than the project. Give the project its own directory";
            self.add_unreadable(dir, io::Error::new(io::ErrorKind::FileTooLarge, reason));
        } else {
            self.add_tree(dir, Selection::Readable);
        }
    }

    /// Adds the installed programs and the absolute paths that a part of a command mentions.
    pub(crate) fn add_command_text(&mut self, text: &str) {
        for word in shell_words(text) {
            if word.starts_with('/') {
                self.add_path(word.as_ref());
            } else if !word.contains('/') {
                self.add_tool(word);
            }
        }
    }

    /// Adds the toolchains of all languages, for sources that cannot be listed.
    pub(crate) fn add_all_toolchains(&mut self) {
        for tool in Language::all().flat_map(|language| language.facts().tools) {
            self.add_tool(tool);
        }
    }

    /// Adds the programs that may build or run `file`.
    pub(super) fn add_toolchain(&mut self, file: &Path) {
        if let Some(language) = Language::from_extension(file) {
            for tool in language.facts().tools {
                self.add_tool(tool);
            }
        }
    }

    /// Adds the program `name`, if it is in `PATH`.
    pub(crate) fn add_tool(&mut self, name: &str) {
        if self.tools.contains(name) {
            return;
        }
        self.tools.insert(name.to_owned());

        if let Some(file) = find_in_path(name.as_ref(), "/".as_ref(), &self.settings) {
            self.add_value(&name);
            self.add_executable(&file);
        }
    }

    /// Adds a file with its interpreters, and with the packages of their virtual environments.
    fn add_executable(&mut self, file: &Path) {
        let mut executables = shebang_interpreters(file, &self.settings);
        executables.push(file.to_owned());

        for executable in executables {
            self.add_file(&executable);
            // The programs of a virtual environment are in `DIR/bin`.
            if let Some(dir) = executable.ancestors().nth(2)
                && self.find(&dir.join("pyvenv.cfg")).is_some()
            {
                self.add_path(&dir.join("lib"));
            }
        }
    }

    /// Adds a file or a directory, unless it belongs to the kernel or is as broad as `/usr/lib`.
    pub(super) fn add_path(&mut self, path: &Path) {
        if is_kernel_path(path) {
            return;
        }
        let Some(metadata) = self.find(path) else {
            return;
        };

        let is_system_root = is_system_path(path) && path.components().count() <= 3;
        if metadata.is_file() {
            self.add_file(path);
        } else if metadata.is_dir() && !is_system_root && !is_shared(path) {
            self.add_tree(path, Selection::Readable);
        }
    }

    /// Adds a path that the user named. A file may import those next to it.
    fn add_with_folder(&mut self, path: &Path) {
        if is_kernel_path(path) {
            return;
        }
        let Some(metadata) = self.find(path) else {
            return;
        };
        if !metadata.is_file() {
            self.add_path(path);
            self.add_node_packages(path);
            return;
        }

        self.add_executable(path);
        self.add_toolchain(path);
        if let Err(error) = self.add_folders(path) {
            self.add_unreadable(path, error);
        }
    }

    /// Adds the directory of `file`, and that of its target if it is a symbolic link.
    fn add_folders(&mut self, file: &Path) -> io::Result<()> {
        for file in [file, &file.canonicalize()?] {
            let folder = file.parent().unwrap_or(file);
            if is_standalone(file, folder, &self.settings) {
                continue;
            }

            if is_shared(folder) {
                self.add_modules(file, folder)?;
            } else {
                self.add_tree(folder, Selection::Readable);
            }
            self.add_node_packages(folder);
        }
        Ok(())
    }

    /// Adds the files with the extension of `file`. The sandbox hides the rest of a shared
    /// `folder`.
    fn add_modules(&mut self, file: &Path, folder: &Path) -> io::Result<()> {
        let outputs = recorded_outputs(&self.settings);
        let mut modules = Vec::new();
        for entry in folder.read_dir()? {
            let path = entry?.path();
            let is_module = path.extension().is_some() && path.extension() == file.extension();
            if is_module && !outputs.contains(&FileId::new(&path.symlink_metadata()?)) {
                modules.push(path);
            }
        }

        modules.sort();
        for module in modules {
            self.add_value(&module.file_name());
            self.add_file(&module);
        }
        Ok(())
    }

    /// Adds the packages that Node.js finds above `folder`, if it is among the tools.
    fn add_node_packages(&mut self, folder: &Path) {
        if self.tools.contains("node") {
            for dir in folder.ancestors().skip(1) {
                self.add_path(&dir.join("node_modules"));
                self.add_path(&dir.join("package.json"));
            }
        }
    }
}

fn is_kernel_path(path: &Path) -> bool {
    ["/dev", "/proc", "/sys"]
        .iter()
        .any(|dir| path.starts_with(dir))
        && !path.starts_with("/dev/shm")
}

/// Returns whether `folder` holds unrelated programs or Cargo's intermediate files besides `file`.
fn is_standalone(file: &Path, folder: &Path, settings: &Settings) -> bool {
    let is_native = || read_head(file, 4).is_some_and(|head| head == b"\x7fELF");
    let is_bin_dir = folder.ends_with("bin") || folder.ends_with("shims");
    (is_system_path(file) && !file.starts_with("/dev/shm"))
        || is_own_binary(file)
        || (is_bin_dir && (is_in_search_path(file, settings) || is_native()))
        || lookup::exists(folder.join(".cargo-lock"))
}
