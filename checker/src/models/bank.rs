//! Jepsen's bank test: transfers move money between accounts, and reads return all balances.
//!
//! Under snapshot isolation or stronger, every read has the same total and no negative balance. If
//! the initial balances are known, the final reads must also reflect the acknowledged transfers.

use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashSet;
use serde_json::Value;

use super::Settings;
use crate::eventual::{new_violation, unknown_function, unsupported_op};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Val, json_integer};
use crate::interface::{Function, Interface};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

/// The balance of each account, or `None` if it is null.
type Balances = BTreeMap<String, Option<i128>>;

/// A successful read.
struct Read {
    /// The index of the operation in the history.
    op: u32,
    balances: Balances,
}

/// The inclusive range of the balances that an account may have.
struct BalanceRange {
    min: i128,
    max: i128,
}

struct Transfer<'a> {
    op: &'a Op,
    from: String,
    to: String,
    amount: i128,
}

/// Checks a history of `transfer` and `read`, in time linear in its size for each final read.
///
/// [`Settings::initial`] may hold the initial balances or their total. Without it, the reads are
/// compared with each other.
///
/// # Errors
///
/// Fails if the history contains another function, or a malformed transfer or read.
pub(crate) fn check(history: &History, settings: &Settings) -> Result<Report, UnsupportedOp> {
    let bank = Bank::from_history(history, settings)?;
    let initial_total = match &bank.initial {
        Some(balances) => Some(total(balances)),
        None => settings.initial.as_integer().map(i128::from),
    };

    let mut violations = bank.find_wrong_totals(initial_total);
    if !settings.allows_negative_balances {
        violations = violations.chain(bank.find_negative_balances());
    }
    violations = violations.chain(bank.find_wrong_balances());

    let unknown_reason = if initial_total.is_none() && settings.initial != Val::NULL {
        Some("The total was not checked: the initial value is neither an integer nor balances.")
    } else if bank.reads.is_empty() {
        Some("Nothing was checked: no read succeeded.")
    } else {
        None
    };
    Ok(Report {
        noun: "bank",
        object_count: 1,
        checked_ops: bank.reads.len() + bank.transfers.len(),
        observations: Some(bank.observations(initial_total)),
        unknown_reason: unknown_reason.map(str::to_owned),
        valid_summary: Some(format!(
            "The balances have the same total in every read ({}, {}).",
            pluralize(bank.reads.len(), "read"),
            pluralize(bank.transfers.len(), "transfer")
        )),
        ..Report::from_violations(violations)
    })
}

fn parse_json(history: &History, value: Val) -> Option<Value> {
    serde_json::from_str(&history.values.to_json(value)).ok()
}

/// Parses a map of balances, or a list of them that is indexed by account.
fn parse_balances(history: &History, value: Val) -> Option<Balances> {
    let entries: Vec<(String, Value)> = match parse_json(history, value)? {
        Value::Object(fields) => fields.into_iter().collect(),
        Value::Array(items) => items
            .into_iter()
            .enumerate()
            .map(|(index, balance)| (index.to_string(), balance))
            .collect(),
        Value::Null => Vec::new(),
        _ => return None,
    };

    let parse = |(account, balance): (String, Value)| match balance {
        Value::Null => Some((account, None)),
        _ => Some((account, Some(parse_amount(&balance)?))),
    };
    entries.into_iter().map(parse).collect()
}

/// Parses an integer that is small enough for sums not to overflow.
fn parse_amount(value: &Value) -> Option<i128> {
    json_integer(value).filter(|amount| i64::try_from(*amount).is_ok())
}

fn parse_transfer<'a>(history: &History, op: &'a Op) -> Result<Transfer<'a>, UnsupportedOp> {
    let argument = parse_json(history, op.argument).unwrap_or_default();
    let field = |name: &str| {
        argument
            .get(name)
            .or_else(|| argument.get(format!(":{name}")))
    };

    if let Some(from) = field("from")
        && let Some(to) = field("to")
        && let Some(amount) = field("amount").and_then(parse_amount)
    {
        Ok(Transfer {
            op,
            from: account_name(from),
            to: account_name(to),
            amount,
        })
    } else {
        let message = "a transfer must have `from`, `to` and an integer `amount`";
        Err(unsupported_op(op, message))
    }
}

/// Returns an account as it appears in the keys of [`Balances`].
fn account_name(account: &Value) -> String {
    match account.as_str() {
        Some(name) => name.to_owned(),
        None => account.to_string(),
    }
}

/// Returns the accounts whose balance is not null, with their balances.
fn known_balances(balances: &Balances) -> impl Iterator<Item = (&String, i128)> {
    balances
        .iter()
        .filter_map(|(account, balance)| balance.map(|amount| (account, amount)))
}

fn total(balances: &Balances) -> i128 {
    balances.values().flatten().sum()
}

struct Bank<'a> {
    history: &'a History,
    initial: Option<Balances>,
    reads: Vec<Read>,
    /// The transfers that may have taken effect.
    transfers: Vec<Transfer<'a>>,
}

impl<'a> Bank<'a> {
    /// Parses the reads, the transfers and the initial balances.
    fn from_history(history: &'a History, settings: &Settings) -> Result<Self, UnsupportedOp> {
        let mut reads = Vec::new();
        let mut transfers = Vec::new();
        for (index, op) in (0..).zip(&history.ops) {
            match history.function(Interface::Bank, op) {
                Some(Function::Read) if op.outcome == EventKind::Ok => {
                    let Some(balances) = parse_balances(history, op.response) else {
                        let message =
                            "a bank read must return a map from accounts to integer balances";
                        return Err(unsupported_op(op, message));
                    };
                    reads.push(Read {
                        op: index,
                        balances,
                    });
                }
                Some(Function::Read) => {}
                Some(Function::Transfer) => transfers.push(parse_transfer(history, op)?),
                _ => return Err(unknown_function(Interface::Bank, history, op)),
            }
        }
        transfers.retain(|transfer| {
            transfer.op.outcome != EventKind::Fail && !transfer.op.returned_false()
        });

        let initial =
            parse_balances(history, settings.initial).filter(|balances| !balances.is_empty());
        Ok(Self {
            history,
            initial,
            reads,
            transfers,
        })
    }

    /// Returns the reads whose total was compared with another.
    fn observations(&self, initial_total: Option<i128>) -> Observations {
        let count = self.count_relevant_reads();
        let has_update = self.transfers.iter().any(|transfer| transfer.amount != 0);
        let observations = Observations::new(self.history, count, has_update);
        match (count, initial_total) {
            (0, _) => observations.without_results("no read returned an account of any transfer"),
            (1, None) => observations.without_results("a single read needs the initial total"),
            _ => observations,
        }
    }

    /// Counts the reads that returned an account of some transfer.
    fn count_relevant_reads(&self) -> u64 {
        let mut accounts = FxHashSet::default();
        for transfer in &self.transfers {
            accounts.extend([&transfer.from, &transfer.to]);
        }

        let is_relevant = |read: &&Read| read.balances.keys().any(|name| accounts.contains(name));
        self.reads.iter().filter(is_relevant).count() as u64
    }

    /// Returns the first read with a trustworthy total: one that no transfer can have changed,
    /// or else the first that was seen twice. After a lost update, most totals are wrong.
    fn typical_read(&self) -> Option<&Read> {
        let mut counts = BTreeMap::<i128, usize>::new();
        for read in &self.reads {
            *counts.entry(total(&read.balances)).or_default() += 1;
        }

        for read in &self.reads {
            let sum = total(&read.balances);
            if counts[&sum] > 1 || (self.precedes_first_transfer(read) && sum != 0) {
                return Some(read);
            }
        }
        self.reads.first()
    }

    /// Returns whether there is a transfer, and `read` completed before the first one started.
    fn precedes_first_transfer(&self, read: &Read) -> bool {
        self.transfers
            .first()
            .is_some_and(|transfer| self.history.ops[read.op as usize].ret < transfer.op.call)
    }

    fn violation(&self, kind: AnomalyKind, ops: &[u32], problem: &str) -> Anomaly<u32> {
        let summary = format!("{} {problem}.", self.history.op_label_with_node(ops[0]));
        new_violation(kind, summary, BTreeSet::from_iter(ops.iter().copied()))
    }

    fn find_wrong_totals(&self, initial: Option<i128>) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        let (expected, reference_read) = match (initial, self.typical_read()) {
            (Some(initial), _) => (initial, None),
            (None, Some(read)) => (total(&read.balances), Some(read.op)),
            (None, None) => return violations,
        };
        let source = match reference_read {
            Some(op) => format!("those of {}", self.history.op_label(op)),
            None => "the initial balances".to_owned(),
        };

        for read in &self.reads {
            let actual = total(&read.balances);
            if actual == expected {
                continue;
            }
            violations.push_with(|| {
                let problem =
                    format!("read balances that sum to {actual}, but {source} sum to {expected}");
                let ops = [read.op, reference_read.unwrap_or(read.op)];
                self.violation(AnomalyKind::WrongTotal, &ops, &problem)
            });
        }
        violations
    }

    fn find_negative_balances(&self) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        for read in &self.reads {
            let overdrawn = known_balances(&read.balances).find(|(_, balance)| *balance < 0);
            if let Some((account, balance)) = overdrawn {
                let problem = format!("read a balance of {balance} for account {account}");
                violations.push_with(|| {
                    self.violation(AnomalyKind::NegativeBalance, &[read.op], &problem)
                });
            }
        }
        violations
    }

    /// Finds null balances, unknown accounts, and final balances that the transfers do not explain.
    fn find_wrong_balances(&self) -> AnomalyCollector<Anomaly<u32>> {
        let accounts = self.known_accounts();
        let mut violations = AnomalyCollector::new();
        for read in &self.reads {
            if let Some(problem) = self.describe_wrong_balance(read, &accounts) {
                violations
                    .push_with(|| self.violation(AnomalyKind::WrongBalance, &[read.op], &problem));
            }
        }
        violations
    }

    /// Returns the accounts of the transfers, and those of the initial balances or else of a
    /// typical read.
    fn known_accounts(&self) -> BTreeSet<&String> {
        let mut accounts = BTreeSet::new();
        if let Some(initial) = &self.initial {
            accounts.extend(initial.keys());
        } else if let Some(read) = self.typical_read() {
            accounts.extend(read.balances.keys());
        }
        for transfer in &self.transfers {
            accounts.insert(&transfer.from);
            accounts.insert(&transfer.to);
        }
        accounts
    }

    /// Describes the first wrong balance of `read`, if there is one.
    fn describe_wrong_balance(&self, read: &Read, accounts: &BTreeSet<&String>) -> Option<String> {
        let ranges = self.final_ranges(read.op);
        for (account, balance) in &read.balances {
            let Some(balance) = balance else {
                return Some(format!("read no balance for account {account}"));
            };
            if !accounts.contains(account) {
                return Some(format!("read the unknown account {account}"));
            }

            if let Some(&BalanceRange { min, max }) = ranges.get(account)
                && !(min..=max).contains(balance)
            {
                let range = if min == max {
                    min.to_string()
                } else {
                    format!("{min} to {max}")
                };
                return Some(format!(
                    "read a final balance of {balance} for account {account}, expected {range} \
                     (the initial balance plus the transfers)"
                ));
            }
        }
        None
    }

    /// Returns the range of each balance that `read` may return. Empty unless it is a final read
    /// and the initial balances are known.
    fn final_ranges(&self, read: u32) -> BTreeMap<&String, BalanceRange> {
        let mut ranges = BTreeMap::new();
        let Some(initial) = &self.initial else {
            return ranges;
        };
        if !self.history.origin(read).is_final {
            return ranges;
        }

        for (account, balance) in known_balances(initial) {
            let range = BalanceRange {
                min: balance,
                max: balance,
            };
            ranges.insert(account, range);
        }

        let read_op = &self.history.ops[read as usize];
        for transfer in &self.transfers {
            if transfer.op.call >= read_op.ret {
                continue;
            }
            let is_certain = transfer.op.ret < read_op.call;
            let changes = [
                (&transfer.from, -transfer.amount),
                (&transfer.to, transfer.amount),
            ];
            for (account, change) in changes {
                if let Some(range) = ranges.get_mut(account) {
                    range.min += if is_certain { change } else { change.min(0) };
                    range.max += if is_certain { change } else { change.max(0) };
                }
            }
        }
        ranges
    }
}
