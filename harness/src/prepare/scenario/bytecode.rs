//! Compiles the Python files of a project with a virtual environment, once for all of its runs.
//!
//! Programs cannot write bytecode, because one run would then affect the next. Installers such as
//! uv write none either, so each process would compile all of its imports.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use results::run_dir::walk_tree;
use sandbox::lookup;
use walkdir::DirEntry;

use crate::os::dir_entries;
use crate::prepare::build::{BuildCommand, Builder, CacheEntry, CommandFailure};
use crate::program::files::is_own_code;
use crate::program::fingerprint::{FileVersion, Fingerprint};
use crate::program::{Grant, Program, Settings};

/// The variable that lists the directories for the tracer's hook.
const ENV_VAR: &str = "SPLITBRAIN_BYTECODE";

const OUTPUT_DIR: &str = "__pycache__";
const CPU_LIMIT: Duration = Duration::from_secs(300);

/// The directories with the bytecode of a project.
#[derive(Default, serde::Serialize, serde::Deserialize)]
pub(super) struct Bytecode {
    dirs: Vec<PathBuf>,
}

impl Bytecode {
    /// Compiles whatever is not in the cache. The packages have an entry of their own, which an
    /// edit of the project leaves valid.
    pub(super) async fn prepare(project: &Path, settings: &Settings) -> io::Result<Self> {
        let mut bytecode = Self::default();
        let environment = dir_entries(project)
            .map(|entry| entry.path())
            .filter(|dir| lookup::is_file(dir.join("pyvenv.cfg")))
            .min();
        let Some(environment) = environment.filter(|_| !settings.trust().is_graded()) else {
            return Ok(bytecode);
        };

        let python = environment.join("bin/python");
        let packages = find_sources(&environment, |entry| entry.file_name() != OUTPUT_DIR);
        for sources in [packages, find_sources(project, is_own_code)] {
            bytecode
                .dirs
                .extend(compile(&python, project, &sources, settings).await?);
        }
        Ok(bytecode)
    }

    pub(super) fn apply_to(&self, program: &mut Program) {
        if !self.dirs.is_empty() {
            let names = Vec::from_iter(self.dirs.iter().map(|dir| dir.to_string_lossy()));
            program.env.push((ENV_VAR.to_owned(), names.join(":")));
            program
                .grants
                .extend(self.dirs.iter().cloned().map(Grant::Read));
        }
    }
}

fn find_sources(dir: &Path, is_searched: fn(&DirEntry) -> bool) -> Vec<DirEntry> {
    walk_tree(dir)
        .min_depth(1)
        .sort_by_file_name()
        .into_iter()
        .filter_entry(is_searched)
        .flatten()
        .filter(|entry| {
            entry.file_type().is_file() && entry.path().extension() == Some(OsStr::new("py"))
        })
        .collect()
}

/// Returns the directory with the bytecode of `sources`, or `None` if `python` cannot produce it.
async fn compile(
    python: &Path,
    project: &Path,
    sources: &[DirEntry],
    settings: &Settings,
) -> io::Result<Option<PathBuf>> {
    let args = ["-S", "-W", "ignore", "-c", include_str!("bytecode.py")];
    let mut program = Program::with_derived_args(python, args.map(String::from).into());
    program
        .env
        .push(("PYTHONHASHSEED".to_owned(), "0".to_owned()));
    program.grants.push(Grant::Read(project.to_owned()));

    let mut fingerprint = Fingerprint::local(settings);
    let version_of = |path: &Path| {
        path.metadata()
            .ok()
            .map(|metadata| FileVersion::new(&metadata))
    };
    fingerprint.add_value(&(&program, version_of(python)));
    for source in sources {
        fingerprint.add_value(&(source.path(), version_of(source.path())));
    }

    let entry = CacheEntry::lock(&fingerprint.finish(), settings)?;
    let dir = entry.dir.join("bytecode");
    if entry.load_or_clear::<bool>()?.is_none() {
        let paths = Vec::from_iter(
            sources
                .iter()
                .map(|source| source.path().as_os_str().as_bytes()),
        );
        fs::create_dir_all(&dir)?;
        fs::write(dir.join("sources"), paths.join(&0))?;

        let command = BuildCommand {
            settings,
            program: Program {
                dir: Some(dir.clone()),
                folder: Some(dir.clone()),
                ..program
            },
            name: "compile",
            logs_dir: &entry.dir,
            cpu_limit: CPU_LIMIT,
        };
        if let Err(error) = Builder::new(&dir, &entry.dir, true)
            .run(command, None)
            .await
        {
            return match error.failure {
                CommandFailure::Host(reason) => Err(io::Error::other(reason.to_string())),
                _ => Ok(None),
            };
        }
        entry.save(&true)?;
    }

    // The interpreter belongs to the project, so a link must not grant access to its target.
    let output = dir.join(OUTPUT_DIR);
    Ok((!lookup::is_symlink(&output)).then_some(output))
}
