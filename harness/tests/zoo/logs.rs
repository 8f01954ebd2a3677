//! The checks of `kafka`: against their definitions on random histories, and on programs that use
//! every freedom of the exercise.

use std::collections::{BTreeMap, BTreeSet};

use checker::run::{Invocation, OpError};
use checker::{EventKind, Verdict};
use protocol::Reply;
use serde_json::{Value, json};
use workloads::random::{Seed, Stream};
use workloads::run_checks::RunChecks;
use workloads::{Answer, ClientView, Event, Op, OpRecorder, Setup, workload_by_name};

use super::cases;
use super::trial::options;

/// The checks of a run, fed with operations that complete at once.
struct Bench {
    checks: RunChecks,
    recorder: OpRecorder,
    is_final: bool,
}

impl Bench {
    fn new(setup: &Setup<'_>) -> Self {
        Self {
            checks: RunChecks::new(workload_by_name("kafka").expect("built in"), setup),
            recorder: OpRecorder::new(setup.options.client_count()),
            is_final: false,
        }
    }

    fn record(&mut self, slot: usize, f: &str, key: Option<Value>, value: Value, answer: Answer) {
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
        let op = self.recorder.complete(slot, invocation, answer, None, 0);
        self.checks.on_event(&Event::Complete(Box::new(op)));
    }

    /// The verdict of the workload's own checks, and the kinds of their anomalies.
    fn finish(self) -> (Verdict, BTreeSet<String>) {
        let mut checks = self.checks.finish().checks;
        checks.retain(|check| ["log", "committed-offsets"].contains(&check.name.as_str()));
        let anomalies = checks.iter().flat_map(|check| &check.anomalies);
        (
            Verdict::merge(checks.iter().map(|check| check.verdict)),
            anomalies.map(|anomaly| anomaly.kind.clone()).collect(),
        )
    }
}

fn error() -> OpError {
    Answer::malformed("nothing")
}

/// One client's sends of the messages 0, 1, ... to one key, and then final polls.
#[derive(Debug)]
struct Tiny {
    /// By message: how its send ended, and its offset if that was `Ok`.
    sends: Vec<(EventKind, u64)>,
    /// The offset that is asked for, and the offsets and messages of the answer.
    polls: Vec<(u64, Vec<(u64, u64)>)>,
}

impl Tiny {
    const OFFSETS: u64 = 5;

    /// Mostly right answers about a log, and now and then any.
    fn draw(random: &mut Stream) -> Self {
        let mut offsets: Vec<u64> = (0..Self::OFFSETS).collect();
        random.shuffle(&mut offsets);
        offsets.truncate(random.between(1, 3) as usize);
        offsets.sort_unstable();
        let or_any = |right: u64, random: &mut Stream| match random.chance(1, 12) {
            true => random.below(Self::OFFSETS),
            false => right,
        };
        let ends = [EventKind::Fail, EventKind::Info, EventKind::Info];
        let mut sends = Vec::new();
        for offset in &offsets {
            let end = ends.get(random.below(12) as usize);
            sends.push((*end.unwrap_or(&EventKind::Ok), or_any(*offset, random)));
        }
        let mut polls = Vec::new();
        for from in [0, random.below(Self::OFFSETS), random.below(3)] {
            let mut pairs = Vec::new();
            for (offset, message) in offsets.iter().zip(0..) {
                if (*offset >= from) != random.chance(1, 8) {
                    pairs.push((or_any(*offset, random), or_any(message, random)));
                }
            }
            polls.push((from, pairs));
        }
        Self { sends, polls }
    }

    /// The definition: whether all answers are true of a log, given as the offset of each message.
    fn fits(&self, places: &[Option<u64>]) -> bool {
        let placed = places
            .iter()
            .zip(0..)
            .filter_map(|(at, n)| Some(((*at)?, n)));
        let mut log: Vec<(u64, u64)> = placed.collect();
        log.sort_unstable();
        let is_polled = |n| self.polls.iter().flat_map(|p| &p.1).any(|pair| pair.1 == n);
        let send_fits = |((end, offset), n): (&(EventKind, u64), u64)| match end {
            EventKind::Ok => places[n as usize] == Some(*offset) && is_polled(n),
            EventKind::Fail => places[n as usize].is_none(),
            _ => true,
        };
        let poll_fits = |(from, pairs): &(u64, Vec<(u64, u64)>)| {
            let first = log.partition_point(|pair| pair.0 < *from);
            let last = if *from == 0 { log.len() } else { first };
            (first..=last).any(|begin| log[begin..].starts_with(pairs))
        };
        // After an indeterminate send the client is another process.
        let mut processes = self.sends.split(|send| send.0 == EventKind::Info);
        let rises = |sends: &[(EventKind, u64)]| {
            let acknowledged = sends.iter().filter(|send| send.0 == EventKind::Ok);
            acknowledged.is_sorted_by_key(|send| send.1)
        };
        log.is_sorted_by(|a, b| a.0 < b.0)
            && processes.all(rises)
            && self.sends.iter().zip(0..).all(send_fits)
            && self.polls.iter().all(poll_fits)
    }

    fn is_possible(&self) -> bool {
        let (base, count) = (Self::OFFSETS + 1, self.sends.len() as u32);
        (0..base.pow(count)).any(|number| {
            let place = |n| (number / base.pow(n) % base).checked_sub(1);
            self.fits(&(0..count).map(place).collect::<Vec<_>>())
        })
    }

    /// The kinds of anomalies that are found when all offsets are multiplied by a factor.
    fn found(&self, setup: &Setup<'_>, factor: u64) -> BTreeSet<String> {
        let mut bench = Bench::new(setup);
        for ((end, offset), message) in self.sends.iter().zip(0..) {
            let answer = match end {
                EventKind::Ok => Answer::Ok(json!([offset * factor, message])),
                EventKind::Fail => Answer::Fail(error()),
                _ => Answer::Info(error()),
            };
            bench.record(0, "send", Some(json!("k")), json!(message), answer);
        }
        bench.is_final = true;
        for (from, pairs) in self.polls.iter().chain([&(0, Vec::new())]) {
            let pairs: Vec<_> = pairs.iter().map(|(at, n)| (at * factor, n)).collect();
            let answer = Answer::Ok(json!({ "k": pairs }));
            bench.record(0, "poll", None, json!({"k": from * factor}), answer);
        }
        bench.finish().1
    }
}

#[test]
fn a_history_is_accused_exactly_if_no_log_explains_it() {
    let options = options("kafka", 1, &[]);
    let setup = Setup {
        options: &options,
        node_ids: &options.node_ids(),
    };
    let (mut random, mut kinds, mut possible) = (Seed(1).stream("logs"), BTreeSet::new(), 0);
    for case in 0..cases(4000) {
        let tiny = Tiny::draw(&mut random);
        let found = tiny.found(&setup, [1, 1 << 53][case % 2]);
        assert_eq!(found.is_empty(), tiny.is_possible(), "{tiny:?}: {found:?}");
        possible += usize::from(found.is_empty());
        kinds.extend(found);
    }
    assert!(possible > 500 && kinds.len() == 9, "{possible} {kinds:?}");
}

/// A right program with the habits that a seed draws.
#[derive(Debug, Default)]
struct Program {
    first_offset: u64,
    step: u64,
    /// Maximum number of messages of a key in an answer.
    most: usize,
    /// What stands for a key without messages or commits; `None` leaves it out.
    no_messages: Option<Value>,
    no_commit: Option<Value>,
    last_commit_wins: bool,
    commits_by_client: bool,
    lists_next_offset: bool,
    logs: BTreeMap<String, Vec<(u64, Value)>>,
    commits: BTreeMap<(usize, String), u64>,
}

impl Program {
    fn draw(random: &mut Stream) -> Self {
        let mut one_of = |all: &[Value]| {
            all.get(random.below(all.len() as u64 + 1) as usize)
                .cloned()
        };
        Self {
            no_messages: one_of(&[json!(null), json!([])]),
            no_commit: one_of(&[json!(null), json!(0), json!(-1)]),
            first_offset: [0, 1, 1000, 1 << 53][random.below(4) as usize],
            step: [1, 1, 1_000_000_007][random.below(3) as usize],
            most: [1, 3, 100][random.below(3) as usize],
            last_commit_wins: random.chance(1, 2),
            commits_by_client: random.chance(1, 2),
            lists_next_offset: random.chance(1, 2),
            ..Self::default()
        }
    }

    /// Executes a request. A late answer to a poll has no messages.
    fn answer(&mut self, slot: usize, op: &Op, is_late: bool) -> Value {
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
                let held = self.commits.entry((owner, key.clone())).or_default();
                *held = offset.max(if self.last_commit_wins { 0 } else { *held });
                continue;
            }
            let log = self.logs.get(key).into_iter().flatten();
            let new = log.filter(|pair| pair.0 >= offset && !is_late);
            let pairs: Vec<_> = new.take(self.most).collect();
            let pairs = (!pairs.is_empty()).then(|| json!(pairs));
            entries.extend(
                pairs
                    .or(self.no_messages.clone())
                    .map(|it| (key.clone(), it)),
            );
        }
        for key in op.value.as_array().into_iter().flatten() {
            let key = key.as_str().expect("a key").to_owned();
            let held = self.commits.get(&(owner, key.clone()));
            let listed = held.map(|held| json!(held + u64::from(self.lists_next_offset)));
            entries.extend(listed.or(self.no_commit.clone()).map(|it| (key, it)));
        }
        json!({"type": op.reply_kind, "msgs": entries, "offsets": entries})
    }

    /// Serves the clients of the workload; one request in ten fails or times out.
    fn judged(&mut self, setup: &Setup<'_>, random: &mut Stream) -> (Verdict, BTreeSet<String>) {
        let mut clients = workload_by_name("kafka")
            .expect("built in")
            .generator(setup);
        let mut bench = Bench::new(setup);
        let view = |slot| ClientView {
            slot,
            node: 0,
            nodes_talk: false,
        };
        let (mut pass, mut round) = (0, 0);
        for turn in 0..10_000 {
            bench.is_final = turn >= 300;
            let slot = if bench.is_final { 0 } else { turn % 2 };
            let op = match bench.is_final {
                true => clients.final_read(pass, round, view(slot)),
                false => clients.next(view(slot), random),
            };
            round += u32::from(bench.is_final);
            let Some(op) = op else {
                if round == 1 {
                    break;
                }
                (pass, round) = (pass + 1, 0);
                continue;
            };
            let body = match random.below(20) {
                0 => json!({"type": "error", "code": 11}),
                1 => json!({"type": "error", "code": 0, "lost": self.answer(slot, &op, false)}),
                luck => self.answer(slot, &op, luck < 6),
            };
            let reply = Reply::new(serde_json::from_value(body).expect("a body"));
            let answer = clients.answer(view(slot), &op, &reply);
            assert!(!matches!(answer, Answer::Malformed(_)), "{answer:?}");
            bench.record(slot, op.f, op.key, op.value, answer);
        }
        bench.finish()
    }
}

#[test]
fn no_habit_of_right_programs_is_accused() {
    let options = options("kafka", 1, &[]);
    let setup = Setup {
        options: &options,
        node_ids: &options.node_ids(),
    };
    for seed in 0..cases(150) {
        let mut random = Seed(seed as u64).stream("habits");
        let mut program = Program::draw(&mut random);
        let judged = program.judged(&setup, &mut random);
        assert_eq!(judged, (Verdict::Valid, BTreeSet::new()), "seed {seed}");
    }
}
