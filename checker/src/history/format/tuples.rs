//! Supports multi-key histories whose values are `[key value]` tuples, as written by
//! `jepsen.independent`.

use crate::history::{CommonFunction, EventKind, History, KeyIndex, Val};

/// The error for a value that is not a `[key, value]` pair.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NotAPairError {
    /// The 1-based line of the invocation.
    pub line: u32,
    /// The offending value, formatted for display.
    pub value: String,
}

impl std::fmt::Display for NotAPairError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "line {}: each value must be a [key, value] tuple, got {}",
            self.line, self.value
        )
    }
}

impl std::error::Error for NotAPairError {}

impl History {
    /// Returns whether the values are unambiguously `[key, value]` tuples. This requires that every
    /// argument is a pair, that every result repeats its key, and that some operation has the
    /// argument `[key, null]`, as a read does.
    #[must_use]
    pub fn has_key_tuples(&self) -> bool {
        let mut has_placeholder = false;
        let all_are_tuples = self.ops.iter().all(|op| {
            let Some(&[key, argument]) = self.values.list_items(op.argument) else {
                return false;
            };
            has_placeholder |= argument == Val::NULL && op.common_function != CommonFunction::Cas;
            let repeats_key = match self.values.list_items(op.response) {
                Some(&[returned, _]) => returned == key,
                _ => op.response == Val::NULL,
            };
            op.key == Val::NULL
                && (repeats_key || op.outcome != EventKind::Ok)
                && !self.values.is_transaction(op.argument)
        });
        all_are_tuples && has_placeholder
    }

    /// Splits each `[key, value]` pair into the operation's key and value.
    ///
    /// # Errors
    ///
    /// Fails at the first value that is not a pair. The history is then truncated before that
    /// operation.
    pub fn split_key_tuples(&mut self) -> Result<(), NotAPairError> {
        let result = self.split_each_tuple();
        if let Err(NotAPairError { line, .. }) = result {
            *self = self.prefix(line);
        }
        self.keys = KeyIndex::from_keys(self.ops.iter().map(|op| op.key));
        result
    }

    fn split_each_tuple(&mut self) -> Result<(), NotAPairError> {
        for op in &mut self.ops {
            let pair = |value: Val| {
                let items = self.values.list_items(value).unwrap_or_default();
                <[Val; 2]>::try_from(items).map_err(|_| NotAPairError {
                    line: op.call_line,
                    value: self.values.display(value),
                })
            };
            let [key, argument] = pair(op.argument)?;
            let response = match op.response {
                Val::NULL => Val::NULL,
                response if op.outcome != EventKind::Ok => {
                    pair(response).map_or(argument, |it| it[1])
                }
                response => pair(response)?[1],
            };
            (op.key, op.argument, op.response) = (key, argument, response);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use crate::history::{read_diagram, read_edn};

    #[test]
    fn first_tuple_element_becomes_key() {
        let (mut history, _) = read_diagram(r#"0: |- write ["x",1] -|"#);
        history.split_key_tuples().expect("the value is a pair");
        let op = history.ops[0];
        let show = |value| history.values.display(value);
        assert_eq!(
            [show(op.key), show(op.argument), show(op.response)],
            [r#""x""#, "1", "1"]
        );
    }

    #[test]
    fn operations_are_regrouped_by_new_keys() {
        let (mut history, _) =
            read_diagram(r#"0: |- write ["x",1] -|  |- write ["y",1] -|  |- write ["x",2] -|"#);
        assert_eq!(history.keys.groups(), None, "no operation has a key yet");
        history.split_key_tuples().expect("all values are pairs");
        let sorted = history.keys.groups();
        let sorted = sorted.map(|sorted| (sorted.op_indices.clone(), sorted.ends.clone()));
        assert_eq!(sorted, Some((vec![0, 2, 1], vec![2, 3])));
    }

    #[test]
    fn tuples_are_detected_only_if_unambiguous() {
        let event = |kind: &str, f: &str, value: &str| {
            format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}")
        };
        let detects = |ops: &[(&str, &str, &str)]| {
            let ops = ops.iter().map(|(f, argument, result)| {
                event("invoke", f, argument) + &event("ok", f, result)
            });
            let (history, _) = read_edn(ops.collect::<String>().as_bytes());
            history.has_key_tuples()
        };
        let write = ("write", "[7 1]", "[7 1]");
        assert!(detects(&[write, ("read", "[7 nil]", "[7 1]")]));
        assert!(!detects(&[write]), "the register may hold pairs");
        assert!(!detects(&[write, ("read", "nil", "[7 1]")]));
        assert!(!detects(&[write, ("read", "[7 nil]", "[8 1]")]));
        assert!(!detects(&[("cas", "[1 nil]", "[1 nil]")]));
    }

    #[test]
    fn rejects_non_pair_values() {
        let (mut history, _) = read_diagram("0: |- write 1 -|");
        let error = history
            .split_key_tuples()
            .expect_err("the value is not a pair")
            .to_string();
        insta::assert_snapshot!(
            error,
            @"line 1: each value must be a [key, value] tuple, got 1"
        );
    }
}
