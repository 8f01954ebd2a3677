//! A private copy of a submission, and the builds that run in it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use glob::Pattern;
use results::run_dir::{PROGRAMS_DIR, remove_tree};
use serde::{Deserialize, Serialize};

use super::error::{PrepareError, PrepareErrorKind};
use super::failure::{classify_failure, machine_error};
use super::language::Language;
use super::project::{Project, java_public_class, read_source};
use super::recipe::{OUTPUT_DIR, Recipe};
use super::stage::Stager;
use super::upload::{MAX_BYTES, MAX_ENTRIES, Upload};
use super::{entry_point, is_archive};
use crate::supervisor::sandbox_policy::SUBMISSION_MARKER_EXTENSION;
use crate::supervisor::{GoCacheAccess, Program, StopReason, run_to_completion};

/// Default of `--build-limit`. A Rust program with Tokio needs about 100 s.
const DEFAULT_BUILD_LIMIT_S: u32 = 600;
/// Maximum number of folders that are stepped into.
const MAX_NESTED_FOLDERS: usize = 8;
/// Maximum number of archives inside each other.
const MAX_NESTED_ARCHIVES: usize = 3;
/// Variables that let package managers verify TLS certificates behind a proxy.
const CERTIFICATE_VARS: [&str; 3] = ["NODE_EXTRA_CA_CERTS", "SSL_CERT_DIR", "SSL_CERT_FILE"];

/// Options for finding and building a program.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub struct BuildOptions {
    /// A glob for the program inside each submission, such as 'src/*.py' [default: detect it]
    #[arg(long = "program", value_name = "PATTERN", value_parser = |text: &str| Pattern::new(text).map(|_| text.to_owned()))]
    pub pattern: Option<String>,

    /// Shell command that builds each submission. It runs in a copy of the submission.
    /// Go, Rust, Java, C and C++ programs are built automatically.
    #[arg(long, value_name = "COMMAND")]
    pub build: Option<String>,

    /// CPU time limit for each build, in seconds.
    #[arg(long, value_name = "S", default_value_t = DEFAULT_BUILD_LIMIT_S, value_parser = clap::value_parser!(u32).range(1..))]
    build_limit: u32,
}

impl Default for BuildOptions {
    fn default() -> Self {
        Self {
            pattern: None,
            build: None,
            build_limit: DEFAULT_BUILD_LIMIT_S,
        }
    }
}

impl BuildOptions {
    /// Returns whether both the entry point and the build command are detected.
    pub(super) fn is_automatic(&self) -> bool {
        self.pattern.is_none() && self.build.is_none()
    }

    /// Returns options that select `entry`, unless these options already choose differently.
    pub(super) fn with_entry(&self, entry: &Path) -> Self {
        let mut options = self.clone();
        if self.is_automatic() {
            options.pattern = Some(Pattern::escape(&super::decode_name(entry.as_os_str())));
        }
        options
    }
}

/// A copy of a submission in `DIR/programs`. Build logs are written to `DIR`.
#[derive(Debug)]
pub struct Workspace {
    dir: PathBuf,
    /// The top directory of the project, after stepping into nested folders.
    pub root: PathBuf,
}

impl Workspace {
    /// Copies or unpacks `uploads` below `dir`.
    ///
    /// Steps into a folder that holds everything else, unless `expected_dirs` names it. Unpacks an
    /// archive that is the only program-like file.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or written, an archive is damaged or has a path that leaves
    /// it, or the files exceed 512 MiB or 50,000 entries. Nothing is left behind in that case.
    pub fn stage(
        uploads: &[Upload],
        dir: &Path,
        expected_dirs: &[String],
    ) -> Result<Self, PrepareError> {
        let copy = dir.join(PROGRAMS_DIR);
        let mut current = String::new();
        let mut stage = || {
            let mut stager = Stager::with_limits(&copy, MAX_BYTES, MAX_ENTRIES)?;
            fs::write(copy.with_added_extension(SUBMISSION_MARKER_EXTENSION), "")?;
            for upload in uploads {
                current.clone_from(&upload.name);
                stager.add_upload(upload)?;
            }
            let mut root = step_into(copy.canonicalize()?, expected_dirs);
            for _ in 0..MAX_NESTED_ARCHIVES {
                let Some(archive) = lone_archive(&root) else {
                    break;
                };
                current = Upload::new(&archive).name;
                stager.unpack_in_place(&archive)?;
                root = step_into(root, expected_dirs);
            }
            stager.finish()?;
            match_java_file_name(&root)?;
            let dir = dir.canonicalize()?;
            io::Result::Ok(Self { dir, root })
        };
        stage().map_err(|error| {
            let full_disk = StopReason::detect_full_disk(dir);
            let _ = remove_tree(&copy);
            match full_disk {
                Some(failure) => machine_error(&failure),
                None => PrepareError::new(
                    PrepareErrorKind::Unreadable,
                    format!("cannot read {current}: {error}"),
                ),
            }
        })
    }

    /// Unpacks an archive of a whole class into `dir`, and returns the directory that contains the
    /// submissions. The limits are 16 times those of one submission.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::stage`].
    pub fn unpack_class(archive: &Path, dir: &Path) -> io::Result<PathBuf> {
        remove_tree(dir)?;
        let mut stager = Stager::with_limits(dir, 16 * MAX_BYTES, 16 * MAX_ENTRIES)?;
        stager.add_upload(&Upload::new(archive))?;
        stager.finish()?;
        Ok(only_subdirectory(dir).unwrap_or(dir.to_owned()))
    }

    /// Chooses the entry point and its recipe, without running anything.
    ///
    /// # Errors
    ///
    /// Fails unless there is exactly one entry point.
    pub fn detect(&self, exercise: &str, options: &BuildOptions) -> Result<Recipe, PrepareError> {
        let mut project = Project::scan(&self.root);
        if let Some(pattern) = &options.pattern {
            return Recipe::new(&project, &entry_point::find_matching(&project, pattern)?);
        }
        let is_built = |language| matches!(language, Language::Executable | Language::Jar);
        if options.build.is_some() && project.files.iter().any(|file| is_built(file.language)) {
            project.files.retain(|file| is_built(file.language));
        }
        Recipe::new(&project, entry_point::find(&project, exercise)?)
    }

    /// Returns a reason why the detected program might fail although the submission is correct.
    #[must_use]
    pub fn doubt(&self, exercise: &str, options: &BuildOptions) -> Option<String> {
        let project = options.is_automatic().then(|| Project::scan(&self.root))?;
        let entry = &entry_point::find(&project, exercise).ok()?.path;
        let reason = entry_point::doubt(&project, entry, exercise)?;
        Some(format!(
            "{} earned no points, but {reason}",
            entry.display()
        ))
    }

    /// Runs the `--build` command, if there is one.
    ///
    /// # Errors
    ///
    /// Fails if the command fails or reaches a limit.
    pub async fn run_custom_build(&self, options: &BuildOptions) -> Result<(), PrepareError> {
        let Some(command) = &options.build else {
            return Ok(());
        };
        self.run_build(self.shell(command), options).await
    }

    /// Finds the program and compiles it if necessary.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::detect`], and if a tool is missing or the compiler fails.
    pub async fn build(
        &self,
        exercise: &str,
        options: &BuildOptions,
    ) -> Result<Program, PrepareError> {
        let recipe = self.detect(exercise, options)?;
        recipe.check_tools()?;
        if let Some(step) = &recipe.build {
            let mut shell = self.shell(&format!(
                "mkdir -p \"$OUT\" && cd \"$DIR\" || exit\n{}",
                step.script
            ));
            shell
                .args
                .extend(step.files.iter().map(|file| file.display().to_string()));
            let out = ("OUT", self.root.join(OUTPUT_DIR).display().to_string());
            let env = step
                .env
                .iter()
                .cloned()
                .chain([out, ("DIR", step.dir.display().to_string())]);
            shell
                .env
                .extend(env.map(|(name, value)| (name.to_owned(), value)));
            if step.tools == ["go"] {
                shell.go_cache = GoCacheAccess::Fills;
            }
            self.run_build(shell, options).await?;
        }
        recipe.into_program()
    }

    fn shell(&self, script: &str) -> Program {
        let certificates = CERTIFICATE_VARS
            .iter()
            .filter_map(|name| Some(((*name).to_owned(), std::env::var(name).ok()?)));
        Program {
            dir: Some(self.root.clone()),
            folder: Some(self.dir.join(PROGRAMS_DIR)),
            env: certificates.collect(),
            ..Program::new("sh", &["-c", script, "sh"].map(String::from))
        }
    }

    async fn run_build(&self, shell: Program, options: &BuildOptions) -> Result<(), PrepareError> {
        let limit = Duration::from_secs(options.build_limit.into());
        let Err(error) = run_to_completion(&shell, "build", &self.dir, limit).await else {
            return Ok(());
        };
        let logs = ["build.stderr.log", "build.stdout.log"];
        let logs = logs.map(|name| fs::read(self.dir.join(name)).unwrap_or_default());
        let output = String::from_utf8_lossy(&logs.concat()).into_owned();
        let output = results::quote::strip_ansi(&output);
        Err(classify_failure(
            &error,
            &output.replace(&format!("{}/", self.root.display()), ""),
            options.build_limit,
        ))
    }
}

/// Returns the visible entries of `dir`, except documents, which students add next to their code.
fn significant_entries(dir: &Path) -> Vec<PathBuf> {
    let is_document = |path: &Path| {
        let extensions = ["doc", "docx", "html", "md", "pdf", "txt"];
        path.is_file()
            && extensions
                .iter()
                .any(|e| path.extension() == Some(e.as_ref()))
    };
    let entries = dir.read_dir().into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    let paths = visible.map(|entry| entry.path());
    paths.filter(|path| !is_document(path)).collect()
}

fn only_subdirectory(dir: &Path) -> Option<PathBuf> {
    let [only] = significant_entries(dir).try_into().ok()?;
    (only.is_dir() && !only.is_symlink()).then_some(only)
}

/// Descends from `dir` while it contains nothing but one folder. Stops at Java and Python packages,
/// whose names matter.
fn step_into(mut dir: PathBuf, expected_dirs: &[String]) -> PathBuf {
    for _ in 0..MAX_NESTED_FOLDERS {
        let Some(inner) = only_subdirectory(&dir) else {
            break;
        };
        let is_expected = expected_dirs.iter().any(|name| inner.ends_with(name));
        if is_expected || is_package(&inner) {
            break;
        }
        dir = inner;
    }
    dir
}

/// Returns whether `dir` is a Python package or a directory of a Java package.
fn is_package(dir: &Path) -> bool {
    let (project, name) = (Project::scan(dir), dir.file_name().unwrap_or_default());
    let mut packages = project.files.iter().filter_map(|file| match file.language {
        Language::Java => super::project::java_package(&file.text)?.split('.').next(),
        _ => None,
    });
    let is_python = |file: &str| dir.join(file).is_file();
    is_python("__init__.py") || is_python("__main__.py") || packages.any(|first| name == first)
}

/// Returns the only archive in `dir`, if there are no source files next to it.
fn lone_archive(dir: &Path) -> Option<PathBuf> {
    let mut entries = significant_entries(dir);
    entries.retain(|path| is_archive(path) && path.is_file());
    let [only] = entries.try_into().ok()?;
    Project::scan(dir).files.is_empty().then_some(only)
}

/// Renames a lone Java file after its public class, as `javac` requires. Teachers often name
/// single-file submissions after the student.
fn match_java_file_name(dir: &Path) -> io::Result<()> {
    if let [file] = &significant_entries(dir)[..]
        && Language::from_extension(file) == Some(Language::Java)
        && let Some(class) = java_public_class(&read_source(file))
    {
        fs::rename(file, dir.join(format!("{class}.java")))?;
    }
    Ok(())
}
