//! Tests the transactional workloads with their reference nodes.

use std::collections::BTreeSet;

use checker::Level::{CursorStability, ReadAtomic, ReadCommitted, StrictSerializable};
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::{Availability, ConsistencyModels};

use crate::zoo::trial::{run_trial, trial_options};

#[test]
fn parses_comma_separated_models_and_aliases() {
    let levels = |text: &str| {
        text.parse::<ConsistencyModels>()
            .map(|models| models.levels().to_vec())
    };

    assert_eq!(levels("PL-2"), Ok(vec![ReadCommitted]));
    assert_eq!(
        levels("serializable , PL-SS,PL-1"),
        Ok(vec![StrictSerializable])
    );
    assert_eq!(
        levels("PL-CS,read-atomic"),
        Ok(vec![ReadAtomic, CursorStability])
    );

    let error = levels("read-comitted").expect_err("a typo");
    assert!(error.contains("did you mean read-committed"), "{error}");
}

/// Checks a partitioned, totally available store against `models`, and returns the anomaly kinds.
fn anomaly_kinds(models: &str) -> BTreeSet<String> {
    let options = RunOptions {
        availability: Some(Availability(1.0)),
        level: models.parse().ok(),
        ..trial_options("txn-rw-register", 2, &[Fault::Partition])
    };

    let report = run_trial("txn-rw-register", None, 1, options);
    report
        .checks
        .iter()
        .flat_map(|check| &check.anomalies)
        .map(|anomaly| anomaly.kind.to_string())
        .collect()
}

#[test]
fn available_store_survives_partitions_but_is_not_serializable() {
    assert_eq!(
        anomaly_kinds("read-uncommitted,read-committed"),
        BTreeSet::new()
    );

    for models in ["serializable", "read-committed,cursor-stability"] {
        assert!(anomaly_kinds(models).contains("lost-update"), "{models}");
    }
}
