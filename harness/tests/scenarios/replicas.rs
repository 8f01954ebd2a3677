//! Tests of the reference replicas of `quorum-kv`, in Rust and in Go. `suites::quorum_kv_http`
//! tests their bugs.

use support::test_env::TestEnv;
use support::{host, is_nightly, require, sample};

use super::composition::{assert_checks_pass, failed_checks, run, set_up};

const REFERENCE: &str = "--bin splitbrain -- node quorum-kv";

/// Returns a scenario with a replica for each command, in which `replica_api.py` exercises the API.
/// peer0 starts with a torn line in its storage. All replicas restart, and peer0 is then isolated.
fn api_scenario(commands: [&str; 3]) -> String {
    let mut scenario = String::new();
    for (index, command) in commands.iter().enumerate() {
        scenario += &format!(
            "[[process]]
            name = 'peer{index}'
            dir = 'go/peer{index}'
            command = {command}
            ports = 1
            "
        );
    }
    scenario + API_TABLES
}

/// The tables of [`api_scenario`] that follow its replicas.
const API_TABLES: &str = r#"
[[process]]
name = "client"
dir = "."
command = ["python3", "replica_api.py"]

[[file]]
path = "go/peer0/quorum-kv.jsonl"
text = '''{"key":"old","value":"kept","version":"7-peer1"}
{"key":"old","val'''

[[fault]]
kind = "kill"
node = "all"
at = 5
for = 1

[[fault]]
kind = "cut"
from = "peer0"
to = ["peer1", "peer2"]
at = 10

[[check]]
name = "api"
process = "client"
exit = 0
"#;

#[test]
fn rust_and_go_replicas_share_an_api_and_a_storage_format() {
    require!(host::program("go"));
    let env = require!(set_up());
    env.assert_succeeds("cp -r $ROOT/nodes/programs/quorum-go go");
    assert_eq!(env.stdout("gofmt -l go"), "");
    env.assert_succeeds("for dir in go/*/; do (cd $dir && go vet) || exit; done");

    let go = "['go', 'run', '.']";
    let rust = "['splitbrain', 'node', 'quorum-kv']";
    for commands in [[go, rust, go], [rust, go, rust]] {
        let verdict = run(&env, &api_scenario(commands), "");
        assert_checks_pass(&verdict);
    }
}

#[test]
fn store_is_linearizable_under_random_faults() {
    let env = require!(TestEnv::new());
    let faults = "--nemesis partition,loss,delay,kill,pause --nemesis-interval 0.4";
    let count = sample::count(1, 3);

    for nodes in [2, 3, 5] {
        let output = env.run_shell(&format!(
            "splitbrain test -w quorum-kv --node-count {nodes} --level linearizable \
             --rate 30 {faults} --seed 1 --seeds {count} {REFERENCE}"
        ));

        // Among many seeds, the faults of some leave too little time for operations.
        let is_excused = is_nightly() && output.exit_code == Some(3);
        assert!(output.is_success() || is_excused, "{nodes} nodes: {output}");
    }
}

#[test]
fn majority_stays_available() {
    let env = require!(TestEnv::new());
    let kill = |node| format!("[[fault]]\nkind = 'kill'\nnode = '{node}'\n");
    let cluster = "
        workload = 'quorum-kv'
        available = ['n2', 'n3']

        [options]
        node_count = 5
        time_limit = 1
    ";

    let minority_down = cluster.to_owned() + &kill("n0") + &kill("n1");
    let verdict = run(&env, &minority_down, REFERENCE);
    assert_checks_pass(&verdict);

    let majority_down = minority_down + &kill("n4");
    let verdict = run(&env, &majority_down, REFERENCE);
    assert!(failed_checks(&verdict).contains(&"progress"));
}

#[test]
fn replica_locks_its_directory_and_exits_on_sigterm() {
    let env = require!(set_up());
    let script = "export PEER_A_HOST=127.0.0.1 PEER_A_PORT=1; \
                  node() { PORT=$1 exec splitbrain node quorum-kv; }; node 80 & sleep 1; \
                  ! (node 81) && kill $! && wait $!";
    let scenario = format!(
        "[[process]]
        name = 'shell'
        dir = '.'
        command = ['sh', '-c', '{script}']

        [[check]]
        name = 'exit'
        exit = 0"
    );

    let verdict = run(&env, &scenario, "");

    assert_checks_pass(&verdict);
}
