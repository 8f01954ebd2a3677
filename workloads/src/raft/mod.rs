//! The safety rules of Raft (Ongaro and Ousterhout, *In search of an understandable consensus
//! algorithm*, 2014, figures 2 and 3), judged from its messages in time linear in their size.
//!
//! The monitor ends at the first message that breaks one: later ones are mostly its consequences.
//! It assumes no first index, no no-op entries, and no order among the threads of a node.
//!
//! - `message`, `calls`: the four messages, and which request a reply answers.
//! - `elections`, `logs`, `commits`, `writes`: the rules.
//!
//! Its tests are in the zoo: a right Raft in every interleaving, and broken ones.

mod calls;
mod commits;
mod elections;
mod logs;
mod message;
mod writes;

use checker::run::{Anomaly, CheckResult};
use rustc_hash::FxHashMap;

use crate::event::{Event, MessageEvent, MessageStep, NodeEventKind};
use crate::monitor::{Monitor, NewMonitor};
use crate::rules::RawFields;
use calls::{Answered, Calls, Delivered};
use commits::Commits;
use elections::Elections;
use logs::Logs;
use message::{Request, TYPES};
use writes::Writes;

/// Its monitors, by their names in workload files.
pub(crate) const MONITORS: &[(&str, NewMonitor)] =
    &[(NAME, |setup| Box::new(RaftMonitor::new(setup.node_ids)))];

const NAME: &str = "raft";

/// The numbers of a request and of its reply, or twice that of a request.
type Witness = [u64; 2];

/// A node sends a request, or says yes to one.
struct Act<'a> {
    node: usize,
    /// The term of the request.
    term: i64,
    witness: Witness,
    names: &'a [String],
}

impl Act<'_> {
    fn name(&self) -> &str {
        &self.names[self.node]
    }

    /// ` (n0, n2)`; empty without nodes.
    fn list(&self, nodes: impl Iterator<Item = usize>) -> String {
        let mut names: Vec<&str> = nodes.map(|node| self.names[node].as_str()).collect();
        names.sort_unstable();
        match names.is_empty() {
            true => String::new(),
            false => format!(" ({})", names.join(", ")),
        }
    }
}

/// A broken rule.
struct Breach(Box<Anomaly>);

type Judged = Result<(), Breach>;

impl Breach {
    fn new(kind: &str, mut text: String) -> Self {
        let label = kind[..1].to_uppercase() + &kind[1..].replace('-', " ");
        text.insert_str(0, &format!("{label}: "));
        Self(Box::new(Anomaly::new(kind, text + ".")))
    }

    /// Adds messages to the evidence.
    fn after(mut self, witnesses: impl IntoIterator<Item = Witness>) -> Self {
        self.0.messages.extend(witnesses.into_iter().flatten());
        self.0.messages.sort_unstable();
        self.0.messages.dedup();
        self
    }
}

fn majority(node_count: usize) -> usize {
    node_count / 2 + 1
}

struct RaftMonitor {
    names: Vec<String>,
    numbers: FxHashMap<String, usize>,
    calls: Calls,
    elections: Elections,
    logs: Logs,
    commits: Commits,
    writes: Writes,
    /// For each of [`TYPES`], whether it was sent. If one is called otherwise, nothing is certain.
    was_sent: [bool; 4],
    /// The first wrong message, or why there is no verdict.
    end: Option<Result<Anomaly, String>>,
}

impl RaftMonitor {
    fn new(names: &[String]) -> Self {
        Self {
            names: names.to_vec(),
            numbers: names.iter().cloned().zip(0..).collect(),
            calls: Calls::default(),
            elections: Elections::new(names.len()),
            logs: Logs::new(names.len()),
            commits: Commits::new(names.len()),
            writes: Writes::new(names.len()),
            was_sent: [false; 4],
            end: None,
        }
    }

    /// A type that the verdict rests on and that no node has sent.
    fn missing_type(&self) -> Option<&'static str> {
        let count = match &self.end {
            Some(Ok(anomaly)) if !anomaly.kind.ends_with("commit") => 2,
            _ => TYPES.len(),
        };
        (0..count).find(|i| !self.was_sent[*i]).map(|i| TYPES[i])
    }

    /// The error is a field that cannot be read.
    fn on_message(&mut self, message: &MessageEvent, link: [usize; 2]) -> Result<(), &'static str> {
        let (fields, [src, dest]) = (RawFields::of(&message.body), link);
        let (kind, is_sent) = (fields.kind(), message.step == MessageStep::Send);
        let Some(number) = TYPES.iter().position(|name| *name == kind) else {
            if kind.to_ascii_lowercase().contains("snapshot") {
                self.logs.gets_snapshot(dest);
            }
            return Ok(());
        };
        self.was_sent[number] = true;
        let (is_vote, is_reply, id) = (number < 2, number % 2 == 1, message.id);
        let judged = match (is_reply, is_sent) {
            _ if self.end.is_some() => Ok(()),
            (false, true) => {
                let (request, ops) = Request::read(&fields, is_vote)?;
                self.writes.on_request(id, &request);
                let judged = self.on_request(src, id, &request, &ops);
                judged.map_err(|breach| breach.after([[id; 2]]))
            }
            (false, false) => {
                self.on_delivery(link, id, Request::read(&fields, is_vote)?.0);
                Ok(())
            }
            (true, true) => {
                let (msg_id, is_yes) = message::reply(&fields, is_vote)?;
                let answered = self.calls.answer((dest, src, is_vote, msg_id), is_yes);
                self.on_reply(link, id, &answered.ok_or("in_reply_to")?, is_yes)
            }
            (true, false) => Ok(()),
        };
        if let Err(Breach(mut anomaly)) = judged {
            anomaly.nodes.push(self.names[src].clone());
            self.end = Some(Ok(*anomaly));
        }
        Ok(())
    }

    fn on_request(&mut self, node: usize, id: u64, request: &Request, ops: &[&str]) -> Judged {
        let act = &Act {
            node,
            term: request.term,
            witness: [id; 2],
            names: &self.names,
        };
        let earlier = self.elections.promise_before_kill(node);
        if request.is_vote() {
            self.elections
                .acts(act, earlier, "started an election in")?;
            self.elections.stands(act, request.base)?;
            return self.logs.votes(act, node, request.base);
        }
        self.elections.acts(act, earlier, "acted as leader in")?;
        self.elections.leads(act)?;
        // A thread of a leadership that is over may send its old term with parts of a newer log.
        let newest = self.elections.promise(node).map(|promise| promise.term);
        if newest > Some(act.term) || self.logs.has_heard_after(node, act.term) {
            return Ok(());
        }
        self.logs.sends(act, request, ops)?;
        self.commits.leads(act, request, &self.elections)
    }

    fn on_delivery(&mut self, [src, dest]: [usize; 2], id: u64, request: Request) {
        if !request.is_vote() {
            self.logs.offer(dest, &request);
        }
        let key = (src, dest, request.is_vote(), request.msg_id);
        let delivered = Delivered {
            id,
            request,
            promise: self.elections.promise(dest),
        };
        self.calls.deliver(key, delivered);
    }

    fn on_reply(&mut self, link: [usize; 2], id: u64, to: &Answered, is_yes: bool) -> Judged {
        let [node, caller] = link;
        for delivered in &to.requests {
            let request = &delivered.request;
            let act = &Act {
                node,
                term: request.term,
                witness: [delivered.id, id],
                names: &self.names,
            };
            match (is_yes, request.is_vote()) {
                (true, true) => self.elections.count_vote(act, caller),
                (true, false) => {
                    self.commits.count_match(act, request.last());
                    self.writes.on_accept(node, request.last());
                }
                (false, _) if to.is_certain => self.logs.refuses(node, request),
                (false, _) => {}
            }
            if is_yes && to.is_certain {
                let (elections, logs) = (&mut self.elections, &mut self.logs);
                let name = &self.names[caller];
                let judged = match request.is_vote() {
                    true => elections
                        .acts(act, delivered.promise, "voted in")
                        .and_then(|()| elections.votes(act, caller))
                        .and_then(|()| logs.votes(act, caller, request.base)),
                    false => elections
                        .acts(act, delivered.promise, &format!("followed {name} in"))
                        .and_then(|()| logs.accepts(act, request, elections)),
                };
                judged.map_err(|breach| breach.after([act.witness]))?;
            }
        }
        Ok(())
    }
}

impl Monitor for RaftMonitor {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event) {
        let number = |name: &str| self.numbers.get(name).copied();
        match event {
            Event::Message(message) if message.step != MessageStep::Drop => {
                if let (Some(src), Some(dest)) = (number(&message.src), number(&message.dest))
                    && src != dest
                    && let Err(field) = self.on_message(message, [src, dest])
                {
                    self.end = Some(Err(format!(
                        "Not tested: `{field}` is missing or invalid in this message from {}: \
                         {:.200}",
                        message.src,
                        message.body.get()
                    )));
                }
            }
            Event::Complete(op) if self.end.is_none() => self.writes.on_complete(op),
            Event::Node(event) if matches!(event.kind, NodeEventKind::Killed) => {
                if let Some(node) = number(&event.node) {
                    self.elections.killed(node);
                    self.logs.killed(node);
                }
            }
            _ => {}
        }
    }

    fn is_violated(&self) -> bool {
        matches!(self.end, Some(Ok(_))) && self.missing_type().is_none()
    }

    fn finish(&mut self) -> CheckResult {
        let (terms, entries) = (self.elections.term_count(), self.commits.count());
        let missing = self.missing_type();
        // A wrong message, such as a commit by a minority, is the cause of an early response.
        let end = self.end.take().or(self.writes.violation.take().map(Ok));
        let result = match (end, missing) {
            (Some(Err(doubt)), _) => CheckResult::unknown(NAME, doubt),
            (_, Some(kind)) => CheckResult::unknown(
                NAME,
                format!("Not tested: no node sent {kind}. See `splitbrain explain raft`."),
            ),
            (Some(Ok(anomaly)), None) => CheckResult::from_anomalies(NAME, vec![anomaly], ""),
            (None, None) => CheckResult::valid(NAME, "No message violated Raft's rules.")
                .if_tested(entries as u64, "no leader committed an entry"),
        };
        result
            .with_figure("terms", terms)
            .with_figure("committed", entries)
    }
}
