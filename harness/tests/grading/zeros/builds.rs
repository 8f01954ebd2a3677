//! A failed build costs points only for an error in the sources, or for the student's own command.

use support::require;

use super::Expect::{Full, Undecided, Zero};
use super::{C, Class, JAVA, PYTHON, RUST};

const PACKAGE: &str = "package = { name = 'node', version = '0.1.0', edition = '2024' }";
const PROCESSOR: &str = r#"import javax.annotation.processing.*;
@SupportedAnnotationTypes("*")
public class Writer extends AbstractProcessor {
    boolean isDone;
    public boolean process(java.util.Set<? extends javax.lang.model.element.TypeElement> types,
                           RoundEnvironment round) {
        if (isDone) return false;
        isDone = true;
        try (var out = processingEnv.getFiler().createSourceFile("Generated").openWriter()) {
            out.write("class Generated {}");
        } catch (java.io.IOException error) {
            throw new IllegalStateException(error);
        }
        return false;
    }
}"#;

pub(super) fn cmake_project(minimum: &str, more: &str) -> String {
    format!(
        "cmake_minimum_required(VERSION {minimum})\nproject(node C)\n\
         add_executable(node main.c)\nadd_definitions(-DOWN_FLAG)\n{more}"
    )
}

/// Returns a program that compiles only with the flags of its project.
pub(super) fn needs_own_flag() -> String {
    format!("#ifndef OWN_FLAG\n#error no flag\n#endif\n{C}")
}

#[test]
fn lone_file_gets_the_newest_standard_that_compiles_it() {
    let mut class = require!(Class::new(&["cc", "c++", "rustc"]));
    let let_chain = "fn chain() { if let Some(x) = Some(1) && x > 0 {} }";
    for (name, file, start, node) in [
        ("c-90", "main.c", "int restrict;", C),
        ("cpp-14", "main.cpp", "void old() throw(int) {}", C),
        (
            "cpp-23",
            "main.cpp",
            "#if __cplusplus <= 202002\n#error old\n#endif",
            C,
        ),
        ("rust-2021", "main.rs", "fn gen() {}", RUST),
        ("rust-2024", "main.rs", let_chain, RUST),
    ] {
        class.add(name, Full, &[(file, &format!("{start}\n{node}"))]);
    }
    let broken = format!("{let_chain}\nfn main() {{ oops }}");
    class.add("rust-broken", Zero("main.rs:2"), &[("main.rs", &broken)]);

    class.assert_grades("", "");
}

#[test]
fn note_of_a_zero_names_the_tool_and_its_version() {
    let mut class = require!(Class::new(&["cc"]));
    let version = class.env.stdout("cc -dumpfullversion -dumpversion");
    let note = format!("(cc {}): main.c:1:", version.trim());
    class.add(
        "ada",
        Zero(&note),
        &[("main.c", "int main(void) { return oops; }")],
    );

    class.assert_grades("", "");
}

#[test]
fn cargo_reads_its_own_configuration() {
    let mut class = require!(Class::new(&["cargo"]));
    let host = class.env.stdout("rustc --print host-tuple");
    let target = format!("build.target = '{}'", host.trim());
    let unused = format!("fn unused() {{}}\n{RUST}");
    let needs_variable = RUST.replace("fn main() {", "fn main() { std::env::var(\"A\").unwrap();");
    for (name, expect, config, main) in [
        ("target", Full, &*target, RUST),
        ("warnings", Full, "build.warnings = 'deny'", &unused),
        (
            "linker",
            Undecided("cargo 1."),
            "target.'cfg(unix)'.linker = 'no-such'",
            &unused,
        ),
        (
            "variable",
            Undecided("config.toml"),
            "env.A = 'b'",
            &needs_variable,
        ),
        ("wrong", Zero("src/main.rs:1"), "", "fn main() { oops }"),
    ] {
        let files = [
            ("Cargo.toml", PACKAGE),
            (".cargo/config.toml", config),
            ("src/main.rs", main),
        ];
        class.add(name, expect, &files);
    }

    class.assert_grades("", "");
}

#[test]
fn c_project_is_blamed_only_for_its_sources_and_its_makefile() {
    let mut class = require!(Class::new(&["cc", "make", "cmake"]));
    let flagged = needs_own_flag();
    let broken = "int main(void) { return oops; }";
    let plain = cmake_project("3.10", "");
    let refused = cmake_project("3.10", "message(FATAL_ERROR unsupported)");
    for (name, expect, manifest, text, main) in [
        (
            "cmake-wrong",
            Zero("(cmake "),
            "CMakeLists.txt",
            &*plain,
            broken,
        ),
        (
            "cmake-refused",
            Undecided("CMake Error"),
            "CMakeLists.txt",
            &refused,
            &flagged,
        ),
        ("cmake-unneeded", Full, "CMakeLists.txt", &refused, C),
        (
            "make-wrong",
            Zero("(make "),
            "Makefile",
            "node: main.c\n\tfalse",
            &flagged,
        ),
        (
            "make-elsewhere",
            Undecided("Makefile"),
            "Makefile",
            "help:",
            &flagged,
        ),
        (
            "meson",
            Undecided("meson.build"),
            "meson.build",
            "",
            &flagged,
        ),
    ] {
        class.add(name, expect, &[(manifest, text), ("main.c", main)]);
    }
    class.add("no-main", Undecided("`build`"), &[("main.c", "int other;")]);

    class.assert_grades("", "");
}

#[test]
fn cmake_works_from_a_prefix_of_its_own() {
    let mut class = require!(Class::new(&["cc", "/usr/bin/cmake"]));
    class.env.assert_succeeds(
        "mkdir -p tools/bin tools/share && cp /usr/bin/cmake tools/bin &&
         cp -R /usr/share/cmake-[0-9]* tools/share",
    );
    let files = [
        ("CMakeLists.txt", &*cmake_project("3.10", "")),
        ("main.c", &needs_own_flag()),
    ];
    class.add("ada", Full, &files);

    class.assert_grades("PATH=$PWD/tools/bin:$PATH", "");
}

#[test]
fn java_gets_its_annotation_processors_and_is_not_blamed_for_its_build_tool() {
    let mut class = require!(Class::new(&["javac", "jar"]));
    let generated = format!("{JAVA}\nclass User extends Generated {{}}");
    class.add(
        "processor",
        Full,
        &[("Node.java", &generated), ("lib/README", "")],
    );
    class.add(
        "plugin",
        Undecided("pom.xml"),
        &[("Node.java", &generated), ("pom.xml", "")],
    );
    class.add("wrong", Zero("(javac "), &[("Node.java", &generated)]);
    let gradle = [
        ("Node.java", JAVA),
        ("build.gradle", "implementation 'unused:library:1'"),
        ("gradlew", "#!/bin/sh\nexit 1"),
    ];
    class.add("unused-library", Full, &gradle);

    class.env.write("jar/Writer.java", PROCESSOR);
    let service = "jar/META-INF/services/javax.annotation.processing.Processor";
    class.env.write(service, "Writer");
    class
        .env
        .assert_succeeds("javac jar/Writer.java && jar cf class/processor/lib/writer.jar -C jar .");

    class.assert_grades("", "");
}

#[test]
fn own_command_is_evidence_but_that_of_the_teacher_is_not() {
    let mut own = require!(Class::new(&[]));
    let files = [("node.py", PYTHON), ("splitbrain.toml", "build = 'false'")];
    own.add("ada", Zero("the build failed"), &files);
    own.assert_grades("", "");

    let mut teachers = require!(Class::new(&[]));
    teachers.add("ada", Undecided("`points`"), &[("other.py", PYTHON)]);
    teachers.add(
        "bea",
        Zero("(python3 3."),
        &[("node.py", "not valid Python")],
    );
    teachers.assert_grades("", "--build 'python3 -m py_compile node.py'");
}

#[test]
fn build_of_a_scenario_follows_the_same_rule() {
    let mut class = require!(Class::new(&["cc"]));
    let scenario = "scenario.name = 's'
        [[process]]
        name = 'student'
        phase = 'final'
        dir = '.'
        build = ['cc', 'main.c', '-o', 'out/main']
        command = ['sh', '-c', 'out/main']";
    class.env.write("s.toml", scenario);
    let suite = "suite = { name = 'hw', title = 'Homework' }
        item = [{ id = 'a', points = 10, kind = 'run', scenario = 's.toml' }]";
    class.env.write("suite.toml", suite);
    let main = "int main(void) { return 0; }";
    class.add("ada", Full, &[("main.c", main), ("out/README", "")]);
    class.add("bea", Undecided("`points`"), &[("main.c", main)]);
    class.add(
        "cal",
        Zero("(cc "),
        &[("main.c", "int main(void) { oops }")],
    );

    class.assert_grades("", "");
}
