//! Value interning: equal JSON values map to the same eight-byte handle.

use std::fmt::Write;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use serde_json::{Error, Value};

use crate::history::canonical::{canonical_json, json_integer};

/// An eight-byte handle for a value in a history: either an inline 63-bit integer or an index into
/// a [`ValueTable`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Val(u64);

/// Inline integers are ordered numerically. The order of other values is arbitrary.
impl Ord for Val {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.cast_signed().cmp(&other.0.cast_signed())
    }
}

impl PartialOrd for Val {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Default for Val {
    fn default() -> Self {
        Self::NULL
    }
}

impl Val {
    /// JSON `null`.
    pub const NULL: Self = Self::from_index(0);
    /// JSON `true`.
    pub const TRUE: Self = Self::from_index(1);
    /// JSON `false`.
    pub const FALSE: Self = Self::from_index(2);

    const fn from_index(index: u64) -> Self {
        Self(index << 1 | 1)
    }

    /// Creates an inline integer, or returns `None` if it does not fit in 63 bits.
    #[must_use]
    pub fn from_integer(integer: i64) -> Option<Self> {
        let shifted = integer << 1;
        (shifted >> 1 == integer).then_some(Self(shifted.cast_unsigned()))
    }

    /// Returns the value if it is an inline integer.
    #[must_use]
    pub fn as_integer(self) -> Option<i64> {
        (self.0 & 1 == 0).then_some(self.0.cast_signed() >> 1)
    }

    fn index(self) -> Option<usize> {
        (self.0 & 1 == 1).then_some((self.0 >> 1) as usize)
    }
}

/// The maximum nesting depth of arrays and objects, as in `serde_json`.
pub(super) const MAX_DEPTH: u8 = 127;
/// The length of the longest value that is displayed in full.
const MAX_DISPLAY_CHARS: usize = 60;
/// The number of leading characters kept when a value is truncated.
const HEAD_CHARS: usize = 24;
/// The number of trailing characters kept when a value is truncated.
const TAIL_CHARS: usize = 8;

/// A table of interned values. Integers of up to 63 bits are stored inline and need no entry.
#[derive(Debug, Clone)]
pub struct ValueTable {
    entries: Vec<Entry>,
    lists: FxHashMap<Arc<[Val]>, u64>,
    json_values: FxHashMap<Arc<str>, u64>,
}

#[derive(Debug, Clone)]
enum Entry {
    List(Arc<[Val]>),
    /// Any value other than a list, as canonical JSON.
    Json(Arc<str>),
}

impl Default for ValueTable {
    fn default() -> Self {
        let mut values = Self {
            entries: Vec::new(),
            lists: FxHashMap::default(),
            json_values: FxHashMap::default(),
        };
        for known in [Value::Null, Value::Bool(true), Value::Bool(false)] {
            values.intern_canonical(&canonical_json(&known));
        }
        values
    }
}

impl ValueTable {
    /// Interns a JSON value.
    pub fn intern(&mut self, value: &Value) -> Val {
        let small = json_integer(value).and_then(|n| i64::try_from(n).ok());
        if let Some(small) = small.and_then(Val::from_integer) {
            return small;
        }
        match value {
            Value::Array(items) => {
                let items: Vec<Val> = items.iter().map(|item| self.intern(item)).collect();
                self.intern_list(items)
            }
            other => self.intern_canonical(&canonical_json(other)),
        }
    }

    /// Parses and interns JSON text.
    ///
    /// # Errors
    ///
    /// Fails if the text is not valid JSON or is nested too deeply.
    pub fn intern_json(&mut self, json: &str) -> Result<Val, Error> {
        self.intern_json_with_depth(json, MAX_DEPTH)
    }

    /// Like `intern_json`, but `max_depth` limits the recursion into values that contain lone
    /// surrogates.
    pub(super) fn intern_json_with_depth(
        &mut self,
        json: &str,
        max_depth: u8,
    ) -> Result<Val, Error> {
        if json.len() < 18
            && let Some(small) = json.parse().ok().and_then(Val::from_integer)
        {
            return Ok(small);
        }
        match json {
            "null" => Ok(Val::NULL),
            // A string without escapes is already canonical.
            _ if json.starts_with('"') && !json.contains('\\') => Ok(self.intern_canonical(json)),
            _ => match serde_json::from_str(json) {
                Ok(value) => Ok(self.intern(&value)),
                Err(error) => self.intern_with_lone_surrogates(json, max_depth, error),
            },
        }
    }

    /// Interns a string.
    pub fn intern_str(&mut self, text: &str) -> Val {
        self.intern(&Value::from(text))
    }

    /// Interns a list.
    pub fn intern_list(&mut self, items: impl AsRef<[Val]>) -> Val {
        let items = items.as_ref();
        if let Some(at) = self.lists.get(items) {
            return Val::from_index(*at);
        }
        let (index, items) = (self.entries.len() as u64, Arc::<[Val]>::from(items));
        self.entries.push(Entry::List(items.clone()));
        self.lists.insert(items, index);
        Val::from_index(index)
    }

    /// Interns JSON text that is already canonical and is neither a list nor a small integer.
    pub(super) fn intern_canonical(&mut self, json: &str) -> Val {
        if let Some(at) = self.json_values.get(json) {
            return Val::from_index(*at);
        }
        let (index, json) = (self.entries.len() as u64, Arc::<str>::from(json));
        self.entries.push(Entry::Json(json.clone()));
        self.json_values.insert(json, index);
        Val::from_index(index)
    }

    /// Returns the elements of `value`, or `None` if it is not a list.
    #[must_use]
    pub fn list_items(&self, value: Val) -> Option<&[Val]> {
        match self.entries.get(value.index()?)? {
            Entry::List(items) => Some(items),
            Entry::Json(_) => None,
        }
    }

    /// Returns whether `value` is a JSON number, including floats and large integers.
    #[must_use]
    pub fn is_number(&self, value: Val) -> bool {
        let starts_like_number =
            |text: &str| text.starts_with(|c: char| c == '-' || c.is_ascii_digit());
        value.as_integer().is_some() || starts_like_number(&self.to_json(value))
    }

    /// Formats `value` as JSON for reports. A long value is shortened to its start, its end and its
    /// length.
    #[must_use]
    pub fn display(&self, value: Val) -> String {
        let json = self.to_json(value);
        let char_count = json.chars().count();
        if char_count <= MAX_DISPLAY_CHARS {
            return json;
        }
        let head = json.chars().take(HEAD_CHARS);
        // Generated values often differ only at the end.
        let tail = json.chars().skip(char_count - TAIL_CHARS);
        let short: String = head.chain("...".chars()).chain(tail).collect();
        match self.list_items(value) {
            Some(items) => format!("{short} ({} values)", items.len()),
            None => format!("{short} ({char_count} characters)"),
        }
    }

    /// Formats `value` as JSON, without truncation.
    #[must_use]
    pub fn to_json(&self, value: Val) -> String {
        let mut text = String::new();
        self.write_json(&mut text, value);
        text
    }

    fn write_json(&self, text: &mut String, value: Val) {
        if let Some(integer) = value.as_integer() {
            // Writing into a string cannot fail.
            let _ = write!(text, "{integer}");
            return;
        }
        match value.index().and_then(|at| self.entries.get(at)) {
            Some(Entry::Json(json)) => text.push_str(json),
            Some(Entry::List(items)) => {
                text.push('[');
                for (n, item) in items.iter().enumerate() {
                    text.push_str(if n > 0 { "," } else { "" });
                    self.write_json(text, *item);
                }
                text.push(']');
            }
            None => text.push('?'),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use serde_json::json;

    #[test]
    fn equal_values_get_equal_handles() {
        let mut values = ValueTable::default();
        let mut intern = |value: Value| values.intern(&value);
        assert_eq!(intern(json!(3)), intern(json!(3.0)));
        assert_eq!(intern(json!([1, [null]])), intern(json!([1.0, [null]])));
        assert_eq!(intern(json!(null)), Val::NULL);
        assert_eq!(intern(json!(true)), Val::TRUE);
        assert_eq!(intern(json!(false)), Val::FALSE);
        assert_ne!(intern(json!("3")), intern(json!(3)));
        assert_ne!(intern(json!(i64::MAX)), intern(json!(i64::MIN)));
    }

    #[test]
    fn intern_json_matches_intern() {
        let mut values = ValueTable::default();
        for json in [
            r#""a""#,
            r#""\u0061""#,
            r#""é/\"\n""#,
            "-7",
            "3.0",
            "1e2",
            "[1,[\"a\"]]",
            "null",
        ] {
            let parsed: Value = serde_json::from_str(json).expect("the test input is valid JSON");
            let interned = values
                .intern_json(json)
                .expect("the test input is valid JSON");
            assert_eq!(interned, values.intern(&parsed), "{json}");
        }
        let [plain, escaped] = [r#""a""#, r#""\u0061""#].map(|json| values.intern_json(json).ok());
        assert_eq!(plain, escaped);
    }

    #[test]
    fn integers_are_ordered_numerically() {
        let mut values: Vec<Val> = [3, -1, 0, 7, -20]
            .into_iter()
            .filter_map(Val::from_integer)
            .collect();
        values.sort_unstable();
        let sorted: Vec<Option<i64>> = values.iter().map(|value| value.as_integer()).collect();
        assert_eq!(sorted, [-20, -1, 0, 3, 7].map(Some));
    }

    #[test]
    fn values_are_displayed_as_json() {
        let mut values = ValueTable::default();
        let list = values.intern(&json!([1, "a", [], null]));
        assert_eq!(values.display(list), r#"[1,"a",[],null]"#);
        assert_eq!(values.list_items(list).map(<[Val]>::len), Some(4));
    }

    #[test]
    fn long_values_are_truncated_in_the_middle() {
        let mut values = ValueTable::default();
        let text = values.intern_str(&format!("{}é", "a".repeat(30_000)));
        let expected = format!(
            "\"{}...{}é\" (30003 characters)",
            "a".repeat(23),
            "a".repeat(6)
        );
        assert_eq!(values.display(text), expected);
        assert_eq!(values.to_json(text).len(), 30_004);
        let list = values.intern(&(0..1_000).collect());
        let expected = "[0,1,2,3,4,5,6,7,8,9,10,...998,999] (1000 values)";
        assert_eq!(values.display(list), expected);
        let short = values.intern_str(&"a".repeat(MAX_DISPLAY_CHARS - 2));
        assert_eq!(values.display(short), values.to_json(short));
    }

    proptest! {
        #[test]
        fn integers_round_trip(integer in any::<i64>()) {
            let mut values = ValueTable::default();
            let number = values.intern(&json!(integer));
            prop_assert_eq!(number.as_integer(), Val::from_integer(integer).map(|_| integer));
            if Val::from_integer(integer).is_some() {
                prop_assert_eq!(values.display(number), integer.to_string());
            }
        }
    }
}
