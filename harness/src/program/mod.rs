//! The program to run, with its paths resolved before any change of directory.
//!
//! - `settings`: the sandbox, the trust and the variables that apply to all programs of a command.
//! - `files`: the files that belong to a project.
//! - `grant`: the paths that a program may access.
//! - `environment`, `shims`: the variables by which programs are found.
//! - `go_env`: the directories of the user's Go caches.
//! - `file_head`, `executable`, `shebang`, `language`: recognize the kind of a program.
//! - `preflight`, `start_error`: explain why a program cannot be started.
//! - `sandbox_policy`: the files, variables and resources that a program gets.
//! - `fingerprint`: hashes the inputs of a result, to decide whether it can be reused.
//! - `cache`: limits the size of the user's caches.
//! - [`diagnose`]: reads stack traces, assertions and the output of tests.

pub(crate) mod cache;
pub mod diagnose;
pub(crate) mod environment;
mod executable;
mod file_head;
pub(crate) mod files;
pub(crate) mod fingerprint;
mod go_env;
mod grant;
mod language;
mod preflight;
pub(crate) mod sandbox_policy;
pub(crate) mod settings;
mod shebang;
mod shims;
mod start_error;

use std::env;
use std::path::{Path, PathBuf};

use sandbox::lookup;

pub(crate) use executable::is_executable_format;
pub(crate) use file_head::{HEAD_BYTES, read_head};
pub(crate) use go_env::{go_build_cache, go_module_cache};
pub use grant::{DerivedArgs, Grant};
pub(crate) use preflight::check_tool;
pub use settings::Settings;
pub(crate) use shebang::{Shebang, shebang_interpreters};

/// The program that the user asked to run.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Program {
    /// A path, or a bare name that is looked up in `PATH`.
    pub bin: PathBuf,
    /// The first arguments, which Splitbrain has derived from the files of a project.
    pub derived_args: DerivedArgs,
    /// The remaining arguments, which the user wrote. The program may read the paths among them.
    pub args: Vec<String>,
    /// Environment variables to set in addition to those that every program gets.
    pub env: Vec<(String, String)>,
    /// Directories to append to `PATH`.
    #[serde(default)]
    pub search_dirs: Vec<PathBuf>,
    /// The working directory. By default each node gets its own. If set, a relative `bin` is
    /// resolved against it and the arguments are left unchanged.
    pub dir: Option<PathBuf>,
    /// The submission directory, which the program may read. Defaults to the directory that
    /// contains the program.
    pub folder: Option<PathBuf>,
    /// Further paths that the program may access.
    pub grants: Vec<Grant>,
    /// The directory of the programs that a scenario runs. If `bin` is not empty, it replaces the
    /// scenario's background processes.
    #[serde(default)]
    pub cluster_dir: Option<PathBuf>,
    /// Whether the program has no network although it has a `dir`.
    pub is_offline: bool,
    /// Whether this is a build or a download.
    #[serde(default)]
    pub is_build: bool,
    /// The directory for the temporary files of a program that distrusts its project. It also
    /// follows no links in its provided directories, which could lead to its own files.
    pub private_dir: Option<PathBuf>,
    /// Whether the program runs as the user `nobody` when Splitbrain is root, because some servers
    /// refuse root. It then owns all of root's files. Requires user namespaces.
    #[serde(default)]
    pub is_unprivileged: bool,
    /// Whether this is a project's own test command, which has its folder to itself.
    #[serde(default)]
    pub is_test_command: bool,
    /// The source file, directory or archive that this program was prepared from, with the user's
    /// arguments. `None` if the user named the program itself.
    pub source: Option<Box<Self>>,
    /// The part of this command that Splitbrain had to guess, with a remedy. It may be the reason
    /// why the program exits at once.
    #[serde(default)]
    pub guess: Option<String>,
    /// The failure of an optional step of the build, with a remedy. It may be the reason why the
    /// program does not work.
    #[serde(default)]
    pub omission: Option<String>,
    /// The way to build the program again with a race detector, if its language has one.
    #[serde(default)]
    pub race_build: Option<Box<RaceBuild>>,
}

/// The inputs of a build with a race detector.
#[derive(Debug, Clone, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct RaceBuild {
    /// The copy of the project in which the program was built.
    pub(crate) copy: PathBuf,
    /// The entry point, relative to `copy`.
    pub(crate) entry: PathBuf,
    pub(crate) build_limit_s: u32,
}

impl Program {
    /// Creates a program that runs in each node's own directory.
    #[must_use]
    pub fn new(bin: impl Into<PathBuf>, args: &[String]) -> Self {
        Self {
            bin: bin.into(),
            args: args.to_vec(),
            ..Default::default()
        }
    }

    /// Creates a program whose arguments depend on a project, and therefore grant nothing.
    #[must_use]
    pub fn with_derived_args(bin: impl Into<PathBuf>, args: Vec<String>) -> Self {
        Self {
            bin: bin.into(),
            derived_args: args.into(),
            ..Default::default()
        }
    }

    /// Appends arguments that the user wrote, also to the form that a plan records.
    pub fn push_args(&mut self, args: &[String]) {
        self.args.extend_from_slice(args);
        if let Some(source) = &mut self.source {
            source.push_args(args);
        }
    }

    /// Returns the arguments with which the program starts.
    #[must_use]
    pub fn all_args(&self) -> Vec<String> {
        self.derived_args.followed_by(&self.args)
    }

    /// Returns `grants`, and those that the user's words make. The paths must be absolute.
    #[must_use]
    pub fn all_grants(&self) -> Vec<Grant> {
        let mut named = Vec::new();
        if self.bin.is_absolute() {
            named.push(Grant::Named(self.bin.clone()));
        }
        for arg in &self.args {
            named.extend(Grant::from_user_word(arg));
        }

        // Without a project, any word may name the code, as in `python3 node.py`.
        if self.folder.is_none() && self.has_bin() {
            for grant in &mut named {
                *grant = Grant::Code(grant.path().to_owned());
            }
        }
        [self.grants.clone(), named].concat()
    }

    /// Returns the directories that the harness provides for reading, such as copies of a project.
    pub(crate) fn provided_dirs(&self) -> Vec<&PathBuf> {
        let mut dirs = Vec::from_iter(&self.folder);
        for grant in &self.grants {
            if let Grant::Read(dir) = grant {
                dirs.push(dir);
            }
        }
        dirs
    }

    /// Returns the top of the sources to which the program may write, if there are any.
    pub(crate) fn writable_sources(&self) -> Option<&Path> {
        if self.is_test_command {
            self.folder.as_deref()
        } else {
            self.dir.as_deref()
        }
    }

    /// Sets the directory of a scenario's programs.
    #[must_use]
    pub fn with_cluster_dir(mut self, dir: Option<PathBuf>) -> Self {
        if let Some(source) = &mut self.source {
            source.cluster_dir.clone_from(&dir);
        }
        self.cluster_dir = dir;
        self
    }

    /// Returns whether there is an executable, and not only the directory of a scenario's programs.
    #[must_use]
    pub fn has_bin(&self) -> bool {
        !self.bin.as_os_str().is_empty()
    }

    /// Returns the program as the user named it. Plans and commands record this form, so that a
    /// replay builds the current sources.
    #[must_use]
    pub fn as_given(&self) -> &Self {
        self.source.as_deref().unwrap_or(self)
    }

    /// Returns a copy for one suite item, with the placeholders `{item}` and `{workload}`
    /// substituted in its arguments. Its path stays, because a submission may have chosen it.
    #[must_use]
    pub fn for_item(&self, item: &str, workload: &str) -> Self {
        let fill = |text: &String| fill_placeholders(text, item, workload);
        Self {
            args: self.args.iter().map(fill).collect(),
            source: self
                .source
                .as_ref()
                .map(|source| Box::new(source.for_item(item, workload))),
            ..self.clone()
        }
    }

    /// Like [`Self::for_item`], but also substitutes them in the path, which must be the user's.
    #[must_use]
    pub(crate) fn given_for_item(&self, item: &str, workload: &str) -> Self {
        let mut program = self.for_item(item, workload);
        if let Some(bin) = self.bin.to_str() {
            program.bin = fill_placeholders(bin, item, workload).into();
        }
        program
    }

    /// Returns a copy whose paths are resolved against `base`. This is needed because each node
    /// runs in its own directory.
    ///
    /// Symbolic links are not resolved, because Python locates its virtual environment by the
    /// link's path. An argument that names an existing path (`node.py`, `./config`, `.`) also
    /// becomes absolute, so that `--bin python3 -- node.py` works. A bare name without an extension
    /// that is found in neither `PATH` nor `base` is left unchanged.
    #[must_use]
    pub fn to_absolute(&self, base: &Path, settings: &Settings) -> Self {
        let folder = self
            .folder
            .as_ref()
            .map(|folder| normalize(base.join(folder)));
        if let Some(dir) = &self.dir {
            let dir = base.join(dir);
            return Self {
                bin: self.resolve_bin(&dir, settings),
                dir: Some(dir),
                folder,
                ..self.clone()
            };
        }

        let mut args = Vec::new();
        for (index, arg) in self.args.iter().enumerate() {
            // The subcommand of a reference node is not a path, even next to a file named `node`.
            let is_subcommand = index == 0 && arg == "node" && self.bin.ends_with("splitbrain");
            if is_subcommand {
                args.push(arg.clone());
            } else {
                args.push(absolute_arg(arg, base));
            }
        }

        Self {
            bin: self.resolve_bin(base, settings),
            args,
            folder,
            cluster_dir: self
                .cluster_dir
                .as_ref()
                .map(|dir| normalize(base.join(dir))),
            ..self.clone()
        }
    }

    /// Returns true if `bin` has no directory component.
    #[must_use]
    pub fn is_bare_name(&self) -> bool {
        self.bin.components().count() == 1 && !self.bin.to_string_lossy().contains('/')
    }

    fn resolve_bin(&self, base: &Path, settings: &Settings) -> PathBuf {
        if !self.has_bin() {
            return PathBuf::new();
        }
        let file = base.join(&self.bin);
        if !self.is_bare_name() {
            return normalize(file);
        }
        if let Some(installed_program) = find_in_path(&self.bin, base, settings) {
            return installed_program;
        }

        // `main.py` refers to a file in `base`, although a shell would require `./main.py`.
        let (project, _) = split_entry(&file);
        if self.bin.extension().is_some() || lookup::exists(project) {
            normalize(file)
        } else {
            self.bin.clone()
        }
    }
}

/// Checks that `dirs` and the current directory have UTF-8 paths, as the arguments of programs
/// must.
pub(crate) fn require_utf8_dirs(dirs: &[PathBuf]) -> std::io::Result<()> {
    let cwd = env::current_dir()?;
    match dirs.iter().chain([&cwd]).find(|dir| dir.to_str().is_none()) {
        Some(dir) => Err(std::io::Error::other(format!(
            "the path {} is not valid UTF-8. Rename it, or use another directory.",
            dir.display()
        ))),
        None => Ok(()),
    }
}

/// Substitutes `{item}` and `{workload}` in `text`.
pub(crate) fn fill_placeholders(text: &str, item: &str, workload: &str) -> String {
    text.replace("{item}", item).replace("{workload}", workload)
}

/// Returns whether `text` differs between the items of a suite.
pub(crate) fn has_placeholder(text: &str) -> bool {
    fill_placeholders(text, "", "") != text
}

/// Looks up a bare name in `PATH`, as a shell does. Relative entries are resolved against `base`.
pub(crate) fn find_in_path(name: &Path, base: &Path, settings: &Settings) -> Option<PathBuf> {
    find_in(&environment::env_var("PATH", settings)?, name, base)
}

/// Like [`find_in_path`], with the `PATH` of the user's shell.
pub(crate) fn find_in_own_path(name: &Path, base: &Path) -> Option<PathBuf> {
    find_in(&env::var_os("PATH")?, name, base)
}

fn find_in(search_path: &std::ffi::OsStr, name: &Path, base: &Path) -> Option<PathBuf> {
    env::split_paths(search_path)
        .map(|dir| base.join(dir).join(name))
        .find(|candidate| is_executable_file(candidate))
}

/// Splits `PROJECT#ENTRY`, which names one program of a directory or an archive. Any other path has
/// no entry.
pub(crate) fn split_entry(path: &Path) -> (&Path, Option<&Path>) {
    if let Some(text) = path.to_str()
        && !lookup::exists(path)
    {
        for (separator, _) in text.rmatch_indices('#') {
            let project = Path::new(&text[..separator]);
            let entry = Path::new(&text[separator + 1..]);
            if lookup::exists(project) {
                return (project, Some(entry));
            }
        }
    }
    (path, None)
}

/// The inverse of [`split_entry`].
pub(crate) fn join_entry(project: &Path, entry: &Path) -> PathBuf {
    format!(
        "{}#{}",
        project.components().as_path().display(),
        entry.display()
    )
    .into()
}

/// Returns true if `path` is a regular file that the current user may execute.
fn is_executable_file(path: &Path) -> bool {
    use nix::unistd::{AccessFlags, access};
    if !lookup::is_file(path) {
        return false;
    }
    let permission = access(path, AccessFlags::X_OK).map_err(std::io::Error::from);
    lookup::ok(path, permission).is_some()
}

fn absolute_arg(arg: &str, base: &Path) -> String {
    let path = base.join(arg);
    let is_explicit_path =
        arg == "." || arg == ".." || arg.starts_with("./") || arg.starts_with("../");
    let is_existing_path = lookup::is_file(&path) || (is_explicit_path && lookup::exists(&path));
    if arg.starts_with('-') || !is_existing_path {
        return arg.to_owned();
    }

    normalize(path).to_str().unwrap_or(arg).to_owned()
}

/// Makes a path absolute and removes `.` components. `..` is kept, because it may follow a symbolic
/// link.
fn normalize(path: PathBuf) -> PathBuf {
    std::path::absolute(&path).unwrap_or(path)
}

/// Returns the program path followed by its arguments, as stored in plans and verdicts.
#[must_use]
pub fn program_argv(program: &Program) -> Vec<String> {
    let mut argv = Vec::new();
    if program.has_bin() {
        argv.push(program.bin.to_string_lossy().into_owned());
    }
    argv.extend(program.all_args());
    argv
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    fn program(bin: &str, args: &[&str]) -> Program {
        let args = args.iter().map(|arg| (*arg).to_owned()).collect();
        Program {
            bin: bin.into(),
            args,
            ..Default::default()
        }
    }

    #[test]
    fn resolves_relative_paths_against_base() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("node.py"), "").unwrap();
        let resolved = program(
            "./node.py",
            &["node.py", "./node.py", ".", "--node.py", "five"],
        )
        .to_absolute(dir.path(), &Settings::unsandboxed());
        let here = dir.path().to_string_lossy().into_owned();
        assert_eq!(resolved.bin, dir.path().join("node.py"));
        let file = format!("{here}/node.py");
        assert_eq!(resolved.args, [&file, &file, &here, "--node.py", "five"]);
    }

    #[test]
    fn reference_node_ignores_a_file_named_node() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("node"), "").unwrap();
        let reference = program("/bin/splitbrain", &["node", "raft"]);
        assert_eq!(
            reference.to_absolute(dir.path(), &Settings::unsandboxed()),
            reference
        );
    }

    #[test]
    fn bare_name_is_looked_up_in_path_then_base() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("sh"), "").unwrap();
        assert!(is_executable_file(
            &program("sh", &[])
                .to_absolute(dir.path(), &Settings::unsandboxed())
                .bin
        ));
        fs::write(dir.path().join("main.py"), "").unwrap();
        let here = program("main.py", &[]).to_absolute(dir.path(), &Settings::unsandboxed());
        assert_eq!(here.bin, dir.path().join("main.py"));
        let missing = program("no-such-program-anywhere", &[]);
        assert_eq!(
            missing.to_absolute(dir.path(), &Settings::unsandboxed()),
            missing
        );
    }
}
