//! Tests that a command can install and build before it tests, as uv, tox, Poetry and Make do.

use support::require;
use support::test_env::TestEnv;

use super::TEST;

/// Installs the package into the project's environment, and tests the installed copy.
const INSTALL_AND_TEST: &str = "set -e
cp src/backoff.py .venv/lib/python3*/site-packages/
.venv/bin/python -c 'import backoff; assert backoff.delay(3) == 8'
test $(pwd -P) = $PROJECT";

#[test]
fn installs_into_a_private_environment_on_every_host() {
    let env = require!(TestEnv::new().map(TestEnv::with_container));
    env.write(
        "app/src/backoff.py",
        "def delay(attempt): return 2**attempt",
    );
    env.write("app/test.sh", INSTALL_AND_TEST);
    env.assert_succeeds("python3 -m venv --without-pip app/.venv");

    for test in [
        TEST.to_owned(),
        format!("without namespaces {TEST}"),
        format!("{TEST} --sandbox off"),
    ] {
        env.assert_succeeds(&format!(
            "cd app && PROJECT=$(pwd -P) {test} --env PROJECT -- sh test.sh"
        ));
    }

    assert_eq!(env.stdout("find app/.venv -name backoff.py"), "");
}

#[test]
fn finds_a_linked_tool_and_changes_only_a_view_of_its_cache() {
    let env = require!(TestEnv::new());
    env.write("home/.cache/uv/wheel", "old\n");
    env.write(
        "home/tools/uv/lib/main.sh",
        "cd $UV_CACHE_DIR && grep old wheel && echo new > wheel",
    );
    env.write(
        "home/tools/uv/bin/uv",
        "#!/bin/sh\n. $(dirname $(readlink -f $0))/../lib/main.sh",
    );
    env.write("app/pyproject.toml", "");
    env.assert_succeeds(
        "mkdir -p home/.local/bin && ln -s $PWD/home/tools/uv/bin/uv home/.local/bin",
    );

    env.assert_succeeds(&format!(
        "export HOME=$PWD/home && unset XDG_CACHE_HOME UV_CACHE_DIR && cd app && \
         PATH=$HOME/.local/bin:$PATH {TEST} --seeds 2 -- sh -c uv"
    ));

    assert_eq!(env.stdout("cat home/.cache/uv/wheel"), "old\n");
}

#[test]
fn make_rebuilds_only_what_is_out_of_date() {
    let env = require!(TestEnv::with_tools(&["make"]));
    env.write(
        "Makefile",
        "test: fresh stale\n\tgrep kept fresh && grep rebuilt stale && make -q fresh stale\n\
         fresh stale: source /bin/sh\n\techo rebuilt > $@",
    );
    env.assert_succeeds(
        "echo kept | tee fresh stale source && touch -d '-2 sec' stale && touch -d '-1 sec' source",
    );

    env.assert_succeeds(&format!("{TEST} -- make test"));

    assert_eq!(
        env.stdout("cat stale runs/latest/nodes/test.stderr.log"),
        "kept\n"
    );
}

#[test]
fn unchanged_file_keeps_its_identity_and_its_change_time() {
    let env = require!(TestEnv::new());
    env.write("data/input", "");
    env.write(
        "check.py",
        "import os, sys
before = os.stat('data/input')
with open('data/input') as file:
    assert os.fstat(file.fileno()) == before == os.stat('data/input')
assert before.st_ctime_ns == int(sys.argv[1])",
    );

    env.assert_succeeds(&format!(
        "{TEST} -- python3 check.py $(stat -c %.9Z data/input | tr -d .)"
    ));
}

#[test]
fn git_works_without_its_credentials() {
    let env = require!(TestEnv::with_tools(&["git"]));
    env.write(
        "test.sh",
        "git describe --tags | grep -x v1 && ! git config --list | grep canary && git tag v2",
    );
    env.assert_succeeds(
        "git init -q && git config user.name canary && git config user.email a@example.org && \
         git add . && git commit -qm Start && git tag v1",
    );

    env.assert_succeeds(&format!("{TEST} -- sh test.sh"));

    assert_eq!(env.stdout("git tag && git status --porcelain"), "v1\n");
}

#[test]
fn seed_does_not_depend_on_files_that_it_leaves_alone() {
    let env = require!(TestEnv::new());
    // A copy of this file would exceed every limit.
    env.assert_succeeds("mkdir data && truncate -s 100G data/corpus");

    env.assert_succeeds(&format!("{TEST} --seeds 2 -- ls -l data"));
}

#[test]
fn go_behind_a_wrapper_reuses_packages_but_no_test_results() {
    let env = require!(TestEnv::with_tools(&["go"]));
    super::write_go_module(&env, "func TestA(t *testing.T) {}");
    env.write("test.sh", "go test -x -vet=off ./...");
    env.assert_prints("sh test.sh && sh test.sh", 0, "(cached)");

    env.assert_succeeds(&format!("{TEST} -- sh test.sh"));

    let output = env.stdout("cat runs/latest/nodes/test.std*.log");
    assert!(!output.contains("(cached)"), "{output}");
    assert!(!output.contains("/compile "), "{output}");
}

#[test]
fn node_can_pass_its_arguments_to_a_worker() {
    let env = require!(TestEnv::with_tools(&["node"]));
    env.write(
        "run.js",
        "const { Worker } = require('node:worker_threads');
        new Worker('', { eval: true, execArgv: process.execArgv });",
    );

    env.assert_succeeds(&format!("{TEST} -- node run.js"));
}
