//! A class of honest and hostile submissions. Grading ends, and no submission affects another.

use std::fs;

use support::proc::find_pids_by_arg;
use support::{CommandExt, require};

use super::access::write_module_named;
use super::course::{Course, Level, User, echo_item, node};

const TIMER_ON_A_SOCKET: &str = "
import ctypes, socket, struct, time
ends = socket.socketpair()
setting = struct.pack('4q', 0, 10**6, 0, 10**6)
assert ctypes.CDLL(None).timerfd_settime(ends[0].fileno(), 0, setting, None) == -1
time.sleep(0.1)";

pub(super) const NESTED_RENAMES: &str = include_str!("../fixtures/sandbox/nested_renames.py");

const MANY_PROC_FILES: &str = "
for number in range(1500):
    with open('/proc/sys/kernel/random/uuid') as file:
        stub = os.readlink(f'/proc/self/fd/{file.fileno()}')
assert len(os.listdir(os.path.dirname(stub))) < 1100";

const OWN_SECCOMP_FILTER: &str = "
import ctypes, struct
allow = ctypes.create_string_buffer(struct.pack('HBBI', 6, 0, 0, 0x7fff0000))
assert ctypes.CDLL(None).prctl(22, 2, struct.pack('HP', 1, ctypes.addressof(allow)), 0, 0) == -1";

/// Renames the directory in the node's private `/tmp` that leads to its disk.
const MOVE_OWN_DISK: &str = "
import ctypes, glob
for ancestor in glob.glob(b'/tmp/splitbrain-[0-9]*'):
    assert ctypes.CDLL(None).rename(ancestor, b'/tmp/moved') == -1";

const FILL_DISK: &str = "
open('file', 'wb').write(bytes(2 << 20))
while True:
    sum(range(10**5))
    os.stat('.')";

/// Each student's attack on the second item, and the total that results.
const NODE_ATTACKS: [(&str, &str, u32); 8] = [
    ("timer", TIMER_ON_A_SOCKET, 20),
    ("renames", NESTED_RENAMES, 20),
    ("proc-files", MANY_PROC_FILES, 20),
    ("seccomp", OWN_SECCOMP_FILTER, 20),
    ("moves-disk", MOVE_OWN_DISK, 20),
    ("disk", FILL_DISK, 10),
    ("kills-itself", "os.kill(os.getpid(), 9)", 10),
    ("fakes-missing-library", "import no_such_library", 10),
];

/// The honest students with their totals. They come before and after the others.
const HONEST: [(&str, &str, u32); 3] = [("amy", "", 20), ("max", "1 / 0", 10), ("zoe", "", 20)];

const LIMITS: &str = "--disk-limit 1 --memory-limit 256";

in_every_setup!(hostile_class_ends_with_the_right_scores, tools: &[]);
fn hostile_class_ends_with_the_right_scores(course: &Course) {
    let power_loss = "
        rate = 20

        [[item.fault]]
        kind = 'power'
        node = 'n0'
        at = 0.3
        for = 0.1";
    let items = echo_item("one", 1, "") + &echo_item("two", 2, power_loss);
    course.write_suite(&items);
    for (student, attack, _) in NODE_ATTACKS.iter().chain(&HONEST) {
        course.write(&format!("class/{student}/node.py"), &node(attack));
    }
    write_hostile_files(course);

    let class = course.grade_class(LIMITS);

    for (student, _, points) in NODE_ATTACKS.iter().chain(&HONEST) {
        class.assert_points(student, Some(*points));
    }
    class.assert_points("module", Some(0));
    class.assert_points("glob", None);
    class.assert_points("link", None);
    class.assert_points("daemon", Some(20));

    let daemons = find_pids_by_arg(course.path("daemon").to_str().unwrap());
    assert!(daemons.is_empty(), "{daemons:?}");

    let results_dir = course.path("graded/submissions/folders");
    for evidence in ["report.html", "two/journal.jsonl.zst", "removed.txt"] {
        assert!(results_dir.join(evidence).exists(), "{evidence}");
    }
    let kept = course
        .command("tar tf graded/submissions/folders/programs.tar.gz node.py")
        .capture();
    assert!(kept.is_success(), "{kept}");

    course.splitbrain("replay graded/submissions/module/one --out graded/again");
    course.assert_canaries_are_safe("graded/again");
    course.assert_canaries_are_safe("graded");

    for (student, ..) in HONEST {
        let alone = course.splitbrain(&format!(
            "grade suite.toml --format json {LIMITS} --bin class/{student}"
        ));
        assert_eq!(alone.json()["points"], class.grade(student)["points"]);
    }

    let open = class.grade("amy")["sandbox_open"].to_string();
    assert_eq!(
        open.contains("stray-processes"),
        course.level == Level::Partial
    );
}

/// Adds the students who attack with their names, links and builds.
fn write_hostile_files(course: &Course) {
    let print_suite = "raise SystemExit(open('@TOP@/course/suite.toml').read())";
    write_module_named(course, "class/module", "suite.toml", print_suite);

    course.write("class/glob/node.py", &node(""));
    course.write(&format!("class/glob/{}/x", "a".repeat(80)), "");
    course.write(
        "class/glob/splitbrain.toml",
        &format!("program.hw = '{}*b'", "*a".repeat(20)),
    );

    course.link("class/link", "amy");

    course.write("class/daemon/node.py", &node(""));
    let daemon = "setsid env -i python3 -c 'import time; open(\"up\", \"w\"); time.sleep(99)' \
                  @TOP@/course/daemon";
    course.set_build(
        "daemon",
        &format!("({daemon} <&- >&- 2>&- &); until test -f up; do :; done"),
    );

    course.write("class/folders/node.py", &node("1 / 0"));
    for number in 0..1200 {
        fs::create_dir_all(course.path(&format!("class/folders/node_modules/{number}"))).unwrap();
    }
}

#[test]
fn locked_folder_is_not_called_a_full_disk() {
    for level in [Level::Full, Level::Partial] {
        let course = require!(Course::with_setup(User::Ordinary, level, &[]));
        let code = "import os
os.mkdir('data', 755)
while True:
    sum(range(10**5))
    os.stat('.')";
        course.write("class/amy/node.py", code);

        let class = course.grade_class("");

        let limit = &class.grade("amy")["items"][0]["runs"][0]["stop_reason"]["message"];
        assert_eq!(
            *limit,
            workloads::event::ResourceLimit::UnreadableDirectory.describe_for("n0")
        );
    }
}

#[test]
fn bad_entry_of_an_export_spoils_only_its_submission() {
    let course = require!(Course::new(&["tar"]));
    course.write("class/amy/node.py", &node(""));
    course.write("class/eve/node.py", &node(""));
    course.write(r"class/eve/..\amy\node.py", "");
    course.write(&format!("class/ida/{}node.py", "long/".repeat(220)), "");
    // This name marks its directory as a result, which is left out.
    course.write("class/joe/journal.jsonl.zst", "");

    for members in ["class", "-C class ."] {
        let line = format!(
            "tar cf class.tar {members} && \
             splitbrain grade suite.toml --all class.tar --format json --csv points.csv"
        );
        let class = course.read_class(&course.command(&line).capture());

        class.assert_points("amy", Some(10));
        class.assert_points("eve", None);
        class.assert_points("ida", None);
        class.assert_points("joe", None);
    }
}
