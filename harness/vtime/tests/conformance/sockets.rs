//! Tests TCP and Unix sockets between two nodes, which are connected by a [`Relay`].

use std::io::ErrorKind;
use std::net::TcpListener;
use std::os::unix::net::{UnixDatagram, UnixListener};
use std::path::Path;

use sandbox::{Access, Layers, Policy, Sandbox, View};
use support::{host, require};
use vtime::{EventKind, ExitStatus, SchedulingPolicy, Settings, SocketEvent, World};

use crate::relay::Relay;
use crate::run::{MAX_DURATION_NS, NS_PER_MS, Program, RunOutput, collect_output, expected_stdout};

/// Returns a sandbox in which only `directory` is writable, and the program is not root.
pub(crate) fn confine(world: &mut World, directory: &Path, layers: Layers) -> Sandbox {
    let mut view = View::with_system_defaults();
    view.set_access(Access::Read, world.stub_directory());
    view.set_access(Access::Device, world.socket_hubs());
    view.set_access(Access::Write, [directory]);
    let policy = Policy {
        view,
        working_dir: directory.to_owned(),
        has_network: false,
        has_shared_memory: false,
        is_traced: true,
        host_user: None,
        obeys_modes: false,
        has_plain_files: false,
        is_unprivileged: true,
        max_memory_bytes: u64::MAX,
        max_file_bytes: 0,
    };
    Sandbox::new(&policy, layers).expect("a sandbox")
}

/// Runs the program twice, as a server on `n1` and with `args` on `n2`. Asserts that the runs are
/// identical and that `n2` succeeds.
fn run_pair(
    program: &Program,
    settings: &Settings,
    layers: Option<Layers>,
    args: &[&str],
) -> RunOutput {
    let run_once = || {
        program.remove_file("server.sock");
        program.remove_file("own.sock");
        let mut relay = Relay::new(settings, &[&[0], &[1]]);
        for (node, args) in [&["server"], args].into_iter().enumerate() {
            let mut command = program.command(args);
            if let Some(layers) = layers {
                command.sandbox = Some(confine(&mut relay.world, &command.directory, layers));
            }
            relay.world.start(node, &command).expect("the node starts");
        }
        relay.run_until(MAX_DURATION_NS);
        collect_output(&relay.world, relay.events)
    };

    let first = run_once();
    let second = run_once();
    let stdout = first.stdout(0) + &first.stdout(1);
    assert_eq!(first.exit_status(1), Some(ExitStatus::Code(0)), "{stdout}");
    assert!(!first.is_nondeterministic, "{:?}", first.diagnostics);
    // The events contain megabytes of data, which `assert_eq!` would print.
    assert!(first == second, "two runs differ: {stdout}");
    first
}

fn assert_tcp_conforms(settings: &Settings) {
    let program = require!(Program::compile("sockets"));
    let output = run_pair(&program, settings, None, &["client"]);
    assert_eq!(output.stdout(1), expected_stdout("sockets"));
    assert_eq!(output.diagnostics, [""; 0]);
}

#[test]
fn tcp_conforms() {
    assert_tcp_conforms(&Settings::default());
}

#[test]
fn tcp_conforms_with_injected_polls() {
    assert_tcp_conforms(&Settings {
        force_injected_polls: true,
        ..Settings::default()
    });
}

#[test]
fn tcp_conforms_under_random_schedule() {
    let schedule = SchedulingPolicy::Explore {
        seed: 1,
        yield_one_in: 4,
    };
    assert_tcp_conforms(&Settings {
        schedule,
        ..Settings::default()
    });
}

#[test]
fn tcp_works_in_a_sandbox() {
    let program = require!(Program::compile("sockets"));
    let mut partial = Layers::probe();
    partial.namespaces = false;
    for layers in [Layers::probe(), partial] {
        for force_injected_polls in [false, true] {
            let settings = Settings {
                force_injected_polls,
                ..Settings::default()
            };
            let output = run_pair(&program, &settings, Some(layers), &["tcp"]);
            let stdout = output.stdout(1);
            assert!(expected_stdout("sockets").starts_with(&stdout), "{stdout}");
        }
    }
}

#[test]
fn traffic_cannot_leave_the_network() {
    let program = require!(Program::compile("sockets"));

    let directory = tempfile::tempdir().unwrap();
    let stream_path = directory.path().join("stream");
    let datagram_path = directory.path().join("datagram");
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    let unix = UnixListener::bind(&stream_path).unwrap();
    let receiver = UnixDatagram::bind(&datagram_path).unwrap();
    tcp.set_nonblocking(true).unwrap();
    unix.set_nonblocking(true).unwrap();
    receiver.set_nonblocking(true).unwrap();

    let port = tcp.local_addr().unwrap().port().to_string();
    let args = [
        "escape",
        &port,
        stream_path.to_str().unwrap(),
        datagram_path.to_str().unwrap(),
    ];
    let output = run_pair(&program, &Settings::default(), None, &args);

    assert_eq!(tcp.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    assert_eq!(unix.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
    let received = receiver.recv(&mut [0]);
    assert_eq!(received.unwrap_err().kind(), ErrorKind::WouldBlock);
    insta::assert_snapshot!(output.diagnostics.join("\n"), @r"
    program called connect() to 192.0.2.1:80, which is outside the simulated network
    program called connect() to a Unix socket of another node, which would bypass the network
    sent a datagram to 192.0.2.1, which is not a host of the simulated network
    ");
}

#[test]
fn nodes_on_one_host_share_its_ports() {
    let program = require!(Program::compile("shared_host"));
    let mut relay = Relay::new(&Settings::default(), &[&[0, 1], &[2]]);
    for (node, role) in ["first", "second", "remote"].into_iter().enumerate() {
        let command = program.command(&[role]);
        relay.world.start(node, &command).expect("the node starts");
    }

    relay.run_until(900 * NS_PER_MS);
    relay.world.kill(0);
    relay.run_until(MAX_DURATION_NS);

    let output = collect_output(&relay.world, relay.events);
    insta::assert_snapshot!(output.stdout(1) + &output.stdout(2), @r"
    127.0.0.1:80: first sees 127.0.0.1
    10.0.0.1:80: first sees 10.0.0.1
    10.0.0.1:80: first sees 10.0.0.2
    10.0.0.1:81: second sees 10.0.0.2
    10.0.0.1:82: ECONNREFUSED
    10.0.0.1:80: ECONNREFUSED
    10.0.0.1:81: second sees 10.0.0.2
    ");

    // The relay offers every connection from `n2` to node 0, even after that node is killed.
    let answers = output.events.iter().filter_map(|event| match event.kind {
        EventKind::Socket(SocketEvent::Accepted(_)) => Some(Ok(event.node)),
        EventKind::Socket(SocketEvent::Refused(_)) => Some(Err(event.node)),
        _ => None,
    });
    let expected = [Ok(0), Ok(0), Ok(0), Ok(1), Err(0), Err(0), Ok(1)];
    assert_eq!(answers.collect::<Vec<_>>(), expected);
    assert_eq!(output.diagnostics, [""; 0]);
}

#[test]
fn go_http_client_reaches_go_server() {
    require!(host::exact_replay());
    let program = require!(Program::compile_go("http"));
    let output = run_pair(&program, &Settings::default(), None, &["client"]);
    let expected = "10.0.0.2 sent 5 bytes\n10.0.0.2 sent 3000000 bytes\nfd00::2 sent 0 bytes\n";
    assert_eq!(output.stdout(1), expected);
    assert_eq!(output.diagnostics, [""; 0]);
}
