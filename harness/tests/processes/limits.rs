//! Everything ends: nodes that compute, talk or run for ever, and what they leave behind.

use crate::program::{note_skipped, python};
use crate::run::{Outcome, Run};

/// Answers ten times, then computes for ever.
const SPINS: &str = "
def on(m):
    while count > 10: pass
    echo(m)";

fn is_virtual(outcome: &Outcome) -> bool {
    let is_virtual = outcome.document["level"] != "real";
    if !is_virtual {
        note_skipped(&outcome.document["level_why"].to_string());
    }
    is_virtual
}

#[test]
fn an_endless_loop_ends_the_run_and_names_the_message() {
    let Some(node) = python(SPINS) else {
        return;
    };
    let run = Run::echo(&node)
        .with("--time-limit", "60")
        .with("--cpu-limit", "1");
    let outcome = run.done();
    if is_virtual(&outcome) {
        outcome.assert_invalid();
        let parts = [
            "Endless loop: n0 ",
            " s (since message ",
            "a pending request",
        ];
        outcome.assert_says("progress", "endless-loop", &parts);
        assert_eq!(outcome.ok(), 10, "{outcome}");
    }
}

#[test]
fn a_run_that_has_had_its_time_is_unknown_and_says_so() {
    let Some(node) = python("def on(m): echo(m)") else {
        return;
    };
    let run = Run::echo(&node)
        .with("--time-limit", "100000")
        .with("--wall-limit", "1");
    let outcome = run.done();
    assert_eq!(outcome.exit, Some(3), "{outcome}");
    assert_eq!(outcome.document["verdict"], "unknown", "{outcome}");
    let limit = outcome.document["limit"].as_str().unwrap_or_default();
    assert!(limit.contains("--wall-limit"), "{outcome}");
    assert!(outcome.document["interrupted"].is_null(), "{outcome}");
}

/// Right but wasteful: an acknowledgement is answered at once with all that is known.
const CHATTY: &str = "
known = set()
def tell(peer):
    send(peer, {'type': 'delta', 'all': sorted(known)})
def on(m):
    body, was_new = m['body'], not known
    if body['type'] == 'read':
        reply(m, {'type': 'read_ok', 'messages': sorted(known)})
    elif body['type'] == 'delta_ok':
        tell(m['src'])
    elif body['type'] == 'topology':
        reply(m, {'type': 'topology_ok'})
    else:
        known.update(body.get('all', [body.get('message')]))
        if body['type'] == 'delta':
            send(m['src'], {'type': 'delta_ok'})
        else:
            reply(m, {'type': 'broadcast_ok'})
        if was_new:
            [tell(peer) for peer in peers if peer != me]";

#[test]
fn an_answer_to_every_answer_is_remarked_on_and_no_storm() {
    let Some(node) = python(CHATTY) else {
        return;
    };
    let run = Run::of("broadcast", &node)
        .with("--node-count", "3")
        .with("--rate", "10")
        .with("--time-limit", "2");
    let outcome = run.done();
    if is_virtual(&outcome) {
        outcome.assert_valid();
        let remarked = &outcome.check("protocol")["figures"]["needless-messages"];
        assert_eq!(remarked, 1, "{outcome}");
    }
}

/// Leaves a named pipe, a link to an endless device, and directories without write permission.
const LEAVES: &str = "
def on_init(m):
    os.mkfifo('pipe')
    os.symlink('/dev/zero', 'endless')
    os.makedirs('closed/inner')
    os.chmod('closed', 0o500)
    os.chmod('.', 0o500)
    reply(m, {'type': 'init_ok'})
def on(m):
    echo(m)";

#[test]
fn what_nodes_leave_behind_stops_neither_this_run_nor_the_next() {
    let Some(node) = python(LEAVES) else {
        return;
    };
    for _ in 0..2 {
        let outcome = Run::echo(&node).done();
        outcome.assert_valid();
        assert!(
            outcome.dir.join("nodes/n0/closed/inner").is_dir(),
            "{outcome}"
        );
    }
}
