//! Tests of the simulated network in virtual time: addresses, names and isolation.

use std::net::TcpListener;

use serde_json::Value;
use support::proc::wait_until;
use support::test_env::TestEnv;
use support::{host, require};

use super::fixture::ClusterFixture;

/// Returns a cluster of one Python process, with more keys for its `[[process]]` table and a check.
fn single_process(program: &str, keys: &str, check: &str) -> ClusterFixture {
    let scenario = format!(
        "[scenario]
        name = 'network'

        [[process]]
        name = 'client'
        command = ['python3', 'main.py']
        {keys}

        [[check]]
        name = 'check'
        process = 'client'
        {check}"
    );

    let mut cluster = ClusterFixture::from_scenario("network", &scenario);
    cluster.write("client/main.py", program);
    cluster
}

#[test]
fn five_runtimes_communicate_deterministically() {
    require!(host::exact_replay());
    let env = require!(TestEnv::with_tools(&["go", "node", "javac"]));
    let dir = "$FIXTURES/clusters/languages";

    let verdict = env.run_json(&format!(
        "test {dir}/scenario.toml --dir {dir} --seed 1 --verify"
    ));

    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(verdict["replayable"], true, "{verdict:#}");
}

#[test]
fn concurrent_clusters_cannot_reach_each_other_or_the_host() {
    let _env = require!(TestEnv::new());
    // The first cluster keeps listening, because it computes without letting its time pass.
    let listener = "
import socket
server = socket.create_server(('', 7000))
open('ready', 'w').write('yes')
server.setblocking(False)
while True:
    sum(range(100000))
    try:
        open('reached', 'w').write(str(server.accept()))
    except BlockingIOError:
        pass";
    let victim = single_process(listener, "timeout = 80000", "exit = 0");
    let running = victim.start();
    wait_until("the victim's listener", || {
        victim.has_written("client/ready")
    });

    let host = TcpListener::bind("0.0.0.0:0").expect("a listener");
    host.set_nonblocking(true).expect("non-blocking");
    let port = host.local_addr().expect("an address").port();
    let attacker = format!(
        "
import socket
for host in ['127.0.0.1', '0.0.0.0', '10.0.0.1', '10.0.0.2', '::1', '192.0.2.1']:
    for port in [7000, {port}]:
        try:
            socket.create_connection((host, port), 1)
        except OSError:
            continue
        raise SystemExit(f'reached {{host}} {{port}}')"
    );

    let verdict = single_process(&attacker, "", "exit = 0").run();
    super::fixture::interrupt(&running);

    assert_eq!(victim.wait(running)["stop_reason"]["kind"], "interrupt");
    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert!(!victim.has_written("client/reached"));
    assert!(host.accept().is_err(), "the host was reached");
}

#[test]
fn datagram_to_an_unknown_host_is_refused_and_reported() {
    let _env = require!(TestEnv::new());
    let program =
        "import socket\nsocket.socket(type=socket.SOCK_DGRAM).sendto(b'x', ('10.0.0.2', 9))";

    let verdict = single_process(program, "", "exit = 0").run();

    assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");
    let warnings = verdict["warnings"].to_string();
    assert!(
        warnings.contains("client: sent a datagram to 10.0.0.2, which is not a host"),
        "{warnings}"
    );
}

#[test]
fn wrong_port_is_reported() {
    let _env = require!(TestEnv::new());
    let program = "import socket\nsocket.create_server(('', 8080)).accept()";

    let verdict: Value = single_process(program, "ports = 1", "get = '/'").run();

    insta::assert_snapshot!(
        verdict["checks"][0]["anomalies"][0]["summary"].as_str().expect("a summary"),
        @"client did not listen on the port given by the PORT environment variable within 60 s. \
          It listens only on 8080."
    );
}
