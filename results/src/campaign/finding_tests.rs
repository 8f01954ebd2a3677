//! Tests for the identity of findings, their acceptance, and their way through several campaigns.

use checker::Verdict;
use proptest::prelude::*;
use workloads::campaign::AcceptedFinding;
use workloads::fault::Fault;

use super::tests::sample_records;
use super::*;
use crate::document::FindingKey;

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(str::to_owned).collect()
}

fn diagnosis(faults: Vec<String>) -> Option<Diagnosis> {
    Some(Diagnosis {
        faults,
        recovers_after_s: None,
    })
}

/// Returns a campaign with a run for each text, such as `kill loss > kill`. That has the enabled
/// faults, and the needed ones if the run has failed.
fn campaign(runs: [&str; 4]) -> Records {
    let mut records = sample_records(["vvvv", "iiii", "vvvv"]);
    for (run, text) in records.runs.values_mut().zip(runs) {
        run.faults = words(text);
        if let Some((enabled, needed)) = text.split_once('>') {
            run.verdict = Verdict::Invalid;
            run.faults = words(enabled);
            run.diagnosis = diagnosis(words(needed));
        }
    }
    records
}

fn findings(records: &Records) -> Vec<String> {
    let anomalies = CampaignDocument::from_records(records).anomalies;
    let describe = |count: &AnomalyCount| format!("{} {}", count.runs, count.finding);
    anomalies.iter().map(describe).collect()
}

fn accept(records: &mut Records, faults: &[Fault]) {
    records.manifest.accepted.push(AcceptedFinding {
        anomaly: "lost-add".to_owned(),
        faults: faults.to_vec(),
        ..AcceptedFinding::default()
    });
}

#[test]
fn run_counts_under_the_fewest_faults_that_explain_it() {
    let records = campaign([
        "kill loss > kill loss",
        "kill loss pause > pause",
        "kill power > kill",
        "power > power",
    ]);

    assert_eq!(
        findings(&records),
        ["3 lost-add under kill", "1 lost-add under power"]
    );
}

#[test]
fn fault_without_an_effect_explains_nothing() {
    let mut records = campaign(["kill > kill", "kill power > power", "", ""]);
    assert_eq!(findings(&records), ["2 lost-add under kill"]);

    records.runs.get_mut(&(0, 1)).unwrap().effective_faults = Some(words("power"));

    assert_eq!(
        findings(&records),
        ["1 lost-add under kill", "1 lost-add under power"]
    );
}

#[test]
fn run_counts_only_under_an_anomaly_that_it_has() {
    let mut records = campaign(["loss > loss"; 4]);
    let [lost, phantom] = ["lost-add", "phantom-add"].map(FindingKey::from_kind);
    let first = records.runs.get_mut(&(0, 0)).unwrap();
    first.anomalies = [(lost, String::new()), (phantom.clone(), String::new())].into();
    records.runs.get_mut(&(0, 3)).unwrap().symptom = phantom;

    assert_eq!(
        findings(&records),
        ["3 lost-add under loss", "1 phantom-add under loss"]
    );
}

#[test]
fn campaign_passes_with_only_accepted_findings() {
    for (runs, accepted, expected) in [
        (
            ["power > power", "kill", "", ""],
            &[Fault::Power][..],
            Verdict::Valid,
        ),
        (
            ["power > power", "kill > kill", "", ""],
            &[Fault::Power],
            Verdict::Invalid,
        ),
        (
            ["power >", "kill", "", ""],
            &[Fault::Power],
            Verdict::Invalid,
        ),
        (["power >", "kill", "", ""], &[], Verdict::Valid),
        (["power >"; 4], &[], Verdict::Unknown),
    ] {
        let mut records = campaign(runs);
        accept(&mut records, accepted);
        assert_eq!(
            CampaignDocument::from_records(&records).verdict,
            expected,
            "{runs:?}"
        );
    }
}

#[test]
fn accepted_finding_that_no_run_has_is_listed() {
    let mut records = campaign(["power > power", "kill", "", ""]);
    accept(&mut records, &[Fault::Kill]);
    accept(&mut records, &[Fault::Power]);

    let not_found = CampaignDocument::from_records(&records).not_found;

    assert_eq!(not_found, records.manifest.accepted[..1]);
}

#[test]
fn finding_stays_open_until_its_plan_has_run_again() {
    let memory = Memory::after(&campaign(["", "", "", "kill > kill"]));
    for (runs, verdict, open) in [("vvv-", Verdict::Unknown, 1), ("vvvv", Verdict::Valid, 0)] {
        let mut records = sample_records([runs, "iiii", "vvvv"]);
        records.manifest.is_timed = true;
        records.manifest.memory = Some(memory.clone());
        records.manifest.retests = ["plan3".to_owned()].into();

        assert_eq!(CampaignDocument::from_records(&records).verdict, verdict);
        assert_eq!(Memory::after(&records).cells[0].findings.len(), open);
    }
}

#[test]
fn self_check_of_another_workload_claims_nothing() {
    let mut records = sample_records(["vvvv", "iiii", "vvvv"]);
    let describe = |records: &Records| CampaignDocument::from_records(records).describe_controls();
    insta::assert_snapshot!(describe(&records).unwrap(), @"2 of 2 self-checks passed.");

    records.manifest.cells[0].workload = "mine.toml".to_owned();
    insta::assert_snapshot!(describe(&records).unwrap(), @"No self-check covers mine.toml.");
}

proptest! {
    /// The oracle is a campaign in which every failure is diagnosed.
    #[test]
    fn findings_do_not_depend_on_the_order_of_the_runs(
        masks in prop::collection::vec((0..8_u8, 0..8_u8), 8),
        order in Just(Vec::from_iter(0..8_usize)).prop_shuffle(),
    ) {
        let kinds = |mask: u8| {
            let mut bits = [1, 2, 4].into_iter();
            let mut names = words("kill loss pause");
            names.retain(|_| bits.next().is_some_and(|bit| mask & bit != 0));
            names
        };
        let mut oracle = sample_records(["", "", ""]);
        oracle.manifest.cells[0].planned = 8;
        let mut records = oracle.clone();
        let mut known = KnownFailures::default();

        for number in order {
            let (enabled, needed) = masks[number];
            let mut run = RunRecord {
                number: number as u32,
                id: number.to_string(),
                verdict: Verdict::Invalid,
                faults: kinds(enabled),
                diagnosis: diagnosis(kinds(enabled & needed)),
                ..RunRecord::default()
            };
            oracle.insert(run.clone());
            if !known.is_new(&run) {
                run.diagnosis = None;
            }
            records.insert(run.clone());
            known.insert(&run, &records);
        }

        prop_assert_eq!(findings(&records), findings(&oracle));
    }
}
