//! The build and the command line of a Java program.

use std::path::Path;

use workloads::language::Language;

use super::{Recipe, Target};
use crate::prepare::build::Step;
use crate::prepare::project::{SourceFile, java_main_class, java_package};
use crate::program::environment::env_var;
use crate::program::{Program, Settings};

const JAVA_SCRIPT: &str = include_str!("scripts/java.sh");
const LIBRARIES_SCRIPT: &str = include_str!("scripts/java_libraries.sh");

pub(super) fn recipe(target: Target<'_>) -> Recipe {
    let Target { project, entry, .. } = target;
    let depth = java_package(&entry.text).map_or(0, |name| name.split('.').count());
    let sources = entry.dir().ancestors().nth(depth).unwrap_or(Path::new(""));
    let is_related =
        |file: &SourceFile| file.language == Language::Java && file.path.starts_with(sources);
    let is_latin1 = project
        .files
        .iter()
        .any(|file| is_related(file) && file.text.contains('\u{fffd}'));
    let encoding = if is_latin1 { "ISO-8859-1" } else { "UTF-8" };

    let read_manifest = |name| project.read_manifest(&entry.path, name);
    let gradle = read_manifest("build.gradle").or_else(|| read_manifest("build.gradle.kts"));
    let pom = read_manifest("pom.xml");
    let dir = match pom.as_ref().or(gradle.as_ref()) {
        Some(manifest) => manifest.dir,
        None => Path::new(""),
    };

    let mut steps = Vec::new();
    if !project.files.iter().any(is_bundled_library) {
        if pom.is_some_and(|pom| has_maven_dependencies(&pom.text)) {
            steps.push(libraries_step(target, dir, "mvn", "mvn"));
        } else if gradle.is_some_and(|gradle| has_gradle_dependencies(&gradle.text)) {
            let resolver = match project.find_manifest(&entry.path, "gradlew") {
                Some(wrapper_dir) => target.absolute(wrapper_dir.join("gradlew")),
                None => "gradle".to_owned(),
            };
            steps.push(libraries_step(target, dir, "gradle", &resolver));
        }
    }

    let env = [
        ("SOURCES", &*target.absolute(sources)),
        ("ENCODING", encoding),
    ];
    steps.push(target.compiling(Step {
        tools: vec!["javac"],
        ..target.step(JAVA_SCRIPT, dir, target.with_modules(is_related), &env)
    }));
    target.recipe(steps, command(entry, &target.out(), target.settings))
}

/// Returns the step in which `tool` provides the libraries. `resolver` is its command.
fn libraries_step(target: Target<'_>, dir: &Path, tool: &'static str, resolver: &str) -> Step {
    Step {
        tools: vec![tool],
        remedy: format!("In a grade, {tool} needs --build-network to download libraries"),
        is_optional: true,
        ..target.step(LIBRARIES_SCRIPT, dir, Vec::new(), &[("RESOLVER", resolver)])
    }
}

/// Returns whether `file` is a dependency that the project includes.
fn is_bundled_library(file: &SourceFile) -> bool {
    file.language == Language::Jar && file.dir().iter().any(|dir| dir == "lib" || dir == "libs")
}

/// Returns whether a `pom.xml` has dependencies other than those of tests.
fn has_maven_dependencies(text: &str) -> bool {
    text.matches("<dependency>").count() > text.matches("<scope>test").count()
}

/// Returns whether a `build.gradle` has dependencies other than those of tests.
fn has_gradle_dependencies(text: &str) -> bool {
    text.lines()
        .map(str::trim_start)
        .any(|line| line.starts_with("implementation") || line.starts_with("api"))
}

fn command(entry: &SourceFile, out: &Path, settings: &Settings) -> Program {
    let class = match java_main_class(&entry.text) {
        Some(class) => class.to_owned(),
        None => entry
            .stem()
            .replace(|character: char| !character.is_alphanumeric(), "_"),
    };
    let package = java_package(&entry.text).map_or(String::new(), |name| format!("{name}."));
    let mut class_path = format!("{0}:{0}/lib/*", out.display());
    if let Some(shared) = env_var("CLASSPATH", settings) {
        class_path += &format!(":{}", shared.display());
    }
    Program::with_derived_args("java", vec!["-cp".to_owned(), class_path, package + &class])
}
