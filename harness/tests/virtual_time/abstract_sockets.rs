//! Without namespaces, a run shares its abstract Unix socket names with the whole machine.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, require};

/// Runs the scenario of [`set_up`]. No other test has this seed, which determines autobind names.
const TEST: &str = "without namespaces splitbrain test s.toml --seed 4711 --format json";

/// Writes a scenario whose only task runs `abstract_socket.py` with `args`.
fn set_up(args: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?.with_container();
    env.write(
        "use.py",
        include_str!("../fixtures/nodes/abstract_socket.py"),
    );
    let scenario = format!(
        "[scenario]
        name = 's'
        [[process]]
        name = 'task'
        phase = 'test'
        dir = '.'
        command = ['sh', '-c', 'python3 use.py {args}']"
    );
    env.write("s.toml", &scenario);
    Ok(env)
}

/// Runs the scenario while another program holds `name`.
fn run_with_taken_name(env: &TestEnv, name: &str) -> Value {
    env.run_shell(&format!(
        "python3 use.py hold {name} {TEST} --out runs/taken"
    ))
    .json()
}

#[test]
fn concurrent_runs_can_autobind_the_same_name() {
    let env = require!(set_up("autobind"));
    let printed_name = |run: &str| {
        let name = env.stdout(&format!(
            "sed -n 's/^name //p' runs/{run}/nodes/*.stderr.log"
        ));
        name.trim().to_owned()
    };
    let free = env.run_shell(&format!("{TEST} --out runs/free")).json();
    let name = printed_name("free");
    assert_eq!(name.len(), 5, "{name}");

    let taken = run_with_taken_name(&env, &name);

    assert_eq!(printed_name("taken"), name);
    assert_eq!(taken["determinism"], "exact", "{taken:#}");
    assert_eq!(taken["journal_hash"], free["journal_hash"]);
}

#[test]
fn taken_name_works_but_is_not_exact() {
    let name = format!("serve-{}", std::process::id());
    let env = require!(set_up(&format!("serve {name}")));
    env.assert_succeeds(&format!("python3 use.py serve {name}"));
    let free = env.run_shell(TEST).json();
    assert_eq!(free["verdict"], "valid", "{free:#}");
    assert_eq!(free["determinism"], "exact", "{free:#}");

    let taken = run_with_taken_name(&env, &name);

    assert_eq!(taken["verdict"], "valid", "{taken:#}");
    let reasons = taken["determinism_reasons"].to_string();
    assert!(reasons.contains("abstract Unix socket"), "{taken:#}");
}

#[test]
fn sendmsg_to_a_taken_name_reaches_the_own_socket() {
    let name = format!("sendmsg-{}", std::process::id());
    let env = require!(set_up(&format!("sendmsg {name}")));
    assert_eq!(env.run_shell(TEST).json()["verdict"], "valid");

    let taken = run_with_taken_name(&env, &name);

    assert_eq!(taken["verdict"], "valid", "{taken:#}");
}

#[test]
fn nodes_without_a_network_can_bind_the_same_name() {
    let env = require!(TestEnv::new());
    let env = env.with_container();
    env.write("node.py", include_str!("../fixtures/nodes/echo_after.py"));
    let code = r"from socket import *; own = create_server('\0node-$$', family=AF_UNIX)";
    let test = "without namespaces splitbrain test -w echo --node-count 2 --time-limit 1 --seed 1";

    let output = env.assert_exits(
        &format!("{test} --format json --bin node.py -- \"{code}\""),
        0,
    );

    let reasons = output.json()["determinism_reasons"].to_string();
    assert!(reasons.contains("abstract Unix socket"), "{output}");
}
