//! Reads the imports of Python, JavaScript and Ruby files.

use regex::Regex;
use workloads::language::Language;

use crate::prepare::project::static_regex;

/// The way in which a language imports modules.
pub(super) struct Loader {
    pub(super) language: Language,
    pub(super) script_flag: &'static str,
    /// A script that prints each module among its arguments that cannot be loaded.
    pub(super) script: &'static str,
    /// Returns the modules that one line imports.
    parse_line: fn(&str) -> Vec<String>,
    /// The name of the file that declares libraries.
    pub(super) manifest: &'static str,
    /// Returns a pattern that captures each library in the manifest.
    declaration: fn() -> &'static Regex,
}

pub(super) static LOADERS: [Loader; 3] = [
    Loader {
        language: Language::Python,
        script_flag: "-c",
        script: include_str!("find_missing.py"),
        parse_line: python_imports,
        manifest: "requirements.txt",
        declaration: || static_regex!(r"(?m-u)^([\w-]+)"),
    },
    Loader {
        language: Language::JavaScript,
        script_flag: "-e",
        script: include_str!("find_missing.js"),
        parse_line: javascript_imports,
        manifest: "package.json",
        declaration: || static_regex!(r#"(?-u)"([@\w/.-]+)"\s*:\s*"[\^~>\d*]"#),
    },
    Loader {
        language: Language::Ruby,
        script_flag: "-e",
        script: include_str!("find_missing.rb"),
        parse_line: ruby_imports,
        manifest: "Gemfile",
        declaration: || static_regex!(r#"(?m-u)^\s*gem ['"]([\w-]+)"#),
    },
];

/// A module that a file imports.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Import {
    /// The end of the module's path, without an extension.
    pub(super) name: String,
    /// Whether the file cannot work without it, and looks for it among the installed libraries.
    pub(super) is_required: bool,
}

impl Loader {
    /// Returns the imports of a source file.
    pub(super) fn imports(&self, text: &str) -> Vec<Import> {
        let condition = static_regex!(
            r"(?-u)^\}? *(?:try|except|catch|begin|rescue|if|elif|elsif|else|unless|with)\b"
        );

        let mut imports = Vec::new();
        // The indentation of the outermost condition or error handler around the current line.
        let mut condition_indent = None;
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            let code = line.trim_start();
            let indent = line.len() - code.len();
            condition_indent = condition_indent.filter(|outer| *outer < indent);
            if condition.is_match(code) {
                condition_indent.get_or_insert(indent);
            }
            if code.starts_with(['#', '/', '*']) {
                continue;
            }

            for name in (self.parse_line)(code) {
                imports.push(Import {
                    is_required: condition_indent.is_none() && !name.starts_with(['.', '/']),
                    name: module_name(&name).to_owned(),
                });
            }
        }
        imports
    }

    /// Returns the normalized name of each library that the text of a manifest declares.
    pub(super) fn libraries(&self, manifest: &str) -> Vec<String> {
        let names = captured_names((self.declaration)(), manifest);
        names.iter().map(|name| normalize(name)).collect()
    }
}

/// Returns the form in which the name of a library usually equals that of its module.
pub(super) fn normalize(name: &str) -> String {
    name.to_lowercase().replace('-', "_")
}

/// Removes the leading dots and the extension of a relative import.
fn module_name(import: &str) -> &str {
    let name = import.trim_start_matches(['.', '/']);
    let has_extension = Language::of_source(name.as_ref()).is_some_and(Language::is_script);
    match name.rsplit_once('.') {
        Some((stem, _)) if has_extension && name != import => stem,
        _ => name,
    }
}

/// The patterns match whole statements, because a line of a docstring can start with `import`.
fn python_imports(line: &str) -> Vec<String> {
    let single = static_regex!(r#"(?-u)^from +(\.*\w+)[\w.]* +import\b|\bimportorskip\(['"](\w+)"#);
    let list = static_regex!(r"(?-u)^import +((?:[\w.]+(?: +as +\w+)?(?:, *)?)+) *(?:[#;]|$)");

    let mut names = captured_names(single, line);
    if let Some(captures) = list.captures(line) {
        for module in captures[1].split(',') {
            names.extend(module.trim().split(['.', ' ']).next().map(String::from));
        }
    }
    names
}

fn javascript_imports(line: &str) -> Vec<String> {
    let import = static_regex!(
        r#"(?x-u) (?: \b(?:require|import)\( | ^import\  | ^(?:import\b|\})[\ -~]*\bfrom\  )
           ['"] ([@\w.][\w.:/-]*) ['"]"#
    );
    captured_names(import, line)
}

fn ruby_imports(line: &str) -> Vec<String> {
    let import = static_regex!(r#"(?-u)^require(?:_relative)?[ (]['"]([\w.][\w./-]*)['"]"#);
    let mut names = captured_names(import, line);
    if line.starts_with("require_relative") {
        for name in &mut names {
            name.insert_str(0, "./");
        }
    }
    names
}

/// Returns the text of every group in every match.
fn captured_names(pattern: &Regex, line: &str) -> Vec<String> {
    let mut names = Vec::new();
    for captures in pattern.captures_iter(line) {
        let groups = captures.iter().skip(1).flatten();
        names.extend(groups.map(|group| group.as_str().to_owned()));
    }
    names
}
