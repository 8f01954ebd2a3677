//! Detects a program's language, so that hints can be specific to it.

use std::path::Path;

use workloads::language::Language;

use super::file_head::read_head;
use super::{Program, Shebang};

/// Detects the language of `program` from its file extension, its shebang line, an interpreter
/// name, or a file in `args`.
fn detect_language(program: &Path, first_line: Option<&str>, args: &[String]) -> Option<Language> {
    let file_kind = extension(program).or_else(|| first_line.and_then(shebang_interpreter));
    if let Some(language) = file_kind.as_deref().and_then(Language::from_word) {
        return Some(language);
    }

    let of_command = interpreter_name(program).and_then(|name| Language::from_word(&name));
    let mut extensions = args.iter().filter_map(|arg| extension(Path::new(arg)));
    let of_args = extensions.find_map(|extension| Language::from_word(&extension));
    match of_command {
        // A shell usually starts another program.
        Some(Language::Shell) | None => of_args.or(of_command),
        Some(_) => of_command,
    }
}

impl Program {
    /// Detects the language of this program. Returns `None` if neither its file nor its arguments
    /// identify it.
    #[must_use]
    pub fn language(&self) -> Option<Language> {
        let head = read_head(&self.bin, 128).unwrap_or_default();
        let head = String::from_utf8_lossy(&head);
        detect_language(&self.bin, head.lines().next(), &self.all_args())
    }
}

/// Returns the lowercase file extension, such as `py` for `node.py`.
fn extension(path: &Path) -> Option<String> {
    Some(path.extension()?.to_str()?.to_lowercase())
}

/// Returns the name of an installed interpreter, such as `python3` for `/usr/bin/python3`.
///
/// Only bare names and files in a `bin` or `shims` directory count. A file named `node` elsewhere
/// is more likely a student's program than Node.js.
fn interpreter_name(path: &Path) -> Option<String> {
    let is_bare_name = path.components().count() == 1;
    let is_installed = path
        .parent()
        .and_then(Path::file_name)
        .is_some_and(|dir| dir == "bin" || dir == "shims");
    if !is_bare_name && !is_installed {
        return None;
    }

    Some(path.file_name()?.to_str()?.to_lowercase())
}

/// Returns the interpreter name in a shebang line, such as `python3` for
/// `#!/usr/bin/env -S python3 -u`.
fn shebang_interpreter(line: &str) -> Option<String> {
    interpreter_name(Path::new(Shebang::parse(line)?.command))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hint(program: &str, args: &[&str], first_line: Option<&str>) -> Option<&'static str> {
        let args: Vec<String> = args.iter().map(|arg| (*arg).to_owned()).collect();
        detect_language(Path::new(program), first_line, &args)
            .map(|language| language.facts().flush_hint)
    }

    #[test]
    fn flush_hint_matches_language() {
        let table = [
            ("./node.py", "flush=True"),
            ("/usr/bin/python3.12", "python3 -u"),
            ("node.js", "process.exit"),
            ("main.go", "Flush()"),
            ("a/b.rb", "$stdout.sync"),
            ("node.c", "setvbuf"),
            ("node.cpp", "std::endl"),
            ("java", "System.out.flush"),
            ("cargo", "stdout().flush()"),
            ("node.pl", "$| = 1"),
            ("gawk", "fflush()"),
            ("run.sh", "fflush()"),
        ];

        for (program, expected) in table {
            let found = hint(program, &[], None);
            assert!(
                found.is_some_and(|text| text.contains(expected)),
                "{program}: {found:?}"
            );
        }
    }

    #[test]
    fn detects_language_from_arguments_and_shebang() {
        assert_eq!(hint("go", &["run", "."], None), hint("x.go", &[], None));
        assert_eq!(hint("./start", &["node.rb"], None), hint("x.rb", &[], None));
        let python = hint("x.py", &[], None);
        assert_eq!(
            hint("./node", &[], Some("#!/usr/bin/env -S python3 -u")),
            python
        );
        assert_eq!(hint("./node", &[], Some("#!/usr/bin/python3\r")), python);
        assert_eq!(hint("./node", &[], Some("\u{7f}ELF")), None);
        assert_eq!(hint("./node", &["--fast"], None), None);
        assert_eq!(
            hint("/home/me/node", &[], None),
            None,
            "not the Node.js interpreter"
        );
        assert_eq!(hint("/usr/bin/node", &[], None), hint("x.js", &[], None));
    }
}
