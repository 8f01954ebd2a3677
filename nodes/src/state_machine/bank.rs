//! Accounts with transfers, and reads of all balances.

use serde_json::{Value, json};

use super::{StateMachine, command_type, parse_field};
use crate::bugs::{Bug, InjectedBug};
use crate::runtime::error_reply::ErrorReply;

/// The balances with which the `bank` workload starts.
const INITIAL_BALANCES: [i64; 4] = [25; 4];

/// The bank state machine, which executes requests serially.
#[derive(Debug)]
pub(crate) struct Bank {
    bugs: InjectedBug,
    balances: [i64; 4],
    /// The credit that `Bug::CreditsLater` has not applied yet.
    delayed_credit: Option<Credit>,
}

/// The receiving half of a transfer.
#[derive(Debug)]
struct Credit {
    account: usize,
    amount: i64,
}

impl Bank {
    pub(crate) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            balances: INITIAL_BALANCES,
            delayed_credit: None,
        }
    }

    fn transfer(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        let from: usize = parse_field(command, "from")?;
        let to: usize = parse_field(command, "to")?;
        let amount = i64::from(parse_field::<u32>(command, "amount")?);
        if from.max(to) >= self.balances.len() {
            return Err(ErrorReply::malformed("there is no such account"));
        }
        if self.balances[from] < amount && !self.bugs.has(Bug::Overdraws) {
            return Err(ErrorReply::insufficient_funds());
        }

        self.balances[from] -= amount;
        if self.bugs.has(Bug::CreditsLater) {
            // Each transfer applies the credit of the one before it.
            if let Some(credit) = &self.delayed_credit {
                self.balances[credit.account] += credit.amount;
            }
            self.delayed_credit = Some(Credit {
                account: to,
                amount,
            });
        } else {
            self.balances[to] += amount;
        }
        Ok(json!({}))
    }
}

impl StateMachine for Bank {
    fn apply(&mut self, command: &Value) -> Result<Value, ErrorReply> {
        match command_type(command) {
            "read" => Ok(json!({ "balances": self.balances })),
            "transfer" => self.transfer(command),
            other => Err(ErrorReply::not_supported(other)),
        }
    }

    fn is_read_only(command: &Value) -> bool {
        command_type(command) == "read"
    }
}
