//! Chooses the interpreter of a script.

use std::path::Path;

use workloads::language::Language;

use super::{Recipe, Target, is_installed};
use crate::program::{Program, Settings, Shebang};

/// Returns the command that runs a script with `args`. The shebang line selects the interpreter
/// only if it names a known one that is installed.
pub(super) fn interpreter(
    language: Language,
    text: &str,
    args: &[String],
    settings: &Settings,
) -> Program {
    let shebang = Shebang::parse(text)
        .filter(|shebang| Language::from_interpreter(shebang.name) == Some(language));
    let bin = shebang
        .as_ref()
        .and_then(|shebang| installed_interpreter(shebang, settings))
        .unwrap_or_else(|| default_interpreter(language, settings));

    let mut all_args = Vec::new();
    if let Some(shebang) = &shebang {
        all_args.extend(shebang.options.iter().copied().map(str::to_owned));
    }
    if language == Language::Jar {
        all_args.push("-jar".to_owned());
    }
    all_args.extend_from_slice(args);
    let guess = unknown_interpreter(text).map(|name| {
        format!(
            "the script is for `{name}`, but `{bin}` has run it. To use `{name}`, install it and \
             make the script executable, or start it from a shell script"
        )
    });
    Program {
        guess,
        ..Program::with_derived_args(bin, all_args)
    }
}

/// Returns the recipe for a Ruby program. With a `Gemfile`, it can require the files in `lib`, as
/// a gem can under `bundle exec`.
pub(super) fn ruby_recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let mut args = Vec::new();
    if let Some(dir) = project.find_manifest(&entry.path, "Gemfile") {
        args.push(format!("-I{}", target.absolute(dir.join("lib"))));
    }
    args.push(target.absolute(&entry.path));
    let program = interpreter(entry.language, &entry.text, &args, target.settings);
    target.recipe(Vec::new(), program)
}

/// Returns the interpreter of a script's shebang line, unless it is a known one.
pub(super) fn unknown_interpreter(text: &str) -> Option<&str> {
    let name = Shebang::parse(text)?.name;
    Language::from_interpreter(name).is_none().then_some(name)
}

/// Returns the interpreter of a shebang line if it is installed. Only a path in `/usr/bin` is used
/// as it is written.
fn installed_interpreter<'a>(shebang: &Shebang<'a>, settings: &Settings) -> Option<&'a str> {
    let is_system_path = Path::new(shebang.command) == Path::new("/usr/bin").join(shebang.name);
    if is_system_path && is_installed(shebang.command, settings) {
        return Some(shebang.command);
    }
    is_installed(shebang.name, settings).then_some(shebang.name)
}

/// Returns the interpreter for a file without a usable shebang line.
fn default_interpreter(language: Language, settings: &Settings) -> &'static str {
    if language == Language::Shell && is_installed("bash", settings) {
        return "bash";
    }
    language.facts().tools[0]
}
