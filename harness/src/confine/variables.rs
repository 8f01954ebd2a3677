//! The environment variables of programs, by their exact names: those that locate runtimes. No
//! secret gets through, and nothing that changes a verdict, as `PYTHONUNBUFFERED` would.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::files::user_dir;
use crate::supervisor::{GoCache, Program};

/// Variables that name the directories of runtimes and packages, which programs may read.
const LOCATIONS: &str = "ASDF_DATA_DIR ASDF_DIR BUNDLE_PATH CLASSPATH DOTNET_ROOT GEM_HOME GEM_PATH \
                         GOROOT JAVA_HOME LD_LIBRARY_PATH NODE_PATH NVM_DIR PYENV_ROOT PYTHONHOME \
                         PYTHONPATH RBENV_ROOT RUBYLIB RUSTUP_HOME VIRTUAL_ENV";
/// The other variables that are kept.
const SETTINGS: &str = "BUNDLE_GEMFILE GO111MODULE GOFLAGS GOTOOLCHAIN JAVA_OPTS JAVA_TOOL_OPTIONS \
                        JDK_JAVA_OPTIONS PATH PYENV_VERSION PYTHONUSERBASE RBENV_VERSION RUSTFLAGS \
                        RUSTUP_TOOLCHAIN _JAVA_OPTIONS";
/// What runtimes would look for in the user's home directory: a variable, its value there, and what
/// must exist in that.
const AT_HOME: [(&str, &str, &str); 3] = [
    ("ASDF_DATA_DIR", ".asdf", "installs"),
    ("PYTHONUSERBASE", ".local", "lib"),
    ("RUSTUP_HOME", ".rustup", "toolchains"),
];
/// Byte code written by a first run would change a second one.
const FIXED: [(&str, &str); 2] = [("LANG", "C.UTF-8"), ("PYTHONDONTWRITEBYTECODE", "1")];

/// A node's directory, by a path that is the same in every run.
pub(crate) const OWN_DIRECTORY: &str = "/proc/self/cwd";

/// Recorded in place of the value of a variable that `--env` passes on, which may be a secret.
const NOT_RECORDED: &str = "(not recorded)";
/// Prepended to `JAVA_TOOL_OPTIONS` in a sandbox without `/tmp`.
const JAVA_TMPDIR: &str = "-Djava.io.tmpdir=. ";

type Variables = BTreeMap<String, OsString>;

/// The variables of the run that this process replays.
static RESTORED: OnceLock<BTreeMap<String, String>> = OnceLock::new();

/// Gives programs the variables of a recorded run instead of those of this process. Must be called
/// before the first program starts, and only for a trusted run: the variables select code to load
/// and directories that the sandbox exposes.
pub(crate) fn restore_environment(recorded: &BTreeMap<String, String>) {
    RESTORED.get_or_init(|| recorded.clone());
}

/// Returns a variable from the restored environment if there is one, or else from this process.
pub(crate) fn variable(name: &str) -> Option<OsString> {
    match RESTORED.get().map(|all| all.get(name)) {
        Some(None) => None,
        Some(Some(value)) if value != NOT_RECORDED => Some(value.into()),
        _ => env::var_os(name),
    }
}

/// Returns the names that `--env` passes on, in this command or in the restored run.
fn passed() -> impl Iterator<Item = &'static str> {
    let restored = RESTORED.get().into_iter().flatten();
    let restored = restored.filter_map(|(name, value)| (value == NOT_RECORDED).then_some(name));
    super::passed().iter().chain(restored).map(String::as_str)
}

/// The argument of `--env`.
pub(super) fn name(text: &str) -> Result<String, String> {
    match text.split_once('=') {
        Some((name, _)) => Err(format!(
            "expected only a variable name: put {text} before the command and pass --env {name}"
        )),
        None => Ok(text.to_owned()),
    }
}

fn kept() -> Variables {
    let names = LOCATIONS.split(' ').chain(SETTINGS.split(' '));
    let inherited = names.filter_map(|name| Some((name.to_owned(), variable(name)?)));
    if RESTORED.get().is_some() {
        return inherited.collect();
    }
    let at_home = AT_HOME.into_iter().filter_map(|(name, dir, mark)| {
        let dir = env::home_dir()?.join(dir);
        dir.join(mark)
            .exists()
            .then(|| (name.to_owned(), dir.into()))
    });
    at_home
        .chain(user_gems().map(|dirs| ("GEM_PATH".to_owned(), dirs)))
        .chain(inherited)
        .collect()
}

/// Where `gem install --user-install` has put packages. The empty entry stands for the usual ones.
fn user_gems() -> Option<OsString> {
    let home = env::home_dir()?;
    let versions = [".gem/ruby", ".local/share/gem/ruby"].map(|dir| home.join(dir).read_dir());
    let dirs = versions
        .into_iter()
        .flatten()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    env::join_paths(dirs.chain([PathBuf::new()]))
        .ok()
        .filter(|dirs| !dirs.is_empty())
}

/// The directories that the variables name.
pub(super) fn locations() -> impl Iterator<Item = PathBuf> {
    let kept = kept();
    let lists = LOCATIONS.split(' ').filter_map(|name| kept.get(name));
    let packages = kept
        .get("PYTHONUSERBASE")
        .map(|base| Path::new(base).join("lib"));
    let all: Vec<PathBuf> = lists.flat_map(env::split_paths).chain(packages).collect();
    // `lib/*` in a class path means the archives in `lib`.
    let dirs = all.into_iter().map(|dir| {
        if dir.ends_with("*") {
            dir.with_file_name("")
        } else {
            dir
        }
    });
    dirs.filter(|dir| dir.is_absolute())
}

/// Go's caches of compiled packages and of modules, by their variables, as far as they can be made.
pub(super) fn go_caches() -> impl Iterator<Item = (&'static str, PathBuf)> {
    let modules = env::var_os("GOMODCACHE")
        .map(PathBuf::from)
        .or_else(|| Some(env::home_dir()?.join("go/pkg/mod")));
    let own = |name| Some(user_dir("XDG_CACHE_HOME", ".cache")?.join(name));
    let all = [
        ("GOCACHE", own("go-build")),
        (
            "GOMODCACHE",
            modules.filter(|dir| dir.exists()).or(own("go-mod")),
        ),
    ];
    let known = all.into_iter().filter_map(|(name, dir)| Some((name, dir?)));
    known.filter(|(_, dir)| std::fs::create_dir_all(dir).is_ok())
}

/// The whole environment of a program whose own directory is `home`.
pub(crate) fn environment(program: &Program, home: &Path) -> Variables {
    let mut all = kept();
    all.extend(FIXED.map(|(name, value)| (name.to_owned(), value.into())));
    all.extend(["HOME", "TMPDIR"].map(|name| (name.to_owned(), home.into())));
    if program.go_cache != GoCache::Own {
        all.extend(go_caches().map(|(name, dir)| (name.to_owned(), dir.into())));
    }
    if super::layers().is_some_and(|layers| !layers.namespaces && layers.landlock > 0) {
        // There is no `/tmp`, and Java ignores `TMPDIR`. Options of the user come later, and win.
        let options = all.entry("JAVA_TOOL_OPTIONS".to_owned()).or_default();
        if !options.to_string_lossy().starts_with(JAVA_TMPDIR) {
            *options = [JAVA_TMPDIR.as_ref(), &**options].join("".as_ref());
        }
    }
    if program.go_cache == GoCache::Reads {
        // Go would write an index of sources as soon as they are two seconds old.
        all.insert("GODEBUG".to_owned(), "goindex=0".into());
    }
    all.extend(passed().filter_map(|name| Some((name.to_owned(), env::var_os(name)?))));
    all.extend(
        program
            .env
            .iter()
            .map(|(name, value)| (name.clone(), value.into())),
    );
    all
}

/// The environment for the record of a run, which may be handed on: without the values of `--env`.
pub(crate) fn recorded_environment(program: &Program) -> BTreeMap<String, String> {
    let shown = |(name, value): (String, OsString)| match passed().any(|passed| passed == name) {
        true => (name, NOT_RECORDED.to_owned()),
        false => (name, value.to_string_lossy().into_owned()),
    };
    environment(program, OWN_DIRECTORY.as_ref())
        .into_iter()
        .map(shown)
        .collect()
}
