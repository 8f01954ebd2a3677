//! Compares the checks with a brute-force oracle on small random histories.

use std::collections::BTreeSet;

use checker::EventKind;
use serde_json::json;
use support::sample;
use workloads::random::{RandomStream, Seed};
use workloads::{OpOutcome, RunSetup};

use super::{CheckDriver, dummy_error};
use crate::zoo::trial::trial_options;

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
    let mut random = Seed(sample::seed()).stream("logs");

    let mut all_kinds = BTreeSet::new();
    let mut valid_count = 0;
    let case_count = sample::count(1000, 20_000);
    for case in 0..case_count {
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

    assert!(valid_count > case_count / 8, "{valid_count}");
    assert_eq!(all_kinds.len(), 9, "{all_kinds:?}");
}
