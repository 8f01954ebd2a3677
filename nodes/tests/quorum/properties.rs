//! Property tests: the store is linearizable under random faults, and available while a majority is
//! up.

use nodes::quorum::{QUORUM_BUGS, Reply};
use proptest::prelude::*;

use crate::history::{NOT_LINEARIZABLE, find_violations};
use crate::network::{FaultConfig, Network};

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 1000,
        failure_persistence: None,
        ..Default::default()
    })]

    #[test]
    fn store_is_linearizable_under_random_faults(
        seed: u64,
        replicas in 1usize..=5,
        loss in prop::sample::select(&[0, 2, 10, 30][..]),
        crash in prop::sample::select(&[0, 1, 3][..]),
        delay_ms in prop::sample::select(&[1, 20, 300, 900][..]),
    ) {
        let mut network = Network::new(replicas, None, seed);
        network.faults = FaultConfig { loss, crash, max_delay_ms: delay_ms };
        network.run(4, 12, 2);
        let seen = find_violations(&network.history);
        prop_assert!(seen.is_empty(), "{seen:?}");
    }

    #[test]
    fn all_operations_succeed_with_majority_up(seed: u64, down in 0usize..=2) {
        let mut network = Network::new(5, None, seed);
        network.faults.max_delay_ms = 100;
        (0..down).for_each(|machine| network.crash(machine));
        network.run(4, 12, 2);
        for operation in &network.history {
            let reply = operation.returned.as_ref().map(|(_, reply)| reply);
            let is_answered = reply.is_some_and(|r| !matches!(r, Reply::NoQuorum { .. }));
            prop_assert!(is_answered, "{operation:?}");
        }
    }
}

#[test]
fn random_faults_expose_every_bug() {
    for bug in QUORUM_BUGS {
        let caught = |seed: &u64| {
            let mut network = Network::new(3, Some(bug.name), *seed);
            network.faults = FaultConfig {
                loss: 20,
                crash: 0,
                max_delay_ms: 300,
            };
            network.run(4, 12, 1);
            find_violations(&network.history).contains(NOT_LINEARIZABLE)
        };
        let count = (0..100).filter(caught).count();
        println!("{}: {count} of 100", bug.name);
        assert!(count > 0, "{}: {count} of 100", bug.name);
    }
}
