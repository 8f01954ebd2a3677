//! Storms: nodes that say far more than the operations of clients can explain.
//!
//! In virtual time a second of the run may take any time, so there a storm ends the run. Three
//! things are certain signs, none of which a program shows that sends by a timer, tries again, or
//! answers every answer at once:
//!
//! - `Lines`: tens of thousands of lines within a second, thousands for each operation;
//! - `Multiplied`: thousands of messages on their way at once, many for each operation and link;
//! - `Endless`: several messages for each link on their way at every moment of a tenth of a second,
//!   although each takes a few milliseconds and hardly any operation began.

mod sample;

use protocol::{BodyHead, Envelope};
use workloads::problem::Problem;

use super::lines::quote;
use super::recorder::Details;
use super::{Core, MS, TimeNs};
use crate::plan::Plan;
use sample::Sample;

/// Lines within a second of a run in virtual time that make a storm, if operations do not explain
/// them. No node is busier by chance: gossip to everybody every two milliseconds is less.
pub const LINES_PER_VIRTUAL_SECOND: u64 = 50_000;

/// The same where a second takes a second, and nodes cannot write as fast as they want to.
const LINES_PER_REAL_SECOND: u64 = 20_000;

/// Lines per second and link that are no storm: in large clusters this allows more than the limits
/// above. Nodes that answer every answer, which is wasteful but correct, write half as many.
const LINES_PER_LINK: u64 = 1_000;

/// Lines that each operation explains. A naive broadcast among 25 nodes, every message answered
/// and sent again while a link is cut, needs a few thousand.
const LINES_PER_OP: u64 = 5_000;

/// Lines that are looked at before a storm is reported, to say what it consists of.
const SAMPLE: u64 = 1_000;

/// Messages in flight above which a run counts as a message storm, unless its operations explain
/// them.
const ON_THEIR_WAY: usize = 10_000;

/// Messages in flight per link that each operation explains: with the default latency of a few
/// milliseconds, and with `--latency`, where a node may retry many times before an answer arrives.
const ON_THEIR_WAY_PER_OP: [usize; 2] = [5, 20];

/// Messages per link that make a storm if they are in flight at every moment of a tenth of a
/// second; each operation begun in that time allows one more per link. Nodes that answer every
/// answer keep two in flight.
const ALWAYS_PER_LINK: usize = 10;

/// Messages per link that a run may send without a remark about needless messages: for each
/// operation, and for each second of the run.
const NEEDED_PER_OP: u64 = 5;
const NEEDED_PER_SECOND: u64 = 50;

const SECOND_NS: TimeNs = 1_000 * MS;
const TENTH_NS: TimeNs = 100 * MS;

/// Counts the lines of each second, and the messages that are on their way.
pub(super) struct StormWatch {
    limit: u64,
    lines: u64,
    second: u64,
    in_second: u64,
    by_node: Vec<u64>,
    sample: Sample,
    links: usize,
    /// Whether messages take a few milliseconds only, so that few are on their way.
    is_quick: bool,
    tenth: u64,
    /// The least that was on its way in this tenth of a second, and the operations before it.
    least: usize,
    ops_before: usize,
    is_told: bool,
}

/// What there is too much of.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Excess {
    Lines,
    Multiplied(usize),
    Endless(usize),
}

impl StormWatch {
    /// With a limit of lines in a second if a storm shall end the run.
    pub(super) fn new(plan: &Plan, limit: Option<u64>) -> Self {
        let nodes = plan.node_ids.len();
        let links = nodes * nodes.saturating_sub(1);
        Self {
            limit: limit
                .unwrap_or(LINES_PER_REAL_SECOND)
                .max(links as u64 * LINES_PER_LINK),
            lines: 0,
            second: 0,
            in_second: 0,
            by_node: vec![0; nodes],
            sample: Sample::default(),
            // One that is alone talks to itself.
            links: links.max(1),
            is_quick: plan.options.latency.is_none(),
            tenth: 0,
            least: 0,
            ops_before: 0,
            is_told: false,
        }
    }

    /// Counts a line that node `from` wrote; true if the lines of this second are a storm. `ops` is
    /// the number of operations so far, `message` the ID that the line gets if it is a message.
    fn line(&mut self, now_ns: TimeNs, from: usize, line: &[u8], ops: u64, message: u64) -> bool {
        let second = now_ns / SECOND_NS;
        if second != self.second {
            self.second = second;
            self.in_second = 0;
            self.by_node.fill(0);
            self.sample = Sample::default();
        }
        self.lines += 1;
        self.in_second += 1;
        self.by_node[from] += 1;
        if self.in_second + SAMPLE <= self.limit || self.lines < LINES_PER_OP * ops.max(1) {
            return false;
        }
        self.look_at(line, message);
        self.in_second > self.limit && self.sample.total >= SAMPLE
    }

    fn look_at(&mut self, line: &[u8], message: u64) {
        let kind = Envelope::parse(line).ok().map(|envelope| {
            let kind = BodyHead::of(envelope.body).kind.unwrap_or_default();
            let (src, dest) = (envelope.src.to_string(), envelope.dest.to_string());
            (kind.into_owned(), src, dest)
        });
        let message = kind.as_ref().map(|_| message);
        self.sample.add(kind, message, || quote(line));
    }

    /// Notes the number of messages in flight after a delivery.
    pub(super) fn fewer(&mut self, on_their_way: usize) {
        self.least = self.least.min(on_their_way);
    }

    /// Whether more messages are in flight (`count`) than the operations so far (`ops`) explain.
    fn on_their_way(&mut self, now_ns: TimeNs, count: usize, ops: u64) -> Option<Excess> {
        let ops = usize::try_from(ops).unwrap_or(usize::MAX);
        let per_op = ON_THEIR_WAY_PER_OP[usize::from(!self.is_quick)];
        let explained = (per_op * self.links).saturating_mul(ops);
        if count > explained.max(ON_THEIR_WAY) {
            return Some(Excess::Multiplied(count));
        }
        let tenth = now_ns / TENTH_NS;
        if tenth == self.tenth {
            return None;
        }
        self.tenth = tenth;
        let least = std::mem::replace(&mut self.least, count);
        let recent = ops - std::mem::replace(&mut self.ops_before, ops);
        let is_endless = self.is_quick && least >= self.links * (ALWAYS_PER_LINK + recent);
        is_endless.then_some(Excess::Endless(least))
    }

    fn busiest(&self) -> usize {
        let nodes = 0..self.by_node.len();
        nodes.rev().max_by_key(|n| self.by_node[*n]).unwrap_or(0)
    }
}

impl Core<'_> {
    /// Counts a line that a node wrote, and tells of a storm.
    pub(super) fn watch_storm(&mut self, from: usize, line: &[u8]) {
        if self.storm.is_told {
            return;
        }
        let (ops, message) = (self.recorder.ops, self.recorder.coming_message());
        let excess = if self.storm.line(self.now_ns, from, line, ops, message) {
            Some(Excess::Lines)
        } else {
            let count = self.router.on_their_way();
            self.storm.on_their_way(self.now_ns, count, ops)
        };
        if let Some(excess) = excess {
            self.tell_of_storm(excess);
        }
    }

    /// At the end of a run: notes that nodes talked far more than operations needed, if they did.
    pub(super) fn note_needless_messages(&mut self) {
        let (sent, ops) = (self.recorder.between_nodes, self.recorder.ops);
        let others = self.nodes.len().saturating_sub(1) + self.services.asked().count();
        let links = (self.nodes.len() * others) as u64;
        let explained = ops.max(1) * NEEDED_PER_OP + self.now_ns / SECOND_NS * NEEDED_PER_SECOND;
        if self.storm.is_told || sent <= explained * links {
            return;
        }
        let what = format!(
            "The nodes sent each other {sent} messages, {} for each operation of a client.",
            sent / ops.max(1)
        );
        let busiest = self.storm.busiest();
        self.problem(busiest, Problem::NeedlessMessages, what, Details::default());
    }

    fn tell_of_storm(&mut self, excess: Excess) {
        let ends_run = self.limits.lines_per_second.is_some();
        if excess != Excess::Lines {
            self.storm.sample = Sample::default();
            for message in self.router.messages() {
                let kind = BodyHead::of(&message.body).kind.unwrap_or_default();
                let kind = (
                    kind.into_owned(),
                    message.src.to_string(),
                    message.dest.to_string(),
                );
                let text = || quote(message.body.get().as_bytes());
                self.storm.sample.add(Some(kind), Some(message.id), text);
            }
        }
        let what = self.storm_in_words(excess, ends_run);
        let details = Details {
            hint: self.storm_hint(),
            message: self.storm.sample.most().and_then(|(_, most)| most.message),
            ..Details::default()
        };
        let busiest = self.storm.busiest();
        self.storm.is_told = true;
        self.over = ends_run.then_some("a storm of messages ended the run");
        self.problem(busiest, Problem::MessageStorm, what, details);
    }

    fn storm_in_words(&self, excess: Excess, ends_run: bool) -> String {
        let storm = &self.storm;
        let busiest = storm.busiest();
        let ops = match self.recorder.ops {
            0 => "before the first operation of a client".to_owned(),
            1 => "and there had been 1 operation by then".to_owned(),
            ops => format!("and there had been {ops} operations by then"),
        };
        let at_s = self.now_ns as f64 / 1e9;
        let mut what = "A storm of messages: ".to_owned();
        what += &match excess {
            Excess::Lines => format!(
                "between {from_s} s and {to_s} s of the run the nodes wrote more than {limit} \
                 lines, {count} of them {id}, {ops}.",
                from_s = storm.second,
                to_s = storm.second + 1,
                limit = storm.limit,
                count = storm.by_node[busiest],
                id = self.nodes[busiest].id,
            ),
            Excess::Multiplied(count) => format!(
                "they multiply. After {at_s:.1} s of the run {count} were on their way between \
                 nodes at once, {ops}."
            ),
            Excess::Endless(least) => format!(
                "they never come to an end. After {at_s:.1} s of the run at least {least} were on \
                 their way between nodes at every moment, {ops}."
            ),
        };
        what += &storm.sample.in_words();
        if ends_run {
            what += " The run was ended.";
        }
        what
    }

    /// What to do, where the usual advice is not it.
    fn storm_hint(&self) -> Option<String> {
        let (kind, _) = self.storm.sample.most()?;
        let hint = sample::hint(kind);
        let without_latency = self.plan.options.latency == Some(0.0);
        hint.or_else(|| without_latency.then(|| WITHOUT_LATENCY.to_owned()))
    }
}

const WITHOUT_LATENCY: &str = "With `--latency 0` an answer takes no time, so what answers every \
                               answer at once is a storm as well: leave it out, or send on only \
                               what is new.";

#[cfg(test)]
mod tests;
