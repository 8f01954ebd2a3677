//! What a program can read: the system, runtimes with their packages, and its own folder.

use std::collections::BTreeSet;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use sandbox::{Access, View};

use super::Settings;
use super::variables::{go_caches, locations};
use crate::environment::interpreters_of;
use crate::supervisor::{GoCache, Program, find_in_path};

/// Programs in `PATH` that are often links into an installation elsewhere.
const RUNTIMES: [&str; 7] = [
    "go",
    "java",
    "node",
    "python",
    "python3",
    "ruby",
    "splitbrain",
];
/// What an installation has beside `bin` or `shims`.
const MARKS: [&str; 4] = ["installs", "lib", "libexec", "versions"];
/// What a program's folder has for its owner only.
const NOT_OF_THE_PROGRAM: [&str; 5] = [".env", ".envrc", ".git", ".npmrc", "runs"];

/// What all programs can read.
static COMMON: LazyLock<View> = LazyLock::new(|| {
    let mut view = View::of_system();
    let path = super::variable("PATH").unwrap_or_default();
    for dir in env::split_paths(&path).filter(|dir| dir.is_absolute() && !is_shared(dir)) {
        view.set(Access::Read, installation(&dir).into_iter().chain([&*dir]));
    }
    for runtime in RUNTIMES
        .iter()
        .filter_map(|name| find_in_path(name.as_ref(), "/".as_ref()))
    {
        add_interpreter(&mut view, &runtime);
    }
    view.set(Access::Read, locations().filter(|dir| !is_shared(dir)));
    view.set(Access::Read, env::current_exe());
    view
});

/// The ending of an empty file beside the copy of a submission. By it `replay`, and any other
/// command that names a program in there, knows where the submission ends.
pub(crate) const HANDED_IN: &str = "handed-in";

/// The view of an anchored program, without the directories of its nodes.
pub(super) fn view(program: &Program, nodes_dir: &Path, settings: &Settings) -> View {
    let mut view = COMMON.clone();
    let here = env::current_dir().unwrap_or_default();
    let hidden = settings
        .hidden
        .iter()
        .map(PathBuf::as_path)
        .chain(nodes_dir.parent());
    view.set(Access::Hidden, hidden.filter(|dir| !is_shared(dir)));
    add_program(&mut view, program);
    match program.go_cache {
        GoCache::Own => {}
        GoCache::Reads => view.set(Access::Read, go_caches().map(|(_, dir)| dir)),
        GoCache::Fills => view.set(Access::Write, go_caches().map(|(_, dir)| dir)),
    }
    view.set(
        Access::Read,
        program.dir.as_ref().map(|_| "/etc/resolv.conf"),
    );
    view.set(
        Access::Hidden,
        NOT_OF_THE_PROGRAM
            .map(|name| here.join(name))
            .iter()
            .filter(|path| is_private(path)),
    );
    view.set(Access::Read, &settings.flags.sandbox_read);
    view.set(
        Access::Hidden,
        state_dir()
            .into_iter()
            .chain([crate::drive::work_root(), nodes_dir.to_owned()]),
    );
    view
}

/// Adds what the words of a program name. Names, links and first lines in a submission are a
/// stranger's, and open nothing but the submission.
fn add_program(view: &mut View, program: &Program) {
    if let Some(folder) = &program.folder {
        add_folder(view, folder);
    }
    for word in crate::run::program_words(program) {
        let above = Path::new(&word).ancestors().filter(|dir| dir.is_absolute());
        let is_submission = |dir: &&Path| {
            program.folder.as_deref() == Some(*dir) || dir.with_added_extension(HANDED_IN).is_file()
        };
        if let Some(submission) = above.filter(is_submission).last() {
            add_folder(view, submission);
            if is_shared(submission) {
                add_folder(view, word.as_ref());
            }
            continue;
        }
        // A class path has several paths, and patterns.
        let parts = word.split([':', '=']).chain([&*word]);
        let paths: BTreeSet<&Path> = parts
            .map(|part| Path::new(part.trim_end_matches('*')))
            .collect();
        for path in paths.into_iter().filter(|path| path.is_absolute()) {
            add_folder(view, path);
            if let Some(real) = path.canonicalize().ok().filter(|real| real != path) {
                add_folder(view, &real);
            }
            for interpreter in interpreters_of(path).into_iter().chain([path.to_owned()]) {
                add_interpreter(view, &interpreter);
            }
        }
    }
}

/// Adds a folder, or that of a file, and the packages that Node.js looks for above it.
fn add_folder(view: &mut View, path: &Path) {
    if !path.is_file() && (!path.is_dir() || is_shared(path)) {
        return;
    }
    let folder = path.parent().filter(|_| path.is_file()).unwrap_or(path);
    view.set(Access::Read, [path]);
    if is_shared(folder) {
        let beside = folder
            .read_dir()
            .into_iter()
            .flatten()
            .flatten()
            .map(|entry| entry.path());
        let is_module = |file: &PathBuf| {
            file.extension()
                .is_some_and(|ending| Some(ending) == path.extension())
        };
        view.set(
            Access::Read,
            beside.filter(is_module).filter(|file| !file.is_symlink()),
        );
    } else {
        view.set(Access::Read, [folder]);
        view.set(
            Access::Hidden,
            NOT_OF_THE_PROGRAM
                .map(|name| folder.join(name))
                .iter()
                .filter(|path| is_private(path)),
        );
    }
    let packages = folder
        .ancestors()
        .flat_map(|dir| ["node_modules", "package.json"].map(|name| dir.join(name)));
    view.set(Access::Read, packages.filter(|path| !path.is_symlink()));
}

/// `.env` may also be a virtual environment.
fn is_private(path: &Path) -> bool {
    !path.is_symlink() && !path.join("pyvenv.cfg").exists()
}

/// Adds the installation that an interpreter belongs to, and the one that it is a link into. A
/// stranger may have named it, so it opens nothing that does not look like one.
fn add_interpreter(view: &mut View, interpreter: &Path) {
    let Ok(real) = interpreter.canonicalize() else {
        return;
    };
    let name = real.file_name().unwrap_or_default().to_string_lossy();
    let is_runtime =
        RUNTIMES.contains(&name.trim_end_matches(|c: char| c == '.' || c.is_numeric()));
    let Some(prefix) = real.parent().and_then(installation).filter(|_| is_runtime) else {
        return;
    };
    view.set(Access::Read, [prefix, interpreter]);
    if let Some(dir) = interpreter
        .ancestors()
        .nth(2)
        .filter(|dir| dir.join("pyvenv.cfg").exists())
    {
        let parts = ["pyvenv.cfg", "lib", "lib64"].map(|part| dir.join(part));
        view.set(
            Access::Read,
            parts.iter().filter(|part| is_within(part, dir)),
        );
    }
}

/// The installation that a directory of programs belongs to: pyenv, nvm, a virtual environment.
fn installation(bin: &Path) -> Option<&Path> {
    let prefix = bin
        .parent()
        .filter(|_| bin.ends_with("bin") || bin.ends_with("shims"))?;
    let is_marked = MARKS.iter().any(|mark| prefix.join(mark).is_dir());
    (is_marked && !is_shared(prefix)).then_some(prefix)
}

/// Whether a directory holds much that is no program's: the home directory, `/tmp`, and above.
fn is_shared(dir: &Path) -> bool {
    let real = |dir: &Path| dir.canonicalize().unwrap_or_else(|_| dir.to_owned());
    let local = env::home_dir().map(|home| real(&home).join(".local"));
    let dir = real(dir);
    local
        .into_iter()
        .chain(["/tmp".into()])
        .any(|shared| shared.starts_with(&dir))
}

/// Whether a path stays below a directory when links are followed. One that is not there does.
pub(crate) fn is_within(path: &Path, dir: &Path) -> bool {
    let both = path
        .canonicalize()
        .and_then(|path| Ok((path, dir.canonicalize()?)));
    both.map_or_else(|_| !path.exists(), |(path, dir)| path.starts_with(dir))
}

/// Where Splitbrain keeps what only its user may know.
pub(crate) fn state_dir() -> Option<PathBuf> {
    user_dir("XDG_STATE_HOME", ".local/state")
}

/// Splitbrain's part of an XDG base directory.
pub(super) fn user_dir(variable: &str, below_home: &str) -> Option<PathBuf> {
    let named = env::var_os(variable)
        .map(PathBuf::from)
        .filter(|dir| dir.is_absolute());
    Some(
        named
            .or_else(|| Some(env::home_dir()?.join(below_home)))?
            .join("splitbrain"),
    )
}
