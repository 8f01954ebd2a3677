//! Compares the monitors with simple implementations of the exercises.
//!
//! Sequential requests to one node have exactly one correct response each. Every test plays a
//! random history of correct responses, and then tries several candidates for the last response.

use std::collections::BTreeSet;

use checker::Verdict;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;

use super::script::play;

/// Exclusive upper bound for elements and timestamps. It is small, so that they often repeat.
const LIMIT: usize = 5;

type Clock = [u8; 3];

/// Asserts that the monitor `name` accepts `last_step` after `history` if it is correct, and
/// reports an anomaly otherwise.
#[track_caller]
fn assert_verdict(name: &str, history: &str, last_step: &str, is_correct: bool) {
    let script = format!("{history}; {last_step}");
    let expected = if is_correct {
        Verdict::Valid
    } else {
        Verdict::Invalid
    };

    assert_eq!(
        play(name, &script).result.verdict(),
        expected,
        "{name}: {script}"
    );
}

fn sync(remote: &BTreeSet<usize>, local: &BTreeSet<usize>, transferred: usize) -> String {
    format!(
        "n0 digest_sync {{remote_digest='other', remote_messages={:?}}} -> \
         {{match=false, transferred={transferred}, local_messages={:?}}};",
        Vec::from_iter(remote),
        Vec::from_iter(local)
    )
}

fn digest(set: &BTreeSet<usize>, count: usize) -> String {
    format!("n0 digest -> {{digest='{set:?}', count={count}}};")
}

fn check_anti_entropy(earlier_sets: &[BTreeSet<usize>], last_set: &BTreeSet<usize>) {
    let mut set = BTreeSet::new();
    let mut history = digest(&set, 0);
    for remote in earlier_sets {
        set.extend(remote);
        history += &sync(remote, &set, set.difference(remote).count());
        history += &digest(&set, set.len());
    }

    let other_digest = digest(last_set, set.len());
    assert_verdict(
        "anti-entropy/digest",
        &history,
        &other_digest,
        *last_set == set,
    );

    let union = &set | last_set;
    let sent = set.difference(last_set).count();
    let received = last_set.difference(&set).count();
    for count in 0..=LIMIT {
        assert_verdict(
            "anti-entropy/digest",
            &history,
            &digest(&set, count),
            count == set.len(),
        );
        assert_verdict(
            "anti-entropy/transferred",
            &history,
            &sync(last_set, &union, count),
            [sent, received, sent + received].contains(&count),
        );
    }

    for listed in [&set, last_set, &union] {
        let step = sync(&BTreeSet::new(), listed, listed.len());
        assert_verdict("anti-entropy/sync", &history, &step, *listed == set);
    }
}

fn entry(ts: usize) -> String {
    format!("{{value='v{ts}', ts={ts}}}")
}

fn merge(ts: usize, is_counted: bool) -> String {
    let updated = u8::from(is_counted);
    format!("n0 kv_merge {{x={}}} -> {{updated={updated}}};", entry(ts))
}

fn check_lww(timestamps: &[usize]) {
    let mut newest = timestamps[0];
    let mut history = merge(newest, true);
    for &ts in &timestamps[1..] {
        history += &merge(ts, ts > newest);
        newest = newest.max(ts);
    }

    for ts in 0..LIMIT {
        assert_verdict("lww-kv/updated", &history, &merge(ts, true), ts > newest);
        assert_verdict("lww-kv/updated", &history, &merge(ts, false), ts <= newest);

        let read = format!("kv_read@x -> {}", entry(ts));
        assert_verdict(
            "lww-kv/register",
            &history,
            &format!("n0 {read}"),
            ts == newest,
        );
        if timestamps.contains(&ts) {
            let final_reads = format!("final; n0 {read}; n1 {read}");
            assert_verdict("lww-kv/convergence", &history, &final_reads, ts == newest);
        }
    }
}

fn dominates(clock: Clock, other: Clock) -> bool {
    clock != other && (0..clock.len()).all(|index| clock[index] >= other[index])
}

/// Returns the clocks that no other one dominates, in their original order.
fn undominated(clocks: &[Clock]) -> Vec<Clock> {
    let mut siblings = clocks.to_vec();
    siblings.retain(|&clock| !clocks.iter().any(|&other| dominates(other, clock)));
    siblings
}

/// Returns the correct response to the last of the puts with these clocks.
fn put_response(clocks: &[Clock]) -> String {
    let siblings = undominated(clocks);
    if siblings.last() != clocks.last() {
        "{status='stale'}".to_owned()
    } else if siblings.len() == 1 {
        "{status='written'}".to_owned()
    } else {
        format!("{{status='conflict', siblings={}}}", siblings.len())
    }
}

fn sibling(clock: Clock) -> String {
    format!("{{value='v', clock={clock:?}}}")
}

fn check_vector_kv(key: &str, clocks: &[Clock]) {
    let mut history = String::new();
    for (index, &clock) in clocks.iter().enumerate() {
        let request = format!("n0 kv_put@{key} {}", sibling(clock));
        let correct = put_response(&clocks[..=index]);
        for response in [
            "{status='stale'}",
            "{status='written'}",
            "{status='conflict', siblings=2}",
        ] {
            let put = format!("{request} -> {response}");
            assert_verdict("vector-kv/siblings", &history, &put, response == correct);
        }
        history += &format!("{request} -> {correct};");
    }

    let siblings = undominated(clocks);
    for listed in [&siblings[..], &siblings[1..], clocks] {
        let values: Vec<String> = listed.iter().copied().map(sibling).collect();
        let get = format!("kv_get@{key} -> [{}]", values.join(", "));
        let is_correct = listed == siblings;
        assert_verdict(
            "vector-kv/siblings",
            &history,
            &format!("n0 {get}"),
            is_correct,
        );
        if key == "shared" {
            let final_gets = format!("n0>n1 {{}}; final; n0 {get}; n1 {get}");
            assert_verdict("vector-kv/convergence", &history, &final_gets, is_correct);
        }
    }
}

fn distinct_clocks() -> impl Strategy<Value = Vec<Clock>> {
    let clock = prop::array::uniform3(0..3_u8);
    btree_set(clock, 1..6)
        .prop_map(Vec::from_iter)
        .prop_shuffle()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn anti_entropy_monitors_agree_with_a_set(
        earlier_sets in vec(btree_set(0..LIMIT, 0..3), 0..4),
        last_set in btree_set(0..LIMIT, 0..3),
    ) {
        check_anti_entropy(&earlier_sets, &last_set);
    }

    #[test]
    fn lww_monitors_agree_with_the_greatest_timestamp(timestamps in vec(0..LIMIT, 1..6)) {
        check_lww(&timestamps);
    }

    #[test]
    fn vector_kv_monitors_agree_with_the_undominated_clocks(clocks in distinct_clocks()) {
        check_vector_kv("n0-local", &clocks);
        check_vector_kv("shared", &clocks);
    }
}
