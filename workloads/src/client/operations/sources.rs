//! Generates values for the variables in requests.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::RangeInclusive;

use checker::ModelKind;
use serde_json::{Value, json};

use crate::client::conflict::Conflict;
use crate::client::values::{USUAL_NUMBERS, ValueGenerator, nth_key, random_phrase};
use crate::random::RandomStream;
use crate::syntax::pattern::{OwnedBindings, VarName, to_plain_string};

/// The number of keys if `--key-count` is not set.
const DEFAULT_KEY_COUNT: usize = 5;
/// Without `--key-count`, every `FRESH_KEY_PERIOD`th string key of a client is one of up to
/// `MAX_FRESH_KEYS` others. This finds stores that hold only a few keys.
const FRESH_KEY_PERIOD: u64 = 8;
const MAX_FRESH_KEYS: u64 = 300;

/// The number of responses to remember for each key and operation.
const MAX_RECORDS: usize = 32;
/// The example of a unique integer in documentation.
pub(super) const EXAMPLE_NUMBER: i64 = 17;

/// A way to generate the values of a variable.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum ValueSource {
    /// Unique, unordered, widely spaced integers, including 0.
    Number,
    /// Unique strings, including quotes, spaces, non-ASCII letters and the empty string.
    Text,
    /// Unique strings of ASCII letters and digits, which no format needs to escape.
    Word,
    /// Longer strings that may repeat. Some contain line breaks, backslashes and markup.
    Phrase,
    /// A per-client counter that starts at 1.
    Count,
    /// A value from an earlier successful operation, usually the most recent one.
    Seen,
    /// The value from the client's own last response that had one, and null before that.
    Last,
    /// The value from the operation that this one follows.
    Inherited,
    /// One of a small set of string keys.
    Key,
    /// One of a small set of integer keys.
    Index,
    /// A uniformly distributed integer between these bounds, inclusive.
    Range(i64, i64),
    OneOf(Vec<Value>),
    Constant(Value),
    /// The values in order, repeated cyclically. Each is used for the given number of consecutive
    /// requests of a client.
    Cycle(Vec<Value>, u64),
    /// The first source with probability 15/16, and the second otherwise.
    Mostly {
        mostly: Box<Self>,
        seldom: Box<Self>,
    },
}

/// Returns the name under which a variable is recorded. The `from` and `to` of a compare-and-set
/// both map to `value`.
pub(super) fn canonical_name(name: &str) -> &str {
    match name {
        "from" | "to" => "value",
        other => other,
    }
}

/// Parses a range such as `1..9`, which includes both bounds.
pub(super) fn parse_range(text: &str) -> Option<(i64, i64)> {
    let (low, high) = text.split_once("..")?;
    Some((low.parse().ok()?, high.parse().ok()?)).filter(|(low, high)| low <= high)
}

impl ValueSource {
    /// Parses a value source from a workload file.
    ///
    /// # Errors
    ///
    /// Returns a message that describes the expected syntax.
    pub(super) fn from_json(value: &Value) -> Result<Self, String> {
        match value {
            Value::String(text) => Self::parse_name(text),
            Value::Array(choices) if choices.is_empty() => {
                Err("the list of choices is empty".to_owned())
            }
            Value::Array(choices) => Ok(Self::OneOf(choices.clone())),
            Value::Object(table) if table.contains_key("cycle") => Self::parse_cycle(value),
            Value::Object(table)
                if table.contains_key("mostly") || table.contains_key("seldom") =>
            {
                Self::parse_mostly(value)
            }
            _ => Ok(Self::Constant(value.clone())),
        }
    }

    /// Parses a table with the keys `mostly` and `seldom`.
    fn parse_mostly(table: &Value) -> Result<Self, String> {
        if let Some(mostly) = table.get("mostly")
            && let Some(seldom) = table.get("seldom")
        {
            if mostly == "last" || seldom == "last" {
                return Err("\"last\" cannot be mixed with another source".to_owned());
            }
            return Ok(Self::Mostly {
                mostly: Box::new(Self::from_json(mostly)?),
                seldom: Box::new(Self::from_json(seldom)?),
            });
        }

        let error = "both `mostly` and `seldom` are required, as in \
                     { mostly = \"int\", seldom = \"null\" }";
        Err(error.to_owned())
    }

    /// Parses the name of a source, or a range such as `1..9`.
    fn parse_name(text: &str) -> Result<Self, String> {
        if let Some((low, high)) = parse_range(text) {
            return Ok(Self::Range(low, high));
        }

        match text {
            "int" => Ok(Self::Number),
            "text" => Ok(Self::Text),
            "word" => Ok(Self::Word),
            "phrase" => Ok(Self::Phrase),
            "count" => Ok(Self::Count),
            "seen" => Ok(Self::Seen),
            "last" => Ok(Self::Last),
            "index" => Ok(Self::Index),
            "null" => Ok(Self::Constant(Value::Null)),
            _ if text.contains('{') => Err(format!(
                "a value source cannot contain variables: put \"{text}\" in the message instead"
            )),
            _ => Err(format!(
                "unknown value source `{text}`: expected \"int\", \"text\", \"count\", \"seen\", \
                 \"last\", a range such as \"1..9\", or a list of choices such as [\"{text}\"]"
            )),
        }
    }

    fn parse_cycle(table: &Value) -> Result<Self, String> {
        if let Value::Array(values) = &table["cycle"]
            && !values.is_empty()
            && let Some(repeat) = table["repeat"].as_u64()
            && repeat > 0
        {
            return Ok(Self::Cycle(values.clone(), repeat));
        }

        let error = "expected a list and a count, as in { cycle = [\"a\", \"b\"], repeat = 10 }";
        Err(error.to_owned())
    }

    /// Returns the source for a variable that the workload file does not configure.
    pub(super) fn default_for(model: Option<ModelKind>, is_remove: bool, variable: &str) -> Self {
        match (variable, model) {
            ("key", _) => Self::Key,
            ("from" | "to", Some(ModelKind::Bank)) => Self::Range(0, 3),
            ("amount", Some(ModelKind::Bank)) => Self::Range(1, 15),
            ("value", Some(ModelKind::Counter)) => Self::Range(0, 9),
            ("value", Some(ModelKind::Text)) => Self::Text,
            // Elements must be added repeatedly, or a two-phase set would pass as an OR-set.
            ("value", Some(ModelKind::OrSet)) if !is_remove => Self::Range(0, 60),
            ("value" | "to", _) if !is_remove => Self::Number,
            _ => Self::Seen,
        }
    }

    /// Returns an example value for documentation, or `None` if the source only reuses earlier
    /// values.
    pub(super) fn example(&self) -> Option<Value> {
        Some(match self {
            Self::Seen | Self::Inherited => return None,
            Self::Last => Value::Null,
            Self::Number => json!(EXAMPLE_NUMBER),
            Self::Text | Self::Word => json!("v17"),
            Self::Phrase => json!("Please echo 35"),
            Self::Count => json!(1),
            Self::Key => json!("a"),
            Self::Index => json!(0),
            Self::Range(_, high) => json!(high),
            Self::OneOf(values) | Self::Cycle(values, _) => values[0].clone(),
            Self::Constant(value) => value.clone(),
            Self::Mostly { mostly, .. } => mostly.example()?,
        })
    }

    /// Samples a value, unless the source has to remember what it has given out.
    fn sample_stateless(&self, random: &mut RandomStream) -> Option<Value> {
        match self {
            Self::Range(low, high) => {
                let width = high.abs_diff(*low).saturating_add(1);
                Some(low.wrapping_add_unsigned(random.below(width)).into())
            }
            Self::OneOf(values) => random.choose(values).cloned(),
            Self::Constant(value) => Some(value.clone()),
            _ => None,
        }
    }

    pub(super) fn draws_keys(&self) -> bool {
        match self {
            Self::Key | Self::Index => true,
            Self::Mostly { mostly, seldom } => mostly.draws_keys() || seldom.draws_keys(),
            _ => false,
        }
    }

    /// Returns whether the source takes its values directly from earlier operations.
    pub(super) fn reuses_values(&self) -> bool {
        matches!(self, Self::Seen | Self::Inherited | Self::Last)
    }

    /// Returns whether it can draw from the unique integers.
    fn has_unique_numbers(&self) -> bool {
        match self {
            Self::Mostly { mostly, seldom } => {
                mostly.has_unique_numbers() || seldom.has_unique_numbers()
            }
            _ => *self == Self::Number,
        }
    }

    pub(super) fn is_number(&self) -> bool {
        self.example().is_some_and(|value| value.is_number())
    }
}

/// The state of all value sources in a run.
pub(super) struct ValueSampler {
    key_count: u64,
    has_fresh_keys: bool,
    values: ValueGenerator,
    /// The number of values sampled, by client and variable.
    counts: BTreeMap<(usize, VarName), u64>,
    /// The recent successful operations on each key, oldest first.
    seen: BTreeMap<String, VecDeque<Record>>,
    /// The unique integers that conflicts have used.
    used_twins: BTreeSet<i64>,
}

/// The variables of a successful operation.
struct Record {
    /// The index of the operation's definition.
    op: usize,
    bindings: OwnedBindings,
}

fn key_string(bindings: &OwnedBindings) -> String {
    bindings.get("key").map(to_plain_string).unwrap_or_default()
}

impl ValueSampler {
    pub(super) fn new(clients: usize, keys: Option<usize>) -> Self {
        Self {
            key_count: keys.unwrap_or(DEFAULT_KEY_COUNT).max(1) as u64,
            has_fresh_keys: keys.is_none(),
            values: ValueGenerator::new(clients),
            counts: BTreeMap::new(),
            seen: BTreeMap::new(),
            used_twins: BTreeSet::new(),
        }
    }

    /// Samples a value for a client's variable. Returns `None` if the value must come from an
    /// earlier operation.
    pub(super) fn sample(
        &mut self,
        source: &ValueSource,
        slot: usize,
        name: &VarName,
        bindings: &OwnedBindings,
        random: &mut RandomStream,
    ) -> Option<Value> {
        Some(match source {
            ValueSource::Seen | ValueSource::Inherited | ValueSource::Last => return None,
            ValueSource::Number => self.values.next_number(slot).into(),
            ValueSource::Text => self.values.next_string(slot, &key_string(bindings)).into(),
            ValueSource::Word => format!("v{}", self.values.next_number(slot)).into(),
            ValueSource::Phrase => random_phrase(random).into(),
            ValueSource::Count => self.next_count(slot, name).into(),
            ValueSource::Cycle(values, repeat) => {
                let round = (self.next_count(slot, name) - 1) / repeat;
                values[(round % values.len() as u64) as usize].clone()
            }
            ValueSource::Key => self.sample_key(slot, name, random).into(),
            ValueSource::Index => random.below(self.key_count).into(),
            ValueSource::Range(..) | ValueSource::OneOf(_) | ValueSource::Constant(_) => {
                source.sample_stateless(random)?
            }
            ValueSource::Mostly { mostly, seldom } => {
                let is_seldom = random.random_ratio(1, 16);
                let choice = if is_seldom { seldom } else { mostly };
                self.sample(choice, slot, name, bindings, random)?
            }
        })
    }

    /// Returns the value of a variable that names the object of `conflict`, or `None` if its source
    /// cannot give two requests the same one. Unless it `is_fresh`, other requests use it too.
    pub(super) fn sample_object(
        &self,
        source: &ValueSource,
        name: &VarName,
        conflict: &Conflict,
        domain: Option<&RangeInclusive<i64>>,
        is_fresh: bool,
    ) -> Option<Value> {
        let number = conflict.number;
        let usual = number % self.key_count;
        Some(match source {
            ValueSource::Count => (number + 1).into(),
            ValueSource::Key if is_fresh && self.has_fresh_keys => {
                nth_key((MAX_FRESH_KEYS + number) as usize).into()
            }
            ValueSource::Key => nth_key(usual as usize).into(),
            ValueSource::Index => {
                let next = (self.key_count + number) as i64;
                let is_allowed = is_fresh && domain.is_some_and(|domain| domain.contains(&next));
                if is_allowed { next } else { usual as i64 }.into()
            }
            _ => source.sample_stateless(&mut conflict.shared(name))?,
        })
    }

    /// Returns a value that resembles those of the other competitors, or `None` if the variable is
    /// to be drawn as usual.
    pub(super) fn sample_twin(
        &mut self,
        source: &ValueSource,
        name: &VarName,
        conflict: &Conflict,
        domain: Option<&RangeInclusive<i64>>,
    ) -> Option<Value> {
        let shared = &mut conflict.shared(name);
        if let Some(domain) = domain
            && source.is_number()
        {
            let twin = conflict.twin_integer(domain);
            let is_allowed = !source.has_unique_numbers()
                || (!USUAL_NUMBERS.contains(&twin) && self.used_twins.insert(twin));
            is_allowed.then(|| twin.into())
        } else if *source == ValueSource::Text && canonical_name(name) == "value" {
            Some(conflict.twin_string().into())
        } else {
            let are_equal = shared.random_ratio(1, 2);
            source.sample_stateless(shared).filter(|_| are_equal)
        }
    }

    fn sample_key(&mut self, slot: usize, name: &VarName, random: &mut RandomStream) -> String {
        let count = self.next_count(slot, name);
        let is_fresh = self.has_fresh_keys && count.is_multiple_of(FRESH_KEY_PERIOD);
        let key_count = if is_fresh {
            MAX_FRESH_KEYS
        } else {
            self.key_count
        };
        nth_key(random.below(key_count) as usize)
    }

    /// Increments and returns the counter of a client's variable. The first result is 1.
    fn next_count(&mut self, slot: usize, name: &VarName) -> u64 {
        let count = self.counts.entry((slot, name.clone())).or_default();
        *count += 1;
        *count
    }

    /// Records the variables of a successful operation. `op` is the index of its definition.
    pub(super) fn record(&mut self, op: usize, mut bindings: OwnedBindings) {
        if let Some(to) = bindings.get("to").cloned() {
            bindings.set("value", to);
        }
        let records = self.seen.entry(key_string(&bindings)).or_default();
        records.push_back(Record { op, bindings });

        // Keep only the newest records of this operation.
        let surplus = (0..records.len())
            .rev()
            .filter(|index| records[*index].op == op)
            .nth(MAX_RECORDS);
        if let Some(index) = surplus {
            records.remove(index);
        }
    }

    /// Picks a recorded operation that has all of `names` and returns its variables. Usually picks
    /// the most recent one.
    pub(super) fn sample_record(
        &self,
        names: &[&str],
        bindings: &OwnedBindings,
        random: &mut RandomStream,
    ) -> Option<&OwnedBindings> {
        let records = if bindings.contains("key") {
            self.seen.get(&key_string(bindings))?
        } else {
            let key_index = random.below(self.seen.len() as u64) as usize;
            self.seen.values().nth(key_index)?
        };

        let has_all_names = |candidate: &&OwnedBindings| {
            names
                .iter()
                .all(|name| candidate.contains(canonical_name(name)))
        };
        let candidates: Vec<&OwnedBindings> = records
            .iter()
            .map(|record| &record.bindings)
            .filter(has_all_names)
            .collect();

        let picks_latest = random.random_ratio(3, 4);
        if picks_latest {
            candidates.last().copied()
        } else {
            random.choose(&candidates).copied()
        }
    }
}
