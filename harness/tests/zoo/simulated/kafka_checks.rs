//! Tests the `kafka` checks against a brute-force oracle on random histories, and against correct
//! programs that vary in every way that the specification allows.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::{Invocation, OpError};
use checker::{EventKind, Verdict};
use protocol::Reply;
use serde_json::{Value, json};
use workloads::checks::RunChecks;
use workloads::random::{RandomStream, Seed};
use workloads::{
    ClientContext, Event, GeneratedOp, Generator, OpOutcome, OpRecorder, RunSetup, workload_by_name,
};

use super::case_count;
use crate::zoo::trial::trial_options;

/// The limit for the passes of the final phase, and for the rounds of each pass.
const MAX_FINAL_STEPS: u32 = 10_000;

/// The combined result of the `log` and `committed-offsets` checks.
struct Outcome {
    verdict: Verdict,
    anomaly_kinds: BTreeSet<String>,
}

/// Feeds instantly completing operations to the checks of a `kafka` run.
struct CheckDriver {
    checks: RunChecks<'static>,
    recorder: OpRecorder,
    is_final: bool,
}

impl CheckDriver {
    fn new(setup: &RunSetup<'_>) -> Self {
        let kafka = workloads::scenario_by_name("kafka").expect("built in");
        let layout = kafka.layout(setup.options).expect("a layout");
        Self {
            checks: RunChecks::new(kafka, setup.options, &layout),
            recorder: OpRecorder::new(setup.options.client_count()),
            is_final: false,
        }
    }

    fn record(
        &mut self,
        slot: usize,
        function: &str,
        key: Option<Value>,
        value: Value,
        response: OpOutcome,
    ) {
        let (index, process) = self.recorder.invoke(slot);
        let invocation = Invocation {
            index,
            time_ns: 0,
            process,
            f: function.to_owned(),
            key,
            value,
            node: "n0".to_owned(),
            message: None,
            is_final: self.is_final,
        };
        self.checks
            .on_event(&Event::Invoke(Box::new(invocation.clone())));

        let op = self.recorder.complete(slot, invocation, response, None, 0);
        self.checks.on_event(&Event::Complete(Box::new(op)));
    }

    /// Ends the run, and returns the result of its checks.
    fn finish(self) -> Outcome {
        let mut checks = self.checks.finish().checks;
        checks.retain(|check| ["log", "committed-offsets"].contains(&check.name.as_str()));

        let anomalies = checks.iter().flat_map(|check| &check.anomalies);
        Outcome {
            verdict: Verdict::merge(checks.iter().map(|check| check.verdict())),
            anomaly_kinds: anomalies.map(|anomaly| anomaly.kind.to_string()).collect(),
        }
    }
}

fn dummy_error() -> OpError {
    OpOutcome::malformed_error()
}

/// The result of sending one message.
#[derive(Debug)]
struct SendResult {
    completion: EventKind,
    /// The offset, which is meaningful only if the completion is `Ok`.
    offset: u64,
}

/// A message at its position in the log.
#[derive(Debug, PartialEq)]
struct Record {
    offset: u64,
    message: u64,
}

/// A poll with its response.
#[derive(Debug, Default)]
struct Poll {
    /// The requested offset.
    from: u64,
    records: Vec<Record>,
}

impl Poll {
    /// Returns whether the response is a contiguous part of `log` that starts at the requested
    /// offset. A poll from offset 0 may start anywhere.
    fn is_consistent_with(&self, log: &[Record]) -> bool {
        let first_start = log.partition_point(|record| record.offset < self.from);
        let last_start = if self.from == 0 {
            log.len()
        } else {
            first_start
        };
        (first_start..=last_start).any(|start| log[start..].starts_with(&self.records))
    }
}

/// A small history in which one client sends the messages 0, 1, ... to one key and then performs
/// final polls.
#[derive(Debug)]
struct SmallHistory {
    /// The result of each send, indexed by message.
    sends: Vec<SendResult>,
    polls: Vec<Poll>,
}

impl SmallHistory {
    const OFFSET_COUNT: u64 = 5;

    /// Generates a history that is mostly consistent with some log, with occasional random errors.
    fn generate(random: &mut RandomStream) -> Self {
        let mut offsets: Vec<u64> = (0..Self::OFFSET_COUNT).collect();
        random.shuffle(&mut offsets);
        offsets.truncate(random.between(1, 3) as usize);
        offsets.sort_unstable();

        let mut sends = Vec::new();
        for &offset in &offsets {
            let completion = match random.below(12) {
                0 => EventKind::Fail,
                1 | 2 => EventKind::Info,
                _ => EventKind::Ok,
            };
            sends.push(SendResult {
                completion,
                offset: Self::maybe_corrupt(offset, random),
            });
        }

        let mut polls = Vec::new();
        for from in [0, random.below(Self::OFFSET_COUNT), random.below(3)] {
            let mut records = Vec::new();
            for (message, &offset) in (0..).zip(&offsets) {
                let mut is_returned = offset >= from;
                if random.random_ratio(1, 8) {
                    is_returned = !is_returned;
                }
                if is_returned {
                    records.push(Record {
                        offset: Self::maybe_corrupt(offset, random),
                        message: Self::maybe_corrupt(message, random),
                    });
                }
            }
            polls.push(Poll { from, records });
        }
        Self { sends, polls }
    }

    /// Returns `correct`, or occasionally a random number.
    fn maybe_corrupt(correct: u64, random: &mut RandomStream) -> u64 {
        if random.random_ratio(1, 12) {
            random.below(Self::OFFSET_COUNT)
        } else {
            correct
        }
    }

    /// Returns whether any poll returned `message`.
    fn is_polled(&self, message: u64) -> bool {
        self.polls
            .iter()
            .flat_map(|poll| &poll.records)
            .any(|record| record.message == message)
    }

    /// Returns whether the acknowledged offsets of each logical process are in order.
    fn has_increasing_offsets(&self) -> bool {
        // After an indeterminate send, the client continues as a new logical process.
        self.sends
            .split(|send| send.completion == EventKind::Info)
            .all(|sends| {
                sends
                    .iter()
                    .filter(|send| send.completion == EventKind::Ok)
                    .is_sorted_by_key(|send| send.offset)
            })
    }

    /// Returns whether every response is consistent with the log in which message `n` has the
    /// offset `offsets[n]`. This is the reference definition of correctness.
    fn is_consistent_with(&self, offsets: &[Option<u64>]) -> bool {
        let mut log = Vec::new();
        for (message, send) in (0..).zip(&self.sends) {
            let offset = offsets[message as usize];
            let is_send_consistent = match send.completion {
                EventKind::Ok => offset == Some(send.offset) && self.is_polled(message),
                EventKind::Fail => offset.is_none(),
                _ => true,
            };
            if !is_send_consistent {
                return false;
            }
            if let Some(offset) = offset {
                log.push(Record { offset, message });
            }
        }
        log.sort_unstable_by_key(|record| record.offset);

        let has_distinct_offsets = log.is_sorted_by(|left, right| left.offset < right.offset);
        has_distinct_offsets
            && self.has_increasing_offsets()
            && self.polls.iter().all(|poll| poll.is_consistent_with(&log))
    }

    fn has_consistent_log(&self) -> bool {
        // A candidate has one digit per message: 0 if the log lacks it, or else its offset plus 1.
        let base = Self::OFFSET_COUNT + 1;
        let message_count = self.sends.len() as u32;

        (0..base.pow(message_count)).any(|candidate| {
            let mut offsets = Vec::new();
            for message in 0..message_count {
                let digit = candidate / base.pow(message) % base;
                offsets.push(digit.checked_sub(1));
            }
            self.is_consistent_with(&offsets)
        })
    }

    /// Checks the history with all offsets multiplied by `factor`, and returns the kinds of the
    /// anomalies found.
    fn anomaly_kinds(&self, setup: &RunSetup<'_>, factor: u64) -> BTreeSet<String> {
        let mut driver = CheckDriver::new(setup);
        for (message, send) in self.sends.iter().enumerate() {
            let response = match send.completion {
                EventKind::Ok => OpOutcome::Ok(json!([send.offset * factor, message])),
                EventKind::Fail => OpOutcome::Fail(dummy_error()),
                _ => OpOutcome::Info(dummy_error()),
            };
            driver.record(0, "send", Some(json!("k")), json!(message), response);
        }

        driver.is_final = true;
        let empty_poll = Poll::default();
        for poll in self.polls.iter().chain([&empty_poll]) {
            let pairs: Vec<_> = poll
                .records
                .iter()
                .map(|record| (record.offset * factor, record.message))
                .collect();
            let response = OpOutcome::Ok(json!({ "k": pairs }));
            driver.record(0, "poll", None, json!({"k": poll.from * factor}), response);
        }
        driver.finish().anomaly_kinds
    }
}

#[test]
fn checker_agrees_with_brute_force_oracle() {
    let options = trial_options("kafka", 1, &[]);
    let setup = RunSetup {
        options: &options,
        node_ids: &options.node_ids(),
    };
    let mut random = Seed(1).stream("logs");

    let mut all_kinds = BTreeSet::new();
    let mut valid_count = 0;
    for case in 0..case_count(4000) {
        let history = SmallHistory::generate(&mut random);
        let factor = if case % 2 == 0 { 1 } else { 1 << 53 };

        let kinds = history.anomaly_kinds(&setup, factor);

        assert_eq!(
            kinds.is_empty(),
            history.has_consistent_log(),
            "{history:?}: {kinds:?}"
        );
        if kinds.is_empty() {
            valid_count += 1;
        }
        all_kinds.extend(kinds);
    }

    assert!(valid_count > 500, "{valid_count}");
    assert_eq!(all_kinds.len(), 9, "{all_kinds:?}");
}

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

    for seed in 0..case_count(150) {
        let mut random = Seed(seed as u64).stream("habits");
        let mut server = RandomizedServer::generate(&mut random);

        let outcome = server.run_and_check(&setup, &mut random);

        assert_eq!(outcome.anomaly_kinds, BTreeSet::new(), "seed {seed}");
        assert_eq!(outcome.verdict, Verdict::Valid, "seed {seed}");
    }
}
