//! The safety checks of the simulation. Clients read and increment one register, whose value is
//! the pair of a counter and the ID of the request that wrote it.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

/// The error code of a request that a node has refused to serve.
pub(crate) const TEMPORARILY_UNAVAILABLE: u64 = 11;
/// The error code of a compare-and-set that found another value.
const PRECONDITION_FAILED: u64 = 22;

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

/// Returns the entries of an `append_entries` request.
pub(crate) fn entries(body: &Value) -> &[Value] {
    body["entries"].as_array().map_or(&[], Vec::as_slice)
}

/// Returns the counter in a value of the register, or 0 if the register is empty.
fn counter(value: &Value) -> u64 {
    number(&value[0])
}

/// Returns the ID of the request that wrote a value of the register.
fn writer(value: &Value) -> Option<u64> {
    value[1].as_u64()
}

/// A log entry that a leader has reported as committed.
struct CommittedEntry {
    entry_term: u64,
    /// The term in which the entry was first seen committed.
    commit_term: u64,
}

#[derive(Default)]
pub(crate) struct Invariants {
    /// The leader of each term.
    leaders: BTreeMap<u64, usize>,
    /// The committed entries, by index.
    committed: BTreeMap<u64, CommittedEntry>,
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
        let id = self.requests.len();
        let count = counter(&self.latest);
        self.requests.push(count);

        if is_read {
            json!({"type": "read", "msg_id": id, "key": 0})
        } else {
            json!({
                "type": "cas", "msg_id": id, "key": 0, "create_if_not_exists": true,
                "from": self.latest, "to": [count + 1, id],
            })
        }
    }

    pub(crate) fn on_response(&mut self, body: &Value) -> Result<(), Violation> {
        let id = number(&body["in_reply_to"]);
        let count_at_request = self.requests[id as usize];

        if body["code"] == PRECONDITION_FAILED {
            self.failed.insert(id);
            return Ok(());
        }
        if body["code"] == TEMPORARILY_UNAVAILABLE {
            return Ok(());
        }

        let value = if body["type"] == "cas_ok" {
            let is_first_increment = self.incremented.insert(count_at_request);
            require(is_first_increment, Violation::DoubleCas)?;
            json!([count_at_request + 1, id])
        } else {
            body["value"].clone()
        };
        require(counter(&value) >= count_at_request, Violation::StaleRead)?;

        let is_aborted = writer(&value).is_some_and(|writer| self.failed.contains(&writer));
        if counter(&value) > counter(&self.latest) {
            self.latest = value;
        }
        require(!is_aborted, Violation::AbortedRead)
    }

    pub(crate) fn on_append_entries(&mut self, src: usize, body: &Value) -> Result<(), Violation> {
        let term = number(&body["term"]);
        let prev_index = number(&body["prev_log_index"]);

        if let Some(&leader) = self.leaders.get(&term) {
            require(leader == src, Violation::TwoLeaders)?;
        } else {
            self.leaders.insert(term, src);
            // A leader's first request starts at the end of the log with which it was elected.
            for (_, missing_entry) in self.committed.range(prev_index + 1..) {
                require(missing_entry.commit_term >= term, Violation::LostCommit)?;
            }
        }

        self.check_entry(body, prev_index, number(&body["prev_log_term"]))?;
        for (index, entry) in (prev_index + 1..).zip(entries(body)) {
            self.check_entry(body, index, number(&entry["term"]))?;
        }
        Ok(())
    }

    /// Compares an entry that `request` mentions with the committed entry at `index`, or records it
    /// if it is newly committed.
    fn check_entry(
        &mut self,
        request: &Value,
        index: u64,
        entry_term: u64,
    ) -> Result<(), Violation> {
        let leader_term = number(&request["term"]);
        let is_committed = index <= number(&request["leader_commit"]);

        if let Some(known) = self.committed.get(&index) {
            // The leader of an earlier term may still have another entry, but must not commit it.
            let may_differ = leader_term < known.commit_term && !is_committed;
            require(
                entry_term == known.entry_term || may_differ,
                Violation::LostCommit,
            )?;
        } else if is_committed {
            let entry = CommittedEntry {
                entry_term,
                commit_term: leader_term,
            };
            self.committed.insert(index, entry);
        }
        Ok(())
    }
}
