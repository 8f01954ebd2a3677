//! The program to run, with its paths resolved before any change of directory.

use std::env;
use std::path::{Path, PathBuf};

/// The program that the user asked to run.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Program {
    /// A path, or a bare name that is looked up in `PATH`.
    pub bin: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
    /// Environment variables added to those of all programs.
    pub env: Vec<(String, String)>,
    /// Working directory; by default each node gets its own. Relative paths of the program begin
    /// there, and its arguments are left as they are.
    pub dir: Option<PathBuf>,
    /// All that was handed in with it, which it may read; by default the directory that it is in.
    pub folder: Option<PathBuf>,
    /// Its use of Go's caches.
    pub go_cache: GoCache,
}

/// The use of the caches of Go that all programs share. Without them every build would compile the
/// standard library.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum GoCache {
    /// None: it has its own.
    #[default]
    Own,
    /// `go run` after a build.
    Reads,
    /// `go build`, which executes nothing of what it builds.
    Fills,
}

impl Program {
    /// A program with arguments, which runs in the directory of each node.
    #[must_use]
    pub fn new(bin: impl Into<PathBuf>, args: &[String]) -> Self {
        Self {
            bin: bin.into(),
            args: args.to_vec(),
            ..Default::default()
        }
    }

    /// The program for one item of a suite: `{item}` and `{workload}` in its path and arguments are
    /// replaced by these.
    #[must_use]
    pub fn for_item(&self, item: &str, workload: &str) -> Self {
        let fill = |text: &str| text.replace("{item}", item).replace("{workload}", workload);
        Self {
            bin: self
                .bin
                .to_str()
                .map_or(self.bin.clone(), |bin| fill(bin).into()),
            args: self.args.iter().map(|arg| fill(arg)).collect(),
            ..self.clone()
        }
    }

    /// The program with absolute paths, because each node runs in its own directory. Symbolic links
    /// are kept: a Python of a virtual environment finds its files by the link's path. An argument
    /// that names an existing path (`node.py`, `./config`, `.`) becomes absolute as well, so that
    /// `--bin python3 -- node.py` works. A bare name found neither in `PATH` nor in `here` is kept.
    #[must_use]
    pub fn anchored(&self, here: &Path) -> Self {
        let folder = self.folder.as_ref().map(|folder| tidy(here.join(folder)));
        if let Some(dir) = &self.dir {
            let dir = here.join(dir);
            return Self {
                bin: self.find_bin(&dir),
                dir: Some(dir),
                folder,
                ..self.clone()
            };
        }
        Self {
            bin: self.find_bin(here),
            args: self
                .args
                .iter()
                .map(|arg| anchored_arg(arg, here))
                .collect(),
            folder,
            ..self.clone()
        }
    }

    /// Whether the program is a bare name, without any directory.
    #[must_use]
    pub fn is_bare_name(&self) -> bool {
        self.bin.components().count() == 1 && !self.bin.to_string_lossy().contains('/')
    }

    fn find_bin(&self, here: &Path) -> PathBuf {
        let file = || tidy(here.join(&self.bin));
        if !self.is_bare_name() {
            return file();
        }
        // `main.py` means a file in `here`, though a shell would need `./main.py`.
        let is_file = || self.bin.extension().is_some() || here.join(&self.bin).is_file();
        find_in_path(&self.bin, here)
            .or_else(|| is_file().then(file))
            .unwrap_or_else(|| self.bin.clone())
    }
}

/// Looks up a bare name in `PATH`, as a shell does.
pub(crate) fn find_in_path(name: &Path, here: &Path) -> Option<PathBuf> {
    let path = crate::confine::variable("PATH")?;
    let candidates = env::split_paths(&path).map(|dir| here.join(dir).join(name));
    candidates
        .into_iter()
        .find(|candidate| is_executable_file(candidate))
}

/// A regular file that this user may execute.
pub(super) fn is_executable_file(path: &Path) -> bool {
    use nix::unistd::{AccessFlags, access};
    path.is_file() && access(path, AccessFlags::X_OK).is_ok()
}

fn anchored_arg(arg: &str, here: &Path) -> String {
    let path = here.join(arg);
    let is_place = arg == "." || arg == ".." || arg.starts_with("./") || arg.starts_with("../");
    let names_something = path.is_file() || is_place && path.exists();
    let anchored = (!arg.starts_with('-') && names_something).then(|| tidy(path).into_os_string());
    anchored
        .and_then(|path| path.into_string().ok())
        .unwrap_or_else(|| arg.to_owned())
}

/// Removes `./` components. `..` stays, because it may follow a symbolic link.
fn tidy(path: PathBuf) -> PathBuf {
    std::path::absolute(&path).unwrap_or(path)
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
    fn relative_paths_are_taken_from_the_directory_of_the_harness() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("node.py"), "").unwrap();
        let anchored = program(
            "./node.py",
            &["node.py", "./node.py", ".", "--node.py", "five"],
        )
        .anchored(dir.path());
        let here = dir.path().to_string_lossy().into_owned();
        assert_eq!(anchored.bin, dir.path().join("node.py"));
        let file = format!("{here}/node.py");
        assert_eq!(anchored.args, [&file, &file, &here, "--node.py", "five"]);
    }

    #[test]
    fn a_bare_name_is_looked_up_in_path_and_then_here() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("sh"), "").unwrap();
        assert!(is_executable_file(
            &program("sh", &[]).anchored(dir.path()).bin
        ));
        fs::write(dir.path().join("main.py"), "").unwrap();
        let here = program("main.py", &[]).anchored(dir.path());
        assert_eq!(here.bin, dir.path().join("main.py"));
        let missing = program("no-such-program-anywhere", &[]);
        assert_eq!(missing.anchored(dir.path()), missing);
    }
}
