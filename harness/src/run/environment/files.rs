//! Finds and hashes the files that make up a node's program.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use results::document::{EnvironmentDocument, FileRole, ProgramFile};
use results::run_dir::PROGRAMS_DIR;
use vtime::{HOOKS_ROOT, NODES_ROOT, World, relative_to_program};
use workloads::Scenario;

use crate::driver::RunSpec;
use crate::prepare::scenario::TESTS_DIR;
use crate::prepare::{OUTPUT_DIR, compiled_sources};
use crate::program::fingerprint::{
    ReadBudget, binary_hash, bytecode_source, hash_file, shell_words, short_hash,
};
use crate::program::sandbox_policy::may_inspect;
use crate::program::sandbox_policy::{SandboxFactory, is_installed, submission_root};
use crate::program::settings::ProjectFact;
use crate::program::{Program, Settings, program_argv, shebang_interpreters};

/// Maximum number of scripts in a chain of interpreters, as in the kernel.
const MAX_INTERPRETERS: usize = 5;

/// The directories of a project whose files are installed or generated.
const PACKAGE_DIRS: [&str; 6] = [
    ".git",
    "site-packages",
    "node_modules",
    "__pycache__",
    OUTPUT_DIR,
    TESTS_DIR,
];
/// The directories whose files are created by the run or by the kernel.
const GENERATED_DIRS: [&str; 4] = [NODES_ROOT, HOOKS_ROOT, "/proc", "/sys"];

/// Lists and hashes the executable, its interpreters, and any arguments that name files. Build
/// output is left out, because it contains the path at which it was built.
pub(super) fn program_files(program: &Program, settings: &Settings) -> Vec<ProgramFile> {
    let is_visible = |path: &Path| may_inspect(path, program, settings);
    let mut files = Vec::new();
    if program.has_bin() {
        if !is_visible(&program.bin) {
            return files;
        }
        files.push(describe_file(FileRole::Program, &program.bin, settings));
    }

    let mut script = program.bin.clone();
    for _ in 0..MAX_INTERPRETERS {
        let mut interpreters = shebang_interpreters(&script, settings);
        interpreters.retain(|path| is_visible(path));
        for path in &interpreters {
            files.push(describe_file(FileRole::Interpreter, path, settings));
        }
        match interpreters.last() {
            Some(last) => script.clone_from(last),
            None => break,
        }
    }

    for argument in program.all_args() {
        let path = Path::new(&argument);
        if path.is_absolute() && path.is_file() && is_visible(path) {
            files.push(describe_file(FileRole::Argument, path, settings));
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
pub(in crate::run) fn compiled_files(
    program: &Program,
    settings: &Settings,
) -> BTreeMap<String, String> {
    if let Some(fingerprints) = settings.sources.shared(ProjectFact::CompiledSources) {
        return fingerprints;
    }

    let argv = program_argv(program);
    let build_root = argv
        .iter()
        .map(Path::new)
        .filter(|path| is_build_output(path))
        .find_map(submission_root);

    let mut fingerprints = BTreeMap::new();
    let mut budget = ReadBudget::new(settings);
    if let Some(dir) = build_root {
        add_compiled_sources(&mut fingerprints, dir, &mut budget, settings);
    }
    if let Some(dir) = &program.cluster_dir {
        add_compiled_sources(&mut fingerprints, dir, &mut budget, settings);
    }
    fingerprints
}

/// Adds the fingerprint of each compiled source in `dir`, under its relative path.
fn add_compiled_sources(
    fingerprints: &mut BTreeMap<String, String>,
    dir: &Path,
    budget: &mut ReadBudget,
    settings: &Settings,
) {
    for path in compiled_sources(dir) {
        if is_build_output(&path) {
            continue;
        }

        if let Some(hash) = short_hash(&path, budget, settings) {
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
    let programs = Vec::from_iter(spec.programs.iter().chain(spec.upgrades.values()).cloned());
    let locator = FileLocator {
        sandboxes: SandboxFactory::per_node(&programs, |program| {
            SandboxFactory::new(
                &program.to_absolute(cwd, spec.settings),
                spec.nodes_dir,
                spec.settings,
            )
        }),
        project_copy: match spec.layers.first() {
            Some(layer) => layer.path.clone(),
            None => Path::new(NODES_ROOT).join(PROGRAMS_DIR),
        },
        project: project.and_then(|dir| dir.canonicalize().ok()),
        program_files: &document.program,
    };

    let mut budget = ReadBudget::new(spec.settings);
    for path in world
        .opened_files()
        .iter()
        .chain(&locator.step_inputs(spec.scenario))
    {
        let alias = world.aliases().visible_path(path.as_os_str().as_bytes());
        let visible_path = match &alias {
            Some(bytes) => Path::new(OsStr::from_bytes(bytes)),
            None => path,
        };
        let Some(file) = locator.locate(path, visible_path) else {
            continue;
        };

        let Some(hash) = short_hash(&file.real_path, &mut budget, spec.settings) else {
            continue;
        };

        let name = file.name.display().to_string();
        let mut package_layers = spec.layers.iter().skip(1);
        let is_library = is_package_file(&file.name)
            || package_layers.any(|layer| path.starts_with(&layer.lower))
            || (visible_path == path && is_system_file(path));
        if is_library {
            document.libraries.insert(name, hash);
        } else {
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
    /// Returns the paths in the copy of the project that `build` and `[[prepare]]` commands
    /// mention.
    fn step_inputs(&self, scenario: &Scenario) -> Vec<PathBuf> {
        let builds = scenario.processes.iter().flat_map(|process| &process.build);
        let preparations = scenario.prepare.iter().flat_map(|step| &step.command);
        builds
            .chain(preparations)
            .flat_map(|text| shell_words(text))
            .map(|word| {
                self.project_copy
                    .join(word.trim_start_matches("{project}/"))
            })
            .filter(|path| path.starts_with(&self.project_copy))
            .collect()
    }

    /// Returns the file to record for `path`, which the programs know as `visible_path`.
    ///
    /// An attempt to open a hidden file must not reveal anything about it, so that gives `None`.
    fn locate(&self, path: &Path, visible_path: &Path) -> Option<OpenedFile> {
        if let Some(project) = &self.project
            && let Ok(name) = visible_path.strip_prefix(&self.project_copy)
        {
            let real_path = bytecode_source(project.join(name)).canonicalize().ok()?;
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
        let real_path = bytecode_source(path.to_owned()).canonicalize().ok()?;
        let is_readable = self
            .sandboxes
            .iter()
            .any(|sandbox| sandbox.can_read(&real_path));
        is_readable.then_some(OpenedFile { name, real_path })
    }
}

fn describe_file(role: FileRole, path: &Path, settings: &Settings) -> ProgramFile {
    let hash = path
        .canonicalize()
        .and_then(|file| hash_file(&file, &mut ReadBudget::new(settings), settings));
    ProgramFile {
        role,
        path: path.to_string_lossy().into_owned(),
        bytes: fs::metadata(path).map_or(0, |metadata| metadata.len()),
        hash: format_hash(hash.ok()),
    }
}

/// Returns a hash that identifies this build of Splitbrain.
pub(crate) fn current_exe_hash(settings: &Settings) -> String {
    format_hash(binary_hash(settings).ok())
}

/// Returns `blake3:<hex>`, or an empty string for a file that cannot be read.
fn format_hash(hash: Option<blake3::Hash>) -> String {
    hash.map(|hash| format!("blake3:{hash}"))
        .unwrap_or_default()
}
