//! Rules on scripted runs, and `needs` against a search for chains of messages.

use std::sync::Arc;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::run::CheckResult;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::event::{Event, FaultEvent, MessageEvent, MessageStep, NodeEvent, NodeEventKind};
use crate::monitor::Monitor;
use crate::options::Fault;
use crate::toml_file::TomlFile;

/// Judges steps such as `n0>n1 a x=1` (sent and delivered), `n0~n1 a` (only sent), `deliver 0`,
/// `drop 0`, `wait 60` (milliseconds), `pause n0`, `resume n0`, `kill n0` and `fault on`.
fn judge(rule: &str, script: &str) -> CheckResult {
    let text = rule.replace("; ", "\n");
    let rule = TomlFile::read(&text, |file, rule: WrittenRule| {
        rule.read(&mut file.at(""), "Rule")
    });
    let rule = Box::leak(Box::new(rule.expect("no mistakes").expect("a rule")));
    let mut monitor = RulesMonitor::new(&[("rule", rule)], &["n0", "n1", "n2"].map(String::from));
    let (mut time_ns, mut messages) = (0, Vec::<MessageEvent>::new());
    for step in script.split("; ") {
        let words: Vec<&str> = step.split(' ').collect();
        let number = || words[1].parse::<usize>().expect("a number");
        let again = |message: &MessageEvent, step| {
            Event::Message(MessageEvent {
                time_ns,
                step,
                ..message.clone()
            })
        };
        let node = |kind| {
            Event::Node(NodeEvent {
                time_ns,
                node: words[1].into(),
                kind,
            })
        };
        let event = match words[0] {
            "wait" => {
                time_ns += number() as u64 * 1_000_000;
                continue;
            }
            "deliver" => again(&messages[number()], MessageStep::Deliver),
            "drop" => again(&messages[number()], MessageStep::Drop),
            "pause" => node(NodeEventKind::Paused),
            "resume" => node(NodeEventKind::Resumed),
            "kill" => node(NodeEventKind::Killed),
            "fault" => {
                let (fault, what, nodes) = (Fault::Loss, String::new(), Vec::new());
                Event::Fault(FaultEvent {
                    time_ns,
                    fault,
                    begins: true,
                    what,
                    nodes,
                })
            }
            link => {
                let message = message(messages.len() as u64, &words);
                monitor.on_event(&again(&message, MessageStep::Send));
                messages.push(message.clone());
                if link.contains('~') {
                    continue;
                }
                again(&message, MessageStep::Deliver)
            }
        };
        monitor.on_event(&event);
    }
    monitor.finish().remove(0)
}

fn message(id: u64, words: &[&str]) -> MessageEvent {
    let mut body = json!({"type": words[1], "msg_id": id});
    for (name, value) in words.iter().filter_map(|word| word.split_once('=')) {
        let name = if name == "re" { "in_reply_to" } else { name };
        body[name] = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    }
    MessageEvent {
        time_ns: 0,
        id,
        step: MessageStep::Send,
        src: words[0][..2].into(),
        dest: words[0][3..].into(),
        between_nodes: !words[0].contains('c'),
        body: Arc::from(serde_json::value::to_raw_value(&body).expect("JSON")),
        why: None,
    }
}

/// Judges scripts by a rule about messages `a` with a field `x`; `B` stands for such a `b`.
fn assert_verdicts(verb: &str, cases: &[(&str, Verdict)]) {
    let rule = format!(
        "when = {{type='a', x='{{x}}'}}; {}",
        verb.replace('B', "{type='b', x='{x}'}")
    );
    for (script, verdict) in cases {
        let result = judge(&rule, script);
        assert_eq!(
            result.verdict, *verdict,
            "{verb}: {script}: {}",
            result.summary
        );
    }
}

#[test]
fn the_wrong_message_is_named_with_the_one_that_it_contradicts() {
    let rule = "when = {type='lead', term='{term}'}; one = '{src}'; per = '{term}'";
    let result = judge(
        rule,
        "n0>n1 lead term=1; n1>n0 lead term=2; n2>n0 lead term=1.0",
    );
    assert_eq!(
        result.summary,
        r#"Rule "Rule" violated: n2 sent src "n2" for term 1.0, but n0 had sent "n0"."#
    );
    assert_eq!(result.anomalies[0].messages, [0, 2]);
    assert_eq!(
        judge(rule, "n0>n1 led term=1").summary,
        r#"Not tested: no node sent {"type":"lead","term":"{term}"}. Message types seen: led."#
    );
}

#[test]
fn values_rise_along_happened_before() {
    assert_verdicts(
        "rises = '{x}'",
        &[
            ("n0>n1 a x=2; n0>n1 a x=2", Invalid),
            ("n0>n1 a x=[9,1]; n0>n1 a x=[10,0]", Valid),
            ("n0>n2 a x=2; wait 60; n1>n2 a x=1", Valid),
            ("n0>n1 a x=2; wait 60; n1>n2 a x=1", Invalid),
            ("n0>c1 a x=2; c2>n1 q; n1>c2 a x=1 re=1", Invalid),
            ("c2>n1 q; n0>c1 a x=2; n1>c2 a x=1 re=0", Valid),
        ],
    );
}

#[test]
fn a_node_is_accused_only_of_what_it_has_read() {
    for (verb, kind) in [("lamport = '{x}'", "a"), ("never_after = B", "b")] {
        for (script, verdict) in [
            ("n0>n1 ? x=1; wait 60; n1>n0 a x=1", Invalid),
            ("n0>n1 ? x=1; n1>n0 a x=1 re=0", Invalid),
            ("n0>n1 ? x=1; n1>n0 a x=1", Valid),
            ("n0~n1 ? x=1; n0>n1 other; wait 60; n1>n0 a x=1", Valid),
            (
                "pause n1; n0>n1 ? x=1; wait 900; resume n1; n1>n0 a x=1",
                Valid,
            ),
            ("n0>n1 ? x=1; kill n1; wait 900; n1>n0 a x=1", Valid),
        ] {
            assert_verdicts(verb, &[(&script.replace('?', kind), verdict)]);
        }
    }
    assert_verdicts(
        "never_after = B",
        &[("n0~n1 b x=1; kill n0; n0>n2 a x=1", Invalid)],
    );
}

#[test]
fn quorums_count_nodes_and_texts_keep_numbers() {
    assert_verdicts(
        "needs = B; by = 'all'",
        &[
            ("n1>n0 b x=1; n1>n0 b x=1; n0>c1 a x=1", Invalid),
            (
                "n1>n0 b x=1; n2~n0 b x=1; drop 1; deliver 1; n0>c1 a x=1",
                Valid,
            ),
        ],
    );
    assert_verdicts(
        "needs = {type='b', x='slot-{x}'}",
        &[("n1>n0 b x=slot-7; n0>c1 a x=7", Valid)],
    );
    assert_verdicts(
        "needs = {type='b', src='{x}'}; within_s = 1",
        &[
            ("n1~n0 b; wait 2000; deliver 0; n0>c1 a x=n1", Valid),
            ("n1>n0 b; wait 2000; n2>n0 b; n0>c1 a x=n1", Invalid),
        ],
    );
}

#[test]
fn counts_and_sums_have_bounds() {
    assert_verdicts(
        "at_most = 1; per = '{x}'",
        &[
            ("n0>c1 a x=1; n0>c1 a x=\"1\"", Valid),
            ("n0>c1 a x=1; n1>c1 a x=1.0", Invalid),
        ],
    );
    assert_verdicts(
        "at_most = 5; sum = '{x}'; minus = B",
        &[
            ("n0>c1 a x=4; n0>c1 b x=1; n0>c1 a x=2", Valid),
            ("n0>c1 a x=4; c2>n1 q; n0>c1 a x=2; n1>c2 b x=1 re=1", Valid),
            (
                "n0>c1 a x=4; n0>c1 a x=2; c2>n1 q; n1>c2 b x=1 re=2",
                Invalid,
            ),
        ],
    );
    assert_verdicts(
        "at_most = 0",
        &[
            ("n0>c1 a", Valid),
            ("n0>c1 b", Unknown),
            ("n0>c1 a x=1", Invalid),
        ],
    );
    assert_eq!(
        judge("when = {type='a'}; at_most = 0", "n0>c1 b").verdict,
        Valid
    );
}

#[test]
fn responses_are_owed_but_faults_excuse() {
    assert_verdicts(
        "leads_to = B; within_s = 1",
        &[
            ("n0>c1 a x=1; wait 2000; n0>c1 b x=2", Invalid),
            ("n0>n1 a x=1; wait 2000; n1>n0 b x=1", Invalid),
            ("n0>n1 a x=1; fault on; wait 2000; n1>n0 b x=1", Valid),
            (
                "n0>n1 a x=1; n1>n0 b x=1; n0>n1 a x=1; wait 2000; n0>c1 end",
                Valid,
            ),
            (
                "c1>n1 a x=1; n1>n0 b x=1; c1>n1 a x=1; wait 2000; n0>c1 end",
                Invalid,
            ),
            ("n0>n1 a x=1; kill n1; wait 2000; n0>c1 end", Unknown),
        ],
    );
}

proptest! {
    /// The oracle passes a token along with every message.
    #[test]
    fn needs_holds_exactly_if_a_chain_of_messages_can_have_told(
        steps in prop::collection::vec((0..3usize, 0..3usize, 0..9usize), 0..25),
    ) {
        let (mut script, mut knows, mut sent) = (Vec::new(), [false; 3], Vec::new());
        for (src, dest, step) in steps {
            if step < 4 || sent.is_empty() {
                knows[src] |= step == 0;
                sent.push((dest, knows[src]));
                script.push(format!("n{src}~n{dest} {} x=1", if step == 0 { "b" } else { "z" }));
            } else {
                let id = (step * 9 + src * 3 + dest) % sent.len();
                knows[sent[id].0] |= sent[id].1;
                script.push(format!("deliver {id}"));
            }
        }
        script.push("n0>c1 a x=1".to_owned());
        assert_verdicts("needs = B", &[(&script.join("; "), if knows[0] { Valid } else { Invalid })]);
    }
}
