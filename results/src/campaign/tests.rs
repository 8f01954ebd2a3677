//! Verdicts of campaigns, the laws of merging, and files that were cut off.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use proptest::prelude::*;

use super::*;

/// A program, a control that must fail and one that must pass; a letter is the verdict of a run.
pub(crate) fn records(verdicts: [&str; 3]) -> Records {
    let cell = |(program, control): (&str, _)| Cell {
        program: program.to_owned(),
        workload: "echo".to_owned(),
        variant: String::new(),
        control,
        planned: 4,
        max_failure_rate: 0.0,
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
            records.add(RunRecord {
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
    CampaignDocument::of(records).verdict
}

#[test]
fn controls_do_not_count_but_can_void() {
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
        assert_eq!(verdict(&records(runs)), expected, "{runs:?}");
    }
}

#[test]
fn thresholds_and_time_budgets() {
    for (runs, is_timed, expected) in [
        ("vivv", false, Valid),
        ("viiv", false, Invalid),
        ("viuv", false, Unknown),
        ("vv--", true, Valid),
        ("vi--", true, Invalid),
        ("----", true, Unknown),
    ] {
        let mut all = records([runs, "iiii", "vvvv"]);
        (
            all.manifest.cells[0].max_failure_rate,
            all.manifest.is_timed,
        ) = (0.25, is_timed);
        assert_eq!(verdict(&all), expected, "{runs}");
    }
    let note = CampaignDocument::of(&records(["-i--", "", ""])).cells[0].note();
    assert_eq!(note, "lost-add, first on run 2; missing runs: 1, 3 to 4");
}

#[test]
fn a_file_that_is_cut_off_anywhere_keeps_its_whole_records() {
    let place = tempfile::tempdir().expect("a directory");
    let (dir, file) = (CampaignDir(place.path()), place.path().join(RECORDS));
    dir.write(&records(["vi", "", ""])).expect("written");
    let whole = std::fs::read_to_string(&file).expect("read");
    for end in 0..=whole.len() {
        std::fs::write(&file, &whole[..end]).expect("written");
        assert_eq!(
            dir.read().expect("read").runs.len(),
            whole[..end].matches('}').count()
        );
    }
}

proptest! {
    #[test]
    fn merging_is_associative_commutative_and_idempotent(runs in prop::array::uniform3("[vui-]{4}")) {
        let [a, b, c] = [0, 1, 2].map(|at| {
            let mut part = records([&runs[at], "", ""]);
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
