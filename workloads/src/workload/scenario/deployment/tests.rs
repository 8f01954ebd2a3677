//! Tests of the format of server scenarios.

use super::*;
use crate::load_workload;

const BASE: &str = "[scenario]\nname = 'db'\nworkload = 'lin-kv'\n[options]\nnode_count = 2\n\
                    [adapter]\ncommand = ['adapter']\n\
                    [[process]]\nname = 'db'\ncommand = ['db', '{node}']\n";

fn load(extra: &str) -> Result<&'static Deployment, String> {
    let workload = load_workload("db.toml", &format!("{BASE}{extra}"));
    let workload = workload.map_err(|errors| errors.to_string())?;
    Ok(workload.deployment().expect("a server scenario"))
}

#[test]
fn variables_expand_and_other_braces_stay() {
    let deployment = load("[each]\nall = { text = '{number}={address}', between = ' ' }");
    let addresses = ["1.1.1.1", "2.2.2.2"].map(str::to_owned);
    let variables = Variables::new(deployment.expect("valid"), &addresses, 1);
    for (text, expected) in [
        ("{node} {number} {address}", "n1 2 2.2.2.2"),
        ("{n0}:{all}", "1.1.1.1:1=1.1.1.1 2=2.2.2.2"),
        ("{{node}} ${node} ${HOME}", "{node} ${node} ${HOME}"),
        (r#"{"a": {"b": {number}}} {}"#, r#"{"a": {"b": 2}} {}"#),
    ] {
        assert_eq!(variables.expand(text), expected);
        assert_eq!(variables.find_unknown(text), None, "{text}");
    }
}

#[test]
fn faults_name_their_victims() {
    for (node, victim) in [
        ("n1", Victim::Node(1)),
        ("leader", Victim::Leader),
        ("all", Victim::All),
        ("c3", Victim::Client(Some(2))),
        ("client", Victim::Client(None)),
    ] {
        let text = format!("[[fault]]\nkind = 'pause'\nat_s = 1\nnode = '{node}'");
        assert_eq!(load(&text).expect("valid").faults[0].victim, victim);
    }
}

#[test]
fn mistakes_are_reported() {
    let fault = |keys: &str| format!("[[fault]]\nat_s = 1\n{keys}");
    for (extra, expected) in [
        (
            "env = { A = '{adress}' }".to_owned(),
            "did you mean address",
        ),
        (
            "[[prepare]]\ncommand = ['make all']".to_owned(),
            "each word",
        ),
        ("on = ['n2']".to_owned(), "the nodes are n0 to n1"),
        ("[[file]]\npath = '../x'\ntext = ''".to_owned(), "outside"),
        ("[[file]]\npath = 'x'\ntext = '{n2}'".to_owned(), "`n2`"),
        ("[embedded]\nfiles.'/etc/x' = ''".to_owned(), "outside"),
        ("[explain]\nstale = ''".to_owned(), "stale-read"),
        (
            "[[process]]\nname = 'db'\ncommand = ['x']\non = ['n1']".to_owned(),
            "n1 already has",
        ),
        (fault("kind = 'kill'\nnode = 'c1'"), "can only be paused"),
        (fault("kind = 'pause'\nnode = 'c4'"), "unknown node `c4`"),
        (fault("kind = 'loss'\nnode = 'n0'"), "has no target"),
        (fault("kind = 'kill'\nevery_s = 2\nfor_s = 2"), "shorter"),
        (fault("kind = 'kill'\nprocess = 'other'"), "unknown process"),
        (
            "[[fault]]\nkind = 'kill'\nat_s = 20".to_owned(),
            "never start",
        ),
    ] {
        let error = load(&extra).expect_err(&extra);
        assert!(error.contains(expected), "{extra}: {error}");
    }
}
