//! A map of lists with append and read transactions.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{MicroOp, StateMachine, parse_micro_ops};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::node::ErrorReply;

/// The list-append state machine, which executes transactions serially.
#[derive(Debug, Default)]
pub(crate) struct Lists {
    bugs: InjectedBug,
    /// The lists, indexed by the JSON encoding of their key.
    lists: BTreeMap<String, Vec<Value>>,
}

impl Lists {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            lists: BTreeMap::new(),
        }
    }
}

impl StateMachine for Lists {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let mut txn = parse_micro_ops(command, "append")?;
        let mut order: Vec<&mut MicroOp<'_>> = txn.iter_mut().collect();
        match self.bugs.0 {
            Some(Bug::BuffersAppends) => order.sort_by_key(|micro_op| !micro_op.is_read()),
            Some(Bug::SharesLists) => order.sort_by_key(|micro_op| micro_op.is_read()),
            _ => {}
        }
        let mut is_full = false;
        for micro_op in order {
            if micro_op.is_read() {
                micro_op.2 = json!(self.lists.get(&micro_op.key()));
            } else {
                let list = self.lists.entry(micro_op.key()).or_default();
                list.push(micro_op.2.clone());
                is_full |= list.len() == 8;
            }
        }
        if is_full && self.bugs.has(Bug::AbortsTooLate) {
            return Err(ErrorReply::abort("the page is full"));
        }
        Ok(json!({ "txn": txn }))
    }

    fn is_read_only(command: &Value) -> bool {
        let mut txn = command["txn"].as_array().into_iter().flatten();
        txn.all(|micro_op| micro_op[0] == "r")
    }
}
