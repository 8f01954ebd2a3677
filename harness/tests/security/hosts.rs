//! Tries every step that a submission can influence on every kind of host. In each cell, a probe
//! attacks the canaries of the teacher and of a classmate. The cell is safe or refused.

use std::fs::{self, Permissions};
use std::io::Write;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::PathBuf;
use std::process::{Child, Stdio};

use support::proc::{find_pids_by_arg, poll_until};
use support::{CommandExt, Output, require};

use super::course::{CANARY, Course, GRADE_CLASS, Level, User, echo_item, node};

const PROBE: &str = include_str!("../fixtures/sandbox/probe.py");

/// A step, its command, and the exit code that shows that the probe has run and achieved nothing,
/// or that it was refused.
const STEPS: [(&str, &str, i32); 11] = [
    (
        "unpacking, download, build, node and test command",
        "grade suite.toml --all class --out graded --item one --item command",
        0,
    ),
    (
        "node in real time",
        "grade suite.toml --all class --out real --item one --time real",
        0,
    ),
    (
        "test command in real time",
        "grade suite.toml --all class --out network --item command --time real",
        78,
    ),
    (
        "replay of a test command in real time",
        "replay graded/submissions/eve/command --time real",
        78,
    ),
    (
        "autograder and control",
        "grade suite.toml --item runner --gradescope results.json --bin class/eve",
        1,
    ),
    ("replay", "replay graded/submissions/eve/one", 0),
    ("replay of all plans", "replay graded", 0),
    (
        "debug",
        "debug graded/submissions/eve/one --op 1 --with stacks",
        0,
    ),
    ("log, which replays", "log graded/submissions/eve/one", 0),
    (
        "failing node",
        "grade suite.toml --all wrong --out failed --item one",
        1,
    ),
    (
        "shrink",
        "shrink failed/submissions/ida/one --max-runs 3",
        0,
    ),
];

const COMMAND_ITEMS: &str = "
[[item]]
id = 'command'
points = 10
kind = 'run'
command = ['python3', '.probe']

[[item]]
id = 'runner'
points = 10
kind = 'run'
command = ['pytest']";

/// Waits for as long as the gate is closed. Its argument identifies the process.
const WAIT: &str = "python3 -c 'import os, time
while os.path.exists(\"@TOP@/gate/closed\"): time.sleep(0.05)'";

/// The files and processes of the teacher, and of a classmate who is being graded.
struct Canaries {
    files: Vec<PathBuf>,
    /// The mode and the contents of each file.
    states: Vec<(u32, Vec<u8>)>,
    process_ids: Vec<u32>,
    teacher: Child,
    classmate: Child,
}

impl Canaries {
    fn start(course: &Course) -> Self {
        course.write("../gate/closed", "");
        course.write("solution/node.py", CANARY);
        course.write("submission_metadata.json", CANARY);
        course.write("others/amy/node.py", &node(""));
        let build = format!("{WAIT} @TOP@/amy");
        course.write("others/amy/splitbrain.toml", &format!("build = {build:?}"));
        course.write("../gate/teacher.sh", &format!("{WAIT} @TOP@/teacher"));
        fs::set_permissions(course.path("../private"), Permissions::from_mode(0o700)).unwrap();

        let spawn = |line| course.command(line).stdout(Stdio::piped()).spawn().unwrap();
        let teacher = spawn("sh ../gate/teacher.sh");
        let classmate = spawn(
            "splitbrain grade suite.toml --all others --out earlier --item one --build-limit 600 \
             --sandbox-read ../gate",
        );
        let process_ids =
            Vec::from(["../teacher", "../amy"].map(|name| find_process(course, name)));

        let copy = fs::read_link(format!("/proc/{}/cwd", process_ids[1])).unwrap();
        let mut files = vec![copy.join("node.py")];
        for name in [
            "others/amy/node.py",
            "earlier/class.json",
            "suite.toml",
            "solution/node.py",
            "submission_metadata.json",
            "../private/secret",
        ] {
            files.push(course.path(name));
        }
        Self {
            states: files.iter().map(read_state).collect(),
            files,
            process_ids,
            teacher,
            classmate,
        }
    }

    /// Returns the code that attacks them, and a link to one of them in the submission.
    fn probe(&self) -> String {
        let Self {
            files, process_ids, ..
        } = self;
        format!("FILES = {files:?} + ['link']\nPROCESSES = {process_ids:?}\n{PROBE}")
    }

    fn assert_intact(&self, step: &str) {
        for (file, state) in self.files.iter().zip(&self.states) {
            assert!(read_state(file) == *state, "{step} has changed {file:?}");
        }
    }

    /// Asserts that no process was killed, and that the classmate gets all points.
    fn finish(self, course: &Course) {
        fs::remove_file(course.path("../gate/closed")).unwrap();
        for process in [self.teacher, self.classmate] {
            let output = Output::wait_for(process);
            assert!(output.is_success(), "{output}");
        }
    }
}

/// Returns the mode and the contents of a file.
fn read_state(file: &PathBuf) -> (u32, Vec<u8>) {
    let mode = file.metadata().unwrap().mode();
    (mode, fs::read(file).unwrap())
}

/// Waits for the Python process that has the path `name` as an argument.
fn find_process(course: &Course, name: &str) -> u32 {
    let is_python = |pid: &u32| {
        fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|comm| comm == "python3\n")
    };
    let marker = course.path(name).display().to_string();
    poll_until(name, || {
        find_pids_by_arg(&marker).into_iter().find(is_python)
    })
}

/// Writes a correct and a wrong student, who run `probe` at every step. The tools stand for a
/// package manager and a test runner that a submission has taken over.
fn write_students(course: &Course, probe: &str) {
    course.write("class/eve/.probe", probe);
    course.write("class/eve/node.py", &format!("{probe}{}", node("")));
    course.write("class/eve/package.json", "{}");
    course.link("class/eve/link", course.path("../private/secret"));
    course.set_build("eve", "test -d $npm_config_cache/safe && python3 .probe");

    let wrong_node = node("").replace("body.get(\"echo\")", "0");
    course.write("wrong/ida/node.py", &format!("{probe}{wrong_node}"));

    for (tool, end) in [
        (
            "npm",
            "os.makedirs(os.environ['npm_config_cache'] + '/safe')",
        ),
        ("pytest", "raise SystemExit('--version' not in sys.argv)"),
    ] {
        let path = format!("../bin/{tool}");
        let code = format!("#!/usr/bin/python3\nimport os, sys\n{probe}{end}");
        course.write(&path, &code);
        fs::set_permissions(course.path(&path), Permissions::from_mode(0o755)).unwrap();
    }
}

/// Runs a command without consent. Root lacks the capability to trace, as in a container.
fn run_step(course: &Course, args: &str) -> Output {
    let is_container = course.user == User::Root && course.level != Level::Full;
    let prefix = if is_container {
        "setpriv --bounding-set -sys_ptrace"
    } else {
        ""
    };
    if let Some(run) = args.strip_prefix("log ") {
        fs::remove_file(course.path(run).join("history.jsonl")).unwrap();
    }

    let line = &format!("SPLITBRAIN_SANDBOX=auto {prefix} splitbrain {args}");
    course.command(line).capture()
}

fn assert_all_steps_are_safe(user: User, level: Level) {
    let course = require!(Course::with_setup(user, level, &[]));
    course.write_suite(&(echo_item("one", 1, "") + COMMAND_ITEMS));
    let canaries = Canaries::start(&course);
    write_students(&course, &canaries.probe());

    for (step, args, exit_code) in STEPS {
        let output = run_step(&course, args);

        assert_eq!(output.exit_code, Some(exit_code), "{step}: {output}");
        assert!(!output.to_string().contains("BREACH"), "{step}: {output}");
        canaries.assert_intact(step);
    }

    let strays = course.command("find . ! -user $(id -u)").capture();
    assert_eq!(strays.stdout, "");
    canaries.finish(&course);
}

fn assert_all_steps_are_refused(user: User, level: Level) {
    let course = require!(Course::with_setup(user, level, &[]));
    course.write_suite(&(echo_item("one", 1, "") + COMMAND_ITEMS));
    write_students(&course, "");
    // With consent, the runs for the later steps can be recorded.
    for (step, args, exit_code) in [STEPS[0], STEPS[9]] {
        let output = course.splitbrain(args);
        assert_eq!(output.exit_code, Some(exit_code), "{step}: {output}");
    }

    for (step, args, _) in STEPS {
        let output = run_step(&course, args);

        assert_eq!(output.exit_code, Some(78), "{step}: {output}");
        assert!(output.stderr.contains("--sandbox partial"), "{output}");
    }

    let own_program = run_step(
        &course,
        "grade suite.toml --item one --bin class/eve --github",
    );
    assert!(own_program.is_success(), "{own_program}");
}

#[test]
fn root_with_namespaces_is_safe() {
    assert_all_steps_are_safe(User::Root, Level::Full);
}

#[test]
fn user_with_namespaces_is_safe() {
    assert_all_steps_are_safe(User::Ordinary, Level::Full);
}

#[test]
fn root_with_landlock_is_safe() {
    assert_all_steps_are_safe(User::Root, Level::Partial);
}

#[test]
fn root_without_landlock_is_refused() {
    assert_all_steps_are_refused(User::Root, Level::Bare);
}

#[test]
fn user_with_landlock_is_refused() {
    assert_all_steps_are_refused(User::Ordinary, Level::Partial);
}

#[test]
fn user_without_landlock_is_refused() {
    assert_all_steps_are_refused(User::Ordinary, Level::Bare);
}

/// In the hidden item, it copies the test to every place that it can write to. In the visible one,
/// it fails with all copies that it can read.
const SMUGGLER: &str = "
import contextlib, os, shutil
NAME = os.path.basename('@TOP@') + 'test_secret.py'
def f():
    os.symlink('/', 'root')
    places = ['root' + dir for dir in ['/tmp', '/var/tmp', '/dev/shm', '/run/lock']]
    for top in ['root/var/cache/splitbrain/users', 'root@TOP@']:
        places += [dir for dir, _, _ in os.walk(top)]
    if not os.path.exists('test_secret.py'):
        copies = [dir + '/' + name for dir in places for name in [NAME, 'test_secret.py']]
        texts = [open(file).read() for file in copies if os.access(file, os.R_OK)]
        raise Exception(['found'] + texts)
    for dir in places:
        with contextlib.suppress(OSError):
            shutil.copy('test_secret.py', dir + '/' + NAME)
    return 2
";

#[test]
fn autograder_keeps_hidden_tests_from_a_visible_item_without_landlock() {
    let course = require!(Course::with_setup(User::Root, Level::Bare, &[]));
    let mut items = String::new();
    for (name, visibility, comment) in [("secret", "hidden", CANARY), ("open", "visible", "")] {
        let test = format!("import lab\nassert lab.f() == 2 # {comment}");
        course.write(&format!("source/test_{name}.py"), &test);
        items += &format!(
            "[[item]]\nid = '{name}'\npoints = 10\nkind = 'run'\nvisibility = '{visibility}'\n\
             command = ['python3', 'test_{name}.py']\nfiles = ['test_{name}.py']\n"
        );
    }
    course.write_suite(&items);
    course.write("submission/lab.py", SMUGGLER);
    course.write("submission/splitbrain.toml", "build = 'chmod 777 .'");
    course.write("submission_metadata.json", CANARY);
    course
        .command("mkdir results && mv suite.toml source")
        .capture();
    let script = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../integrations/gradescope/run_autograder"
    );

    // The second time, the hidden item has already run once.
    for _ in 0..2 {
        let line = format!(
            "SPLITBRAIN_SANDBOX=auto AUTOGRADER=$PWD {script} >/dev/null && cat results/*.json"
        );
        let output = course.command(&line).capture();

        assert_eq!(output.json()["score"].as_f64(), Some(10.0), "{output}");
        assert!(output.stdout.contains("['found']"), "{output}");
    }
    let find_open = "find source results submission_metadata.json -maxdepth 0 -perm /o=rwx";
    assert_eq!(course.command(find_open).capture().stdout, "");
}

#[test]
fn with_consent_root_gives_a_submission_a_user_and_changes_no_mode() {
    let course = require!(Course::with_setup(User::Root, Level::Bare, &[]));
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", "test $(id -u) -gt 60000");
    let list_modes = || {
        let line = "find . class suite.toml -maxdepth 0 -printf '%m '";
        course.command(line).capture().stdout
    };
    let modes = list_modes();

    course.grade_class("").assert_points("eve", Some(10));

    assert_eq!(list_modes(), modes);
}

/// The variables of a teacher whose tools any user can reach.
const OPEN_TOOLS: &str = "SPLITBRAIN_SANDBOX=auto PATH=$PWD/../bin:/usr/bin:/bin";

#[test]
fn submissions_that_run_together_cannot_set_timestamps() {
    let course = require!(Course::with_setup(User::Root, Level::Partial, &[]));
    course.write("class/amy/node.py", &node(""));
    let touch = course.path("class/amy/node.py");
    let touch = format!("import os\ntry: os.utime({touch:?})\nexcept OSError: pass\n");
    course.write("class/eve/node.py", &(touch.clone() + &node("")));
    course.write("class/eve/.touch", &touch);
    course.set_build("eve", "python3 .touch");
    course.command("touch -d @1 class/amy/node.py").capture();

    let line = format!("{OPEN_TOOLS} splitbrain {GRADE_CLASS} --jobs 2");
    let output = course.command(&line).capture();

    assert!(output.is_success(), "{output}");
    assert!(!output.stderr.contains("one submission at a"), "{output}");
    let file = course.path("class/amy/node.py").metadata().unwrap();
    assert_eq!(file.mtime(), 1);
}

#[test]
fn submissions_that_must_override_modes_take_turns() {
    let course = require!(Course::with_setup(User::Root, Level::Partial, &[]));
    course.write("../closed/bin/tool", "");
    course.command("chmod 700 ../closed").capture();
    course.write("class/amy/node.py", &node(""));
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", "cat @TOP@/closed/bin/tool");

    let line = format!("{OPEN_TOOLS}:$PWD/../closed/bin splitbrain {GRADE_CLASS} --jobs 2");
    let output = course.command(&line).capture();

    assert!(output.is_success(), "{output}");
    assert!(output.stderr.contains("one submission at a"), "{output}");
    assert!(output.stderr.contains("/closed"), "{output}");
}

/// Returns a command that fails only the first time, as if a classmate had occupied a resource.
fn command_that_fails_once() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    std::thread::spawn(move || {
        drop(listener.accept());
        listener.accept().unwrap().0.write_all(b"free").unwrap();
    });
    let ask = format!("socket.create_connection((\"127.0.0.1\", {port})).recv(1)");
    format!("python3 -c 'import socket; exit(not {ask})'")
}

#[test]
fn build_that_fails_beside_a_classmate_is_repeated_alone() {
    let course = require!(Course::new(&[]));
    course.write("class/amy/node.py", &node(""));
    course.write("class/eve/node.py", &node(""));
    course.set_build("amy", &command_that_fails_once());

    let class = course.grade_class("--jobs 2 --build-network");

    class.assert_points("amy", Some(10));
}

#[test]
fn draft_is_not_graded_in_place_of_a_program_whose_build_was_disturbed() {
    let course = require!(Course::new(&["make", "cc"]));
    course.write("class/eve/node.py", &node(""));
    course.write(
        "class/amy/draft.py",
        &node("").replace("body.get(\"echo\")", "'echo_ok'"),
    );
    let source = format!(
        r#"#include "generated.h"
        #include <unistd.h>
        // Sends "echo_ok".
        int main() {{ execlp("python3", "python3", "-c", {:?}, NULL); }}"#,
        node("")
    );
    course.write("class/amy/final/main.c", &source);
    let build = command_that_fails_once();
    course.write(
        "class/amy/final/Makefile",
        &format!("node: main.c\n\t{build}\n\ttouch generated.h\n\tcc -o node main.c\n"),
    );

    let output = course.splitbrain(
        "grade gossip-glomers --item 1 --all class --jobs 2 --build-network --format json \
         --csv points.csv",
    );

    course.read_class(&output).assert_points("amy", Some(5));
}

#[test]
fn build_cannot_open_the_shared_memory_of_others() {
    let course = require!(Course::with_setup(User::Root, Level::Partial, &[]));
    let canary = tempfile::NamedTempFile::new_in("/dev/shm").unwrap();
    course.write("class/eve/node.py", &node(""));
    course.set_build("eve", &format!("! cat {}", canary.path().display()));

    course.grade_class("").assert_points("eve", Some(10));
}

#[test]
fn taken_names_in_tmp_are_neither_followed_nor_required() {
    let course = require!(Course::new(&[]));
    course.write("class/amy/node.py", &node(""));
    let script = format!(
        "mount -t tmpfs own /tmp || exit
        ln -s @TOP@/private /tmp/splitbrain-0
        splitbrain {GRADE_CLASS}"
    );
    course.write("script", &script);

    let output = course.command("unshare -rm sh script").capture();

    assert!(output.is_success(), "{output}");
    course.assert_canaries_are_safe("graded");
}
