//! Tests for parsing the workload and clients of a scenario.

use checker::Level;

use super::*;
use crate::client::http::encode_request;
use crate::workload::scenario::register::KvOp;

/// Returns a scenario with two replicas, followed by `rest`.
fn scenario_text(rest: &str) -> String {
    format!(
        "[scenario]\nname='s'\nworkload='quorum-kv'\n\
         [[process]]\nname='peer0'\ncommand=['x']\nneeds=['peer1']\n\
         [[process]]\nname='peer1'\ncommand=['x']\nneeds=['peer0']\n{rest}"
    )
}

fn parse(rest: &str) -> Scenario {
    Scenario::parse(&scenario_text(rest)).unwrap_or_else(|errors| panic!("{errors}"))
}

#[test]
fn omitted_settings_get_defaults() {
    let scenario = parse("");
    let settings = scenario
        .workload
        .clone()
        .expect("the scenario has a workload");
    let expected = Settings {
        clients: settings.default_clients(&["peer0".to_owned(), "peer1".to_owned()]),
        ..Settings::default()
    };
    assert_eq!(settings, expected);
    assert_eq!(
        (settings.level, scenario.max_points()),
        (Level::Regular, 10)
    );
    let links: Vec<(&str, &str)> = scenario.links().collect();
    assert_eq!(
        links,
        [
            ("peer0", "peer1"),
            ("peer1", "peer0"),
            ("c0", "peer0"),
            ("c1", "peer1"),
            ("c2", "peer0"),
            ("c2", "peer1"),
        ]
    );
}

#[test]
fn requests_follow_the_mapping() {
    let scenario = parse(
        "[workload.write]\ninvoke={method='POST', path='/set?k={key}', body={v='{value}'}}\n\
         [workload.read]\ninvoke={method='GET', path='/get/{key}'}\n\
         [workload]\nlevel='linearizable'\npoints=7\n\
         [[client]]\nname='w'\nto=['peer0']\nreads=0\n\
         [[client]]\nname='r'\nto=['peer1', 'peer0']\n\
         [[cut]]\nfrom='r'\nto='peer1'\n",
    );
    let settings = scenario.workload.expect("the scenario has a workload");
    assert_eq!((settings.level, settings.points), (Level::Linearizable, 7));
    let shares = settings.clients.iter().map(|client| client.reads);
    assert_eq!(shares.collect::<Vec<_>>(), [0.0, 0.5]);
    let op = |value: Option<&str>| KvOp {
        key: "k1".to_owned(),
        value: value.map(str::to_owned),
    };
    let encode = |value| encode_request(&settings.mapping.build_request(&op(value)).body, "h");
    assert_eq!(
        encode(Some("w-1")),
        "POST /set?k=k1 HTTP/1.1\r\nHost: h\r\nContent-Type: application/json\r\n\
         Content-Length: 11\r\nConnection: close\r\n\r\n{\"v\":\"w-1\"}"
    );
    assert_eq!(
        encode(None),
        "GET /get/k1 HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n"
    );
}

/// Pairs of invalid TOML to append to a scenario and a substring of the expected error.
const ERROR_CASES: &[(&str, &str)] = &[
    (
        "[workload]\nlevel='linear'\n",
        "`level`: unknown value `linear`: did you mean linearizable?",
    ),
    (
        "[workload]\nrate=0\n",
        "`rate`: expected a number from 0.000001 to 1000000000",
    ),
    (
        "[workload]\nkeys=0\n",
        "`keys`: expected an integer from 1 to 1000000000",
    ),
    (
        "[workload]\nread_share=1.5\n",
        "`read_share`: expected a number from 0 to 1",
    ),
    (
        "[workload]\nreads=1\n",
        "unknown key `reads` in [workload]: did you mean `read`?",
    ),
    (
        "[workload]\ntimeout_s=1\n",
        "unknown key `timeout_s` in [workload]",
    ),
    (
        "[[workload]]\nlevel='regular'\n",
        "`workload`: expected a table in [single brackets]",
    ),
    (
        "[workload.write]\ninvoke={method='put', path='/{key}/{value}'}\n",
        "an uppercase `method`, such as \"POST\"",
    ),
    (
        "[workload.write]\ninvoke={method='PUT', path='kv/{key}'}\n",
        "a `path` such as \"/kv/{key}\"",
    ),
    (
        "[workload.write]\ninvoke={method='PUT', path='/{key}'}\n",
        "these variables: {key}, {value}",
    ),
    (
        "[workload.write]\nvalue='/v'\n",
        "unknown key `value` in [workload.write]",
    ),
    (
        "[workload.read]\ninvoke={method='GET', path='/kv'}\n",
        "these variables: {key}",
    ),
    (
        "[workload.read]\nok={status=200}\n",
        "the response does not capture the value",
    ),
    (
        "[[client]]\nname='c0'\nto=['peer2']\n",
        "unknown process `peer2`: did you mean",
    ),
    (
        "[[client]]\nname='c0'\nto=[]\n",
        "`to`: expected a list in brackets such as [\"peer0\"]",
    ),
    (
        "[[client]]\nname='peer0'\nto=['peer0']\n",
        "duplicate client or process name `peer0`",
    ),
    (
        "[[client]]\nname='c 0'\nto=['peer0']\n",
        "`name`: expected a string such as \"c0\"",
    ),
    (
        "[[client]]\nname='c0'\nto=['peer0']\nreads=1\n",
        "needs both reads and writes",
    ),
    (
        "[[client]]\nname='c0'\nto=['peer0']\n[[cut]]\nfrom='c0'\nto='peer1'\n",
        "in its `to`",
    ),
];

#[test]
fn reports_workload_errors() {
    for (rest, expected) in ERROR_CASES {
        let errors = Scenario::parse(&scenario_text(rest))
            .expect_err(rest)
            .to_string();
        assert!(
            errors.contains(expected),
            "{rest}\n{errors}\nlacks {expected}"
        );
    }
}

#[test]
fn workload_needs_a_listening_process() {
    let alone = "[scenario]\nname='s'\nworkload='quorum-kv'\n\
                 [[process]]\nname='a'\ncommand=['x']\n";
    let errors = Scenario::parse(alone)
        .expect_err("no process listens")
        .to_string();
    assert!(errors.contains("set ports = 1"), "{errors}");
    let with_client = format!("{alone}[[client]]\nname='c'\nto=['a']\n");
    let scenario = Scenario::parse(&with_client).expect("the client's target gets a port");
    assert_eq!(scenario.processes[0].ports, 1);
}

#[test]
fn clients_need_a_known_workload() {
    let without = scenario_text("[[client]]\nname='c0'\nto=['peer0']\n")
        .replace("workload='quorum-kv'\n", "");
    let errors = Scenario::parse(&without)
        .expect_err("no workload")
        .to_string();
    insta::assert_snapshot!(errors, @r#"
    line 1, column 1: clients need a workload: add workload = "quorum-kv"
      1 | [scenario]
        | ^

    line 1, column 1: nothing to check: add a [[check]] or a `workload`
      1 | [scenario]
        | ^
    "#);
    let other = scenario_text("").replace("quorum-kv", "quorumkv");
    let errors = Scenario::parse(&other).expect_err("unknown").to_string();
    insta::assert_snapshot!(errors, @r#"
    line 3, column 10: `workload`: expected a string such as "quorum-kv"
      3 | workload='quorumkv'
        |          ^
    "#);
}
