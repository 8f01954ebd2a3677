//! Tests that a program does not fail because the simulated machine differs from a real one.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::machine::{SET, assert_verdict, set_up};

/// Runs Python code as the only test of a scenario.
fn run_task(env: &TestEnv, code: &str, flags: &str) -> Value {
    env.write("setown/t.py", code);
    env.run_json(&format!("test setown/app.toml --seed 1 {flags}"))
}

#[test]
fn raw_socket_is_refused_with_a_note() {
    let env = require!(set_up());
    let code = "from socket import *\nsocket(AF_INET, SOCK_RAW, IPPROTO_ICMP)";

    let run = run_task(&env, code, "");

    // An ordinary user gets no raw socket on Linux either.
    assert_verdict(&run, "invalid", "Protocol not supported");
    assert!(
        run.to_string().contains("for a protocol other than"),
        "{run}"
    );
}

#[test]
fn failure_after_a_refusal_is_unknown() {
    let env = require!(set_up());
    let probe = "import ctypes\nring = ctypes.CDLL(None).syscall(425, 8, bytes(120))\n";

    let needs_ring = run_task(&env, &format!("{probe}assert ring >= 0"), "");
    let falls_back = run_task(&env, &format!("{probe}assert ring == -1"), "");

    assert_verdict(&needs_ring, "unknown", "ENOSYS for io_uring_setup");
    assert_verdict(&falls_back, "valid", "");
}

#[test]
fn refusal_does_not_excuse_a_wrong_result() {
    let env = require!(set_up());
    env.write(
        "forgets.py",
        "import ctypes, serve
ctypes.CDLL(None).syscall(425, 8, bytes(120))
serve.serve(lambda element: None, list)",
    );

    let run = env.run_json(&format!("{SET} --time-limit 1 --bin forgets.py"));

    assert_verdict(&run, "invalid", "Lost element");
    assert!(
        run["warnings"].to_string().contains("io_uring_setup"),
        "{run:#}"
    );
}

#[test]
fn disk_limit_decides_on_a_large_sparse_file() {
    let env = require!(set_up());
    let run = |flags| {
        env.run_json(&format!(
            "{SET} --time-limit 1 {flags} --bin sparse_file.py"
        ))
    };

    assert_verdict(&run("--disk-limit 8192"), "valid", "");
    assert_verdict(&run(""), "unknown", "--disk-limit");
    assert_verdict(&run("--time real"), "unknown", "--disk-limit");
}

#[test]
fn unclassified_request_is_not_exact() {
    let env = require!(set_up());
    let code = "import ctypes
libc = ctypes.CDLL(None)
libc.syscall(400), libc.fcntl(0, 999), libc.ioctl(0, 0x7777), libc.prctl(999)";

    let run = run_task(&env, code, "");

    assert_eq!(run["determinism"], "virtual");
    for name in [
        "system call 400",
        "fcntl command 999",
        "ioctl request 0x7777",
        "prctl option 999",
    ] {
        assert!(
            run["determinism_reasons"].to_string().contains(name),
            "{run:#}"
        );
    }
}

#[test]
fn process_can_own_a_socket() {
    let env = require!(set_up());

    env.assert_succeeds("splitbrain test setown/app.toml --seed 1");
}

#[test]
fn children_find_commands_in_the_path_of_the_scenario() {
    let env = require!(set_up());
    env.write(
        "s.toml",
        "scenario = { name = 'path', path = ['/usr/sbin'] }
process = [{ name = 't', phase = 'test', command = ['sh', '-c', 'exec chroot --version'] }]",
    );

    env.assert_succeeds(&format!(
        "PATH=/usr/bin:/bin {} test s.toml --seed 1",
        support::binary()
    ));
}

#[test]
fn new_certificate_needs_the_date_of_today() {
    let env = require!(TestEnv::with_tools(&["openssl"]));
    env.assert_succeeds(
        "cp $FIXTURES/machine/fresh-cert/* . && \
         openssl req -x509 -newkey ed25519 -nodes -keyout key.pem -out cert.pem -subj /CN=api",
    );

    let by_default = env.run_json("test app.toml --seed 1");
    let today = env.run_json("test app.toml --seed 1 --option date=today");

    assert_verdict(&by_default, "unknown", "date = \"today\"");
    assert_verdict(&today, "valid", "");
    assert_ne!(today["options"]["date"], "today");
}

#[test]
fn clocks_and_files_follow_the_date_also_in_a_replay() {
    let env = require!(set_up());
    let code = "import os, time
open('file', 'w').close()
modified = os.path.getmtime('file')
time.sleep(9)
assert os.path.getmtime('file') == modified
assert time.gmtime(modified)[:3] == time.gmtime()[:3] == (2100, 2, 3)";

    assert_verdict(
        &run_task(&env, code, "--option date=2100-02-03"),
        "valid",
        "",
    );
    env.assert_succeeds("splitbrain replay");
    env.assert_prints(
        "splitbrain test setown/app.toml --option date=2100-02-03 --time real",
        2,
        "requires virtual time",
    );
}
