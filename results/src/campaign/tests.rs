//! Tests for campaign verdicts, merge laws and truncated record files.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use proptest::prelude::*;

use super::*;

/// Builds records for three cells: a program under test, a known-bad control and a known-good
/// control. Each character is a run: `v` for valid, `u` for unknown, `i` for invalid and `-` for
/// missing.
pub(crate) fn sample_records(verdicts: [&str; 3]) -> Records {
    let cell = |(program, control): (&str, _)| Cell {
        program: program.to_owned(),
        workload: "echo".to_owned(),
        variant: String::new(),
        control,
        planned: 4,
        max_failure_rate: 0.0,
        has_faults: false,
    };
    let manifest = Manifest {
        name: "nightly".to_owned(),
        plan_hash: "plan".to_owned(),
        is_timed: false,
        cells: [
            ("mine", None),
            ("bad", Some(Invalid)),
            ("good", Some(Valid)),
        ]
        .map(cell)
        .into(),
        shard: Shard::WHOLE,
        ended: [Shard::WHOLE].into(),
        origin: Origin::default(),
    };
    let mut records = Records {
        manifest,
        runs: [].into(),
    };
    for (cell, letters) in verdicts.iter().enumerate() {
        for (number, letter) in (0..).zip(letters.chars()) {
            let Some(verdict) = "vui".find(letter).map(|at| [Valid, Unknown, Invalid][at]) else {
                continue;
            };
            let (id, cause) = (format!("{cell}{number}"), "lost-add".to_owned());
            records.insert(RunRecord {
                cell,
                number,
                id,
                verdict,
                cause,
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
        ("vv--", true, Valid),
        ("vi--", true, Invalid),
        ("----", true, Unknown),
    ] {
        let mut all = sample_records([runs, "iiii", "vvvv"]);
        (
            all.manifest.cells[0].max_failure_rate,
            all.manifest.is_timed,
        ) = (0.25, is_timed);
        assert_eq!(verdict(&all), expected, "{runs}");
    }
    let note = CampaignDocument::from_records(&sample_records(["-i--", "", ""])).cells[0].note();
    insta::assert_snapshot!(note, @"1 lost-add; missing runs: 1, 3 to 4");
    let mut timed = sample_records(["-i--", "", ""]);
    timed.manifest.is_timed = true;
    insta::assert_snapshot!(CampaignDocument::from_records(&timed).cells[0].note(), @"1 lost-add");
    let idle = CampaignDocument::from_records(&sample_records(["----", "", ""]));
    insta::assert_snapshot!(idle.cells[0].note(), @"no run was completed");
}

#[test]
fn anomaly_names_the_faults_that_only_its_runs_share() {
    let note = |runs: &str| {
        let mut all = sample_records([runs, "", ""]);
        for run in all.runs.values_mut() {
            let own = [
                (run.verdict == Invalid, "power"),
                (run.number == 0, "loss"),
                (true, "kill"),
            ];
            run.faults = own
                .iter()
                .filter(|it| it.0)
                .map(|it| it.1.to_owned())
                .collect();
        }
        CampaignDocument::from_records(&all).anomalies[0].common_faults_note()
    };
    insta::assert_snapshot!(note("iivi").expect("a note"), @"Faults in all 3 runs: power.");
    assert_eq!((note("ivvi"), note("iiii")), (None, None));
}

#[test]
fn truncated_file_keeps_complete_records() {
    let temp_dir = tempfile::tempdir().expect("create a temporary directory");
    let (dir, file) = (
        CampaignDir(temp_dir.path()),
        temp_dir.path().join(RECORDS_FILE),
    );
    dir.write(&sample_records(["vi", "", ""])).expect("written");
    let whole = std::fs::read_to_string(&file).expect("read");
    for end in 0..=whole.len() {
        std::fs::write(&file, &whole[..end]).expect("written");
        assert_eq!(
            dir.read().expect("read").runs.len(),
            whole[..end].matches('}').count()
        );
    }
}

#[test]
fn anomaly_is_fixed_only_if_its_cell_was_tested() {
    let document = |runs| CampaignDocument::from_records(&sample_records([runs, "iiii", "vvvv"]));
    for (before, now, expected) in [
        ("vvvv", "vivv", Some(ChangeStatus::New)),
        ("ivvv", "vivv", Some(ChangeStatus::StillFailing)),
        ("ivvv", "vvvv", Some(ChangeStatus::Fixed)),
        ("ivvv", "-v--", Some(ChangeStatus::NotTested)),
        ("uvvv", "vvvv", None),
    ] {
        let changes = Changes::new(Origin::default(), &document(before), &document(now)).changes;
        assert_eq!(
            changes.first().map(|it| it.status),
            expected,
            "{before} {now}"
        );
    }
}

proptest! {
    #[test]
    fn shard_selection_matches_enumeration(index in 1..6_u32, cell in 0..9_usize, ends: [u8; 2]) {
        let shard: Shard = format!("{index}/5").parse().expect("a shard");
        let numbers = u32::from(ends[0] % 20)..u32::from(ends[1] % 20);
        let all: Vec<u32> = numbers.clone().filter(|it| shard.contains(cell, *it)).collect();
        let expected = all.first().zip(all.last()).map(|(a, b)| ([*a, *b], all.len() as u32));
        prop_assert_eq!(shard.select(cell, numbers), expected);
    }

    #[test]
    fn merging_is_associative_commutative_and_idempotent(runs in prop::array::uniform3("[vui-]{4}")) {
        let [a, b, c] = [0, 1, 2].map(|at| {
            let mut part = sample_records([&runs[at], "", ""]);
            part.manifest.ended = [format!("{}/3", at + 1).parse().expect("a shard")].into();
            part
        });
        let merge = |one: &Records, other: &Records| one.clone().merge(other.clone()).expect("one plan");
        prop_assert_eq!(merge(&merge(&a, &b), &c), merge(&a, &merge(&b, &c)));
        prop_assert_eq!(merge(&a, &b), merge(&b, &a));
        prop_assert_eq!(&merge(&a, &a), &a);
        prop_assert_eq!(merge(&a, &b).manifest.missing_shards(), Vec::from_iter(c.manifest.ended));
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
        records.manifest.cells[0].has_faults = true;
        for run in records.runs.values_mut().take(with_faults) {
            run.faults.push("kill".to_owned());
            run.untested = run.verdict == Unknown;
        }
        assert_eq!(verdict(&records), expected, "{runs}");
    }
}
