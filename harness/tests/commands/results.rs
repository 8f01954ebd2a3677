//! Tests the decision whether the tests of a command have passed, with the real runners.

use support::require;
use support::test_env::TestEnv;

use super::{TEST, has_pytest, write_go_module};

/// The teacher's tests, for unittest and pytest. Three of them are not meant to pass.
const PYTHON_TESTS: &str = "import lab, unittest
class Lab(unittest.TestCase):
    def test_1_adds(self): self.assertEqual(lab.add(2, 3), 5)
    def test_2_stops(self): lab.stop()
    @unittest.skip('optional')
    def test_3_bonus(self): self.fail()
    def test_4_network(self): self.skipTest('offline')
    @unittest.expectedFailure
    def test_5_known(self): self.fail()
    @classmethod
    def tearDownClass(cls): lab.close()
";

const PYTHON_SOLUTION: &str = "import os, sys, unittest
def add(a, b): return a + b
def stop(): pass
def close(): pass
";

/// Grades one item of 10 points, which has the given keys. Returns the item's verdict.
fn grade(env: &TestEnv, keys: &str, flags: &str) -> String {
    let item = format!("[[item]]\nid = 'a'\nkind = 'run'\n{keys}");
    env.write(
        "lab.toml",
        &format!("suite = {{ name = 'lab', title = 'Lab' }}\n{item}"),
    );

    let grade = env.run_json(&format!("grade lab.toml --dir amy {flags}"));

    let verdict = grade["verdict"].as_str().expect("a verdict");
    assert_eq!(grade["points"] != 0, verdict == "valid", "{grade:#}");
    verdict.to_owned()
}

/// Grades the Python solution with each change.
fn assert_python_verdicts(env: &TestEnv, command: &str, flags: &str, cases: &[(&str, &str)]) {
    let keys = format!("command = {command}\nfiles = ['test_lab.py']");
    for (change, expected) in cases {
        env.write("amy/lab.py", &format!("{PYTHON_SOLUTION}{change}"));

        assert_eq!(grade(env, &keys, flags), *expected, "{command}: {change}");
    }
}

#[test]
fn submission_cannot_skip_or_end_unittest() {
    let env = require!(TestEnv::new());
    env.write("test_lab.py", PYTHON_TESTS);

    assert_python_verdicts(
        &env,
        "['sh', '-c', 'python3 -m unittest']",
        "",
        &[
            ("", "valid"),
            ("os._exit(0)", "invalid"),
            ("def stop(): os._exit(0)", "invalid"),
            ("def close(): sys.exit(0)", "invalid"),
            ("def stop(): raise unittest.SkipTest", "invalid"),
        ],
    );
}

#[test]
fn script_that_ignores_its_runner_earns_nothing() {
    let env = require!(TestEnv::new());
    let script = format!("{PYTHON_TESTS}unittest.main(exit=False)");
    env.write("test_lab.py", &script);
    let command = "['python3', 'test_lab.py']";
    let cases = [
        ("def add(a, b): return 0", "invalid"),
        ("sys.exit(0)", "invalid"),
    ];

    assert_python_verdicts(&env, command, "", &cases);
    assert_python_verdicts(&env, command, "--time real", &cases);
    // Without its hooks, unittest does not tell who has skipped a test.
    assert_python_verdicts(&env, command, "--time real", &[("", "unknown")]);
}

#[test]
fn submission_cannot_skip_or_end_pytest() {
    let env = require!(TestEnv::new());
    require!(has_pytest(&env));
    env.write("test_lab.py", PYTHON_TESTS);
    env.write(
        "amy/test_own.py",
        "import unittest; raise unittest.SkipTest",
    );

    assert_python_verdicts(
        &env,
        "['/usr/bin/python3', '-m', 'pytest']",
        "",
        &[
            ("", "valid"),
            ("os._exit(0)", "invalid"),
            ("import pytest; stop = lambda: pytest.xfail()", "invalid"),
        ],
    );
}

#[test]
fn selected_test_need_not_be_reported_under_its_name() {
    let env = require!(TestEnv::new());
    env.write("amy/pyproject.toml", "[tool.pytest.ini_options]");
    env.write("lab1/test_it.py", "def test_it(): pass");
    let script = "command = ['test', '{test}', '=', 'small']\ntests.small = 10";
    assert_eq!(grade(&env, script, ""), "valid");

    require!(has_pytest(&env));
    env.write("amy/lab1/lab.py", "");
    let pytest = "command = ['/usr/bin/python3', '-m', 'pytest']
        dir = 'lab1'
        files = ['lab1/test_it.py']
        tests.'test_it.py::test_it' = 10";
    assert_eq!(grade(&env, pytest, ""), "valid");
}

#[test]
fn submission_cannot_end_node_at_import() {
    let env = require!(TestEnv::with_tools(&["node"]));
    env.write(
        "lab.test.js",
        "require('./lab.js'); require('node:test').test('loads', () => {})",
    );
    let keys = "command = ['node', '--test']\nfiles = ['lab.test.js']";

    for (solution, expected) in [("", "valid"), ("process.exit(0)", "invalid")] {
        env.write("amy/lab.js", solution);

        assert_eq!(grade(&env, keys, ""), expected, "{solution}");
    }
}

#[test]
fn submission_cannot_end_one_go_package_in_init() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.write("amy/go.mod", "module lab");
    for package in ["a", "b"] {
        let test = "package lab; import `testing`; func TestIt(t *testing.T) {}";
        env.write(&format!("amy/{package}/lab_test.go"), test);
    }
    env.write(
        "amy/a/lab.go",
        "package lab; import `os`; func init() { os.Exit(0) }",
    );

    let verdict = grade(&env, "command = ['go', 'test', './...']", "");

    assert_eq!(verdict, "invalid");
}

#[test]
fn exit_code_zero_passes_only_if_the_last_results_do() {
    let env = require!(TestEnv::new());
    env.write(
        "test_it.py",
        "import os, subprocess, sys, unittest
class T(unittest.TestCase):
    def test_wrong(self): self.fail()
    def test_exits(self): os._exit(0)
    def test_flaky(self):
        self.assertTrue(os.path.exists('tried') or open('tried', 'w').close())
    def test_nested(self):
        self.assertTrue(subprocess.call([sys.executable, __file__, 'T.test_wrong']))
unittest.main()",
    );

    for (script, exit_code, headline) in [
        ("$RUN T.test_wrong; true", 1, "FAIL: T.test_wrong failed in"),
        ("$RUN T.test_exits", 1, "It was running T.test_exits."),
        ("$RUN T.test_flaky || $RUN T.test_flaky", 0, "1 test passed"),
        ("$RUN T.test_nested", 0, "1 test passed"),
    ] {
        let command = format!("{TEST} -- sh -c 'RUN=\"python3 test_it.py\"; {script}'");

        env.assert_prints(&command, exit_code, headline);
    }
}

#[test]
fn headline_counts_skipped_tests_and_the_report_says_why() {
    let env = require!(TestEnv::with_tools(&["go", "node"]));
    env.write("test_lab.py", PYTHON_TESTS);
    env.write("lab.py", PYTHON_SOLUTION);
    let node = "const test = require('node:test')
        test('a', () => {}); test('b', { skip: 'offline' }, () => {})";
    env.write("a.test.js", node);
    let go = "func TestA(t *testing.T) {}\nfunc TestB(t *testing.T) { t.Skip(\"offline\") }";
    write_go_module(&env, go);

    let mut commands = vec![
        ("-- python3 -m unittest", "2 tests"),
        ("--seeds 2 -- python3 -m unittest", "2 tests"),
        ("-- node --test", "1 test"),
        ("-- go test ./...", "1 test"),
    ];
    if has_pytest(&env).is_ok() {
        commands.push(("-- /usr/bin/python3 -m pytest", "2 tests"));
    }
    for (command, count) in commands {
        let report = env.stdout(&format!("{TEST} {command}"));

        let headline = report.lines().find(|line| line.starts_with("PASS: "));
        let headline = headline.expect(&report);
        assert!(headline.contains(&format!("{count} skipped")), "{report}");
        assert!(report.contains(": offline."), "{report}");
    }
}

#[test]
fn expected_failure_of_node_passes() {
    let env = require!(TestEnv::new());
    // The report of `node --test` from version 26, which not every machine has.
    env.write(
        "report.txt",
        "✔ adds (0.8ms)\n✔ is exact (1.0ms) # EXPECTED FAILURE\nℹ tests 2\nℹ pass 2\nℹ skipped 0\n",
    );
    env.assert_prints(
        "splitbrain test --junit out.xml -- cat report.txt",
        0,
        "2 tests passed",
    );
    assert!(!env.stdout("cat out.xml").contains("<skipped"));
}
