//! Starters: templates for new nodes, in several languages.
//!
//! A starter answers `init` and rejects everything else with error 10. Comments list the requests
//! of the workload at the place for their handlers. The files are templates in `nodes/starters/`; a
//! line with `{{rpcs}}` is replaced by that list.
//!
//! [`LABRPC`] is no empty node but an adapter: it makes a node of a Raft that was written for the
//! Go package `labrpc`.

use std::io;
use std::path::{Path, PathBuf};

/// A language in which a starter can be written.
#[derive(Debug)]
pub struct Language {
    /// Its name on the command line.
    pub name: &'static str,
    /// Its aliases.
    pub aliases: &'static [&'static str],
    /// The path for `--bin`.
    pub bin: &'static str,
    /// The build command, for compiled languages.
    pub build: Option<&'static str>,
    /// The file to be edited, first, and all others.
    files: &'static [Template],
    readme: &'static str,
}

#[derive(Debug)]
struct Template {
    path: &'static str,
    text: &'static str,
    executable: bool,
}

/// What a node has to do, in lines of text.
#[derive(Debug, Clone, Copy)]
pub struct Task<'a> {
    /// The requests and their answers, for a comment in the program.
    pub messages: &'a str,
    /// All of it, for the README.
    pub whole: &'a str,
}

macro_rules! template {
    ($dir:literal, $path:literal, $executable:literal) => {
        Template {
            path: $path,
            text: include_str!(concat!("../starters/", $dir, "/", $path)),
            executable: $executable,
        }
    };
}

/// All languages.
pub const LANGUAGES: &[Language] = &[
    Language {
        name: "python",
        aliases: &["py", "python3"],
        bin: "./node.py",
        build: None,
        files: &[template!("python", "node.py", true)],
        readme: README,
    },
    Language {
        name: "go",
        aliases: &["golang"],
        bin: "./node",
        build: Some("go build -o node ."),
        files: &[
            template!("go", "main.go", false),
            template!("go", "go.mod", false),
        ],
        readme: README,
    },
    Language {
        name: "javascript",
        aliases: &["js", "node", "nodejs"],
        bin: "./node.mjs",
        build: None,
        files: &[template!("javascript", "node.mjs", true)],
        readme: README,
    },
    Language {
        name: "rust",
        aliases: &["rs"],
        bin: "./target/release/node",
        build: Some("cargo build --release"),
        files: &[
            template!("rust", "src/main.rs", false),
            template!("rust", "Cargo.toml", false),
        ],
        readme: README,
    },
];

/// The adapter for Rafts of the course MIT 6.5840, formerly 6.824. See `docs/how-to/labrpc.md`.
pub const LABRPC: Language = Language {
    name: "labrpc",
    aliases: &["6.5840", "6.824"],
    bin: "./node",
    build: Some("./build.sh DIR_OF_RAFT_GO"),
    files: &[
        template!("labrpc", "build.sh", true),
        template!("labrpc", "go.mod", false),
        template!("labrpc", "main.go", false),
        template!("labrpc", "store.go", false),
        template!("labrpc", "labgob/labgob.go", false),
        template!("labrpc", "labrpc/call.go", false),
        template!("labrpc", "labrpc/figure2.go", false),
        template!("labrpc", "labrpc/network.go", false),
        template!("labrpc", "labrpc/show.go", false),
        template!("labrpc", "raftapi/raftapi.go", false),
        template!("labrpc", "tester1/annotation.go", false),
        template!("labrpc", "tester1/persister.go", false),
    ],
    readme: include_str!("../starters/labrpc/README.md"),
};

const README: &str = include_str!("../starters/README.md");

/// Everything that can be written: the languages and the adapter.
pub fn all() -> impl Iterator<Item = &'static Language> + Clone {
    LANGUAGES.iter().chain([&LABRPC])
}

/// The language with this name or alias.
#[must_use]
pub fn language(name: &str) -> Option<&'static Language> {
    all().find(|language| language.name == name || language.aliases.contains(&name))
}

/// Writes a starter into a directory, which is created if necessary, and returns the files.
///
/// # Errors
/// `AlreadyExists`, before anything is written, when one of the files exists; otherwise the error
/// of the file system.
pub fn write(
    language: &Language,
    workload: &str,
    task: Task<'_>,
    dir: &Path,
) -> io::Result<Vec<PathBuf>> {
    let readme = Template {
        path: "README.md",
        text: language.readme,
        executable: false,
    };
    let files: Vec<&Template> = language.files.iter().chain([&readme]).collect();
    let paths: Vec<PathBuf> = files.iter().map(|file| dir.join(file.path)).collect();
    if let Some(path) = paths.iter().find(|path| path.exists()) {
        let message = format!("{} already exists, so nothing was written", path.display());
        return Err(io::Error::new(io::ErrorKind::AlreadyExists, message));
    }
    for (file, path) in files.iter().zip(&paths) {
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        std::fs::write(path, fill(file.text, language, workload, task))?;
        if file.executable {
            make_executable(path)?;
        }
    }
    Ok(paths)
}

/// A template with its placeholders filled in.
fn fill(text: &str, language: &Language, workload: &str, task: Task<'_>) -> String {
    let source = language.files[0].path;
    let build = language.build.map_or(String::new(), |command| {
        format!("Rebuild it after every change:\n\n    {command}\n\n")
    });
    let mut filled = String::new();
    for line in text.lines() {
        match line.split_once("{{rpcs}}") {
            Some((prefix, _)) => {
                for line in task.messages.lines().filter(|line| !line.is_empty()) {
                    filled.push_str(&format!("{prefix}{line}\n"));
                }
            }
            None => {
                filled.push_str(line);
                filled.push('\n');
            }
        }
    }
    filled
        .replace("{{workload}}", workload)
        .replace("{{source}}", source)
        .replace("{{build}}", &build)
        .replace("{{bin}}", language.bin)
        .replace("{{task}}", task.whole.trim_end())
}

#[cfg(unix)]
fn make_executable(path: &Path) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755))
}

#[cfg(not(unix))]
fn make_executable(_: &Path) -> io::Result<()> {
    Ok(())
}

#[cfg(test)]
mod tests;
