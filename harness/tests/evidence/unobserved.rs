//! Tests runs in which a condition or a fault may go unobserved.

use support::require;

use super::{set_up, verdict_of};

const BROADCAST: &str = "--bin splitbrain -- node broadcast";

#[test]
fn unobserved_condition_does_not_pass() {
    let env = require!(set_up());
    for (file, check, expected) in [
        ("hung-server", "the page has no server error", "unknown"),
        ("linked-log", "no error is logged", "invalid"),
        ("crashed-job", "no error is logged", "unknown"),
        ("deadline", "the alarm is raised within 1 s", "invalid"),
        ("long-body", "no-overdraft", "invalid"),
        ("all-skipped", "tests", "unknown"),
    ] {
        let run = env.run_json(&format!("test checks/{file}.toml --seed 1"));
        assert_eq!(verdict_of(&run, check), expected, "{file}");
        assert_eq!(run["verdict"], expected, "{file}");
    }
}

#[test]
fn response_after_the_deadline_does_not_pass() {
    let env = require!(set_up());
    env.write(
        "checks/hung.py",
        "import socket, time
connection = socket.create_server(('', 8000)).accept()[0]
time.sleep(4)
connection.sendall(b'HTTP/1.1 500 Late\\r\\nContent-Length: 0\\r\\n\\r\\n')
time.sleep(99)",
    );

    for (within_s, expected) in [(1, "unknown"), (5, "valid")] {
        env.assert_succeeds(&format!(
            "sed 's/not = true/within = {within_s}/' checks/hung-server.toml > checks/s.toml"
        ));
        assert_eq!(
            env.run_json("test checks/s.toml --seed 1")["verdict"],
            expected
        );
    }
}

#[test]
fn disk_error_does_not_excuse_a_later_crash() {
    let env = require!(set_up());
    let run = env.run_json("test disk/early-error.toml --seed 1 --bin disk/late_crash.py");
    assert_eq!(verdict_of(&run, "crash"), "invalid");
}

#[test]
fn scheduled_skew_excuses_what_random_skew_does() {
    let env = require!(set_up());
    let run = env.run_json("test scheduled/skew.toml --seed 4 --bin scheduled/lww.py");
    assert_eq!(run["verdict"], "valid", "{run:#}");
}

#[test]
fn fault_on_an_unused_link_tests_nothing() {
    let env = require!(set_up());
    for kind in [
        "'cut'",
        r"'delay'\nlatency = 9",
        r"'loss'\nprobability = 0.5",
    ] {
        env.assert_succeeds(&format!(
            r#"sed "s/.cut./{kind}/" scheduled/unused-link.toml > s.toml"#
        ));
        let run = env.run_json(&format!("test s.toml --seed 1 {BROADCAST}"));
        assert_eq!(verdict_of(&run, "coverage"), "unknown", "{kind}");
    }
}

#[test]
fn values_are_not_rounded() {
    let env = require!(set_up());
    env.assert_succeeds(&format!(
        "splitbrain test scheduled/rare-loss.toml --seed 1 --time-limit 1 {BROADCAST}"
    ));
    env.assert_prints(
        "splitbrain log --type fault",
        0,
        "loss: 0.1% of messages lost",
    );

    env.assert_succeeds(
        r#"sed 's/"loss"/"delay"/; s/probability/latency/' scheduled/rare-loss.toml > s.toml"#,
    );
    env.assert_prints(
        &format!("splitbrain test s.toml {BROADCAST}"),
        78,
        "whole number of milliseconds",
    );
}

#[test]
fn shortened_fault_is_reported() {
    let env = require!(set_up());
    env.assert_prints(
        "splitbrain test long-outage/app.toml --seed 1 --nemesis kill --option nemesis_duration=60",
        1,
        "gave up",
    );

    env.assert_succeeds("(sed s/n2/n1/ scheduled/unused-link.toml; echo for = 60) > s.toml");
    env.assert_prints(
        &format!("splitbrain test s.toml --seed 1 {BROADCAST}"),
        0,
        "shortened from 60 s to 1.5",
    );
}
