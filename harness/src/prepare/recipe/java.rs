//! The build and the command line of a Java program.

use std::path::Path;

use super::{BuildStep, with_modules};
use crate::prepare::language::Language;
use crate::prepare::project::{Project, SourceFile, java_main_class, java_package};
use crate::program::Program;
use crate::program::environment::env_var;

const JAVA_SCRIPT: &str = include_str!("scripts/java.sh");

pub(super) fn java_step(project: &Project, entry: &SourceFile) -> BuildStep {
    let depth = java_package(&entry.text).map_or(0, |name| name.split('.').count());
    let sources = entry.dir().ancestors().nth(depth).unwrap_or(Path::new(""));
    let is_related =
        |file: &SourceFile| file.language == Language::Java && file.path.starts_with(sources);
    let mut related = project.files.iter().filter(|file| is_related(file));
    let is_latin1 = related.any(|file| file.text.contains('\u{fffd}'));
    let has_jars = project.files.iter().any(|file| {
        file.language == Language::Jar && file.dir().iter().any(|dir| dir == "lib" || dir == "libs")
    });
    let manifest = |name: &str| {
        let dir = project.find_manifest(&entry.path, name)?;
        Some((dir, project.read(&dir.join(name))))
    };
    let gradle = manifest("build.gradle").or_else(|| manifest("build.gradle.kts"));
    let is_dependency = |line: &str| {
        ["implementation", "api"]
            .iter()
            .any(|it| line.trim_start().starts_with(it))
    };
    let needs_gradle = gradle
        .as_ref()
        .is_some_and(|(_, text)| !has_jars && text.lines().any(is_dependency));
    let pom = manifest("pom.xml");
    let needs_maven = pom.as_ref().is_some_and(|(_, text)| {
        !has_jars && text.matches("<dependency>").count() > text.matches("<scope>test").count()
    });
    let dir = project
        .root
        .join(pom.or(gradle).map_or(Path::new(""), |(dir, _)| dir));
    let files = with_modules(project, entry, is_related);
    let mut step = BuildStep::new("javac", JAVA_SCRIPT, dir, files);
    step.env = vec![
        ("SOURCES", project.root.join(sources).display().to_string()),
        (
            "ENCODING",
            if is_latin1 { "ISO-8859-1" } else { "UTF-8" }.to_owned(),
        ),
    ];
    let wrapper = project.find_manifest(&entry.path, "gradlew");
    if let Some(dir) = wrapper.filter(|_| needs_gradle && !needs_maven) {
        step.env.push((
            "RESOLVER",
            project.root.join(dir).join("gradlew").display().to_string(),
        ));
    } else if needs_maven || needs_gradle {
        let tool = if needs_maven { "mvn" } else { "gradle" };
        step.tools.insert(0, tool);
        step.env.push(("RESOLVER", tool.to_owned()));
    }
    step
}

pub(super) fn java_command(entry: &SourceFile, out: &Path) -> Program {
    let stem = || entry.stem().replace(|c: char| !c.is_alphanumeric(), "_");
    let class = java_main_class(&entry.text).map_or_else(stem, str::to_owned);
    let package = java_package(&entry.text).map_or(String::new(), |name| format!("{name}."));
    let mut class_path = format!("{0}:{0}/lib/*", out.display());
    if let Some(shared) = env_var("CLASSPATH") {
        class_path += &format!(":{}", shared.display());
    }
    Program::with_derived_args("java", vec!["-cp".to_owned(), class_path, package + &class])
}
