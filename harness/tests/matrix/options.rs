//! Combines each run option with each transport, each workload and each place that can set it.

use std::collections::BTreeMap;

use harness::run::simulate;
use serde_json::{Value, json};
use support::test_env::TestEnv;
use workloads::campaign::Campaign;
use workloads::options::argument_name;
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
use workloads::{RunOptions, load_scenario, load_workload, scenario_by_name};

use super::{check_cells, product, set_up};

/// The scenarios of all transports, and one without a workload.
const SCENARIOS: [&str; 4] = ["stdio", "http", "adapter", "task"];

/// The option for which most others have a fault to act on.
const DELAY: &str = "nemesis=[\"delay\"]";

/// Every option, with a value, and another option without which it may be refused. The values are
/// valid in both JSON and TOML.
const OPTIONS: [(&str, &str, &str); 34] = [
    ("availability", "0.5", ""),
    ("concurrency", "3", ""),
    ("consistency_models", "\"linearizable\"", ""),
    ("duplicate", "0.5", ""),
    ("explore", "1", ""),
    ("init_timeout", "1", ""),
    ("key_count", "1", ""),
    ("latency", "30", ""),
    ("latency_dist", "\"uniform\"", "latency=30"),
    ("lenient", "true", ""),
    ("liveness", "\"all\"", ""),
    ("loss", "0.5", ""),
    ("max_latency_max", "0.001", ""),
    ("max_latency_median", "0.001", ""),
    ("max_msgs_per_op", "0.001", ""),
    ("max_txn_length", "1", ""),
    ("max_writes_per_key", "1", ""),
    ("nemesis", "[\"pause\"]", ""),
    ("nemesis_delay", "50", DELAY),
    ("nemesis_duration", "0.05", DELAY),
    ("nemesis_interval", "0.1", DELAY),
    ("nemesis_target", "[\"all\"]", "nemesis=[\"pause\"]"),
    ("node_count", "1", ""),
    ("power_at_sync", "2", ""),
    ("rate", "10", ""),
    ("recovery", "0.001", ""),
    ("service_failure", "1", ""),
    ("services", "false", ""),
    ("stop_on_violation", "true", ""),
    ("time_limit", "0.5", ""),
    ("timeout", "1", ""),
    ("topology", "\"line\"", ""),
    ("unsynced_boot", "true", "power_at_sync=1"),
    ("without", "[\"progress\"]", ""),
];

/// Returns the bug of `store.py` that makes the effect of an option visible.
fn bug_for(key: &str) -> &'static str {
    match key {
        "init_timeout" | "timeout" => "slow",
        "lenient" => "sloppy",
        "stop_on_violation" => "forbidden",
        "unsynced_boot" => "unsynced-config",
        _ => "none",
    }
}

/// Returns the keys of all options, according to the schema.
pub(super) fn option_keys() -> Vec<String> {
    let schema = workloads::campaign::schema();
    let all = schema["properties"]["run"]["items"]["properties"]
        .as_object()
        .expect("the keys of a run");
    all.keys()
        .filter(|key| *key != "workload")
        .cloned()
        .collect()
}

#[test]
fn every_option_has_an_entry() {
    assert_eq!(option_keys(), OPTIONS.map(|(key, ..)| key));
}

/// Returns the flag for an assignment such as `rate=10`.
fn to_flags(assignment: &str) -> String {
    let Some((key, value)) = assignment.split_once('=') else {
        return String::new();
    };
    let value = value.trim_matches(['[', ']']);
    match argument_name(key) {
        flag if value == "true" && !flag.contains(' ') => flag,
        flag => format!("{flag}={value}"),
    }
}

/// Returns the journal hash and the checks of a run, or the message that refuses it.
fn run(env: &TestEnv, scenario: &str, bug: &str, flags: &str) -> Result<Value, String> {
    let text = env
        .stdout(&format!("cat {scenario}.toml"))
        .replace("BUG", bug);
    let rule = "[rule.forbidden]\nwhen = [{ type = 'ts' }, { type = 'response' }]\nat_most = 0";
    env.write(
        "s.toml",
        &(text + if bug == "forbidden" { rule } else { "" }),
    );
    let output = env.run_shell(&format!(
        "splitbrain test s.toml --seed 1 --format json {flags}"
    ));
    if output.exit_code == Some(2) {
        return Err(output.stderr);
    }
    let verdict = output.json();
    Ok(json!([verdict["journal_hash"], verdict["checks"]]))
}

#[test]
fn option_changes_the_run_or_is_refused() {
    let Some(env) = set_up() else { return };
    let mut baselines = BTreeMap::new();
    check_cells(
        product(&OPTIONS, &SCENARIOS),
        9,
        |&((key, value, context), scenario)| {
            // Only nodes on stdio have services, so the others are already without them.
            let value = if key == "services" && scenario != "stdio" {
                "true"
            } else {
                value
            };
            let (bug, flag) = (bug_for(key), to_flags(&format!("{key}={value}")));
            for other in std::collections::BTreeSet::from(["", context])
                .into_iter()
                .map(to_flags)
            {
                let result = run(&env, scenario, bug, &format!("{other} {flag}"));
                let baseline = baselines.entry((scenario, bug, other.clone()));
                match &result {
                    Err(message) if other.is_empty() && message.replace('-', "_").contains(key) => {
                    }
                    Err(message) => return Err(message.clone()),
                    Ok(_)
                        if result
                            == *baseline.or_insert_with(|| run(&env, scenario, bug, &other)) =>
                    {
                        return Err(format!("{other} {flag} has no effect"));
                    }
                    Ok(_) => {}
                }
            }
            Ok(())
        },
    );
}

#[test]
fn option_of_a_generator_is_refused_exactly_if_it_has_no_effect() {
    let keys = [
        "key_count",
        "max_txn_length",
        "max_writes_per_key",
        "topology",
    ];
    let options = Vec::from_iter(OPTIONS.into_iter().filter(|it| keys.contains(&it.0)));
    let workloads = Vec::from_iter(nodes::NODES.iter().map(|node| node.name));
    check_cells(
        product(&workloads, &options),
        3,
        |&(name, (key, value, _))| {
            let scenario = scenario_by_name(name).expect("built in");
            let baseline = RunOptions {
                time_limit: 0.5,
                rate: 100.0,
                recovery: 0.0,
                ..scenario.options.clone()
            };
            let mut changed = baseline.clone();
            changed
                .assign(&format!("{key}={value}"))
                .expect("a valid assignment");
            let is_refused = !scenario
                .ignored_options(&changed, |it| it == key)
                .is_empty();
            let [before, after] = [baseline, changed].map(|options| {
                let mut bodies = String::new();
                let mut record = |event: &_| {
                    if let workloads::Event::Message(it) = event {
                        bodies += it.body.get();
                    }
                };
                simulate(name, None, Seed(1), options, &mut record).expect("a run");
                bodies
            });
            (is_refused == (before == after))
                .then_some(())
                .ok_or(format!("refused: {is_refused}"))
        },
    );
}

#[derive(Debug, Clone, Copy)]
enum Place {
    Workload,
    Scenario,
    Suite,
    Campaign,
    DrawnCampaign,
}

/// Returns the options of a run of the scenario `text`, if `place` has the assignments in `lines`.
fn resolve(
    place: Place,
    text: &str,
    lines: &str,
) -> Result<RunOptions, Box<dyn std::error::Error>> {
    let find = |name: &str| load_scenario(name, text).map_err(Box::from);
    Ok(match place {
        Place::Workload => {
            let workload = load_workload(
                "w.toml",
                &format!("workload.extends = 'g-set'\n[options]\n{lines}"),
            )?;
            workloads::loader::FileLoader::default()
                .load_scenario_with("s.toml", &text.replace("g-set", "w.toml"), &|_| {
                    Ok(workload.clone())
                })?
                .options
                .clone()
        }
        Place::Scenario => load_scenario("s.toml", &format!("{text}\n{lines}"))?
            .options
            .clone(),
        Place::Suite => {
            let head = "suite = { name = 's', title = 't' }\n[[item]]\nid = 'a'\nkind = 'run'";
            let mut suite = Suite::parse(&format!("{head}\nscenario = 's.toml'\n{lines}"), &find)?;
            let ItemKind::Run(run) = suite.items.remove(0).kind else {
                panic!("not a run")
            };
            run.options
        }
        Place::Campaign | Place::DrawnCampaign => {
            let vary = matches!(place, Place::DrawnCampaign);
            let head = format!("campaign = {{ name = 'c', swarm = false, vary = {vary} }}");
            let file = format!("{head}\n[[run]]\nworkload = 's.toml'\n{lines}");
            Campaign::parse(&file, Seed(1), &find)?
                .plan_run(0, 0)
                .options
        }
    })
}

/// Together with the test of flags, this shows that an option has the same effect in every place.
#[test]
fn option_in_a_file_reaches_the_plan_or_is_refused() {
    let places = [
        Place::Workload,
        Place::Scenario,
        Place::Suite,
        Place::Campaign,
        Place::DrawnCampaign,
    ];
    let mut setups = product(&places, &SCENARIOS);
    setups.retain(|it| !matches!(it, (Place::Workload, "task")));
    check_cells(
        product(&OPTIONS, &setups),
        3,
        |&((key, value, context), (place, scenario))| {
            let path = format!(
                "{}/tests/fixtures/matrix/files/{scenario}.toml",
                env!("CARGO_MANIFEST_DIR")
            );
            let text = std::fs::read_to_string(path).expect("a scenario");
            let text = Vec::from_iter(text.lines().filter(|it| !it.starts_with(key))).join("\n");
            let assignment = format!("{key}={value}");
            let options = match resolve(place, &text, &format!("{context}\n{assignment}")) {
                Err(error)
                    if error
                        .to_string()
                        .contains(&format!("`{key}` has no effect")) =>
                {
                    return Ok(());
                }
                other => other.map_err(|error| error.to_string())?,
            };
            let mut expected = options.clone();
            expected.assign(&assignment).expect("a valid assignment");
            // A scenario may have a default that only a flag activates.
            let ignored = workloads::resolve_scenario(&options)
                .expect("a scenario")
                .ignored_options(&options, |it| it == key);
            let is_used = ignored.is_empty() || matches!(place, Place::Workload | Place::Scenario);
            (options == expected && is_used)
                .then_some(())
                .ok_or(format!("ignored: {ignored:?}"))
        },
    );
}
