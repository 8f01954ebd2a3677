//! Runs the checks on correct servers, whose unspecified behavior is chosen at random.

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use protocol::Reply;
use serde_json::{Value, json};
use support::sample;
use workloads::random::{RandomStream, Seed};
use workloads::{ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup, workload_by_name};

use super::{CheckDriver, Outcome};
use crate::zoo::trial::trial_options;

/// The limit for the passes of the final phase, and for the rounds of each pass.
const MAX_FINAL_STEPS: u32 = 10_000;

/// Returns a random element of `choices`.
fn choose<T: Clone>(random: &mut RandomStream, choices: &[T]) -> T {
    let index = random.below(choices.len() as u64);
    choices[index as usize].clone()
}

/// A correct `kafka` implementation whose unspecified behavior is chosen at random.
#[derive(Debug, Default)]
struct RandomizedServer {
    first_offset: u64,
    /// The difference between consecutive offsets.
    step: u64,
    /// The maximum number of messages per key in a poll response.
    max_batch_size: usize,
    /// The value that a poll returns for a key without messages. `None` omits the key.
    no_messages: Option<Value>,
    /// The committed offset that is listed for a key without commits. `None` omits the key.
    no_commit: Option<Value>,
    /// Whether a commit may lower the committed offset.
    last_commit_wins: bool,
    /// Whether each client has its own committed offsets.
    commits_by_client: bool,
    /// Whether listing returns the committed offset plus one.
    lists_next_offset: bool,
    logs: BTreeMap<String, Vec<(u64, Value)>>,
    /// The committed offset for each `(client slot, key)`. The slot is 0 unless `commits_by_client`
    /// is set.
    commits: BTreeMap<(usize, String), u64>,
}

impl RandomizedServer {
    fn generate(random: &mut RandomStream) -> Self {
        Self {
            no_messages: choose(random, &[Some(json!(null)), Some(json!([])), None]),
            no_commit: choose(
                random,
                &[Some(json!(null)), Some(json!(0)), Some(json!(-1)), None],
            ),
            first_offset: choose(random, &[0, 1, 1000, 1 << 53]),
            step: choose(random, &[1, 1, 1_000_000_007]),
            max_batch_size: choose(random, &[1, 3, 100]),
            last_commit_wins: random.random_ratio(1, 2),
            commits_by_client: random.random_ratio(1, 2),
            lists_next_offset: random.random_ratio(1, 2),
            ..Self::default()
        }
    }

    /// Executes a request from the client in `slot` and returns the response body. If `is_lagging`
    /// is set, a poll returns no messages.
    fn handle_request(&mut self, slot: usize, op: &GeneratedOp, is_lagging: bool) -> Value {
        if let Some(key) = op.key.as_ref().and_then(Value::as_str) {
            let log = self.logs.entry(key.to_owned()).or_default();
            let offset = self.first_offset + self.step * log.len() as u64;
            log.push((offset, op.value.clone()));
            return json!({"type": "send_ok", "offset": offset});
        }

        let owner = if self.commits_by_client { slot } else { 0 };
        let mut entries = serde_json::Map::new();
        if let Some(offsets) = op.value.as_object() {
            for (key, offset) in offsets {
                let offset = offset.as_u64().expect("an offset");
                if op.f == "commit_offsets" {
                    self.commit(owner, key, offset);
                } else if let Some(messages) = self.poll(key, offset, is_lagging) {
                    entries.insert(key.clone(), messages);
                }
            }
        } else if let Some(keys) = op.value.as_array() {
            for key in keys {
                let key = key.as_str().expect("a key");
                if let Some(offset) = self.listed_offset(owner, key) {
                    entries.insert(key.to_owned(), offset);
                }
            }
        }
        json!({"type": op.reply_kind.as_str(), "msgs": entries, "offsets": entries})
    }

    /// Commits an offset of `key`.
    fn commit(&mut self, owner: usize, key: &str, offset: u64) {
        let committed = self.commits.entry((owner, key.to_owned())).or_default();
        if self.last_commit_wins || offset > *committed {
            *committed = offset;
        }
    }

    /// Returns the value for `key` in the response to a poll, or `None` to omit the key.
    fn poll(&self, key: &str, from: u64, is_lagging: bool) -> Option<Value> {
        let Some(log) = self.logs.get(key) else {
            return self.no_messages.clone();
        };

        let batch: Vec<_> = log
            .iter()
            .filter(|(offset, _)| *offset >= from)
            .take(self.max_batch_size)
            .collect();
        if is_lagging || batch.is_empty() {
            return self.no_messages.clone();
        }
        Some(json!(batch))
    }

    /// Returns the value for `key` in a list of committed offsets, or `None` to omit the key.
    fn listed_offset(&self, owner: usize, key: &str) -> Option<Value> {
        match self.commits.get(&(owner, key.to_owned())) {
            Some(offset) if self.lists_next_offset => Some(json!(offset + 1)),
            Some(offset) => Some(json!(offset)),
            None => self.no_commit.clone(),
        }
    }

    /// Serves the workload's clients and returns the result of the checks.
    fn run_and_check(&mut self, setup: &RunSetup<'_>, random: &mut RandomStream) -> Outcome {
        let mut clients = workload_by_name("kafka")
            .expect("built in")
            .generator(setup);
        let mut driver = CheckDriver::new(setup);

        for step in 0..300 {
            let slot = step % 2;
            if let Some(op) = clients.next(client_context(slot), random) {
                let outcome = self.respond(clients.as_mut(), slot, &op, random);
                driver.record(slot, &op.f, op.key, op.value, outcome);
            }
        }

        driver.is_final = true;
        for pass in 0..MAX_FINAL_STEPS {
            let mut round = 0;
            while let Some(op) = clients.next_final_op(pass, round, client_context(0)) {
                let outcome = self.respond(clients.as_mut(), 0, &op, random);
                driver.record(0, &op.f, op.key, op.value, outcome);
                round += 1;
                assert!(round < MAX_FINAL_STEPS, "pass {pass} does not end");
            }
            // A pass without any operation ends the final phase.
            if round == 0 {
                return driver.finish();
            }
        }
        panic!("the final phase does not end");
    }

    /// Serves one operation, and returns the outcome that its client sees. One request in ten gets
    /// a definite or indeterminate error.
    fn respond(
        &mut self,
        clients: &mut dyn Generator,
        slot: usize,
        op: &GeneratedOp,
        random: &mut RandomStream,
    ) -> OpOutcome {
        let body = match random.below(20) {
            0 => json!({"type": "error", "code": 11}),
            1 => {
                let lost_response = self.handle_request(slot, op, false);
                json!({"type": "error", "code": 0, "lost": lost_response})
            }
            2..6 => self.handle_request(slot, op, true),
            _ => self.handle_request(slot, op, false),
        };

        let reply = Reply::new(serde_json::from_value(body).expect("a body"));
        let outcome = clients.interpret_response(client_context(slot), op, &reply);
        assert!(!matches!(outcome, OpOutcome::Malformed(_)), "{outcome:?}");
        outcome
    }
}

/// Returns the context of a client of the only node.
fn client_context(slot: usize) -> ClientContext {
    ClientContext {
        slot,
        node: 0,
        nodes_communicate: false,
    }
}

#[test]
fn all_permitted_behaviors_pass() {
    let options = trial_options("kafka", 1, &[]);
    let setup = RunSetup {
        options: &options,
        node_ids: &options.node_ids(),
    };

    for seed in sample::seeds(30, 1000) {
        let mut random = Seed(seed).stream("habits");
        let mut server = RandomizedServer::generate(&mut random);

        let outcome = server.run_and_check(&setup, &mut random);

        assert_eq!(outcome.anomaly_kinds, BTreeSet::new(), "seed {seed}");
        assert_eq!(outcome.verdict, Verdict::Valid, "seed {seed}");
    }
}
