//! Opens the results that earlier commits have stored, and compares them with the facts that those
//! commits have printed. See `fixtures/stored/README.md`.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use crate::reports::html::Server;

/// The commit that writes version 1 of the formats.
const VERSION_1: &str = "fc4696cf";
/// An earlier commit, whose campaigns are migrated.
const BEFORE_VERSION_1: &str = "0dda7570";
/// A later commit, which has added fields to version 1. It has also stored a class with a roster.
pub(super) const WITH_ROSTERS: &str = "6c43ec91";
const COMMITS: [&str; 3] = [BEFORE_VERSION_1, VERSION_1, WITH_ROSTERS];

const RUNS: [&str; 4] = ["run", "scenario", "command", "shrunk"];
const BATCHES: [&str; 3] = ["grade", "class", "campaign"];

/// Lets the commands run as the user who has stored the results.
const AS_OWNER: &str = "XDG_STATE_HOME=$PWD/state";

pub(super) fn unpack(env: &TestEnv, commit: &str) {
    env.assert_succeeds(&format!(
        "tar --no-same-owner -xzf $FIXTURES/stored/{commit}.tar.gz"
    ));
    env.write("state/splitbrain/key", &"a".repeat(32));
}

fn read_fact(env: &TestEnv, name: &str) -> String {
    std::fs::read_to_string(env.file_path("facts").join(name)).expect("the archive has the file")
}

fn parse(json: &str) -> Value {
    serde_json::from_str(json).expect("valid JSON")
}

/// Asserts that `now` has everything that `then` has, except for the fields in `ignored`.
#[track_caller]
fn assert_has_facts(now: &Value, then: &Value, ignored: &[&str], place: &str) {
    match (now, then) {
        (Value::Object(_), Value::Object(fields)) => {
            for (name, value) in fields {
                if !ignored.contains(&name.as_str()) {
                    assert_has_facts(&now[name], value, ignored, &format!("{place}.{name}"));
                }
            }
        }
        (Value::Array(now), Value::Array(then)) => {
            assert_eq!(now.len(), then.len(), "{place}");
            for (index, (now, then)) in now.iter().zip(then).enumerate() {
                assert_has_facts(now, then, ignored, &format!("{place}[{index}]"));
            }
        }
        // Parsing can change the last digit.
        (Value::Number(_), Value::Number(number)) if number.is_f64() => {
            let [now, then] = [now, then].map(|number| number.as_f64().expect("a number"));
            assert!((now - then).abs() <= 1e-9 * then.abs(), "{place}");
        }
        _ => assert_eq!(now, then, "{place}"),
    }
}

#[test]
fn report_shows_the_stored_facts() {
    for commit in COMMITS {
        let env = require!(TestEnv::with_any_clock());
        unpack(&env, commit);
        let migrated_fields: &[&str] = match commit {
            BEFORE_VERSION_1 => &["cause", "consequences", "has_faults", "lacks_faults"],
            _ => &[],
        };

        let course = (commit == WITH_ROSTERS).then_some(&"course");
        for kind in RUNS.iter().chain(&BATCHES).chain(course) {
            let then = parse(&read_fact(&env, &format!("{kind}.report.json")));
            let ignored = if *kind == "campaign" {
                migrated_fields
            } else {
                &[]
            };

            let report = format!("report stored/{kind} --csv now.csv --format json");
            let now = parse(&env.stdout(&format!("{AS_OWNER} splitbrain {report}")));

            assert_has_facts(&now, &then, ignored, &format!("{commit} {kind}"));
            let scores = |file: &str| env.stdout(&format!("cut -d , -f 1-4 {file}"));
            assert_eq!(scores("now.csv"), scores(&format!("facts/{kind}.csv")));
        }

        let then = parse(&read_fact(&env, "run.report.json"));
        let now = env.run_json("report stored/bundle");
        assert_has_facts(&now, &then, &["replay", "run_dir"], commit);
    }
}

#[test]
fn log_check_list_and_compare_show_the_stored_facts() {
    for commit in COMMITS {
        let env = require!(TestEnv::with_any_clock());
        unpack(&env, commit);
        let run_json = |args: &str| env.run_shell(&format!("splitbrain {args} --format json"));

        for kind in RUNS {
            let to_array = |lines: &str| Value::from_iter(lines.lines().map(parse));
            let then = to_array(&read_fact(&env, &format!("{kind}.log.jsonl")));
            let now = to_array(&run_json(&format!("log stored/{kind}")).stdout);
            assert_has_facts(&now, &then, &["text", "note"], &format!("{commit} {kind}"));
        }

        // `check` concludes again, in its own words.
        for kind in ["run", "shrunk"] {
            let then = parse(&read_fact(&env, &format!("{kind}.check.json")));
            let now = run_json(&format!("check stored/{kind}")).json();
            assert_eq!(findings(&now), findings(&then), "{commit} {kind}");
            assert_eq!(now["verdict"], "invalid");
        }

        let [mut then, mut now] = [
            parse(&read_fact(&env, "list.json")),
            run_json("list runs stored").json(),
        ];
        for list in [&mut then, &mut now] {
            let runs = list["runs"].as_array_mut().expect("a list of runs");
            runs.sort_by_key(|run| run["path"].to_string());
        }
        assert_has_facts(&now, &then, &["time_ms"], commit);

        // Each version decides by itself whether two failures are the same.
        let mut then = parse(&read_fact(&env, "compare.json"));
        let changes = then["changes"].as_array_mut().expect("a list of changes");
        changes.retain(|change| change["change"] != "other");
        let now = run_json("report --compare stored/grade stored/class/submissions/bob.py").json();
        assert_has_facts(&now, &then, &[], commit);
        for kind in RUNS.iter().chain(&BATCHES) {
            env.assert_succeeds(&format!(
                "splitbrain report --compare stored/{kind} stored/{kind}"
            ));
        }
    }
}

/// Returns the kind and the nodes of each anomaly.
fn findings(run: &Value) -> Vec<String> {
    let checks = run["checks"].as_array().expect("a list of checks");
    let anomalies = checks
        .iter()
        .flat_map(|check| check["anomalies"].as_array());
    anomalies
        .flatten()
        .map(|anomaly| format!("{} {}", anomaly["type"], anomaly["nodes"]))
        .collect()
}

#[test]
fn dashboard_shows_every_stored_result() {
    for commit in COMMITS {
        let env = require!(TestEnv::with_any_clock());
        unpack(&env, commit);
        let server = Server::start(&env, "stored");

        for (kind, fact) in [
            ("run", "Lost updates"),
            ("scenario", "hello"),
            ("command", "test_wrong"),
            ("shrunk", "Lost updates"),
            ("grade", "3 of 3"),
            ("class", "bob.py"),
            ("campaign", "of 4 runs failed"),
        ] {
            let page = server.get(&format!("/{kind}/report.html"));

            assert!(page.starts_with("HTTP/1.0 200"), "{commit} {kind}");
            assert!(page.contains(fact), "{commit} {kind}");
        }
    }
}

#[test]
fn stored_plans_run_as_those_of_their_owner() {
    for commit in COMMITS {
        let env = require!(TestEnv::new());
        unpack(&env, commit);

        for (dir, plan, fact) in [
            (".", "stored/run", "Lost updates"),
            (".", "stored/scenario", "hello"),
            ("project", "../stored/command", "test_wrong"),
            (".", "stored/shrunk", "Lost updates"),
            (".", "stored/grade/lossy", "Lost updates"),
        ] {
            // Without `--trust`, a plan of someone else is a usage error.
            let replay = format!("export {AS_OWNER}; cd {dir}; splitbrain replay {plan}/plan.json");
            env.assert_prints(&replay, 1, &format!("FAIL ...{fact}"));
        }

        // The environment has a tag of its own.
        for run in ["stored/bundle", "stored/class/submissions/bob.py/many/0x1"] {
            let output = env.run_shell(&format!("{AS_OWNER} splitbrain replay {run}"));
            assert!(!output.stderr.contains("--trust"), "{commit}: {output}");
        }
        let edit = "sed -i 's/\"time_limit\": 3/\"time_limit\": 4/' stored/run/plan.json";
        let replay = format!("{edit}; {AS_OWNER} splitbrain replay stored/run");
        env.assert_prints(&replay, 2, "was not recorded by you");
    }
}

#[test]
fn failures_of_a_stored_campaign_replay() {
    for commit in COMMITS {
        let env = require!(TestEnv::new());
        unpack(&env, commit);

        let replay = format!("{AS_OWNER} splitbrain replay stored/campaign --bin counter.py");

        // The five runs of its self-check are not the user's.
        let expected = "FAIL stored/campaign/runs/...Lost updates ... 0 of 2 plans passed";
        env.assert_prints(&replay, 1, expected);
    }
}

#[test]
fn graded_plan_stays_graded() {
    let env = require!(TestEnv::new());
    unpack(&env, BEFORE_VERSION_1);

    let replay = format!("{AS_OWNER} splitbrain replay stored/grade/lossy/plan.json --out again");
    env.assert_exits(&replay, 1);

    assert_eq!(parse(&env.stdout("cat again/plan.json"))["trust"], "graded");
}

/// Asserts that every document that was valid under the schema `then` still is, field by field.
fn assert_only_grew(now: &Value, then: &Value, place: &str) {
    match then {
        Value::Object(keywords) => {
            let required = |schema: &Value| schema["required"].as_array().cloned();
            for name in required(now).unwrap_or_default() {
                let was_required = required(then).is_some_and(|names| names.contains(&name));
                assert!(was_required, "{place}: {name} needs a default");
            }
            // Every integer is a number.
            let [new_type, old_type] = [now, then].map(|schema| schema["type"].to_string());
            let has_widened =
                new_type != old_type && new_type == old_type.replace("integer", "number");
            for (keyword, value) in keywords {
                let is_widened = has_widened && (keyword == "type" || keyword == "format");
                if keyword != "description" && keyword != "required" && !is_widened {
                    assert_only_grew(&now[keyword], value, &format!("{place}/{keyword}"));
                }
            }
        }
        // New choices must come last.
        Value::Array(choices) => {
            for (index, choice) in choices.iter().enumerate() {
                assert_only_grew(&now[index], choice, &format!("{place}/{index}"));
            }
        }
        _ => assert_eq!(now, then, "{place}"),
    }
}

#[test]
fn schemas_only_grow() {
    let names = [
        "verdict",
        "grade",
        "class",
        "environment",
        "campaign-result",
    ];
    for commit in [VERSION_1, WITH_ROSTERS] {
        let env = require!(TestEnv::with_any_clock());
        unpack(&env, commit);

        for name in names {
            let then = parse(&read_fact(&env, &format!("schemas/{name}.json")));
            let now = parse(&env.stdout(&format!("splitbrain generate schema {name}")));

            assert_only_grew(&now, &then, &format!("{commit} {name}"));
        }
    }
}

#[test]
fn renamed_anomaly_is_shown_under_its_stored_name() {
    let env = require!(TestEnv::with_any_clock());
    unpack(&env, VERSION_1);
    env.assert_succeeds(
        "find stored -name '*.json*' ! -name '*.zst' |
            xargs sed -i 's/\"lost-add\"/\"former-name\"/g'",
    );

    for kind in ["run", "grade", "class", "campaign"] {
        let json = env.run_json(&format!("report stored/{kind}")).to_string();

        assert!(json.contains("\"former-name\""), "{kind}");
        assert!(!json.contains("\"lost-add\""), "{kind}");
    }
    let list = "splitbrain list runs stored --anomaly former-name";
    env.assert_prints(list, 0, "FAIL ... former-name");
}

#[test]
fn finished_campaign_keeps_its_stored_verdict() {
    let env = require!(TestEnv::with_any_clock());
    unpack(&env, VERSION_1);
    // Another version may have concluded this from the same runs.
    env.assert_succeeds("sed -i 's/2 of 4 runs failed/Half failed/' stored/campaign/campaign.json");

    let campaign = env.run_json("report stored/campaign");

    assert_eq!(campaign["summary"], "Half failed.");
}

#[test]
fn later_format_is_refused_by_its_version() {
    let env = require!(TestEnv::with_any_clock());
    unpack(&env, VERSION_1);

    for (command, file, format) in [
        ("report stored/run", "run/plan.json", "run/2"),
        ("report stored/shrunk", "shrunk/verdict.json", "verdict/2"),
        (
            "log stored/command",
            "command/environment.json",
            "environment/2",
        ),
        ("report stored/grade", "grade/grade.json", "grade/2"),
        ("report stored/class", "class/class.json", "class/2"),
        (
            "report stored/campaign",
            "campaign/manifest.json",
            "campaign-manifest/2",
        ),
    ] {
        let document = format!(r#"{{"schema": "splitbrain/{format}"}}"#);
        env.write(&format!("stored/{file}"), &document);

        let expected = format!("unsupported format ... found splitbrain/{format}");
        env.assert_prints(&format!("splitbrain {command}"), 65, &expected);
    }
}

#[test]
fn damaged_record_is_reported_with_its_file_and_line() {
    let env = require!(TestEnv::with_any_clock());
    unpack(&env, VERSION_1);

    for (command, file) in [
        (
            "report stored/campaign --csv now.csv",
            "campaign/results.jsonl",
        ),
        ("report stored/run", "run/history.jsonl"),
        ("log stored/shrunk", "shrunk/history.jsonl"),
    ] {
        let damage = format!("sed -i '2s/^{{/[/' stored/{file}");

        let expected = format!("stored/{file} is corrupt at line 2");
        env.assert_prints(&format!("{damage}; splitbrain {command}"), 65, &expected);
    }
    let report = "splitbrain report stored/campaign
        grep -c 'corrupt at line 2' stored/campaign/report.html";
    env.assert_succeeds(report);
}

#[test]
fn resume_repeats_the_runs_of_damaged_and_cut_records() {
    let env = require!(TestEnv::new());
    unpack(&env, VERSION_1);
    let campaign = "splitbrain campaign campaign.toml --out c --format json";
    let whole = env.assert_exits(campaign, 1).json();

    env.assert_succeeds("truncate -s -9 c/results.jsonl; splitbrain report c");
    let resumed = env.assert_exits(
        &format!("sed -i '1s/^{{/[/' c/results.jsonl; {campaign}"),
        1,
    );

    assert!(
        resumed
            .stderr
            .contains("results.jsonl is corrupt at line 1,")
    );
    assert_eq!(resumed.json(), whole);
}

#[test]
fn bundle_has_the_shrunk_run() {
    let env = require!(TestEnv::with_any_clock());
    unpack(&env, VERSION_1);

    env.assert_succeeds("splitbrain report stored/run --bundle run.tar.zst");
    let run = env.run_json("report run.tar.zst");

    let shrunk = run["reduction"]["smallest"]["run_dir"].as_str().unwrap();
    env.assert_succeeds(&format!(
        "diff -r stored/run/shrunk {shrunk} -x n0 -x n1 -x report.html"
    ));
}
