//! Tests the `siblings` and `resolve` monitors of the `vector-kv` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass, Unknown};
use super::script::assert_outcomes;

#[test]
fn put_status_follows_the_order_of_vector_clocks() {
    let prefix = "n0 kv_put@x {value='a', clock=[1, 1]} -> {status='written'}";
    let wrong = Fail(WrongStatus);
    for (clock, response, expected) in [
        ("[2, 1]", "{status='written'}", Pass),
        ("[2, 1]", "{status='conflict', siblings=2}", wrong),
        ("[2, 0]", "{status='conflict', siblings=2}", Pass),
        ("[2, 0]", "{status='conflict', siblings=3}", wrong),
        ("[2, 0]", "{status='written'}", wrong),
        ("[1, 0]", "{status='stale'}", Pass),
        ("[1, 0]", "fail {code=22}", Pass),
        ("[1, 0]", "{status='written'}", wrong),
    ] {
        let put = format!("n0 kv_put@x {{value='b', clock={clock}}} -> {response}");
        assert_outcomes("vector-kv/siblings", prefix, &[(&put, expected)]);
    }
}

#[test]
fn get_returns_exactly_the_concurrent_values() {
    let (a, b) = ("{value='a', clock=[1, 0]}", "{value='b', clock=[0, 1]}");
    let prefix = format!(
        "n0 kv_put@x {a} -> {{status='written'}}; \
         n0 kv_put@x {b} -> {{status='conflict', siblings=2}}"
    );
    let c = "{value='c', clock=[2, 2]}";
    let resolve = format!("n0 kv_resolve@x {c} -> {{}}");
    let (timeout, none) = (format!("n0 kv_put@x {c} -> timeout"), String::new());
    for (step, siblings, expected) in [
        (&none, vec![b, a], Pass),
        (&none, vec![a], Fail(LostSibling)),
        (&resolve, vec![c], Pass),
        (&resolve, vec![a, b, c], Fail(Unresolved)),
        (&timeout, vec![a, b], Pass),
        (&timeout, vec![c], Pass),
    ] {
        let script = format!("{step}; n0 kv_get@x -> [{}]", siblings.join(", "));
        assert_outcomes("vector-kv/siblings", &prefix, &[(&script, expected)]);
    }
}
