//! A simulated correct broker, whose histories must never fail.

use std::collections::BTreeMap;

use rand::RngExt;
use serde_json::{Value, json};

use super::check;
use crate::read;
use crate::report::Verdict;
use crate::testing::oracle::{SeededRng, for_every_nth_case, one_in};

const KEY_COUNT: usize = 2;
const CLIENT_COUNT: usize = 3;

/// The next offset of each assigned key.
type Positions = BTreeMap<usize, usize>;

/// The contents of one offset.
#[derive(Clone, Copy)]
enum Slot {
    /// A transaction marker or an aborted message.
    Hidden,
    Open {
        process: usize,
        message: u64,
    },
    Committed(u64),
}

#[derive(Default)]
struct Client {
    process: usize,
    is_subscribed: bool,
    positions: Positions,
    /// The positions at the start of the open transaction.
    saved_positions: Positions,
    /// The steps of the open transaction, if there is one.
    request: Vec<Value>,
    results: Vec<Value>,
    rebalances: Vec<Value>,
}

#[derive(Default)]
struct Broker {
    logs: [Vec<Slot>; KEY_COUNT],
    /// The committed offsets of the consumer group.
    group_offsets: [usize; KEY_COUNT],
    message_count: u64,
    events: Vec<Value>,
}

impl Broker {
    fn record(&mut self, client: &Client, kind: &str, function: &str, value: &Value) -> &mut Value {
        let event = json!({"process": client.process, "type": kind, "f": function, "value": value});
        self.events.push(event);
        self.events.last_mut().unwrap()
    }

    fn step(&mut self, client: &mut Client, random: &mut SeededRng) {
        if client.request.is_empty() && one_in(random, 4) {
            let keys: Vec<usize> = (0..KEY_COUNT).filter(|_| !one_in(random, 4)).collect();
            client.is_subscribed = one_in(random, 3);
            let seeks = !client.is_subscribed && one_in(random, 4);
            self.assign(client, &keys, seeks);
        } else if client.request.is_empty() {
            self.begin(client, random);
        } else if client.results.len() < client.request.len() && !one_in(random, 20) {
            self.execute(client, random);
        } else {
            self.finish(client, random);
        }
    }

    fn assign(&mut self, client: &mut Client, keys: &[usize], seeks: bool) {
        client
            .positions
            .retain(|key, _| !seeks && keys.contains(key));
        for &key in keys {
            let start = if seeks { 0 } else { self.group_offsets[key] };
            client.positions.entry(key).or_insert(start);
        }

        let function = if client.is_subscribed {
            "subscribe"
        } else {
            "assign"
        };
        self.record(client, "invoke", function, &json!(keys))["seek-to-beginning?"] = json!(seeks);
        self.record(client, "ok", function, &json!(keys));
    }

    fn begin(&mut self, client: &mut Client, random: &mut SeededRng) {
        for _ in 0..random.random_range(1..5) {
            self.message_count += 1;
            client.request.push(if one_in(random, 2) {
                json!([
                    "send",
                    random.random_range(0..KEY_COUNT),
                    self.message_count
                ])
            } else {
                json!(["poll"])
            });
        }
        client.saved_positions = client.positions.clone();
        self.record(client, "invoke", "txn", &json!(client.request));
    }

    fn execute(&mut self, client: &mut Client, random: &mut SeededRng) {
        for (&key, position) in &mut client.positions {
            if client.is_subscribed && one_in(random, 4) {
                *position = self.group_offsets[key];
                client.rebalances.push(json!({"keys": [key]}));
            }
        }

        let step = &client.request[client.results.len()];
        let result = if let Some(message) = step[2].as_u64() {
            let log = &mut self.logs[step[1].as_u64().unwrap() as usize];
            let offset = (!one_in(random, 4)).then_some(log.len());
            log.push(Slot::Open {
                process: client.process,
                message,
            });
            json!(["send", step[1], [offset, message]])
        } else {
            self.poll(client, random.random_range(0..8))
        };
        client.results.push(result);
    }

    /// Reads up to `limit` offsets of each key, and stops at an open transaction.
    fn poll(&self, client: &mut Client, limit: usize) -> Value {
        let mut result: BTreeMap<usize, Vec<Value>> = BTreeMap::new();
        for (&key, position) in &mut client.positions {
            for slot in self.logs[key].iter().skip(*position).take(limit) {
                match slot {
                    Slot::Open { .. } => break,
                    Slot::Hidden => {}
                    Slot::Committed(message) => {
                        result
                            .entry(key)
                            .or_default()
                            .push(json!([*position, message]));
                    }
                }
                *position += 1;
            }
        }
        json!(["poll", result])
    }

    fn finish(&mut self, client: &mut Client, random: &mut SeededRng) {
        let commits = client.results.len() == client.request.len() && !one_in(random, 4);
        for log in &mut self.logs {
            for slot in log.iter_mut() {
                if let Slot::Open { process, message } = *slot
                    && process == client.process
                {
                    *slot = if commits {
                        Slot::Committed(message)
                    } else {
                        Slot::Hidden
                    };
                }
            }
            log.push(Slot::Hidden);
        }
        if commits {
            for (&key, &position) in &client.positions {
                self.group_offsets[key] = position;
            }
        } else {
            client.positions = client.saved_positions.clone();
        }

        let known_outcome = if commits { "ok" } else { "fail" };
        let outcome = if one_in(random, 5) {
            "info"
        } else {
            known_outcome
        };
        let mut value = std::mem::take(&mut client.results);
        if outcome != "ok" && one_in(random, 3) {
            value.clear();
        }
        value.extend(client.request.drain(..).skip(value.len()));
        let rebalances = std::mem::take(&mut client.rebalances);
        self.record(client, outcome, "txn", &json!(value))["rebalance-log"] = json!(rebalances);
    }

    /// Reads all logs from the beginning with a new client.
    fn drain(&mut self) {
        let mut client = Client {
            process: CLIENT_COUNT,
            ..Client::default()
        };
        let keys: Vec<usize> = (0..KEY_COUNT).collect();
        self.assign(&mut client, &keys, true);
        for _ in 0..2 {
            self.record(&client, "invoke", "poll", &json!([["poll"]]));
            let result = self.poll(&mut client, usize::MAX);
            self.record(&client, "ok", "poll", &json!([result]));
        }
    }
}

/// Returns a history in JSON Lines.
fn simulate(random: &mut SeededRng) -> String {
    let mut broker = Broker::default();
    let mut clients: Vec<Client> = (0..CLIENT_COUNT)
        .map(|process| Client {
            process,
            ..Client::default()
        })
        .collect();
    for _ in 0..250 {
        broker.step(&mut clients[random.random_range(0..CLIENT_COUNT)], random);
    }
    for client in &mut clients {
        while !client.request.is_empty() {
            broker.step(client, random);
        }
    }
    broker.drain();

    let lines: Vec<String> = broker.events.iter().map(Value::to_string).collect();
    lines.join("\n")
}

#[test]
fn correct_broker_passes_and_no_prefix_fails() {
    for_every_nth_case(199, |seed, random| {
        let text = simulate(random);
        let history = read(text.as_bytes()).unwrap();
        let report = check(&history);
        assert_eq!(
            report.verdict(),
            Verdict::Valid,
            "seed {seed}: {report}\n{text}"
        );

        let line = random.random_range(1..text.lines().count() as u32);
        let settings = crate::models::Settings::default();
        let report = super::super::check(&history.prefix(line), &settings).unwrap();
        assert_eq!(
            report.violations,
            [],
            "seed {seed}, before line {line}\n{text}"
        );
    });
}
