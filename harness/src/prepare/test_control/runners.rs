//! Finds the programs that a test command starts, directly or through the teacher's scripts.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use workloads::language::Language;

use super::imports::Loader;
use crate::prepare::project::static_regex;
use crate::program::{Settings, find_in_path, shebang_interpreters};

/// The runners that answer `--version`. Of any other program, only the existence can be checked.
const KNOWN_RUNNERS: [&str; 13] = [
    "ava", "bats", "bundle", "jest", "make", "mocha", "npm", "pytest", "pytest-3", "rake", "rspec",
    "tox", "vitest",
];

/// The programs that take their commands from a file, with the names of that file.
const WRAPPERS: [(&str, &[&str]); 2] = [
    ("make", &["GNUmakefile", "Makefile", "makefile"]),
    ("npm", &["package.json"]),
];

/// A program that the tests need.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Runner {
    /// The words that start it, such as `mocha` or `python3 -m pytest`.
    pub(super) words: Vec<String>,
}

impl Runner {
    fn name(&self) -> &str {
        let last_word = self.words.last().expect("a runner has a word");
        last_word.rsplit('/').next().unwrap_or(last_word)
    }

    /// Returns whether a relative path names it, which leads into the submission.
    fn is_in_project(&self) -> bool {
        self.words[0].contains('/') && !self.words[0].starts_with('/')
    }

    pub(super) fn has_version_flag(&self) -> bool {
        KNOWN_RUNNERS.contains(&self.name())
    }

    /// Returns whether the submission, which has these `entries`, or its build may provide it.
    pub(super) fn is_among(&self, entries: &[PathBuf]) -> bool {
        let is_python_module = self.words.len() > 1;
        let packages_dir = if is_python_module { "" } else { "node_modules" };
        let package = Path::new(packages_dir).join(self.name());
        self.is_in_project() || entries.iter().any(|entry| entry.ends_with(&package))
    }

    /// Returns whether `module` is a part of the runner, such as `@jest/globals`.
    pub(super) fn provides(&self, module: &str) -> bool {
        let package = module.trim_start_matches('@').split('/').next();
        self.has_version_flag() && package == Some(self.name())
    }
}

/// Returns the number of words with which `command` sets variables for its actual program.
pub(super) fn env_prefix_length(command: &[String]) -> usize {
    let is_assignment = |word: &&String| word.contains('=') && !word.starts_with('-');
    let length = 1 + command[1..].iter().take_while(is_assignment).count();
    let has_program = command
        .get(length)
        .is_some_and(|word| !word.starts_with('-'));
    if command[0] == "env" && has_program {
        length
    } else {
        0
    }
}

/// Returns the program of `command`, and the known runners that it starts.
pub(super) fn find(command: &[String], files: &BTreeMap<PathBuf, String>) -> Vec<Runner> {
    let mut scripts = vec![command.join(" ")];
    if let [_, flag, script, ..] = command
        && flag == "-c"
    {
        scripts.push(script.clone());
    }
    for (path, text) in files {
        if is_started_script(path, command) {
            scripts.push(text.clone());
        }
    }

    let words = vec![command[0].clone()];
    let mut runners = vec![Runner { words }];
    runners.extend(scripts.iter().flat_map(|script| find_in_script(script)));
    runners.dedup();
    runners
}

/// Returns whether `command` runs the shell commands in the file at `path`.
fn is_started_script(path: &Path, command: &[String]) -> bool {
    let is_named = |word: &String| Path::new(word).file_name() == path.file_name();
    let is_shell_script = Language::of_source(path) == Some(Language::Shell);
    let is_read_by_wrapper = WRAPPERS.iter().any(|(wrapper, names)| {
        command[0] == *wrapper && names.iter().any(|name| path.ends_with(name))
    });
    is_read_by_wrapper || (is_shell_script && command.iter().any(is_named))
}

/// Returns the known runners at the start of a command. After another program, such as `uv run` or
/// `pip install`, or after `||`, the same word need not be installed.
fn find_in_script(script: &str) -> Vec<Runner> {
    let command_start = static_regex!(
        r#"(?mx-u) (?: ^ | ; | && | ":\ *" ) [\ \t]* @? (?: exec\  | npx\  | \w+=[\w.][!-~]*\  )*
           (?<runner> (?: [\w./-]*python[\d.]*\ -m\  )? [\w-]+ ) (?: [\s";] | $ )"#
    );

    let mut runners = Vec::new();
    for line in script.lines() {
        if line.trim_start().starts_with('#') {
            continue;
        }
        for captures in command_start.captures_iter(line) {
            let words = captures["runner"].split(' ').map(String::from).collect();
            runners.push(Runner { words });
        }
    }
    runners.retain(Runner::has_version_flag);
    runners
}

/// Returns the interpreter that runs the files of `loader`, unless it is the submission's own or
/// is not installed.
pub(super) fn find_interpreter(
    loader: &Loader,
    runners: &[Runner],
    settings: &Settings,
) -> Option<String> {
    let locate = |name: &str| find_in_path(name.as_ref(), "/".as_ref(), settings);
    let is_interpreter = |file: &Path| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        Language::from_interpreter(&name) == Some(loader.language)
    };

    for runner in runners {
        let program = &runner.words[0];
        if is_interpreter(program.as_ref()) {
            return (!runner.is_in_project()).then(|| program.clone());
        }
        // A runner from pipx has an interpreter of its own.
        if runner.has_version_flag()
            && let Some(file) = locate(program)
            && let Some(interpreter) = shebang_interpreters(&file, settings).pop()
            && is_interpreter(&interpreter)
        {
            return Some(interpreter.display().to_string());
        }
    }
    let usual = loader.language.facts().interpreters[0];
    locate(usual).map(|_| usual.to_owned())
}
