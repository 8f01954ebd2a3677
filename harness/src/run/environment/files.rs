//! Finds and hashes the files that make up a node's program.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{Read, Seek};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use results::document::{EnvironmentDocument, FileRole, ProgramFile};
use results::run_dir::{PROGRAMS_DIR, open_regular_file};
use vtime::{NODES_ROOT, World, relative_to_program};

use crate::driver::RunSpec;
use crate::prepare::{OUTPUT_DIR, compiled_sources};
use crate::program::{Program, program_argv, shebang_interpreters};
use crate::sandbox_policy::{SandboxFactory, is_installed, submission_root};

/// Maximum number of scripts in a chain of interpreters, as in the kernel.
const MAX_INTERPRETERS: usize = 5;

/// The start of an executable, which holds the sizes of its segments and the linker's build ID.
const HEADER_BYTES: u64 = 1 << 20;
/// The part of an installed file that is hashed, besides its length. A JVM opens 200 MB.
const MAX_LIBRARY_BYTES: u64 = 16 << 10;
const MAX_SOURCE_BYTES: u64 = 64 << 20;
/// Once this much has been hashed, further sources are hashed only as far as libraries.
const MAX_TOTAL_BYTES: u64 = 1 << 30;
/// The directories of a project whose files are installed or generated.
const PACKAGE_DIRS: [&str; 4] = ["site-packages", "node_modules", "__pycache__", OUTPUT_DIR];
/// The directories whose files are created by the run or by the kernel.
const GENERATED_DIRS: [&str; 3] = [NODES_ROOT, "/proc", "/sys"];
/// The size of the header of Python's bytecode.
const PYC_HEADER_BYTES: i64 = 16;
/// The length of a fingerprint, in hexadecimal digits.
const FINGERPRINT_DIGITS: usize = 12;

/// Lists and hashes the executable, its interpreters, and any arguments that name files. Build
/// output is left out, because it contains the path at which it was built.
pub(super) fn program_files(program: &Program) -> Vec<ProgramFile> {
    let mut files = Vec::new();
    if program.has_bin() {
        files.push(describe_file(FileRole::Program, &program.bin));
    }

    let mut script = program.bin.clone();
    for _ in 0..MAX_INTERPRETERS {
        let interpreters = shebang_interpreters(&script);
        for path in &interpreters {
            files.push(describe_file(FileRole::Interpreter, path));
        }
        match interpreters.last() {
            Some(last) => script.clone_from(last),
            None => break,
        }
    }

    for argument in program.all_args() {
        let path = Path::new(&argument);
        if path.is_absolute() && path.is_file() {
            files.push(describe_file(FileRole::Argument, path));
        }
    }

    files.retain(|file| !is_build_output(file.path.as_ref()));
    files
}

fn is_build_output(path: &Path) -> bool {
    has_component(path, OUTPUT_DIR)
}

fn has_component(path: &Path, name: &str) -> bool {
    path.iter().any(|component| component == name)
}

/// Returns the fingerprints of the sources that the program or the project was compiled from.
pub(super) fn compiled_files(program: &Program) -> BTreeMap<String, String> {
    let argv = program_argv(program);
    let build_root = argv
        .iter()
        .map(Path::new)
        .filter(|path| is_build_output(path))
        .find_map(submission_root);

    let mut fingerprints = BTreeMap::new();
    let mut budget = SourceBudget::default();
    if let Some(dir) = build_root {
        add_compiled_sources(&mut fingerprints, dir, &mut budget);
    }
    if let Some(dir) = &program.cluster_dir {
        add_compiled_sources(&mut fingerprints, dir, &mut budget);
    }
    fingerprints
}

/// Adds the fingerprint of each compiled source in `dir`, under its relative path.
fn add_compiled_sources(
    fingerprints: &mut BTreeMap<String, String>,
    dir: &Path,
    budget: &mut SourceBudget,
) {
    for path in compiled_sources(dir) {
        if is_build_output(&path) {
            continue;
        }

        if let Some(hash) = budget.fingerprint(&path) {
            let name = path.strip_prefix(dir).unwrap_or(&path);
            fingerprints.insert(name.display().to_string(), hash);
        }
    }
}

/// Adds the files that the programs have read, except those that the run itself has created. A file
/// in the copy of the `project` stands for its original.
pub(in crate::run) fn add_opened_files(
    document: &mut EnvironmentDocument,
    world: &World,
    spec: &RunSpec<'_>,
    project: Option<&Path>,
) {
    let cwd = Path::new(&document.directory);
    let locator = FileLocator {
        sandboxes: SandboxFactory::per_node(&spec.programs, |program| {
            SandboxFactory::new(&program.to_absolute(cwd), spec.nodes_dir)
        }),
        project_copy: Path::new(NODES_ROOT).join(PROGRAMS_DIR),
        project: project.and_then(|dir| dir.canonicalize().ok()),
        program_files: &document.program,
    };

    let mut budget = SourceBudget::default();
    for path in world.opened_files() {
        let alias = world.aliases().visible_path(path.as_os_str().as_bytes());
        let visible_path = match &alias {
            Some(bytes) => Path::new(OsStr::from_bytes(bytes)),
            None => path,
        };
        let Some(file) = locator.locate(path, visible_path) else {
            continue;
        };

        let name = file.name.display().to_string();
        let is_library =
            is_package_file(&file.name) || (visible_path == path && is_system_file(path));
        if is_library {
            if let Some(hash) = fingerprint(&file.real_path, MAX_LIBRARY_BYTES) {
                document.libraries.insert(name, hash);
            }
        } else if let Some(hash) = budget.fingerprint(&file.real_path) {
            document.sources.insert(name, hash);
        }
    }
}

/// Returns whether a file of a project was installed or generated.
fn is_package_file(name: &Path) -> bool {
    PACKAGE_DIRS.iter().any(|dir| has_component(name, dir)) || name.ends_with("pyvenv.cfg")
}

/// Returns whether a file outside the project belongs to an installed library or runtime.
fn is_system_file(path: &Path) -> bool {
    has_component(path, "lib") || is_installed(path)
}

/// A file that a program has read.
struct OpenedFile {
    /// The name under which the environment lists it.
    name: PathBuf,
    real_path: PathBuf,
}

/// Finds the files behind the paths that the programs have opened.
struct FileLocator<'a> {
    sandboxes: Vec<Arc<SandboxFactory>>,
    /// The copy of the project, as the programs see it.
    project_copy: PathBuf,
    /// The canonical path of the original project.
    project: Option<PathBuf>,
    /// The files that the environment already lists.
    program_files: &'a [ProgramFile],
}

impl FileLocator<'_> {
    /// Returns the file to record for `path`, which the programs know as `visible_path`.
    ///
    /// An attempt to open a hidden file must not reveal anything about it, so that gives `None`.
    fn locate(&self, path: &Path, visible_path: &Path) -> Option<OpenedFile> {
        if let Some(project) = &self.project
            && let Ok(name) = visible_path.strip_prefix(&self.project_copy)
        {
            let real_path = project.join(name).canonicalize().ok()?;
            if !real_path.starts_with(project) {
                return None;
            }

            let name = name.to_owned();
            return Some(OpenedFile { name, real_path });
        }

        if GENERATED_DIRS
            .iter()
            .any(|dir| visible_path.starts_with(dir))
        {
            return None;
        }
        if self.program_files.iter().any(|file| *path == *file.path) {
            return None;
        }

        let name = relative_to_program(visible_path).unwrap_or_else(|| visible_path.to_owned());
        let real_path = path.canonicalize().ok()?;
        let is_readable = self
            .sandboxes
            .iter()
            .any(|sandbox| sandbox.can_read(&real_path));
        is_readable.then_some(OpenedFile { name, real_path })
    }
}

/// Bounds the time for hashing sources. A build can create huge sparse files at no cost.
#[derive(Default)]
struct SourceBudget {
    spent_bytes: u64,
}

impl SourceBudget {
    fn fingerprint(&mut self, path: &Path) -> Option<String> {
        if self.spent_bytes >= MAX_TOTAL_BYTES {
            return fingerprint(path, MAX_LIBRARY_BYTES);
        }
        self.spent_bytes += path.metadata().ok()?.len().min(MAX_SOURCE_BYTES);
        fingerprint(path, MAX_SOURCE_BYTES)
    }
}

/// Returns a short hash of the length and the first `max_bytes` of a regular file.
fn fingerprint(path: &Path, max_bytes: u64) -> Option<String> {
    let mut file = open_regular_file(path, u64::MAX).ok()?;
    // The header of Python's bytecode has the time at which the package was installed.
    if path.extension() == Some(OsStr::new("pyc")) {
        file.seek_relative(PYC_HEADER_BYTES).ok()?;
    }

    let length = file.metadata().ok()?.len();
    let head = file.take(max_bytes.min(identifying_bytes(path)));
    let mut hasher = blake3::Hasher::new();
    hasher.update(&length.to_le_bytes());
    hasher.update_reader(head).ok()?;
    Some(hasher.finalize().to_hex()[..FINGERPRINT_DIGITS].to_owned())
}

fn describe_file(role: FileRole, path: &Path) -> ProgramFile {
    ProgramFile {
        role,
        path: path.to_string_lossy().into_owned(),
        bytes: fs::metadata(path).map_or(0, |metadata| metadata.len()),
        hash: hash_file(path, identifying_bytes(path)),
    }
}

/// Returns a hash that identifies this build of Splitbrain, or an empty string if the executable
/// cannot be read.
pub(super) fn current_exe_hash() -> String {
    match std::env::current_exe() {
        Ok(path) => hash_file(&path, HEADER_BYTES),
        Err(_) => String::new(),
    }
}

/// Returns how much of a file must be hashed. For Splitbrain itself, which also serves as a node,
/// hashing everything would take longer than a short run.
fn identifying_bytes(path: &Path) -> u64 {
    if path.ends_with("splitbrain") {
        HEADER_BYTES
    } else {
        u64::MAX
    }
}

/// Returns the hash of a file's first `max_bytes` as `blake3:<hex>`, or an empty string if the file
/// cannot be read.
fn hash_file(path: &Path, max_bytes: u64) -> String {
    if !path.is_file() {
        // Reading a FIFO or a device might never finish.
        return String::new();
    }

    let Ok(file) = File::open(path) else {
        return String::new();
    };

    match blake3::Hasher::new().update_reader(file.take(max_bytes)) {
        Ok(hasher) => format!("blake3:{}", hasher.finalize().to_hex()),
        Err(_) => String::new(),
    }
}
