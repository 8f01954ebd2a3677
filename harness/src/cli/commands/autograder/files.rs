//! Finds the files that a suite needs on another machine.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use results::Exit;
use results::run_dir::walk_tree;
use toml::Value;
use workloads::loader::{find_programs, is_toml_name};
use workloads::suite::ItemKind;

use crate::cli::{FatalError, suite};
use crate::os::normalize_path;
use crate::program::Settings;
use crate::program::files::{FileClass, classify_walked};
use crate::program::sandbox_policy::is_system_path;

/// The limit on the files next to the teacher's programs.
const MAX_BYTES: u64 = 64 << 20;

/// The files of a suite.
pub(super) struct SuiteFiles {
    /// The nearest directory that contains all files.
    pub(super) root: PathBuf,
    /// The files, relative to `root`.
    pub(super) paths: Vec<PathBuf>,
    /// The file of the suite, relative to `root`. A built-in suite has none.
    pub(super) suite: Option<PathBuf>,
    /// The absolute paths of the scripts, the custom models and the peers of transcripts.
    pub(super) programs: BTreeSet<PathBuf>,
}

impl SuiteFiles {
    /// Loads the suite `name`, and lists its files. They never include the file `output`.
    pub(super) fn collect(
        name: &str,
        output: &Path,
        settings: &Settings,
    ) -> Result<Self, FatalError> {
        let absolute = |path: &Path| std::path::absolute(path).map(|path| normalize_path(&path));
        let mut programs = load_with_nested(name, settings)?;
        let read_files = settings.sources.read_files();

        let mut files = BTreeSet::new();
        for file in &read_files {
            files.insert(absolute(file)?);
            if is_toml_name(&file.to_string_lossy()) {
                let text = settings.sources.read_text(file)?;
                refuse_absolute_paths(&text, file)?;
                for program in find_programs(&text) {
                    programs.insert(absolute(&file.with_file_name(program.path))?);
                }
            }
        }

        let output = absolute(output)?;
        for program in &programs {
            files.extend(neighbors(program, &output)?);
        }

        let mut root = files
            .first()
            .map(|file| file.with_file_name(""))
            .unwrap_or_default();
        while !files.iter().all(|file| file.starts_with(&root)) {
            root.pop();
        }
        let relative = |file: &Path| file.strip_prefix(&root).unwrap_or(file).to_owned();
        let is_file = read_files.iter().any(|file| file == Path::new(name));
        let suite_file = absolute(name.as_ref())?;
        Ok(Self {
            paths: files.iter().map(|file| relative(file)).collect(),
            suite: is_file.then(|| relative(&suite_file)),
            programs,
            root,
        })
    }
}

/// Loads a suite and the suites in it. Returns the peers of their transcripts.
fn load_with_nested(name: &str, settings: &Settings) -> Result<BTreeSet<PathBuf>, FatalError> {
    let mut peers = BTreeSet::new();
    let mut loaded = BTreeSet::new();
    let mut pending = vec![name.to_owned()];
    while let Some(name) = pending.pop() {
        if !loaded.insert(normalize_path(name.as_ref())) {
            continue;
        }
        for item in suite::load(&name, settings)?.items {
            match item.kind {
                ItemKind::Suite(nested) => pending.push(nested),
                ItemKind::Transcript(case) => peers.extend(case.peers.into_values()),
                ItemKind::Run(_) => {}
            }
        }
    }
    Ok(peers)
}

/// Returns the files in and below the directory of `program`, any of which it may read.
fn neighbors(program: &Path, output: &Path) -> Result<Vec<PathBuf>, FatalError> {
    let dir = match program.parent() {
        Some(parent) if !program.is_dir() => parent,
        _ => program,
    };
    let entries = walk_tree(dir).follow_links(true).into_iter();
    let entries = entries
        .filter_entry(|entry| entry.depth() == 0 || classify_walked(entry) == FileClass::Input);

    let mut files = Vec::new();
    let mut total_bytes = 0;
    for entry in entries {
        let entry = entry.map_err(std::io::Error::from)?;
        if !entry.file_type().is_file() || entry.path() == output {
            continue;
        }
        total_bytes += entry.metadata().map_err(std::io::Error::from)?.len();
        if total_bytes > MAX_BYTES {
            let message = format!(
                "{} may need any file in its directory, which holds more than {} MiB. Move it to \
                 a directory of its own.",
                program.display(),
                MAX_BYTES >> 20
            );
            return Err(FatalError::new(Exit::Config, message));
        }
        files.push(entry.into_path());
    }
    Ok(files)
}

/// Fails if `text`, which is that of `file`, names one of the user's files by an absolute path.
fn refuse_absolute_paths(text: &str, file: &Path) -> Result<(), FatalError> {
    let mut pending = Vec::from_iter(text.parse().map(Value::Table));
    while let Some(value) = pending.pop() {
        match value {
            Value::Table(table) => pending.extend(table.into_iter().map(|(_, field)| field)),
            Value::Array(elements) => pending.extend(elements),
            Value::String(word) if is_local_file(word.as_ref()) => {
                let message = format!(
                    "{} names {word}, which Gradescope's machines do not have. Use a relative \
                     path, and list the files of a command in `files`.",
                    file.display()
                );
                return Err(FatalError::new(Exit::Config, message));
            }
            _ => {}
        }
    }
    Ok(())
}

fn is_local_file(path: &Path) -> bool {
    path.is_absolute() && path.is_file() && !is_system_path(path)
}
