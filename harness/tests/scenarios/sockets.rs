//! The scenario keys for assignments that use sockets. The tests of the guides run the examples.

use support::require;
use support::test_env::TestEnv;

use crate::evidence::lookalikes;
use crate::grading::course::{set_up, text};

/// Replaces the first occurrence of `old` in a file.
#[track_caller]
fn edit(env: &TestEnv, file: &str, old: &str, new: &str) {
    let contents = std::fs::read_to_string(env.file_path(file)).expect("the file exists");
    assert!(contents.contains(old), "{file} has no {old}");
    env.write(file, &contents.replacen(old, new, 1));
}

#[test]
fn peers_reach_each_other_over_udp() {
    let env = require!(set_up());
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
    let env = require!(set_up());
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
    let env = require!(set_up());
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
fn retransmission_in_a_tight_loop_is_a_message_storm() {
    let env = require!(set_up());
    env.write(
        "udp/peer.py",
        "import socket\n\
         peer = socket.socket(type=socket.SOCK_DGRAM)\n\
         while socket.gethostname() == 'n1':\n\
         \tpeer.sendto(b'hello', ('10.0.0.1', 11001))\n\
         peer.recv(1)\n",
    );
    env.assert_prints(
        "splitbrain test udp/addresses.toml --seed 1",
        1,
        "Message storm: n1 sent",
    );
}

#[test]
fn token_that_no_response_can_start_suggests_last() {
    let env = require!(set_up());
    env.assert_prints("splitbrain explain session/token.toml", 78, "\"last\"");

    env.assert_succeeds("sed -i s/seen/last/ session/token.toml");
    env.assert_succeeds("splitbrain explain session/token.toml");
}

#[test]
fn udp_in_real_time_is_not_the_fault_of_the_program() {
    let env = require!(set_up());
    env.write(
        "real/main.py",
        "import os, socket\n\
         peer = socket.socket(type=socket.SOCK_DGRAM)\n\
         peer.bind(('127.0.0.1', int(os.environ['PORT'])))\n\
         peer.recv(1)\n",
    );
    env.write(
        "real/scenario.toml",
        "scenario.name = 'udp'
        options = { node_count = 1, init_timeout = 4000 }
        process = [{ name = 'peer', command = ['python3', 'main.py'], ports = 1 }]
        check = [{ name = 'saved', node = 'n0', file = 'result', equals = 'saved' }]",
    );

    let run = env.run_json("test real/scenario.toml --time real --seed 1");

    assert_eq!(run["verdict"], "unknown", "{}", run["summary"]);
    assert!(text(&run["summary"]).contains("needs virtual time"));
}

#[test]
fn sigterm_comes_before_the_checks() {
    let env = require!(set_up());
    let test = "splitbrain test udp/sigterm.toml --seed 1";
    env.assert_exits(test, 1);
    edit(
        &env,
        "udp/sigterm.toml",
        "[[check]]",
        "sigterm_after = 1\n[[check]]",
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
fn program_behind_a_wrapper_has_time_to_save_its_results() {
    let env = require!(set_up());
    env.write("wrapper/run.sh", "python3 main.py\nexit $?\n");
    env.write(
        "wrapper/main.py",
        "import os, signal, socket, time\n\
         signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])\n\
         server = socket.create_server(('', int(os.environ['PORT'])))\n\
         signal.sigwait([signal.SIGTERM])\n\
         time.sleep(0.3)\n\
         open('result', 'w').write('saved')\n",
    );
    env.write(
        "wrapper/scenario.toml",
        "scenario.name = 'wrapper'
        options.node_count = 1
        check = [{ name = 'saved', node = 'n0', file = 'result', equals = 'saved' }]
        [[process]]
        name = 'peer'
        dir = '.'
        command = ['sh', 'run.sh']
        ports = 1
        sigterm_after = 0.1",
    );

    env.assert_succeeds("splitbrain test wrapper/scenario.toml --seed 1 --verify");
    env.assert_prints(
        "splitbrain test wrapper/scenario.toml --time real --seed 1",
        2,
        "`sigterm_after` requires",
    );
}

#[test]
fn definite_server_error_is_retried_but_counts_as_unavailable() {
    let env = require!(set_up());
    env.assert_succeeds("cp -r $ROOT/examples/causal-store store");
    let server = "store/class/correct/server.py";
    edit(&env, server, "GOSSIP_S = 0.2", "GOSSIP_S = 2");
    edit(&env, server, "WAIT_S = 2", "WAIT_S = 0");

    let grade = "splitbrain grade store/suite.toml --dir store/class/correct";
    env.assert_succeeds(&format!("{grade} --item partition"));
    env.assert_prints(&format!("{grade} --item own-writes"), 1, "Unavailable");
}

#[test]
fn list_of_statuses_is_refused() {
    let env = require!(set_up());
    env.assert_succeeds("cp -r $ROOT/examples/causal-store store");
    edit(&env, "store/workload.toml", "200", "[200, 201]");
    env.assert_prints("splitbrain test store/store.toml", 78, "cannot be a list");
}

#[test]
fn migration_runs_between_the_starts_of_two_servers() {
    let env = require!(set_up());
    let test = "splitbrain test order/scenario.toml --seed 1";
    env.assert_succeeds(test);
    edit(&env, "order/scenario.toml", "after = [\"migrate\"]", "");
    env.assert_exits(test, 1);
}

#[test]
fn listed_nodes_start_one_by_one() {
    let env = require!(set_up());
    env.assert_succeeds("cp -r $ROOT/examples/causal-store store");
    edit(
        &env,
        "store/store.toml",
        "listen =",
        "after = ['n2', 'n0']\nlisten =",
    );
    env.assert_succeeds(
        "splitbrain test store/store.toml --dir store/class/correct --seed 1 --time-limit 1",
    );

    let log = env.stdout("splitbrain log --type node | grep started | grep -o 'n[0-2]'");
    assert_eq!(log, "n2\nn0\nn1\n");
}

#[test]
fn failed_migration_keeps_the_server_from_starting() {
    let env = require!(set_up());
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
    let env = require!(set_up());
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
    let env = require!(set_up());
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
fn workload_can_set_the_host_header() {
    let env = require!(lookalikes::set_up("host-header"));

    env.assert_succeeds("splitbrain test -w workload.toml --bin server.py --seed 1");
}
