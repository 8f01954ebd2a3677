//! Lists by key, which transactions append to and read.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{MicroOp, StateMachine, micro_ops};
use crate::Failure;
use crate::zoo::{Flaw, Flaws};

/// Executes transactions one after the other.
#[derive(Debug, Default)]
pub(crate) struct Lists {
    flaws: Flaws,
    /// By key in JSON.
    lists: BTreeMap<String, Vec<Value>>,
}

impl Lists {
    pub(crate) fn new(flaws: Flaws) -> Self {
        Self {
            flaws,
            lists: BTreeMap::new(),
        }
    }
}

impl StateMachine for Lists {
    fn apply(&mut self, command: &Value) -> Result<Value, Failure> {
        let mut txn = micro_ops(command, "append")?;
        let mut order: Vec<&mut MicroOp<'_>> = txn.iter_mut().collect();
        match self.flaws.0 {
            Some(Flaw::BuffersAppends) => order.sort_by_key(|micro_op| !micro_op.is_read()),
            Some(Flaw::SharesLists) => order.sort_by_key(|micro_op| micro_op.is_read()),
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
        if is_full && self.flaws.has(Flaw::AbortsTooLate) {
            return Err(Failure::abort("the page is full"));
        }
        Ok(json!({ "txn": txn }))
    }

    fn is_read_only(command: &Value) -> bool {
        let mut txn = command["txn"].as_array().into_iter().flatten();
        txn.all(|micro_op| micro_op[0] == "r")
    }
}
