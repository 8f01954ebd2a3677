//! Changes generated scenarios in ways that must not affect their verdicts.

use support::test_env::TestEnv;
use support::{require, sample};
use workloads::random::{RandomStream, Seed};

use super::{RULES, rules_table, set_up, verdict_of};

/// Conditions on `bank.py`, some of which change over time.
const CONDITIONS: [&str; 10] = [
    "node = 'SERVER'; file = 'state'; equals = 'early'",
    "node = 'SERVER'; file = 'state'; equals = 'late'",
    "node = 'SERVER'; file = 'missing'; contains = 'x'",
    "node = 'SERVER'; get = '/state'; status = 200; contains = 'early'",
    "node = 'SERVER'; get = '/state'; status = 200; contains = 'late'",
    "node = 'SERVER'; get = '/state'; status = 500",
    "process = 'TASK'; exit = 0",
    "process = 'TASK'; exit = 1",
    "traffic = [{ from = ['TASK'], to = ['SERVER'], request = 'pay.: 2' }]",
    "traffic = [{ from = ['TASK'], to = ['SERVER'], request = 'pay.: 3' }]",
];

#[derive(Debug, Clone)]
struct Generated {
    scenario_name: &'static str,
    server_name: &'static str,
    task_name: &'static str,
    mode: &'static str,
    delay_s: u32,
    padding: &'static str,
    fault: &'static str,
    checks: Vec<GeneratedCheck>,
}

#[derive(Debug, Clone)]
struct GeneratedCheck {
    name: String,
    condition: &'static str,
    within_s: u32,
    is_negated: bool,
}

/// The verdicts of one run.
#[derive(Debug, PartialEq)]
struct Verdicts {
    run: String,
    checks: Vec<String>,
    rules: Vec<String>,
}

fn choose<T: Copy>(random: &mut RandomStream, items: &[T]) -> T {
    items[(random.next_f64() * items.len() as f64) as usize]
}

impl Generated {
    fn new(seed: u64) -> Self {
        let random = &mut Seed(seed).stream("scenario");
        let checks = CONDITIONS
            .iter()
            .enumerate()
            .map(|(index, condition)| GeneratedCheck {
                name: format!("check{index}"),
                condition,
                within_s: choose(random, &[0, 1, 5, 30]),
                is_negated: choose(random, &[false, true]),
            })
            .collect();

        Self {
            scenario_name: "mine",
            server_name: "bank",
            task_name: "shopper",
            mode: choose(
                random,
                &["correct", "buggy", "correct", "buggy", "hangs", "silent"],
            ),
            delay_s: choose(random, &[0, 3, 20, 99]),
            padding: "none:0",
            fault: choose(
                random,
                &["", "", "kind = 'cut'", "kind = 'delay'; latency = 5"],
            ),
            checks,
        }
    }

    fn to_toml(&self) -> String {
        let Self {
            scenario_name,
            mode,
            delay_s,
            padding,
            fault,
            ..
        } = self;
        let mut text = format!(
            "[scenario]
            name = '{scenario_name}'

            [[process]]
            name = 'SERVER'
            listen = [8000]
            dir = '.'
            command = ['python3', '-S', 'bank.py', 'serve', '{mode}', '{delay_s}', '{padding}']

            [[process]]
            name = 'TASK'
            dir = '.'
            command = ['python3', '-S', 'bank.py', 'call', 'SERVER', '{padding}']
            "
        );
        if !fault.is_empty() {
            text += &format!("[[fault]]; from = 'TASK'; to = 'SERVER'; {fault}\n");
        }
        for check in &self.checks {
            text += &format!(
                "[[check]]; name = '{}'; within = {}; not = {}; {}\n",
                check.name, check.within_s, check.is_negated, check.condition
            );
        }

        (text + &rules_table())
            .replace("; ", "\n")
            .replace("SERVER", self.server_name)
            .replace("TASK", self.task_name)
    }

    fn run(&self, env: &TestEnv) -> Verdicts {
        let file = format!("{}.toml", self.scenario_name);
        env.write(&file, &self.to_toml());
        let result = env.run_json(&format!("test {file} --seed 1"));
        assert_eq!(verdict_of(&result, "start"), "valid");

        let verdict = |name: &str| verdict_of(&result, name).to_owned();
        Verdicts {
            run: result["verdict"].to_string(),
            checks: self
                .checks
                .iter()
                .map(|check| verdict(&check.name))
                .collect(),
            rules: (0..RULES.len())
                .map(|index| verdict(&format!("rule{index}")))
                .collect(),
        }
    }
}

/// Calls `test` with a sample of the scenarios, and the verdicts of each.
fn for_each_scenario(test: impl Fn(&TestEnv, Generated, Verdicts)) {
    let env = require!(set_up());
    for seed in sample::select(0..24, 8) {
        let scenario = Generated::new(seed);
        let verdicts = scenario.run(&env);
        test(&env, scenario, verdicts);
    }
}

#[test]
fn names_change_nothing() {
    for_each_scenario(|env, mut scenario, original| {
        // These names mean something elsewhere.
        scenario.scenario_name = "quorum-kv";
        scenario.server_name = "leader";
        scenario.task_name = "client";
        let names = [
            "replay",
            "assertions",
            "sanitizer",
            "availability",
            "progress",
            "side-channel",
        ];
        for (check, name) in scenario.checks.iter_mut().zip(names) {
            name.clone_into(&mut check.name);
        }

        assert_eq!(scenario.run(env), original, "{scenario:#?}");
    });
}

#[test]
fn checks_are_independent() {
    for_each_scenario(|env, mut scenario, original| {
        // The short checks lose the company of those that make the run longer.
        let is_kept = |check: &GeneratedCheck| check.within_s < 30;
        let expected: Vec<String> = scenario
            .checks
            .iter()
            .zip(original.checks)
            .filter(|(check, _)| is_kept(check))
            .map(|(_, verdict)| verdict)
            .collect();
        scenario.checks.retain(is_kept);

        let reduced = scenario.run(env);
        assert_eq!(reduced.checks, expected, "{scenario:#?}");
        assert_eq!(reduced.rules, original.rules, "{scenario:#?}");
    });
}

#[test]
fn check_and_its_negation_never_agree() {
    for_each_scenario(|env, mut scenario, original| {
        for check in &mut scenario.checks {
            check.is_negated = !check.is_negated;
        }

        let negated = scenario.run(env);
        for (index, verdict) in original.checks.iter().enumerate() {
            assert_ne!(
                *verdict, negated.checks[index],
                "check {index} of {scenario:#?}"
            );
        }
    });
}

#[test]
fn padding_changes_nothing_or_makes_a_result_unknown() {
    let env = require!(set_up());
    let paddings = [
        ("field:5000", true),
        ("field:200000", true),
        ("spaces:5000", true),
        ("headers:200", true),
        ("nesting:100", true),
        ("field:300000", false),
        ("headers:20000", false),
        ("nesting:127", false),
        ("nesting:200", false),
        ("deflate:0", false),
    ];

    for mode in ["correct", "buggy"] {
        let scenario = Generated {
            mode,
            fault: "",
            ..Generated::new(0)
        };
        let original = scenario.run(&env);
        for (padding, is_within_limits) in sample::select(paddings, 3) {
            let padded = Generated {
                padding,
                ..scenario.clone()
            }
            .run(&env);

            let before = original.checks.iter().chain(&original.rules);
            let after = padded.checks.iter().chain(&padded.rules);
            let is_consistent = before
                .zip(after)
                .all(|(old, new)| old == new || (new == "unknown" && !is_within_limits));
            assert!(
                is_consistent,
                "{mode}, {padding}: {original:?} became {padded:?}"
            );
        }
    }
}
