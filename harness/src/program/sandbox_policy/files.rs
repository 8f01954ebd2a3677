//! Selects the files that a sandboxed program can read: the system, runtimes with their packages,
//! and its own folder.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use nix::unistd::{AccessFlags, access};
use results::untrusted::UntrustedDir;
use sandbox::{Access, TMP_DIRS, View, lookup};
use workloads::language::Language;

use super::Trust;
use super::course::Course;
use super::env_vars::{python_user_base, runtime_dirs};
use super::work_root::{shared_work_root, work_root};
use super::{grading, python};
use crate::os::dir_entries;
use crate::program::environment::env_var;
use crate::program::files::private_paths;
use crate::program::{Grant, Program, Settings, find_in_path, shebang_interpreters};

/// Directories next to `bin` or `shims` that identify a runtime installation.
const INSTALLATION_MARKERS: [&str; 5] = ["installs", "lib", "libexec", "share", "versions"];

/// Returns the paths that every program can read.
pub(super) fn base_view(settings: &Settings) -> &View {
    settings.base_view.get_or_init(|| build_base_view(settings))
}

/// Returns whether `path` belongs to the software that every program can read. The settings in
/// `/etc` and the files of the kernel do not, because they differ between equivalent machines.
pub(crate) fn is_installed_software(path: &Path, settings: &Settings) -> bool {
    let is_state = ["/dev", "/etc", "/proc", "/sys"]
        .iter()
        .any(|dir| path.starts_with(dir));
    !is_state && base_view(settings).access(path) == Access::Read
}

fn build_base_view(settings: &Settings) -> View {
    let mut view = View::with_system_defaults();
    let course = Course::of(settings);
    let is_exposed = |dir: &Path| !is_shared(dir) && !course.is_hidden_in(dir);

    let path = env_var("PATH", settings).unwrap_or_default();
    for dir in env::split_paths(&path).filter(|dir| dir.is_absolute() && is_exposed(dir)) {
        if let Some(root) = installation_root(&dir) {
            view.set_access(Access::Read, is_exposed(root).then_some(root));
            add_python_parts(&mut view, root, &course);
        }
        view.set_access(Access::Read, [dir]);
    }

    // These are often symlinks into an installation elsewhere.
    let tools = Language::all().flat_map(|language| language.facts().tools);
    for name in tools.chain(&["python", "splitbrain"]) {
        if let Some(runtime) = find_in_path(Path::new(name), Path::new("/"), settings) {
            add_interpreter(&mut view, &runtime, &course);
        }
    }
    view.set_access(
        Access::Read,
        runtime_dirs(settings).filter(|dir| is_exposed(dir)),
    );
    if let Some(base) = python_user_base(settings) {
        add_python_parts(&mut view, &base, &course);
    }
    // A virtual environment links to its interpreter, but the links of a project grant nothing.
    let uv_interpreters = env::home_dir().map(|home| home.join(".local/share/uv/python"));
    view.set_access(Access::Read, uv_interpreters);
    view.set_access(Access::Read, lookup::current_exe());
    view
}

/// Exposes what the user's Python at `prefix` loads from elsewhere. An editable install of the
/// course itself stays hidden, because it would include the solution.
fn add_python_parts(view: &mut View, prefix: &Path, course: &Course) {
    for interpreter in python::base_interpreters(prefix) {
        add_interpreter(view, &interpreter, course);
    }

    for path in python::editable_paths(prefix) {
        let mut project = real_path(&path);
        if project.ends_with("src") {
            project.pop();
        }
        if !course.is_in(&project) && !is_shared(&path) {
            view.set_access(Access::Read, [&path]);
            view.set_access(Access::Hidden, private_paths(&path));
        }
    }
}

/// Extension of the empty marker file next to the copy of a submission. Commands such as `replay`
/// use the marker to find the root of the submission that contains a program.
pub(crate) const SUBMISSION_MARKER_EXTENSION: &str = "handed-in";

/// Builds the file system view of a program whose paths are absolute. The directories of its nodes
/// are not included.
pub(super) fn build_view(program: &Program, nodes_dir: &Path, settings: &Settings) -> View {
    let mut view = base_view(settings).clone();
    let cwd = env::current_dir().unwrap_or_default();
    let hidden_dirs = settings.hidden.iter().filter(|dir| !is_shared(dir));
    view.set_access(Access::Hidden, hidden_dirs);
    if let Some(run_dir) = nodes_dir.parent()
        && !is_shared(run_dir)
    {
        view.set_access(Access::Hidden, [run_dir]);
    }

    add_program(&mut view, program, settings);
    if program.is_test_command && !settings.trust().is_graded() {
        add_linked_tools(&mut view, settings);
    }
    if program.dir.is_some() {
        view.set_access(Access::Read, ["/etc/resolv.conf"]);
    }
    view.set_access(Access::Hidden, private_paths(&cwd));
    view.set_access(Access::Read, &settings.flags.sandbox_read);

    view.set_access(Access::Hidden, state_dir());
    view.set_access(Access::Hidden, work_root(settings));
    view.set_access(Access::Hidden, [nodes_dir]);
    if grading::is_grading_submission(settings) {
        view.set_access(Access::Hidden, grading::installed_binaries(settings));
    }
    view
}

/// Exposes the tools to which the user's directories in `PATH` link, as installed by pipx or
/// `uv tool`. A Makefile may start any of them.
fn add_linked_tools(view: &mut View, settings: &Settings) {
    let path = env_var("PATH", settings).unwrap_or_default();
    let home = env::home_dir().unwrap_or_default();
    // The links of a project's own environment grant nothing.
    let user_dirs = [home.join(".local/bin"), home.join("bin")];
    for dir in env::split_paths(&path).filter(|dir| user_dirs.contains(dir)) {
        for entry in dir_entries(&dir) {
            let tool = real_path(&entry.path());
            if let Some(root) = tool.parent().and_then(installation_root) {
                view.set_access(Access::Read, [root]);
                add_python_parts(view, root, &Course::of(settings));
            }
            if lookup::is_file(&tool) {
                view.set_access(Access::Read, [entry.path()]);
            }
        }
    }
}

/// Exposes the folder and the grants of a program.
pub(super) fn add_program(view: &mut View, program: &Program, settings: &Settings) {
    let grants = program.all_grants();
    if let Some(folder) = &program.folder {
        add_folder(view, folder, settings);
    }

    for grant in &grants {
        match grant {
            Grant::Read(dir) | Grant::Original(dir) => {
                view.set_access(Access::Read, [dir]);
                add_node_packages(view, dir, settings);
            }
            Grant::Write(dir) => view.set_access(Access::Write, [dir]),
            Grant::Named(_) | Grant::Code(_) | Grant::Hidden(_) => {}
        }
    }

    // Inside a project, the project decides where a path leads. Such a path grants nothing more.
    let mut own_dirs = program.provided_dirs();
    own_dirs.retain(|dir| !is_shared(dir));
    for grant in &grants {
        let (Grant::Named(path) | Grant::Code(path)) = grant else {
            continue;
        };
        if let Some(dir) = own_dirs.iter().find(|dir| path.starts_with(dir)) {
            add_folder(view, submission_root(dir).unwrap_or(dir), settings);
        } else if let Some(root) = submission_root(path) {
            add_folder(view, root, settings);
        } else if is_teachers_file(grant, settings) {
            view.set_access(Access::Read, [path]);
            add_interpreter(view, path, &Course::of(settings));
        } else {
            add_named_path(view, path, settings);
        }
    }

    for grant in &grants {
        if let Grant::Hidden(path) = grant {
            view.set_access(Access::Hidden, [path]);
        }
    }
    if program.is_test_command
        && let Some(copy) = &program.folder
        && !lookup::is_symlink(copy.join(".git"))
    {
        // The repository in a copy has no credentials. A build may have left a link in its place.
        view.reveal_below(&copy.join(".git"));
    }
}

/// Returns whether `grant` names a file that may lie next to a solution or a hidden test.
fn is_teachers_file(grant: &Grant, settings: &Settings) -> bool {
    let Grant::Named(path) = grant else {
        return false;
    };
    let is_tool = is_in_search_path(path, settings)
        && !Course::of(settings).is_hidden_in(path.parent().unwrap_or(path));
    settings.trust().is_graded() && lookup::is_file(path) && !is_tool
}

/// Exposes a path that the user named, with the files next to it.
fn add_named_path(view: &mut View, path: &Path, settings: &Settings) {
    add_folder(view, path, settings);
    if let Some(real) = lookup::canonicalize(path)
        && real != path
    {
        add_folder(view, &real, settings);
    }
    add_interpreter(view, path, &Course::of(settings));

    // Without its environment, a script would silently import the packages of the system.
    if !settings.trust().is_graded()
        && let Some(root) = path.parent().and_then(installation_root)
    {
        add_folder(view, root, settings);
        add_python_parts(view, root, &Course::of(settings));
    }

    // A tool from pipx needs its own virtual environment. Any other `#!` line may be a student's.
    if is_in_search_path(path, settings) {
        for interpreter in shebang_interpreters(path, settings) {
            add_interpreter(view, &interpreter, &Course::of(settings));
        }
    }
}

/// Returns whether the directory of `file` is in `PATH`.
pub(crate) fn is_in_search_path(file: &Path, settings: &Settings) -> bool {
    let search_path = env_var("PATH", settings).unwrap_or_default();
    env::split_paths(&search_path).any(|dir| file.parent() == Some(&dir))
}

/// Exposes a directory or the parent of a file, and the Node.js packages in its ancestors. If the
/// parent is a shared directory, only files with the same extension are exposed.
fn add_folder(view: &mut View, path: &Path, settings: &Settings) {
    let folder = if lookup::is_file(path) {
        path.parent().unwrap_or(path)
    } else if lookup::is_dir(path) && !is_shared(path) {
        path
    } else {
        return;
    };
    view.set_access(Access::Read, [path]);

    if !is_shared(folder) {
        view.set_access(Access::Read, [folder]);
        view.set_access(Access::Hidden, private_paths(folder));
    } else if let Some(extension) = path.extension() {
        let modules = dir_entries(folder)
            .map(|entry| entry.path())
            .filter(|file| file.extension() == Some(extension) && !lookup::is_symlink(file));
        view.set_access(Access::Read, modules);
    }
    add_node_packages(view, folder, settings);
}

/// Exposes the packages that Node.js finds from `folder`. Those in a directory that is readable
/// anyway get no entry, which would keep them read-only if that directory becomes writable.
pub(super) fn add_node_packages(view: &mut View, folder: &Path, settings: &Settings) {
    // A manifest above a submission is the teacher's.
    let names: &[&str] = if settings.trust() == Trust::Submission {
        &["node_modules"]
    } else {
        &["node_modules", "package.json"]
    };
    for dir in folder.ancestors() {
        for name in names {
            let path = dir.join(name);
            let real = lookup::canonicalize(&path);
            let is_missing = real.is_some_and(|real| view.access(&real) != Access::Read);
            if is_missing && !lookup::is_symlink(&path) {
                view.set_access(Access::Read, [path]);
            }
        }
    }
}

/// Exposes the installation that an interpreter resolves to, and its virtual environment if it has
/// one. Nothing is exposed unless it looks like a known runtime.
fn add_interpreter(view: &mut View, interpreter: &Path, course: &Course) {
    let Some(real) = lookup::canonicalize(interpreter) else {
        return;
    };
    let name = real.file_name().unwrap_or_default().to_string_lossy();
    if name != "splitbrain" && !Language::all().any(|language| language.has_tool(&name)) {
        return;
    }

    let Some(prefix) = real.parent().and_then(installation_root) else {
        return;
    };
    view.set_access(
        Access::Read,
        (!course.is_hidden_in(prefix)).then_some(prefix),
    );
    view.set_access(Access::Read, [interpreter]);

    // The interpreter of a virtual environment is `DIR/bin/python`.
    if let Some(dir) = interpreter.ancestors().nth(2)
        && lookup::exists(dir.join("pyvenv.cfg"))
    {
        let parts = ["pyvenv.cfg", "lib", "lib64"].map(|part| dir.join(part));
        view.set_access(
            Access::Read,
            parts.iter().filter(|part| is_within(part, dir)),
        );
    }
}

/// Returns the root of the installation that contains the directory `bin`, such as pyenv, nvm or a
/// virtual environment.
pub(super) fn installation_root(bin: &Path) -> Option<&Path> {
    if !bin.ends_with("bin") && !bin.ends_with("shims") {
        return None;
    }

    let prefix = bin.parent()?;
    let is_marked = INSTALLATION_MARKERS
        .iter()
        .any(|marker| lookup::is_dir(prefix.join(marker)));
    (is_marked && !is_shared(prefix)).then_some(prefix)
}

/// Returns whether a directory is too broad to expose as a whole: `~/.local`, `/tmp`, `/var/tmp`,
/// or one of their ancestors.
pub(crate) fn is_shared(dir: &Path) -> bool {
    let dir = real_path(dir);
    let local = env::home_dir().map(|home| real_path(&home).join(".local"));
    local.is_some_and(|local| local.starts_with(&dir))
        || TMP_DIRS.iter().any(|tmp| Path::new(tmp).starts_with(&dir))
}

/// Returns the canonical form of `path`, or `path` itself if it has none.
pub(super) fn real_path(path: &Path) -> PathBuf {
    lookup::canonicalize(path).unwrap_or_else(|| path.to_owned())
}

/// Returns the canonical form of the longest part of `path` that exists, followed by the rest.
fn future_path(path: &Path) -> PathBuf {
    let resolve = |part: &Path| {
        let rest = path.strip_prefix(part).ok()?;
        let mut real = lookup::canonicalize(part)?;
        real.extend(rest);
        Some(real)
    };
    let resolved = path.ancestors().find_map(resolve);
    resolved.unwrap_or_else(|| path.to_owned())
}

/// Returns whether the harness may tell anything about the file at `path`, which `program` names.
/// The links and the shebang of a submission can lead to the teacher's files.
pub(crate) fn may_inspect(path: &Path, program: &Program, settings: &Settings) -> bool {
    if settings.trust() != Trust::Submission || settings.layers.is_none() {
        return true;
    }

    let mut view = base_view(settings).clone();
    add_program(&mut view, program, settings);
    view.set_access(Access::Read, program.writable_sources());
    view.set_access(Access::Read, &settings.flags.sandbox_read);
    matches!(
        view.access(&future_path(path)),
        Access::Read | Access::Write
    )
}

/// Returns whether `path` stays beneath `dir` while its symbolic links are resolved. That includes
/// a path that does not exist.
pub(crate) fn is_within(path: &Path, dir: &Path) -> bool {
    let Ok(relative) = path.strip_prefix(dir) else {
        return false;
    };
    match UntrustedDir::open(dir).and_then(|dir| dir.metadata(relative)) {
        Ok(_) => true,
        Err(error) => {
            lookup::record(path, &error);
            matches!(
                error.kind(),
                io::ErrorKind::NotFound | io::ErrorKind::NotADirectory
            )
        }
    }
}

/// Returns the directory for Splitbrain's private per-user state, which is hidden from programs.
pub(crate) fn state_dir() -> Option<PathBuf> {
    xdg_dir("XDG_STATE_HOME", ".local/state")
}

/// Returns the directory for Splitbrain's per-user caches.
pub(crate) fn cache_dir() -> Option<PathBuf> {
    xdg_dir("XDG_CACHE_HOME", ".cache")
}

/// Creates `dir` and its parents. Whatever the umask is, no other user can write to them.
pub(crate) fn create_cache_dir(dir: &Path) -> io::Result<()> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o755)
        .create(dir)
}

/// Creates the per-user cache `name`, and returns its directory.
pub(crate) fn user_cache(name: &str) -> io::Result<PathBuf> {
    if let Some(caches) = cache_dir() {
        let dir = caches.join(name);
        let exists = create_cache_dir(&dir).is_ok();
        if exists && access(&dir, AccessFlags::W_OK).is_ok() {
            return Ok(dir);
        }
    }

    // The home directory may be read-only, as in some containers.
    let dir = shared_work_root()?.join(name);
    fs::create_dir_all(&dir)?;
    Ok(dir)
}

/// Returns the `splitbrain` subdirectory of the XDG base directory in `variable`. The base defaults
/// to `home_fallback` inside the home directory.
fn xdg_dir(variable: &str, home_fallback: &str) -> Option<PathBuf> {
    let base = match env::var_os(variable).map(PathBuf::from) {
        Some(dir) if dir.is_absolute() => dir,
        _ => env::home_dir()?.join(home_fallback),
    };
    Some(base.join("splitbrain"))
}

/// Returns the copy of a submission or of a built project that contains `path`.
pub(crate) fn submission_root(path: &Path) -> Option<&Path> {
    let is_marked = |dir: &&Path| {
        dir.is_absolute() && lookup::is_file(dir.with_added_extension(SUBMISSION_MARKER_EXTENSION))
    };
    path.ancestors().filter(is_marked).last()
}
