//! Where the variables of requests come from.

use std::collections::{BTreeMap, VecDeque};

use checker::ModelKind;
use serde_json::{Value, json};

use crate::pattern::{Known, Name, text_of};
use crate::random::Stream;
use crate::values::{Values, key, phrase};

/// Number of keys unless `--key-count` says otherwise.
const KEYS: usize = 5;
/// Number of answers that are remembered for each key and operation.
const MEMORY: usize = 32;

/// The source of a variable.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Source {
    /// Whole numbers, never twice, in no order, far apart, 0 among them.
    Number,
    /// Never twice; with quotes, blanks, letters of all kinds, and the empty text.
    Text,
    /// Longer texts that come again; some with line breaks, backslashes and markup.
    Phrase,
    /// 1, 2, 3, ... of each client.
    Count,
    /// What answers showed, mostly the newest.
    Seen,
    /// What the operation before had.
    Before,
    /// One of a few keys, as a text or as a number.
    Key,
    Index,
    Range(i64, i64),
    OneOf(Vec<Value>),
    Always(Value),
    /// The values in order, each for this many consecutive requests of a client.
    Cycle(Vec<Value>, u64),
    /// The first, and in one of sixteen cases the second.
    Mostly(Box<[Self; 2]>),
}

/// The name under which answers show a variable: those of a compare-and-set are values.
pub(super) fn shown_as(name: Name) -> Name {
    match name {
        "from" | "to" => "value",
        other => other,
    }
}

impl Source {
    /// Reads a source.
    ///
    /// # Errors
    /// What to write instead.
    pub(super) fn of(value: &Value) -> Result<Self, String> {
        let text =
            match (value, value.get("mostly"), value.get("seldom")) {
                (Value::String(text), ..) => text.as_str(),
                (Value::Array(all), ..) if !all.is_empty() => return Ok(Self::OneOf(all.clone())),
                (Value::Array(_), ..) => return Err("the list of choices is empty".to_owned()),
                _ if value.get("cycle").is_some() => return Self::cycle(value),
                (_, Some(mostly), Some(seldom)) => {
                    return Ok(Self::Mostly(Box::new([
                        Self::of(mostly)?,
                        Self::of(seldom)?,
                    ])));
                }
                (_, None, None) => return Ok(Self::Always(value.clone())),
                _ => return Err(
                    "both `mostly` and `seldom` are required, as in { mostly = \"int\", seldom = \
                     \"null\" }"
                        .to_owned(),
                ),
            };
        let range = text.split_once("..");
        let range = range.and_then(|(low, high)| Some((low.parse().ok()?, high.parse().ok()?)));
        match (text, range) {
            ("int", _) => Ok(Self::Number),
            ("text", _) => Ok(Self::Text),
            ("phrase", _) => Ok(Self::Phrase),
            ("count", _) => Ok(Self::Count),
            ("seen", _) => Ok(Self::Seen),
            ("index", _) => Ok(Self::Index),
            ("null", _) => Ok(Self::Always(Value::Null)),
            (_, Some((low, high))) if low <= high => Ok(Self::Range(low, high)),
            _ if text.contains('{') => Err(format!(
                "a value source cannot contain variables: put \"{text}\" in the message instead"
            )),
            _ => Err(format!(
                "unknown value source `{text}`: expected \"int\", \"text\", \"count\", \"seen\", \
                 a range such as \"1..9\", or a list of choices such as [\"{text}\"]"
            )),
        }
    }

    fn cycle(table: &Value) -> Result<Self, String> {
        match (&table["cycle"], table["repeat"].as_u64()) {
            (Value::Array(values), Some(repeat @ 1..)) if !values.is_empty() => {
                Ok(Self::Cycle(values.clone(), repeat))
            }
            _ => Err(
                "expected a list and a count, as in { cycle = [\"a\", \"b\"], repeat = 10 }"
                    .to_owned(),
            ),
        }
    }

    /// The source of a variable that the file says nothing of.
    pub(super) fn usual(model: Option<ModelKind>, removes: bool, variable: &str) -> Self {
        match (variable, model) {
            ("key", _) => Self::Key,
            ("value", Some(ModelKind::Counter)) => Self::Range(0, 9),
            ("value", Some(ModelKind::Text)) => Self::Text,
            // Elements come again, or a two-phase set would pass.
            ("value", Some(ModelKind::OrSet)) if !removes => Self::Range(0, 60),
            ("value" | "to", _) if !removes => Self::Number,
            _ => Self::Seen,
        }
    }

    /// A value of this source, for documents; none if it has no values of its own.
    pub(super) fn example(&self) -> Option<Value> {
        Some(match self {
            Self::Seen | Self::Before => return None,
            Self::Number => json!(17),
            Self::Text => json!("v17"),
            Self::Phrase => json!("Please echo 35"),
            Self::Count => json!(1),
            Self::Key => json!("a"),
            Self::Index => json!(0),
            Self::Range(_, high) => json!(high),
            Self::OneOf(values) | Self::Cycle(values, _) => values[0].clone(),
            Self::Always(value) => value.clone(),
            Self::Mostly(both) => both[0].example()?,
        })
    }

    pub(super) fn is_number(&self) -> bool {
        self.example().is_some_and(|value| value.is_number())
    }
}

/// The state of all sources in a run.
pub(super) struct Draws {
    keys: u64,
    values: Values,
    /// By client and variable.
    counts: BTreeMap<(usize, Name), u64>,
    /// By key: the operations that went well, with their variables, the newest last.
    seen: BTreeMap<String, VecDeque<(usize, Known)>>,
}

fn key_of(known: &Known) -> String {
    known.get("key").map(text_of).unwrap_or_default()
}

impl Draws {
    pub(super) fn new(clients: usize, keys: Option<usize>) -> Self {
        Self {
            keys: keys.unwrap_or(KEYS).max(1) as u64,
            values: Values::new(clients),
            counts: BTreeMap::new(),
            seen: BTreeMap::new(),
        }
    }

    /// A new value for a client; none if it is to be recalled.
    pub(super) fn draw(
        &mut self,
        source: &Source,
        (slot, name): (usize, Name),
        known: &Known,
        random: &mut Stream,
    ) -> Option<Value> {
        Some(match source {
            Source::Seen | Source::Before => return None,
            Source::Number => self.values.number(slot).into(),
            Source::Text => self.values.text(slot, &key_of(known)).into(),
            Source::Phrase => phrase(random).into(),
            Source::Count => self.count(slot, name).into(),
            Source::Cycle(values, repeat) => {
                let round = (self.count(slot, name) - 1) / repeat;
                values[(round % values.len() as u64) as usize].clone()
            }
            Source::Key => key(random.below(self.keys) as usize).into(),
            Source::Index => random.below(self.keys).into(),
            Source::Range(low, high) => {
                let width = high.abs_diff(*low).saturating_add(1);
                low.wrapping_add_unsigned(random.below(width)).into()
            }
            Source::OneOf(values) => random.pick(values)?.clone(),
            Source::Always(value) => value.clone(),
            Source::Mostly(both) => self.draw(
                &both[usize::from(random.chance(1, 16))],
                (slot, name),
                known,
                random,
            )?,
        })
    }

    /// Counts a draw of a client's variable, and returns its number, starting at 1.
    fn count(&mut self, slot: usize, name: Name) -> u64 {
        let count = self.counts.entry((slot, name)).or_default();
        *count += 1;
        *count
    }

    /// Remembers the variables of an operation that went well.
    pub(super) fn learn(&mut self, op: usize, mut record: Known) {
        if let Some(to) = record.get("to").cloned() {
            record.set("value", to);
        }
        let seen = self.seen.entry(key_of(&record)).or_default();
        seen.push_back((op, record));
        let oldest = (0..seen.len())
            .rev()
            .filter(|at| seen[*at].0 == op)
            .nth(MEMORY);
        oldest.and_then(|at| seen.remove(at));
    }

    /// An operation that had all of these together: mostly the newest, at times an older one.
    pub(super) fn recall(
        &self,
        names: &[Name],
        known: &Known,
        random: &mut Stream,
    ) -> Option<&Known> {
        let seen = match known.has("key") {
            true => self.seen.get(&key_of(known)),
            false => self
                .seen
                .values()
                .nth(random.below(self.seen.len() as u64) as usize),
        };
        let has_all = |record: &&Known| names.iter().all(|name| record.has(shown_as(name)));
        let fit: Vec<&Known> = seen?
            .iter()
            .map(|(_, record)| record)
            .filter(has_all)
            .collect();
        match random.chance(3, 4) {
            true => fit.last().copied(),
            false => random.pick(&fit).copied(),
        }
    }
}
