//! Histories of several objects whose values are `[key value]`, as Jepsen's `independent` writes
//! them.

use super::{History, Keys, Val};

/// A value that is not a pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NoPair {
    /// The line of the invocation, from 1.
    pub line: u32,
    /// The value.
    pub value: String,
}

impl std::fmt::Display for NoPair {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "line {}: with --independent, each value must be [key, value], got {}",
            self.line, self.value
        )
    }
}

impl std::error::Error for NoPair {}

impl History {
    /// Splits each value `[key, value]` into key and value.
    ///
    /// # Errors
    /// At the first value that is not a pair. The history before it is kept.
    pub fn untuple(&mut self) -> Result<(), NoPair> {
        let untupled = self.untuple_each();
        if let Err(NoPair { line, .. }) = untupled {
            *self = self.before(line);
        }
        self.keys = Keys::of(self.ops.iter().map(|op| op.key));
        untupled
    }

    fn untuple_each(&mut self) -> Result<(), NoPair> {
        for op in &mut self.ops {
            let pair = |value: Val| {
                let items = self.values.items(value).unwrap_or_default();
                <[Val; 2]>::try_from(items).map_err(|_| NoPair {
                    line: op.call_line,
                    value: self.values.show(value),
                })
            };
            let [key, argument] = pair(op.argument)?;
            let answer = match op.answer {
                Val::NULL => Val::NULL,
                answer => pair(answer)?[1],
            };
            (op.key, op.argument, op.answer) = (key, argument, answer);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::recorded::read_notation;

    #[test]
    fn first_items_become_keys() {
        let (mut history, _) = read_notation(r#"0: |- write ["x",1] -|"#);
        history.untuple().expect("a pair");
        let op = history.ops[0];
        let show = |value| history.values.show(value);
        assert_eq!(
            [show(op.key), show(op.argument), show(op.answer)],
            [r#""x""#, "1", "1"]
        );
    }

    #[test]
    fn operations_are_sorted_by_their_new_keys() {
        let (mut history, _) =
            read_notation(r#"0: |- write ["x",1] -|  |- write ["y",1] -|  |- write ["x",2] -|"#);
        assert_eq!(history.keys.sorted(), None, "all have none");
        history.untuple().expect("pairs");
        let sorted = history.keys.sorted();
        let sorted = sorted.map(|sorted| (sorted.numbers.clone(), sorted.ends.clone()));
        assert_eq!(sorted, Some((vec![0, 2, 1], vec![2, 3])));
    }

    #[test]
    fn values_that_are_no_pairs_are_refused() {
        let (mut history, _) = read_notation("0: |- write 1 -|");
        let error = history.untuple().expect_err("no pair").to_string();
        assert_eq!(
            error,
            "line 1: with --independent, each value must be [key, value], got 1"
        );
    }
}
