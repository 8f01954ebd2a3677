//! What clients ask, and how they read answers.

use std::collections::BTreeSet;

use protocol::{Body, Reply};
use serde_json::{Value, json};

use crate::random::{Seed, Stream};
use crate::{Answer, ClientView, Generator, Op, RunOptions, Setup, workload_by_name};

fn clients_of(workload: &str, setup: &Setup<'_>) -> Box<dyn Generator> {
    workload_by_name(workload)
        .expect("built in")
        .generator(setup)
}

#[test]
fn clients_never_give_the_same_value_and_draw_alone() {
    let options = RunOptions {
        node_count: 3,
        ..RunOptions::default()
    };
    let node_ids = options.node_ids();
    let setup = Setup {
        options: &options,
        node_ids: &node_ids,
    };
    let values_of = |slots: &[usize]| -> Vec<(usize, Value)> {
        let mut clients = clients_of("broadcast", &setup);
        let mut streams: Vec<Stream> = (0..3).map(|s| Seed(1).stream(&s.to_string())).collect();
        let drawn = slots.iter().filter_map(|slot| {
            let process = ClientView {
                slot: *slot,
                node: *slot,
                nodes_talk: false,
            };
            Some((*slot, clients.next(process, &mut streams[*slot])?.value))
        });
        drawn.filter(|(_, value)| value.is_number()).collect()
    };
    let together = values_of(&[0, 1, 2].repeat(50));
    let different: BTreeSet<String> = together.iter().map(|(_, v)| v.to_string()).collect();
    assert_eq!(different.len(), together.len());
    let mut among_others = together;
    among_others.retain(|(slot, _)| *slot == 1);
    assert_eq!(values_of(&[1].repeat(50)), among_others);
}

#[test]
fn every_node_is_told_all_neighbours() {
    let options = RunOptions {
        node_count: 5,
        ..RunOptions::default()
    };
    let node_ids = options.node_ids();
    let setup = Setup {
        options: &options,
        node_ids: &node_ids,
    };
    let (request, reply_kind) = clients_of("broadcast", &setup).setup(3).remove(0);
    assert_eq!(reply_kind, "topology_ok");
    assert_eq!(request.body["topology"]["n1"], json!(["n0", "n2", "n4"]));
}

/// The operations of a client of `lin-kv`, each answered with this body if it reads.
fn asked(answer: &Value) -> Vec<(Op, Answer)> {
    let options = RunOptions::default();
    let node_ids = options.node_ids();
    let setup = Setup {
        options: &options,
        node_ids: &node_ids,
    };
    let mut clients = clients_of("lin-kv", &setup);
    let mut random = Seed(3).stream("client");
    let process = ClientView {
        slot: 0,
        node: 0,
        nodes_talk: false,
    };
    let turn = |_| {
        let op = clients.next(process, &mut random)?;
        let read = op
            .is_read_only
            .then(|| answer.as_object().cloned())
            .flatten();
        let body = read.unwrap_or_else(|| Body::from_iter([("type".into(), op.reply_kind.into())]));
        let answer = clients.answer(process, &op, &Reply::new(body));
        Some((op, answer))
    };
    (0..200).filter_map(turn).take(100).collect()
}

#[test]
fn a_store_is_read_written_and_compared() {
    let found = json!({"type": "read_ok", "value": 5});
    let all = asked(&found);
    assert_eq!(all.len(), 100);
    for (op, answer) in &all {
        let body = Value::from(op.request.body.clone());
        let key = op.key.as_ref().expect("a key");
        let (expected, result) = match op.f {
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
        assert_eq!((&body, answer), (&expected, &Answer::Ok(result)));
    }
    let compared = all
        .iter()
        .filter(|(op, _)| op.f == "cas" && op.value[0] == 5);
    assert!(compared.count() > 5, "many compare with what was read");
}

#[test]
fn a_key_that_does_not_exist_holds_null() {
    let missing = json!({"type": "error", "code": 20, "text": "no such key"});
    for (op, answer) in asked(&missing) {
        assert!(
            !op.is_read_only || answer == Answer::Ok(Value::Null),
            "{answer:?}"
        );
    }
}

/// The first operation of a file's client.
fn first_of(text: &str) -> (Box<dyn Generator>, ClientView, Op) {
    let workload = crate::load_workload("my.toml", text).expect("a workload");
    let (options, node_ids) = (&workload.options, &workload.options.node_ids());
    let mut clients = workload.generator(&Setup { options, node_ids });
    let view = ClientView {
        slot: 0,
        node: 0,
        nodes_talk: false,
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
fn a_number_keeps_its_type_inside_a_text() {
    let (mut clients, view, op) = first_of(
        "workload = { model = 'g-set', level = 'eventual' }\n\
         op.add = { share = 0, invoke = { type = 'add', name = 'slot-{value}' } }\n\
         op.other = { model = 'none', ok = { name = 'slot-{value}' } }\n\
         op.read = { share = 0 }",
    );
    let answer = clients.answer(
        view,
        &op,
        &reply(&json!({"type": "other_ok", "name": "slot-7"})),
    );
    assert_eq!(answer, Answer::Ok(json!(7)));
}

#[test]
fn a_poll_knows_what_the_answer_before_told() {
    let (mut clients, view, _) = first_of(
        "[op.start]\nnot_yet = { job = '{job}' }\npoll = { type = 'ask', job = '{job}' }\nok = { type = 'done' }",
    );
    let again = clients.ask_again(view, &reply(&json!({"type": "start_ok", "job": 9})));
    assert_eq!(again, Some(protocol::Request::new("ask").with("job", 9)));
}
