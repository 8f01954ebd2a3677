//! The choice of a program withholds no points, and hides no error.

use support::require;
use support::test_env::TestEnv;

use super::Expect::{Full, Undecided, Zero};
use super::{C, Class, PYTHON};

const STUB: &str = "#include <stdio.h>\nint main(void) { puts(\"Hello, world!\"); }";
/// A node whose thread dies at the first request, while its process lives on.
const DYING_THREAD: &str = "import json, sys, threading, time
def serve():
    for message in map(json.loads, sys.stdin):
        assert message['body']['type'] == 'init', 'no variant for this message'
        body = dict(type='init_ok', in_reply_to=message['body']['msg_id'])
        print(json.dumps(dict(src=message['dest'], dest=message['src'], body=body)), flush=True)
threading.Thread(target=serve).start()
time.sleep(999)";

#[test]
fn early_exit_costs_points_unless_the_entry_point_is_a_guess() {
    let mut class = require!(Class::new(&["cc"]));
    let crash = ("main.py", "import helper, sys\nsys.stdin\n1 / 0");
    let helper = ("helper.py", "");
    let other = ("other.py", "exec(open('/dev/fd/0').readline())");
    let late_crash = PYTHON.replace("body.get('echo')", "body['type'] == 'echo' and 1 / 0");
    let choice = ("splitbrain.toml", "program.hw = 'main.py'");
    class.add("certain", Zero("ZeroDivisionError"), &[crash, helper]);
    class.add("guess", Undecided("only a guess"), &[crash, helper, other]);
    class.add(
        "chosen",
        Zero("ZeroDivisionError"),
        &[crash, helper, other, choice],
    );
    class.add(
        "started",
        Zero("ZeroDivisionError"),
        &[("main.py", &late_crash), other],
    );
    class.add("stub", Full, &[("main.c", STUB), ("server.c", C)]);

    class.assert_grades("", "");
}

#[test]
fn program_of_an_earlier_stage_gets_its_chance() {
    let env = require!(TestEnv::new());
    let node = "import os\nos.execlp('splitbrain', 'splitbrain', 'node', 'broadcast')  # stdin";
    env.write("ada/echo.py", PYTHON);
    env.write("ada/broadcast_a.py", node);

    let grade = env.run_json("grade gossip-glomers --item 2 --item 3b --bin ada");

    let [ids, broadcast] = [0, 1].map(|index| &grade["items"][index]);
    assert_eq!(ids["cause"], "not-attempted");
    assert_eq!(broadcast["program"], "broadcast_a.py");
    assert_eq!(broadcast["verdict"], "valid");
}

#[test]
fn generated_stub_withholds_no_grade() {
    let env = require!(TestEnv::with_tools(&["cc"]));
    env.write("class/ada/main.c", STUB);
    env.write("class/ada/bin/echo.c", C);

    let class = env.run_json("grade gossip-glomers --item 1 --item 6a --all class");

    let items = &class["submissions"][0]["grade"]["items"];
    assert_eq!(items[0]["verdict"], "valid");
    assert_eq!(items[1]["cause"], "not-attempted");
}

#[test]
fn crash_in_a_probe_is_shown_and_its_program_has_one_row() {
    let env = require!(TestEnv::new());
    env.write("class/ada/main.py", DYING_THREAD);
    let grade = "splitbrain grade gossip-glomers --all class";

    env.assert_prints(
        &format!("{grade} --item 1"),
        3,
        "no variant for this message",
    );

    let plan = env.stdout(&format!("{grade} --dry-run"));
    let rows = Vec::from_iter(plan.lines().filter(|line| line.starts_with("ada")));
    assert!(
        matches!(rows[..], [row] if row.contains("main.py")),
        "{plan}"
    );
}
