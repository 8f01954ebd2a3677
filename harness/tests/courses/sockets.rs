//! The scenario keys for assignments that use sockets. The guide's test runs the two examples.

use support::test_env::TestEnv;

use super::{set_up, text};

/// Replaces the first occurrence of `old` in a file.
#[track_caller]
fn edit(env: &TestEnv, file: &str, old: &str, new: &str) {
    let contents = std::fs::read_to_string(env.file_path(file)).expect("the file exists");
    assert!(contents.contains(old), "{file} has no {old}");
    env.write(file, &contents.replacen(old, new, 1));
}

#[test]
fn peers_reach_each_other_over_udp() {
    let Some(env) = set_up() else { return };
    for name in ["addresses", "listen", "localhost"] {
        let run = env.run_json(&format!("test udp/{name}.toml --seed 1"));
        assert_eq!(run["verdict"], "valid", "{name}: {}", run["summary"]);
        assert!(
            run["stats"]["links"]["datagrams"].as_u64() > Some(0),
            "{name}"
        );
    }
}

#[test]
fn faults_apply_to_datagrams_on_localhost() {
    let Some(env) = set_up() else { return };
    edit(
        &env,
        "udp/localhost.toml",
        "[[check]]",
        "[[fault]]\nkind = 'cut'\nfrom = 'n1'\nto = 'n0'\n[[check]]",
    );
    let run = env.run_json("test udp/localhost.toml --seed 1");
    assert_eq!(run["verdict"], "invalid");
    assert!(run["stats"]["links"]["dropped_datagrams"].as_u64() > Some(0));
}

#[test]
fn summary_names_datagrams_that_reached_nobody() {
    let Some(env) = set_up() else { return };
    edit(&env, "udp/peer.py", "11001 + i", "12001 + i");
    env.assert_prints(
        "splitbrain test udp/localhost.toml --seed 1",
        1,
        "to 127.0.0.1:12001",
    );
    env.assert_prints(
        "splitbrain test udp/addresses.toml --seed 1",
        1,
        "to 10.0.0.1:12001",
    );
}

#[test]
fn sigterm_comes_before_the_checks() {
    let Some(env) = set_up() else { return };
    let test = "splitbrain test udp/sigterm.toml --seed 1";
    env.assert_exits(test, 1);
    edit(
        &env,
        "udp/sigterm.toml",
        "[[check]]",
        "sigterm_after_s = 1\n[[check]]",
    );
    env.assert_succeeds(&format!("{test} --verify"));

    edit(&env, "udp/peer.py", "(save(), sys.exit())", "None");
    env.assert_exits(test, 1);
    env.assert_prints(
        "splitbrain log --type node",
        0,
        "killed, because it ignored SIGTERM",
    );
}

#[test]
fn migration_runs_between_the_starts_of_two_servers() {
    let Some(env) = set_up() else { return };
    let test = "splitbrain test order/scenario.toml --seed 1";
    env.assert_succeeds(test);
    edit(&env, "order/scenario.toml", "after = [\"migrate\"]", "");
    env.assert_exits(test, 1);
}

#[test]
fn failed_migration_keeps_the_server_from_starting() {
    let Some(env) = set_up() else { return };
    edit(
        &env,
        "order/scenario.toml",
        "\"migrate\", \"1\"",
        "\"migrate\", \"soon\"",
    );
    let run = env.run_json("test order/scenario.toml --seed 1");
    assert_eq!(run["verdict"], "invalid");
    assert_eq!(text(&run["nodes"][0]["id"]), "app");
    assert_eq!(run["nodes"][0]["starts"], 0);
}

#[test]
fn impossible_orders_and_addresses_are_refused() {
    let Some(env) = set_up() else { return };
    let file = "order/scenario.toml";
    edit(&env, file, "after = [\"migrate\"]", "after = ['db']");
    for (old, new, message) in [
        ("on = [\"db\"]", "on = ['db']\nafter = ['web']", "cycle"),
        (
            "after = ['db']",
            "after = ['migration']",
            "unknown server or setup task",
        ),
        (
            "\"192.168.7.10\"",
            "'127.0.0.2'",
            "expected the address of a host",
        ),
        (
            "\"192.168.7.10\"",
            "'192.168.7.20'",
            "two nodes have the address",
        ),
    ] {
        edit(&env, file, old, new);
        env.assert_prints("splitbrain test order/scenario.toml", 78, message);
        edit(&env, file, new, old);
    }
}

#[test]
fn header_names_in_rules_ignore_case() {
    let Some(env) = set_up() else { return };
    env.assert_succeeds("cp -r $ROOT/examples/causal-store store");
    edit(
        &env,
        "store/class/correct/server.py",
        "self.end_headers()",
        "self.send_header('LOCATION', '/'); self.end_headers()",
    );
    let rule = "[rule.stays]\nwhen = { headers = { Location = '/' } }\nat_most = 0\n[each]";
    edit(&env, "store/store.toml", "[each]", rule);
    let run =
        env.run_json("test store/store.toml --dir store/class/correct --seed 1 --time-limit 1");
    assert_eq!(run["verdict"], "invalid", "{}", run["summary"]);
    assert!(
        text(&run["summary"]).contains("stays"),
        "{}",
        run["summary"]
    );
}

#[test]
fn guide_with_both_examples_is_true() {
    let Some(env) = set_up() else { return };
    env.assert_succeeds(
        "mkdir examples && cp -r $ROOT/examples/udp-broadcast $ROOT/examples/causal-store examples",
    );
    env.check_doc_page("how-to/bring-your-own-assignment.md");
}
