//! Tests the suites that give points to a course's own tests.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::write_suite;

fn verdicts(grade: &Value) -> Vec<&Value> {
    let items = grade["items"].as_array().expect("an array");
    items.iter().map(|item| &item["verdict"]).collect()
}

#[test]
fn each_go_test_earns_its_own_points() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_suite(
        &env,
        "command = ['go', 'test']
        dir = 'src/lab'
        files = ['src/lab/lab_test.go']
        seeds = 2
        tests = { TestPanic = 1, TestHang = 2, TestSkip = 4, Test = 8, TestSum = 16, TestOk = 32 }",
    );
    env.write(
        "src/lab/lab_test.go",
        "package lab; import (`testing`; `time`)
        func TestPanic(t *testing.T) { go panic(1); time.Sleep(time.Second) }
        func TestHang(t *testing.T) { time.Sleep(time.Hour) }
        func TestSkip(t *testing.T) { t.Skip() }
        func TestSum(t *testing.T) { if sum != 2 { t.Fail() } }
        func TestOk(t *testing.T) { _ = [][]int{{sum}, {sum}} }",
    );
    env.write("class/amy/src/go.mod", "module course");
    env.write("class/amy/src/lab/lab.go", "package lab; var sum = 3");
    for name in ["lab", "own"] {
        let own_test = "package lab; import `testing`; func TestSum(t *testing.T) {}";
        env.write(&format!("class/amy/src/lab/{name}_test.go"), own_test);
    }

    let class = env.run_json("grade lab.toml --all class");

    let grade = &class["submissions"][0]["grade"];
    assert_eq!(
        verdicts(grade),
        [
            "invalid", "invalid", "invalid", "invalid", "invalid", "valid"
        ],
        "{class:#}"
    );
    assert_eq!(grade["points"], 32);
}

#[test]
fn exit_code_alone_earns_nothing() {
    let env = require!(TestEnv::new());
    write_suite(
        &env,
        "command = ['python3', '-m', 'unittest']
        files = ['tests']
        tests = { 'tests.lab.Lab.test_sum' = 1, 'tests.lab.Lab' = 2 }",
    );
    env.write(
        "tests/lab.py",
        "import unittest, solution
class Lab(unittest.TestCase):
    def test_sum(self): self.assertEqual(solution.SUM, 2)",
    );

    for (solution, points) in [("SUM = 2", 3), ("import os; os._exit(0)", 0)] {
        env.write("amy/solution.py", solution);

        assert_eq!(env.run_json("grade lab.toml --dir amy")["points"], points);
    }
}

#[test]
fn keys_of_a_command_are_validated() {
    let env = require!(TestEnv::with_any_clock());

    for (keys, exit_code) in [
        ("workload = 'echo'\ntests.A = 1", 78),
        ("command = ['true']\ntests.A = 1\npoints = 2", 78),
        ("command = ['true']\ndir = '..'", 78),
        ("command = ['true']\nfiles = ['../a']", 78),
        ("command = ['true']\nfiles = ['.']", 78),
        ("command = ['true']\nfiles = ['missing']", 66),
    ] {
        write_suite(&env, keys);

        env.assert_exits("splitbrain grade lab.toml --dir .", exit_code);
    }
}
