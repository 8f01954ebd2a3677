//! The safety checks of the simulation. Clients read and increment one register, whose value is
//! the pair of a counter and the ID of the request that wrote it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Violation {
    TwoLeaders,
    /// A leader lacks an entry that an earlier leader has committed, or has replaced it.
    LostCommit,
    StaleRead,
    /// Two increments of the same value succeeded.
    DoubleCas,
    /// A read returned the value of an increment that had failed.
    AbortedRead,
    /// A node did not serve a request after the faults had healed.
    Unavailable,
}

pub(crate) fn require(holds: bool, violation: Violation) -> Result<(), Violation> {
    if holds { Ok(()) } else { Err(violation) }
}

pub(crate) fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or(0)
}

#[derive(Default)]
pub(crate) struct Invariants {
    leaders: BTreeMap<u64, usize>,
    /// By index, the term of a committed entry and the term in which it was first seen committed.
    committed: BTreeMap<u64, (u64, u64)>,
    /// The value with the highest counter that a client has seen.
    latest: Value,
    /// The counter of `latest` when each request was sent, by request ID.
    requests: Vec<u64>,
    incremented: BTreeSet<u64>,
    failed: BTreeSet<u64>,
}

impl Invariants {
    /// Returns the body of a new request.
    pub(crate) fn request(&mut self, is_read: bool) -> Value {
        let (id, count) = (self.requests.len(), number(&self.latest[0]));
        self.requests.push(count);
        match is_read {
            true => json!({"type": "read", "msg_id": id, "key": 0}),
            false => json!({
                "type": "cas", "msg_id": id, "key": 0, "create_if_not_exists": true,
                "from": self.latest, "to": [count + 1, id],
            }),
        }
    }

    pub(crate) fn on_response(&mut self, body: &Value) -> Result<(), Violation> {
        let id = number(&body["in_reply_to"]);
        let count = self.requests[id as usize];
        let value = match (body["type"].as_str(), number(&body["code"])) {
            (Some("cas_ok"), _) => {
                require(self.incremented.insert(count), Violation::DoubleCas)?;
                json!([count + 1, id])
            }
            (_, 22) => {
                self.failed.insert(id);
                return Ok(());
            }
            (_, 11) => return Ok(()),
            _ => body["value"].clone(),
        };
        require(number(&value[0]) >= count, Violation::StaleRead)?;
        let is_aborted = value[1]
            .as_u64()
            .is_some_and(|id| self.failed.contains(&id));
        if number(&value[0]) > number(&self.latest[0]) {
            self.latest = value;
        }
        require(!is_aborted, Violation::AbortedRead)
    }

    pub(crate) fn on_append_entries(&mut self, src: usize, body: &Value) -> Result<(), Violation> {
        let (term, prev_index) = (number(&body["term"]), number(&body["prev_log_index"]));
        let is_new_leader = !self.leaders.contains_key(&term);
        require(
            *self.leaders.entry(term).or_insert(src) == src,
            Violation::TwoLeaders,
        )?;
        // A leader's first request starts at the end of the log with which it was elected.
        let mut missing = self.committed.range(prev_index + 1..);
        require(
            !is_new_leader || missing.all(|(_, it)| it.1 >= term),
            Violation::LostCommit,
        )?;
        let entries = body["entries"].as_array().into_iter().flatten();
        let terms = [&body["prev_log_term"]]
            .into_iter()
            .chain(entries.map(|it| &it["term"]));
        for (index, entry_term) in (prev_index..).zip(terms.map(number)) {
            let is_committed = index <= number(&body["leader_commit"]);
            if let Some(&(expected, since)) = self.committed.get(&index) {
                let may_differ = term < since && !is_committed;
                require(entry_term == expected || may_differ, Violation::LostCommit)?;
            } else if is_committed {
                self.committed.insert(index, (entry_term, term));
            }
        }
        Ok(())
    }
}
