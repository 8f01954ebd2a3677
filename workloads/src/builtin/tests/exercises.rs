//! Tests the monitors of the built-in exercises.

use checker::report::AnomalyKind;

use super::script::Outcome::{self, Pass, Unknown};
use super::script::{assert_outcomes, play};

const BROKEN: Outcome = Outcome::Fail(AnomalyKind::BrokenRule);

#[test]
fn queue_withholds_only_hidden_jobs() {
    let prefix = "init {hidden_ms=200}; n0 enqueue {job=1} -> {}; wait 100";
    let cases = [
        ("n0 receive -> {}", BROKEN),
        ("n0 receive -> {job=1}", Unknown),
        ("n0 receive -> {job=1}; wait 150; n0 receive -> {}", Pass),
        ("n0 receive -> {job=1}; wait 300; n0 receive -> {}", BROKEN),
        ("n0 receive -> timeout; wait 150; n0 receive -> {}", Pass),
        ("n0 receive -> pending; n0 receive -> {}", Pass),
        ("n0 ack {job=1} -> {}; n0 receive -> {}", Pass),
        ("n0 ack {job=1} -> fail {code=20}", BROKEN),
    ];
    assert_outcomes("ack-queue/available", prefix, &cases);
}

#[test]
fn lamport_clock_advances_by_one() {
    let cases = [
        ("n0 tick -> {time=2}", Pass),
        ("n0 tick -> {time=3}", BROKEN),
        ("n0 tick -> timeout; n0 tick -> {time=3}", Pass),
        ("n0 tick -> pending; n0 tick -> {time=3}", Pass),
        ("n0 receive {sent=10} -> {time=11}", Pass),
        ("n0 receive {sent=10} -> {time=12}", BROKEN),
    ];
    assert_outcomes("lamport-clock/counts", "n0 tick -> {time=1}", &cases);
}

#[test]
fn status_lists_each_sender_once() {
    let prefix = "n0 heartbeat {name='a'} -> {}; n0 heartbeat {name='b'} -> timeout";
    let cases = [
        ("n0 status -> {nodes=[{name='a'}]}", Pass),
        ("n0 status -> {nodes=[{name='a'}, {name='b'}]}", Pass),
        ("n0 status -> {nodes=[{name='b'}]}", BROKEN),
        ("n0 status -> {nodes=[{name='a'}, {name='a'}]}", BROKEN),
        ("n0 status -> {nodes=[{name='a'}, {name='c'}]}", BROKEN),
    ];
    assert_outcomes("heartbeats/listed", prefix, &cases);
}

/// Returns lookups of `key_count` keys, of which n0 owns the first `keys_of_n0`.
fn lookups(key_count: usize, keys_of_n0: usize) -> String {
    let mut script = String::new();
    for key in 0..key_count {
        let owner = if key < keys_of_n0 { "n0" } else { "n1" };
        script += &format!("n0 lookup {{key={key}, without=''}} -> {{node='{owner}'}};");
    }
    script
}

#[test]
fn every_node_owns_a_share_of_the_ring() {
    let cases = [
        (&*lookups(64, 8), Pass),
        (&*lookups(64, 7), BROKEN),
        (&*lookups(59, 0), Unknown),
        ("n0 lookup {key=1, without=''} -> {node='n7'}", BROKEN),
    ];
    assert_outcomes("hash-ring/spread", "", &cases);
}

#[test]
fn one_transaction_in_twenty_commits() {
    let cases = [
        ("", Unknown),
        ("n0 begin -> {outcome='commit'}", Pass),
        ("n0 begin -> {outcome='abort'}", BROKEN),
    ];
    let aborts = "n0 begin -> {outcome='abort'};".repeat(19);
    assert_outcomes("two-phase-commit/commits", &aborts, &cases);
}

#[test]
fn lock_needs_a_later_reply_and_no_earlier_request() {
    let request = "n0>n1 {type='request', ts=5}";
    let reply = "n1>n0 {type='reply', ts=6}";
    let earlier = "n1>n0 {type='request', ts=4}";
    for (steps, expected) in [
        (vec![request, reply], Pass),
        (vec![request], BROKEN),
        (vec![reply], BROKEN),
        (vec![request, "n1>n0 {type='reply', ts=5}"], BROKEN),
        (vec![request, reply, "n0 acquire -> {}"], BROKEN),
        (vec![request, earlier, reply], BROKEN),
        (
            vec![request, earlier, reply, "n1>n0 {type='release'}"],
            Pass,
        ),
        (vec![request, reply, "n1>n0 {type='request', ts=7}"], Pass),
    ] {
        let cases = [("n0 acquire -> {}", expected)];
        assert_outcomes("lock/permission", &steps.join(";"), &cases);
    }
}

#[test]
fn rate_limiter_behaves_like_a_token_bucket() {
    let prefix = |allowed| {
        let requests = "n0 ask {address='a'} -> {};".repeat(allowed);
        format!("init {{rate=1, burst=2}}; {requests}")
    };

    // The bucket may have been refilled once, so three requests are within the limit.
    let cases = [
        ("", Pass),
        ("n0 ask {address='a'} -> {}", BROKEN),
        ("n0 ask {address='b'} -> {}", Pass),
        ("wait 1000; n0 ask {address='a'} -> {}", Pass),
    ];
    assert_outcomes("rate-limiter/limit", &prefix(3), &cases);

    let refusal = "n0 ask {address='a'} -> fail {type='ask_ok'}";
    let cases = [(refusal, Pass), (&format!("wait 1100; {refusal}"), BROKEN)];
    assert_outcomes("rate-limiter/fair", &prefix(2), &cases);
    assert_outcomes("rate-limiter/fair", &prefix(1), &[(refusal, BROKEN)]);
}

#[test]
fn rate_limiter_cannot_spend_its_burst_twice() {
    let ask = "n0 ask {address='a'} -> {};";
    let prefix = format!("init {{rate=1, burst=2}}; {ask} {ask} {ask} wait 1000; {ask}");
    let cases = [(ask, BROKEN), (&format!("wait 1000; {ask}"), Pass)];
    assert_outcomes("rate-limiter/limit", &prefix, &cases);
}

#[test]
fn final_requests_repeat_only_until_there_is_a_leader() {
    let has_converged = |name, state| {
        let script = format!(
            "final; n0 status -> {{state='{state}', term=1}}; \
             n1 status -> {{state='follower', term=1}}"
        );
        play(name, &script).has_converged
    };

    assert!(has_converged("leader-election/settled", "leader"));
    assert!(!has_converged("leader-election/settled", "candidate"));
    assert!(has_converged("leader-election/timeout", "candidate"));
}

#[test]
fn saga_runs_steps_in_order_and_undoes_them_in_reverse() {
    let begin = "n0 begin {saga=1, amount=5, steps=['a', 'b']}";
    for (messages, expected) in [
        ("do:a do_ok:a do:b do_ok:b undo:b undo:a", Unknown),
        ("do:a do:b", BROKEN),
        ("do:a do_ok:a do:b do_ok:b undo:a", BROKEN),
    ] {
        let message = |text: &str| {
            let (kind, step) = text.split_once(':').expect(text);
            format!("n0>n1 {{type='{kind}', saga=1, step='{step}'}};")
        };
        let script: String = messages.split(' ').map(message).collect();
        let prefix = format!("{begin} -> pending");
        assert_outcomes("saga/steps", &prefix, &[(&script, expected)]);
    }

    // No step was run, and a small amount gives no reason to abort.
    for result in ["completed", "aborted"] {
        let script = format!("{begin} -> {{result='{result}'}}");
        assert_outcomes("saga/steps", "", &[(&script, BROKEN)]);
    }
}

#[test]
fn leader_sends_ten_heartbeats_per_second() {
    let heartbeats = |ms| format!("n0>n1 {{type='append_entries', term=1}}; wait {ms};").repeat(15);
    let cases = [
        (&*heartbeats(100), Pass),
        (&*heartbeats(150), BROKEN),
        (&*heartbeats(10), Unknown),
    ];
    assert_outcomes("leader-election/heartbeat", "", &cases);
}

#[test]
fn election_starts_only_after_a_timeout() {
    let cases = [
        ("wait 150; n1>n0 {type='request_vote', term=2}", Pass),
        ("wait 70; n1>n0 {type='request_vote', term=2}", BROKEN),
        ("wait 4900; n1 state -> {}", Unknown),
        ("wait 5100; n1 state -> {}", BROKEN),
    ];
    let heartbeat = "n0>n1 {type='append_entries', term=1}";
    assert_outcomes("leader-election/timeout", heartbeat, &cases);
}

#[test]
fn nodes_settle_on_one_leader() {
    let cases = [
        ("n1 state -> {state='follower', term=2}", Pass),
        ("n1 state -> {state='follower', term=1}", BROKEN),
        ("n1 state -> {state='leader', term=2}", BROKEN),
        ("n1 state -> timeout", Unknown),
    ];
    let prefix = "final; n0 state -> {state='leader', term=2}";
    assert_outcomes("leader-election/settled", prefix, &cases);
}
