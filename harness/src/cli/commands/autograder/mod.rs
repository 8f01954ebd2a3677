//! `splitbrain generate gradescope`: writes the zip file of an autograder.
//!
//! - `files`: finds the files that a suite needs.
//! - `binary`: checks that Splitbrain runs on Gradescope's machines.

mod binary;
mod files;

use std::fs::{self, File};
use std::io::{self, Cursor, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use clap::Args;
use results::Exit;
use results::quote::shell_quote;
use results::writing::Export;
use workloads::language::Language;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use crate::cli::FatalError;
use crate::cli::output::{Output, cannot_create};
use crate::program::Settings;
use files::SuiteFiles;

const SETUP: &str = include_str!("../../../../../integrations/gradescope/setup.sh");
const RUN: &str = include_str!("../../../../../integrations/gradescope/run_autograder");
/// The suite that `RUN` names.
const DEFAULT_SUITE: &str = "source/suite.toml";
/// The directory of the suite's files in the archive.
const FILES_DIR: &str = "exercise";

/// The arguments of `splitbrain generate gradescope`.
#[derive(Debug, Args)]
pub(crate) struct AutograderArgs {
    /// A suite or a workload, by its name or its file.
    suite: String,

    /// The zip file to write.
    zip: PathBuf,

    /// A shell script that installs what your class needs besides Python.
    #[arg(long, value_name = "FILE")]
    setup: Option<PathBuf>,

    /// The Splitbrain binary to include, for Linux on x86-64 [default: this one]
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
}

/// Runs `splitbrain generate gradescope`.
pub(super) fn run(
    args: &AutograderArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    Export::Autograder.check(&args.zip)?;
    let files = SuiteFiles::collect(&args.suite, &args.zip, settings)?;
    if args.setup.is_none() {
        require_only_python(&files)?;
    }

    let binary_path = match &args.binary {
        Some(path) => path.clone(),
        None => std::env::current_exe()?,
    };
    let binary = read(&binary_path)?;
    binary::validate(&binary, &binary_path)?;

    let suite = match &files.suite {
        Some(file) => format!("source/{FILES_DIR}/{}", file.display()),
        None => args.suite.clone(),
    };
    let script = RUN.replace(DEFAULT_SUITE, &shell_quote(&suite));
    let mut programs = vec![
        ("setup.sh", SETUP.into()),
        ("run_autograder", script.into_bytes()),
        ("bin/splitbrain", binary),
    ];
    if let Some(path) = &args.setup {
        programs.push(("install.sh", read(path)?));
    }

    let archive = pack(&programs, &files).map_err(|error| cannot_create(&args.zip, &error))?;
    Export::Autograder.write(&args.zip, &archive)?;

    output.print(&format!("{}\n", args.zip.display()))?;
    let count = pluralize(files.paths.len(), "file");
    output.info(&format!("It has Splitbrain, and {count} for the suite."));
    if args.setup.is_none() {
        output.info("It installs only Python. For other languages, pass --setup FILE.");
    }
    Ok(Exit::Valid)
}

fn read(path: &Path) -> Result<Vec<u8>, FatalError> {
    fs::read(path).map_err(|error| FatalError::unreadable(path.display(), &error))
}

/// Fails if one of the teacher's programs needs a runtime that the autograder does not install.
fn require_only_python(files: &SuiteFiles) -> Result<(), FatalError> {
    let is_installed = |path: &&PathBuf| {
        matches!(
            Language::from_extension(path),
            Some(Language::Python | Language::Shell)
        )
    };
    match files.programs.iter().find(|path| !is_installed(path)) {
        None => Ok(()),
        Some(path) => Err(FatalError::usage(format!(
            "the suite runs {}, but the autograder installs only Python. Pass --setup FILE with a \
             shell script that installs what that program needs.",
            path.display()
        ))),
    }
}

fn pack(programs: &[(&str, Vec<u8>)], files: &SuiteFiles) -> io::Result<Vec<u8>> {
    // A pipe cannot seek, as the writer must.
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    let options = SimpleFileOptions::default().compression_level(Some(1));
    for (name, bytes) in programs {
        archive.start_file(name, options.unix_permissions(0o755))?;
        archive.write_all(bytes)?;
    }

    for path in &files.paths {
        let mut file = File::open(files.root.join(path))?;
        let mode = file.metadata()?.permissions().mode();
        let name = format!("{FILES_DIR}/{}", path.display());
        archive.start_file(name, options.unix_permissions(mode))?;
        io::copy(&mut file, &mut archive)?;
    }
    Ok(archive.finish()?.into_inner())
}
