//! Tests of the errors in invalid scenarios. Each case is TOML to append to a valid scenario, and a
//! part of the expected message.

use serde_json::Value;

use super::*;

#[rustfmt::skip]
const PEERS_CASES: &[(&str, &str)] = &[
    ("[[fault]]\nkind='cut'\nfrom='peer-1'\nto='peer0'",
     "`peer-1` does not have `peer0` in its `needs`"),
    ("[[fault]]\nkind='cut'\nfrom='peer0'", "needs both `from` and `to`"),
    ("[[fault]]\nkind='kill'\nfrom='peer0'\nto='peer-1'", "does not apply to a link"),
    ("[[fault]]\nkind='kil'\nprocess='peer0'", "did you mean kill?"),
    ("[[fault]]\nkind='kill'\nprocess='peer2'", "unknown process `peer2`: did you mean"),
    ("[[fault]]\nkind='slow'\nfrom='peer0'\nto='peer-1'", "missing key `bytes_per_s`"),
    ("[[fault]]\nkind='kill'\nnode='leader'", "reveal the leader"),
    ("[[fault]]\nkind='kill'\nfor=1\nuntil_responses={from='client',to='peer0',count=1}",
     "cannot be used together"),
    ("[[fault]]\nkind='kill'\nuntil_responses={from='peer-1',to='peer0',count=1}",
     "in its `needs`"),
    ("[[process]]\nname='peer0'\ncommand=['x']", "`peer0` is already in use"),
    ("[[process]]\nname='x'\ncommand=['x']\nports=-1", "an integer from 0 to 100"),
    ("[[process]]\nname='x'\ndir='../x'\ncommand=['x']", "must be relative"),
    ("[[process]]\nname='x'\ncommand=[]", "a list in brackets"),
    ("[[process]]\nname='x'\ncommand=['x']\nports=1\nlisten=[80]", "cannot be used together"),
    ("[[process]]\nname='x'\ncommand=['x']\non_exit='restart'", "a foreground process"),
    ("[[call]]\nfrom='client'\nname='peer2'\nto='peer0'", "no peer named `peer2`"),
    ("[[call]]\nfrom='peer0'\nname='peer-1'\nto='peer0'", "cannot call itself"),
    ("[[client]]\nto=['peer0']", "workload"),
    ("[[request]]\nbody={type='read'}", "workload"),
    ("[[fault]]\nkind='kill'\nduring='peer0'", "runs in the background"),
    ("[[fault]]\nkind='kill'\nduring='client'\nat=1", "a fault with `during`"),
    ("[[process]]\nname='x'\ncommand=['x']\nports=1\nrandomize=['word']", "a background process"),
    ("[rule.crash]\ntitle='t'\nwhen={status=500}\nat_most=0", "`crash` already exists"),
    ("[[check]]\nname='d'", "a check needs exactly one of"),
    ("[[check]]\nname='d'\nfile='x'", "a file check needs one of"),
    ("[[check]]\nname='d'\nfile='x'\nsame_as='y'", "unknown [[file]] path `y`"),
    ("[[check]]\nname='d'\nfile='x'\nmatches='['", "invalid regular expression `[`"),
    ("[[check]]\nname='d'\nprocess='peer0'\nexit=0", "background process `peer0`"),
    ("[[check]]\nname='d'\nprocess='peer0'\nget='kv'", "such as \"/kv/k1\""),
    ("[[file]]\npath='x'\ntext=''\n[[file]]\npath='x'\ntext=''", "already has the file `x`"),
    ("[[file]]\npath='x'\ntext='{node}'", "differs between them"),
    ("[[file]]\npath='x'\ntext='1234567890'\ntimes=10000000", "file too large"),
];

#[rustfmt::skip]
const SERVER_CASES: &[(&str, &str)] = &[
    ("env={A='{adress}'}", "did you mean address"),
    ("on=['n2']", "the nodes are n0 to n1"),
    ("on=['n0']", "no background [[process]] runs on n1"),
    ("[[prepare]]\ncommand=['make all']", "each word"),
    ("[[file]]\npath='../x'\ntext=''", "is outside"),
    ("[[file]]\npath='x'\ntext='{n2}'", "`n2`"),
    ("[embedded]\nfiles.'/etc/x'=''", "must be relative"),
    ("[explain]\nstale=''", "stale-read"),
    ("[[process]]\nname='db'\ncommand=['x']\non=['n1']\n[[process]]\nname='db'\ncommand=['y']",
     "already in use"),
    ("[[fault]]\nkind='kill'\nnode='c1'", "can only be paused"),
    ("[[fault]]\nkind='pause'\nnode='c4'", "unknown node `c4`"),
    ("[[fault]]\nkind='loss'\nnode='n0'", "`node`"),
    ("[[fault]]\nkind='kill'\nevery=2\nfor=2", "shorter"),
    ("[[fault]]\nkind='kill'\nat=20", "never start"),
    ("[[check]]\nname='d'\nfile='x'\nequals='y'", "several nodes"),
];

#[rustfmt::skip]
const TIERS_CASES: &[(&str, &str)] = &[
    ("[[client]]\nto=['c']", "unknown node or background process `c`"),
    ("[[client]]\nto=[]", "a list in brackets"),
    ("[[client]]\nname='db'\nto=['a']", "`db` is already in use"),
    ("[[client]]\nname='c1'\nto=['a']", "reserved"),
    ("[[client]]\nname='w'\nto=['a']\n[[fault]]\nkind='cut'\nfrom='w'\nto='b'", "in its `to`"),
];

fn error(text: &str) -> String {
    load_scenario("s.toml", text).expect_err(text).to_string()
}

#[test]
fn mistakes_are_reported() {
    let mut missing = Vec::new();
    for (base, cases) in [
        (PEERS, PEERS_CASES),
        (SERVER, SERVER_CASES),
        (TIERS, TIERS_CASES),
    ] {
        for (rest, expected) in cases {
            let errors = match load_scenario("s.toml", &format!("{base}{rest}")) {
                Ok(_) => Vec::new(),
                Err(invalid) => invalid.errors,
            };
            let messages: Vec<String> = errors.into_iter().map(|error| error.message).collect();
            if !messages.iter().any(|message| message.contains(expected)) {
                missing.push(format!("{rest}\n{messages:#?} lacks {expected}"));
            }
        }
    }
    assert!(missing.is_empty(), "{}", missing.join("\n\n"));
}

#[test]
fn combinations_that_cannot_run_are_refused() {
    for (keys, expected) in [
        ("", "nothing to run"),
        ("[[process]]\nname='a'\ncommand=['a']", "add a [[check]]"),
        ("workload='broadcast'\ntransport='http'", "setup requests"),
        ("workload='lin-kv'\ntransport='adapter'", "[adapter]"),
        (
            "workload='lock'\n[[client]]\nto=['n0']\nreads=0.5",
            "remove `reads`",
        ),
        (
            "workload='lin-kv'\n[[fault]]\nkind='slow'\nfrom='n0'\nto='n1'\nbytes_per_s=1",
            "not TCP",
        ),
        (
            "workload='lin-kv'\n[[process]]\nname='a'\ncommand=['a']\nports=1",
            "no node can serve",
        ),
        ("workload='counter.toml'", "counter.toml"),
    ] {
        let error = error(&format!("[scenario]\nname='s'\n{keys}"));
        assert!(error.contains(expected), "{keys}: {error}");
    }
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
        (
            "[[fault]]\nkind='cut'\nfrom='b'\nto='a'\nhow='blackhole'",
            true,
        ),
        ("[[fault]]\nkind='cut'\nfrom='b'\nto='a'\nhow='gone'", false),
        ("[[fault]]\nkind='kill'\nprocess='a'\nat=1", true),
        ("[[fault]]\nat=1", false),
        (
            "[[fault]]\nkind='delay'\nfrom='b'\nto='a'\nlatency=0",
            false,
        ),
        ("[[fault]]\nkind='melt'\nprocess='a'", false),
        ("[[check]]\nname='c'\nfile='x'\nequals='y'", true),
        ("[[check]]\nname='c'", false),
        ("[[checks]]\nname='c'", false),
        ("[[process]]\nname='d'\ncommand=['c']\nlisten=[80]", true),
        ("[[process]]\nname='d'\ncommand=['c']\nlisten=[0]", false),
        ("[options]\nlatency=3", true),
        ("[workload]\nlevel='linear'", false),
    ] {
        let text = format!("{head}{rest}");
        assert_eq!(is_valid(&text), allowed, "{rest}");
        assert_eq!(load_scenario("s.toml", &text).is_ok(), allowed, "{rest}");
    }
}
