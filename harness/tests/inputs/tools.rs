//! Tests what test runners, assertion libraries, launchers and packaging tools really do.

use support::require;
use support::test_env::TestEnv;

#[test]
fn failed_subtest_of_pytest_fails_its_test() {
    let env = require!(TestEnv::with_tools(&["pytest"]));
    // Since version 9, pytest logs such a report for each subtest, and then passes the test.
    let test = "import pytest
def test_parts(request):
    node = request.node
    report = pytest.TestReport(node.nodeid, node.location, {}, 'failed', 'no', 'call', context=1)
    node.ihook.pytest_runtest_logreport(report=report)";
    env.write("test_parts.py", test);

    env.assert_prints(
        "splitbrain test --seed 1 -- pytest",
        1,
        "test_parts.py::test_parts failed",
    );
}

#[test]
fn cargo_tests_with_a_suffix_are_listed() {
    let env = require!(TestEnv::new());
    let output = "running 2 tests
test must_panic - should panic ... ok
test src/lib.rs - add (line 3) - compile fail ... ok

test result: ok. 2 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out
";
    env.write("output", output);

    let test = "splitbrain test --seed 1 --junit j.xml -- cat output && cat j.xml";
    env.assert_prints(
        test,
        0,
        r#"name="must_panic" ... name="src/lib.rs - add (line 3)""#,
    );
}

#[test]
fn condition_of_an_assertion_may_be_any_value() {
    let env = require!(TestEnv::new());
    for (condition, exit_code) in [("[]", 1), ("0", 1), ("[0]", 0)] {
        let line = format!(
            r#"{{"antithesis_assert": {{"condition": {condition}, "must_hit": true, "hit": true,
                "message": "a leader exists", "assert_type": "always"}}}}"#
        );
        env.write("line", &(line.replace('\n', "") + "\n"));

        let test = "splitbrain test --seed 1 -- sh -c 'cat line >>$ANTITHESIS_SDK_LOCAL_OUTPUT'";
        env.assert_exits(test, exit_code);
    }
}

#[test]
fn launcher_in_a_subdirectory_gets_a_remedy_that_works() {
    let env = require!(TestEnv::new());
    require!(support::host::full_sandbox());
    env.write(
        "scripts/echo.sh",
        "#!/bin/sh\n. \"$(dirname \"$0\")/../lib/start\"",
    );
    env.write("lib/start", "exec splitbrain node echo");
    let test = "splitbrain test -w echo --node-count 1 --time-limit 1 --seed 1 --bin";

    env.assert_prints(
        &format!("{test} scripts/echo.sh"),
        1,
        "--bin 'PROJECT#FILE'",
    );
    env.assert_succeeds(&format!("{test} '.#scripts/echo.sh'"));
}

#[test]
fn release_candidate_is_packaged_under_any_umask() {
    let env = require!(TestEnv::with_tools(&["dpkg-deb"]));
    let script = "import package, pathlib
for pack in package.wheel, package.deb:
    print(pack(pathlib.Path('splitbrain').resolve(), '0.2.0-rc.1', {}).name)";
    env.write("pack.py", script);

    let pack = "umask 027; cp /bin/true splitbrain; PYTHONPATH=$ROOT/packaging python3 -B pack.py
        dpkg-deb --contents *.deb | grep bin/splitbrain";
    env.assert_prints(
        pack,
        0,
        "splitbrain-0.2.0rc1-py3 ... splitbrain_0.2.0~rc.1_ ... -rwxr-xr-x",
    );
}
