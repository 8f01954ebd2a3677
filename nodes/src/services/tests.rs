//! Tests each service against its consistency model.

use proptest::prelude::*;

use super::*;

/// Executes a request, and returns the reply body and whether it was based on a stale value.
fn call(services: &mut Services, service: Service, session: &str, body: &Value) -> (Value, bool) {
    let body = serde_json::value::to_raw_value(body).unwrap();
    let reply = services.execute(service, session, &body);
    let body = serde_json::from_str(reply.body.get()).unwrap();
    (body, reply.newest.is_some())
}

fn write(key: usize, value: impl Into<Value>) -> Value {
    json!({"type": "write", "key": key, "value": value.into()})
}

fn read(key: usize) -> Value {
    json!({"type": "read", "key": key})
}

#[test]
fn replies_match_maelstrom() {
    let mut services = Services::new(1);
    let cas = |from, to, creates| json!({"type": "cas", "key": [1], "from": from, "to": to, "create_if_not_exists": creates});
    let error = |code, text| json!({"type": "error", "code": code, "text": text});
    let get = json!({"type": "read", "key": [1]});
    for (service, mut request, mut expected) in [
        (Service::LinKv, get.clone(), error(20, "Key not found")),
        (Service::LinKv, cas(1, 2, false), error(20, "Key not found")),
        (Service::LinKv, cas(1, 2, true), json!({"type": "cas_ok"})),
        (
            Service::LinKv,
            cas(1, 3, true),
            error(22, "current value 2 is not 1"),
        ),
        (Service::LinKv, cas(2, 3, false), json!({"type": "cas_ok"})),
        (
            Service::LinKv,
            get.clone(),
            json!({"type": "read_ok", "value": 3}),
        ),
        (Service::SeqKv, get.clone(), error(20, "Key not found")),
        (Service::SeqKv, cas(1, 2, true), json!({"type": "cas_ok"})),
        (Service::LwwKv, cas(1, 2, true), json!({"type": "cas_ok"})),
        (
            Service::LinTso,
            json!({"type": "ts"}),
            json!({"type": "ts_ok", "ts": 0}),
        ),
        (
            Service::LinTso,
            json!({"type": "ts"}),
            json!({"type": "ts_ok", "ts": 1}),
        ),
        (
            Service::LinTso,
            get,
            error(10, "Requests of type \"read\" are not supported"),
        ),
    ] {
        (request["msg_id"], expected["in_reply_to"]) = (json!(7), json!(7));
        assert_eq!(call(&mut services, service, "n0", &request).0, expected);
    }
}

proptest! {
    /// The oracle keeps every state and assigns each session the earliest one that explains its
    /// reads. Large values force the service to evict old versions.
    #[test]
    fn seq_kv_sessions_observe_states_in_order(
        seed: u64,
        is_large in prop::bool::weighted(0.03),
        steps in prop::collection::vec((0..3usize, 0..2usize, prop::option::of(1..50usize)), 1..30),
    ) {
        let mut services = Services::new(seed);
        let (mut states, mut seen) = (vec![[None; 2]], [0; 3]);
        let padding = " ".repeat(usize::from(is_large) * sequential::MAX_OVERWRITTEN_BYTES / 100);
        for (session, key, writes) in steps {
            let name = format!("n{session}");
            for _ in 0..writes.unwrap_or(0) {
                let mut state = states[states.len() - 1];
                state[key] = Some(states.len() as u64);
                let request = write(key, json!([states.len(), padding]));
                call(&mut services, Service::SeqKv, &name, &request);
                seen[session] = states.len();
                states.push(state);
            }
            let (reply, is_stale) = call(&mut services, Service::SeqKv, &name, &read(1 - key));
            let value = reply["value"][0].as_u64();
            let later = states[seen[session]..].iter().position(|state| state[1 - key] == value);
            prop_assert!(later.is_some(), "{name} went back to {value:?}");
            seen[session] += later.unwrap();
            prop_assert_eq!(is_stale, states[states.len() - 1][1 - key] != value);
        }
    }
}

#[test]
fn seq_kv_reads_can_be_stale_until_the_session_writes() {
    let lags = (0..10).map(|seed| {
        let mut services = Services::new(seed);
        let mut send = |session, body| call(&mut services, Service::SeqKv, session, &body).0;
        (0..=1000).for_each(|value| drop(send("n0", write(0, value))));
        let lag = 1000 - send("n1", read(0))["value"].as_i64().unwrap_or(0);
        send("n1", write(1, "barrier"));
        assert_eq!(send("n1", read(0))["value"], 1000);
        lag
    });
    assert!(lags.max() > Some(500));
}

#[test]
fn lww_kv_converges_and_loses_acknowledged_writes() {
    let final_values = (0..100).map(|seed| {
        let mut services = Services::new(seed);
        let mut send = |body| call(&mut services, Service::LwwKv, "n0", &body);
        (1..=3).for_each(|value| drop(send(write(0, value))));
        let reads: Vec<_> = (0..100).map(|_| send(read(0))).collect();
        let last = reads[99].clone();
        assert!(reads[80..].iter().all(|read| *read == last), "seed {seed}");
        assert!(reads.iter().all(|read| read.1 == (read.0 != last.0)));
        last.0["value"].as_i64()
    });
    let kept = final_values.filter(|end| *end == Some(3)).count();
    assert!((30..95).contains(&kept), "{kept}");
}
