//! Tests of the scenario format: its defaults and its layouts. `errors` has the invalid files.

mod errors;

use super::*;
use crate::fault::{FailureMode, Fault, LinkFault};
use crate::load_scenario;

/// Programs with different roles, each on a node of its own.
const PEERS: &str = r#"
[scenario]
name = "peers"

[[check]]
name = "c"
file = "client/result.txt"
equals = "x"

[[process]]
name = "peer0"
command = ["go", "run", "."]
needs = ["peer-1"]
env = { LEVEL = "debug" }

[[process]]
name = "peer-1"
command = ["go", "run", "."]

[[process]]
name = "client"
dir = "programs/client"
command = ["go", "run", "."]
needs = ["peer0", "peer-1"]
"#;

/// A server with an adapter.
const SERVER: &str = "[scenario]\nname = 'db'\nworkload = 'lin-kv'\n[options]\nnode_count = 2\n\
                      [adapter]\ncommand = ['adapter']\n\
                      [[process]]\nname = 'db'\ncommand = ['db', '{node}']\n";

/// An HTTP application on two nodes, in front of a database.
const TIERS: &str = "[scenario]\nname = 'app'\nworkload = 'quorum-kv'\n\
                     [options]\nnodes = ['db', 'a', 'b']\n\
                     [[process]]\nname = 'redis'\non = ['db']\ncommand = ['redis']\n\
                     listen = [6379]\n\
                     [[process]]\nname = 'api'\non = ['a', 'b']\ncommand = ['api']\nports = 1\n";

fn load(base: &str, rest: &str) -> (Arc<Scenario>, Layout) {
    let scenario = load_scenario("s.toml", &format!("{base}{rest}"))
        .unwrap_or_else(|errors| panic!("{errors}"));
    let layout = scenario.layout(&scenario.options).expect("a layout");
    (scenario, layout)
}

fn link_names(layout: &Layout) -> Vec<String> {
    let names = layout.endpoint_names();
    layout
        .links()
        .into_iter()
        .map(|(from, to)| format!("{}>{}", names[from], names[to]))
        .collect()
}

#[test]
fn processes_without_nodes_get_one_each() {
    let (scenario, layout) = load(PEERS, "");
    assert_eq!(layout.ids, ["peer0", "peer-1", "client"]);

    let expected: [(_, _, &[u16]); 3] = [
        (Role::Server, "peer0", &[7000]),
        (Role::Server, "peer-1", &[7001]),
        (Role::Task, "programs/client", &[]),
    ];
    assert_eq!(layout.processes.len(), expected.len());
    for (process, (role, dir, ports)) in layout.processes.iter().zip(expected) {
        assert_eq!(process.role, role);
        assert_eq!(process.dir.as_deref(), Some(dir));
        assert_eq!(process.ports, ports);
    }

    assert_eq!(
        link_names(&layout),
        ["peer0>peer-1", "client>peer0", "client>peer-1"]
    );
    assert_eq!(scenario.options.node_count, 2);
    assert!(layout.clients.is_empty());
}

#[test]
fn process_runs_on_every_node_unless_it_names_some() {
    let (_, layout) = load(
        SERVER,
        "[[process]]\nname = 'agent'\ncommand = ['a']\non = ['n1']",
    );
    assert_eq!(layout.ids, ["n0", "n1", "c1", "c2", "c3", "n1.agent"]);
    let nodes: Vec<usize> = (0..6).map(|process| layout.node_of(process)).collect();
    assert_eq!(nodes, [0, 1, 0, 1, 0, 1]);
    assert_eq!(layout.hosts().count(), 5);
}

#[test]
fn workload_is_a_scenario_of_identical_nodes() {
    for (name, transport, role) in [
        ("lin-kv", Transport::Stdio, Role::Node),
        ("quorum-kv", Transport::Http, Role::Server),
    ] {
        let scenario = crate::scenario_of(crate::workload_by_name(name).unwrap());
        let options = RunOptions {
            node_count: 7,
            ..scenario.options.clone()
        };
        let layout = scenario.layout(&options).expect("a layout");

        assert_eq!(layout.transport, Some(transport));
        assert_eq!(layout.ids, options.node_ids());
        assert!(layout.processes.iter().all(|process| process.role == role));
        assert!(scenario.needs_bin());
    }
}

#[test]
fn clients_use_only_the_nodes_that_they_name() {
    let (_, layout) = load(TIERS, "[[client]]\nto = ['api']");
    assert_eq!(layout.workload_node_ids(), ["a", "b"]);
    let nodes: Vec<&[usize]> = layout
        .clients
        .iter()
        .map(|client| client.nodes.as_slice())
        .collect();
    assert_eq!(nodes, [[1, 2], [2, 1], [1, 2], [2, 1]]);
    assert_eq!(layout.workload_position(0), None);
    assert_eq!(layout.workload_position(2), Some(1));

    let tables =
        "[[client]]\nname = 'w'\nto = ['b']\nreads = 0\n[[client]]\nname = 'r'\nto = ['a']";
    let (_, layout) = load(TIERS, tables);
    assert_eq!(layout.clients[0].reads, Some(0.0));
    assert_eq!(link_names(&layout)[6..], ["w>b", "r>a"]);
}

#[test]
fn call_redirects_a_link() {
    let (_, layout) = load(
        PEERS,
        "[[call]]\nfrom = 'client'\nname = 'peer0'\nto = 'peer-1'",
    );
    assert_eq!(layout.peers(2), [("peer0", 1), ("peer-1", 1)]);
    assert!(!layout.has_link(2, 0));
}

#[test]
fn ports_are_distinct_unless_a_process_lists_its_own() {
    let (_, layout) = load(
        PEERS,
        "[[process]]\nname = 'etcd'\ncommand = ['x']\nlisten = [2379, 2380]",
    );
    let ports: Vec<&[u16]> = layout
        .processes
        .iter()
        .map(|process| process.ports.as_slice())
        .collect();
    assert_eq!(ports, [&[7000][..], &[7001], &[2379, 2380], &[]]);
}

#[test]
fn options_apply_with_every_transport() {
    let options = "[options]\nnemesis = ['partition']\nlatency = 3\n";
    for base in [PEERS, SERVER, TIERS] {
        let text = if base.contains("[options]") {
            base.replace("[options]\n", options)
        } else {
            format!("{base}{options}")
        };

        let (scenario, _) = load(&text, "");
        assert_eq!(scenario.options.nemesis, [Fault::Partition]);
        assert_eq!(scenario.options.latency, Some(3.0));
    }
}

#[test]
fn fault_has_a_start_and_an_end() {
    let responses = ResponseCount {
        from: "client".to_owned(),
        to: "peer0".to_owned(),
        count: 1,
        request: None,
    };
    let cut = "kind = 'cut'\nfrom = 'peer0'\nto = 'peer-1'";
    let kill = "kind = 'kill'";
    let count = "{ from = 'client', to = 'peer0', count = 1 }";
    for (effect, keys, start, end) in [
        (cut, String::new(), FaultStart::Boot, FaultEnd::Open),
        (
            cut,
            "at = 2\nfor = 3".into(),
            FaultStart::Seconds(2.0),
            FaultEnd::Seconds(3.0),
        ),
        (
            kill,
            String::new(),
            FaultStart::Seconds(0.0),
            FaultEnd::Open,
        ),
        (
            kill,
            format!("after_responses = {count}\nuntil_responses = {count}"),
            FaultStart::Responses(responses.clone()),
            FaultEnd::Responses(responses),
        ),
    ] {
        let (scenario, _) = load(PEERS, &format!("[[fault]]\n{effect}\n{keys}"));
        assert_eq!(scenario.faults[0].start, start, "{keys}");
        assert_eq!(scenario.faults[0].end, end, "{keys}");
    }
}

#[test]
fn loss_has_a_byte_offset_and_a_count() {
    let keys = "[[fault]]\nkind = 'loss'\nfrom = 'client'\nto = ['peer0', 'peer-1']\n\
                probability = 1\nafter_bytes = 100000\ncount = 2\nhow = 'close'";
    let expected = FaultRequest::Links {
        from: vec!["client".to_owned()],
        to: vec!["peer0".to_owned(), "peer-1".to_owned()],
        fault: LinkFault::Loss {
            probability: 1.0,
            how: FailureMode::Close,
            after_bytes: 100_000,
            count: Some(2),
        },
    };

    let (scenario, _) = load(PEERS, keys);
    assert_eq!(scenario.faults[0].effect, expected);
}

#[test]
fn faults_name_their_victims() {
    let (_, layout) = load(SERVER, "");
    for (node, victim) in [
        (None, Victim::Random),
        (Some("n1"), Victim::OneOf(vec![1])),
        (Some("leader"), Victim::Leader),
        (Some("all"), Victim::All),
        (Some("c3"), Victim::OneOf(vec![4])),
        (Some("client"), Victim::OneOf(vec![2, 3, 4])),
    ] {
        let target = Target {
            node: node.map(str::to_owned),
            process: None,
        };
        assert_eq!(layout.find_victim(Fault::Pause, &target), Ok(victim));
    }
}

#[test]
fn variables_expand_and_other_braces_stay() {
    let (scenario, layout) = load(
        SERVER,
        "[each]\nall = { text = '{number}={address}', between = ' ' }",
    );
    let variables = Variables::new(&scenario, &layout, 1, "/app");
    for (text, expected) in [
        ("{node} {number} {address} {project}", "n1 2 10.0.0.2 /app"),
        ("{n0}:{all}", "10.0.0.1:1=10.0.0.1 2=10.0.0.2"),
        ("{{node}} ${node} ${HOME}", "{node} ${node} ${HOME}"),
        (r#"{"a": {"b": {number}}} {}"#, r#"{"a": {"b": 2}} {}"#),
    ] {
        assert_eq!(variables.expand(text), expected);
        assert_eq!(variables.find_unknown(text), None, "{text}");
    }
}

#[test]
fn environment_has_ports_and_peer_addresses() {
    let own = [("LEVEL".to_owned(), "debug".to_owned())].into_iter();
    let address_of = |_| ([127, 0, 0, 1], 9).into();
    let (_, layout) = load(PEERS, "");
    let env: Vec<String> = layout
        .environment(0, own, &[7, 8], address_of)
        .iter()
        .map(|(name, value)| format!("{name}={value}"))
        .collect();

    let expected =
        "NAME=peer0 LEVEL=debug PORT=7 PORTS=7,8 PEER_PEER_1_HOST=127.0.0.1 PEER_PEER_1_PORT=9";
    assert_eq!(env.join(" "), expected);
}

#[test]
fn input_files_are_repeated_and_compared() {
    let (scenario, layout) = load(
        PEERS,
        "[[file]]\npath = 'peer0/large.txt'\ntext = \"a line\\n\"\ntimes = 3\n\
         [[check]]\nname = 'same'\nfile = 'client/large.txt'\nsame_as = 'peer0/large.txt'\n",
    );
    let text = "a line\na line\na line\n";
    let (_, contents) = &scenario.files_on(&layout, 0, "")[0];
    assert_eq!(contents, text);

    let CheckTarget::File { expected, .. } = &scenario.checks[1].target else {
        panic!("{scenario:?}");
    };
    assert!(expected.check(text).is_ok());
    assert!(
        expected.check(text.trim_end()).is_err(),
        "a byte is missing"
    );
}

#[test]
fn extension_appends_tables_and_replaces_the_workload() {
    let (base, _) = load(SERVER, "[[fault]]\nkind = 'kill'");
    let tables = "[[fault]]\nkind = 'pause'\n[options]\nnode_count = 4"
        .parse()
        .unwrap();
    let workload = crate::workload_by_name("g-set").ok();
    let extended = crate::extend_scenario(&base, workload, tables).expect("a scenario");
    assert_eq!(extended.faults.len(), 2);
    assert_eq!(extended.options.node_count, 4);
    assert_eq!(extended.workload.name, "g-set");
}
