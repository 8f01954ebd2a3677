//! Tests calibration, event-triggered faults, liveness and swarm campaigns on the reference Raft.

use std::collections::BTreeSet;

use checker::Verdict;
use engine::plan::{Plan, Trigger};
use support::sample;
use workloads::campaign::{Calibrator, Campaign, MatrixCell, Timing};
use workloads::checks::RunReport;
use workloads::event::MessageEventKind;
use workloads::fault::{Fault, NodeFault, Selection};
use workloads::options::{Liveness, NemesisTarget};
use workloads::random::Seed;
use workloads::suite::{self, ItemKind, Suite};
use workloads::{Event, RunOptions, scenario_by_name};

use super::unexpected_verdicts;
use crate::simulator::{simulate, simulate_plan};
use crate::zoo::trial::{run_trial, workload_bugs};

fn raft_options() -> RunOptions {
    let defaults = scenario_by_name("raft").expect("built in").options.clone();
    RunOptions {
        node_count: 3,
        time_limit: 5.0,
        nemesis_interval: 0.5,
        ..defaults
    }
}

fn calibrate(node: &str, workload: &str) -> Option<Timing> {
    let options = Calibrator::run_options(&scenario_by_name(workload).expect("built in").options);
    let mut calibrator = Calibrator::default();
    let mut watcher = |event: &Event| calibrator.on_event(event);
    simulate(node, None, Seed(0), options, &mut watcher).expect("a run");
    calibrator.finish()
}

/// Returns the cell of a campaign with only a time budget. `keys` go into its `[[run]]`.
fn swarm_cell(node: &str, keys: &str) -> MatrixCell {
    let text = format!(
        "[campaign]\n\
         name = 'c'\n\
         time_budget = 1\n\
         [[program]]\n\
         name = 'p'\n\
         bin = 'p'\n\
         [[run]]\n\
         workload = 'raft'\n\
         {keys}"
    );
    let mut campaign =
        Campaign::parse(&text, Seed(1), &workloads::resolve_built_in).expect("a campaign");

    MatrixCell {
        timing: calibrate(node, "raft").expect("a timing"),
        ..campaign.cells.remove(0)
    }
}

fn has_failed(report: &RunReport) -> bool {
    report
        .checks
        .iter()
        .any(|check| check.verdict() == Verdict::Invalid)
}

#[test]
fn calibration_measures_raft_and_ignores_gossip() {
    for (node, factor) in [("raft", 1.0), ("raft-slow", 10.0), ("raft-full-slow", 10.0)] {
        let timing = calibrate(node, "raft").expect(node);

        let heartbeat_ms = timing.heartbeat_ms / factor;
        let election_ms = timing.election_ms / factor;
        assert!((heartbeat_ms - 50.0).abs() < 10.0, "{node}: {timing}");
        assert!((150.0..310.0).contains(&election_ms), "{node}: {timing}");
    }

    assert_eq!(calibrate("g-counter", "g-counter"), None);
}

#[test]
fn runs_keep_the_options_that_the_file_sets() {
    let cell = swarm_cell(
        "raft-slow",
        "rate = 7\nnemesis = ['kill', 'loss']\nnode_count = 1",
    );

    let runs: Vec<_> = (0..50).map(|seed| cell.draw_options(Seed(seed))).collect();

    for run in &runs {
        assert_eq!(run.rate, 7.0);
        assert_eq!(run.node_count, 1);
        assert!(run.time_limit >= 20.0);
        assert!(run.nemesis.is_empty() || run.nemesis == [Fault::Kill]);
    }
    assert_ne!(runs[0].nemesis_interval, runs[1].nemesis_interval);
}

#[test]
fn kill_follows_the_message_that_triggers_it() {
    let options = RunOptions {
        nemesis: vec![Fault::Kill],
        nemesis_target: vec![NemesisTarget::Sender],
        ..raft_options()
    };

    let seeds = sample::count(3, 10);
    let mut triggered = 0;
    for seed in 0..seeds {
        let mut sent = Vec::new();
        let mut watcher = |event: &Event| match event {
            Event::Message(message) if message.kind == MessageEventKind::Send => {
                sent.push(message.clone());
            }
            Event::Fault(fault) if fault.is_start => {
                let Some(Selection::Sender(Some(trigger))) = &fault.spec.selection else {
                    return;
                };
                let message = &sent[trigger.id as usize];
                assert_eq!(fault.spec.nodes, [&*message.src]);
                assert!(fault.time_ns - message.time_ns <= 20_000_000);
                triggered += 1;
            }
            _ => {}
        };
        simulate("raft", None, Seed(seed), options.clone(), &mut watcher).expect("a run");
    }

    assert!(triggered >= seeds, "{triggered}");
}

/// An event in the life of a message, such as its sending or its delivery.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MessageStep {
    id: u64,
    time_ns: u64,
}

/// Simulates `plan`, and returns the steps of its messages, sorted by ID and then by time.
fn message_steps(plan: &Plan) -> Vec<MessageStep> {
    let mut steps = Vec::new();
    let mut record = |event: &Event| {
        if let Event::Message(message) = event {
            steps.push(MessageStep {
                id: message.id,
                time_ns: message.time_ns,
            });
        }
    };
    simulate_plan(plan, "raft", None, &mut record).expect("a run");

    steps.sort_unstable();
    steps
}

#[test]
fn held_messages_arrive_late_and_replay_from_the_plan() {
    let options = RunOptions {
        nemesis: vec![Fault::Reorder],
        nemesis_target: vec![NemesisTarget::Sender],
        ..raft_options()
    };

    let mut longest_ns = 0;
    for seed in 0..sample::count(1, 5) {
        let plan = Plan::generate(vec![], Seed(seed), options.clone()).expect("a plan");
        let stored_plan = serde_json::from_value(serde_json::json!(plan)).expect("a plan");

        let steps = message_steps(&plan);

        assert_eq!(steps, message_steps(&stored_plan));
        for same_message in steps.chunk_by(|left, right| left.id == right.id) {
            let first = &same_message[0];
            let last = &same_message[same_message.len() - 1];
            longest_ns = longest_ns.max(last.time_ns - first.time_ns);
        }
    }

    assert!(longest_ns > 100_000_000, "{longest_ns}");
}

/// Adds a permanent pause of a second node to a plan in which one of three nodes stays down.
fn break_majority(plan: &mut Plan) {
    let mut fault = plan
        .faults
        .iter()
        .find(|fault| matches!(fault.trigger, Trigger::Recovery { .. }))
        .expect("a permanent fault")
        .clone();
    let Trigger::Recovery { node } = fault.trigger else {
        unreachable!()
    };

    let second_node = (node + 1) % 3;
    fault.action = NodeFault::Pause.on(vec![second_node]);
    fault.trigger = Trigger::Recovery { node: second_node };
    plan.faults.push(fault);
}

/// The second half breaks a majority, to show that the final phase notices.
#[test]
fn liveness_needs_only_a_majority() {
    let options = RunOptions {
        nemesis: vec![Fault::Kill],
        liveness: Some(Liveness::Majority),
        ..raft_options()
    };

    for seed in sample::seeds(2, 20) {
        let report = run_trial("raft", None, seed, options.clone());
        assert_eq!(unexpected_verdicts(&report), [""; 0], "seed {seed}");
    }

    let mut plan = Plan::generate(vec![], Seed(1), options).expect("a plan");
    break_majority(&mut plan);
    let report = simulate_plan(&plan, "raft", None, &mut |_| {}).expect("a run");

    let failures = unexpected_verdicts(&report);
    let is_stalled = failures
        .iter()
        .any(|failure| failure.starts_with("progress is invalid"));
    assert!(is_stalled, "{failures:?}");
}

#[test]
fn correct_raft_has_no_false_alarm() {
    let runs = sample::count(1, 20);
    let first_seed = 1 + sample::seed() * 2 * runs;

    let mut alarms = Vec::new();
    let mut untested = 0;
    for (node, start) in [
        ("raft-full", first_seed),
        ("raft-full-slow", first_seed + runs),
    ] {
        let cell = swarm_cell(node, "");
        for seed in start..start + runs {
            let mut report = run_trial(node, None, seed, cell.draw_options(Seed(seed)));

            let untested_checks = report.checks.iter().filter(|check| check.is_untested);
            untested += untested_checks.count() as u64;
            report.checks.retain(|check| !check.is_untested);
            if let Some(failure) = unexpected_verdicts(&report).first() {
                alarms.push(format!("{node}, seed {seed}: {failure}"));
            }
        }
    }

    assert!(
        alarms.is_empty(),
        "{} runs:\n{}",
        alarms.len(),
        alarms.join("\n")
    );
    // The faults of about one run in ten leave too little time for operations.
    assert!(
        untested <= 2 * runs / 5,
        "{untested} runs tested too little"
    );
}

/// Returns whether `node` with `bug` fails any run of `suite`, when it is graded with `seed`.
fn suite_catches(suite: &Suite, timing: &Timing, node: &str, bug: &str, seed: Seed) -> bool {
    for item in &suite.items {
        let ItemKind::Run(run) = &item.kind else {
            continue;
        };
        for run_seed in run.seeds.expand(seed) {
            let options = timing.apply(&run.options, |_| false);
            let report = simulate(node, Some(bug), run_seed, options, &mut |_| {}).expect("a run");
            if has_failed(&report) {
                return true;
            }
        }
    }
    false
}

/// `grade raft` must catch each of these on nine of ten seeds, at both time scales.
#[test]
#[ignore = "slow"]
fn raft_suite_catches_the_original_bugs() {
    let suite = suite::built_in("raft")
        .expect("built in")
        .parse()
        .expect("a suite");
    let original_bugs = &workload_bugs("raft")[..9];

    let mut missed = Vec::new();
    for node in ["raft", "raft-slow"] {
        let timing = calibrate(node, "raft").expect("a timing");
        for bug in sample::at_most(1, original_bugs) {
            let caught = (0..10)
                .map(|attempt| Seed(attempt * 100 + 1))
                .filter(|seed| suite_catches(&suite, &timing, node, &bug.name, *seed))
                .count();

            println!("{node:10} {:24} {caught} of 10", bug.name);
            if caught < 9 {
                missed.push(format!("{node} {}", bug.name));
            }
        }
    }

    assert_eq!(missed, [""; 0]);
}

#[test]
fn campaigns_kill_minorities_majorities_and_all_nodes() {
    let cell = swarm_cell("raft", "node_count = 3\nnemesis = ['kill']");

    let mut sizes = BTreeSet::new();
    for seed in (0..30).map(Seed) {
        let plan = Plan::generate(vec![], seed, cell.draw_options(seed)).expect("a plan");
        for fault in &plan.faults {
            sizes.insert(fault.action.nodes().len());
        }
    }

    assert_eq!(Vec::from_iter(sizes), [1, 2, 3]);
}

#[test]
fn minimal_campaign_plans_faults_for_every_workload_and_scenario() {
    let scenarios = workloads::scenario::BUILT_IN
        .iter()
        .map(|scenario| scenario.name);
    for name in workloads::workload_names().chain(scenarios) {
        let text = format!(
            "campaign = {{ name = 'c', time_budget = 1 }}\n\
             program = [{{ name = 'p', bin = 'p' }}]\n\
             run = [{{ workload = '{name}' }}]"
        );
        let campaign = Campaign::parse(&text, Seed(1), &workloads::resolve_built_in).expect(name);

        for number in 0..sample::count(3, 10) as u32 {
            let run = campaign.plan_run(0, number);
            let scenario = workloads::resolve_scenario(&run.options).expect(name);
            let allows_faults = !scenario.default_faults(run.options.node_count).is_empty();
            let plan = Plan::generate(vec![], run.seed, run.options).expect(name);
            let has_random_fault = plan.faults.iter().any(|fault| fault.table.is_none());
            assert_eq!(has_random_fault, allows_faults, "{name}");
        }
    }
}
