//! Builds the environment of the programs under test from an allowlist of variables that locate and
//! configure runtimes.
//!
//! The allowlist keeps out secrets, and variables such as `PYTHONUNBUFFERED` that could change a
//! verdict.

use std::collections::BTreeMap;
use std::env;
use std::ffi::{OsStr, OsString};
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use results::document::WithheldValue;
use sandbox::lookup;

use super::Trust;
use crate::os::dir_entries;
use crate::program::environment::{RecordedVariables, env_var, own_recorded_values};
use crate::program::{Program, Settings};

/// Variables that name the directories of runtimes and packages, which programs may read.
const LOCATION_VARS: &[&str] = &[
    "ASDF_DATA_DIR",
    "ASDF_DIR",
    "BUNDLE_PATH",
    "CLASSPATH",
    "DOTNET_ROOT",
    "GEM_HOME",
    "GEM_PATH",
    "GOROOT",
    "JAVA_HOME",
    "LD_LIBRARY_PATH",
    "NODE_PATH",
    "NVM_DIR",
    "PYENV_ROOT",
    "PYTHONHOME",
    "PYTHONPATH",
    "RBENV_ROOT",
    "RUBYLIB",
    "RUSTUP_HOME",
    "VIRTUAL_ENV",
];
/// Those of `LOCATION_VARS` that list the user's own modules.
const MODULE_VARS: [&str; 4] = ["CLASSPATH", "NODE_PATH", "PYTHONPATH", "RUBYLIB"];
/// Those of `LOCATION_VARS` that give the same executable another runtime.
const RUNTIME_VARS: [&str; 4] = ["GOROOT", "JAVA_HOME", "LD_LIBRARY_PATH", "PYTHONHOME"];
/// The endings of further variables by which runtimes find code, also among those of `--env`.
const SEARCH_PATH_SUFFIXES: [&str; 7] = [
    "PATH", "PERL5LIB", "PERLLIB", "_HOME", "_GEMFILE", "_PRELOAD", "USERBASE",
];
/// The other variables that programs inherit.
const CONFIG_VARS: &[&str] = &[
    "BUNDLE_GEMFILE",
    "GO111MODULE",
    "GOFLAGS",
    "GOTOOLCHAIN",
    "PATH",
    "PYENV_VERSION",
    "PYTHONUSERBASE",
    "RBENV_VERSION",
    "RUSTFLAGS",
    "RUSTUP_TOOLCHAIN",
    "RUST_LOG",
];
/// Programs inherit these too, except for submissions. They often hold the password of a proxy.
const JVM_VARS: [&str; 4] = [
    "JAVA_OPTS",
    "JAVA_TOOL_OPTIONS",
    "JDK_JAVA_OPTIONS",
    "_JAVA_OPTIONS",
];
/// The variables that select a C compiler, which `go test -race` also needs.
const COMPILER_VARS: [&str; 3] = ["CC", "CGO_ENABLED", "CXX"];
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

/// Prepended to `JAVA_TOOL_OPTIONS` in a sandbox without `/tmp`. The tracer adds it by itself.
const JAVA_TMPDIR: &str = "-Djava.io.tmpdir=. ";

type EnvVars = BTreeMap<String, OsString>;

/// Returns the variables of this process for a confined worker, which cannot look up the defaults
/// in the home directory.
pub(crate) fn current_environment(settings: &Settings) -> RecordedVariables {
    let to_text = |(name, value): (String, OsString)| (name, value.to_string_lossy().into_owned());
    RecordedVariables {
        values: inherited_vars(settings).into_iter().map(to_text).collect(),
        is_own: true,
        project_dir: env::current_dir().unwrap_or_default(),
    }
}

/// Returns the names that `--env` passes on, in this command or in the restored run.
pub(crate) fn passthrough_names(settings: &Settings) -> Vec<&str> {
    let mut names: Vec<_> = settings.flags.env.iter().map(String::as_str).collect();
    if let Some(values) = own_recorded_values(settings) {
        for (name, value) in values {
            if WithheldValue::parse(value).is_some() && allowed_names().all(|known| known != name) {
                names.push(name);
            }
        }
    }
    names
}

/// Returns the directories of the `file://` URLs in the variables of `--env`, such as a `GOPROXY`
/// without a server. Only downloads may read them.
pub(crate) fn local_mirrors(settings: &Settings) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for name in passthrough_names(settings) {
        let value = env::var(name).unwrap_or_default();
        for url in value.split([',', '|', ' ']) {
            if let Some(path) = url.strip_prefix("file://") {
                dirs.push(PathBuf::from(
                    &*percent_decode_str(path).decode_utf8_lossy(),
                ));
            }
        }
    }
    dirs.retain(|dir| dir.is_absolute());
    dirs
}

/// Passes on the user's choice of compiler, as if with `--env`. These variables are not in the
/// allowlist, because a teacher's values must not affect a grade.
pub(crate) fn pass_compiler_variables(settings: &mut Settings) {
    for name in COMPILER_VARS.map(str::to_owned) {
        if env::var_os(&name).is_some() && !settings.flags.env.contains(&name) {
            settings.flags.env.push(name);
        }
    }
}

/// The error for an argument of `--env` that has a value.
#[derive(Debug, thiserror::Error)]
#[error("expected only a variable name: put {assignment} before the command and pass --env {name}")]
pub(super) struct UnexpectedValue {
    assignment: String,
    name: String,
}

/// Parses the argument of `--env`, which must be a name without a value.
pub(super) fn parse_var_name(text: &str) -> Result<String, UnexpectedValue> {
    match text.split_once('=') {
        Some((name, _)) => Err(UnexpectedValue {
            assignment: text.to_owned(),
            name: name.to_owned(),
        }),
        None => Ok(text.to_owned()),
    }
}

fn allowed_names() -> impl Iterator<Item = &'static str> {
    [LOCATION_VARS, CONFIG_VARS, &JVM_VARS]
        .into_iter()
        .flatten()
        .copied()
}

/// Returns the allowlisted variables, with defaults for runtimes installed in the home directory.
fn inherited_vars(settings: &Settings) -> EnvVars {
    let mut vars = EnvVars::new();
    if own_recorded_values(settings).is_none()
        && let Some(home) = env::home_dir()
    {
        for (name, relative_dir, marker) in HOME_DEFAULTS {
            let dir = home.join(relative_dir);
            if lookup::exists(dir.join(marker)) {
                vars.insert(name.to_owned(), dir.into());
            }
        }
        if let Some(gem_path) = user_gem_path(&home) {
            vars.insert("GEM_PATH".to_owned(), gem_path);
        }
    }

    for name in allowed_names() {
        if let Some(value) = env_var(name, settings) {
            vars.insert(name.to_owned(), value);
        }
    }
    vars
}

/// Returns the allowlisted variables of someone else's run.
fn foreign_vars(recorded: &RecordedVariables) -> EnvVars {
    let mut vars = EnvVars::new();
    for name in allowed_names() {
        let value = match recorded.values.get(name) {
            Some(text) if WithheldValue::parse(text).is_some() => env::var_os(name),
            text => text.map(OsString::from),
        };
        if let Some(value) = value {
            vars.insert(name.to_owned(), value);
        }
    }
    vars
}

/// Returns a `GEM_PATH` with the directories of `gem install --user-install`. The trailing empty
/// entry selects the default directories.
fn user_gem_path(home: &Path) -> Option<OsString> {
    let mut dirs = Vec::new();
    for versions_dir in [".gem/ruby", ".local/share/gem/ruby"] {
        dirs.extend(dir_entries(&home.join(versions_dir)).map(|entry| entry.path()));
    }
    if dirs.is_empty() {
        return None;
    }

    dirs.push(PathBuf::new());
    env::join_paths(dirs).ok()
}

/// Returns the runtime and package directories that the inherited variables refer to.
pub(super) fn runtime_dirs(settings: &Settings) -> impl Iterator<Item = PathBuf> {
    let vars = inherited_vars(settings);
    let mut dirs: Vec<PathBuf> = LOCATION_VARS
        .iter()
        .filter_map(|name| vars.get(*name))
        .flat_map(env::split_paths)
        .collect();
    if let Some(base) = vars.get("PYTHONUSERBASE") {
        dirs.push(Path::new(base).join("lib"));
    }

    // `lib/*` in a class path means the archives in `lib`.
    for dir in &mut dirs {
        if dir.ends_with("*") {
            dir.set_file_name("");
        }
    }
    dirs.into_iter().filter(|dir| dir.is_absolute())
}

/// Returns the directories in the user's home that runtimes use once they exist.
pub(crate) fn home_runtime_dirs() -> impl Iterator<Item = PathBuf> {
    env::home_dir()
        .into_iter()
        .flat_map(|home| HOME_DEFAULTS.map(|(_, base, dir)| home.join(base).join(dir)))
}

/// Returns the prefix of `pip install --user`.
pub(super) fn python_user_base(settings: &Settings) -> Option<PathBuf> {
    let base = PathBuf::from(inherited_vars(settings).remove("PYTHONUSERBASE")?);
    base.is_absolute().then_some(base)
}

/// Returns the absolute paths in which runtimes look for the user's modules.
pub(super) fn module_dirs(settings: &Settings) -> Vec<PathBuf> {
    let mut dirs = Vec::new();
    for value in MODULE_VARS
        .into_iter()
        .filter_map(|name| env_var(name, settings))
    {
        for entry in value.to_string_lossy().split(':') {
            dirs.push(PathBuf::from(entry.trim_end_matches('*')));
        }
    }
    dirs.retain(|dir| dir.is_absolute());
    dirs
}

/// Returns the inherited variables whose values are inputs of a result. The others only locate
/// files, and differ between equivalent machines.
pub(crate) fn input_variables(settings: &Settings) -> EnvVars {
    let mut vars = inherited_vars(settings);
    vars.retain(|name, value| {
        let is_location = value.as_encoded_bytes().starts_with(b"/") || name == "PATH";
        !is_location || RUNTIME_VARS.contains(&name.as_str())
    });

    for name in passthrough_names(settings) {
        if let Some(value) = env::var_os(name) {
            vars.insert(name.to_owned(), value);
        }
    }
    vars
}

/// Returns the complete environment of a program. `home` is the default of `HOME` and `TMPDIR`.
pub(crate) fn program_environment(
    program: &Program,
    home: &Path,
    is_traced: bool,
    settings: &Settings,
) -> EnvVars {
    let mut vars = match settings.variables() {
        Some(recorded) if is_traced && !recorded.is_own => foreign_vars(recorded),
        _ => inherited_vars(settings),
    };

    if settings.trust() == Trust::Submission {
        vars.retain(|name, _| !JVM_VARS.contains(&name.as_str()));
    }

    for (name, value) in FIXED_VARS {
        vars.insert(name.to_owned(), value.into());
    }
    vars.insert("HOME".to_owned(), home.into());
    vars.insert("TMPDIR".to_owned(), home.into());
    if let Some(name) = super::grading::marker_variable(settings) {
        vars.insert(name.to_owned(), "1".into());
    }

    if !is_traced
        && let Some(layers) = settings.layers
        && !layers.namespaces
        && layers.landlock_abi > 0
    {
        // `/tmp` is inaccessible, and Java ignores `TMPDIR`. The user's options come later, so they
        // take precedence.
        let mut options = OsString::from(JAVA_TMPDIR);
        if let Some(user_options) = vars.get("JAVA_TOOL_OPTIONS") {
            options.push(user_options);
        }
        vars.insert("JAVA_TOOL_OPTIONS".to_owned(), options);
    }

    for name in passthrough_names(settings) {
        if let Some(value) = env::var_os(name) {
            vars.insert(name.to_owned(), value);
        }
    }
    for dir in &program.search_dirs {
        let path = vars
            .entry("PATH".to_owned())
            .or_insert_with(|| "/usr/bin:/bin".into());
        path.push(":");
        path.push(dir);
    }
    if program.private_dir.is_some() {
        remove_relative_paths(&mut vars);
    }
    for (name, value) in &program.env {
        vars.insert(name.clone(), value.into());
    }
    vars
}

/// Removes the relative entries of all search paths, which would lead a judge into the submission.
/// An empty entry is relative too.
fn remove_relative_paths(vars: &mut EnvVars) {
    vars.retain(|name, value| {
        let is_search_path = LOCATION_VARS.contains(&name.as_str())
            || SEARCH_PATH_SUFFIXES
                .iter()
                .any(|suffix| name.ends_with(suffix));
        if !is_search_path {
            return true;
        }

        let keeps_default_gems = name == "GEM_PATH" && value.as_encoded_bytes().ends_with(b":");
        let dirs = env::split_paths(value).filter(|dir| dir.is_absolute());
        *value = env::join_paths(dirs).unwrap_or_default();
        if keeps_default_gems && !value.is_empty() {
            value.push(":");
        }
        !value.is_empty()
    });
}

/// Returns whether the user's shell has provided the variable `name` of `program`, and may have put
/// a secret into its `value`. A search path has none, and a replay needs it to find the same files.
pub(crate) fn may_be_secret(
    name: &str,
    value: &OsStr,
    program: &Program,
    settings: &Settings,
) -> bool {
    let is_path = |entry: PathBuf| {
        entry.is_absolute() || entry.as_os_str().is_empty() || lookup::exists(entry)
    };
    let is_inherited = allowed_names().any(|known| known == name);
    let is_replaced = program.env.iter().any(|(own, _)| own == name);
    passthrough_names(settings).contains(&name)
        || (is_inherited && !is_replaced && !env::split_paths(value).all(is_path))
}
