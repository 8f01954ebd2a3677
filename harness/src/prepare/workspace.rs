//! A private copy of a submission, and the builds that run in it.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use results::document::WORKSPACE_NAME;
use results::run_dir::{PROGRAMS_DIR, remove_tree};
use sandbox::lookup;
use workloads::language::Language;

use super::build::{Builder, Built, CacheEntry, Plan, Step};
use super::candidates::Candidates;
use super::control::{Runtime, confirm_build_error};
use super::error::{PrepareError, PrepareErrorKind};
use super::failure::{describe_failure, machine_error};
use super::nesting::{lone_archive, match_java_file_name, remove_text_extensions, step_into};
use super::options::BuildOptions;
use super::project::Project;
use super::project_file::ProjectFile;
use super::recipe::{OUTPUT_DIR, Recipe, SCRATCH_DIR, custom_step, output_dir};
use super::roles::expand_roles;
use super::stage::Stager;
use super::upload::{MAX_BYTES, MAX_ENTRIES, Upload, decode_name, walk};
use super::{entry_point, race_detector};
use crate::program::diagnose::stop_reason;
use crate::program::fingerprint::{Fingerprint, ReadBudget, hash_file};
use crate::program::sandbox_policy::{SUBMISSION_MARKER_EXTENSION, builds_offline, format_flags};
use crate::program::{Program, Settings, join_entry};

/// Maximum number of archives inside each other.
const MAX_NESTED_ARCHIVES: usize = 3;

/// A copy of a submission in `DIR/programs`. Build logs are written to `DIR`.
#[derive(Debug)]
pub struct Workspace {
    pub(crate) settings: Settings,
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
        // A build may have replaced a parent directory with a link.
        let dir = self.root.join(SCRATCH_DIR);
        if dir.canonicalize().is_ok_and(|real_path| real_path == dir) {
            // Files that cannot be deleted only waste space.
            let _ = remove_tree(&dir);
        }
    }
}

impl Workspace {
    /// Returns the directory with the results of [`Self::build`].
    pub(crate) fn output_dir(&self) -> PathBuf {
        self.root.join(OUTPUT_DIR)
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
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        let root = match copy_uploads(uploads, &dir.join(PROGRAMS_DIR), expected_dirs) {
            Ok(root) => root,
            Err(error) => return Err(abandon_copy(dir, &error)),
        };
        let real_dir = dir.canonicalize().map_err(write_error)?;
        Self::open(real_dir, root, uploads, settings)
    }

    fn open(
        dir: PathBuf,
        root: PathBuf,
        uploads: &[Upload],
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        let is_offline = uploads
            .iter()
            .any(|upload| builds_offline(upload.path(), settings));
        Ok(Self {
            builder: Builder::new(&root, &dir, is_offline),
            file: ProjectFile::load(&root)?,
            dir,
            root,
            cache_entry: None,
            settings: settings.clone(),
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
        expected_dirs: &[String],
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        let lock = CacheEntry::lock;
        Self::open_entry(lock, uploads, options, expected_dirs, settings).await
    }

    /// Like [`Self::open_cached`], for the worker that grades one student of a class. The workspace
    /// has a fixed name, and replaces that of the student's earlier files.
    pub(crate) async fn open_for_student(
        uploads: &[Upload],
        options: &BuildOptions,
        expected_dirs: &[String],
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        Self::open_entry(
            |key, settings| CacheEntry::lock_in_place(WORKSPACE_NAME, key, settings),
            uploads,
            options,
            expected_dirs,
            settings,
        )
        .await
    }

    async fn open_entry(
        lock: fn(&str, &Settings) -> io::Result<CacheEntry>,
        uploads: &[Upload],
        options: &BuildOptions,
        expected_dirs: &[String],
        settings: &Settings,
    ) -> Result<Self, PrepareError> {
        let key = cache_key(uploads, options, expected_dirs, settings);
        let entry = lock(&key, settings).map_err(write_error)?;

        let cached_root = entry.load_or_clear().map_err(write_error)?;
        let is_cached = cached_root.is_some();
        let mut workspace = if let Some(root) = cached_root {
            let dir = entry.dir.canonicalize().map_err(write_error)?;
            Self::open(dir, root, uploads, settings)?
        } else {
            let workspace = Self::stage(uploads, &entry.dir, expected_dirs, settings)?;
            workspace.run_custom_build(options).await?;
            workspace
        };

        PrepareError::check_lookups()?;
        // After an edit in the meantime, the entry may not have the files that its key stands for.
        if is_cached || cache_key(uploads, options, expected_dirs, settings) == key {
            entry.save(&workspace.root).map_err(write_error)?;
        }
        workspace.cache_entry = Some(entry);
        Ok(workspace)
    }

    /// Returns whether the copy needed no unpacking, no repair and no custom build, so that the
    /// directory `original` behaves the same.
    pub(crate) fn is_exact_copy_of(&self, original: &Path) -> bool {
        if self.root != self.dir.join(PROGRAMS_DIR)
            || self.file.build.is_some()
            || !lookup::is_dir(original)
        {
            return false;
        }

        let identify = |file: &Path| {
            let is_executable = file.symlink_metadata().ok()?.mode() & 0o100 != 0;
            Some((
                is_executable,
                hash_file(file, &mut ReadBudget::new(&self.settings), &self.settings).ok()?,
            ))
        };
        let original = original.join(".");
        walk(&original)
            .flatten()
            .filter(|entry| entry.file_type().is_file())
            .all(|entry| {
                let name = entry
                    .path()
                    .strip_prefix(&original)
                    .expect("the walk stays below its root");
                identify(entry.path()) == identify(&self.root.join(name))
            })
    }

    /// Chooses the entry point and its recipe, without running anything.
    ///
    /// # Errors
    ///
    /// Fails unless there is exactly one entry point.
    pub fn detect(&self, exercise: &str, options: &BuildOptions) -> Result<Recipe, PrepareError> {
        if let Some(pattern) = options.pattern.as_ref().or(self.file.program.get(exercise)) {
            return self.detect_matching(pattern, options);
        }
        Recipe::detect(&self.scan(options), exercise, &self.settings)
    }

    /// Returns the recipe of the file that matches the glob `pattern`.
    ///
    /// # Errors
    ///
    /// Fails unless exactly one file matches.
    pub fn detect_matching(
        &self,
        pattern: &str,
        options: &BuildOptions,
    ) -> Result<Recipe, PrepareError> {
        let mut project = Project::scan(&self.root);
        project.has_custom_build = self.custom_build(options).is_some();
        let entry = entry_point::find_matching(&project, pattern)?;
        Ok(Recipe::new(&project, &entry, &self.settings))
    }

    /// Returns all files that could be a node.
    #[must_use]
    pub fn candidates(&self, options: &BuildOptions) -> Candidates {
        Candidates::new(self.scan(options))
    }

    /// Lists the files, or only the output of a custom build if there is any.
    fn scan(&self, options: &BuildOptions) -> Project {
        let mut project = Project::scan(&self.root);
        let is_built = |language| matches!(language, Language::Other | Language::Jar);
        project.has_custom_build = self.custom_build(options).is_some();
        if project.has_custom_build && project.files.iter().any(|file| is_built(file.language)) {
            project.files.retain(|file| is_built(file.language));
            project.unsupported = None;
        }
        project
    }

    /// Returns a reason why the detected program might fail although the submission is correct.
    #[must_use]
    pub fn doubt(&self, exercise: &str, options: &BuildOptions) -> Option<String> {
        if !options.is_automatic() {
            return None;
        }

        let project = self.scan(options);
        let entry = entry_point::find(&project, exercise).ok()?;
        let rival = entry_point::find_rival(&project, entry, exercise)?;
        let reason = if *rival == entry.path {
            "it may only be a tool".to_owned()
        } else {
            format!("{} may be the real program", rival.display())
        };
        let pattern = toml::Value::from(globset::escape(&decode_name(rival.as_os_str())));
        Some(format!(
            "{} earned no points, but {reason}. To choose that, pass --program, or add \
             `program = {pattern}` to the submission's table in --overrides FILE.",
            entry.path.display()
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
        let step = custom_step(command, options);
        let Err(error) = self.run_plan(vec![step], options).await else {
            return Ok(());
        };
        Err(confirm_build_error(error, Runtime::of_project(&self.root), &self.settings).await)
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
        match self.build_without_control(recipe, options).await {
            Ok(program) => Ok(program),
            Err(error) => {
                let runtimes = Vec::from_iter(Runtime::from_language(recipe.language));
                Err(confirm_build_error(error, runtimes, &self.settings).await)
            }
        }
    }

    /// Like [`Self::build`], but assumes that the toolchain works.
    pub(super) async fn build_without_control(
        &self,
        recipe: &Recipe,
        options: &BuildOptions,
    ) -> Result<Program, PrepareError> {
        recipe.check_tools(&self.settings)?;
        // The marker is outside the project, where no build can write.
        let marker = output_dir(&self.dir, &recipe.entry);
        let mut omission = None;
        if !recipe.steps.is_empty() && !lookup::exists(&marker) {
            omission = self.run_plan(recipe.steps.clone(), options).await?.omission;
            // Otherwise a later command tries the step again.
            if omission.is_none() {
                fs::create_dir_all(marker).map_err(write_error)?;
            }
        }

        // A plan records the source, because a replay would take any other words for the user's.
        let source = Program::new(join_entry(&self.root, &recipe.entry), &[]);
        Ok(Program {
            race_build: race_detector::find_build(&self.root, &recipe.entry, options),
            source: Some(Box::new(source)),
            omission: omission.map(|step| describe_failure(&step, options.build_limit).message),
            ..recipe.clone().into_program(&self.settings)?
        })
    }

    async fn run_plan(
        &self,
        mut steps: Vec<Step>,
        options: &BuildOptions,
    ) -> Result<Built, PrepareError> {
        for step in &mut steps {
            step.program.dir = Some(self.root.clone());
            step.program.folder = Some(self.dir.join(PROGRAMS_DIR));
            if options.detects_races {
                race_detector::instrument_shell(&mut step.program, &self.settings);
            }
        }
        let plan = Plan {
            steps,
            settings: &self.settings,
            logs_dir: &self.dir,
            cpu_limit: options.cpu_limit(),
        };

        let result = self.builder.run_plan(&plan).await;
        PrepareError::check_lookups()?;
        result.map_err(|step| describe_failure(&step, options.build_limit))
    }
}

/// Returns the fingerprint of everything that the builds of `uploads` depend on.
fn cache_key(
    uploads: &[Upload],
    options: &BuildOptions,
    expected_dirs: &[String],
    settings: &Settings,
) -> String {
    let mut fingerprint = Fingerprint::local(settings);
    fingerprint.add_value(&(format_flags(settings), expected_dirs, options.detects_races));
    fingerprint.add_value(&(options.detects_races && settings.trust().is_graded()));
    fingerprint.add_environment();
    options.add_command_to(&mut fingerprint);
    for upload in uploads {
        fingerprint.add_value(&builds_offline(upload.path(), settings));
        upload.add_to(&mut fingerprint);
    }
    fingerprint.finish()
}

/// A failure to copy a program into its workspace.
#[derive(Debug, thiserror::Error)]
enum CopyError {
    /// The upload or nested archive with this name cannot be copied.
    #[error("cannot read {0}: {1}")]
    Upload(String, io::Error),
    #[error("cannot copy the program: {0}")]
    Other(#[from] io::Error),
}

/// Copies or unpacks `uploads` into `copy`, and returns the top directory of the project.
fn copy_uploads(
    uploads: &[Upload],
    copy: &Path,
    expected_dirs: &[String],
) -> Result<PathBuf, CopyError> {
    let mut stager = Stager::with_limits(copy, MAX_BYTES, MAX_ENTRIES)?;
    fs::write(copy.with_added_extension(SUBMISSION_MARKER_EXTENSION), "")?;
    for upload in uploads {
        stager
            .add_upload(upload)
            .map_err(|error| CopyError::Upload(upload.name.clone(), error))?;
    }

    let mut root = step_into(copy.canonicalize()?, expected_dirs);
    for _ in 0..MAX_NESTED_ARCHIVES {
        let Some(archive) = lone_archive(&root) else {
            break;
        };
        stager
            .unpack_in_place(&archive)
            .map_err(|error| CopyError::Upload(Upload::new(&archive).name, error))?;
        root = step_into(root, expected_dirs);
    }

    stager.finish()?;
    remove_text_extensions(&root)?;
    match_java_file_name(&root)?;
    expand_roles(&root, expected_dirs)?;
    Ok(root)
}

/// Removes the incomplete copy below `dir`, and classifies its `error`.
fn abandon_copy(dir: &Path, error: &CopyError) -> PrepareError {
    // Check the disk first, because the removal frees space.
    let full_disk = stop_reason::detect_full_disk(dir);
    let _ = remove_tree(&dir.join(PROGRAMS_DIR));

    let (CopyError::Upload(_, cause) | CopyError::Other(cause)) = error;
    match full_disk {
        Some(failure) => machine_error(&failure),
        None if lookup::is_machine_failure(cause) => {
            PrepareError::new(PrepareErrorKind::MachineFailed, error.to_string())
        }
        None => PrepareError::new(PrepareErrorKind::Unreadable, error.to_string()),
    }
}

fn write_error(error: impl std::fmt::Display) -> PrepareError {
    let message = format!("cannot write to the build directory: {error}");
    PrepareError::new(PrepareErrorKind::MachineFailed, message)
}
