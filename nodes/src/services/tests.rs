//! Tests each service against its consistency model.

use proptest::prelude::*;

use super::*;

/// The parsed reply of a service.
#[derive(PartialEq)]
struct Reply {
    body: Value,
    /// Whether the reply was based on a stale value.
    is_stale: bool,
}

/// Executes a request.
fn call(services: &mut Services, service: Service, session: &str, request: &Value) -> Reply {
    let raw_request = serde_json::value::to_raw_value(request).unwrap();
    let reply = services.execute(service, session, &raw_request);
    Reply {
        body: serde_json::from_str(reply.body.get()).unwrap(),
        is_stale: reply.newest.is_some(),
    }
}

fn write(key: usize, value: impl Into<Value>) -> Value {
    json!({"type": "write", "key": key, "value": value.into()})
}

fn read(key: usize) -> Value {
    json!({"type": "read", "key": key})
}

/// Builds a compare-and-set of the key `[1]`.
fn cas(from: u64, to: u64, creates: bool) -> Value {
    json!({"type": "cas", "key": [1], "from": from, "to": to, "create_if_not_exists": creates})
}

#[test]
fn replies_match_maelstrom() {
    let mut services = Services::new(1);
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
        request["msg_id"] = json!(7);
        expected["in_reply_to"] = json!(7);
        let reply = call(&mut services, service, "n0", &request);
        assert_eq!(reply.body, expected);
    }
}

/// A step in which a session writes to one of two keys, and then reads the other.
#[derive(Debug)]
struct Step {
    session: usize,
    write_key: usize,
    write_count: usize,
}

/// Generates a step of one of three sessions.
fn arb_step() -> impl Strategy<Value = Step> {
    let sessions = 0..3usize;
    let keys = 0..2usize;
    let write_counts = prop::option::of(1..8usize);
    (sessions, keys, write_counts).prop_map(|(session, write_key, write_count)| Step {
        session,
        write_key,
        write_count: write_count.unwrap_or(0),
    })
}

proptest! {
    /// The oracle keeps every state and assigns each session the earliest one that explains its
    /// reads. A small capacity forces the service to evict old versions.
    #[test]
    fn seq_kv_sessions_observe_states_in_order(
        seed: u64,
        capacity_bytes in prop_oneof![0..2_000usize, Just(usize::MAX)],
        steps in prop::collection::vec(arb_step(), 1..30),
    ) {
        let mut services = Services::new(seed);
        services.seq_kv.max_overwritten_bytes = capacity_bytes;
        // The values of both keys after each write, and the state that each session has reached.
        let mut states = vec![[None; 2]];
        let mut seen = [0; 3];

        for Step { session, write_key, write_count } in steps {
            let name = format!("n{session}");
            for _ in 0..write_count {
                let state_number = states.len();
                let request = write(write_key, json!([state_number]));
                call(&mut services, Service::SeqKv, &name, &request);

                let mut state = states[state_number - 1];
                state[write_key] = Some(state_number as u64);
                states.push(state);
                seen[session] = state_number;
            }

            let read_key = 1 - write_key;
            let reply = call(&mut services, Service::SeqKv, &name, &read(read_key));
            let value = reply.body["value"][0].as_u64();

            let allowed_states = &states[seen[session]..];
            let offset = allowed_states.iter().position(|state| state[read_key] == value);
            prop_assert!(offset.is_some(), "{name} went back to {value:?}");
            seen[session] += offset.unwrap();

            let newest_value = states.last().unwrap()[read_key];
            prop_assert_eq!(reply.is_stale, value != newest_value);
        }
    }
}

#[test]
fn seq_kv_reads_can_be_stale_until_the_session_writes() {
    let mut max_lag = 0;
    for seed in 0..10 {
        let mut services = Services::new(seed);
        let mut send = |session, body| call(&mut services, Service::SeqKv, session, &body).body;
        for value in 0..=1000 {
            send("n0", write(0, value));
        }

        let stale_value = send("n1", read(0))["value"].as_i64().unwrap_or(0);
        max_lag = max_lag.max(1000 - stale_value);

        send("n1", write(1, "barrier"));
        assert_eq!(send("n1", read(0))["value"], 1000);
    }
    assert!(max_lag > 500);
}

#[test]
fn lww_kv_converges_and_loses_acknowledged_writes() {
    let mut last_write_wins = 0;
    for seed in 0..100 {
        let mut services = Services::new(seed);
        let mut send = |body| call(&mut services, Service::LwwKv, "n0", &body);
        for value in 1..=3 {
            send(write(0, value));
        }

        let replies: Vec<Reply> = (0..100).map(|_| send(read(0))).collect();
        let final_reply = replies.last().unwrap();
        let has_converged = replies[80..].iter().all(|reply| reply == final_reply);
        assert!(has_converged, "seed {seed}");
        for reply in &replies {
            assert_eq!(reply.is_stale, reply.body != final_reply.body);
        }

        if final_reply.body["value"] == 3 {
            last_write_wins += 1;
        }
    }
    assert!((30..95).contains(&last_write_wins), "{last_write_wins}");
}
