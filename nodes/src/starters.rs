//! Starters: templates for new nodes, in several languages.
//!
//! A starter responds to `init` and rejects every other request with error 10. A comment marks
//! where to add handlers and lists the workload's requests. The templates are in `nodes/starters/`,
//! where a line with `{{rpcs}}` is replaced by that list. Those in `http/` respond with status 501.
//!
//! [`LABRPC`] is an adapter rather than an empty node. It wraps a Raft implementation written for
//! the Go package `labrpc`. [`QUORUM_KV`] is an HTTP server without replication, and its client.

use std::io;
use std::path::{Path, PathBuf};

/// The starter template for one programming language.
#[derive(Debug, Clone, Copy)]
pub struct Language {
    /// The language's name on the command line.
    pub name: &'static str,
    /// Alternative names accepted on the command line.
    pub aliases: &'static [&'static str],
    /// The path of the node's executable or source file, as passed to `--bin`.
    pub bin: &'static str,
    /// The build command, if `bin` is not a source file.
    pub build: Option<&'static str>,
    /// The template files. The first is the one that the user should edit.
    files: &'static [Template],
    /// The files of a node that serves HTTP instead. Empty if there is no such starter.
    http_files: &'static [Template],
    readme: &'static str,
}

#[derive(Debug)]
struct Template {
    path: &'static str,
    text: &'static str,
    executable: bool,
}

/// The plain-text description of a workload, for insertion into a starter.
#[derive(Debug, Clone, Copy)]
pub struct WorkloadDocs<'a> {
    /// The name of the exercise.
    pub name: &'a str,
    /// The argument of `splitbrain grade`, quoted for a shell.
    pub suite: &'a str,
    /// Whether that argument is a workload, which `splitbrain test` accepts too.
    pub is_workload: bool,
    /// The requests and their responses, for a comment in the source file.
    pub messages: &'a str,
    /// The full description, for the README.
    pub description: &'a str,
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

/// The starters for all supported languages.
pub const LANGUAGES: &[Language] = &[
    Language {
        name: "python",
        aliases: &["py", "python3"],
        bin: "./node.py",
        build: None,
        files: &[template!("python", "node.py", true)],
        http_files: &[template!("http/python", "node.py", true)],
        readme: README,
    },
    Language {
        name: "go",
        aliases: &["golang"],
        bin: "./main.go",
        build: None,
        files: &[
            template!("go", "main.go", false),
            template!("go", "go.mod", false),
        ],
        http_files: &[
            template!("http/go", "main.go", false),
            template!("go", "go.mod", false),
        ],
        readme: README,
    },
    Language {
        name: "java",
        aliases: &[],
        bin: "./Node.java",
        build: None,
        files: &[
            template!("java", "Node.java", false),
            template!("java", "Json.java", false),
        ],
        http_files: &[
            template!("http/java", "Node.java", false),
            template!("java", "Json.java", false),
        ],
        readme: README,
    },
    Language {
        name: "javascript",
        aliases: &["js", "node", "nodejs"],
        bin: "./node.mjs",
        build: None,
        files: &[template!("javascript", "node.mjs", true)],
        http_files: &[template!("http/javascript", "node.mjs", true)],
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
        http_files: &[],
        readme: README,
    },
];

/// The adapter for Raft implementations from MIT 6.5840 (formerly 6.824). See
/// `docs/guides/test-raft.md`.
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
    http_files: &[],
    readme: include_str!("../starters/labrpc/README.md"),
};

/// The replica and the client of the suite `quorum-kv`, whose task prescribes Go.
pub const QUORUM_KV: Language = Language {
    name: "go",
    aliases: &[],
    bin: ".",
    build: None,
    files: &[
        template!("quorum-kv", "peer.go", false),
        template!("quorum-kv", "client.go", false),
        template!("quorum-kv", "go.mod", false),
    ],
    http_files: &[],
    readme: include_str!("../starters/quorum-kv/README.md"),
};

const README: &str = include_str!("../starters/README.md");

impl Language {
    /// Returns the starter for a node that serves HTTP, if the standard library has a server.
    #[must_use]
    pub fn for_http(&self) -> Option<Self> {
        (!self.http_files.is_empty()).then_some(Self {
            files: self.http_files,
            readme: include_str!("../starters/http/README.md"),
            ..*self
        })
    }
}

/// Returns all starters: one per language, followed by the `labrpc` adapter.
pub fn all() -> impl Iterator<Item = &'static Language> + Clone {
    LANGUAGES.iter().chain([&LABRPC])
}

/// Looks up a starter by name or alias.
#[must_use]
pub fn find_language(name: &str) -> Option<&'static Language> {
    all().find(|language| language.name == name || language.aliases.contains(&name))
}

/// Writes a starter into `dir`, creating the directory if necessary. Returns the paths of the new
/// files.
///
/// # Errors
///
/// Fails with `AlreadyExists`, before writing anything, if one of the files exists. Other I/O
/// errors are passed through.
pub fn write(language: &Language, docs: WorkloadDocs<'_>, dir: &Path) -> io::Result<Vec<PathBuf>> {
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
        std::fs::write(path, render_template(file.text, language, docs))?;
        if file.executable {
            make_executable(path)?;
        }
    }
    Ok(paths)
}

/// The starter for a custom model, in Python.
pub const MODEL: &str = include_str!("../starters/model/model.py");

/// The name and the contents of each file of the starter for a server scenario.
pub const SERVER: [(&str, &str); 3] = [
    (
        "scenario.toml",
        include_str!("../starters/server/scenario.toml"),
    ),
    ("adapter.py", include_str!("../starters/server/adapter.py")),
    ("server.py", include_str!("../starters/server/server.py")),
];

/// The name and the contents of each file of the starter for a teacher's exercise.
pub const EXERCISE: [(&str, &str); 5] = [
    (
        "suite.toml",
        include_str!("../starters/exercise/suite.toml"),
    ),
    (
        "auction.toml",
        include_str!("../starters/exercise/auction.toml"),
    ),
    ("check.py", include_str!("../starters/exercise/check.py")),
    (
        "solution.py",
        include_str!("../starters/exercise/solution.py"),
    ),
    ("README.md", include_str!("../starters/exercise/README.md")),
];

/// Substitutes the placeholders in a template.
fn render_template(text: &str, language: &Language, docs: WorkloadDocs<'_>) -> String {
    let source = language.files[0].path;
    let build = match language.build {
        Some(command) => format!("Rebuild it after every change:\n\n    {command}\n\n"),
        None => String::new(),
    };
    let test = if docs.is_workload {
        "Or run a single test and inspect the result:\n\n    \
         splitbrain test -w {{suite}} --bin {{bin}}\n\n"
    } else {
        ""
    };

    let mut rendered = String::new();
    for line in text.lines() {
        match line.split_once("{{rpcs}}") {
            Some((prefix, _)) => {
                for message in docs.messages.lines().filter(|message| !message.is_empty()) {
                    rendered.push_str(&format!("{prefix}{message}\n"));
                }
            }
            None => {
                rendered.push_str(line);
                rendered.push('\n');
            }
        }
    }

    rendered
        .replace("{{test}}", test)
        .replace("{{workload}}", docs.name)
        .replace("{{suite}}", docs.suite)
        .replace("{{source}}", source)
        .replace("{{build}}", &build)
        .replace("{{bin}}", language.bin)
        .replace("{{task}}", docs.description.trim_end())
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
mod tests {
    use super::*;

    #[test]
    fn substitutes_all_placeholders() {
        let messages = r#"  request: {"type":"echo","echo":"hi"}"#;
        let docs = WorkloadDocs {
            name: "echo",
            suite: "echo",
            is_workload: true,
            messages,
            description: messages,
        };
        let for_http = Vec::from_iter(LANGUAGES.iter().filter_map(Language::for_http));
        for language in LANGUAGES.iter().chain(&for_http) {
            for file in language.files {
                let text = render_template(file.text, language, docs);
                assert!(!text.contains("{{"), "{text}");
            }

            let source = render_template(language.files[0].text, language, docs);
            assert!(source.contains(messages));

            let readme = render_template(language.readme, language, docs);
            assert!(!readme.contains("{{"), "{readme}");
            assert!(readme.contains(&format!("splitbrain grade echo --bin {}", language.bin)));
        }
    }
}
