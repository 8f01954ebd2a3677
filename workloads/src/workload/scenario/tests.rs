//! Tests for parsing scenarios and for the errors in invalid ones.

use serde_json::Value;

use super::*;

const BASE: &str = r#"
[scenario]
name = "quorum-kv"

[[process]]
name = "peer0"
build = ["go", "build", "-o", "/dev/null", "."]
command = ["go", "run", "."]
needs = ["peer1"]

[[process]]
name = "peer1"
command = ["go", "run", "."]
ready_s = 20

[[process]]
name = "client"
dir = "programs/client"
command = ["go", "run", "."]
needs = ["peer0", "peer1"]
"#;

const CHECK: &str = "[[check]]\nname = 'c'\nfile = 'client/result.txt'\nequals = 'x'\n";

fn parse(rest: &str) -> Scenario {
    let text = format!("{BASE}{rest}{CHECK}");
    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{errors}"))
}

/// Returns the error messages, without the quoted source lines.
fn error_messages(rest: &str) -> Vec<String> {
    let text = format!("{BASE}{rest}{CHECK}");
    let errors = Scenario::parse(&text)
        .expect_err("the scenario is invalid")
        .errors;
    errors.into_iter().map(|error| error.message).collect()
}

#[test]
fn omitted_keys_get_defaults() {
    let scenario = parse("");
    let [peer0, peer1, client] = &scenario.processes[..] else {
        panic!("{scenario:?}");
    };
    assert_eq!(
        (peer0.dir.as_str(), peer0.ports, peer0.is_background),
        ("peer0", 1, true)
    );
    assert_eq!((peer0.ready_s, peer1.ready_s), (10.0, 20.0));
    assert_eq!(
        (client.ports, client.is_background, client.timeout_s),
        (0, false, 30.0)
    );
    assert_eq!(client.dir, "programs/client");
    let links: Vec<(&str, &str)> = scenario.links().collect();
    assert_eq!(
        links,
        [("peer0", "peer1"), ("client", "peer0"), ("client", "peer1")]
    );
    assert_eq!(
        (scenario.title.as_str(), scenario.max_points()),
        ("quorum-kv", 1)
    );
}

#[test]
fn call_redirects_link() {
    let scenario = parse(
        "[[call]]\nprocess='client'\nname='peer0'\nis='peer1'\n\
         [[call]]\nprocess='client'\nname='peer1'\nis='peer0'\n\
         [[cut]]\nfrom='client'\nto='peer1'\n",
    );
    let links: Vec<(&str, &str)> = scenario.links().collect();
    assert_eq!(
        links,
        [("peer0", "peer1"), ("client", "peer1"), ("client", "peer0")]
    );
}

#[test]
fn parses_fault_targets_and_triggers() {
    let scenario = parse(
        "[[cut]]\nfrom='peer0'\nto='peer1'\n\
         [[cut]]\nfrom='client'\nto='peer1'\nat_s=2\nheal_s=5\nhow='blackhole'\n\
         [[fault]]\nkind='kill'\nprocess='peer0'\nfor_s=1\n\
         after_responses={from='client',to='peer1',count=1}\n\
         [[fault]]\nkind='delay'\nfrom='client'\nto='peer0'\nlatency_ms=50\n",
    );
    let link = |from: &str, to: &str, flaw| ScenarioFault::Link {
        from: from.to_owned(),
        to: to.to_owned(),
        flaw,
    };
    let expected = [
        (
            link(
                "peer0",
                "peer1",
                LinkFault::Cut {
                    how: FailureMode::Reset,
                },
            ),
            FaultTrigger::AtStart,
            None,
        ),
        (
            link(
                "client",
                "peer1",
                LinkFault::Cut {
                    how: FailureMode::BlackHole,
                },
            ),
            FaultTrigger::AfterSeconds(2.0),
            Some(3.0),
        ),
        (
            ScenarioFault::Signal {
                process: "peer0".to_owned(),
                signal: Signal::Kill,
            },
            FaultTrigger::AfterResponses(ResponseCount {
                request: None,
                from: "client".to_owned(),
                to: "peer1".to_owned(),
                count: 1,
            }),
            Some(1.0),
        ),
        (
            link("client", "peer0", LinkFault::Delay { latency_ms: 50.0 }),
            FaultTrigger::AtStart,
            None,
        ),
    ];
    let read = scenario.faults.into_iter();
    let read: Vec<_> = read.map(|d| (d.fault, d.trigger, d.duration_s)).collect();
    assert_eq!(read, expected);
}

#[test]
fn fault_can_end_after_responses() {
    let scenario = parse(
        "[[fault]]\nkind='pause'\nprocess='peer0'\n\
         until_responses={from='client',to='peer1',count=3,request='^PUT'}\n",
    );
    let fault = &scenario.faults[0];
    let until = fault.until.as_ref().expect("the fault ends");
    assert_eq!(
        (until.to.as_str(), until.count, fault.duration_s),
        ("peer1", 3, None)
    );
    let pattern = until.request_pattern().expect("the pattern is valid");
    assert!(pattern.check("PUT /kv/a").is_ok() && pattern.check("GET /kv/a").is_err());
}

#[test]
fn ports_are_distinct_unless_a_process_lists_its_own() {
    let scenario = parse("[[process]]\nname='etcd'\ncommand=['x']\nlisten=[2379, 2380]\n");
    let names = scenario.processes.iter().map(|it| it.name.as_str());
    assert!(
        names.eq(["peer0", "peer1", "etcd", "client"]),
        "servers come first"
    );
    let ports: Vec<Vec<u16>> = (0..4).map(|index| scenario.ports(index)).collect();
    assert_eq!(ports, [&[7000][..], &[7001], &[2379, 2380], &[]]);
}

#[test]
fn options_override_the_defaults() {
    let options = parse("[options]\nnemesis=['partition']\nlatency=3\n").options;
    assert_eq!(options.nemesis, [crate::options::Fault::Partition]);
    assert_eq!((options.latency, options.node_count), (Some(3.0), 2));
}

/// Pairs of invalid TOML to append to a scenario and a substring of the expected error.
const ERROR_CASES: &[(&str, &str)] = &[
    (
        "[[cut]]\nfrom='peer1'\nto='peer0'\n",
        "`peer1` does not have `peer0` in its `needs`",
    ),
    (
        "[[cut]]\nfrom='peer0'\nto='peer1'\nfor_s=1\n",
        "unknown key `for_s` in [cut]: expected one of",
    ),
    (
        "[[cut]]\nfrom='peer0'\nto='peer1'\nat_s=3\nheal_s=3\n",
        "`heal_s` must be greater than `at_s`",
    ),
    (
        "[[fault]]\nkind='kil'\nprocess='peer0'\n",
        "unknown fault kind `kil`: did you mean kill?",
    ),
    (
        "[[fault]]\nkind='kill'\nprocess='peer2'\n",
        "unknown process `peer2`: did you mean",
    ),
    (
        "[[fault]]\nkind='slow'\nfrom='peer0'\nto='peer1'\n",
        "missing key `bytes_per_s`: for example, bytes_per_s = 1000",
    ),
    (
        "[[process]]\nname='peer0'\ncommand=['x']\n",
        "duplicate process name `peer0`",
    ),
    (
        "[[process]]\nname='x'\ncommand=['x']\nneeds=['x']\n",
        "`x` cannot list itself in `needs`",
    ),
    (
        "[[process]]\nname='x'\ncommand=['x']\nneeds=['client']\n[[process]]\nname='y'\n\
             command=['y']\nneeds=['x']\nports=-1\n",
        "`ports`: expected an integer from 0 to 100",
    ),
    (
        "[[process]]\nname='x'\ndir='../x'\ncommand=['x']\n",
        "is outside the program directory",
    ),
    (
        "[[process]]\nname='x'\ncommand=[]\n",
        "`command`: expected a list in brackets such as [\"go\"",
    ),
    (
        "[[call]]\nprocess='client'\nname='peer2'\nis='peer0'\n",
        "does not have `peer2`",
    ),
    (
        "[[call]]\nprocess='peer0'\nname='peer1'\nis='peer0'\n",
        "`peer0` cannot call itself",
    ),
    (
        "[[process]]\nname='x'\ncommand=['x']\nports=1\nlisten=[80]\n",
        "`ports` and `listen` cannot be used together",
    ),
    (
        "[[fault]]\nkind='kill'\nprocess='peer0'\nfor_s=1\n\
         until_responses={from='client',to='peer1',count=1}\n",
        "`for_s` and `until_responses` cannot be used together",
    ),
    (
        "[[fault]]\nkind='kill'\nprocess='peer0'\n\
         until_responses={from='peer1',to='peer0',count=1}\n",
        "`peer1` does not have `peer0` in its `needs`",
    ),
    (
        "[options]\nnode_count=7\n",
        "the number of background processes",
    ),
    (
        "[rule.crash]\ntitle='t'\nwhen={status=500}\nat_most=0\n",
        "a check named `crash` already exists",
    ),
    ("[[check]]\nname='d'\n", "a check needs exactly one of"),
    (
        "[[check]]\nname='d'\nfile='x'\n",
        "a file check needs one of",
    ),
    (
        "[[check]]\nname='d'\nfile='x'\nsame_as='y'\n",
        "unknown [[file]] path `y`",
    ),
    (
        "[[file]]\npath='../x'\ntext=''\n",
        "is outside the program directory",
    ),
    (
        "[[file]]\npath='x'\ntext=''\n[[file]]\npath='x'\ntext=''\n",
        "duplicate file path `x`",
    ),
    (
        "[[file]]\npath='x'\ntext='1234567890'\ntimes=10000000\n",
        "file too large: 100000000 bytes",
    ),
    (
        "[[fault]]\nkind='call'\nprocess='peer0'\nname='peer1'\nis='client'\n",
        "unknown fault kind `call`",
    ),
    (
        "[[check]]\nname='d'\nfile='x'\nmatches='['\n",
        "invalid regular expression `[`",
    ),
    (
        "[[check]]\nname='d'\nprocess='peer0'\nexit=0\n",
        "exit code of background process `peer0`",
    ),
    (
        "[[check]]\nname='d'\nprocess='peer0'\nget='kv'\n",
        "`get`: expected a string such as \"/kv/k1\"",
    ),
];

#[test]
fn reports_errors_with_hints() {
    for (text, expected) in ERROR_CASES {
        let found = error_messages(text);
        assert!(
            found.iter().any(|message| message.contains(expected)),
            "{text}\n{found:#?}\nlacks {expected}"
        );
    }
}

#[test]
fn fixture_files_are_expanded_and_compared() {
    let scenario = parse(
        "[[file]]\npath='peer0/files/large.txt'\ntext=\"a line\\n\"\ntimes=3\n\
         [[check]]\nname='same'\nfile='client/large.txt'\nsame_as='peer0/files/large.txt'\n",
    );
    let text = "a line\na line\na line\n";
    assert_eq!(scenario.files[0].text, text);
    let CheckTarget::File { expected, .. } = &scenario.checks[0].target else {
        panic!("{scenario:?}");
    };
    assert!(expected.check(text).is_ok());
    assert!(
        expected.check(text.trim_end()).is_err(),
        "a byte is missing"
    );
}

#[test]
fn parses_loss_with_byte_offset_and_count() {
    let scenario = parse(
        "[[fault]]\nkind='loss'\nfrom='client'\nto='peer0'\nprobability=1\n\
         after_bytes=100000\ncount=2\nhow='close'\n",
    );
    let expected = LinkFault::Loss {
        probability: 1.0,
        how: FailureMode::Close,
        after_bytes: 100_000,
        count: Some(2),
    };
    let ScenarioFault::Link { flaw: actual, .. } = scenario.faults[0].fault else {
        panic!("{scenario:?}");
    };
    assert_eq!(actual, expected);
}

#[test]
fn rejects_scenario_without_processes_or_checks() {
    let errors = Scenario::parse("[scenario]\nname='s'\n").expect_err("the scenario is empty");
    let errors = errors.to_string();
    assert!(errors.contains("missing table [[process]]"), "{errors}");
    assert!(errors.contains("add a [[check]]"), "{errors}");
}

#[test]
fn parser_agrees_with_schema() {
    let validator = jsonschema::validator_for(&schema()).expect("the schema is valid");
    let is_valid = |text: &str| {
        let file: Value = toml::from_str(text).expect("the text is valid TOML");
        validator.is_valid(&file)
    };
    let head = "[scenario]\nname='s'\n[[process]]\nname='a'\ncommand=['a']\nports=1\n\
                [[process]]\nname='b'\ncommand=['b']\nneeds=['a']\n\
                [[check]]\nname='c'\nprocess='b'\nexit=0\n";
    for (rest, allowed) in [
        ("", true),
        ("[[cut]]\nfrom='b'\nto='a'\nhow='blackhole'", true),
        ("[[cut]]\nfrom='b'\nto='a'\nhow='gone'", false),
        ("[[fault]]\nkind='kill'\nprocess='a'\nat_s=1", true),
        ("[[fault]]\nkind='kill'\nat_s=1", false),
        (
            "[[fault]]\nkind='delay'\nfrom='b'\nto='a'\nlatency_ms=0",
            false,
        ),
        ("[[fault]]\nkind='melt'\nprocess='a'", false),
        ("[[check]]\nname='c'\nfile='x'\nequals='y'", true),
        ("[[check]]\nname='c'", false),
        ("[[checks]]\nname='c'", false),
        ("[[process]]\nname='c'\ncommand=['c']\nlisten=[80]", true),
        ("[[process]]\nname='c'\ncommand=['c']\nlisten=[0]", false),
        ("[options]\nlatency=3", true),
        ("[workload]\nlevel='linear'", false),
        ("[workload.write]\nplace='/x'", false),
    ] {
        let text = format!("{head}{rest}");
        assert_eq!(is_valid(&text), allowed, "{rest}");
        assert_eq!(Scenario::parse(&text).is_ok(), allowed, "{rest}");
    }
}
