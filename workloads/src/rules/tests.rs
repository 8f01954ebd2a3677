//! Tests rules on scripted runs, and compares `needs` with a reference model of causality.

use std::sync::Arc;

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::report::CheckResult;
use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::event::{Event, FaultEvent, MessageEvent, MessageEventKind, NodeEvent, NodeEventKind};
use crate::fault::{Fault, FaultSpec};
use crate::monitor::Monitor;
use crate::syntax::toml_file::TomlFile;
use crate::timeline::FaultTimeline;

/// Checks a rule against a script. Steps include `n0>n1 a x=1` (sent and delivered), `n0~n1 a`
/// (only sent), `deliver 0`, `drop 0`, `wait 60` (milliseconds), `pause n0`, `resume n0`, `kill n0`
/// and `fault on` or `fault off`.
fn run_script(rule_text: &str, script: &str) -> CheckResult {
    let toml = rule_text.replace("; ", "\n");
    let outcome = TomlFile::parse(&toml, |file, raw: RawRule| {
        raw.parse(&mut file.cursor(""), "Rule")
    });
    let rule = outcome
        .expect("the rule is valid")
        .expect("the rule is complete");

    let mut run = ScriptedRun {
        monitor: RulesMonitor::new(&[("rule", &rule)], &["n0", "n1", "n2"].map(String::from)),
        faults: FaultTimeline::default(),
        time_ns: 0,
        messages: Vec::new(),
    };
    for step in script.split("; ") {
        run.execute(step);
    }
    run.monitor.finish().remove(0)
}

/// Turns the steps of a script into events for a monitor.
struct ScriptedRun<'a> {
    monitor: RulesMonitor<'a>,
    faults: FaultTimeline,
    time_ns: u64,
    /// The messages so far, by ID.
    messages: Vec<MessageEvent>,
}

impl ScriptedRun<'_> {
    fn execute(&mut self, step: &str) {
        let words: Vec<&str> = step.split(' ').collect();
        let argument = words[1];
        let number = || argument.parse::<usize>().expect("a number");

        match words[0] {
            "wait" => self.time_ns += number() as u64 * 1_000_000,
            "deliver" => self.emit_message(number(), MessageEventKind::Deliver),
            "drop" => self.emit_message(number(), MessageEventKind::Drop),
            "pause" => self.emit_node_event(argument, NodeEventKind::Paused),
            "resume" => self.emit_node_event(argument, NodeEventKind::Resumed),
            "kill" => self.emit_node_event(argument, NodeEventKind::Killed),
            "fault" => self.set_fault(argument == "on"),
            link => {
                let id = self.messages.len();
                self.messages.push(parse_message(id as u64, &words));
                self.emit_message(id, MessageEventKind::Send);
                if !link.contains('~') {
                    self.emit_message(id, MessageEventKind::Deliver);
                }
            }
        }
    }

    fn emit(&mut self, event: &Event) {
        self.faults.on_event(event);
        self.monitor.on_event(event, &self.faults);
    }

    fn emit_message(&mut self, id: usize, kind: MessageEventKind) {
        self.emit(&Event::Message(MessageEvent {
            time_ns: self.time_ns,
            kind,
            ..self.messages[id].clone()
        }));
    }

    fn emit_node_event(&mut self, node: &str, kind: NodeEventKind) {
        self.emit(&Event::Node(NodeEvent {
            time_ns: self.time_ns,
            node: node.into(),
            kind,
        }));
    }

    fn set_fault(&mut self, is_start: bool) {
        self.emit(&Event::Fault(FaultEvent {
            time_ns: self.time_ns,
            id: 0,
            is_start,
            spec: Box::new(FaultSpec::new(Fault::Loss, Vec::new())),
        }));
    }
}

fn parse_message(id: u64, words: &[&str]) -> MessageEvent {
    let mut body = json!({"type": words[1], "msg_id": id});
    for (name, value) in words.iter().filter_map(|word| word.split_once('=')) {
        let name = if name == "re" { "in_reply_to" } else { name };
        body[name] = serde_json::from_str(value).unwrap_or_else(|_| Value::from(value));
    }

    let link = words[0];
    let (src, dest) = link.split_once(['>', '~']).expect("a link");
    MessageEvent {
        time_ns: 0,
        id,
        kind: MessageEventKind::Send,
        src: src.into(),
        dest: dest.into(),
        is_internal: !link.contains('c'),
        body: Arc::from(serde_json::value::to_raw_value(&body).expect("JSON")),
        note: None,
    }
}

/// Asserts the verdict of each script under a rule about messages of type `a` with a field `x`. In
/// `condition`, `B` expands to the same pattern for type `b`.
fn assert_verdicts(condition: &str, cases: &[(&str, Verdict)]) {
    let rule = format!(
        "when = {{type='a', x='{{x}}'}}; {}",
        condition.replace('B', "{type='b', x='{x}'}")
    );
    for (script, verdict) in cases {
        let result = run_script(&rule, script);
        assert_eq!(
            result.verdict(),
            *verdict,
            "{condition}: {script}: {}",
            result.summary
        );
    }
}

#[test]
fn violation_names_both_conflicting_messages() {
    let rule = "when = {type='lead', term='{term}'}; one = '{src}'; per = '{term}'";
    let result = run_script(
        rule,
        "n0>n1 lead term=1; n1>n0 lead term=2; n2>n0 lead term=1.0",
    );
    insta::assert_snapshot!(
        result.summary,
        @r#"Rule "Rule" violated: n2 sent src "n2" for term 1.0, but n0 had sent "n0"."#
    );
    assert_eq!(result.anomalies[0].messages, [0, 2]);
    insta::assert_snapshot!(
        run_script(rule, "n0>n1 follow term=1").summary,
        @r#"Not tested: no node sent {"type":"lead","term":"{term}"}. Message types seen: follow."#
    );
}

#[test]
fn rises_follows_happened_before() {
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
fn unread_messages_do_not_cause_violations() {
    for (condition, kind) in [("lamport = '{x}'", "a"), ("never_after = B", "b")] {
        for (script, verdict) in [
            ("n0>n1 ? x=1; wait 60; n1>n0 a x=1", Invalid),
            ("n0>n1 ? x=1; n1>n0 a x=1 re=0", Invalid),
            ("n0>n1 ? x=1; n1>n0 a x=1", Valid),
            ("n0~n1 ? x=1; n0>n1 ? x=0; wait 60; n1>n0 a x=1", Valid),
            (
                "pause n1; n0>n1 ? x=1; wait 900; resume n1; n1>n0 a x=1",
                Valid,
            ),
            (
                "n0>n1 ? x=1; kill n1; wait 900; n0>n1 ? x=0; n1>n0 a x=1",
                Valid,
            ),
        ] {
            assert_verdicts(condition, &[(&script.replace('?', kind), verdict)]);
        }
    }

    assert_verdicts(
        "never_after = B",
        &[("n0~n1 b x=1; kill n0; n0>n2 a x=1", Invalid)],
    );
}

#[test]
fn needs_counts_distinct_nodes_and_matches_embedded_numbers() {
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
        "needs = {type='b', src='{x}'}; within = 1",
        &[
            ("n1~n0 b; wait 2000; deliver 0; n0>c1 a x=n1", Valid),
            ("n1>n0 b; wait 2000; n2>n0 b; n0>c1 a x=n1", Invalid),
        ],
    );
}

#[test]
fn at_most_limits_counts_and_sums() {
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
        "at_most = 1; within = 1",
        &[
            ("wait 10; n0>c1 a x=1; wait 1000; n0>c1 a x=1", Invalid),
            ("wait 10; n0>c1 a x=1; wait 1001; n0>c1 a x=1", Valid),
        ],
    );
    assert_verdicts(
        "at_most = 0",
        &[
            ("n0>c1 a", Unknown),
            ("n0>c1 b", Unknown),
            ("n0>c1 a x=1", Invalid),
        ],
    );
    assert_eq!(
        run_script("when = {type='a'}; at_most = 0", "n0>c1 b").verdict(),
        Valid
    );
}

#[test]
fn leads_to_requires_follow_up_unless_fault_is_active() {
    assert_verdicts(
        "leads_to = B; within = 1",
        &[
            ("n0>c1 a x=1; wait 2000; n0>c1 b x=2", Invalid),
            ("n0>n1 a x=1; wait 2000; n1>n0 b x=1", Invalid),
            ("n0>n1 a x=1; fault on; wait 2000; n1>n0 b x=1", Unknown),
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
    /// The reference model propagates a taint flag along every delivered message.
    #[test]
    fn needs_holds_iff_causal_chain_exists(
        steps in prop::collection::vec((0..3usize, 0..3usize, 0..9usize), 0..25),
    ) {
        let mut script = Vec::new();
        let mut knows_b = [false; 3];
        // The receiver of each message, and whether its sender knew of a `b`.
        let mut messages = Vec::new();

        for (src, dest, action) in steps {
            let is_send = action < 4 || messages.is_empty();
            if is_send {
                let kind = if action == 0 { "b" } else { "z" };
                knows_b[src] |= kind == "b";
                messages.push((dest, knows_b[src]));
                script.push(format!("n{src}~n{dest} {kind} x=1"));
            } else {
                // All three random numbers select the message.
                let id = (action * 9 + src * 3 + dest) % messages.len();
                let (receiver, is_tainted) = messages[id];
                knows_b[receiver] |= is_tainted;
                script.push(format!("deliver {id}"));
            }
        }
        script.push("n0>c1 a x=1".to_owned());

        let verdict = if knows_b[0] { Valid } else { Invalid };
        assert_verdicts("needs = B", &[(&script.join("; "), verdict)]);
    }
}

#[test]
fn misspelled_field_is_untested_and_gets_a_suggestion() {
    for rule in [
        "when = { type = 'a', unshiped = 1 }; at_most = 0",
        "when = { type = 'b' }; never_after = { type = 'a', unshiped = 1 }",
        "when = { type = 'a', body = { unshiped = 1 } }; at_most = 0",
    ] {
        let script = r#"n0>n1 a unshipped=0 body={"unshipped":0}; n0>n1 b"#;
        let result = run_script(rule, script);
        assert!(result.is_untested, "{rule}");
        assert!(result.summary.contains("`unshipped`"), "{}", result.summary);
        let corrected = rule.replace("unshiped", "unshipped");
        assert_eq!(run_script(&corrected, script).verdict(), Valid, "{rule}");
    }
}

#[test]
fn sum_of_strings_is_unknown() {
    let rule = "when = { type = 'a', x = '{x}' }; sum = '{x}'; at_most = 1";
    assert_eq!(run_script(rule, r#"n0>n1 a x="5""#).verdict(), Unknown);
}

#[test]
fn near_miss_of_a_type_value_or_node_is_unknown() {
    let script = r#"n0>n1 gossip status=500 method="GET"; n0>n1 b"#;
    for (pattern, hint) in [
        ("type = 'gosip'", Some("`gossip`")),
        ("status = '500'", Some("mean 500")),
        ("status = '5xx'", Some("a range")),
        ("method = '/^G/'", Some("{_: /^G/}")),
        ("status = '500..599'", Some("{_: 500..599}")),
        ("status = [500, 503]", Some("alternatives")),
        ("status = 'failed'", None),
        ("status = '{Status}'", Some("{status}")),
        ("method = '/GET'", Some("GET")),
        ("method = 'get'", Some("GET")),
        ("src = 'n99'", Some("no such node")),
        ("type = 'forward'", None),
        ("status = 503", None),
    ] {
        for rule in [
            format!("when = {{ {pattern} }}; at_most = 0"),
            format!("when = {{ type = 'b' }}; never_after = {{ {pattern} }}"),
        ] {
            let result = run_script(&rule, script);
            if let Some(hint) = hint {
                assert_eq!(result.verdict(), Unknown, "{rule}");
                assert!(result.summary.contains(hint), "{rule}");
            } else {
                assert_eq!(result.verdict(), Valid, "{rule}");
            }
        }
    }
}

#[test]
fn list_or_wildcard_is_refused_as_a_name() {
    for field in [
        "type = ['a', 'b']",
        "type = 'a|b'",
        "dest = '/^n/'",
        "src = 'n*'",
        "in_reply_to = 'a'",
    ] {
        let text = format!("when = {{ {field} }}\nat_most = 0");
        let rule = TomlFile::parse(&text, |file, rule: RawRule| {
            rule.parse(&mut file.cursor(""), "Rule")
        });
        assert!(rule.is_err(), "{field}");
    }
}

#[test]
fn type_of_an_http_body_is_not_the_type_of_the_message() {
    let rule = "when = { type = 'error' }; at_most = 0";
    assert_eq!(
        run_script(rule, "c1>n0 request; n0>c1 response").verdict(),
        Unknown
    );
}

#[test]
fn excuse_for_a_late_message_expires() {
    let on_time = "c1>n0 a x=0; n0>c1 b x=0";
    let late = "c1>n0 a x=1; wait 2000; n0>c1 b x=1";
    assert_verdicts(
        "leads_to = B; within = 1",
        &[
            (&format!("{on_time}; fault on; {late}"), Valid),
            (&format!("{on_time}; fault on; fault off; {late}"), Valid),
            (
                &format!("{on_time}; fault on; fault off; wait 10000; {late}"),
                Invalid,
            ),
            (&format!("fault on; {late}"), Unknown),
        ],
    );
}

#[test]
fn deadline_after_the_end_of_the_run_is_unknown() {
    let waiting_for = |ms| format!("c1>n0 a x=0; n0>c1 b x=0; c1>n0 a x=1; wait {ms}; n0>n1 c");
    assert_verdicts(
        "leads_to = B; within = 60",
        &[
            (&waiting_for(100), Valid),
            (&waiting_for(10_000), Unknown),
            (&waiting_for(61_000), Invalid),
        ],
    );
}

#[test]
fn unreadable_body_matters_only_if_it_could_match() {
    let forbids = "when = {type='a', status=200, body={x=1}}; at_most = 0";
    let needs = "when = {type='b'}; needs = {type='a', body={x=1}}";
    let unreadable = "body=cut connection=1 unreadable=long";
    for (rule, script, expected) in [
        (forbids, format!("n0>n1 a status=200 {unreadable}"), Unknown),
        (forbids, format!("n0>n1 a status=404 {unreadable}"), Valid),
        (
            forbids,
            r#"n0>n1 a status=200 body={"x":1,"y":NaN}"#.to_owned(),
            Unknown,
        ),
        (
            forbids,
            format!(r#"n0>n1 a status=200 {unreadable}; n0>n1 a status=200 body={{"x":1}}"#),
            Invalid,
        ),
        (needs, format!("n0>n1 a {unreadable}; n1>n0 b"), Unknown),
        (needs, format!("n1>n0 b; n0>n1 a {unreadable}"), Invalid),
    ] {
        let result = run_script(
            rule,
            &format!(r#"n0>n1 a status=200 body={{"x":0}}; {script}"#),
        );
        assert_eq!(result.verdict(), expected, "{script}: {}", result.summary);
    }
}

#[test]
fn unpaired_surrogate_hides_no_field() {
    let body = serde_json::from_str(r#"{"\ud800":1,"type":"a","x":"\ud800"}"#).expect("raw JSON");
    let raw = RawFields::from_body(body);

    assert_eq!(raw.message_type(), "a");
    assert_eq!(raw.parse(&["x"], "n0", "n1").unreadable.len(), 1);
}
