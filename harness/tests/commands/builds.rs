//! Tests that `go test` and `cargo test` compile once, and run their tests with every seed.

use support::test_env::TestEnv;
use support::{host, require};

use super::{TEST, write_go_module};

#[test]
fn go_test_runs_from_any_directory_with_its_flags() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_module(
        &env,
        "func TestWrong(t *testing.T) { t.Fatal(`wrong sum`) }
        func TestRight(t *testing.T) {}",
    );
    env.write(
        "log/log_test.go",
        "package log; import (`fmt`; `testing`)
        func TestRight(t *testing.T) { for i := 0; i < 3000; i++ { fmt.Print(\"\\nlog\") } }",
    );

    env.assert_prints(
        &format!("{TEST} -- go test ./..."),
        1,
        "FAIL: TestWrong (counter) failed in counter_test.go:3: wrong sum.",
    );
    env.assert_prints(
        &format!("cd log && {TEST} -- go test -run \"Right|'\" ../..."),
        0,
        "PASS: 2 tests passed ...",
    );
    env.assert_exits(&format!("cd counter && {TEST} -- go test -run Missing"), 3);
}

#[test]
fn replay_compares_the_sources_and_not_the_executables() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_module(&env, "func TestWrong(t *testing.T) { panic(1) }");
    // Only the recording machine has a module cache.
    let modules = tempfile::tempdir().unwrap();
    let cache = format!("GOMODCACHE={}", modules.path().display());
    env.assert_exits(&format!("{cache} {TEST} -- go test ./..."), 1);
    drop(modules);

    // As in another clone, the tests are now built at another path, which the executable contains.
    env.write("notes.txt", &env.stdout("pwd"));
    env.assert_prints(
        &format!("{cache} splitbrain replay 2>&1"),
        0,
        "Building the tests. ... The replay is identical",
    );

    write_go_module(&env, "func TestWrong(t *testing.T) { panic(2) }");
    env.assert_prints("splitbrain replay", 1, "The program changed");
}

#[test]
fn table_locates_a_data_race_in_the_project() {
    let env = require!(TestEnv::with_tools(&["go", "cc"]));
    write_go_module(
        &env,
        "func TestRace(t *testing.T) {
            n := 0; done := make(chan int); go func() { n++; close(done) }(); n++; <-done
        }",
    );

    let rows = env.run_json("test --seed 1 --seeds 2 -- go test -race ./...")["tests"].to_string();

    assert!(rows.contains("counter_test.go:4"), "{rows}");
    assert!(!rows.contains("testing.go"), "{rows}");
}

#[test]
fn compile_error_is_not_repeated_for_every_seed() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_module(&env, "func TestA(t *testing.T) { missing() }");

    let document = env.run_json("test --seed 1 --seeds 1000 -- go test ./...");

    assert_eq!(document["tests"][0]["name"], "build-failed");
    assert!(document["not_run"].as_u64() > Some(900));
}

#[test]
fn cargo_test_builds_once_with_the_downloaded_crates() {
    let env = require!(TestEnv::with_tools(&["cargo"]));
    // Splitbrain depends on this crate, so it has been downloaded.
    env.write(
        "Cargo.toml",
        "package = { name = 'example', version = '0.1.0', edition = '2021' }
        dependencies.cfg-if = '1'",
    );
    env.assert_succeeds("cp $ROOT/Cargo.lock .");
    env.write(
        "src/lib.rs",
        "#[test]
        fn writes_to_its_package() {
            std::thread::sleep(std::time::Duration::from_secs(3000));
            std::fs::write(concat!(env!(\"CARGO_MANIFEST_DIR\"), \"/output\"), []).unwrap();
            std::fs::read(\"output\").unwrap();
        }",
    );

    env.assert_prints(
        &format!("{TEST} --seeds 3 -- cargo test --offline --lib"),
        0,
        "PASS: 1 test passed ... PASS: 3 of 3 runs passed.",
    );

    // The log of a build has its directory and its duration.
    let builds = env
        .stdout("for log in runs/command/*/nodes/*.build.stderr.log; do cksum < $log; done | uniq");
    assert_eq!(builds.lines().count(), 1);
}

#[test]
fn failed_download_is_the_cause_for_every_program_that_needs_it() {
    let env = require!(TestEnv::with_tools(&["go"]));
    for dir in ["class/amy/echo", "class/amy/unique-ids"] {
        env.write(
            &format!("{dir}/go.mod"),
            "module app\ngo 1.19\nrequire example.com/absent v1.0.0\n",
        );
        env.write(
            &format!("{dir}/main.go"),
            "package main\nimport _ \"example.com/absent\"\nfunc main() {}\n",
        );
    }

    env.assert_prints(
        "GOPROXY=http://127.0.0.1:1 splitbrain grade gossip-glomers --item 1 --item 2 \
         --all class --env GOPROXY --out graded",
        3,
        "could not be downloaded: ... connection refused ... with --env, as in",
    );

    let class = env.run_shell("cat graded/class.json").json();
    for index in 0..2 {
        let note = class["submissions"][0]["grade"]["items"][index]["note"].to_string();
        assert!(note.contains("connection refused"), "{note}");
        assert!(!note.contains("--build-network"), "{note}");
    }
}

/// Creates the directory `proxy`, which serves the module `example.test/dep`.
fn write_go_proxy(env: &TestEnv) {
    env.write(
        "proxy/example.test/dep/@v/v1.0.0.mod",
        "module example.test/dep",
    );
    env.write("example.test/dep@v1.0.0/dep.go", "package dep");
    env.assert_succeeds(
        "python3 -c 'import sys, zipfile; zipfile.ZipFile(sys.argv[1], \"w\").write(sys.argv[2])' \
         proxy/example.test/dep/@v/v1.0.0.zip example.test/dep@v1.0.0/dep.go",
    );
}

#[test]
fn only_the_download_reads_a_mirror_in_a_directory() {
    require!(host::full_sandbox());
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_proxy(&env);
    env.write(
        "class/amy/go.mod",
        "module app\ngo 1.19\nrequire example.test/dep v1.0.0",
    );
    env.write(
        "class/amy/echo.go",
        "package main; import (`os`; _ `example.test/dep`)
        func main() { _, err := os.ReadDir(os.Getenv(`GOPROXY`)[7:]); panic(err) }",
    );

    env.assert_prints(
        "GOPROXY=file://$PWD/proxy GOSUMDB=off splitbrain grade gossip-glomers --item 1 \
         --all class --env GOPROXY --env GOSUMDB",
        1,
        "panic: open",
    );
}

#[test]
fn modules_are_found_where_go_has_put_them() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.write(
        "app/go.mod",
        "module app\ngo 1.19\nrequire example.test/dep v1.0.0",
    );
    env.write(
        "app/app_test.go",
        "package app; import (`testing`; _ `example.test/dep`); func TestA(*testing.T) {}",
    );
    write_go_proxy(&env);

    env.assert_succeeds(&format!(
        "set -e; export GOENV=$PWD/go.env; unset GOPATH GOMODCACHE
        go env -w GOPATH=$PWD/elsewhere; cd app
        GOPROXY=file://$PWD/../proxy GONOSUMDB=example.test GOFLAGS=-modcacherw go mod tidy
        {TEST} -- go test"
    ));
}
