//! Tests for request generation and response matching.

use std::collections::BTreeSet;

use protocol::Reply;
use serde_json::{Value, json};

use crate::client::generator::{ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup};
use crate::loader::registry::{load_workload, workload_by_name};
use crate::options::RunOptions;
use crate::random::{RandomStream, Seed};
use crate::workload::Workload;

fn new_generator(workload: &str, options: &RunOptions) -> Box<dyn Generator> {
    let node_ids = &options.node_ids();
    workload_by_name(workload)
        .expect("the workload is built in")
        .generator(&RunSetup { options, node_ids })
}

/// Returns the client in `slot`, which uses the node with the same index.
fn client(slot: usize) -> ClientContext {
    ClientContext {
        slot,
        node: slot,
        nodes_communicate: false,
    }
}

/// Lets the clients in `slots` take turns, and returns each broadcast value with its slot.
fn broadcast_values(slots: &[usize]) -> Vec<(usize, Value)> {
    let options = RunOptions {
        node_count: 3,
        ..RunOptions::default()
    };
    let mut generator = new_generator("broadcast", &options);
    let mut streams: Vec<RandomStream> = (0..3)
        .map(|slot| Seed(1).stream(&slot.to_string()))
        .collect();

    let mut values = Vec::new();
    for &slot in slots {
        let op = generator.next(client(slot), &mut streams[slot]);
        if let Some(op) = op
            && op.value.is_number()
        {
            values.push((slot, op.value));
        }
    }
    values
}

#[test]
fn clients_generate_unique_values_independently() {
    let mut values = broadcast_values(&[0, 1, 2].repeat(50));
    let distinct: BTreeSet<String> = values.iter().map(|(_, value)| value.to_string()).collect();
    assert_eq!(distinct.len(), values.len());

    // A client sends the same values when it is alone.
    values.retain(|(slot, _)| *slot == 1);
    assert_eq!(broadcast_values(&[1].repeat(50)), values);
}

#[test]
fn setup_sends_full_topology() {
    let options = RunOptions {
        node_count: 5,
        ..RunOptions::default()
    };
    let generator = new_generator("broadcast", &options);

    let (request, reply_kind) = generator.setup_requests(3).remove(0);
    assert_eq!(reply_kind, "topology_ok");
    assert_eq!(request.body["topology"]["n1"], json!(["n0", "n2", "n4"]));
}

/// Runs 100 operations of one `lin-kv` client, responding to every read with `read_response`.
fn run_lin_kv_client(read_response: &Value) -> Vec<(GeneratedOp, OpOutcome)> {
    let mut generator = new_generator("lin-kv", &RunOptions::default());
    let mut random = Seed(3).stream("client");

    let mut ops = Vec::new();
    for _ in 0..200 {
        let Some(op) = generator.next(client(0), &mut random) else {
            continue;
        };
        let response = if op.is_read_only {
            reply(read_response)
        } else {
            reply(&json!({"type": op.reply_kind.as_str()}))
        };
        let outcome = generator.interpret_response(client(0), &op, &response);
        ops.push((op, outcome));
    }

    ops.truncate(100);
    ops
}

#[test]
fn lin_kv_generates_reads_writes_and_cas() {
    let stored_value = json!(5);
    let ops = run_lin_kv_client(&json!({"type": "read_ok", "value": stored_value}));
    assert_eq!(ops.len(), 100);

    for (op, outcome) in &ops {
        let key = op.key.as_ref().expect("a key");
        let request = match op.f.as_str() {
            "read" => json!({"type": "read", "key": key}),
            "write" => json!({"type": "write", "key": key, "value": op.value}),
            "cas" => json!({"type": "cas", "key": key, "from": op.value[0], "to": op.value[1]}),
            other => panic!("no such function: {other}"),
        };
        assert_eq!(Value::from(op.request.body.clone()), request);

        let result = if op.f == "read" {
            &stored_value
        } else {
            &op.value
        };
        assert_eq!(*outcome, OpOutcome::Ok(result.clone()));
    }

    let cas_count = ops
        .iter()
        .filter(|(op, _)| op.f == "cas" && op.value[0] == stored_value)
        .count();
    assert!(
        cas_count > 5,
        "CAS should often expect the value that was read"
    );
}

#[test]
fn missing_key_reads_as_null() {
    let missing = json!({"type": "error", "code": 20, "text": "no such key"});
    for (op, outcome) in run_lin_kv_client(&missing) {
        if op.is_read_only {
            assert_eq!(outcome, OpOutcome::Ok(Value::Null));
        }
    }
}

/// Generates the first operation of a workload's first client.
fn first_op(workload: &Workload) -> (Box<dyn Generator + '_>, GeneratedOp) {
    let mut generator = workload.generator(&RunSetup {
        options: &workload.options,
        node_ids: &workload.options.node_ids(),
    });
    let op = generator
        .next(client(0), &mut Seed(1).stream("client"))
        .expect("an operation");
    (generator, op)
}

fn reply(body: &Value) -> Reply {
    Reply::new(body.as_object().cloned().expect("an object"))
}

#[test]
fn number_embedded_in_string_is_captured_as_number() {
    let workload = load_workload(
        "my.toml",
        "workload = { model = 'g-set', level = 'eventual' }\n\
         op.add = { share = 0, invoke = { type = 'add', name = 'slot-{value}' } }\n\
         op.other = { model = 'none', ok = { name = 'slot-{value}' } }\n\
         op.read = { share = 0 }",
    )
    .expect("a workload");
    let (mut generator, op) = first_op(&workload);

    let response = reply(&json!({"type": "other_ok", "name": "slot-7"}));
    let outcome = generator.interpret_response(client(0), &op, &response);
    assert_eq!(outcome, OpOutcome::Ok(json!(7)));
}

#[test]
fn poll_uses_variables_from_previous_response() {
    let text = "[op.start]\n\
                not_yet = { job = '{job}' }\n\
                poll = { type = 'ask', job = '{job}' }\n\
                ok = { type = 'done' }";
    let workload = load_workload("my.toml", text).expect("a workload");
    let (mut generator, _) = first_op(&workload);

    let response = reply(&json!({"type": "start_ok", "job": 9}));
    let poll = generator.follow_up_request(client(0), &response);
    assert_eq!(poll, Some(protocol::Request::new("ask").with("job", 9)));
}

#[test]
fn examples_pair_responses_with_their_requests() {
    let kind = |body: &str| serde_json::from_str::<Value>(body).expect("JSON")["type"].clone();
    let rpcs = workload_by_name("lock").expect("a workload").rpcs();
    let kinds = rpcs.iter().map(|rpc| {
        let responses: Value = rpc.replies.iter().map(|(_, body)| kind(body)).collect();
        json!([kind(&rpc.request), responses])
    });

    let expected = json!([
        ["acquire", ["acquire_ok"]],
        ["status", ["status_ok", "status_ok"]],
        ["release", ["release_ok"]],
    ]);
    assert_eq!(kinds.collect::<Value>(), expected);
}
