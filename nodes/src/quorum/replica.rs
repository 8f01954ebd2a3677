//! The replica state machine, which stores entries and coordinates client operations.

use std::collections::{BTreeMap, BTreeSet};

use super::Version;
use super::bugs::{BugKind, UnknownBugError, find_bug};
use super::message::{Entry, PeerResponse, Record, Reply, Request};
use super::round::{NewestEntry, Round, RoundKind, RoundState};

/// Delay of replication with [`BugKind::AckBeforeReplication`].
const REPLICATION_DELAY_MS: u64 = 500;

/// An effect that a replica requests. Effects must be executed in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Effect {
    /// Append this line to storage, before the effects that follow.
    Append(String),
    /// Send a request to a peer. Exactly one call to [`Replica::on_response`] must follow.
    Send(OutboundRequest),
    /// Reply to the client of this operation.
    Reply {
        /// The ID of the client operation.
        operation: u64,
        /// The reply.
        reply: Reply,
    },
}

/// A request to a peer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboundRequest {
    /// The ID to pass to `Replica::on_response` with the response.
    pub call: CallId,
    /// The key to read or store.
    pub key: String,
    /// The request.
    pub request: Request,
    /// The delay before sending, in milliseconds. Always 0 unless a bug is injected.
    pub delay_ms: u64,
}

/// Identifies a peer request by its round and destination.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallId {
    round: u64,
    /// The peer that gets the request.
    pub peer: String,
}

/// A replica of the key-value store, implemented as a state machine that performs no I/O.
#[derive(Debug)]
pub struct Replica {
    name: String,
    peers: BTreeSet<String>,
    bug: Option<BugKind>,
    entries: BTreeMap<String, Entry>,
    /// The rounds in progress, by round ID.
    rounds: BTreeMap<u64, Round>,
    last_round_id: u64,
}

impl Replica {
    /// Creates an empty replica, optionally with the injected bug named `bug`.
    ///
    /// # Errors
    ///
    /// Fails if no bug has that name.
    pub fn new(
        name: &str,
        peers: impl IntoIterator<Item = String>,
        bug: Option<&str>,
    ) -> Result<Self, UnknownBugError> {
        Ok(Self {
            name: name.to_owned(),
            peers: peers.into_iter().collect(),
            bug: bug.map(find_bug).transpose()?,
            entries: BTreeMap::new(),
            rounds: BTreeMap::new(),
            last_round_id: 0,
        })
    }

    /// Replays one line of the storage file after a restart. Malformed lines are ignored.
    pub fn recover(&mut self, line: &str) {
        let Ok(record) = serde_json::from_str::<Record>(line) else {
            return;
        };

        // Lines are in update order, so the last one for a key wins.
        let entry = Entry {
            value: record.value,
            version: record.version,
        };
        self.entries.insert(record.key, entry);
    }

    /// Starts a client's PUT. `operation` is the ID that the resulting [`Effect::Reply`] carries.
    #[must_use]
    pub fn put(&mut self, operation: u64, key: &str, value: &str) -> Vec<Effect> {
        if self.has_bug(BugKind::WriteOne) {
            return self.write(operation, key, value, None);
        }
        self.start_read_round(operation, key, RoundKind::Put(value.to_owned()))
    }

    /// Starts a client's GET. `operation` is the ID that the resulting [`Effect::Reply`] carries.
    #[must_use]
    pub fn get(&mut self, operation: u64, key: &str) -> Vec<Effect> {
        if self.has_bug(BugKind::ReadOne) {
            let reply = read_reply(self.entries.get(key).cloned());
            return vec![Effect::Reply { operation, reply }];
        }
        self.start_read_round(operation, key, RoundKind::Get)
    }

    /// Handles a peer's response to `call`. `None` means that the request failed or timed out.
    #[must_use]
    pub fn on_response(&mut self, call: &CallId, response: Option<PeerResponse>) -> Vec<Effect> {
        let Some(round) = self.rounds.get_mut(&call.round) else {
            // The round has already finished.
            return Vec::new();
        };
        round.record_response(&call.peer, response);
        self.advance(call.round)
    }

    /// Handles a peer's request. Returns a line to append to storage, if any, and the response. The
    /// caller must append the line before it sends the response.
    #[must_use]
    pub fn on_request(&mut self, key: &str, request: Request) -> (Option<String>, PeerResponse) {
        match request {
            Request::Read => (None, PeerResponse::Current(self.entries.get(key).cloned())),
            Request::Store(entry) => (self.store_if_newer(key, entry), PeerResponse::Stored),
        }
    }

    /// Starts a round that reads `key` from all peers. The local entry counts as the first
    /// response.
    fn start_read_round(&mut self, operation: u64, key: &str, kind: RoundKind) -> Vec<Effect> {
        let local = PeerResponse::Current(self.entries.get(key).cloned());
        let mut responses = BTreeMap::new();
        responses.insert(self.name.clone(), local);

        let round = Round {
            operation,
            key: key.to_owned(),
            kind,
            needed: self.majority(),
            responses,
            pending: self.peers.len(),
        };
        self.start_round(round, &Request::Read, 0)
    }

    /// Stores an entry locally and on a quorum, then sends `reply` to the client of `operation`.
    /// `holders` are the replicas known to have the entry already.
    fn replicate(
        &mut self,
        operation: u64,
        reply: Reply,
        key: &str,
        entry: Entry,
        mut holders: BTreeSet<String>,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        if let Some(line) = self.store_if_newer(key, entry.clone()) {
            effects.push(Effect::Append(line));
        }
        holders.insert(self.name.clone());

        let pending = self.peers.difference(&holders).count();
        let mut responses = BTreeMap::new();
        for holder in holders {
            responses.insert(holder, PeerResponse::Stored);
        }

        let is_put = matches!(reply, Reply::Stored(_));
        let acks_early = is_put && self.has_bug(BugKind::AckBeforeReplication);
        let delay_ms = if acks_early { REPLICATION_DELAY_MS } else { 0 };
        let needed = if acks_early || self.has_bug(BugKind::WriteOne) {
            1
        } else {
            self.majority()
        };

        let round = Round {
            operation,
            key: key.to_owned(),
            kind: RoundKind::Write(reply),
            needed,
            responses,
            pending,
        };
        effects.extend(self.start_round(round, &Request::Store(entry), delay_ms));
        effects
    }

    /// Starts a round by sending `request` to every peer that has no response recorded in it.
    fn start_round(&mut self, round: Round, request: &Request, delay_ms: u64) -> Vec<Effect> {
        self.last_round_id += 1;
        let id = self.last_round_id;

        let mut effects = Vec::new();
        for peer in &self.peers {
            if round.responses.contains_key(peer) {
                continue;
            }
            effects.push(Effect::Send(OutboundRequest {
                call: CallId {
                    round: id,
                    peer: peer.clone(),
                },
                key: round.key.clone(),
                request: request.clone(),
                delay_ms,
            }));
        }

        self.rounds.insert(id, round);
        effects.extend(self.advance(id));
        effects
    }

    /// Moves an operation to its next step if round `id` has finished.
    fn advance(&mut self, id: u64) -> Vec<Effect> {
        let has_quorum = match self.rounds.get(&id).map(Round::state) {
            None | Some(RoundState::Pending) => return Vec::new(),
            Some(RoundState::Quorum) => true,
            Some(RoundState::Failed) => false,
        };
        let Some(round) = self.rounds.remove(&id) else {
            return Vec::new();
        };

        let continues_alone = round.responses.len() == 1 && self.has_bug(BugKind::AloneWhenCut);
        if has_quorum || continues_alone {
            return self.finish_round(round);
        }

        vec![Effect::Reply {
            operation: round.operation,
            reply: Reply::NoQuorum {
                responses: round.responses.len(),
                needed: round.needed,
            },
        }]
    }

    /// Moves an operation to its next step after a round has reached a quorum.
    fn finish_round(&mut self, round: Round) -> Vec<Effect> {
        let newest = round.newest_entry();
        let operation = round.operation;
        match round.kind {
            RoundKind::Put(value) => {
                let version = newest.map(|newest| newest.entry.version);
                self.write(operation, &round.key, &value, version.as_ref())
            }
            RoundKind::Get => self.finish_get(operation, &round.key, newest),
            RoundKind::Write(reply) => vec![Effect::Reply { operation, reply }],
        }
    }

    /// Replies to a GET with the newest entry, after a read repair if one is needed.
    fn finish_get(
        &mut self,
        operation: u64,
        key: &str,
        newest: Option<NewestEntry>,
    ) -> Vec<Effect> {
        match newest {
            Some(NewestEntry { entry, holders }) if !self.can_skip_read_repair(&holders) => {
                let reply = Reply::Found(entry.clone());
                self.replicate(operation, reply, key, entry, holders)
            }
            _ => {
                let reply = read_reply(newest.map(|newest| newest.entry));
                vec![Effect::Reply { operation, reply }]
            }
        }
    }

    /// Returns whether a GET can skip read repair for an entry that `holders` have. If they form a
    /// majority, every later GET sees the entry.
    fn can_skip_read_repair(&self, holders: &BTreeSet<String>) -> bool {
        holders.len() >= self.majority() || self.has_bug(BugKind::NoReadRepair)
    }

    /// Chooses a version greater than the newest one known, and replicates the value.
    ///
    /// Uses the current local version rather than the one from the start of the round, because a
    /// concurrent PUT may have advanced it. Every chosen version is stored locally, so none is
    /// chosen twice.
    fn write(
        &mut self,
        operation: u64,
        key: &str,
        value: &str,
        newest: Option<&Version>,
    ) -> Vec<Effect> {
        let local = self.entries.get(key).map(|entry| &entry.version);
        let counter = newest.max(local).map_or(0, |version| version.counter);
        let replica = if self.has_bug(BugKind::VersionTie) {
            String::new()
        } else {
            self.name.clone()
        };
        let version = Version {
            counter: counter.saturating_add(1),
            replica,
        };

        let entry = Entry {
            value: value.to_owned(),
            version: version.clone(),
        };
        let reply = Reply::Stored(version);
        self.replicate(operation, reply, key, entry, BTreeSet::new())
    }

    /// Stores `entry` if it is newer than the local one, and returns the line to append to storage.
    fn store_if_newer(&mut self, key: &str, entry: Entry) -> Option<String> {
        let known = self.entries.get(key);
        if known.is_some_and(|known| known.version >= entry.version) {
            return None;
        }

        let record = Record {
            key: key.to_owned(),
            value: entry.value.clone(),
            version: entry.version.clone(),
        };
        self.entries.insert(key.to_owned(), entry);
        // Serializing three strings cannot fail.
        serde_json::to_string(&record).ok()
    }

    fn majority(&self) -> usize {
        let replicas = self.peers.len() + 1;
        replicas / 2 + 1
    }

    fn has_bug(&self, bug: BugKind) -> bool {
        self.bug == Some(bug)
    }
}

fn read_reply(entry: Option<Entry>) -> Reply {
    entry.map_or(Reply::NotFound, Reply::Found)
}
