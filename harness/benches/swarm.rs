//! Measures the contribution of each technique of swarm campaigns on the Raft benchmark.
//!
//! Each variant changes one thing in the default campaign. The nodes run in this process, and the
//! cost of a run is counted in messages, so the results are the same on every machine. Run with
//! `cargo bench -p splitbrain --bench swarm [-- VARIANT...]`.

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]

use checker::Verdict;
use harness::plan::{FaultAction, Plan, PlannedFault};
use harness::run::{simulate, simulate_plan};
use workloads::campaign::{Calibrator, Campaign, MatrixCell};
use workloads::options::{Concurrency, Fault, Liveness, NemesisTarget};
use workloads::random::Seed;
use workloads::{Event, RunOptions, scenario_by_name};

const BUGS: &str = include_str!("../../nodes/raft-benchmark.txt");
const CAMPAIGN: &str = "campaign = { name = 'c', minutes = 1 }
program = [{ name = 'p', bin = 'p' }]
run = [{ workload = 'raft' }]";
/// The measurement of a bug ends after this many failures, unless `FAILURES` sets another number.
const DEFAULT_FAILURES: u64 = 20;
/// It also ends after this many runs for each of those failures.
const MAX_RUNS_PER_FAILURE: u64 = 20;
/// Starting and stopping real processes costs about as much as this many messages.
const STARTUP_MESSAGES: u64 = 2000;
/// The same for restarting one process.
const RESTART_MESSAGES: u64 = 200;

/// A change to the default campaign.
enum Change {
    Options(fn(&mut RunOptions)),
    /// Removes the planned faults for which the function returns true.
    Without(fn(&PlannedFault) -> bool),
    /// Tests the node with slow timeouts.
    Slow {
        is_calibrated: bool,
    },
}

use Change::{Options, Slow, Without};

const VARIANTS: &[(&str, Change)] = &[
    ("default", Options(|_| {})),
    (
        "slow",
        Slow {
            is_calibrated: true,
        },
    ),
    (
        "slow-without-calibration",
        Slow {
            is_calibrated: false,
        },
    ),
    (
        "without-monitor",
        Options(|it| it.without.push("raft".to_owned())),
    ),
    ("without-liveness", Options(|it| it.liveness = None)),
    (
        "without-targets",
        Options(|it| it.nemesis_target = vec![NemesisTarget::Node]),
    ),
    (
        "without-holds",
        Without(|it| matches!(it.action, FaultAction::Hold(_))),
    ),
    (
        "fixed-fault-times",
        Options(|it| {
            (it.nemesis_interval, it.nemesis_duration, it.nemesis_delay) = (2.0, None, None);
        }),
    ),
    ("fixed-latency", Options(|it| it.latency = None)),
    (
        "fixed-load",
        Options(|it| (it.rate, it.concurrency) = (30.0, Concurrency::PerNode(2))),
    ),
    ("five-nodes", Options(|it| it.node_count = 5)),
    (
        "all-faults-at-once",
        Options(|it| it.nemesis = default_cell().options.nemesis),
    ),
    ("constant-loss", Options(|it| it.loss = 0.1)),
    ("longer-runs", Options(|it| it.time_limit *= 4.0)),
    (
        "majority-liveness",
        Options(|it| it.liveness = Some(Liveness::Majority)),
    ),
];

fn default_cell() -> MatrixCell {
    let campaign = Campaign::parse(CAMPAIGN, Seed(1), &scenario_by_name);
    campaign.expect("a campaign").cells.remove(0)
}

/// The totals of the runs of one bug.
#[derive(Default)]
struct Totals {
    runs: u64,
    failures: u64,
    messages: u64,
}

fn measure(change: &Change, bug: Option<&str>) -> Totals {
    let (mut cell, mut totals) = (default_cell(), Totals::default());
    let node = match change {
        Slow { .. } => "raft-full-slow",
        _ => "raft-full",
    };
    if let Slow {
        is_calibrated: true,
    } = change
    {
        let (options, mut calibrator) = (
            Calibrator::run_options(&cell.options),
            Calibrator::default(),
        );
        simulate(node, None, Seed(0), options, &mut |it| {
            calibrator.on_event(it);
        })
        .expect("a run");
        cell.timing = calibrator.finish().expect("a timing");
    }
    let failures = std::env::var("FAILURES").map(|it| it.parse().expect("a number of failures"));
    let failures = failures.unwrap_or(DEFAULT_FAILURES);
    while totals.runs < failures * MAX_RUNS_PER_FAILURE && totals.failures < failures {
        totals.runs += 1;
        let seed = Seed(totals.runs);
        let mut options = cell.draw_options(seed);
        if let Options(change) = change {
            change(&mut options);
        }
        let mut plan = Plan::generate(Vec::new(), seed, options).expect("a plan");
        if let Without(is_removed) = change {
            plan.faults.retain(|fault| !is_removed(fault));
        }
        let mut count_restarts = |event: &Event| {
            if let Event::Fault(it) = event
                && !it.is_start
                && matches!(it.spec.kind, Fault::Kill | Fault::Power)
            {
                totals.messages += RESTART_MESSAGES * it.spec.nodes.len() as u64;
            }
        };
        let report = simulate_plan(&plan, node, bug, &mut count_restarts).expect("a run");
        let mut verdicts = report.checks.iter().map(|check| check.verdict);
        totals.failures += u64::from(verdicts.any(|it| it == Verdict::Invalid));
        totals.messages += STARTUP_MESSAGES + report.stats.messages.all;
    }
    totals
}

fn main() {
    let selected = Vec::from_iter(std::env::args().skip(1).filter(|it| !it.starts_with('-')));
    let is_selected = |name: &str| selected.is_empty() || selected.iter().any(|it| it == name);
    for (name, change) in VARIANTS.iter().filter(|it| is_selected(it.0)) {
        println!("{name}");
        let mut log_costs = Vec::new();
        for bug in BUGS.lines() {
            let Totals {
                runs,
                failures,
                messages,
            } = measure(change, Some(bug));
            // A bug that was never found counts as half a failure.
            let cost = messages as f64 / (failures as f64).max(0.5);
            println!("  {bug:24} {failures:2} of {runs:3} runs fail, {cost:7.0} messages each");
            log_costs.push(cost.ln());
        }
        let mean = (log_costs.iter().sum::<f64>() / log_costs.len() as f64).exp();
        let Totals { runs, failures, .. } = measure(change, None);
        println!("  geometric mean {mean:.0}, false alarms in {failures} of {runs} runs");
    }
}
