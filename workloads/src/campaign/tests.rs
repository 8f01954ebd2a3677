//! Tests of campaign expansion, scheduling and error reporting.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use proptest::prelude::*;

use super::*;
use crate::fault::Fault;
use crate::options::NemesisTarget;
use crate::random::Seed;
use crate::scenario::{FaultEnd, FaultStart};
use crate::{RunOptions, resolve_built_in, resolve_scenario};

const PROGRAMS: &str = "[[program]]\nname = 'a'\nbin = './a'\n[[program]]\nname = 'b'\nbin = './b'";
const RUN: &str =
    "workload = 'broadcast'\nnode_count = [3, 5]\nnemesis = ['partition', 'kill', 'loss']";

fn parse(head: &str, run: &str) -> Result<Campaign, String> {
    let text = format!("[campaign]\nname = 'n'\n{head}\n{PROGRAMS}\n[[run]]\n{run}");
    Campaign::parse(&text, Seed(1), &resolve_built_in).map_err(|errors| errors.to_string())
}

/// Returns the program, the variant and the number of runs of each cell.
fn describe_cells(head: &str) -> Vec<String> {
    let mut descriptions = Vec::new();
    for cell in parse(head, RUN).expect("a campaign").cells {
        let program = cell.program.name;
        descriptions.push(format!("{program} {} {}", cell.variant, cell.planned_runs));
    }
    descriptions
}

#[test]
fn expands_lists_and_appends_controls() {
    assert_eq!(
        describe_cells("seeds = 2"),
        [
            "a node_count=3 2",
            "a node_count=5 2",
            "b node_count=3 2",
            "b node_count=5 2",
            "no-gossip  5",
            "reference  3",
        ]
    );
    assert_eq!(
        describe_cells("seeds = 2\nmust_fail = 'a'"),
        [
            "b node_count=3 2",
            "b node_count=5 2",
            "a node_count=3 2",
            "a node_count=5 2",
            "reference  3",
        ]
    );
}

#[test]
fn runs_are_independent_and_cover_fault_subsets() {
    let few = parse("seeds = 3", &RUN.replace("3, 5", "5")).expect("a campaign");
    let many = parse("seeds = 99", RUN).expect("a campaign");
    assert_eq!(few.plan_run(0, 2), many.plan_run(1, 2));
    assert_ne!(many.plan_run(0, 2).id, many.plan_run(1, 2).id);
    let subsets: BTreeSet<_> = (0..99)
        .map(|number| many.plan_run(0, number).options.nemesis)
        .collect();
    assert_eq!(subsets.len(), 8);
}

#[test]
fn shares_time_fairly_and_favors_failing_cells() {
    let campaign = parse("time_budget = 1", RUN).expect("a campaign");
    let mut schedule = CampaignScheduler::new(&campaign, |cell, _| cell < 4, &BTreeSet::new());

    // Cells 0 and 1 belong to a fast program, and cells 2 and 3 to a slow one.
    let mut runs = [0; 4];
    for _ in 0..220 {
        let (cell, _) = schedule.start_next(false).expect("a run");
        runs[cell] += 1;
        let has_failed = cell == 1;
        let wall_ms = if cell < 2 { 1 } else { 10 };
        schedule.finish_run(cell, has_failed, wall_ms);
    }

    assert!(runs[0] > 5, "{runs:?}");
    assert!(runs[1] > 10 * runs[0], "{runs:?}");
    assert_eq!(runs[2..], [10, 10]);
    assert_eq!(schedule.start_next(true), None);
}

#[test]
fn reports_invalid_campaign_files() {
    for (head, run, expected) in [
        ("seeds = 5000000", RUN, "is limited to"),
        ("must_fail = 'c'", RUN, "unknown program `c`"),
        ("must_fail = 'a'\nmust_pass = 'b'", RUN, "nothing to test"),
        (
            "",
            "workload = ['echo', 'brodcast']",
            "did you mean broadcast?",
        ),
        (
            "",
            "workload = 'echo'\nnodecount = 3",
            "did you mean `node_count`?",
        ),
        (
            "",
            "workload = 'echo'\nnode_count = [3, 'x']",
            "`node_count`: expected an integer",
        ),
        (
            "",
            "workload = 'echo'\nnode_count = [3, 0]",
            "`node_count`:",
        ),
        ("", "rate = 1", "missing key `workload`"),
    ] {
        let error = parse(head, run).expect_err(expected);
        assert!(error.contains(expected), "{error}");
        assert_eq!(error.matches(", column").count(), 1, "{error}");
    }
}

proptest! {
    #[test]
    fn results_affect_only_run_order(
        results in prop::collection::vec((any::<bool>(), 0..99u64), 20),
    ) {
        static CAMPAIGN: OnceLock<Campaign> = OnceLock::new();
        let campaign = CAMPAIGN.get_or_init(|| parse("seeds = 3", RUN).expect("a campaign"));
        let mut schedule = CampaignScheduler::new(campaign, |_, _| true, &BTreeSet::new());
        let mut done = BTreeSet::new();
        for (has_failed, wall_ms) in results {
            let (cell, number) = schedule.start_next(false).expect("a run");
            prop_assert!(number < campaign.cells[cell].planned_runs);
            let is_new = done.insert((cell, number));
            prop_assert!(is_new);
            schedule.finish_run(cell, has_failed, wall_ms);
        }
        prop_assert_eq!(schedule.start_next(false), None);
    }
}

#[test]
fn accepts_workload_alias() {
    let run = "workload = 'counter'\n[[program]]\nname = 'c'\nbin = './c'\nworkloads = ['counter']";
    let cells = parse("seeds = 2", run).expect("a campaign").cells;
    let cell = cells.iter().find(|cell| cell.program.name == "c");
    assert_eq!(cell.expect("a cell").options.workload, "g-counter");
}

/// Returns the profile of a scenario with three events and a timeout of 20 s.
fn usual_profile() -> Profile {
    Profile {
        event_counts: [("a".into(), 1), ("b".into(), 10), ("c".into(), 1000)].into(),
        timeouts_s: vec![20],
        time_slices_per_s: 10.0,
        has_named_leader: true,
        work_s: 12.0,
        ..Profile::default()
    }
}

/// Returns the options of the first runs of such a scenario.
fn searched_options(keys: &str) -> Vec<RunOptions> {
    options_for_profile(keys, usual_profile())
}

fn searched_campaign(keys: &str, profile: Profile) -> Campaign {
    let text = format!(
        "campaign = {{ name = 'n', time_budget = 1 }}
        [[run]]
        workload = 'redis-sentinel'
        nemesis = ['kill', 'loss', 'pause']
        {keys}"
    );
    let mut campaign = Campaign::parse(&text, Seed(1), &resolve_built_in).expect("a campaign");
    campaign.cells[0].profile = Some(profile);
    campaign
}

fn options_for_profile(keys: &str, profile: Profile) -> Vec<RunOptions> {
    let campaign = searched_campaign(keys, profile);
    (0..180)
        .map(|number| campaign.plan_run(0, number).options)
        .collect()
}

/// Returns the runs of a search that belong to the table of roles and faults, or are combined.
fn simple_options() -> Vec<RunOptions> {
    searched_options("").into_iter().step_by(2).collect()
}

#[test]
fn slow_server_gets_many_aimed_faults_in_its_second_run() {
    let runs = searched_options("");

    let aimed = runs[..12].iter().filter(|run| run.nemesis_after.is_some());
    assert_eq!(aimed.count(), 3);
    let period_s = runs[1].nemesis_interval + runs[1].nemesis_duration.expect("a duration");
    assert!(runs[1].nemesis_after.is_some() && 4.0 * period_s <= runs[1].time_limit);
}

#[test]
fn runs_are_longer_if_the_first_operation_succeeds_late() {
    let shortest_s = |keys: &str, warm_up_s: f64| {
        let profile = Profile {
            time_slices_per_s: 10.0,
            work_s: 10.0,
            warm_up_s,
            ..Profile::default()
        };
        let runs = options_for_profile(keys, profile);
        let simple = runs.iter().step_by(2).filter(|run| run.rounds.is_none());
        simple.map(|run| run.time_limit).fold(f64::MAX, f64::min)
    };

    assert_eq!(shortest_s("", 6.0), 3.0 * shortest_s("", 1.0));
    assert_eq!(shortest_s("time_limit = 10", 6.0), 10.0);
}

#[test]
fn harsh_runs_on_a_cluster_have_many_long_faults() {
    let runs = searched_options("");

    let mut op_counts = Vec::new();
    let second_runs = runs.iter().skip(1).step_by(2);
    for options in second_runs.filter(|options| options.nemesis_after.is_none()) {
        let outage_s = options.nemesis_duration.expect("a duration");
        assert!(outage_s >= 3.0 && options.time_limit >= 5.0 * outage_s);
        assert!(options.stop_on_violation && !options.nemesis.is_empty());
        op_counts.push(options.rate * options.time_limit);
    }
    assert_eq!(op_counts.len(), 90 - 6, "six give way to aimed runs");
    assert!(op_counts.iter().any(|count| *count > 5000.0));
    assert!(op_counts.iter().all(|count| *count < 21_000.0));
}

#[test]
fn tries_every_aim_before_repeating_one() {
    // Each of the three events gets a pause, and a kill with three targets.
    let aims: BTreeSet<_> = searched_options("")
        .into_iter()
        .filter_map(|options| {
            Some((
                options.nemesis_after?,
                options.nemesis,
                options.nemesis_target,
            ))
        })
        .take(12)
        .collect();

    assert_eq!(aims.len(), 12);
}

/// Returns the start and the length of each fault that the campaign has added to the scenario.
fn added_faults(options: &RunOptions) -> Vec<(f64, f64)> {
    let mut faults = Vec::new();
    for added in &resolve_scenario(options).unwrap().faults[1..] {
        let (FaultStart::Seconds(at_s) | FaultStart::Sync(at_s)) = &added.start else {
            panic!("expected a time")
        };
        let FaultEnd::Seconds(for_s) = &added.end else {
            panic!("expected a duration")
        };
        faults.push((*at_s, *for_s));
    }
    faults
}

#[test]
fn dense_runs_precede_long_faults_and_all_fit_into_their_runs() {
    // Two processes and the leader are killed and paused, all nodes killed, and a client paused.
    let row_count = 3 * 2 + 2;
    let runs = simple_options();

    for (number, options) in runs[..2 * row_count].iter().enumerate() {
        let faults = added_faults(options);
        let (at_s, for_s) = faults[faults.len() - 1];
        assert_eq!(options.nemesis, []);
        assert!(at_s < 12.0 && at_s + for_s < options.time_limit);
        if number < row_count {
            assert!(faults.len() >= 3 && faults[0].1 <= 1.0, "{faults:?}");
        } else {
            assert_eq!((faults.len(), for_s), (1, 40.0));
        }
    }
}

#[test]
fn table_goes_on_where_earlier_campaigns_have_stopped() {
    let mut campaign = searched_campaign("", usual_profile());
    let table = campaign.injections(0);

    campaign.cells[0].guidance.tested = table[..5].to_vec();

    assert_eq!(campaign.injections(0), [&table[5..], &table[..5]].concat());
    assert_eq!(campaign.plan_run(0, 0).injection.as_ref(), Some(&table[5]));
}

#[test]
fn few_runs_have_the_faults_of_an_accepted_finding() {
    let mut campaign = searched_campaign("", usual_profile());
    let table = campaign.injections(0);
    let count_kills = |campaign: &Campaign| {
        let runs = (0..200).map(|number| campaign.plan_run(0, number));
        runs.filter(|run| run.faults().contains(&Fault::Kill))
            .count()
    };
    campaign.cells[0].guidance.tested.clone_from(&table);
    let usual = count_kills(&campaign);

    campaign.cells[0].guidance.accepted = vec![vec![Fault::Kill]];

    let kept = count_kills(&campaign);
    assert!(kept > 0 && 4 * kept < usual, "{kept} of {usual}");
}

#[test]
fn search_keeps_the_options_of_the_user() {
    for options in searched_options("time_limit = 7\nnemesis_after = 'x'") {
        assert_eq!(options.time_limit, 7.0);
        assert_eq!(options.nemesis_after.as_deref(), Some("x"));
    }
}

#[test]
fn search_aims_at_the_leader_only_if_the_adapter_names_one() {
    for has_named_leader in [false, true] {
        let profile = Profile {
            has_named_leader,
            work_s: 12.0,
            ..Profile::default()
        };

        let aims_at_leader = options_for_profile("", profile)
            .iter()
            .any(|options| options.nemesis_target.contains(&NemesisTarget::Leader));

        assert_eq!(aims_at_leader, has_named_leader);
    }
}
