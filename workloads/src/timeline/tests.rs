//! Tests the start and the expiry of excuses.

use hardware::{DiskHit, DiskMode};
use proptest::prelude::*;

use super::*;
use crate::event::{NodeEvent, NodeEventKind};
use crate::fault::Fault;

const SECOND_NS: u64 = 1_000_000_000;

fn new_timeline() -> FaultTimeline {
    let scenario = crate::scenario_by_name("broadcast").expect("the workload is built in");
    let layout = scenario
        .layout(&scenario.options)
        .expect("the defaults are valid");
    FaultTimeline::new(&scenario.options, layout.disk_users())
}

fn fault_event(time_s: u64, id: usize, kind: Fault, is_start: bool) -> Event {
    Event::Fault(FaultEvent {
        time_ns: time_s * SECOND_NS,
        id,
        is_start,
        spec: Box::new(FaultSpec::new(kind, vec!["n0".to_owned()])),
    })
}

fn node_event(time_s: u64, kind: NodeEventKind) -> Event {
    Event::Node(NodeEvent {
        time_ns: time_s * SECOND_NS,
        node: "n0".into(),
        kind,
    })
}

/// Returns a timeline in which a disk fault has hit n0 at 1 s, and is still active.
fn after_disk_hit(mode: DiskMode) -> FaultTimeline {
    let hit = DiskHit {
        fault: 0,
        mode,
        path: "log".to_owned(),
        offset: 0,
        is_text_log: false,
    };
    let mut timeline = new_timeline();
    timeline.on_event(&fault_event(1, 0, Fault::from_disk_mode(mode), true));
    timeline.on_event(&node_event(1, NodeEventKind::DiskFault(Box::new(hit))));
    timeline
}

#[test]
fn disk_error_excuses_its_node_until_soon_after_its_end() {
    let mut timeline = after_disk_hit(DiskMode::Write);
    assert!(timeline.disks().may_stop("n0", 50 * SECOND_NS));
    assert!(!timeline.disks().may_stop("n1", 50 * SECOND_NS));

    timeline.on_event(&fault_event(60, 0, Fault::DiskError, false));
    timeline.on_event(&node_event(65, NodeEventKind::Starting(2)));

    assert!(timeline.disks().may_stop("n0", 69 * SECOND_NS));
    assert!(!timeline.disks().may_stop("n0", 70 * SECOND_NS));
}

#[test]
fn corruption_excuses_its_node_after_each_start() {
    let mut timeline = after_disk_hit(DiskMode::Flip);
    timeline.on_event(&fault_event(2, 0, Fault::Corrupt, false));
    assert!(!timeline.disks().may_stop("n0", 30 * SECOND_NS));

    timeline.on_event(&node_event(40, NodeEventKind::Starting(3)));

    assert!(timeline.disks().may_stop("n0", 49 * SECOND_NS));
    assert!(!timeline.disks().may_stop("n0", 50 * SECOND_NS));
}

#[test]
fn slow_disk_is_no_reason_to_stop() {
    let timeline = after_disk_hit(DiskMode::Slow(100));

    assert!(!timeline.disks().may_stop("n0", SECOND_NS));
}

#[test]
fn excuse_of_every_kind_of_fault_expires() {
    for &kind in Fault::ALL {
        let mut timeline = new_timeline();
        assert_eq!(timeline.excused_until_ns(), 0);

        timeline.on_event(&fault_event(1, 0, kind, true));
        timeline.on_event(&fault_event(2, 0, kind, false));

        assert_eq!(timeline.excused_until_ns(), 12 * SECOND_NS, "{kind}");
        assert_eq!(timeline.excuses(11 * SECOND_NS).count(), 1, "{kind}");
        assert_eq!(timeline.excuses(12 * SECOND_NS).count(), 0, "{kind}");
    }
}

proptest! {
    #[test]
    fn since_agrees_with_a_scan_of_all_faults(
        windows in prop::collection::vec((0..20_u64, 1..20_u64), 0..8),
        since_s in 0..=20_u64,
    ) {
        let mut events = Vec::new();
        let mut expected = Vec::new();
        for (id, &(start_s, length_s)) in windows.iter().enumerate() {
            let end_s = start_s + length_s;
            events.push(fault_event(start_s, id, Fault::Kill, true));
            // The other faults are still active at 20 s.
            if end_s <= 20 {
                events.push(fault_event(end_s, id, Fault::Kill, false));
            }
            if end_s > since_s {
                expected.push(id);
            }
        }
        events.sort_by_key(Event::time_ns);
        let mut timeline = new_timeline();
        for event in &events {
            timeline.on_event(event);
        }

        let faults = timeline.since(since_s * SECOND_NS);

        let mut actual: Vec<usize> = faults.filter_map(|window| window.id).collect();
        actual.sort_unstable();
        prop_assert_eq!(actual, expected);
    }
}

#[test]
fn stall_excuses_in_proportion_to_its_length() {
    let event = |time_ns, kind| {
        Event::Node(crate::event::NodeEvent {
            time_ns,
            node: "n0".into(),
            kind,
        })
    };
    let mut timeline = FaultTimeline::default();
    timeline.on_event(&event(
        100,
        NodeEventKind::Stalled {
            duration_ns: 5,
            nodes: vec!["n0".to_owned()],
        },
    ));
    assert!(timeline.is_active());

    timeline.on_event(&event(200, NodeEventKind::Leader));
    assert!(!timeline.is_active());
    assert_eq!(timeline.excused_until_ns(), 155);
    assert!(timeline.excuses(154).any(|stall| stall.targets("n0")));
    assert_eq!(timeline.excuses(155).count(), 0);
}
