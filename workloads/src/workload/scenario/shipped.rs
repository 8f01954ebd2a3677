//! The files that a scenario ships for its own processes, such as checking scripts and inputs.
//!
//! A process lists them in its `files` key, and gets a read-only copy outside the project. The
//! project may be a student's, and can then neither replace nor read them.

use std::collections::BTreeMap;
use std::path::Path;

use super::template::{Template, variable_names};
use super::{Layout, Scenario, Variables};
use crate::language::Language;
use crate::syntax::toml_file::{TableCursor, TomlFile};

/// The variable for the directory of a process's copies.
pub const FILES_VARIABLE: &str = "files";
/// The characters around a file name inside a word, such as a shell command or `--file=NAME`.
const SEPARATORS: &[char] = &[
    ' ', '\t', '\n', '=', ':', ';', '<', '>', '&', '|', '(', ')', '`', '\'', '"',
];

/// A name in a suite's command that may mean a file of the suite or one of the submission.
#[derive(Debug, thiserror::Error)]
pub enum AmbiguousFile {
    /// A test, a final task or the adapter names it.
    #[error(
        "a command names {0}, which is next to the scenario but would be taken from the \
         submission. Set `files` to the list of your own files that the process needs."
    )]
    InCommand(String),
    /// A `[[prepare]]` table names it.
    #[error(
        "[[prepare]] names {0}, which is next to the scenario but would be taken from the \
         submission. Give its absolute path, or write {{project}}/{0} for the submission's file."
    )]
    InPrepare(String),
    /// A test, a final task or the adapter compiles it with `go run`.
    #[error(
        "`go run {0}` would leave your compiled program among the submission's files. Build it \
         yourself, and give the absolute path of the result."
    )]
    InGoRun(String),
}

/// A `[[process]]` or the `[adapter]`, either of which can have `files`.
#[derive(Debug, Clone, Copy)]
pub struct FileUser<'a> {
    /// The index of the `[[process]]`, or `None` for the adapter.
    pub table: Option<usize>,
    /// The value of `files`, if the key is set.
    pub files: Option<&'a [String]>,
    command: &'a [String],
    /// Whether it decides the verdict: it is a test, a final task or the adapter.
    pub is_judge: bool,
}

impl<'a> FileUser<'a> {
    /// Returns whether `word` is one of the listed paths, or a path below one.
    #[must_use]
    pub fn lists(&self, word: &str) -> bool {
        let is_below = |name: &String| Path::new(trim(word)).starts_with(trim(name));
        self.files.unwrap_or_default().iter().any(is_below)
    }

    /// Returns whether the code of the process comes from the scenario, and not from the project.
    #[must_use]
    pub fn runs_shipped_code(&self) -> bool {
        let is_shipped = |word: &str| self.lists(word) || uses_files_variable(word);
        let script = self.script().filter(|script| !script.starts_with('/'));
        if script.is_some_and(is_shipped) {
            return true;
        }

        // A judge is protected unless it plainly starts a script of the project.
        let starts_script = self
            .command
            .iter()
            .filter(|word| !word.starts_with('-'))
            .take(2)
            .any(|word| Some(trim(word)) == script);
        let starts_project_script = starts_script && !is_shipped(&self.command[0]);
        self.is_judge && self.files.is_some() && !starts_project_script
    }

    /// Returns the word that names the program's own file, as `check.py` in `python3 check.py
    /// a.py`.
    fn script(&self) -> Option<&'a str> {
        let program = self.command.first()?.as_str();
        if program.contains('/') && !program.starts_with('/') {
            return Some(trim(program));
        }

        split_command(self.command)
            .find(|part| has_script_extension(part))
            .map(trim)
    }

    fn table_name(&self) -> String {
        match self.table {
            Some(index) => format!("process.{index}"),
            None => "adapter".to_owned(),
        }
    }

    /// Checks that `files` lists relative paths by name.
    fn validate_paths(&self, cursor: &mut TableCursor<'_, '_>) {
        for name in self.files.unwrap_or_default() {
            cursor.validate_relative_path("files", name);
            if matches!(trim(name), "" | ".") {
                cursor.error("files", "list the files and directories by name");
            }
        }
    }

    /// Returns the package or the files that the command compiles, if it is `go run`.
    fn go_sources(&self) -> impl Iterator<Item = &'a String> {
        let words = match self.command {
            [program, subcommand, words @ ..] if program == "go" && subcommand == "run" => words,
            _ => &[],
        };
        let mut operands = words.iter().filter(|word| !word.starts_with('-'));
        let package = operands.next();
        package
            .into_iter()
            .chain(operands.filter(|word| word.ends_with(".go")))
    }

    /// Checks that neither the `build` command nor `go run` compiles a listed file.
    fn validate_build(&self, cursor: &mut TableCursor<'_, '_>, build: &[String]) {
        let mut compiled = build.iter().chain(self.go_sources());
        if let Some(word) = compiled.find(|word| self.lists(word)) {
            let message = format!(
                "a build cannot use {word}: give the absolute path of a build script, or of a \
                 program that you have built"
            );
            cursor.error("files", message);
        }
    }

    /// Checks that the command names the listed files only as whole words.
    fn validate_command(&self, cursor: &mut TableCursor<'_, '_>) {
        let embedded_name = self
            .command
            .iter()
            .filter(|word| !self.lists(word))
            .flat_map(|word| word.split(SEPARATORS))
            .find(|part| self.lists(part));
        if let Some(name) = embedded_name {
            let message =
                format!("inside a longer word, write {{{FILES_VARIABLE}}}/{name} for {name}");
            cursor.error("command", message);
        }
    }
}

impl Scenario {
    /// Returns the processes, followed by the adapter if there is one.
    #[must_use]
    pub fn file_users(&self) -> Vec<FileUser<'_>> {
        let mut users = Vec::new();
        for (index, process) in self.processes.iter().enumerate() {
            users.push(FileUser {
                table: Some(index),
                files: process.files.as_deref(),
                command: &process.command,
                is_judge: process.is_judge(),
            });
        }
        if let Some(adapter) = &self.adapter {
            users.push(FileUser {
                table: None,
                files: adapter.files.as_deref(),
                command: &adapter.command,
                is_judge: true,
            });
        }
        users
    }

    /// Returns the value that `files` has in a suite if a judging `user` does not set it: its
    /// script, or nothing if it runs none. A script of the project gives `None`. `is_beside` tells
    /// whether a file is next to the scenario.
    ///
    /// # Errors
    ///
    /// Fails if the command names any other file that is next to the scenario, or compiles one
    /// that is not the submission's.
    pub fn default_files(
        &self,
        user: &FileUser<'_>,
        is_beside: impl Fn(&str) -> bool,
    ) -> Result<Option<Vec<String>>, AmbiguousFile> {
        if user.is_judge
            && let Some(path) = user.go_sources().find(|word| word.starts_with('/'))
        {
            return Err(AmbiguousFile::InGoRun(path.clone()));
        }
        if !user.is_judge || user.files.is_some() {
            return Ok(None);
        }
        let script = user.script().filter(|script| !script.starts_with('/'));
        for name in self.own_names(user.command) {
            if Some(name) != script && is_beside(name) && !self.contains_file(name) {
                return Err(AmbiguousFile::InCommand(name.to_owned()));
            }
        }

        let Some(script) = script else {
            return Ok(Some(Vec::new()));
        };
        let is_available = self.contains_file(script) || is_beside(script);
        let is_own = is_available && self.own_names(user.command).contains(&script);
        Ok(is_own.then(|| vec![script.to_owned()]))
    }

    /// Checks the `[[prepare]]` commands of a scenario in a suite.
    ///
    /// # Errors
    ///
    /// Fails if one names a file that is next to the scenario, because it would get the project's.
    pub fn validate_prepare_files(
        &self,
        is_beside: impl Fn(&str) -> bool,
    ) -> Result<(), AmbiguousFile> {
        for step in &self.prepare {
            for name in self.own_names(&step.command) {
                if is_beside(name) && !self.contains_file(name) {
                    return Err(AmbiguousFile::InPrepare(name.to_owned()));
                }
            }
        }
        Ok(())
    }

    /// Returns the parts of `command` that may be relative paths, except the scripts under test.
    /// A teacher may keep a solution next to the scenario.
    fn own_names<'a>(&self, command: &'a [String]) -> Vec<&'a str> {
        let users = self.file_users();
        let is_under_test = |name: &str| {
            users
                .iter()
                .any(|user| !user.is_judge && user.script() == Some(name))
        };
        split_command(command)
            .map(trim)
            .filter(|name| !name.starts_with('/') && !is_under_test(name))
            .collect()
    }

    /// Returns whether the text of the scenario has a file at or below `name`.
    #[must_use]
    pub fn contains_file(&self, name: &str) -> bool {
        self.files
            .iter()
            .map(|file| &file.path)
            .chain(self.shipped_files.keys())
            .any(|path| Path::new(trim(path)).starts_with(trim(name)))
    }

    /// Returns whether a process lists `path`. Such a `[[file]]` is not written anywhere else.
    pub(super) fn is_shipped(&self, path: &str) -> bool {
        self.file_users().iter().any(|user| user.lists(path))
    }

    /// Returns the contents of the files that `user` gets on `host`, by relative path.
    #[must_use]
    pub fn files_of(
        &self,
        user: &FileUser<'_>,
        layout: &Layout,
        host: usize,
        project: &str,
    ) -> BTreeMap<String, String> {
        let mut files = self.shipped_files.clone();
        files.retain(|path, _| user.lists(path));

        let variables = Variables::new(self, layout, host, project);
        for file in &self.files {
            if user.lists(&file.path) && file.on.contains(&layout.ids[host]) {
                files.insert(
                    variables.expand(&file.path),
                    variables.expand(&file.text).repeat(file.times),
                );
            }
        }
        files
    }

    /// Reports the uses of `files` in which a file of the project would take the place of the
    /// scenario's.
    pub(super) fn validate_shipped_files(&self, file: &mut TomlFile<'_>) {
        let users = self.file_users();
        for user in &users {
            let cursor = &mut file.cursor(&user.table_name());
            let build: &[String] = match user.table {
                Some(index) => &self.processes[index].build,
                None => &[],
            };
            user.validate_paths(cursor);
            user.validate_build(cursor, build);
            user.validate_command(cursor);
        }

        for Template { table, key, text } in self.templates() {
            if !uses_files_variable(text) {
                continue;
            }

            let has_files = users
                .iter()
                .any(|user| user.files.is_some() && user.table_name() == table);
            if key == "build" || !has_files {
                let message =
                    "{files} is available only in the `command` and `env` next to a `files` key";
                file.cursor(&table).error(key, message);
            }
        }
    }
}

/// Splits the words of a command into the parts that may be file names.
fn split_command(command: &[String]) -> impl Iterator<Item = &str> {
    command.iter().flat_map(|word| word.split(SEPARATORS))
}

pub(super) fn has_script_extension(name: &str) -> bool {
    Language::from_extension(name.as_ref())
        .is_some_and(|language| !language.facts().interpreters.is_empty())
}

fn uses_files_variable(text: &str) -> bool {
    variable_names(text).any(|name| name == FILES_VARIABLE)
}

fn trim(path: &str) -> &str {
    path.trim_start_matches("./")
}
