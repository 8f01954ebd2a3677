//! Tests for campaign verdicts, merge laws and truncated record files.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use proptest::prelude::*;

use super::records::SelectedRuns;
use super::*;
use crate::document::FindingKey;

/// Builds records for three cells: a program under test, a known-bad control and a known-good
/// control. Each character is a run: `v` for valid, `u` for unknown, `i` for invalid, `d` for a
/// worker that died and `-` for missing.
pub(crate) fn sample_records(verdicts: [&str; 3]) -> Records {
    let cell = |program: &str, control| Cell {
        program: program.to_owned(),
        workload: "echo".to_owned(),
        variant: String::new(),
        options_hash: String::new(),
        control,
        planned: 4,
        max_failure_rate: 0.0,
        faults: Vec::new(),
        excluded_faults: Vec::new(),
    };
    let manifest = Manifest {
        budget: None,
        name: "nightly".to_owned(),
        plan_hash: "plan".to_owned(),
        is_timed: false,
        cells: vec![
            cell("mine", None),
            cell("bad", Some(Invalid)),
            cell("good", Some(Valid)),
        ],
        injections: Vec::new(),
        seed: default_seed(),
        accepted: Vec::new(),
        accepted_file: String::new(),
        memory: None,
        retests: [].into(),
        shard: Shard::WHOLE,
        ended: [Shard::WHOLE].into(),
        origin: Origin::default(),
    };

    let mut records = Records::new(manifest);
    for (cell, letters) in verdicts.iter().enumerate() {
        for (number, letter) in (0..).zip(letters.chars()) {
            let verdict = match letter {
                'v' => Valid,
                'u' | 'd' => Unknown,
                'i' => Invalid,
                _ => continue,
            };
            records.insert(RunRecord {
                cell,
                number,
                id: format!("{cell}{number}"),
                plan_hash: format!("plan{number}"),
                verdict,
                machine_failed: letter == 'd',
                symptom: FindingKey::from_kind("lost-add"),
                ..RunRecord::default()
            });
        }
    }
    records
}

fn verdict(records: &Records) -> Verdict {
    CampaignDocument::from_records(records).verdict
}

#[test]
fn only_a_failure_can_explain_missing_runs() {
    for (runs, reason) in [("vi--", "--fail-fast"), ("vv--", "missing")] {
        let campaign = CampaignDocument::from_records(&sample_records([runs, "iiii", "vvvv"]));
        assert!(campaign.summary.contains(reason), "{}", campaign.summary);
    }
}

#[test]
fn misbehaving_control_makes_verdict_unknown() {
    for (runs, expected) in [
        (["vvvv", "vviv", "vvvv"], Valid),
        (["vivv", "iiii", "vvvv"], Invalid),
        (["vuvv", "iiii", "vvvv"], Unknown),
        (["vv-v", "iiii", "vvvv"], Unknown),
        (["vvvv", "vv--", "vvvv"], Unknown),
        (["vivv", "vvuv", "vvvv"], Unknown),
        (["vivv", "iiii", "vivv"], Unknown),
        (["vvvv", "iiii", "uuuu"], Unknown),
        (["vvvv", "iiii", "vddd"], Unknown),
        (["vivv", "dddd", "vvvv"], Invalid),
    ] {
        assert_eq!(verdict(&sample_records(runs)), expected, "{runs:?}");
    }
}

#[test]
fn verdict_respects_failure_rate_and_time_budget() {
    for (runs, is_timed, expected) in [
        ("vivv", false, Valid),
        ("viiv", false, Invalid),
        ("viuv", false, Unknown),
        ("vdvv", false, Unknown),
        ("vvd-", true, Unknown),
        ("vv--", true, Valid),
        ("vi--", true, Invalid),
        ("----", true, Unknown),
    ] {
        let mut records = sample_records([runs, "iiii", "vvvv"]);
        records.manifest.cells[0].max_failure_rate = 0.25;
        records.manifest.is_timed = is_timed;
        assert_eq!(verdict(&records), expected, "{runs}");
    }
}

#[test]
fn note_lists_missing_runs_unless_there_is_a_time_budget() {
    let note = |records: &Records| CampaignDocument::from_records(records).cells[0].remarks();

    let mut records = sample_records(["-i--", "", ""]);
    insta::assert_snapshot!(note(&records), @"missing runs: 1, 3 to 4");

    records.manifest.is_timed = true;
    assert_eq!(note(&records), "");

    let idle = sample_records(["----", "", ""]);
    insta::assert_snapshot!(note(&idle), @"no run was completed");
}

#[test]
fn runs_with_other_targets_are_counted_separately() {
    let mut records = sample_records(["iiii", "", ""]);
    let events = [Some("sync"), None, Some("sync"), Some("rename")];
    for (run, event) in records.runs.values_mut().zip(events) {
        run.faults = vec!["power".to_owned()];
        run.event = event.map(str::to_owned);
    }

    let document = CampaignDocument::from_records(&records);

    let triggers = Vec::from_iter(document.anomalies[0].triggers.iter().map(Trigger::describe));
    assert_eq!(
        triggers,
        ["power just after `sync` (2 runs, and 2 more with power)"]
    );
}

#[test]
fn truncated_file_keeps_complete_records() {
    let temp_dir = tempfile::tempdir().expect("create a temporary directory");
    let dir = CampaignDir(temp_dir.path());
    let file = temp_dir.path().join(RECORDS_FILE);
    dir.write(&sample_records(["vi", "", ""])).expect("written");
    let whole = std::fs::read_to_string(&file).expect("read");
    for end in 0..=whole.len() {
        std::fs::write(&file, &whole[..end]).expect("written");
        // A record is complete without its newline.
        let newlines = whole.match_indices('\n');
        assert_eq!(
            dir.read().expect("read").runs.len(),
            newlines.filter(|(index, _)| *index <= end).count()
        );
    }
}

#[test]
fn anomaly_is_fixed_only_if_its_plan_has_passed() {
    let records = |runs| sample_records([runs, "iiii", "vvvv"]);
    for (before, now, expected) in [
        ("vvvv", "vivv", Some(ChangeStatus::New)),
        ("ivvv", "vivv", Some(ChangeStatus::StillFailing)),
        ("ivvv", "vvvv", Some(ChangeStatus::Fixed)),
        ("ivvv", "-vvv", Some(ChangeStatus::NotTested)),
        ("ivvv", "uvvv", Some(ChangeStatus::NotTested)),
        ("uvvv", "vvvv", None),
    ] {
        let changes = Changes::new(&Memory::after(&records(before)), &records(now)).changes;
        assert_eq!(
            changes.first().map(|change| change.status),
            expected,
            "{before} {now}"
        );
    }
}

#[test]
fn failed_baseline_is_fixed_only_under_the_same_options() {
    let mut before = sample_records(["i---", "iiii", "vvvv"]);
    for run in before.runs.values_mut().filter(|run| run.cell == 0) {
        run.is_baseline = true;
    }
    let mut now = sample_records(["-vvv", "iiii", "vvvv"]);
    let status = |now: &Records| Changes::new(&Memory::after(&before), now).changes[0].status;
    assert_eq!(status(&now), ChangeStatus::Fixed);

    now.manifest.cells[0].options_hash = "other".to_owned();
    assert_eq!(status(&now), ChangeStatus::NotTested);
}

/// Returns the records of a campaign in which only `shard` has finished.
fn finished_shard(shard: &str, runs: &str) -> Records {
    let mut records = sample_records([runs, "", ""]);
    records.manifest.ended = [shard.parse().expect("a shard")].into();
    records
}

fn merge(left: &Records, right: &Records) -> Records {
    left.clone().merge(right.clone()).expect("one plan")
}

proptest! {
    #[test]
    fn shard_selection_matches_enumeration(
        index in 1..6_u32,
        cell in 0..9_usize,
        start in 0..20_u32,
        end in 0..20_u32,
    ) {
        let shard: Shard = format!("{index}/5").parse().expect("a shard");
        let numbers: Vec<u32> = (start..end)
            .filter(|number| shard.contains(cell, *number))
            .collect();
        let expected = numbers.last().map(|&last| SelectedRuns {
            first: numbers[0],
            last,
            count: numbers.len() as u32,
        });

        prop_assert_eq!(shard.select(cell, start..end), expected);
    }

    #[test]
    fn merging_is_associative_commutative_and_idempotent(
        runs in prop::array::uniform3("[vuid-]{4}"),
    ) {
        let a = finished_shard("1/3", &runs[0]);
        let b = finished_shard("2/3", &runs[1]);
        let c = finished_shard("3/3", &runs[2]);

        prop_assert_eq!(merge(&merge(&a, &b), &c), merge(&a, &merge(&b, &c)));
        prop_assert_eq!(merge(&a, &b), merge(&b, &a));
        prop_assert_eq!(&merge(&a, &a), &a);

        let missing = merge(&a, &b).manifest.missing_shards();
        prop_assert_eq!(missing, Vec::from_iter(c.manifest.ended));
    }
}

#[test]
fn coverage_is_judged_over_the_runs_with_faults() {
    for (runs, with_faults, expected) in [
        ("uvuu", 4, Valid),
        ("uuvv", 2, Unknown),
        ("vvvv", 0, Unknown),
        ("uiuu", 4, Invalid),
    ] {
        let mut records = sample_records([runs, "iiii", "vvvv"]);
        records.manifest.cells[0].faults = vec!["kill".to_owned()];
        for run in records.runs.values_mut().take(with_faults) {
            run.faults.push("kill".to_owned());
            run.untested = run.verdict == Unknown;
        }
        assert_eq!(verdict(&records), expected, "{runs}");
    }
}

#[test]
fn campaign_whose_single_faults_mostly_miss_does_not_pass() {
    for (runs, untested, expected) in [("uvuv", 2, Valid), ("uvuu", 3, Unknown)] {
        let mut records = sample_records([runs, "iiii", "vvvv"]);
        for run in records.runs.values_mut() {
            run.untested = run.verdict == Unknown;
            run.injection = Some(workloads::campaign::Injection {
                role: "server".to_owned(),
                fault: workloads::fault::Fault::Kill,
                pattern: workloads::campaign::Pattern::Short,
            });
        }

        let document = CampaignDocument::from_records(&records);

        assert_eq!(document.verdict, expected);
        assert_eq!(
            document.summary,
            format!("0 of 4 runs failed, {untested} tested too little.")
        );
    }
}

#[test]
fn untested_runs_excuse_no_failure() {
    let mut records = sample_records(["uiuu", "iiii", "vvvv"]);
    records.manifest.cells[0].max_failure_rate = 0.25;
    for run in records.runs.values_mut() {
        run.untested = run.verdict == Unknown;
    }
    assert_eq!(verdict(&records), Invalid);
}

#[test]
fn repeated_run_replaces_one_whose_worker_died() {
    let repeated = finished_shard("1/1", "vuiv");
    assert_eq!(merge(&finished_shard("1/1", "dddd"), &repeated), repeated);
}

#[test]
fn timed_campaign_that_lost_a_record_does_not_pass() {
    let temp_dir = tempfile::tempdir().expect("create a temporary directory");
    let dir = CampaignDir(temp_dir.path());
    let mut records = sample_records(["iv--", "iiii", "vvvv"]);
    records.manifest.is_timed = true;
    dir.write(&records).expect("written");

    let file = temp_dir.path().join(RECORDS_FILE);
    let text = std::fs::read_to_string(&file).expect("read");
    std::fs::write(&file, &text[1..]).expect("written");

    assert_eq!(verdict(&dir.read().expect("read")), Unknown);
}
