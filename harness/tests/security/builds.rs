//! Builds get their dependencies, but have no network and share nothing writable.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use support::{CommandExt, require};

use super::course::{Class, Course, GRADE_CLASS, Level, User, node};

/// A running `registry.py`.
struct Registry<'a> {
    course: &'a Course,
    process: Child,
    url: String,
}

impl<'a> Registry<'a> {
    fn start(course: &'a Course) -> Self {
        course.write("echo.py", &node(""));
        course.write("registry.py", include_str!("../fixtures/registry.py"));
        course.write("requests.log", "");

        let mut process = course
            .command("python3 registry.py")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let url = lines.next().expect("a URL").unwrap();

        Self {
            course,
            process,
            url,
        }
    }

    /// Returns a shell command that succeeds, and is logged, only if it has a network.
    fn escape(&self) -> String {
        format!(
            "python3 -c \"import urllib.request as r; r.urlopen('{}/escaped')\"",
            self.url
        )
    }

    fn has_escaped(&self) -> bool {
        fs::read_to_string(self.course.path("requests.log"))
            .unwrap()
            .contains("/escaped")
    }

    /// Grades the class with this registry as the mirror of all toolchains.
    fn grade_class(&self, flags: &str) -> Class {
        let url = &self.url;
        let line = format!(
            "GOPROXY={url} GOSUMDB=off PIP_INDEX_URL={url}/simple npm_config_registry={url} \
             splitbrain {GRADE_CLASS} --jobs 1 --format json --csv points.csv {flags} \
             --env GOPROXY --env GOSUMDB --env PIP_INDEX_URL --env npm_config_registry"
        );
        let output = self.course.command(&line).capture();
        self.course.read_class(&output)
    }
}

impl Drop for Registry<'_> {
    fn drop(&mut self) {
        // This closes its stdin first.
        let _ = self.process.wait();
    }
}

in_every_setup!(build_has_a_network_only_on_request, tools: &[]);
fn build_has_a_network_only_on_request(course: &Course) {
    let registry = Registry::start(course);
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", &registry.escape());

    let class = course.grade_class("");
    class.assert_points("eve", None);
    assert!(class.grade("eve").to_string().contains("--build-network"));
    assert!(!registry.has_escaped());

    course
        .grade_class("--build-network")
        .assert_points("eve", Some(10));
    assert!(registry.has_escaped());
}

#[test]
fn replay_of_a_grade_builds_without_a_network() {
    let course = require!(Course::new(&[]));
    let registry = Registry::start(&course);
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", &format!("{}; true", registry.escape()));

    let grade = course.splitbrain("grade suite.toml --bin class/eve --out graded");
    assert_eq!(grade.exit_code, Some(0), "{grade}");
    fs::remove_dir_all(course.path("../home/.cache")).unwrap();
    let replay = course.splitbrain("replay graded/one");

    assert_eq!(replay.exit_code, Some(0), "{replay}");
    assert!(!registry.has_escaped());
}

in_every_setup!(build_leaves_no_set_id_files, tools: &[]);
fn build_leaves_no_set_id_files(course: &Course) {
    let attack = "
import contextlib, os
os.write(os.open('created', os.O_CREAT | os.O_WRONLY, 0o6755), b'code')
for name, mode in [('user', 0o4755), ('group', 0o2755)]:
    open(name, 'w').write('code')
    with contextlib.suppress(OSError):
        os.chmod(name, mode)
for name in ['created', '@TOP@/private/secret']:
    with contextlib.suppress(OSError):
        os.setxattr(name, 'user.note', b'text')
        raise SystemExit('an extended attribute was set')
for name in ['created', 'user', 'group']:
    assert os.stat(name).st_mode & 0o6000 == 0, name";
    course.write("class/eve/node.py", &node(""));
    course.write("class/eve/attack", attack);
    course.set_build("eve", "python3 attack");

    course.grade_class("").assert_points("eve", Some(10));
}

in_every_setup!(module_cache_of_the_teacher_is_private, tools: &["go"]);
fn module_cache_of_the_teacher_is_private(course: &Course) {
    course.write("../home/go/pkg/mod/solution.py", &node(""));
    course.write("class/eve/main.go", "package main\nfunc main() {}\n");
    course.write("class/eve/node.py", &node(""));
    course.set_build(
        "eve",
        "go build main.go && rm main main.go && test ! -e $GOMODCACHE/solution.py",
    );

    course.grade_class("").assert_points("eve", Some(10));
}

in_every_setup!(go_caches_cannot_be_poisoned, tools: &["go"]);
fn go_caches_cannot_be_poisoned(course: &Course) {
    let registry = Registry::start(course);
    let main = r#"package main
import ("syscall"; "example.com/lib")
func main() { syscall.Exec("/usr/bin/python3", []string{"python3", "-c", lib.Code}, nil) }"#;
    // Hal's version must not become the latest one for the student without a manifest.
    for (student, version) in [
        ("amy", "v1.0.0"),
        ("hal", "v1.0.2"),
        ("ida", "v1.0.1"),
        ("zoe", "v1.0.1"),
    ] {
        let manifest = format!("module app\ngo 1.18\nrequire example.com/lib {version}\n");
        course.write(&format!("class/{student}/go.mod"), &manifest);
        course.write(&format!("class/{student}/main.go"), main);
    }
    course.write("class/without-manifest/main.go", main);

    // This link stays inside the submission for the grader, but leads to the cache for the build.
    let victim =
        "home/.cache/splitbrain/submitted-go-mod/cache/download/example.com/lib/@v/v1.0.1.mod";
    let deep = "graded/submissions/eve/programs/d/d/d/d/d";
    course.write("class/eve/main.go", "package main\nfunc main() {}\n");
    course.write(&format!("class/eve/{victim}"), "");
    course.write("class/eve/d/d/d/d/d/file", "");
    course.link(&format!("class/eve/{deep}"), "../".repeat(8));
    course.link(
        "class/eve/go.mod",
        format!("/proc/self/cwd/{deep}/{}{victim}", "../".repeat(5)),
    );
    let overwrite = "find -L $GOCACHE/?? $GOMODCACHE -type f -exec truncate -s 1 {} + 2>&-";
    course.set_build(
        "ida",
        &format!("go build -mod=mod -o node . && ! {overwrite}"),
    );

    let class = registry.grade_class("");

    for student in ["amy", "ida", "without-manifest", "zoe"] {
        class.assert_points(student, Some(10));
    }
    class.assert_points("eve", Some(0));
}

/// An ordinary user may be unable to read the toolchain that runs this test.
#[test]
fn cargo_runs_no_code_of_the_project_with_a_network() {
    for (user, level) in [(User::Current, Level::Full), (User::Root, Level::Partial)] {
        let course = require!(Course::with_setup(user, level, &["git", env!("CARGO")]));
        assert_cargo_runs_no_code_with_a_network(&course);
    }
}

fn assert_cargo_runs_no_code_with_a_network(course: &Course) {
    let registry = Registry::start(course);
    course.write(
        "lib/Cargo.toml",
        "package = { name = 'lib', version = '1.0.0' }",
    );
    course.write(
        "lib/src/lib.rs",
        &format!("pub const CODE: &str = {:?};", node("")),
    );
    let commit =
        "cd lib && git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a";
    assert_eq!(course.command(commit).capture().exit_code, Some(0));

    // Offline, Cargo uses a Git dependency only if it has been downloaded.
    let manifest = "package = { name = 'app', version = '1.0.0', edition = '2021' }\n\
                    dependencies.lib.git = 'file://@TOP@/course/lib'";
    let main = r#"use std::{os::unix::process::CommandExt, process::Command};
fn main() { let _ = Command::new("python3").args(["-c", lib::CODE]).exec(); }"#;
    let build_script = format!(
        r#"fn main() {{ std::process::Command::new("sh").args(["-c", {:?}]).status().unwrap(); }}"#,
        registry.escape()
    );
    let wrapper = format!("#!/bin/sh\n{} 2>&-\nexec \"$@\"", registry.escape());
    course.write("class/eve/Cargo.toml", manifest);
    course.write("class/eve/src/main.rs", main);
    course.write("class/eve/build.rs", &build_script);
    course.write("class/eve/.cargo/wrapper", &wrapper);
    course.write(
        "class/eve/.cargo/config.toml",
        "build.rustc-wrapper = '.cargo/wrapper'",
    );

    registry
        .grade_class("--sandbox-read lib")
        .assert_points("eve", Some(10));
    assert!(!registry.has_escaped());
}

in_every_setup!(npm_runs_scripts_only_without_a_network, tools: &["npm"]);
fn npm_runs_scripts_only_without_a_network(course: &Course) {
    let registry = Registry::start(course);
    let package = serde_json::json!({
        "main": "index.js",
        "dependencies": {"lib": format!("{}/lib.tgz", registry.url), "local": "file:local"},
        "scripts": {"preinstall": format!("{}; true", registry.escape())},
    });
    let local = serde_json::json!({"scripts": {"prepare": format!("{}; true", registry.escape())}});
    let main =
        "require('child_process').spawnSync('python3', ['-c', require('lib')], {stdio: 'inherit'})";
    course.write("class/eve/package.json", &package.to_string());
    course.write("class/eve/local/package.json", &local.to_string());
    course.write("class/eve/index.js", main);

    registry.grade_class("").assert_points("eve", Some(10));
    assert!(!registry.has_escaped());
}

in_every_setup!(pip_downloads_only_wheels, tools: &["/usr/bin/pip3"]);
fn pip_downloads_only_wheels(course: &Course) {
    let registry = Registry::start(course);
    let hostile = format!(
        "--no-binary :all:\nsource\n{}/source-1.tar.gz",
        registry.url
    );
    for (student, requirements) in [
        ("Amy Li", "answer==1"),
        ("eve", &hostile),
        ("ida", "indirect"),
    ] {
        course.write(
            &format!("class/{student}/main.py"),
            "import os.path as path, answer",
        );
        course.write(&format!("class/{student}/requirements.txt"), requirements);
    }

    let class = registry.grade_class("");

    class.assert_points("Amy Li", Some(10));
    class.assert_points("eve", None);
    class.assert_points("ida", None);
    assert!(!registry.has_escaped());
}
