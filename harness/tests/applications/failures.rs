//! The individual test as the unit of failure.

use support::{Skip, require};

use super::set_up;

const TEST: &str = "splitbrain test app.toml --seed 1";

#[test]
fn each_test_of_unittest_is_a_case() {
    let env = require!(set_up("unittest-failure"));
    let report = "FAIL: ...test_sum failed in test_total.py:7: AssertionError: 41 != 42
        test_total.py:7: `self.assertEqual(total, 42)`";

    env.assert_prints(&format!("{TEST} --time real"), 1, report);
    env.assert_prints(&format!("{TEST} --junit j.xml"), 1, report);
    env.assert_prints(
        "cat j.xml",
        0,
        r#"failures="2"
        <testcase name="Totals.test_ok" classname="unittest-failure.t"/>
        <testcase name="Totals.test_sum" ... test_total.py:7
        <testcase name="Totals.test_tax" ... test_total.py:9"#,
    );
    env.assert_prints(
        r"printf 'p total + 100\ncontinue\n' | splitbrain debug",
        0,
        "> .../test_total.py(7)test_sum()\n141\n> .../test_total.py(9)test_tax()",
    );
}

#[test]
fn each_test_of_pytest_is_a_case() {
    let env = require!(set_up("pytest"));
    let import = env.run_shell("/usr/bin/python3 -c 'import _pytest'");
    require!(Skip::unless(import.is_success(), "pytest is not installed"));

    env.assert_prints(
        &format!("{TEST} --junit j.xml"),
        1,
        "FAIL: ...test_sum failed in test_pay.py:7: AssertionError: assert 41 == 42",
    );
    env.assert_prints(
        "cat j.xml",
        0,
        "<testcase...test_known
        ...test_library failed in test_pay.py:9: JSONDecodeError...test_ok",
    );
    env.assert_prints("echo 'p total + 100' | splitbrain debug", 0, "(Pdb) 141");
}

#[test]
fn hung_test_gets_its_stacks() {
    let env = require!(set_up("hung-test"));
    let frame = "t.py:3 in wait_for_reply";

    env.assert_prints(TEST, 1, frame);
    env.assert_prints("splitbrain debug", 0, frame);

    env.write(
        "test_reply.py",
        "import unittest\n\
         class T(unittest.TestCase):\n    def test_reply(self): import t\n\
         unittest.main()",
    );
    env.assert_succeeds("sed -i 's/t.py/test_reply.py/; s/\"test\"/\"final\"/' app.toml");
    env.assert_prints(
        TEST,
        1,
        &format!("It was running T.test_reply. It had reached t.py:3.\n{frame}"),
    );
}

#[test]
fn shrinking_keeps_the_failed_assertion() {
    let env = require!(set_up("two-bugs"));
    env.assert_prints(
        &format!("{TEST} --nemesis kill,pause --nemesis-interval 1"),
        1,
        "bug A",
    );

    env.assert_prints(
        "splitbrain shrink --max-runs 10",
        0,
        "to (no operations, 2 faults\nFAIL: AssertionError: bug A",
    );
}

#[test]
fn shrinking_stops_a_run_at_its_timeout() {
    let env = require!(set_up("unittest-failure"));
    env.assert_exits(TEST, 1);
    env.write("test_total.py", "sum(range(10 ** 12))");

    env.assert_prints(
        "timeout 30 splitbrain shrink --timeout 1",
        3,
        "cannot shrink within 1 s",
    );
}

#[test]
fn debugger_shows_the_objects_of_the_recorded_run() {
    let env = require!(set_up("debug-diverges"));
    env.assert_exits(TEST, 1);
    let order = env.stdout("cut -d' ' -f2- runs/latest/nodes/t.stderr.log");
    assert!(order.starts_with('['), "{order}");

    env.assert_prints(
        r"printf 'p order\nnext\n' | splitbrain debug --at 0.5 --node t",
        0,
        &format!("> .../t.py(6)\n{order}> .../t.py(7)"),
    );
}

#[test]
fn debugger_stops_in_the_chosen_node_and_in_new_threads() {
    let env = require!(set_up("two-bugs"));
    env.assert_succeeds("sed -i 's/\"-S\", //' app.toml");
    env.write(
        "t.py",
        "import os, threading, time\n\
         def work(order): time.sleep(1); assert order == 1\n\
         threading.Thread(target=work, args=[42]).start()\n\
         time.sleep(2); os._exit(1)",
    );
    env.assert_exits(&format!("{TEST} --explore 2"), 1);

    env.assert_prints(
        "echo 'p order' | splitbrain debug",
        0,
        "> .../t.py(2)work()\n(Pdb) 42",
    );
    env.assert_prints(
        "echo 'p s.getsockname()' | splitbrain debug --node server",
        0,
        "> .../server.py(4)\n7000)",
    );
}

#[test]
fn test_that_kills_its_runner_is_named() {
    let env = require!(set_up("unittest-failure"));
    env.write(
        "test_total.py",
        "import os, unittest
class T(unittest.TestCase):
    def setUp(self): self.id = 5
    def test_a(self): pass
    def test_b(self): os._exit(3)
unittest.main()",
    );

    env.assert_prints(
        TEST,
        1,
        "FAIL: t exited with code 3, expected 0. It was running T.test_b.",
    );
}

#[test]
fn hung_test_releases_its_locks() {
    let env = require!(set_up("hung-test"));
    env.write(
        "app.toml",
        "scenario.name = 's'
        process = [
            { name = 't', phase = 'test', dir = '.', command = ['flock', 'f', 'sleep', '99'] },
            { name = 'audit', phase = 'final', dir = '.', command = ['flock', '-n', 'f', 'true'] },
        ]",
    );

    env.assert_prints(TEST, 1, "t did not exit\naudit PASS");
}
