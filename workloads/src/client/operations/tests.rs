//! Tests for request generation and response matching.

use std::collections::BTreeSet;

use protocol::{Body, Reply};
use serde_json::{Value, json};

use crate::client::generator::{ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup};
use crate::loader::registry::{load_workload, workload_by_name};
use crate::options::RunOptions;
use crate::random::{RandomStream, Seed};
use crate::workload::Workload;

fn new_generator(workload: &str, setup: &RunSetup<'_>) -> Box<dyn Generator> {
    workload_by_name(workload)
        .expect("the workload is built in")
        .generator(setup)
}

#[test]
fn clients_generate_unique_values_independently() {
    let options = RunOptions {
        node_count: 3,
        ..RunOptions::default()
    };
    let node_ids = options.node_ids();
    let setup = RunSetup {
        options: &options,
        node_ids: &node_ids,
    };
    let generate_values = |slots: &[usize]| -> Vec<(usize, Value)> {
        let mut clients = new_generator("broadcast", &setup);
        let mut streams: Vec<RandomStream> =
            (0..3).map(|s| Seed(1).stream(&s.to_string())).collect();
        let generated = slots.iter().filter_map(|slot| {
            let process = ClientContext {
                slot: *slot,
                node: *slot,
                nodes_communicate: false,
            };
            Some((*slot, clients.next(process, &mut streams[*slot])?.value))
        });
        generated.filter(|(_, value)| value.is_number()).collect()
    };
    let together = generate_values(&[0, 1, 2].repeat(50));
    let different: BTreeSet<String> = together.iter().map(|(_, v)| v.to_string()).collect();
    assert_eq!(different.len(), together.len());
    let mut among_others = together;
    among_others.retain(|(slot, _)| *slot == 1);
    assert_eq!(generate_values(&[1].repeat(50)), among_others);
}

#[test]
fn setup_sends_full_topology() {
    let options = RunOptions {
        node_count: 5,
        ..RunOptions::default()
    };
    let node_ids = options.node_ids();
    let setup = RunSetup {
        options: &options,
        node_ids: &node_ids,
    };
    let (request, reply_kind) = new_generator("broadcast", &setup)
        .setup_requests(3)
        .remove(0);
    assert_eq!(reply_kind, "topology_ok");
    assert_eq!(request.body["topology"]["n1"], json!(["n0", "n2", "n4"]));
}

/// Runs 100 operations of one `lin-kv` client, responding to every read with `read_response`.
fn run_lin_kv_client(read_response: &Value) -> Vec<(GeneratedOp, OpOutcome)> {
    let options = RunOptions::default();
    let node_ids = options.node_ids();
    let setup = RunSetup {
        options: &options,
        node_ids: &node_ids,
    };
    let mut clients = new_generator("lin-kv", &setup);
    let mut random = Seed(3).stream("client");
    let process = ClientContext {
        slot: 0,
        node: 0,
        nodes_communicate: false,
    };
    let step = |_| {
        let op = clients.next(process, &mut random)?;
        let read = op
            .is_read_only
            .then(|| read_response.as_object().cloned())
            .flatten();
        let body = read
            .unwrap_or_else(|| Body::from_iter([("type".into(), op.reply_kind.as_str().into())]));
        let outcome = clients.interpret_response(process, &op, &Reply::new(body));
        Some((op, outcome))
    };
    (0..200).filter_map(step).take(100).collect()
}

#[test]
fn lin_kv_generates_reads_writes_and_cas() {
    let found = json!({"type": "read_ok", "value": 5});
    let all = run_lin_kv_client(&found);
    assert_eq!(all.len(), 100);
    for (op, outcome) in &all {
        let body = Value::from(op.request.body.clone());
        let key = op.key.as_ref().expect("a key");
        let (expected, result) = match op.f.as_str() {
            "read" => (json!({"type": "read", "key": key}), json!(5)),
            "write" => (
                json!({"type": "write", "key": key, "value": op.value}),
                op.value.clone(),
            ),
            "cas" => {
                let [from, to] = [&op.value[0], &op.value[1]];
                (
                    json!({"type": "cas", "key": key, "from": from, "to": to}),
                    op.value.clone(),
                )
            }
            other => panic!("no such function: {other}"),
        };
        assert_eq!((&body, outcome), (&expected, &OpOutcome::Ok(result)));
    }
    let compared = all
        .iter()
        .filter(|(op, _)| op.f == "cas" && op.value[0] == 5);
    assert!(
        compared.count() > 5,
        "CAS should often expect the value that was read"
    );
}

#[test]
fn missing_key_reads_as_null() {
    let missing = json!({"type": "error", "code": 20, "text": "no such key"});
    for (op, outcome) in run_lin_kv_client(&missing) {
        assert!(
            !op.is_read_only || outcome == OpOutcome::Ok(Value::Null),
            "{outcome:?}"
        );
    }
}

/// Generates the first operation of a workload's first client.
fn first_op(workload: &Workload) -> (Box<dyn Generator + '_>, ClientContext, GeneratedOp) {
    let (options, node_ids) = (&workload.options, &workload.options.node_ids());
    let mut clients = workload.generator(&RunSetup { options, node_ids });
    let view = ClientContext {
        slot: 0,
        node: 0,
        nodes_communicate: false,
    };
    let op = clients
        .next(view, &mut Seed(1).stream("client"))
        .expect("an operation");
    (clients, view, op)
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
    let (mut clients, view, op) = first_op(&workload);
    let outcome = clients.interpret_response(
        view,
        &op,
        &reply(&json!({"type": "other_ok", "name": "slot-7"})),
    );
    assert_eq!(outcome, OpOutcome::Ok(json!(7)));
}

#[test]
fn poll_uses_variables_from_previous_response() {
    let workload = load_workload(
        "my.toml",
        "[op.start]\nnot_yet = { job = '{job}' }\npoll = { type = 'ask', job = '{job}' }\n\
         ok = { type = 'done' }",
    )
    .expect("a workload");
    let (mut clients, view, _) = first_op(&workload);
    let poll = clients.follow_up_request(view, &reply(&json!({"type": "start_ok", "job": 9})));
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
