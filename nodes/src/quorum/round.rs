//! Quorum rounds. A round sends one request to all peers and waits for a quorum of responses.

use std::collections::{BTreeMap, BTreeSet};

use super::message::{Entry, PeerResponse, Reply};

/// The purpose of a round.
#[derive(Debug)]
pub(super) enum RoundKind {
    /// Find the newest version, for a PUT of this value.
    Put(String),
    /// Find the newest value, for a GET.
    Get,
    /// Write to a quorum, then send this reply.
    Write(Reply),
}

/// The in-flight requests of one round and the responses received.
#[derive(Debug)]
pub(super) struct Round {
    /// The ID of the client operation that started the round.
    pub(super) operation: u64,
    pub(super) key: String,
    pub(super) kind: RoundKind,
    /// The number of responses needed, including the coordinator's own.
    pub(super) needed: usize,
    /// The responses by replica name, including the coordinator's own.
    pub(super) responses: BTreeMap<String, PeerResponse>,
    /// The number of peers that may still respond.
    pub(super) pending: usize,
}

/// The state of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoundState {
    /// A quorum has responded.
    Quorum,
    /// A quorum is still possible.
    Pending,
    /// A quorum is no longer possible.
    Failed,
}

/// The newest entry that a round has read.
#[derive(Debug)]
pub(super) struct NewestEntry {
    pub(super) entry: Entry,
    /// The replicas that responded with the version of this entry.
    pub(super) holders: BTreeSet<String>,
}

impl Round {
    /// Records a peer's response. `None` means that the request failed or timed out.
    pub(super) fn record_response(&mut self, peer: &str, response: Option<PeerResponse>) {
        self.pending -= 1;
        if let Some(response) = response {
            self.responses.insert(peer.to_owned(), response);
        }
    }

    /// Returns whether a quorum has been reached, is still possible, or is impossible.
    pub(super) fn state(&self) -> RoundState {
        let received = self.responses.len();
        if received >= self.needed {
            RoundState::Quorum
        } else if received + self.pending >= self.needed {
            RoundState::Pending
        } else {
            RoundState::Failed
        }
    }

    /// Returns the newest entry among the responses and the replicas that have it.
    pub(super) fn newest_entry(&self) -> Option<NewestEntry> {
        let newest = self
            .responses
            .values()
            .filter_map(PeerResponse::entry)
            .max_by_key(|entry| &entry.version)?;

        let mut holders = BTreeSet::new();
        for (replica, response) in &self.responses {
            if let Some(entry) = response.entry()
                && entry.version == newest.version
            {
                holders.insert(replica.clone());
            }
        }
        Some(NewestEntry {
            entry: newest.clone(),
            holders,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round_with_pending(pending: usize) -> Round {
        Round {
            operation: 0,
            key: "k".to_owned(),
            kind: RoundKind::Get,
            needed: 2,
            responses: BTreeMap::from([("a".to_owned(), PeerResponse::Current(None))]),
            pending,
        }
    }

    fn response_with_version(text: &str) -> Option<PeerResponse> {
        let version = text.parse().expect("the version is valid");
        // All entries share one value, so only the version distinguishes them.
        let value = "same".to_owned();
        Some(PeerResponse::Current(Some(Entry { value, version })))
    }

    #[test]
    fn round_fails_once_quorum_is_impossible() {
        let mut round = round_with_pending(2);
        assert_eq!(round.state(), RoundState::Pending);
        round.record_response("b", None);
        assert_eq!(round.state(), RoundState::Pending);
        round.record_response("c", None);
        assert_eq!(round.state(), RoundState::Failed);
        assert_eq!(round_with_pending(0).state(), RoundState::Failed);
    }

    #[test]
    fn newest_entry_lists_all_its_holders() {
        let mut round = round_with_pending(3);
        assert!(round.newest_entry().is_none());

        for (peer, version) in [("b", "2-b"), ("c", "10-b"), ("d", "10-b")] {
            round.record_response(peer, response_with_version(version));
        }
        assert_eq!(round.state(), RoundState::Quorum);
        let NewestEntry { entry, holders } = round.newest_entry().expect("an entry");
        assert_eq!(entry.version.to_string(), "10-b");
        assert_eq!(Vec::from_iter(holders), ["c", "d"]);
    }
}
