//! Tests calibration, event-triggered faults, liveness and swarm campaigns on the reference Raft.

use std::collections::BTreeSet;

use checker::Verdict;
use harness::plan::{Plan, Trigger};
use harness::run::{simulate, simulate_plan};
use workloads::campaign::{Calibrator, Campaign, MatrixCell, Timing};
use workloads::checks::RunReport;
use workloads::event::MessageEventKind;
use workloads::fault::{Fault, Selection};
use workloads::options::{Liveness, NemesisTarget};
use workloads::random::Seed;
use workloads::suite::{self, ItemKind};
use workloads::{Event, RunOptions, scenario_by_name};

use super::unexpected_verdicts;
use crate::zoo::trial::workload_bugs;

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
    simulate(node, None, Seed(0), options, &mut |it| {
        calibrator.on_event(it);
    })
    .expect("a run");
    calibrator.finish()
}

/// Returns the cell of a campaign with only a time budget. `keys` go into its `[[run]]`.
fn swarm_cell(node: &str, keys: &str) -> MatrixCell {
    let text = format!(
        "[campaign]\nname = 'c'\nminutes = 1\n[[program]]\nname = 'p'\nbin = 'p'\n\
         [[run]]\nworkload = 'raft'\n{keys}"
    );
    let mut campaign =
        Campaign::parse(&text, Seed(1), &workloads::resolve_built_in).expect("a campaign");
    MatrixCell {
        timing: calibrate(node, "raft").expect("a timing"),
        ..campaign.cells.remove(0)
    }
}

fn run(cell: &MatrixCell, node: &str, bug: Option<&str>, seed: u64) -> RunReport {
    simulate(
        node,
        bug,
        Seed(seed),
        cell.draw_options(Seed(seed)),
        &mut |_| {},
    )
    .expect("a run")
}

fn has_failed(report: &RunReport) -> bool {
    report
        .checks
        .iter()
        .any(|it| it.verdict == Verdict::Invalid)
}

fn env_number(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect("a number"))
}

#[test]
fn calibration_measures_raft_and_ignores_gossip() {
    for (node, factor) in [("raft", 1.0), ("raft-slow", 10.0), ("raft-full-slow", 10.0)] {
        let timing = calibrate(node, "raft").expect(node);
        assert!(
            (timing.heartbeat_ms / factor - 50.0).abs() < 10.0,
            "{node}: {timing}"
        );
        assert!(
            (150.0..310.0).contains(&(timing.election_ms / factor)),
            "{node}: {timing}"
        );
    }
    assert_eq!(calibrate("g-counter", "g-counter"), None);
}

#[test]
fn runs_keep_the_options_that_the_file_sets() {
    let cell = swarm_cell(
        "raft-slow",
        "rate = 7\nnemesis = ['kill', 'loss']\nnode_count = 1",
    );
    let runs = Vec::from_iter((0..50).map(|seed| cell.draw_options(Seed(seed))));
    assert!(
        runs.iter()
            .all(|it| (it.rate, it.node_count) == (7.0, 1) && it.time_limit >= 20.0)
    );
    assert!(
        runs.iter()
            .all(|it| it.nemesis.is_empty() || it.nemesis == [Fault::Kill])
    );
    assert_ne!(runs[0].nemesis_interval, runs[1].nemesis_interval);
}

#[test]
fn kill_follows_the_message_that_triggers_it() {
    let options = RunOptions {
        nemesis: vec![Fault::Kill],
        nemesis_target: vec![NemesisTarget::Sender],
        ..raft_options()
    };
    let mut triggered = 0;
    for seed in 0..10 {
        let mut sent = Vec::new();
        simulate(
            "raft",
            None,
            Seed(seed),
            options.clone(),
            &mut |event| match event {
                Event::Message(it) if it.kind == MessageEventKind::Send => sent.push(it.clone()),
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
            },
        )
        .expect("a run");
    }
    assert!(triggered >= 10, "{triggered}");
}

#[test]
fn held_messages_arrive_late_and_replay_from_the_plan() {
    let options = RunOptions {
        nemesis: vec![Fault::Reorder],
        nemesis_target: vec![NemesisTarget::Sender],
        ..raft_options()
    };
    let mut longest_ns = 0;
    for seed in 0..5 {
        let plan = Plan::generate(vec![], Seed(seed), options.clone()).expect("a plan");
        let stored = serde_json::from_value(serde_json::json!(plan)).expect("a plan");
        let [first, second] = [&plan, &stored].map(|plan| {
            let mut steps = Vec::new();
            let mut record = |event: &Event| {
                if let Event::Message(it) = event {
                    steps.push((it.id, it.time_ns));
                }
            };
            simulate_plan(plan, "raft", None, &mut record).expect("a run");
            steps.sort_unstable();
            steps
        });
        assert_eq!(first, second);
        let latencies = first
            .chunk_by(|a, b| a.0 == b.0)
            .map(|it| it[it.len() - 1].1 - it[0].1);
        longest_ns = latencies.fold(longest_ns, u64::max);
    }
    assert!(longest_ns > 100_000_000, "{longest_ns}");
}

/// The second half breaks a majority, to show that the final phase notices.
#[test]
fn liveness_needs_only_a_majority() {
    let options = RunOptions {
        nemesis: vec![Fault::Kill],
        liveness: Some(Liveness::Majority),
        ..raft_options()
    };
    for seed in 0..20 {
        let report =
            simulate("raft", None, Seed(seed), options.clone(), &mut |_| {}).expect("a run");
        assert_eq!(unexpected_verdicts(&report), [""; 0], "seed {seed}");
    }
    let mut plan = Plan::generate(vec![], Seed(1), options).expect("a plan");
    let is_final =
        |it: &&harness::plan::PlannedFault| matches!(it.trigger, Trigger::Recovery { .. });
    let mut second = plan
        .faults
        .iter()
        .find(is_final)
        .expect("a permanent fault")
        .clone();
    let Trigger::Recovery { node } = second.trigger else {
        unreachable!()
    };
    second.action = workloads::fault::NodeFault::Pause.on(vec![(node + 1) % 3]);
    second.trigger = Trigger::Recovery {
        node: (node + 1) % 3,
    };
    plan.faults.push(second);
    let report = simulate_plan(&plan, "raft", None, &mut |_| {}).expect("a run");
    let failures = unexpected_verdicts(&report);
    assert!(
        failures
            .iter()
            .any(|it| it.starts_with("progress is invalid")),
        "{failures:?}"
    );
}

/// `RUNS` sets the number of runs for each of the two timings.
#[test]
fn correct_raft_has_no_false_alarm() {
    let (first, mut alarms, mut untested) = (env_number("FIRST", 1), Vec::new(), 0);
    let runs = env_number("RUNS", super::case_count(12) as u64 / 2);
    for (node, first) in [("raft-full", first), ("raft-full-slow", first + runs)] {
        let cell = swarm_cell(node, "");
        for seed in first..first + runs {
            let mut report = run(&cell, node, None, seed);
            untested += report.checks.extract_if(.., |it| it.is_untested).count() as u64;
            let failures = unexpected_verdicts(&report);
            alarms.extend(
                failures
                    .first()
                    .map(|it| format!("{node}, seed {seed}: {it}")),
            );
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

/// `grade raft` must catch each of these on nine of ten seeds, at both time scales.
#[test]
#[ignore = "slow"]
fn raft_suite_catches_the_original_bugs() {
    let suite = suite::built_in("raft").expect("built in").parse();
    let (suite, mut missed) = (suite.expect("a suite"), Vec::new());
    for node in ["raft", "raft-slow"] {
        let timing = calibrate(node, "raft").expect("a timing");
        for bug in workload_bugs("raft")[..9]
            .iter()
            .map(|bug| bug.name.as_str())
        {
            let catches = |seed: u64, item: &suite::Item| {
                let ItemKind::Run(item) = &item.kind else {
                    return false;
                };
                item.seeds.expand(Seed(seed)).into_iter().any(|seed| {
                    let options = timing.apply(&item.options, |_| false);
                    has_failed(
                        &simulate(node, Some(bug), seed, options, &mut |_| {}).expect("a run"),
                    )
                })
            };
            let is_caught = |n: &u64| suite.items.iter().any(|item| catches(n * 100 + 1, item));
            let caught = (0..10).filter(is_caught).count();
            println!("{node:10} {bug:24} {caught} of 10");
            missed.extend((caught < 9).then(|| format!("{node} {bug}")));
        }
    }
    assert_eq!(missed, [""; 0]);
}

#[test]
fn campaigns_kill_minorities_majorities_and_all_nodes() {
    let cell = swarm_cell("raft", "node_count = 3\nnemesis = ['kill']");
    let plan = |seed| Plan::generate(vec![], seed, cell.draw_options(seed)).expect("a plan");
    let faults = (0..30).map(Seed).flat_map(|seed| plan(seed).faults);
    let sizes = BTreeSet::from_iter(faults.map(|fault| fault.action.nodes().len()));
    assert_eq!(Vec::from_iter(sizes), [1, 2, 3]);
}

#[test]
fn minimal_campaign_plans_faults_for_every_workload_and_scenario() {
    let scenarios = workloads::scenario::BUILT_IN.iter().map(|it| it.name);
    for name in workloads::workload_names().chain(scenarios) {
        let text = format!(
            "campaign = {{ name = 'c', minutes = 1 }}\nprogram = [{{ name = 'p', bin = 'p' }}]\n\
             run = [{{ workload = '{name}' }}]"
        );
        let campaign = Campaign::parse(&text, Seed(1), &workloads::resolve_built_in).expect(name);
        for run in (0..10).map(|number| campaign.plan_run(0, number)) {
            let plan = Plan::generate(vec![], run.seed, run.options).expect(name);
            assert!(plan.faults.iter().any(|it| !it.is_scheduled), "{name}");
        }
    }
}
