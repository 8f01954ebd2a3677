//! Property tests and examples for the connection model.
//!
//! In every test, [`Network`] asserts that bytes arrive in order, at most once, no earlier than the
//! latency, and never across a cut link or at an end that cannot take them.

mod network;

use proptest::prelude::*;

use super::arrival::CONNECT_TIMEOUT_NS;
use super::pipe::{MAX_RTO_NS, WINDOW_BYTES};
use super::*;
use crate::NS_PER_MS;
use network::{CLIENT, ID, LATENCY_NS, Network, SERVER};

const MODES: [FailureMode; 3] = [
    FailureMode::Reset,
    FailureMode::Close,
    FailureMode::BlackHole,
];

#[derive(Debug, Clone, Copy)]
enum Action {
    Send(End, usize),
    Wait(u64),
    Partition(bool),
    Congest(End, bool),
    Fault(Option<LinkFault>),
    ShutDown(End),
    Reset(End),
    Crash(End),
}

fn any_end() -> impl Strategy<Value = End> {
    prop::sample::select(vec![CLIENT, SERVER])
}

fn loss(how: FailureMode, after_bytes: u64) -> LinkFault {
    LinkFault::Loss {
        probability: 1.0,
        how,
        after_bytes,
        count: None,
    }
}

/// Generates actions that may delay bytes but do not break the connection.
fn harmless_action() -> impl Strategy<Value = Action> {
    let faults = vec![
        None,
        Some(LinkFault::Delay { latency_ms: 70.0 }),
        Some(LinkFault::Slow {
            bytes_per_s: 2000.0,
        }),
        Some(LinkFault::Cut {
            how: FailureMode::BlackHole,
        }),
    ];
    prop_oneof![
        8 => (any_end(), 1..300usize).prop_map(|(end, count)| Action::Send(end, count)),
        4 => (0..4u64).prop_map(Action::Wait),
        4 => (0..1200u64).prop_map(Action::Wait),
        2 => prop::bool::weighted(0.3).prop_map(Action::Partition),
        2 => (any_end(), any::<bool>()).prop_map(|(end, is_on)| Action::Congest(end, is_on)),
        2 => prop::sample::select(faults).prop_map(Action::Fault),
        1 => any_end().prop_map(Action::ShutDown),
    ]
}

fn any_action() -> impl Strategy<Value = Action> {
    let mut faults = Vec::new();
    for how in MODES {
        faults.extend([LinkFault::Cut { how }, loss(how, 0), loss(how, 100)]);
    }
    prop_oneof![
        20 => harmless_action(),
        2 => prop::sample::select(faults).prop_map(|fault| Action::Fault(Some(fault))),
        1 => any_end().prop_map(Action::Reset),
        1 => any_end().prop_map(Action::Crash),
    ]
}

/// Generates the jitter and the loss of the first packets.
fn packets() -> impl Strategy<Value = Vec<(TimeNs, bool)>> {
    prop::collection::vec((0..5 * NS_PER_MS, prop::bool::weighted(0.2)), 0..30)
}

/// Opens a connection, applies `actions`, and heals the network.
fn run(packets: Vec<(TimeNs, bool)>, actions: &[Action]) -> Network {
    let mut network = Network::default();
    for (jitter_ns, is_lost) in packets {
        network.links.jitter_ns.push_back(jitter_ns);
        network.links.losses.push_back(is_lost);
    }
    network.connect();

    for action in actions {
        match *action {
            Action::Send(end, count) => network.send(end, count),
            Action::Wait(duration_ms) => network.wait_ms(duration_ms),
            Action::Partition(is_on) => network.links.is_cut = is_on,
            Action::Congest(end, is_on) => network.set_congested(end, is_on),
            Action::Fault(fault) => network.set_faults(fault.as_slice()),
            Action::ShutDown(end) => network.shut_down(end),
            Action::Reset(end) => network.reset(end),
            Action::Crash(end) => network.crash(end),
        }
    }
    network.heal();
    network
}

proptest! {
    #[test]
    fn all_bytes_arrive_after_healing(
        packets in packets(),
        actions in prop::collection::vec(harmless_action(), 0..40),
    ) {
        let mut network = run(packets, &actions);
        for end in [CLIENT, SERVER] {
            prop_assert_eq!(network.in_flight(end), 0);
            network.shut_down(end);
        }
        network.heal();
        prop_assert!(network.socket(CLIENT).has_eof && network.socket(SERVER).has_eof);
        prop_assert!(network.events.contains(&Effect::Established(ID)));
        prop_assert_eq!(network.events.last(), Some(&Effect::Closed(ID, None)));
    }

    #[test]
    fn broken_connection_is_removed_once_its_ends_close(
        packets in packets(),
        actions in prop::collection::vec(any_action(), 0..40),
    ) {
        let mut network = run(packets, &actions);
        network.reset(CLIENT);
        network.reset(SERVER);
        network.heal();
        prop_assert!(matches!(network.events.last(), Some(Effect::Closed(..))));
        prop_assert!(network.streams.connections.is_empty());
    }

    #[test]
    fn slow_link_delivers_at_its_rate(
        rate in 100..50_000usize,
        counts in prop::collection::vec(1..500usize, 1..6),
    ) {
        let mut network = Network::established();
        network.set_faults(&[LinkFault::Slow { bytes_per_s: rate as f64 }]);
        for &count in &counts {
            network.send(CLIENT, count);
        }

        let total: usize = counts.iter().sum();
        for elapsed_ms in 1..=total * 1000 / rate + 2 {
            network.wait_ms(1);
            prop_assert!(network.socket(SERVER).received <= rate * elapsed_ms / 1000 + 1);
        }
        prop_assert_eq!(network.in_flight(CLIENT), 0);
    }

    #[test]
    fn loss_fault_delivers_exactly_its_prefix(
        mode in prop::sample::select(MODES.to_vec()),
        after_bytes in 1..400u64,
        count in 1..200usize,
    ) {
        let mut network = Network::established();
        network.set_faults(&[loss(mode, after_bytes)]);
        for _ in 0..400usize.div_ceil(count) {
            network.send(SERVER, count);
        }
        network.wait_ms(1);

        prop_assert_eq!(network.socket(CLIENT).received as u64, after_bytes);
        prop_assert_eq!(network.events, abort_effects(mode));
    }
}

/// Returns the effects of a fault that ends an established connection.
fn abort_effects(mode: FailureMode) -> Vec<Effect> {
    match mode {
        FailureMode::Reset => vec![
            Effect::Reset(SERVER),
            Effect::Reset(CLIENT),
            closed(DropReason::ResetByFault),
        ],
        FailureMode::Close => vec![Effect::Reset(SERVER), Effect::Eof(CLIENT)],
        FailureMode::BlackHole => vec![Effect::Reset(SERVER)],
    }
}

fn closed(reason: DropReason) -> Effect {
    Effect::Closed(ID, Some(reason))
}

#[test]
fn closed_port_refuses_after_a_round_trip() {
    let mut network = Network::default();
    network.is_refusing = true;
    network.connect();
    network.wait_ms(1);
    assert_eq!(network.take_events(), [Effect::Arrived(ID)]);

    network.wait_ms(1);
    let failed = Effect::Failed(ID, ConnectError::Refused);
    assert_eq!(
        network.events,
        [failed, closed(DropReason::ConnectionRefused)]
    );
}

#[test]
fn handshake_times_out_in_a_partition() {
    let mut network = Network::default();
    network.links.is_cut = true;
    network.connect();
    network.wait_ms(CONNECT_TIMEOUT_NS / NS_PER_MS - 1);
    assert_eq!(network.events, []);

    network.wait_ms(MAX_RTO_NS / NS_PER_MS + 1);
    let failed = Effect::Failed(ID, ConnectError::TimedOut);
    assert_eq!(
        network.events,
        [failed, closed(DropReason::ConnectionTimedOut)]
    );
}

#[test]
fn retransmission_delay_doubles_up_to_a_second() {
    for (losses, delay_ms) in [0, 200, 600, 1400, 2400, 3400].into_iter().enumerate() {
        let mut network = Network::established();
        network.links.losses = vec![true; losses].into();
        network.send(CLIENT, 1);
        network.send(CLIENT, 1);
        network.wait_ms(delay_ms);
        assert_eq!(
            network.in_flight(CLIENT),
            2,
            "the first byte holds up the second"
        );
        network.wait_ms(LATENCY_NS / NS_PER_MS);
        assert_eq!(network.in_flight(CLIENT), 0);
    }
}

#[test]
fn delay_applies_to_data_but_not_to_the_handshake() {
    let mut network = Network::default();
    network.set_faults(&[LinkFault::Delay { latency_ms: 125.0 }]);
    network.connect();
    network.send(CLIENT, 1);
    network.wait_ms(2);
    assert_eq!(
        network.events,
        [Effect::Arrived(ID), Effect::Established(ID)]
    );

    network.wait_ms(123);
    assert_eq!(network.in_flight(CLIENT), 1);
    network.wait_ms(1);
    assert_eq!(network.in_flight(CLIENT), 0);
}

#[test]
fn reset_follows_sent_bytes_but_crash_discards_them() {
    for is_crash in [false, true] {
        let mut network = Network::established();
        network.send(SERVER, 5);
        if is_crash {
            network.crash(SERVER);
        } else {
            network.reset(SERVER);
        }
        network.heal();

        let expected_bytes = if is_crash { 0 } else { 5 };
        assert_eq!(network.socket(CLIENT).received, expected_bytes);
        assert_eq!(
            network.events,
            [Effect::Reset(CLIENT), closed(DropReason::ResetByPeer)]
        );
    }
}

#[test]
fn lost_reset_leaves_the_connection_half_open_until_the_survivor_sends() {
    for end in [CLIENT, SERVER] {
        let mut network = Network::established();
        network.links.is_cut = true;
        network.crash(end.peer());
        network.wait_ms(1);
        network.heal();
        assert_eq!(network.events, []);
        network.send(end, 1);
        network.wait_ms(2);
        assert_eq!(
            network.events,
            [Effect::Reset(end), closed(DropReason::ResetByPeer)]
        );
    }
}

#[test]
fn survivor_repeats_its_data_until_a_reset_arrives() {
    let mut network = Network::established();
    network.links.is_cut = true;
    network.crash(SERVER);
    network.wait_ms(1);

    network.links.is_cut = false;
    network.send(CLIENT, 1);
    network.wait_ms(1);
    network.links.is_cut = true;
    network.wait_ms(5000);
    assert_eq!(network.events, []);

    network.heal();
    assert_eq!(
        network.events,
        [Effect::Reset(CLIENT), closed(DropReason::ResetByPeer)]
    );
}

#[test]
fn cut_aborts_an_open_connection_at_once() {
    for how in [FailureMode::Reset, FailureMode::Close] {
        let mut network = Network::established();
        network.send(SERVER, 5);
        network.set_faults(&[LinkFault::Cut { how }]);
        assert_eq!(network.events, abort_effects(how));
        network.heal();
        assert_eq!(network.socket(CLIENT).received, 0);
    }
}

#[test]
fn black_hole_accepts_the_connection_and_holds_its_bytes() {
    let mut network = Network::default();
    network.set_faults(&[LinkFault::Cut {
        how: FailureMode::BlackHole,
    }]);
    network.connect();
    network.send(CLIENT, 5);
    network.wait_ms(5000);
    assert_eq!(network.events, [Effect::Established(ID)]);
    network.heal();
    assert_eq!(network.socket(SERVER).received, 5);
}

#[test]
fn full_buffer_throttles_the_sender_until_it_drains() {
    const CHUNK_BYTES: usize = 64 << 10;
    for is_cut in [false, true] {
        let mut network = Network::established();
        network.links.is_cut = is_cut;
        network.set_congested(SERVER, !is_cut);
        while !network.socket(CLIENT).is_throttled {
            assert!(network.in_flight(CLIENT) <= WINDOW_BYTES);
            network.send(CLIENT, CHUNK_BYTES);
            network.wait_ms(10);
        }
        assert_eq!(network.in_flight(CLIENT), WINDOW_BYTES + CHUNK_BYTES);
        network.heal();
        assert_eq!(network.in_flight(CLIENT), 0);
        assert!(!network.socket(CLIENT).is_throttled);
    }
}

const KEEPALIVE: hardware::socket::Timeouts = hardware::socket::Timeouts {
    idle_ns: Some(10_000 * NS_PER_MS),
    interval_ns: 1000 * NS_PER_MS,
    probe_count: 3,
    user_timeout_ns: None,
};

#[test]
fn keepalive_gives_up_after_its_probes() {
    let mut network = Network::established();
    network.set_timeouts(CLIENT, KEEPALIVE);

    network.wait_ms(100_000);
    network.links.is_cut = true;
    network.wait_ms(12_999);
    assert_eq!(network.take_events(), []);
    network.wait_ms(1);
    assert_eq!(network.take_events(), [Effect::TimedOut(CLIENT)]);
}

#[test]
fn keepalive_finds_a_half_open_connection() {
    let mut network = Network::established();
    network.set_timeouts(CLIENT, KEEPALIVE);
    network.links.is_cut = true;
    network.crash(SERVER);
    network.wait_ms(5000);

    network.links.is_cut = false;
    assert_eq!(network.take_events(), []);
    network.wait_ms(5000);
    assert_eq!(network.take_events()[0], Effect::Reset(CLIENT));
}

#[test]
fn user_timeout_limits_retransmission() {
    let mut network = Network::established();
    let timeouts = hardware::socket::Timeouts {
        user_timeout_ns: Some(3000 * NS_PER_MS),
        ..KEEPALIVE
    };
    network.set_timeouts(CLIENT, timeouts);

    network.links.is_cut = true;
    network.send(CLIENT, 1);
    network.wait_ms(3000);
    assert_eq!(network.take_events(), []);
    network.wait_ms(1000);
    assert_eq!(network.take_events(), [Effect::TimedOut(CLIENT)]);
}
