//! Tests for parsing suites and for the errors in invalid ones.

use super::*;
use crate::fault::Fault;
use crate::loader::registry::workload_by_name;
use crate::options::Concurrency;

const HEADER: &str = "[suite]\nname = 's'\ntitle = 't'\n\n";

fn parse(text: &str) -> Result<Suite, FileErrors> {
    Suite::parse(text, &crate::resolve_built_in)
}

fn errors(items: &str) -> Vec<String> {
    let text = format!("{HEADER}{items}");
    let errors = parse(&text).expect_err("the suite is invalid").errors;
    errors.iter().map(ToString::to_string).collect()
}

#[test]
fn parses_transcript_and_run_items() {
    let text = format!(
        "{HEADER}{}",
        r#"
[[item]]
id = "missing-key"
points = 5
kind = "transcript"
input = '''
{"src":"c0","dest":"n1","body":{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}}
'''
output = '''
{"src": "n1", "dest": "c0", "body": {"type": "init_ok", "in_reply_to": 1, "msg_id": 0}}
'''

[[item]]
id = "partition"
title = "Parted"
kind = "run"
workload = "lww-kv"
node_count = 3
concurrency = 10
nemesis = ["partition", "loss"]
seeds = [1, "0x2a"]
expect = "invalid"

[[item]]
id = "cluster"
kind = "run"
scenario = "quorum-kv"
"#
    );
    let suite = parse(&text).expect("the suite is valid");
    assert_eq!(suite.max_points(), 7);
    assert_eq!(suite.items.len(), 3);

    let ItemKind::Transcript(case) = &suite.items[0].kind else {
        panic!("{:?}", suite.items[0]);
    };
    assert_eq!(case.input.len(), 1);
    assert_eq!(case.expected.len(), 1);
    assert_eq!(case.timeout_ms, 5000);
    assert!(!case.strict);
    assert_eq!(suite.items[0].title, "missing-key");

    let ItemKind::Run(run) = &suite.items[1].kind else {
        panic!("{:?}", suite.items[1]);
    };
    assert_eq!(run.options.concurrency, Concurrency::Total(10));
    assert_eq!(run.options.nemesis, [Fault::Partition, Fault::Loss]);
    assert_eq!(run.options.time_limit, 60.0);
    assert_eq!(run.seeds.expand(Seed(7)), [Seed(1), Seed(42)]);
    assert_eq!(run.expect, Verdict::Invalid);
}

#[test]
fn item_options_override_workload_defaults() {
    let file = "[workload]\nmodel='counter'\nlevel='eventual'\n[options]\nnode_count=2\nrate=7\n";
    let workload =
        crate::loader::registry::load_workload("mine.toml", file).expect("the workload is valid");
    let text = format!(
        "{HEADER}[[item]]\nid='a'\nkind='run'\nworkload='mine.toml'\nnode_count=5\nseeds=2\n"
    );
    let find = |name: &str| {
        assert_eq!(name, "mine.toml");
        Ok(crate::scenario_of(&workload))
    };

    let suite = Suite::parse(&text, &find).expect("the suite is valid");
    let ItemKind::Run(run) = &suite.items[0].kind else {
        panic!("{:?}", suite.items[0]);
    };
    let options = &run.options;
    assert_eq!(options.node_count, 5);
    assert_eq!(options.rate, 7.0);
    assert_eq!(options.workload, "mine.toml");
}

#[test]
fn default_suite_has_one_item_per_check() {
    let saga = workload_by_name("saga").expect("the workload is built in");
    let suite = Suite::from_workload(saga);
    let (search, items) = suite.items.split_last().expect("items");
    assert_eq!((&*search.id, items.len()), ("search", saga.checks.len()));
    assert_eq!(suite.max_points(), 100);

    for item in items {
        let ItemKind::Run(run) = &item.kind else {
            panic!("{item:?}");
        };
        assert_eq!(run.options.without.len(), saga.checks.len() - 1);
        assert!(!run.options.without.contains(&item.id), "{item:?}");
        assert_eq!(
            run.options.node_count, 4,
            "the workload file sets the node count"
        );
    }
}

#[test]
fn item_extends_its_scenario() {
    let suite = parse(
        "[suite]\nname='s'\ntitle='t'\nworkload='quorum-kv'\n\
         [[item]]\nid='a'\nkind='run'\nscenario='quorum-kv-http'\ntime_limit=30\n\
         [[item.fault]]\nkind='kill'\nat=20\n",
    )
    .expect("the suite is valid");

    let ItemKind::Run(run) = &suite.items[0].kind else {
        panic!("{:?}", suite.items[0]);
    };
    let scenario = resolve_scenario(&run.options).expect("a scenario");
    assert_eq!(scenario.faults.len(), 1);
    assert_eq!(scenario.workload.name, "quorum-kv");
    assert_eq!(run.options.time_limit, 30.0);
}

#[test]
fn reports_unknown_key_with_line() {
    let item = "[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'echo'\nnode-cuont = 3\n";
    insta::assert_snapshot!(errors(item).join("\n"), @r#"
    line 9, column 1: unknown key `node-cuont` in [[item]] of kind "run": did you mean `node_count`?
      9 | node-cuont = 3
        | ^
    "#);

    let item = "[[item]]\nid='a'\nkind='suite'\nsuite='echo'\nstrict = true\n";
    insta::assert_snapshot!(errors(item)[0], @"
    line 9, column 1: unknown key `strict` in [[item]] of kind \"suite\": expected one of id, \
    kind, points, program, suite, title, visibility
      9 | strict = true
        | ^
    ");

    let items = errors("[[items]]\nid='a'\n");
    assert!(items[0].contains("did you mean `item`?"), "{items:?}");
}

#[test]
fn reports_all_invalid_values() {
    let found = errors(
        "[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'ecko'\nnode_count = 'five'\n\
         nemesis = ['partitions']\nrate = true\nconcurrency = 1.5\npoints = -1\n\
         seeds = 0\nexpect = 'maybe'\n\n[[item]]\nid = 'b'\nkind = 'runn'\n",
    );
    let expected = [
        "unknown workload `ecko`: did you mean echo?",
        "`node_count`: expected an integer from 1 to 2000",
        "`nemesis`: unknown value `partitions`: did you mean partition?",
        "`rate`: expected a number",
        "`concurrency`: invalid value. Number of clients, such as 10, or `2n` for two per node.",
        "`points`: expected an integer from 0 to 1000000",
        "`seeds`: invalid value. Number of runs (1 to 10000), or a list of seeds.",
        "`expect`: unknown value `maybe`: expected one of valid, invalid",
        "unknown item kind `runn`: did you mean run",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (error, part) in found.iter().zip(expected) {
        assert!(error.contains(part), "{error}\nlacks\n{part}");
    }
}

#[test]
fn reports_out_of_range_numbers_with_line() {
    let found = errors(
        "[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'echo'\nnode_count = 1000000000\n\
         \n[[item]]\nid = 'b'\nkind = 'transcript'\ninput = ''\noutput = ''\n\
         timeout = 90000000000\npoints = 4000000000\n",
    );
    let expected = [
        "line 9, column 14: `node_count`: expected an integer from 1 to 2000",
        "`timeout`: duration out of range: expected at most 10000000s, not `90000000000`",
        "`points`: expected an integer from 0 to 1000000",
    ];
    assert_eq!(found.len(), expected.len(), "{found:#?}");
    for (error, part) in found.iter().zip(expected) {
        assert!(error.contains(part), "{error}\nlacks\n{part}");
    }
}

#[test]
fn reports_missing_duplicate_and_unknown_entries() {
    let found = errors("[[item]]\nid = 'a'\nkind = 'transcript'\ninput = 'x'\n");
    assert!(found[0].contains("missing key `output`"), "{found:?}");

    let item = "[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'echo'\n";
    let found = errors(&format!("{item}{item}"));
    insta::assert_snapshot!(found[0], @"
    line 10, column 6: duplicate item id `a`
      10 | id = 'a'
         |      ^
    ");

    let found = errors("[[item]]\nid='a'\nkind='run'\nworkload='lww-kv'\nwithout=['tie']\n");
    insta::assert_snapshot!(found[0], @"
    line 9, column 9: unknown check `tie`: did you mean ties?
      9 | without=['tie']
        |         ^
    ");

    let found = errors("[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'ecko'\n");
    insta::assert_snapshot!(found[0], @"
    line 8, column 12: unknown workload `ecko`: did you mean echo?
      8 | workload = 'ecko'
        |            ^
    ");

    let found = errors("[[item]]\nid = '../a'\nkind = 'run'\nworkload = 'echo'\n");
    insta::assert_snapshot!(found[0], @r#"
    line 6, column 6: `id`: expected a string such as "a-short-name"
      6 | id = '../a'
        |      ^
    "#);

    let error = parse("[[item]]\nid = 'a'\n").expect_err("the [suite] table is missing");
    assert!(error.to_string().contains("missing table [suite]"));
}

#[test]
fn locates_invalid_regex_and_toml_syntax() {
    let item = "[[item]]\nid='a'\nkind='transcript'\ninput=''\noutput='''\nok\n/[a/\n'''\n";
    let found = errors(item);
    assert!(found[0].starts_with("line 11, column 1:"), "{found:?}");
    assert!(found[0].contains("\n  11 | /[a/\n"), "{found:?}");

    let found = errors(
        "[[item]]\nid='a'\nkind='transcript'\ninput='{\"x\":\"{name}\"}'\noutput='''\n\
         {\"x\":\"{name}\"}\n{\"body\":{\"id\":[\".*\"],\"v\":\"{1, 2}\"}}\n'''\n",
    );
    assert_eq!(found.len(), 1, "{found:?}");
    assert!(found[0].starts_with("line 11, column 1:"), "{found:?}");
    insta::assert_snapshot!(found[0], @"
    line 11, column 1: the expected line {\"body\":{\"id\":[\".*\"],\"v\":\"{1, 2}\"}} contains \
    \".*\", which is matched literally: use \"{_}\" for any value, or \"{_: /regex/}\"
      11 | {\"body\":{\"id\":[\".*\"],\"v\":\"{1, 2}\"}}
         | ^
    ");
    assert!(found[0].contains("for any value"), "{found:?}");

    let found = errors("[[item]]\nid = \n");
    assert!(found[0].starts_with("line 6, column"), "{found:?}");
}

#[test]
fn schema_accepts_valid_and_rejects_invalid_suites() {
    let validator = jsonschema::validator_for(&schema()).expect("the schema is valid");
    let is_valid = |text: &str| {
        let file: Value = toml::from_str(text).expect("the text is valid TOML");
        validator.is_valid(&file)
    };
    for built_in in BUILT_IN {
        assert!(is_valid(built_in.text), "{}", built_in.name);
    }
    let head = "[suite]\nname='s'\ntitle='t'\n[[item]]\nid='i'\nkind='run'\nworkload='echo'\n";
    for (rest, allowed) in [
        ("concurrency=10\navailability=0.5\nseeds=['0x2a', 1]", true),
        (
            "concurrency='2n'\navailability='total'\nnemesis=['kill']",
            true,
        ),
        ("concurrency=0", false),
        ("nemesis=['kil']", false),
        ("node-count=3", false),
        ("strict=true", false),
    ] {
        assert_eq!(is_valid(&format!("{head}{rest}")), allowed, "{rest}");
    }
}

#[test]
fn accepts_workload_alias() {
    let item = "[[item]]\nid = 'a'\nkind = 'run'\nworkload = 'counter'";
    let suite = parse(&format!("{HEADER}{item}")).expect("the suite is valid");
    let ItemKind::Run(run) = &suite.items[0].kind else {
        panic!("expected a run item");
    };
    assert_eq!(run.options.workload, "g-counter");
}
