//! The build and the command line of a Java program.

use std::path::Path;

use workloads::language::Language;

use super::{BuildStep, with_modules};
use crate::prepare::project::{Project, SourceFile, java_main_class, java_package};
use crate::program::environment::env_var;
use crate::program::{Program, Settings};

const JAVA_SCRIPT: &str = include_str!("scripts/java.sh");

pub(super) fn java_step(project: &Project, entry: &SourceFile) -> BuildStep {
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

    let files = with_modules(project, entry, is_related);
    let mut step = BuildStep::new("javac", JAVA_SCRIPT, project.root.join(dir), files);
    step.env = vec![
        ("SOURCES", project.root.join(sources).display().to_string()),
        ("ENCODING", encoding.to_owned()),
    ];
    if project.files.iter().any(is_bundled_library) {
        return step;
    }

    if pom.is_some_and(|pom| has_maven_dependencies(&pom.text)) {
        step.tools.insert(0, "mvn");
        step.env.push(("RESOLVER", "mvn".to_owned()));
    } else if gradle.is_some_and(|gradle| has_gradle_dependencies(&gradle.text)) {
        if let Some(wrapper_dir) = project.find_manifest(&entry.path, "gradlew") {
            let wrapper = project.root.join(wrapper_dir).join("gradlew");
            step.env.push(("RESOLVER", wrapper.display().to_string()));
        } else {
            step.tools.insert(0, "gradle");
            step.env.push(("RESOLVER", "gradle".to_owned()));
        }
    }
    step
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

pub(super) fn java_command(entry: &SourceFile, out: &Path, settings: &Settings) -> Program {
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
