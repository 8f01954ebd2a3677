//! Rules that compare values: `one`, `rises`, `never_falls` and `lamport`.

use std::cmp::Ordering::{Equal, Greater};
use std::collections::VecDeque;

use protocol::number;
use rustc_hash::FxHashMap;
use serde_json::Value;

use super::context::Context;
use super::message::{Message, Participant, Sent};
use super::property::{Groups, Property, Tally};
use crate::pattern::{Name, order};

/// Agreement: by group, the first value.
pub(super) struct One(pub(super) Name, pub(super) Groups<Option<(Sent, Value)>>);

impl Property for One {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (name, sent) = (self.0, &message.sent);
        tally.when(message, context, |tally, facts| {
            let (value, group) = (facts.value(name), self.1.of(0, &tally.rule.per, facts));
            let (first, agreed) = &*group.get_or_insert_with(|| (*sent, value.clone()));
            if !number::same(agreed, value) {
                tally.broken(context, sent.src, [first, sent], |rule| {
                    let (group, other) = (rule.group(facts), &context.names[first.src]);
                    format!("sent {name} {value}{group}, but {other} had sent {agreed}")
                });
            }
        });
    }
}

/// Monotonicity. Concurrent messages of different nodes are not compared.
pub(super) struct Rises {
    pub(super) variable: Name,
    pub(super) strictly: bool,
    /// By group: the last values of each sender.
    pub(super) last: Groups<Vec<Recent>>,
}

type Recent = VecDeque<(Sent, Value)>;

/// Number of values of one sender that are kept, where others may not know of the newest.
const MAX_RECENT: usize = 64;

impl Property for Rises {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (name, sent) = (self.variable, &message.sent);
        // What one client was told before another one asked is before, too.
        let asked = sent.request.filter(|_| !context.is_node(sent.dest));
        let precedes = |(earlier, _): &&(Sent, Value)| {
            let was_told = !context.is_node(earlier.dest) && asked > Some(earlier.id);
            was_told || context.read.precedes(earlier, sent.src)
        };
        tally.when(message, context, |tally, facts| {
            let (value, group) = (facts.value(name), self.last.of(0, &tally.rule.per, facts));
            let mut before = group
                .iter()
                .filter_map(|recent| recent.iter().rfind(precedes));
            let wrong = before.find(|(_, before)| match order(value, before) {
                Some(Greater) => false,
                Some(Equal) => self.strictly,
                _ => true,
            });
            if let Some((earlier, before)) = wrong {
                tally.broken(context, sent.src, [earlier, sent], |rule| {
                    format!("sent {name} {value} after {before}{}", rule.group(facts))
                });
            }
            let kept = if group.len() == 1 { 1 } else { MAX_RECENT };
            match group.iter_mut().find(|recent| recent[0].0.src == sent.src) {
                Some(own) => {
                    own.drain(..(own.len() + 1).saturating_sub(kept));
                    own.push_back((*sent, value.clone()));
                }
                None => group.push([(*sent, value.clone())].into()),
            }
        });
    }
}

/// The clock condition: by node, the times that it received.
pub(super) struct Lamport(pub(super) Name, pub(super) FxHashMap<Participant, Received>);

#[derive(Default)]
pub(super) struct Received {
    unread: Recent,
    greatest: Option<(Sent, Value)>,
}

impl Received {
    fn read(&mut self, until_ns: u64) {
        while let Some(read) = self
            .unread
            .pop_front_if(|(sent, _)| sent.time_ns < until_ns)
        {
            let greatest = self.greatest.as_ref();
            if greatest.is_none_or(|(_, time)| order(&read.1, time) == Some(Greater)) {
                self.greatest = Some(read);
            }
        }
    }
}

impl Property for Lamport {
    fn sent(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let (name, sent) = (self.0, &message.sent);
        tally.when(message, context, |tally, facts| {
            let (time, received) = (facts.value(name), self.1.entry(sent.src).or_default());
            received.read(context.read_until_ns(sent.src));
            // An answer shows that its request was read.
            let request = |id| received.unread.iter().rfind(|(other, _)| other.id == id);
            let mut read = received
                .greatest
                .iter()
                .chain(sent.request.and_then(request));
            if let Some((earlier, heard)) =
                read.find(|(_, heard)| order(time, heard) != Some(Greater))
            {
                tally.broken(context, sent.src, [earlier, sent], |_| {
                    format!("sent {name} {time} after receiving {heard}")
                });
            }
        });
    }

    fn delivered(&mut self, message: &Message<'_>, context: &Context, tally: &mut Tally) {
        let received = self.1.entry(message.sent.dest).or_default();
        received.read(context.read_until_ns(message.sent.dest));
        tally.rule.facts(&tally.rule.when, message, |_, facts| {
            received
                .unread
                .push_back((message.sent, facts.value(self.0).clone()));
        });
    }

    fn killed(&mut self, node: Participant) {
        self.1.remove(&node);
    }
}
