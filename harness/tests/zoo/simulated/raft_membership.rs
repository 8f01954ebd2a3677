//! Checks the Raft rules for membership changes and snapshots on scripted messages.

use serde_json::{Value, json};
use workloads::event::{MessageEvent, MessageEventKind};
use workloads::{Event, load_workload};

use super::raft_rules::check_workload;

/// The built-in message names as a table, to which a test adds its own keys.
const TABLE: &str = r#"
[raft]
request_vote_res = { type = "request_vote_res", term = "{term}", vote_granted = "{vote_granted}" }
append_entries_res.type = "append_entries_res"
append_entries_res.in_reply_to = "{in_reply_to}"
append_entries_res.success = "{success}"
entry.term = "{term}"
request_vote.type = "request_vote"
request_vote.term = "{term}"
request_vote.last_log_index = "{last_log_index}"
request_vote.last_log_term = "{last_log_term}"
append_entries.type = "append_entries"
append_entries.msg_id = "{msg_id}"
append_entries.term = "{term}"
append_entries.prev_log_index = "{prev_log_index}"
append_entries.prev_log_term = "{prev_log_term}"
append_entries.entries = "{entries}"
append_entries.leader_commit = "{leader_commit}"
"#;

/// A run with a single log, which every leader has in full.
#[derive(Clone)]
struct Script {
    node_count: usize,
    events: Vec<Event>,
    /// The entries by index. Entry 1 is a bootstrap entry with the term of the first election.
    log: Vec<Value>,
    leader: usize,
    term: usize,
    commit: usize,
}

impl Script {
    /// Starts a run in which n0 has won term 1.
    fn new(node_count: usize) -> Self {
        let script = Self {
            node_count,
            events: Vec::new(),
            log: vec![json!({"term": 0}), json!({"term": 1})],
            leader: 0,
            term: 0,
            commit: 0,
        };
        script.elect(0, &Vec::from_iter(1..node_count))
    }

    /// Starts a run in which n0 has committed a no-op entry.
    fn with_noop(node_count: usize) -> Self {
        let followers = Vec::from_iter(1..node_count);
        Self::new(node_count).append(&[], &followers).commit()
    }

    /// Sends a request to `peer`, which accepts or rejects it, or never responds.
    fn call(&mut self, peer: usize, mut request: Value, success: Option<bool>) {
        let msg_id = self.events.len();
        request["msg_id"] = msg_id.into();
        request["term"] = self.term.into();
        self.deliver(self.leader, peer, &request);

        if let Some(success) = success {
            let kind = request["type"].as_str().expect("a type");
            let reply = json!({
                "type": format!("{kind}_res"),
                "term": self.term,
                "in_reply_to": msg_id,
                "success": success,
                "vote_granted": success,
            });
            self.deliver(peer, self.leader, &reply);
        }
    }

    /// Records that a message is sent and delivered.
    fn deliver(&mut self, src: usize, dest: usize, body: &Value) {
        let id = self.events.len() as u64;
        for kind in [MessageEventKind::Send, MessageEventKind::Deliver] {
            self.events.push(Event::Message(MessageEvent {
                time_ns: 0,
                id,
                kind,
                src: format!("n{src}").into(),
                dest: format!("n{dest}").into(),
                is_internal: true,
                body: serde_json::value::to_raw_value(body).expect("JSON").into(),
                note: None,
            }));
        }
    }

    fn elect(mut self, leader: usize, voters: &[usize]) -> Self {
        self.leader = leader;
        self.term += 1;

        let last = self.log.len() - 1;
        let request = json!({
            "type": "request_vote",
            "last_log_index": last,
            "last_log_term": self.log[last]["term"],
        });
        for voter in voters {
            self.call(*voter, request.clone(), Some(true));
        }
        self
    }

    fn append_request(&self, prev: usize) -> Value {
        json!({
            "type": "append_entries",
            "prev_log_index": prev,
            "leader_commit": self.commit,
            "prev_log_term": self.log[prev]["term"],
            "entries": self.log[prev + 1..],
        })
    }

    /// Sends the log to a node that does not respond.
    fn send(mut self) -> Self {
        let peer = (self.leader + 1) % self.node_count;
        self.call(peer, self.append_request(1), None);
        self
    }

    /// Appends a change to `voters`, or a no-op if there are none. Only `followers` accept it.
    fn append(mut self, voters: &[usize], followers: &[usize]) -> Self {
        let entry = if voters.is_empty() {
            json!({"term": self.term})
        } else {
            let names: Vec<_> = voters.iter().map(|node| format!("n{node}")).collect();
            json!({"term": self.term, "is_config": true, "voters": names})
        };
        self.log.push(entry);

        for follower in followers {
            self.call(*follower, self.append_request(1), Some(true));
        }
        self.send()
    }

    fn commit(mut self) -> Self {
        self.commit = self.log.len() - 1;
        self.send()
    }

    /// Sends n2 a snapshot of the log and then an empty `append_entries`, ten times.
    fn repeat_snapshot(mut self, is_append_accepted: Option<bool>) -> Self {
        let last = self.log.len() - 1;
        let snapshot = json!({
            "type": "install_snapshot",
            "last_included_index": last,
            "last_included_term": self.term,
            "voters": ["n0", "n1", "n2"],
        });

        for _ in 0..10 {
            self.call(2, snapshot.clone(), Some(true));
            self.call(2, self.append_request(last), is_append_accepted);
        }
        self
    }

    /// Returns the anomaly type, or else the verdict, under a workload file with `table`.
    fn check_with(&self, table: &str) -> String {
        let file = format!("[workload]\nextends = \"raft\"\n{table}");
        let workload = load_workload("mine.toml", &file).expect("a valid file");
        let result = check_workload(&workload, self.node_count, &self.events);

        match result.anomalies.first() {
            Some(anomaly) => anomaly.kind.to_string(),
            None => result.verdict().as_str().to_owned(),
        }
    }

    fn check(&self) -> String {
        self.check_with("")
    }
}

/// Returns a run of five nodes whose committed voters are n0, n1 and n2.
fn three_of_five() -> Script {
    let four = Script::with_noop(5).append(&[0, 1, 2, 3], &[1, 2]).commit();
    four.append(&[0, 1, 2], &[1]).commit()
}

#[test]
fn quorums_follow_the_configuration() {
    let commit_with = |follower| three_of_five().append(&[], &[follower]).commit().check();
    assert_eq!(commit_with(2), "valid");
    assert_eq!(commit_with(4), "minority-commit");

    assert_eq!(three_of_five().elect(1, &[2]).send().check(), "valid");
    let by_nonvoters = three_of_five().elect(1, &[3, 4]).send();
    assert_eq!(by_nonvoters.check(), "unelected-leader");
}

#[test]
fn removed_node_may_lead_until_it_knows_of_the_commit() {
    let mut elected = three_of_five().elect(3, &[1, 2]);
    assert_eq!(elected.clone().send().check(), "nonvoter-leader");

    elected.commit -= 1;
    assert_eq!(elected.send().check(), "valid");
}

#[test]
fn changes_wait_for_commits() {
    let overlapping = Script::with_noop(5)
        .append(&[0, 1, 2, 3], &[1])
        .append(&[0, 1, 2], &[]);
    assert_eq!(overlapping.check(), "overlapping-config-changes");

    let elected = Script::with_noop(3).elect(1, &[2]);
    let early = elected.clone().append(&[], &[]).append(&[0, 1], &[]);
    assert_eq!(early.check(), "early-config-change");
    assert_eq!(elected.append(&[0, 1, 2], &[]).check(), "valid");
}

#[test]
fn half_is_a_quorum_only_if_the_membership_changes() {
    let half = Script::with_noop(4).append(&[], &[1]).commit();
    assert_eq!(half.check(), "minority-commit");

    assert_eq!(half.append(&[0, 1, 2], &[]).check(), "valid");
}

#[test]
fn configuration_may_take_effect_at_commit() {
    let by_old_voters = Script::with_noop(3)
        .append(&[0, 1], &[1])
        .elect(0, &[2])
        .send();
    let table = format!("{TABLE}config_entry.voters = \"{{voters}}\"\n");
    assert_eq!(by_old_voters.check_with(&table), "unelected-leader");

    let table = table + "config_at_commit = true";
    assert_eq!(by_old_voters.check_with(&table), "valid");
}

#[test]
fn unknown_voters_keep_the_rules_without_majorities() {
    assert_eq!(three_of_five().check_with(TABLE), "minority-commit");

    let table = format!("{TABLE}config_entry.is_config = true");
    assert_eq!(three_of_five().check_with(&table), "valid");

    let mut usurper = three_of_five();
    usurper.leader = 1;
    assert_eq!(usurper.send().check_with(&table), "two-leaders");
}

#[test]
fn snapshot_loop_needs_rejections() {
    let lagging = Script::new(3).append(&[], &[1]).commit();

    assert_eq!(lagging.clone().repeat_snapshot(None).check(), "valid");
    let caught_up = lagging.clone().repeat_snapshot(Some(true));
    assert_eq!(caught_up.check(), "valid");
    assert_eq!(
        lagging.repeat_snapshot(Some(false)).check(),
        "snapshot-loop"
    );
}

#[test]
fn leader_may_append_an_entry_without_sending_it() {
    let mut script = Script::new(3);
    script.log.push(json!({"term": 1}));
    script = script.elect(0, &[1]);
    script.call(1, script.append_request(1), Some(true));
    script = script.elect(1, &[0]);
    script.log.push(json!({"term": script.term}));
    script.call(0, script.append_request(2), Some(true));

    assert_eq!(script.commit().check(), "valid");
}

#[test]
fn sole_voter_may_win_a_term_without_any_message() {
    let two = three_of_five().append(&[0, 1], &[1]).commit();
    let mut script = two.append(&[0], &[1]).commit().elect(0, &[]);
    let change = json!({"term": script.term, "is_config": true, "voters": ["n0", "n1"]});
    script.log.push(change);

    assert_eq!(script.elect(0, &[1]).send().check(), "valid");
}
