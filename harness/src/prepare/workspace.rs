//! A private copy of a submission, and the builds that run in it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::Args;
use results::run_dir::{PROGRAMS_DIR, read_json, remove_tree, write_json};
use serde::{Deserialize, Serialize};

use super::build::{Builder, CacheEntry, Dependencies, shell_program};
use super::candidates::Candidates;
use super::error::{PrepareError, PrepareErrorKind};
use super::failure::{classify_failure, machine_error};
use super::language::Language;
use super::pattern::PathPattern;
use super::project::{Project, is_part_of_maelstrom, java_public_class, read_source};
use super::project_file::ProjectFile;
use super::recipe::{OUTPUT_DIR, Recipe, SCRATCH_DIR, output_dir};
use super::stage::Stager;
use super::upload::{MAX_BYTES, MAX_ENTRIES, Upload, hash_uploads};
use super::{entry_point, is_archive};
use crate::diagnose::StopReason;
use crate::program::{Grant, Program, has_placeholder, join_entry};
use crate::sandbox_policy::{SUBMISSION_MARKER_EXTENSION, builds_offline};

/// Default of `--build-limit`. A Rust program with Tokio needs about 100 s.
const DEFAULT_BUILD_LIMIT_S: u32 = 600;
/// Maximum number of folders that are stepped into.
const MAX_NESTED_FOLDERS: usize = 8;
/// Maximum number of archives inside each other.
const MAX_NESTED_ARCHIVES: usize = 3;

/// The file that marks a cached workspace as complete. It holds the path of the project, and is
/// rewritten on each use.
const ROOT_FILE: &str = "root.json";

/// Options for finding and building a program.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub struct BuildOptions {
    /// A glob for the program inside each submission, such as '{item}/*.py' [default: detect it]
    #[arg(long = "program", value_name = "PATTERN", value_parser = |text: &str| PathPattern::new(text).map(|_| text.to_owned()))]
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

    /// Returns these options without `--program` and `--build`.
    pub(crate) fn limit_only(&self) -> Self {
        Self {
            build_limit: self.build_limit,
            ..Self::default()
        }
    }

    /// Returns the limit on the CPU time of one build.
    pub(crate) fn cpu_limit(&self) -> Duration {
        Duration::from_secs(self.build_limit.into())
    }

    /// Returns the grant for the script that `--build` runs. A project's own command has none.
    pub(crate) fn grants(&self) -> Vec<Grant> {
        let words = self
            .build
            .as_deref()
            .and_then(shlex::split)
            .unwrap_or_default();
        words
            .first()
            .map(|command| Grant::from_user_word(command))
            .unwrap_or_default()
    }

    /// Returns whether `--program` differs between the items of a suite.
    pub(crate) fn has_placeholder(&self) -> bool {
        self.pattern.as_deref().is_some_and(has_placeholder)
    }

    /// Returns options that select `entry`, unless these options already choose differently.
    pub(super) fn with_entry(&self, entry: &Path) -> Self {
        let mut options = self.clone();
        if self.is_automatic() {
            options.pattern = Some(globset::escape(&super::decode_name(entry.as_os_str())));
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
    /// The project's own settings.
    pub file: ProjectFile,
    builder: Builder,
    /// The lock of a workspace in the cache.
    cache_entry: Option<CacheEntry>,
}

impl Drop for Workspace {
    fn drop(&mut self) {
        self.remove_dir(SCRATCH_DIR);
    }
}

impl Workspace {
    /// Removes the results of [`Self::build`].
    pub fn remove_build_output(&self) {
        self.remove_dir(OUTPUT_DIR);
    }

    fn remove_dir(&self, name: &str) {
        // A build may have replaced a parent directory with a link.
        let dir = self.root.join(name);
        if dir.canonicalize().is_ok_and(|it| it == dir) {
            // Files that cannot be deleted only waste space.
            let _ = remove_tree(&dir);
        }
    }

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
            io::Result::Ok((dir.canonicalize()?, root))
        };
        let (dir, root) = stage().map_err(|error| {
            let full_disk = StopReason::detect_full_disk(dir);
            let _ = remove_tree(&copy);
            match full_disk {
                Some(failure) => machine_error(&failure),
                None => PrepareError::new(
                    PrepareErrorKind::Unreadable,
                    format!("cannot read {current}: {error}"),
                ),
            }
        })?;
        Self::open(dir, root, uploads)
    }

    fn open(dir: PathBuf, root: PathBuf, uploads: &[Upload]) -> Result<Self, PrepareError> {
        let is_offline = uploads.iter().any(|upload| builds_offline(upload.path()));
        Ok(Self {
            builder: Builder::new(&root, &dir, is_offline),
            file: ProjectFile::load(&root)?,
            dir,
            root,
            cache_entry: None,
        })
    }

    /// Returns the workspace of `uploads` in the user's cache, after any custom build. Other
    /// processes wait until it is dropped.
    ///
    /// # Errors
    ///
    /// Fails like [`Self::stage`] and [`Self::run_custom_build`].
    pub async fn open_cached(
        uploads: &[Upload],
        options: &BuildOptions,
    ) -> Result<Self, PrepareError> {
        let entry =
            CacheEntry::lock(&(hash_uploads(uploads), &options.build)).map_err(write_error)?;
        let marker = entry.dir.join(ROOT_FILE);
        let mut workspace = if let Ok(root) = read_json(&marker) {
            Self::open(
                entry.dir.canonicalize().map_err(write_error)?,
                root,
                uploads,
            )?
        } else {
            entry.clear().map_err(write_error)?;
            let workspace = Self::stage(uploads, &entry.dir, &[])?;
            workspace.run_custom_build(options).await?;
            workspace
        };
        write_json(&marker, &workspace.root).map_err(write_error)?;
        workspace.cache_entry = Some(entry);
        Ok(workspace)
    }

    /// Chooses the entry point and its recipe, without running anything.
    ///
    /// # Errors
    ///
    /// Fails unless there is exactly one entry point.
    pub fn detect(&self, exercise: &str, options: &BuildOptions) -> Result<Recipe, PrepareError> {
        if let Some(pattern) = options.pattern.as_ref().or(self.file.program.get(exercise)) {
            return self.detect_matching(pattern);
        }
        let project = self.scan(options);
        Ok(Recipe::new(
            &project,
            entry_point::find(&project, exercise)?,
        ))
    }

    /// Returns the recipe of the file that matches the glob `pattern`.
    ///
    /// # Errors
    ///
    /// Fails unless exactly one file matches.
    pub fn detect_matching(&self, pattern: &str) -> Result<Recipe, PrepareError> {
        let project = Project::scan(&self.root);
        Ok(Recipe::new(
            &project,
            &entry_point::find_matching(&project, pattern)?,
        ))
    }

    /// Returns all files that could be a node.
    #[must_use]
    pub fn candidates(&self, options: &BuildOptions) -> Candidates {
        Candidates::new(self.scan(options))
    }

    /// Lists the files, or only the output of a custom build if there is any.
    fn scan(&self, options: &BuildOptions) -> Project {
        let mut project = Project::scan(&self.root);
        let is_built = |language| matches!(language, Language::Executable | Language::Jar);
        if self.custom_build(options).is_some()
            && project.files.iter().any(|file| is_built(file.language))
        {
            project.files.retain(|file| is_built(file.language));
            project.unsupported = None;
        }
        project
    }

    /// Returns a reason why the detected program might fail although the submission is correct.
    #[must_use]
    pub fn doubt(&self, exercise: &str, options: &BuildOptions) -> Option<String> {
        let project = options.is_automatic().then(|| self.scan(options))?;
        let entry = &entry_point::find(&project, exercise).ok()?.path;
        let rival = entry_point::find_rival(&project, entry, exercise)?;
        let (entry, rival) = (entry.display(), rival.display());
        Some(format!(
            "{entry} earned no points, but {rival} may be the real program"
        ))
    }

    /// Returns the command of `--build`, or else that of the project's own file.
    #[must_use]
    pub fn custom_build<'a>(&'a self, options: &'a BuildOptions) -> Option<&'a String> {
        options.build.as_ref().or(self.file.build.as_ref())
    }

    /// Runs the custom build, if there is one.
    ///
    /// # Errors
    ///
    /// Fails if the command fails or reaches a limit.
    pub async fn run_custom_build(&self, options: &BuildOptions) -> Result<(), PrepareError> {
        let Some(command) = self.custom_build(options) else {
            return Ok(());
        };
        let mut shell = self.shell(command, Vec::new());
        shell.grants = options.grants();
        self.run_build(shell, Some(&Dependencies::Declared), options)
            .await
    }

    /// Compiles a program of this workspace, unless that is unnecessary or already done.
    ///
    /// # Errors
    ///
    /// Fails if a tool is missing or the compiler fails.
    pub async fn build(
        &self,
        recipe: &Recipe,
        options: &BuildOptions,
    ) -> Result<Program, PrepareError> {
        recipe.check_tools()?;
        // The marker is outside the project, where no build can write.
        let marker = output_dir(&self.dir, &recipe.entry);
        if let Some(step) = recipe.build.as_ref().filter(|_| !marker.exists()) {
            let script = format!("mkdir -p \"$OUT\" && cd \"$DIR\" || exit\n{}", step.script);
            let files = step.files.iter().map(|file| file.display().to_string());
            let mut shell = self.shell(&script, files.collect());
            let dirs = [
                ("OUT", output_dir(&self.root, &recipe.entry)),
                ("SCRATCH", self.root.join(SCRATCH_DIR)),
                ("DIR", step.dir.clone()),
            ];
            let env = step
                .env
                .iter()
                .cloned()
                .chain(dirs.map(|(name, dir)| (name, dir.display().to_string())));
            shell
                .env
                .extend(env.map(|(name, value)| (name.to_owned(), value)));
            self.run_build(shell, step.dependencies.as_ref(), options)
                .await?;
            fs::create_dir_all(marker).map_err(write_error)?;
        }
        // A plan records the source, because a replay would take any other words for the user's.
        let source = Program::new(join_entry(&self.root, &recipe.entry), &[]);
        Ok(Program {
            source: Some(Box::new(source)),
            ..recipe.clone().into_program()?
        })
    }

    fn shell(&self, script: &str, args: Vec<String>) -> Program {
        Program {
            dir: Some(self.root.clone()),
            folder: Some(self.dir.join(PROGRAMS_DIR)),
            ..shell_program(script, args)
        }
    }

    async fn run_build(
        &self,
        shell: Program,
        dependencies: Option<&Dependencies>,
        options: &BuildOptions,
    ) -> Result<(), PrepareError> {
        let logs = ["build.stderr.log", "build.stdout.log"].map(|name| self.dir.join(name));
        // The errors of an earlier program must not be blamed on this one.
        logs.iter()
            .try_for_each(|log| fs::write(log, ""))
            .map_err(write_error)?;
        let limit = options.cpu_limit();
        let build = self
            .builder
            .run(shell, dependencies, "build", &self.dir, limit);
        let Err(error) = build.await else {
            return Ok(());
        };
        let logs = logs.map(|log| fs::read(log).unwrap_or_default());
        let output = String::from_utf8_lossy(&logs.concat()).into_owned();
        let output = results::quote::strip_ansi(&output);
        Err(classify_failure(
            &error,
            &output.replace(&format!("{}/", self.root.display()), ""),
            options.build_limit,
        ))
    }
}

fn write_error(error: impl std::fmt::Display) -> PrepareError {
    let message = format!("cannot write to the build directory: {error}");
    PrepareError::new(PrepareErrorKind::MachineFailed, message)
}

/// Returns the visible entries of `dir`, except documents, which students add next to their code.
fn significant_entries(dir: &Path) -> Vec<PathBuf> {
    let is_document = |path: &Path| {
        let extensions = ["doc", "docx", "html", "md", "pdf", "txt"];
        path.is_file()
            && !path.ends_with("CMakeLists.txt")
            && !path.ends_with("requirements.txt")
            && extensions
                .iter()
                .any(|e| path.extension() == Some(e.as_ref()))
    };
    let entries = dir.read_dir().into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    let paths = visible.map(|entry| entry.path());
    paths.filter(|path| !is_document(path)).collect()
}

pub(super) fn only_subdirectory(dir: &Path) -> Option<PathBuf> {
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
        if is_expected || is_package(&inner) || is_part_of_maelstrom(&inner) {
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
