//! The languages that Splitbrain knows. `table` has all facts about each.

mod table;

use std::path::Path;

use serde::{Deserialize, Serialize};

use table::TABLE;

/// The language of a program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "most variants are the names of languages")]
pub enum Language {
    Python,
    /// JavaScript and TypeScript, both of which Node.js runs.
    JavaScript,
    Go,
    Ruby,
    C,
    Cpp,
    Java,
    /// An archive of compiled Java classes.
    Jar,
    Rust,
    Perl,
    Awk,
    Shell,
    Lua,
    CSharp,
    /// Any other language, which includes that of a native executable.
    Other,
}

/// The way in which a file becomes a running program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Form {
    /// An interpreter runs any file, because none needs a `main` function.
    Script,
    /// Like a script, but it usually only starts another program.
    Shell,
    Compiled,
    Archive,
    /// Splitbrain has no recipe for it.
    Foreign,
}

/// The facts about one language.
#[derive(Debug)]
pub struct LanguageFacts {
    language: Language,
    form: Form,
    /// The extensions of its files.
    pub extensions: &'static [&'static str],
    /// The extensions of its files that are only ever a part of another file.
    pub header_extensions: &'static [&'static str],
    /// The commands that run one of its files. The first is the usual one.
    pub interpreters: &'static [&'static str],
    /// The commands that may build or run its programs. All of those need the first.
    pub tools: &'static [&'static str],
    /// Further commands and extensions to whose programs its hints apply.
    aliases: &'static [&'static str],
    /// The files that describe its projects, and that its recipe hands to their tools.
    pub manifests: &'static [&'static str],
    /// The files that describe its projects, but of which its recipe uses at most a part.
    pub ignored_manifests: &'static [&'static str],
    /// Advice on flushing stdout.
    pub flush_hint: &'static str,
    /// The code that writes to stderr.
    pub stderr_hint: &'static str,
    /// The installation, if `doctor` checks it.
    pub toolchain: Option<Toolchain>,
}

/// The facts about the installation of a language.
#[derive(Debug)]
pub struct Toolchain {
    /// The Debian package of the first tool.
    pub package: &'static str,
    /// The name of the file for `control`.
    pub control_file: &'static str,
    /// A program that uses the standard library, and exits with code 0. It needs no download and
    /// no recent version of its language, so it fails only where every submission would.
    pub control: &'static str,
    /// The commands that a version manager may replace with shims.
    pub shims: &'static [&'static str],
    /// A shell script that prints the real executable of the shim `$0`.
    pub locate_script: &'static str,
}

impl Language {
    /// Iterates over all languages.
    pub fn all() -> impl Iterator<Item = Self> {
        TABLE.iter().map(|facts| facts.language)
    }

    /// Returns the row of the table.
    #[must_use]
    pub fn facts(self) -> &'static LanguageFacts {
        &TABLE[self as usize]
    }

    /// Returns the language of a file, by its extension.
    #[must_use]
    pub fn from_extension(path: &Path) -> Option<Self> {
        let extension = path.extension()?.to_str()?;
        Self::all().find(|language| language.facts().extensions.contains(&extension))
    }

    /// Like [`Self::from_extension`], but only for the languages that have a recipe.
    #[must_use]
    pub fn of_source(path: &Path) -> Option<Self> {
        Self::from_extension(path).filter(|language| language.has_recipe())
    }

    /// Returns the language that an interpreter such as `python3.12` runs, if it has a recipe.
    #[must_use]
    pub fn from_interpreter(name: &str) -> Option<Self> {
        Self::all()
            .filter(|language| language.has_recipe())
            .find(|language| has_command(language.facts().interpreters, name))
    }

    /// Returns the language whose hints apply to a command or an extension.
    #[must_use]
    pub fn from_word(word: &str) -> Option<Self> {
        let is_mentioned = |language: &Self| {
            let facts = language.facts();
            [facts.extensions, facts.interpreters, facts.aliases]
                .iter()
                .any(|names| has_command(names, word))
        };
        // Hints for a jar are those for Java, and there are none for other languages.
        let has_own_hints = |language: &Self| ![Self::Jar, Self::Other].contains(language);
        Self::all().filter(has_own_hints).find(is_mentioned)
    }

    /// Returns whether a command such as `cargo` or `python3.12` belongs to this language.
    #[must_use]
    pub fn has_tool(self, name: &str) -> bool {
        has_command(self.facts().tools, name)
    }

    /// Returns whether Splitbrain can build and start its files by itself.
    #[must_use]
    pub fn has_recipe(self) -> bool {
        self.facts().form != Form::Foreign
    }

    /// Returns whether a file runs from where it is, even with CRLF line endings and without
    /// execute permission.
    #[must_use]
    pub fn runs_in_place(self) -> bool {
        matches!(self.facts().form, Form::Script | Form::Archive)
    }

    /// Returns whether it is Python, JavaScript or Ruby.
    #[must_use]
    pub fn is_script(self) -> bool {
        self.facts().form == Form::Script
    }

    /// Returns whether Splitbrain compiles its files.
    #[must_use]
    pub fn is_compiled(self) -> bool {
        self.facts().form == Form::Compiled
    }
}

/// Returns whether `path` is a header of any language.
#[must_use]
pub fn is_header(path: &Path) -> bool {
    let extension = path.extension().and_then(|extension| extension.to_str());
    extension.is_some_and(|extension| {
        Language::all().any(|language| language.facts().header_extensions.contains(&extension))
    })
}

/// Returns whether `commands` has `name`, in any version.
fn has_command(commands: &[&str], name: &str) -> bool {
    let name = without_version(name);
    commands
        .iter()
        .any(|command| without_version(command) == name)
}

/// Removes a version, which may end with the letters of a build, as in `python3.14t`.
fn without_version(name: &str) -> &str {
    let without_build = name.trim_end_matches(|character: char| character.is_ascii_lowercase());
    let has_build = without_build.contains('.')
        && without_build.ends_with(|character: char| character.is_ascii_digit());
    let name = if has_build { without_build } else { name };
    name.trim_end_matches(|character| matches!(character, '0'..='9' | '.' | '-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_leads_to_its_own_row() {
        for language in Language::all() {
            let facts = language.facts();
            assert_eq!(facts.language, language);
            for extension in facts.extensions {
                let file = Path::new("main").with_extension(extension);
                assert_eq!(Language::from_extension(&file), Some(language));
            }
            for interpreter in facts.interpreters {
                assert_eq!(Language::from_word(interpreter), Some(language));
            }
        }
    }

    #[test]
    fn all_users_agree_on_the_names_of_interpreters() {
        for (name, language) in [
            ("nodejs", Language::JavaScript),
            ("pypy3", Language::Python),
            ("python3.12", Language::Python),
            ("python3.14t", Language::Python),
        ] {
            assert_eq!(Language::from_interpreter(name), Some(language));
            assert_eq!(Language::from_word(name), Some(language));
        }
        assert_eq!(Language::from_interpreter("deno"), None);
    }
}
