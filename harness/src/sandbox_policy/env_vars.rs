//! Builds the environment of the programs under test from an allowlist of variables that locate and
//! configure runtimes.
//!
//! The allowlist keeps out secrets, and variables such as `PYTHONUNBUFFERED` that could change a
//! verdict.

use std::collections::BTreeMap;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use crate::program::Program;
use crate::program::environment::{
    NOT_RECORDED, RecordedVariables, env_var, own_recorded_values, restored_environment,
};

/// Variables that name the directories of runtimes and packages, which programs may read.
const LOCATION_VARS: &str = "ASDF_DATA_DIR ASDF_DIR BUNDLE_PATH CLASSPATH DOTNET_ROOT GEM_HOME GEM_PATH \
                         GOROOT JAVA_HOME LD_LIBRARY_PATH NODE_PATH NVM_DIR PYENV_ROOT PYTHONHOME \
                         PYTHONPATH RBENV_ROOT RUBYLIB RUSTUP_HOME VIRTUAL_ENV";
/// The other variables that programs inherit.
const CONFIG_VARS: &str = "BUNDLE_GEMFILE GO111MODULE GOFLAGS GOTOOLCHAIN JAVA_OPTS JAVA_TOOL_OPTIONS \
                        JDK_JAVA_OPTIONS PATH PYENV_VERSION PYTHONUSERBASE RBENV_VERSION RUSTFLAGS \
                        RUSTUP_TOOLCHAIN _JAVA_OPTIONS";
/// Defaults for runtimes that would otherwise search the user's home directory. Each entry is a
/// variable, its value relative to the home directory, and a subdirectory that must exist there.
const HOME_DEFAULTS: [(&str, &str, &str); 3] = [
    ("ASDF_DATA_DIR", ".asdf", "installs"),
    ("PYTHONUSERBASE", ".local", "lib"),
    ("RUSTUP_HOME", ".rustup", "toolchains"),
];
/// Variables that are always set. Python bytecode caching is disabled, because a cache from one run
/// would affect the next.
const FIXED_VARS: [(&str, &str); 4] = [
    // The leak detector fails in a traced or sandboxed process.
    ("ASAN_OPTIONS", "detect_leaks=0"),
    ("LANG", "C.UTF-8"),
    // pdb would read messages as commands. `splitbrain debug` overrides this.
    ("PYTHONBREAKPOINT", "0"),
    ("PYTHONDONTWRITEBYTECODE", "1"),
];

/// A path to a node's working directory that is the same in every run.
pub(crate) const STABLE_CWD_PATH: &str = "/proc/self/cwd";

/// Prepended to `JAVA_TOOL_OPTIONS` in a sandbox without `/tmp`. The tracer adds it by itself.
const JAVA_TMPDIR: &str = "-Djava.io.tmpdir=. ";

type EnvVars = BTreeMap<String, OsString>;

/// Returns the variables of this process for a confined worker, which cannot look up the defaults
/// in the home directory.
pub(crate) fn current_environment() -> RecordedVariables {
    let to_text = |(name, value): (String, OsString)| (name, value.to_string_lossy().into_owned());
    RecordedVariables {
        values: inherited_vars().into_iter().map(to_text).collect(),
        is_own: true,
        project_dir: env::current_dir().unwrap_or_default(),
    }
}

/// Returns the names that `--env` passes on, in this command or in the restored run.
fn passthrough_names() -> impl Iterator<Item = &'static str> {
    let restored = own_recorded_values().into_iter().flatten();
    let restored = restored.filter_map(|(name, value)| (value == NOT_RECORDED).then_some(name));
    super::env_flag_names()
        .iter()
        .chain(restored)
        .map(String::as_str)
}

/// Parses the argument of `--env`, which must be a name without a value.
pub(super) fn parse_var_name(text: &str) -> Result<String, String> {
    match text.split_once('=') {
        Some((name, _)) => Err(format!(
            "expected only a variable name: put {text} before the command and pass --env {name}"
        )),
        None => Ok(text.to_owned()),
    }
}

fn allowed_names() -> impl Iterator<Item = &'static str> {
    LOCATION_VARS.split(' ').chain(CONFIG_VARS.split(' '))
}

/// Returns the allowlisted variables, with defaults for runtimes installed in the home directory.
fn inherited_vars() -> EnvVars {
    let inherited = allowed_names().filter_map(|name| Some((name.to_owned(), env_var(name)?)));
    if own_recorded_values().is_some() {
        return inherited.collect();
    }
    let home_defaults = HOME_DEFAULTS.into_iter().filter_map(|(name, dir, marker)| {
        let dir = env::home_dir()?.join(dir);
        dir.join(marker)
            .exists()
            .then(|| (name.to_owned(), dir.into()))
    });
    home_defaults
        .chain(user_gem_path().map(|dirs| ("GEM_PATH".to_owned(), dirs)))
        .chain(inherited)
        .collect()
}

/// Returns a `GEM_PATH` with the directories of `gem install --user-install`. The trailing empty
/// entry selects the default directories.
fn user_gem_path() -> Option<OsString> {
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

/// Returns the runtime and package directories that the inherited variables refer to.
pub(super) fn runtime_dirs() -> impl Iterator<Item = PathBuf> {
    let vars = inherited_vars();
    let lists = LOCATION_VARS.split(' ').filter_map(|name| vars.get(name));
    let packages = vars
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

/// Returns the complete environment of a program, with `HOME` and `TMPDIR` set to `home`.
pub(crate) fn program_environment(program: &Program, home: &Path) -> EnvVars {
    let is_traced = home == Path::new(STABLE_CWD_PATH);
    let mut vars = match restored_environment().filter(|it| is_traced && !it.is_own) {
        Some(recorded) => allowed_names()
            .filter_map(|it| Some((it.to_owned(), recorded.values.get(it)?.into())))
            .collect(),
        None => inherited_vars(),
    };
    vars.extend(FIXED_VARS.map(|(name, value)| (name.to_owned(), value.into())));
    vars.extend(["HOME", "TMPDIR"].map(|name| (name.to_owned(), home.into())));
    vars.extend(super::grading::marker_variable());

    if !is_traced
        && super::active_layers()
            .is_some_and(|layers| !layers.namespaces && layers.landlock_abi > 0)
    {
        // `/tmp` is inaccessible, and Java ignores `TMPDIR`. The user's options come later, so they
        // take precedence.
        let options = vars.entry("JAVA_TOOL_OPTIONS".to_owned()).or_default();
        *options = [JAVA_TMPDIR.as_ref(), &**options].join("".as_ref());
    }
    vars.extend(passthrough_names().filter_map(|name| Some((name.to_owned(), env::var_os(name)?))));
    vars.extend(
        program
            .env
            .iter()
            .map(|(name, value)| (name.clone(), value.into())),
    );
    vars
}

/// Returns the environment to store with a run. The values of `--env` variables are redacted,
/// because the run may be shared.
pub(crate) fn recorded_environment(program: &Program) -> BTreeMap<String, String> {
    let redact = |(name, value): (String, OsString)| match passthrough_names()
        .any(|passed| passed == name)
    {
        true => (name, NOT_RECORDED.to_owned()),
        false => (name, value.to_string_lossy().into_owned()),
    };
    program_environment(program, STABLE_CWD_PATH.as_ref())
        .into_iter()
        .map(redact)
        .collect()
}
