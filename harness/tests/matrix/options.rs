//! Combines each run option with each transport, each workload and each place that can set it.

use std::collections::BTreeMap;
use std::error::Error;

use engine::plan::Plan;
use serde_json::{Value, json};
use support::require;
use support::test_env::TestEnv;
use workloads::campaign::Campaign;
use workloads::loader::FileLoader;
use workloads::options::argument_name;
use workloads::random::Seed;
use workloads::suite::{ItemKind, Suite};
use workloads::{Event, RunOptions, load_scenario, load_workload, scenario_by_name};

use super::{check_cells, product, set_up};
use crate::simulator::simulate;

/// The scenarios of all transports, and one without a workload.
const SCENARIOS: [&str; 4] = ["stdio", "http", "adapter", "task"];

/// The option for which most others have a fault to act on.
const DELAY: &str = "nemesis=[\"delay\"]";

/// Every option, with a value, and another option without which it may be refused. The values are
/// valid in both JSON and TOML.
const OPTIONS: [(&str, &str, &str); 43] = [
    ("availability", "0.5", ""),
    ("concurrency", "3", ""),
    ("date", "\"2030-06-01\"", ""),
    ("duplicate", "0.5", ""),
    ("explore", "1", ""),
    ("file_system", "\"strict\"", "nemesis=[\"power\"]"),
    ("init_timeout", "1", ""),
    ("key_count", "1", ""),
    ("latency", "30", ""),
    ("latency_dist", "\"uniform\"", "latency=30"),
    ("lenient", "true", ""),
    ("level", "\"linearizable\"", ""),
    ("liveness", "\"all\"", ""),
    ("loss", "0.5", ""),
    ("max_idle", "0.2", ""),
    ("max_latency_max", "0.001", ""),
    ("max_latency_median", "0.001", ""),
    ("max_msgs_per_op", "0.001", ""),
    ("max_stall", "1", "explore=1"),
    ("max_txn_length", "1", ""),
    ("max_writes_per_key", "1", ""),
    ("nemesis", "[\"pause\"]", ""),
    ("nemesis_after", "\"sync\"", "nemesis=[\"pause\"]"),
    ("nemesis_delay", "50", DELAY),
    ("nemesis_duration", "0.05", DELAY),
    ("nemesis_interval", "0.1", DELAY),
    ("nemesis_packets", "3", ""),
    ("nemesis_target", "[\"all\"]", "nemesis=[\"pause\"]"),
    ("node_count", "1", ""),
    ("power_at_sync", "2", ""),
    ("rate", "10", ""),
    ("recovery", "0.001", ""),
    ("rounds", "2", ""),
    ("scans", "true", ""),
    ("service_failure", "1", ""),
    ("services", "false", ""),
    ("stop_on_violation", "true", ""),
    ("time_limit", "0.5", ""),
    ("timeout", "1", ""),
    ("topology", "\"line\"", ""),
    ("unsynced_boot", "true", "power_at_sync=1"),
    ("uptime_gap", "100", ""),
    ("without", "[\"progress\"]", ""),
];

/// Returns the bug of `store.py` that makes the effect of an option visible.
fn bug_for(key: &str) -> &'static str {
    match key {
        "init_timeout" | "timeout" => "slow",
        "file_system" => "new-files",
        "lenient" => "sloppy",
        "max_stall" => "handover",
        "stop_on_violation" => "forbidden",
        "unsynced_boot" => "unsynced-config",
        _ => "none",
    }
}

/// Returns the keys of all options, according to the schema.
pub(super) fn option_keys() -> Vec<String> {
    let schema = workloads::campaign::schema();
    let properties = schema["properties"]["run"]["items"]["properties"]
        .as_object()
        .expect("the keys of a run");
    properties
        .keys()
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

    let flag = argument_name(key);
    let is_switch = value == "true" && !flag.contains(' ');
    if is_switch {
        flag
    } else {
        format!("{flag}={value}")
    }
}

/// Returns the journal hash and the checks of a run, or the message that refuses it.
fn run(env: &TestEnv, scenario: &str, bug: &str, flags: &str) -> Result<Value, String> {
    let mut text = env
        .stdout(&format!("cat {scenario}.toml"))
        .replace("BUG", bug);
    if bug == "forbidden" {
        text += "[rule.forbidden]\n\
                 when = [{ type = 'ts' }, { type = 'response' }]\n\
                 at_most = 0";
    }
    env.write("s.toml", &text);

    let output = env.run_shell(&format!(
        "splitbrain test s.toml --seed 1 --format json {flags}"
    ));
    if output.exit_code == Some(2) {
        return Err(output.stderr);
    }
    let verdict = output.json();
    Ok(json!([verdict["journal_hash"], verdict["checks"]]))
}

/// Returns the choices that the plan of a scenario makes with the `assignments`, unless the last of
/// them is refused.
fn planned_choices(scenario_name: &str, assignments: &[&str]) -> Option<Value> {
    let scenario = load_scenario("s.toml", &scenario_text(scenario_name)).expect("a scenario");
    let mut options = scenario.options.clone();
    for assignment in assignments.iter().filter(|text| !text.is_empty()) {
        options.assign(assignment).expect("a valid assignment");
    }

    let is_given = |key: &str| {
        assignments
            .iter()
            .any(|text| text.starts_with(&format!("{key}=")))
    };
    if !scenario.ignored_options(&options, is_given).is_empty() {
        return None;
    }

    let mut plan = json!(Plan::generate(Vec::new(), Seed(1), options).ok()?);
    // A plan stores every option, whether or not it has an effect.
    plan["options"].take();
    Some(plan)
}

/// Returns whether `assignment` changes the faults, the rounds or the layout of a run.
fn changes_the_plan(scenario: &str, context: &str, assignment: &str) -> bool {
    let plans = planned_choices(scenario, &[context])
        .zip(planned_choices(scenario, &[context, assignment]));
    plans.is_some_and(|(before, after)| before != after)
}

/// An option whose effect its plan does not show needs real processes.
#[test]
fn option_changes_the_run_or_is_refused() {
    let env = require!(set_up());
    let cells = product(&OPTIONS, &SCENARIOS);

    let mut baselines = BTreeMap::new();
    check_cells(cells, |&(option, scenario)| {
        let (key, mut value, context) = option;
        // Only nodes on stdio have services, so the others are already without them.
        if key == "services" && scenario != "stdio" {
            value = "true";
        }
        let bug = bug_for(key);
        let assignment = format!("{key}={value}");
        let flag = to_flags(&assignment);

        // Try the option alone, and then with the one that it may need.
        let mut contexts = vec!["", context];
        contexts.dedup();

        for context in contexts {
            if changes_the_plan(scenario, context, &assignment) {
                continue;
            }

            let context_flag = to_flags(context);
            let result = run(&env, scenario, bug, &format!("{context_flag} {flag}"));
            if let Err(message) = result {
                let names_option = message.replace('-', "_").contains(key);
                if context_flag.is_empty() && names_option {
                    continue;
                }
                return Err(message);
            }

            let baseline = baselines
                .entry((scenario, bug, context_flag.clone()))
                .or_insert_with(|| run(&env, scenario, bug, &context_flag));
            if result == *baseline {
                return Err(format!("{context_flag} {flag} has no effect"));
            }
        }
        Ok(())
    });
}

/// Simulates the reference `node`, and returns the concatenated bodies of all messages.
fn message_bodies(node: &str, options: RunOptions) -> String {
    let mut bodies = String::new();
    let mut record = |event: &Event| {
        if let Event::Message(message) = event {
            bodies += message.body.get();
        }
    };
    simulate(node, None, Seed(1), options, &mut record).expect("a run");
    bodies
}

#[test]
fn option_of_a_generator_is_refused_exactly_if_it_has_no_effect() {
    let keys = [
        "key_count",
        "max_txn_length",
        "max_writes_per_key",
        "scans",
        "topology",
    ];
    let mut options = OPTIONS.to_vec();
    options.retain(|(key, ..)| keys.contains(key));
    let workloads: Vec<&str> = nodes::NODES.iter().map(|node| node.name).collect();

    let mut baselines = BTreeMap::new();
    check_cells(product(&workloads, &options), |&(name, option)| {
        let (key, value, _) = option;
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

        let ignored = scenario.ignored_options(&changed, |given_key| given_key == key);
        let is_refused = !ignored.is_empty();
        let usual_bodies = baselines
            .entry(name)
            .or_insert_with(|| message_bodies(name, baseline));
        let has_no_effect = *usual_bodies == message_bodies(name, changed);

        if is_refused != has_no_effect {
            return Err(format!("refused: {is_refused}"));
        }
        Ok(())
    });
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
fn resolve(place: Place, text: &str, lines: &str) -> Result<RunOptions, Box<dyn Error>> {
    let find = |name: &str| load_scenario(name, text).map_err(Box::from);
    match place {
        Place::Workload => {
            let workload_text = format!("workload.extends = 'g-set'\n[options]\n{lines}");
            let workload = load_workload("w.toml", &workload_text)?;

            let scenario_text = text.replace("g-set", "w.toml");
            let loader = FileLoader::default();
            let scenario =
                loader.load_scenario_with("s.toml", &scenario_text, &|_| Ok(workload.clone()))?;
            Ok(scenario.options.clone())
        }
        Place::Scenario => {
            let scenario = load_scenario("s.toml", &format!("{text}\n{lines}"))?;
            Ok(scenario.options.clone())
        }
        Place::Suite => {
            let head = "suite = { name = 's', title = 't' }\n[[item]]\nid = 'a'\nkind = 'run'";
            let mut suite = Suite::parse(&format!("{head}\nscenario = 's.toml'\n{lines}"), &find)?;
            let ItemKind::Run(run) = suite.items.remove(0).kind else {
                panic!("not a run")
            };
            Ok(run.options)
        }
        Place::Campaign | Place::DrawnCampaign => {
            let vary = matches!(place, Place::DrawnCampaign);
            let head = format!("campaign = {{ name = 'c', swarm = false, vary = {vary} }}");
            let file = format!("{head}\n[[run]]\nworkload = 's.toml'\n{lines}");
            let campaign = Campaign::parse(&file, Seed(1), &find)?;
            Ok(campaign.plan_run(0, 0).options)
        }
    }
}

/// Returns the text of one of the [`SCENARIOS`].
fn scenario_text(scenario: &str) -> String {
    let path = support::fixtures_dir().join(format!("matrix/files/{scenario}.toml"));
    std::fs::read_to_string(path).expect("a scenario")
}

/// Returns that text without the lines that start with `key`.
fn scenario_without_key(scenario: &str, key: &str) -> String {
    let text = scenario_text(scenario);
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with(key)).collect();
    lines.join("\n")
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
    setups.retain(|setup| !matches!(setup, (Place::Workload, "task")));

    check_cells(product(&OPTIONS, &setups), |&(option, setup)| {
        let (key, value, context) = option;
        let (place, scenario_name) = setup;
        let text = scenario_without_key(scenario_name, key);
        let assignment = format!("{key}={value}");
        let refusal = format!("`{key}` has no effect");

        let options = match resolve(place, &text, &format!("{context}\n{assignment}")) {
            Ok(options) => options,
            Err(error) if error.to_string().contains(&refusal) => return Ok(()),
            Err(error) => return Err(error.to_string()),
        };

        let mut expected = options.clone();
        expected.assign(&assignment).expect("a valid assignment");
        let scenario = workloads::resolve_scenario(&options).expect("a scenario");
        let ignored = scenario.ignored_options(&options, |given_key| given_key == key);
        // A scenario may have a default that only a flag activates.
        let is_used = ignored.is_empty() || matches!(place, Place::Workload | Place::Scenario);
        if options != expected || !is_used {
            return Err(format!("ignored: {ignored:?}"));
        }
        Ok(())
    });
}
