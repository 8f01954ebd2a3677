//! The source files of a submission, and what their text says about their roles.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use regex::Regex;
use results::run_dir::open_regular_file;
use results::untrusted::UntrustedDir;
use sandbox::lookup;
use serde_json::Value;
use walkdir::DirEntry;
use workloads::language::{Language, is_header};
use workloads::loader::is_toml_name;

use super::bundle::is_project_document;
use super::declared::{self, PythonScript};
use super::language::detect_language;
use super::upload::{MAX_ENTRIES, walk};
use crate::program::{HEAD_BYTES, Shebang, find_in_own_path, read_head};

/// Number of bytes of each file that are searched for imports and `main` functions.
const MAX_TEXT_BYTES: u64 = 256 << 10;
/// Number of bytes of all files together that are searched. It bounds the time that detection
/// takes.
const MAX_TOTAL_TEXT_BYTES: usize = 16 << 20;
/// Maximum number of source files that are considered.
const MAX_FILES: usize = 2000;
/// Maximum number of declared programs that are considered.
const MAX_DECLARED: usize = 100;
/// Directories of third-party code.
const DEPENDENCY_DIRS: [&str; 3] = ["node_modules", "site-packages", "vendor"];

/// Compiles a constant pattern on first use.
macro_rules! static_regex {
    ($pattern:literal) => {{
        static REGEX: std::sync::LazyLock<regex::Regex> =
            std::sync::LazyLock::new(|| regex::Regex::new($pattern).expect("the pattern is valid"));
        &*REGEX
    }};
}
pub(super) use static_regex;

/// The programs and modules in a directory tree.
pub(super) struct Project {
    /// The absolute path of the directory.
    pub(super) root: PathBuf,
    pub(super) files: Vec<SourceFile>,
    /// The entry points that the manifests declare. They need not be files.
    pub(super) declared: Vec<SourceFile>,
    /// Whether a command of the user or of the project has taken care of its manifests.
    pub(super) has_custom_build: bool,
    /// A source file in a language that is not built automatically, if there is one.
    pub(super) unsupported: Option<PathBuf>,
    /// The directories that contain C or C++ headers.
    pub(super) header_dirs: BTreeSet<PathBuf>,
    /// The directories that contain a README or a license.
    pub(super) documented_dirs: BTreeSet<PathBuf>,
    /// The stems of all files.
    stems: BTreeSet<String>,
    /// The names of the directories that contain them.
    dir_names: BTreeSet<String>,
}

/// A file that is a program or a module.
#[derive(Debug, Clone)]
pub(super) struct SourceFile {
    /// The path relative to the project's root.
    pub(super) path: PathBuf,
    pub(super) language: Language,
    /// The start of the file. Invalid UTF-8 is replaced by U+FFFD.
    pub(super) text: String,
    /// The function to call, if this is a declared command. `text` is then that of its module.
    pub(super) script: Option<PythonScript>,
}

/// A file that describes a build, such as `pom.xml`.
pub(super) struct Manifest<'a> {
    /// Its directory, relative to the project's root.
    pub(super) dir: &'a Path,
    pub(super) text: String,
}

impl Project {
    /// Lists the files below `root`, except hidden ones, third-party packages and Maelstrom's own.
    pub(super) fn scan(root: &Path) -> Self {
        let mut project = Self {
            root: lookup::canonicalize(root).unwrap_or(root.to_owned()),
            files: Vec::new(),
            declared: Vec::new(),
            has_custom_build: false,
            unsupported: None,
            header_dirs: BTreeSet::new(),
            documented_dirs: BTreeSet::new(),
            stems: BTreeSet::new(),
            dir_names: BTreeSet::new(),
        };

        let root = &project.root.clone();
        let mut total_bytes = 0;
        let mut other_sources = Vec::new();
        let mut manifests = Vec::new();
        let mut check_programs = BTreeSet::new();
        for entry in walk(root).take(MAX_ENTRIES).flatten() {
            let path = entry.path().strip_prefix(root).unwrap_or(root);
            if is_header(path)
                && let Some(dir) = path.parent()
            {
                project.header_dirs.insert(dir.to_owned());
            }
            if is_project_document(path)
                && let Some(dir) = path.parent()
            {
                project.documented_dirs.insert(dir.to_owned());
            }

            let is_full = project.files.len() + manifests.len() >= MAX_FILES
                || total_bytes > MAX_TOTAL_TEXT_BYTES;
            if is_full || !entry.file_type().is_file() || is_skipped(&entry, path) {
                continue;
            }

            if declared::is_manifest(path) {
                manifests.push(path.to_owned());
            } else if is_toml_name(&path.to_string_lossy()) {
                let text = project.read(path);
                total_bytes += text.len();
                check_programs.extend(declared::programs_of_checks(path, &text));
            } else if is_foreign_source(path) && !has_own_interpreter(entry.path()) {
                other_sources.push(path.to_owned());
            } else if let Some(language) = detect_language(entry.path()) {
                let file = project.load(path, language);
                if language.is_script() || language.is_compiled() {
                    total_bytes += file.text.len();
                }
                project.add_file(file);
            }
        }

        project
            .files
            .retain(|file| !check_programs.contains(&file.path));
        let programs = manifests
            .iter()
            .flat_map(|manifest| declared::find_programs(&project, manifest));
        project.declared = programs.take(MAX_DECLARED).collect();
        project.unsupported = other_sources
            .into_iter()
            .find(|path| !project.is_script_module(path));
        project
    }

    /// Returns whether a script for an interpreter without a recipe names the file at `path`.
    fn is_script_module(&self, path: &Path) -> bool {
        let name = format!("/{}", path.file_name().unwrap_or_default().display());
        let mut scripts = self.files.iter().filter(|file| file.is_other_script());
        scripts.any(|script| script.text.contains(&name))
    }

    /// Adds a file, and the names under which it can be imported.
    fn add_file(&mut self, file: SourceFile) {
        self.stems.insert(file.stem().to_owned());
        for name in file.dir() {
            self.dir_names.insert(name.to_string_lossy().into_owned());
        }
        self.files.push(file);
    }

    /// Returns the file at the relative path `path` as a source file of the given language.
    pub(super) fn load(&self, path: &Path, language: Language) -> SourceFile {
        SourceFile {
            path: path.to_owned(),
            language,
            text: self.read(path),
            script: None,
        }
    }

    /// Returns the start of a file, or an empty string if it is not a readable regular file.
    pub(super) fn read(&self, path: &Path) -> String {
        let root = UntrustedDir::open(&self.root);
        read_text(path, root.and_then(|root| root.open_file(path, u64::MAX)))
    }

    /// Returns whether a relative path leads to a regular file of the project.
    pub(super) fn is_file(&self, path: &Path) -> bool {
        let metadata = UntrustedDir::open(&self.root).and_then(|root| root.metadata(path));
        lookup::ok(path, metadata).is_some_and(|metadata| metadata.is_file())
    }

    /// Returns the relative path of the nearest ancestor of `file` that contains `manifest`.
    pub(super) fn find_manifest<'a>(&self, file: &'a Path, manifest: &str) -> Option<&'a Path> {
        file.ancestors()
            .skip(1)
            .find(|dir| self.is_file(&dir.join(manifest)))
    }

    /// Like [`Self::find_manifest`], but returns the outermost such directory.
    pub(super) fn find_top_manifest<'a>(&self, file: &'a Path, manifest: &str) -> Option<&'a Path> {
        let mut top = self.find_manifest(file, manifest)?;
        while let Some(outer) = self.find_manifest(top, manifest) {
            top = outer;
        }
        Some(top)
    }

    /// Reads the nearest file with this `name` above `file`.
    pub(super) fn read_manifest<'a>(&self, file: &'a Path, name: &str) -> Option<Manifest<'a>> {
        let dir = self.find_manifest(file, name)?;
        let text = self.read(&dir.join(name));
        Some(Manifest { dir, text })
    }

    /// Returns the parsed `package.json` in `dir`, or null.
    pub(super) fn package_json(&self, dir: &Path) -> Value {
        let text = self.read(&dir.join("package.json"));
        serde_json::from_str(&text).unwrap_or_default()
    }

    /// Returns the parsed TOML file at `path`, or null. Its own tool reports any error.
    pub(super) fn read_toml(&self, path: &Path) -> Value {
        toml::from_str(&self.read(path)).unwrap_or_default()
    }

    /// Returns a manifest above `file` of which its recipe uses at most a part.
    pub(super) fn find_ignored_manifest(&self, file: &SourceFile) -> Option<PathBuf> {
        if self.has_custom_build {
            return None;
        }
        let mut names = file.language.facts().ignored_manifests.iter();
        names.find_map(|name| Some(self.find_manifest(&file.path, name)?.join(name)))
    }

    /// Returns the stems of the files that `file` imports or starts.
    pub(super) fn imports<'a>(&'a self, file: &'a SourceFile) -> BTreeSet<&'a str> {
        let text = &file.text;
        let stems = |regex| captured_stems(regex, text);
        let mut names: BTreeSet<&str> = match file.language {
            Language::Python => self.python_imports(text),
            Language::JavaScript => stems(static_regex!(r#"['"`](\.{1,2}/[^'"`\n]+)['"`]"#)),
            Language::Ruby => stems(static_regex!(r#"(?:require|load)\w*[ (]*['"]([^'"\n]+)"#)),
            Language::Java => stems(static_regex!(r"\bnew (\w+)\(")),
            _ => BTreeSet::new(),
        };
        names.retain(|name| *name != file.stem() && self.has_module(name));
        names
    }

    fn python_imports<'a>(&self, text: &'a str) -> BTreeSet<&'a str> {
        let statement =
            static_regex!(r"(?m)^[ \t]*(?:from +([\w.]+) +)?import +(\([^)]*\)|[^#;\n]+)");
        let is_separator = |character: char| !character.is_alphanumeric() && character != '_';
        let words = |text: &'a str| text.split(is_separator);

        let mut names = BTreeSet::new();
        for captures in statement.captures_iter(text) {
            let from = captures.get(1).map_or("", |group| group.as_str());
            let imported = captures.get(2).map_or("", |group| group.as_str());
            names.extend(words(from));

            // After `from MODULE`, the names are functions and classes. After a package, they may
            // be modules.
            let is_from_module = words(from)
                .next_back()
                .is_some_and(|name| self.stems.contains(name));
            if !is_from_module {
                names.extend(words(imported));
            }
        }
        names
    }

    /// Returns the scripts and jars that `file` starts, if it is a launcher: a shell script that
    /// finds them next to itself, and builds nothing.
    pub(super) fn launched_by(&self, file: &SourceFile) -> Vec<&SourceFile> {
        let own_path = static_regex!(r"\$\{?(0|BASH_SOURCE)");
        let build_tool = static_regex!(
            r"\b(go (build|run)|cargo|make|mvn|gradlew?|javac|gcc|g\+\+|npm|pip3?)\b"
        );
        let text = &file.text;
        if !file.may_start_node() || !own_path.is_match(text) || build_tool.is_match(text) {
            return Vec::new();
        }

        let is_separator = |character: char| " \t\r\n/\"';".contains(character);
        let words = BTreeSet::from_iter(text.split(is_separator).map(OsStr::new));
        let is_launched = |other: &&SourceFile| {
            let name = other.path.file_name().unwrap_or_default();
            (other.language.runs_in_place() || other.is_other_script()) && words.contains(name)
        };
        self.files.iter().filter(is_launched).collect()
    }

    pub(super) fn is_launcher(&self, file: &SourceFile) -> bool {
        !self.launched_by(file).is_empty()
    }

    /// Returns whether a source file, or a directory that contains one, has this name.
    pub(super) fn has_module(&self, name: &str) -> bool {
        self.stems.contains(name) || self.dir_names.contains(name)
    }
}

impl SourceFile {
    pub(super) fn stem(&self) -> &str {
        self.path
            .file_stem()
            .and_then(|stem| stem.to_str())
            .unwrap_or_default()
    }

    pub(super) fn dir(&self) -> &Path {
        self.path.parent().unwrap_or(Path::new(""))
    }

    /// Returns whether the file can be started: it defines `main`, or its language needs none.
    pub(super) fn has_main(&self) -> bool {
        let main = match self.language {
            Language::Go => static_regex!(r"(?m)^func main\s*\("),
            Language::Rust => static_regex!(r"(?m)^(pub\S* )?(async )?fn main\s*\("),
            Language::Java => static_regex!(r"(?m)^[^/*\n]*\bvoid\s+main\s*\("),
            Language::C | Language::Cpp => static_regex!(r"(?m)^\s*((int|void|auto)\s+)?main\s*\("),
            // `types.d.ts` has only declarations.
            _ => return self.stem() != "__init__" && !self.stem().ends_with(".d"),
        };
        main.is_match(&self.text)
    }

    /// Returns whether the path is that of a test, an example, a backup or a build script.
    pub(super) fn is_auxiliary(&self) -> bool {
        let path = self.path.with_extension("");
        let auxiliary = static_regex!(
            r"(?x)(^|/)(__tests__|archived?|backup|benches|examples?|old|spec|tests?|xtask)/
            | (^|/)(build|conftest|gradlew|mvnw|setup|tests?|test_[^/]*|Test[A-Z][^/]*)$
            | ([._-](backup|bak|config|old|spec|tests?|wrapper)|Tests?)$"
        );
        // `com/example/` is a common Java package.
        auxiliary.is_match(&path.to_string_lossy().replace("/example/", "/"))
    }

    /// Returns whether the text mentions a way to read standard input.
    pub(super) fn mentions_stdin(&self) -> bool {
        let input = static_regex!(
            r"(?i)stdin|maelstrom|\b(input\(|fileinput|cin\b|gets\b|ARGF|open\(0|read\w*\(0)"
        );
        input.is_match(&self.text)
    }

    /// Returns whether it prints and calls nothing else, like the file that `cargo new` writes.
    pub(super) fn only_prints(&self) -> bool {
        let call = static_regex!(r"(?-u)(\w+)!?\(|\b(cout) <<");
        let definition = static_regex!(
            r"(?m-u)\bclass (\w+)|^\s*(?:def|fn|func|function|public|static) [\w ]*?(\w+)\("
        );
        let output = static_regex!(r"(?i-u)^(e?f?print\w*|cout|puts|log)$");

        let own_names = captured_words(definition, &self.text);
        let mut callees = captured_words(call, &self.text);
        callees.retain(|name| !own_names.contains(name) && !["main", "if"].contains(name));
        !callees.is_empty() && callees.iter().all(|name| output.is_match(name))
    }

    /// Returns whether the file is a script for an interpreter without a recipe, such as Deno.
    pub(super) fn is_other_script(&self) -> bool {
        self.language == Language::Other && self.text.starts_with("#!")
    }

    /// Returns whether the file is a shell script that may start a node, and not the tests.
    pub(super) fn may_start_node(&self) -> bool {
        self.language == Language::Shell && !runs_tests(&self.text)
    }
}

/// Returns whether a shell script starts the tests of a node.
pub(super) fn runs_tests(script: &str) -> bool {
    static_regex!(r"(maelstrom|splitbrain)\S* (test|grade|serve)").is_match(script)
}

/// Returns whether a relative path is hidden, as build output is, or part of a third-party package.
pub(super) fn is_dependency(path: &Path) -> bool {
    let is_foreign = |name: &str| {
        (name.starts_with('.') && name != "." && name != "..") || DEPENDENCY_DIRS.contains(&name)
    };
    path.iter().any(|name| is_foreign(&name.to_string_lossy()))
}

/// Returns whether `path` is in a language that needs `--build` and `--program`.
fn is_foreign_source(path: &Path) -> bool {
    Language::from_extension(path).is_some_and(|language| !language.has_recipe())
}

/// Returns whether the `#!` line of a file names an installed interpreter that has no recipe.
fn has_own_interpreter(path: &Path) -> bool {
    let head = read_head(path, HEAD_BYTES).unwrap_or_default();
    Shebang::parse(&String::from_utf8_lossy(&head)).is_some_and(|shebang| {
        Language::from_interpreter(shebang.name).is_none()
            && find_in_own_path(shebang.command.as_ref(), Path::new("/")).is_some()
    })
}

/// Returns whether an entry is hidden, or belongs to a third-party package or to Maelstrom.
fn is_skipped(entry: &DirEntry, relative_path: &Path) -> bool {
    if is_dependency(relative_path) {
        return true;
    }

    entry
        .path()
        .ancestors()
        .take(entry.depth())
        .any(is_part_of_maelstrom)
}

/// Returns the texts that the groups of `regex` match.
fn captured_words<'a>(regex: &Regex, text: &'a str) -> BTreeSet<&'a str> {
    let mut words = BTreeSet::new();
    for captures in regex.captures_iter(text) {
        words.extend(captures.iter().skip(1).flatten().map(|word| word.as_str()));
    }
    words
}

/// Returns the file stems of the paths that the groups of `regex` match.
fn captured_stems<'a>(regex: &Regex, text: &'a str) -> BTreeSet<&'a str> {
    let paths = captured_words(regex, text).into_iter().map(Path::new);
    paths
        .filter_map(|path| path.file_stem()?.to_str())
        .collect()
}

/// Returns whether `path` is one of the top entries of a copy of Maelstrom. Students also put their
/// own programs into that directory.
pub(super) fn is_part_of_maelstrom(path: &Path) -> bool {
    let has_sibling = |name| lookup::is_file(path.with_file_name(name));
    match path.file_name().and_then(OsStr::to_str) {
        Some("demo") => {
            let parent_name = path
                .parent()
                .and_then(Path::file_name)
                .and_then(OsStr::to_str);
            has_sibling("maelstrom")
                || has_sibling("src/maelstrom/core.clj")
                || parent_name.is_some_and(|name| name.starts_with("maelstrom"))
        }
        Some("maelstrom") => read_source(path).contains("maelstrom.jar"),
        Some("package.sh" | "project.clj" | "src" | "test") => {
            has_sibling("src/maelstrom/core.clj")
        }
        _ => false,
    }
}

/// Returns the first name of each absolute import in Python source, such as `a` for `import a.b`.
pub(super) fn python_top_level_imports(text: &str) -> impl Iterator<Item = &str> {
    let statement = static_regex!(r"(?m)^[ \t]*(?:from +(\w+)|import +([\w., ]+))");
    statement
        .captures_iter(text)
        .filter_map(|captures| captures.get(1).or(captures.get(2)))
        .flat_map(|list| list.as_str().split(','))
        .filter_map(|module| module.trim().split(['.', ' ']).next())
        .filter(|name| !name.is_empty())
}

/// Reads the start of a source file, which need not be UTF-8. A file that cannot be read is empty
/// here, and the compiler or interpreter reports the error.
pub(super) fn read_source(path: &Path) -> String {
    read_text(path, open_regular_file(path, u64::MAX))
}

fn read_text(path: &Path, file: io::Result<File>) -> String {
    let mut bytes = Vec::new();
    if let Some(file) = lookup::ok(path, file) {
        lookup::ok(path, file.take(MAX_TEXT_BYTES).read_to_end(&mut bytes));
    }
    checker::text::decode_lossy(&bytes).into_owned()
}

/// Returns the package that a Java source file declares.
pub(super) fn java_package(text: &str) -> Option<&str> {
    let captures = static_regex!(r"(?m)^\s*package\s+([\w.]+)\s*;").captures(text)?;
    Some(captures.get(1)?.as_str())
}

/// Returns the name of the public class of a Java source file.
pub(super) fn java_public_class(text: &str) -> Option<&str> {
    let captures = static_regex!(r"(?m)^public\s+(?:final\s+)?class\s+(\w+)").captures(text)?;
    Some(captures.get(1)?.as_str())
}

/// Returns the name of the class whose `main` method a Java source file defines.
pub(super) fn java_main_class(text: &str) -> Option<&str> {
    let main = static_regex!(r"\bvoid\s+main\s*\(").find(text)?;
    let nearest_class = static_regex!(r"(?m)^(?:public\s+|final\s+)*class\s+(\w+)")
        .captures_iter(&text[..main.start()])
        .last()?;
    Some(nearest_class.get(1)?.as_str())
}
