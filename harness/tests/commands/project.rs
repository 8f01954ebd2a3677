//! Tests that a command sees its project as in the shell, and nothing private.

use support::require;
use support::test_env::TestEnv;

use super::TEST;

#[test]
fn sees_the_whole_repository_and_changes_only_a_copy() {
    let env = require!(TestEnv::new());
    env.write(".git/HEAD", "");
    env.write("data/input", "old");
    env.write(
        "a/b/test.sh",
        "grep old ../../data/input && echo new > ../../data/input",
    );

    env.assert_succeeds(&format!("cd a/b && {TEST} -- sh test.sh"));

    assert_eq!(env.stdout("cat data/input"), "old");
}

#[test]
fn files_keep_the_order_of_their_times() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("touch -t 202001010000 b && touch -t 202101010000 c && touch a");

    env.assert_succeeds(&format!("{TEST} -- test b -ot c -a c -ot a"));
}

#[test]
fn editable_install_leads_to_the_copy_and_replays_elsewhere() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("app/src/greet.py", "");
    env.write(
        "app/check.py",
        "import greet, os\nprint(greet)\nassert greet.__file__ == os.path.abspath('src/greet.py')",
    );
    let install = |venv: &str| {
        format!(
            "python3 -m venv --clear --without-pip {venv} && . {venv}/bin/activate && \
             echo $PWD/src > $(echo {venv}/lib/*/site-packages)/greet.pth"
        )
    };

    for venv in ["../outside", ".venv"] {
        env.assert_succeeds(&format!(
            "cd app && {} && {TEST} -- python check.py",
            install(venv)
        ));
    }

    env.assert_succeeds(&format!(
        "mv app moved-elsewhere && cd moved-elsewhere && {} && splitbrain replay",
        install(".venv")
    ));
}

#[test]
fn names_what_the_sandbox_denies() {
    require!(support::host::full_sandbox());
    let env = require!(TestEnv::new());
    env.write("app/service/.env", "canary");
    env.write("home/.token", "canary");
    env.write("data/input", "canary");
    let test = format!("export HOME=$PWD/home TOP=$PWD && cd app && {TEST}");

    for (path, granted) in [
        ("service/.env", "service/.env"),
        ("~/.token", "../home/.token"),
        ("$TOP/data/input", "../data"),
    ] {
        let command = format!("-- sh -c \"grep canary {path}\"");
        env.assert_prints(
            &format!("{test} {command}"),
            3,
            "UNKNOWN: Not tested: the sandbox hides ...",
        );
        env.assert_succeeds(&format!("{test} --sandbox-read {granted} {command}"));
    }

    // A denial without an error does not excuse a failure.
    env.assert_prints(
        &format!("{test} -- test -f service/.env"),
        1,
        "... Note: the sandbox hides ...",
    );
    env.assert_exits(
        &format!("{test} -- sh -c 'grep -rs canary /virtual-program/_/_/_/_/_/service || exit 1'"),
        1,
    );
}

#[test]
fn names_the_missing_variable_that_an_error_mentions() {
    let env = require!(TestEnv::new());
    env.write(
        "test.sh",
        "echo no APP_KEY, APP_MODE, APP_UNSET or APP_URLS for _ in PATH >&2; exit 1",
    );
    let variables = "APP_KEY=canary APP_MODE=1 APP_URL=1 APP_OTHER=1";

    let report = env.stdout(&format!(
        "{variables} {TEST} --env APP_MODE --format json -- sh test.sh; test $? = 1"
    ));

    let run: serde_json::Value = serde_json::from_str(&report).unwrap();
    let warnings = run["warnings"].to_string();
    assert!(warnings.contains("--env APP_KEY"), "{warnings}");
    assert_eq!(warnings.matches("--env").count(), 1, "{warnings}");
    assert!(!report.contains("canary"), "{report}");
}

#[test]
fn submission_learns_no_names_of_variables() {
    let env = require!(TestEnv::new());
    env.write("node.sh", "#!/bin/sh\necho no APP_KEY >&2; exit 1");
    env.assert_succeeds("chmod +x node.sh && mkdir class && cp node.sh class");

    env.assert_exits(
        "APP_KEY=1 splitbrain grade counter --item alone --seed 1 --all class --out graded",
        1,
    );
    env.assert_exits(
        &format!("APP_KEY=1 {TEST} -w echo --bin node.sh --out own"),
        1,
    );

    env.assert_succeeds("grep -r 'no APP_KEY' graded && ! grep -r 'env APP_KEY' graded");
    env.assert_succeeds("grep -r 'env APP_KEY' own");
}

#[test]
fn choice_of_compiler_reaches_a_command_but_not_a_submission() {
    let env = require!(TestEnv::new());
    env.write(
        "class/node.sh",
        "#!/bin/sh\necho got:$CC:$CGO_ENABLED: >&2; exit 1",
    );
    env.assert_succeeds("chmod +x class/node.sh");
    let variables = "CC=clang CGO_ENABLED=0";

    env.assert_prints(
        &format!("{variables} {TEST} -- sh class/node.sh"),
        1,
        "got:clang:0:",
    );
    env.assert_prints(&format!("{variables} splitbrain replay"), 0, "identical");

    let grade = "splitbrain grade counter --item alone --seed 1 --all class --out graded";
    env.assert_exits(&format!("{variables} {grade}"), 1);
    env.assert_succeeds("grep -r got::: graded");
}

#[test]
fn time_limit_applies() {
    let env = require!(TestEnv::new());

    env.assert_succeeds(&format!("{TEST} -- sleep 660"));
    env.assert_prints(
        &format!("{TEST} --time-limit 5 -- sleep 6"),
        1,
        "FAIL: test did not exit within 5 ...",
    );
}
