//! Finds and hashes the files that make up a node's program.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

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

/// Lists and hashes the executable, its interpreters, and any arguments that name files. Build
/// output is left out, because it contains the path at which it was built.
pub(super) fn program_files(program: &Program) -> Vec<ProgramFile> {
    let mut files = Vec::from_iter(
        program
            .has_bin()
            .then(|| describe_file(FileRole::Program, &program.bin)),
    );
    let mut script = program.bin.clone();
    for _ in 0..MAX_INTERPRETERS {
        let found = shebang_interpreters(&script);
        files.extend(
            found
                .iter()
                .map(|path| describe_file(FileRole::Interpreter, path)),
        );
        match found.last() {
            Some(last) => script.clone_from(last),
            None => break,
        }
    }
    let arguments = program.all_args();
    let arguments = arguments.iter().map(Path::new);
    let is_file = |path: &&Path| path.is_absolute() && path.is_file();
    files.extend(
        arguments
            .filter(is_file)
            .map(|path| describe_file(FileRole::Argument, path)),
    );
    files.retain(|it| !is_build_output(it.path.as_ref()));
    files
}

fn is_build_output(path: &Path) -> bool {
    path.iter().any(|it| it == OUTPUT_DIR)
}

/// Returns the fingerprints of the sources that the program or the project was compiled from.
pub(super) fn compiled_files(program: &Program) -> BTreeMap<String, String> {
    let argv = program_argv(program);
    let built = argv
        .iter()
        .map(Path::new)
        .filter(|it| is_build_output(it))
        .find_map(submission_root);
    let mut all = BTreeMap::new();
    let mut budget = SourceBudget::default();
    for dir in built.into_iter().chain(program.cluster_dir.as_deref()) {
        for path in compiled_sources(dir).filter(|it| !is_build_output(it)) {
            let name = path
                .strip_prefix(dir)
                .unwrap_or(&path)
                .display()
                .to_string();
            all.extend(budget.fingerprint(&path).map(|hash| (name, hash)));
        }
    }
    all
}

/// Adds the files that the programs have read, except those that the run itself has created. A file
/// in the copy of the `project` stands for its original.
pub(in crate::run) fn add_opened_files(
    document: &mut EnvironmentDocument,
    world: &World,
    spec: &RunSpec<'_>,
    project: Option<&Path>,
) {
    let create = |it: &Program| {
        SandboxFactory::new(&it.to_absolute(document.directory.as_ref()), spec.nodes_dir)
    };
    let sandboxes = SandboxFactory::per_node(&spec.programs, create);
    let (copy, project) = (
        Path::new(NODES_ROOT).join(PROGRAMS_DIR),
        project.and_then(|it| it.canonicalize().ok()),
    );
    let mut budget = SourceBudget::default();
    for path in world.opened_files() {
        let visible = world.aliases().visible_path(path.as_os_str().as_bytes());
        let visible = visible
            .as_ref()
            .map_or(&**path, |it| Path::new(OsStr::from_bytes(it)));
        // An attempt to open a hidden file must not reveal anything about it.
        let (name, file) = match (visible.strip_prefix(&copy), &project) {
            (Ok(name), Some(dir)) => (
                name.to_owned(),
                dir.join(name)
                    .canonicalize()
                    .ok()
                    .filter(|it| it.starts_with(dir)),
            ),
            _ if [NODES_ROOT, "/proc", "/sys"]
                .iter()
                .any(|it| visible.starts_with(it)) =>
            {
                continue;
            }
            _ if document.program.iter().any(|it| *path == *it.path) => continue,
            _ => (
                relative_to_program(visible).unwrap_or_else(|| visible.to_owned()),
                path.canonicalize()
                    .ok()
                    .filter(|file| sandboxes.iter().any(|it| it.can_read(file))),
            ),
        };
        let is_library = name
            .iter()
            .any(|it| PACKAGE_DIRS.iter().any(|dir| it == *dir))
            || name.ends_with("pyvenv.cfg")
            || visible == path && (path.iter().any(|it| it == "lib") || is_installed(path));
        let Some(file) = file else { continue };
        let (files, hash) = if is_library {
            (
                &mut document.libraries,
                fingerprint(&file, MAX_LIBRARY_BYTES),
            )
        } else {
            (&mut document.sources, budget.fingerprint(&file))
        };
        files.extend(hash.map(|hash| (name.display().to_string(), hash)));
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
    if path.extension().is_some_and(|it| it == "pyc") {
        file.seek_relative(16).ok()?;
    }
    let mut hasher = blake3::Hasher::new();
    hasher.update(&file.metadata().ok()?.len().to_le_bytes());
    Some(
        hasher
            .update_reader(file.take(max_bytes.min(identifying_bytes(path))))
            .ok()?
            .finalize()
            .to_hex()[..12]
            .to_owned(),
    )
}

fn describe_file(role: FileRole, path: &Path) -> ProgramFile {
    ProgramFile {
        role,
        path: path.to_string_lossy().into_owned(),
        bytes: fs::metadata(path).map_or(0, |m| m.len()),
        hash: hash_file(path, identifying_bytes(path)),
    }
}

/// Returns a hash that identifies this build of Splitbrain, or an empty string if the executable
/// cannot be read.
pub(super) fn current_exe_hash() -> String {
    let path = std::env::current_exe();
    path.map_or_else(|_| String::new(), |path| hash_file(&path, HEADER_BYTES))
}

/// Returns how much of a file must be hashed. For Splitbrain itself, which also serves as a node,
/// hashing everything would take longer than a short run.
fn identifying_bytes(path: &Path) -> u64 {
    match path.ends_with("splitbrain") {
        true => HEADER_BYTES,
        false => u64::MAX,
    }
}

/// Returns the hash of a file's first `max_bytes` as `blake3:<hex>`, or an empty string if the file
/// cannot be read.
fn hash_file(path: &Path, max_bytes: u64) -> String {
    if !path.is_file() {
        // Reading a FIFO or a device might never finish.
        return String::new();
    }
    let read = || -> io::Result<String> {
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(File::open(path)?.take(max_bytes))?;
        Ok(format!("blake3:{}", hasher.finalize().to_hex()))
    };
    read().unwrap_or_default()
}
