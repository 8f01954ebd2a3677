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
    ClientContext, Event, GeneratedOp, OpOutcome, OpRecorder, RunSetup, workload_by_name,
};

use super::case_count;
use crate::zoo::trial::trial_options;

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
        f: &str,
        key: Option<Value>,
        value: Value,
        response: OpOutcome,
    ) {
        let (index, process) = self.recorder.invoke(slot);
        let invocation = Invocation {
            index,
            time_ns: 0,
            process,
            f: f.to_owned(),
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

    /// Returns the merged verdict of the `log` and `committed-offsets` checks, and the kinds of
    /// their anomalies.
    fn finish(self) -> (Verdict, BTreeSet<String>) {
        let mut checks = self.checks.finish().checks;
        checks.retain(|check| ["log", "committed-offsets"].contains(&check.name.as_str()));
        let anomalies = checks.iter().flat_map(|check| &check.anomalies);
        (
            Verdict::merge(checks.iter().map(|check| check.verdict)),
            anomalies.map(|anomaly| anomaly.kind.to_string()).collect(),
        )
    }
}

fn dummy_error() -> OpError {
    OpOutcome::malformed_error()
}

/// A small history in which one client sends the messages 0, 1, ... to one key and then performs
/// final polls.
#[derive(Debug)]
struct SmallHistory {
    /// The completion type and the offset of each send, indexed by message. The offset is
    /// meaningful only for `Ok`.
    sends: Vec<(EventKind, u64)>,
    /// Each poll's requested offset and the (offset, message) pairs that it returned.
    polls: Vec<(u64, Vec<(u64, u64)>)>,
}

impl SmallHistory {
    const OFFSET_COUNT: u64 = 5;

    /// Generates a history that is mostly consistent with some log, with occasional random errors.
    fn generate(random: &mut RandomStream) -> Self {
        let mut offsets: Vec<u64> = (0..Self::OFFSET_COUNT).collect();
        random.shuffle(&mut offsets);
        offsets.truncate(random.between(1, 3) as usize);
        offsets.sort_unstable();
        let maybe_corrupt =
            |correct: u64, random: &mut RandomStream| match random.random_ratio(1, 12) {
                true => random.below(Self::OFFSET_COUNT),
                false => correct,
            };
        let outcomes = [EventKind::Fail, EventKind::Info, EventKind::Info];
        let mut sends = Vec::new();
        for offset in &offsets {
            let outcome = outcomes.get(random.below(12) as usize);
            sends.push((
                *outcome.unwrap_or(&EventKind::Ok),
                maybe_corrupt(*offset, random),
            ));
        }
        let mut polls = Vec::new();
        for from in [0, random.below(Self::OFFSET_COUNT), random.below(3)] {
            let mut pairs = Vec::new();
            for (offset, message) in offsets.iter().zip(0..) {
                if (*offset >= from) != random.random_ratio(1, 8) {
                    pairs.push((
                        maybe_corrupt(*offset, random),
                        maybe_corrupt(message, random),
                    ));
                }
            }
            polls.push((from, pairs));
        }
        Self { sends, polls }
    }

    /// Returns whether every response is consistent with the log in which message `n` has the
    /// offset `offsets[n]`. This is the reference definition of correctness.
    fn is_consistent_with(&self, offsets: &[Option<u64>]) -> bool {
        let placed = offsets
            .iter()
            .zip(0..)
            .filter_map(|(at, n)| Some(((*at)?, n)));
        let mut log: Vec<(u64, u64)> = placed.collect();
        log.sort_unstable();
        let is_polled = |n| self.polls.iter().flat_map(|p| &p.1).any(|pair| pair.1 == n);
        let is_send_consistent = |((outcome, offset), n): (&(EventKind, u64), u64)| match outcome {
            EventKind::Ok => offsets[n as usize] == Some(*offset) && is_polled(n),
            EventKind::Fail => offsets[n as usize].is_none(),
            _ => true,
        };
        let is_poll_consistent = |(from, pairs): &(u64, Vec<(u64, u64)>)| {
            let first = log.partition_point(|pair| pair.0 < *from);
            let last = if *from == 0 { log.len() } else { first };
            (first..=last).any(|begin| log[begin..].starts_with(pairs))
        };
        // After an indeterminate send, the client continues as a new logical process.
        let mut processes = self.sends.split(|send| send.0 == EventKind::Info);
        let has_increasing_offsets = |sends: &[(EventKind, u64)]| {
            let acknowledged = sends.iter().filter(|send| send.0 == EventKind::Ok);
            acknowledged.is_sorted_by_key(|send| send.1)
        };
        log.is_sorted_by(|a, b| a.0 < b.0)
            && processes.all(has_increasing_offsets)
            && self.sends.iter().zip(0..).all(is_send_consistent)
            && self.polls.iter().all(is_poll_consistent)
    }

    fn has_consistent_log(&self) -> bool {
        let (base, count) = (Self::OFFSET_COUNT + 1, self.sends.len() as u32);
        (0..base.pow(count)).any(|number| {
            let offset = |n| (number / base.pow(n) % base).checked_sub(1);
            self.is_consistent_with(&(0..count).map(offset).collect::<Vec<_>>())
        })
    }

    /// Checks the history with all offsets multiplied by `factor`, and returns the kinds of the
    /// anomalies found.
    fn anomaly_kinds(&self, setup: &RunSetup<'_>, factor: u64) -> BTreeSet<String> {
        let mut driver = CheckDriver::new(setup);
        for ((outcome, offset), message) in self.sends.iter().zip(0..) {
            let response = match outcome {
                EventKind::Ok => OpOutcome::Ok(json!([offset * factor, message])),
                EventKind::Fail => OpOutcome::Fail(dummy_error()),
                _ => OpOutcome::Info(dummy_error()),
            };
            driver.record(0, "send", Some(json!("k")), json!(message), response);
        }
        driver.is_final = true;
        for (from, pairs) in self.polls.iter().chain([&(0, Vec::new())]) {
            let pairs: Vec<_> = pairs.iter().map(|(at, n)| (at * factor, n)).collect();
            let response = OpOutcome::Ok(json!({ "k": pairs }));
            driver.record(0, "poll", None, json!({"k": from * factor}), response);
        }
        driver.finish().1
    }
}

#[test]
fn checker_agrees_with_brute_force_oracle() {
    let options = trial_options("kafka", 1, &[]);
    let setup = RunSetup {
        options: &options,
        node_ids: &options.node_ids(),
    };
    let (mut random, mut kinds, mut valid_count) = (Seed(1).stream("logs"), BTreeSet::new(), 0);
    for case in 0..case_count(4000) {
        let history = SmallHistory::generate(&mut random);
        let found = history.anomaly_kinds(&setup, [1, 1 << 53][case % 2]);
        assert_eq!(
            found.is_empty(),
            history.has_consistent_log(),
            "{history:?}: {found:?}"
        );
        valid_count += usize::from(found.is_empty());
        kinds.extend(found);
    }
    assert!(
        valid_count > 500 && kinds.len() == 9,
        "{valid_count} {kinds:?}"
    );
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
        let mut one_of = |all: &[Value]| {
            all.get(random.below(all.len() as u64 + 1) as usize)
                .cloned()
        };
        Self {
            no_messages: one_of(&[json!(null), json!([])]),
            no_commit: one_of(&[json!(null), json!(0), json!(-1)]),
            first_offset: [0, 1, 1000, 1 << 53][random.below(4) as usize],
            step: [1, 1, 1_000_000_007][random.below(3) as usize],
            max_batch_size: [1, 3, 100][random.below(3) as usize],
            last_commit_wins: random.random_ratio(1, 2),
            commits_by_client: random.random_ratio(1, 2),
            lists_next_offset: random.random_ratio(1, 2),
            ..Self::default()
        }
    }

    /// Executes a request from the client in `slot` and returns the response body. If `is_lagging`
    /// is set, a poll returns no messages.
    fn handle_request(&mut self, slot: usize, op: &GeneratedOp, is_lagging: bool) -> Value {
        let owner = if self.commits_by_client { slot } else { 0 };
        let mut entries = serde_json::Map::new();
        if let Some(key) = op.key.as_ref().and_then(Value::as_str) {
            let log = self.logs.entry(key.to_owned()).or_default();
            let offset = self.first_offset + self.step * log.len() as u64;
            log.push((offset, op.value.clone()));
            return json!({"type": "send_ok", "offset": offset});
        }
        for (key, offset) in op.value.as_object().into_iter().flatten() {
            let offset = offset.as_u64().expect("an offset");
            if op.f == "commit_offsets" {
                let committed = self.commits.entry((owner, key.clone())).or_default();
                *committed = offset.max(if self.last_commit_wins { 0 } else { *committed });
                continue;
            }
            let log = self.logs.get(key).into_iter().flatten();
            let new = log.filter(|pair| pair.0 >= offset && !is_lagging);
            let pairs: Vec<_> = new.take(self.max_batch_size).collect();
            let pairs = (!pairs.is_empty()).then(|| json!(pairs));
            entries.extend(
                pairs
                    .or(self.no_messages.clone())
                    .map(|it| (key.clone(), it)),
            );
        }
        for key in op.value.as_array().into_iter().flatten() {
            let key = key.as_str().expect("a key").to_owned();
            let committed = self.commits.get(&(owner, key.clone()));
            let listed =
                committed.map(|committed| json!(committed + u64::from(self.lists_next_offset)));
            entries.extend(listed.or(self.no_commit.clone()).map(|it| (key, it)));
        }
        json!({"type": op.reply_kind.as_str(), "msgs": entries, "offsets": entries})
    }

    /// Serves the workload's clients and returns the result of the checks. One request in ten gets
    /// a definite or indeterminate error.
    fn run_and_check(
        &mut self,
        setup: &RunSetup<'_>,
        random: &mut RandomStream,
    ) -> (Verdict, BTreeSet<String>) {
        let mut clients = workload_by_name("kafka")
            .expect("built in")
            .generator(setup);
        let mut driver = CheckDriver::new(setup);
        let context = |slot| ClientContext {
            slot,
            node: 0,
            nodes_communicate: false,
        };
        let (mut pass, mut round) = (0, 0);
        for step in 0..10_000 {
            driver.is_final = step >= 300;
            let slot = if driver.is_final { 0 } else { step % 2 };
            let op = match driver.is_final {
                true => clients.next_final_op(pass, round, context(slot)),
                false => clients.next(context(slot), random),
            };
            round += u32::from(driver.is_final);
            let Some(op) = op else {
                if round == 1 {
                    break;
                }
                (pass, round) = (pass + 1, 0);
                continue;
            };
            let body = match random.below(20) {
                0 => json!({"type": "error", "code": 11}),
                1 => {
                    json!({"type": "error", "code": 0, "lost": self.handle_request(slot, &op, false)})
                }
                roll => self.handle_request(slot, &op, roll < 6),
            };
            let reply = Reply::new(serde_json::from_value(body).expect("a body"));
            let response = clients.interpret_response(context(slot), &op, &reply);
            assert!(!matches!(response, OpOutcome::Malformed(_)), "{response:?}");
            driver.record(slot, &op.f, op.key, op.value, response);
        }
        driver.finish()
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
        let result = server.run_and_check(&setup, &mut random);
        assert_eq!(result, (Verdict::Valid, BTreeSet::new()), "seed {seed}");
    }
}
