//! A fault of the machine is never a grade, and the death of a worker costs at most one item.

use std::fs;
use std::process::{Child, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::{find_pids_by_arg, poll_until};
use support::{CommandExt, Output, Skip, require};

use super::course::{Course, GRADE_CLASS, Level, User, echo_item, node};

/// Takes the name `waiting`, and computes for as long as the gate is closed.
const WAIT_AT_GATE: &str = "
import ctypes
ctypes.CDLL(None).prctl(15, b'waiting')
while os.path.exists('@TOP@/course/gate/closed'):
    sum(range(10**6))";

/// Writes a suite of three items, and a student who executes `attack` in the second.
fn write_course(course: &Course, attack: &str) {
    let items = echo_item("one", 1, "") + &echo_item("two", 2, "") + &echo_item("three", 1, "");
    course.write_suite(&items);
    course.write("class/amy/node.py", &node(attack));
    course.write("gate/closed", "");
}

/// Starts grading. The nodes get an argument by which they can be found.
fn start(course: &Course, args: &str) -> Child {
    let line = format!(
        "splitbrain {args} --format json --csv points.csv --sandbox-read gate -- {}",
        marker(course)
    );
    course
        .command(&line)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

/// Returns a node that waits at the gate, other than `previous`.
fn find_waiting_node(course: &Course, previous: Option<Pid>) -> Pid {
    let is_waiting =
        |pid: &Pid| fs::read(format!("/proc/{pid}/comm")).is_ok_and(|name| name == b"waiting\n");
    poll_until("a node at the gate", || {
        find_pids_by_arg(&marker(course))
            .into_iter()
            .map(|pid| Pid::from_raw(pid.cast_signed()))
            .filter(is_waiting)
            .find(|pid| Some(*pid) != previous)
    })
}

fn marker(course: &Course) -> String {
    format!("marker{}", course.path("").display())
}

fn tracer_of(node: Pid) -> Pid {
    let status = fs::read_to_string(format!("/proc/{node}/status")).unwrap();
    let field = status
        .lines()
        .find_map(|line| line.strip_prefix("TracerPid:"))
        .unwrap();
    let pid = field.trim().parse().unwrap();
    assert!(pid > 0, "the node is not traced");
    Pid::from_raw(pid)
}

fn open_gate(course: &Course) {
    fs::remove_file(course.path("gate/closed")).unwrap();
}

fn causes(grade: &Value) -> Vec<&str> {
    let items = grade["items"].as_array().unwrap();
    items
        .iter()
        .map(|item| item["cause"].as_str().unwrap_or_default())
        .collect()
}

#[test]
fn outside_kill_costs_no_points_without_a_sandbox() {
    let course = require!(Course::with_setup(User::Ordinary, Level::Bare, &[]));

    outside_kill_is_retried_and_then_not_graded(&course);
}

in_every_setup!(outside_kill_is_retried_and_then_not_graded, tools: &[]);
fn outside_kill_is_retried_and_then_not_graded(course: &Course) {
    write_course(course, WAIT_AT_GATE);
    let grader = start(course, GRADE_CLASS);

    let first_node = find_waiting_node(course, None);
    kill(tracer_of(first_node), Signal::SIGKILL).unwrap();
    let second_node = find_waiting_node(course, Some(first_node));
    kill(second_node, Signal::SIGKILL).unwrap();

    let class = course.read_class(&Output::wait_for(grader));
    class.assert_points("amy", None);
    assert_eq!(causes(class.grade("amy")), ["", "machine-failed", ""]);

    open_gate(course);
    let grader = start(course, GRADE_CLASS);

    let class = course.read_class(&Output::wait_for(grader));
    class.assert_points("amy", Some(30));
}

#[test]
fn single_grade_is_retried_after_a_kill_with_either_clock() {
    for clock in ["virtual", "real"] {
        let course = require!(Course::new(&[]));
        write_course(&course, WAIT_AT_GATE);
        let grader = start(
            &course,
            &format!("grade suite.toml --item two --bin class/amy --time {clock}"),
        );

        kill(find_waiting_node(&course, None), Signal::SIGKILL).unwrap();
        open_gate(&course);

        let output = Output::wait_for(grader);
        assert_eq!(output.json()["points"], 10, "{output}");
    }
}

#[test]
fn hung_worker_is_killed_at_its_deadline() {
    let course = require!(Course::new(&[]));
    write_course(&course, WAIT_AT_GATE);
    let grader = start(&course, "grade suite.toml --bin class/amy --wall-limit 4");

    let waiting_node = find_waiting_node(&course, None);
    kill(tracer_of(waiting_node), Signal::SIGSTOP).unwrap();
    open_gate(&course);

    let output = Output::wait_for(grader);
    assert_eq!(output.json()["points"], 30, "{output}");
}

in_every_setup!(total_memory_is_limited_and_costs_one_item, tools: &[]);
fn total_memory_is_limited_and_costs_one_item(course: &Course) {
    // Each mapping counts, so this takes only 50 MiB of real memory.
    let share_memory = "
import mmap
file = os.memfd_create('shared')
os.ftruncate(file, 50 << 20)
views = [mmap.mmap(file, 0, mmap.MAP_SHARED | mmap.MAP_POPULATE) for _ in range(50)]";
    write_course(course, &format!("{share_memory}{WAIT_AT_GATE}"));

    let class = course.grade_class("--memory-limit 64 --sandbox-read gate");

    class.assert_points("amy", Some(20));
    assert_eq!(causes(class.grade("amy")), ["", "resource-limit", ""]);
}

#[test]
fn files_in_memory_count_towards_the_memory_limit() {
    let course = require!(Course::new(&[]));
    let allocate = "os.posix_fallocate(os.memfd_create('unmapped'), 0, 100 << 20)";
    write_course(&course, &format!("{allocate}{WAIT_AT_GATE}"));

    let class = course.grade_class("--memory-limit 64 --sandbox-read gate");

    class.assert_points("amy", Some(20));
    let note = class.grade("amy")["items"][1]["note"].to_string();
    assert!(note.contains("--memory-limit"), "{note}");
}

/// This takes 2.5 GiB of memory, which other graders would notice. nextest therefore runs it alone.
#[test]
fn files_that_no_process_holds_are_limited_too() {
    let course = require!(Course::new(&[]));
    let park_in_socket = "
import socket
pairs = list(map(socket.socketpair, [socket.AF_UNIX] * 320))
for ends in pairs:
    file = os.open('.', os.O_TMPFILE | os.O_RDWR)
    os.posix_fallocate(file, 0, 8 << 20)
    socket.send_fds(ends[0], [b'x'], [file])
    os.close(file)";
    write_course(&course, &format!("{park_in_socket}{WAIT_AT_GATE}"));
    let line = format!(
        "unshare -rm sh -c 'mount -t tmpfs -o size=3g own /tmp && splitbrain {GRADE_CLASS} \
         --format json --csv points.csv --disk-limit 9 --sandbox-read gate'"
    );

    let class = course.read_class(&course.command(&line).capture());

    class.assert_points("amy", Some(20));
    let note = class.grade("amy")["items"][1]["note"].to_string();
    assert!(note.contains("the machine lost"), "{note}");
}

in_every_setup!(latin_1_directory_is_not_graded, tools: &[]);
fn latin_1_directory_is_not_graded(course: &Course) {
    course.write("class/amy/node.py", &node(""));
    let enter = r"name=$(printf '\334bung'); mkdir $name; mv class suite.toml $name; cd $name";
    let line = format!("{enter}; splitbrain {GRADE_CLASS} --format json --csv ../points.csv");

    let class = course.read_class(&course.command(&line).capture());

    class.assert_points("amy", None);
    assert!(class.grade("amy").to_string().contains("UTF-8"));
}

#[test]
fn resume_recovers_from_a_full_disk() {
    let course = require!(Course::new(&[]));
    let campaign = r#"
        campaign = { name = "c", seeds = 1 }
        program = [{ name = "p", bin = "./class/amy/node.py" }]
        run = [{ workload = "echo", node_count = 1, time_limit = 1 }]
    "#;
    course.write("campaign.toml", campaign);
    course.write(
        "class/amy/node.py",
        &format!("open('data', 'wb', 0).write(b'x')\n{}", node("")),
    );
    let script = format!(
        "mount -t tmpfs -o size=8m small /tmp || exit
        both() {{
            splitbrain campaign campaign.toml --out campaign >&2; echo $?
            splitbrain {GRADE_CLASS} >&2; echo $?
        }}
        head -c 8m /dev/zero >/tmp/filler; both; rm /tmp/filler; both"
    );
    course.write("script", &script);

    let output = course.command("unshare -rm sh script").capture();

    let has_mounted = !output.stdout.is_empty();
    require!(Skip::unless(has_mounted, "it needs to mount a file system"));
    let exit_codes: Vec<&str> = output.stdout.lines().collect();
    assert_eq!(exit_codes, ["3", "3", "0", "0"], "{output}");
}
