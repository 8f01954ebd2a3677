//! Generates a Go module that needs the same packages as a project, but has none of its code.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::Manifests;
use crate::prepare::project::static_regex;

/// Maximum number of distinct imports.
const MAX_IMPORTS: usize = 2000;

/// The requirements and the imports of a Go module.
#[derive(Debug, Default)]
pub(super) struct GoModule {
    /// A `go.mod` that refers to no local directory.
    pub(super) manifest: String,
    /// The lines of `go.sum`.
    pub(super) checksums: String,
    /// The imports from the standard library. Never empty.
    pub(super) standard_imports: BTreeSet<String>,
    /// The imports from modules that must be downloaded.
    pub(super) remote_imports: BTreeSet<String>,
}

impl GoModule {
    /// Describes the module that contains `dir`, together with the local modules that it may use.
    pub(super) fn containing(manifests: &Manifests, dir: &Path) -> Self {
        let nearest = |name| {
            dir.ancestors()
                .find(|dir| manifests.contains(&dir.join(name)))
        };
        let top = nearest("go.mod").unwrap_or(dir);
        let own_directives = parse_directives(&manifests.read(&top.join("go.mod")));
        let mut dirs = vec![top];
        if nearest("go.work").is_some()
            || own_directives.iter().any(Directive::is_local_replacement)
        {
            dirs.extend(manifests.dirs_with("go.mod"));
        }

        let mut module = Self::default();
        let mut directives = BTreeSet::new();
        for dir in &dirs {
            directives.extend(parse_directives(&manifests.read(&dir.join("go.mod"))));
            module.checksums += &(manifests.read(&dir.join("go.sum")) + "\n");
        }

        let local_modules: Vec<_> = directives
            .iter()
            .filter_map(Directive::local_module)
            .collect();
        let is_vendored = manifests.contains(&top.join("vendor/modules.txt"));

        module.manifest = "module dependencies\n".to_owned();
        for directive in &directives {
            let is_needed = match directive.verb.as_str() {
                "go" | "toolchain" => own_directives.contains(directive),
                "require" | "replace" | "exclude" => {
                    !is_vendored && !local_modules.contains(&directive.subject())
                }
                _ => false,
            };
            if is_needed {
                module.manifest += &format!("{} {}\n", directive.verb, directive.words.join(" "));
            }
        }

        module.add_imports(find_imports(manifests, &dirs), &local_modules, is_vendored);
        module
    }

    /// Adds those of `imports` that the project does not contain.
    fn add_imports(
        &mut self,
        imports: BTreeSet<String>,
        local_modules: &[&str],
        is_vendored: bool,
    ) {
        self.standard_imports.insert("runtime".to_owned());
        for import in imports {
            let path = Path::new(&import);
            if local_modules.iter().any(|name| path.starts_with(name)) {
                continue;
            }

            let has_domain = import
                .split('/')
                .next()
                .is_some_and(|first| first.contains('.'));
            if !has_domain {
                self.standard_imports.insert(import);
            } else if !is_vendored {
                self.remote_imports.insert(import);
            }
        }
    }

    /// Returns a program that only imports the packages.
    pub(super) fn main_file(&self) -> String {
        let mut text = "package main\n".to_owned();
        for import in self.standard_imports.union(&self.remote_imports) {
            text += &format!("import _ \"{import}\"\n");
        }
        text + "func main() {}\n"
    }
}

/// Returns the directory in a module proxy and the version of each module that `manifest` requires.
pub(super) fn required_versions(manifest: &str) -> Vec<(PathBuf, String)> {
    let escape = |word: &str| {
        let lower = |letter: &regex::Captures<'_>| format!("!{}", letter[0].to_lowercase());
        static_regex!("[A-Z]").replace_all(word, lower).into_owned()
    };

    let mut versions = Vec::new();
    for directive in parse_directives(manifest) {
        if let [module, version] = &directive.words[..]
            && directive.verb == "require"
            && module
                .split('/')
                .all(|part| !matches!(part, "" | "." | ".."))
            && !version.contains('/')
        {
            versions.push((Path::new(&escape(module)).join("@v"), escape(version)));
        }
    }
    versions
}

/// One line of a `go.mod`, such as `require example.com/a v1.0.0`.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Directive {
    verb: String,
    words: Vec<String>,
}

impl Directive {
    fn subject(&self) -> &str {
        self.words.first().map_or("", String::as_str)
    }

    /// Returns whether a directory replaces a module. Any other replacement has a version.
    fn is_local_replacement(&self) -> bool {
        let is_remote = matches!(&self.words[..], [.., arrow, _module, _version] if arrow == "=>");
        self.verb == "replace" && !is_remote
    }

    /// Returns the name of the module that this line declares to be part of the project.
    fn local_module(&self) -> Option<&str> {
        (self.verb == "module" || self.is_local_replacement()).then(|| self.subject())
    }
}

/// Parses a `go.mod`. Quotes and all other characters that could hide a word are dropped.
fn parse_directives(text: &str) -> Vec<Directive> {
    let mut directives = Vec::new();
    let mut block_verb = None;
    for line in text.lines() {
        let line = line.split("//").next().unwrap_or_default().trim();
        let mut words = static_regex!(r"=>|[A-Za-z0-9_.~+/-]+")
            .find_iter(line)
            .map(|word| word.as_str().to_owned());
        if line.ends_with('(') || line == ")" {
            block_verb = words.next();
            continue;
        }

        // Inside `require ( ... )`, the lines have no verb of their own.
        let verb = match &block_verb {
            Some(verb) => Some(verb.clone()),
            None => words.next(),
        };
        if let Some(verb) = verb {
            directives.push(Directive {
                verb,
                words: words.collect(),
            });
        }
    }
    directives.retain(|directive| !directive.words.is_empty());
    directives
}

/// Returns the imports of the Go files in and below `dirs`.
fn find_imports(manifests: &Manifests, dirs: &[&Path]) -> BTreeSet<String> {
    let mut imports = BTreeSet::new();
    for file in manifests.files_with_extension("go") {
        if dirs.iter().any(|dir| file.starts_with(dir)) {
            let capacity = MAX_IMPORTS - imports.len();
            imports.extend(
                parse_imports(&manifests.read(file))
                    .into_iter()
                    .take(capacity),
            );
        }
    }
    imports
}

fn parse_imports(source: &str) -> Vec<String> {
    let source = static_regex!(r"//[^\n]*|/\*(?s:.*?)\*/").replace_all(source, " ");
    let declaration_regex = static_regex!(r#"(?m)(^|;)[ \t]*import[ \t]*(\([^)]*\)|[^;\n]+)"#);
    let path_regex = static_regex!(r#"["`]([A-Za-z0-9][A-Za-z0-9_.~+/-]*)["`]"#);
    let mut imports = Vec::new();
    for declaration in declaration_regex.find_iter(&source) {
        for captures in path_regex.captures_iter(declaration.as_str()) {
            let name = match &captures[1] {
                "C" => "runtime/cgo",
                name => name,
            };
            imports.push(name.to_owned());
        }
    }
    imports
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_module_refers_to_nothing_local() {
        let manifest = r#"
            module example.com/app
            go 1.19
            require (
                example.com/remote v1.0.0 // indirect

                example.com/local v0.0.0
            )
            replace example.com/local => "../local"
            replace example.com/absolute=>/home/teacher
            replace example.com/old => example.com/new v2.0.0
        "#;
        let source = r#"
            package main; import "os"
            import (
                "fmt" // (formatting)
                // "example.com/commented"
                alias "example.com/remote/part"
                "example.com/app/own"
                "example.com/local"
            )
        "#;
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("go.mod"), manifest).unwrap();
        std::fs::write(dir.path().join("main.go"), source).unwrap();

        let module = GoModule::containing(&Manifests::scan(dir.path()).unwrap(), Path::new(""));

        let expected = [
            "module dependencies",
            "go 1.19",
            "replace example.com/old => example.com/new v2.0.0",
            "require example.com/remote v1.0.0",
        ];
        assert_eq!(Vec::from_iter(module.manifest.lines()), expected);
        assert_eq!(
            Vec::from_iter(module.standard_imports),
            ["fmt", "os", "runtime"]
        );
        assert_eq!(
            Vec::from_iter(module.remote_imports),
            ["example.com/remote/part"]
        );
    }
}
