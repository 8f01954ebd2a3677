//! Jepsen's bank test: transfers move money between accounts, and reads return all balances.
//!
//! Under snapshot isolation or stronger, every read has the same total and no negative balance. If
//! the initial balances are known, the final reads must also reflect the acknowledged transfers.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Settings;
use crate::eventual::{new_violation, unsupported_op};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, Val, json_integer};
use crate::report::{Anomaly, AnomalyCollector, AnomalyKind, Report, UnsupportedOp};

/// The balance of each account, or `None` if it is null.
type Balances = BTreeMap<String, Option<i128>>;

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
    let (mut reads, mut transfers) = (Vec::new(), Vec::new());
    for (index, op) in (0..).zip(&history.ops) {
        match history.function_name(op) {
            "read" if op.outcome == EventKind::Ok => {
                let expected = "a bank read must return a map from accounts to integer balances";
                let balances = parse_balances(history, op.response);
                reads.push((index, balances.ok_or_else(|| unsupported_op(op, expected))?));
            }
            "read" => {}
            "transfer" => transfers.push(parse_transfer(history, op)?),
            _ => {
                return Err(unsupported_op(
                    op,
                    "unknown bank function (expected transfer or read)",
                ));
            }
        }
    }
    transfers.retain(|transfer| transfer.op.outcome != EventKind::Fail);
    let bank = Bank {
        history,
        initial: parse_balances(history, settings.initial).filter(|it| !it.is_empty()),
        reads,
        transfers,
    };
    let total = bank
        .initial
        .as_ref()
        .map(total)
        .or(settings.initial.as_integer().map(i128::from));
    let violations = (bank.find_wrong_totals(total))
        .chain(bank.find_negative_balances(settings.allows_negative_balances))
        .chain(bank.find_wrong_balances());
    let unknown_reason = if total.is_none() && settings.initial != Val::NULL {
        Some("The total was not checked: the initial value is neither an integer nor balances.")
    } else {
        bank.reads
            .is_empty()
            .then_some("Nothing was checked: no read succeeded.")
    };
    Ok(Report {
        noun: "bank",
        object_count: 1,
        checked_ops: bank.reads.len() + bank.transfers.len(),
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
        Value::Array(items) => (0..)
            .map(|index: u32| index.to_string())
            .zip(items)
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
    let value = parse_json(history, op.argument).unwrap_or_default();
    let field = |name: &str| value.get(name).or_else(|| value.get(format!(":{name}")));
    let account = |name| field(name).map(|it| it.as_str().map_or(it.to_string(), str::to_owned));
    match (
        account("from"),
        account("to"),
        field("amount").and_then(parse_amount),
    ) {
        (Some(from), Some(to), Some(amount)) => Ok(Transfer {
            op,
            from,
            to,
            amount,
        }),
        _ => Err(unsupported_op(
            op,
            "a transfer must have `from`, `to` and an integer `amount`",
        )),
    }
}

fn total(balances: &Balances) -> i128 {
    balances.values().flatten().sum()
}

struct Bank<'a> {
    history: &'a History,
    initial: Option<Balances>,
    /// The successful reads, each with its index in the history.
    reads: Vec<(u32, Balances)>,
    /// The transfers that may have taken effect.
    transfers: Vec<Transfer<'a>>,
}

impl Bank<'_> {
    /// Returns the first read with a trustworthy total: one that no transfer can have changed,
    /// or else the first that was seen twice. After a lost update, most totals are wrong.
    fn typical_read(&self) -> Option<&(u32, Balances)> {
        let mut counts = BTreeMap::<i128, usize>::new();
        for (_, balances) in &self.reads {
            *counts.entry(total(balances)).or_default() += 1;
        }
        let is_untouched = |op: u32| {
            self.transfers
                .first()
                .is_some_and(|it| self.history.ops[op as usize].ret < it.op.call)
        };
        let mut reads = self.reads.iter();
        reads
            .find(|(op, balances)| {
                counts[&total(balances)] > 1 || is_untouched(*op) && total(balances) != 0
            })
            .or(self.reads.first())
    }

    fn violation(&self, kind: AnomalyKind, ops: &[u32], problem: &str) -> Anomaly<u32> {
        let summary = format!("{} {problem}.", self.history.op_label_with_node(ops[0]));
        new_violation(kind, summary, BTreeSet::from_iter(ops.iter().copied()))
    }

    fn find_wrong_totals(&self, initial: Option<i128>) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        let (expected, source, other) = match (initial, self.typical_read()) {
            (Some(initial), _) => (initial, "the initial balances".to_owned(), None),
            (None, Some((op, balances))) => (
                total(balances),
                format!("those of {}", self.history.op_label(*op)),
                Some(*op),
            ),
            (None, None) => return violations,
        };
        for (op, balances) in self.reads.iter().filter(|(_, it)| total(it) != expected) {
            violations.push_with(|| {
                let actual = total(balances);
                let problem =
                    format!("read balances that sum to {actual}, but {source} sum to {expected}");
                self.violation(
                    AnomalyKind::WrongTotal,
                    &[*op, other.unwrap_or(*op)],
                    &problem,
                )
            });
        }
        violations
    }

    fn find_negative_balances(&self, is_allowed: bool) -> AnomalyCollector<Anomaly<u32>> {
        let mut violations = AnomalyCollector::new();
        for (op, balances) in self.reads.iter().filter(|_| !is_allowed) {
            let mut known = balances
                .iter()
                .filter_map(|(account, it)| Some((account, (*it)?)));
            if let Some((account, balance)) = known.find(|(_, balance)| *balance < 0) {
                let problem = format!("read a balance of {balance} for account {account}");
                violations
                    .push_with(|| self.violation(AnomalyKind::NegativeBalance, &[*op], &problem));
            }
        }
        violations
    }

    /// Finds null balances, unknown accounts, and final balances that the transfers do not explain.
    fn find_wrong_balances(&self) -> AnomalyCollector<Anomaly<u32>> {
        let reference = self
            .initial
            .as_ref()
            .or(self.typical_read().map(|(_, it)| it));
        let mut accounts: BTreeSet<&String> =
            reference.into_iter().flat_map(Balances::keys).collect();
        accounts.extend(self.transfers.iter().flat_map(|it| [&it.from, &it.to]));
        let mut violations = AnomalyCollector::new();
        for (op, balances) in &self.reads {
            let ranges = self.final_ranges(*op);
            let problem = balances.iter().find_map(|(account, balance)| {
                let Some(balance) = balance else {
                    return Some(format!("read no balance for account {account}"));
                };
                if !accounts.contains(account) {
                    return Some(format!("read the unknown account {account}"));
                }
                let range = match *ranges.get(account)? {
                    (min, max) if (min..=max).contains(balance) => return None,
                    (min, max) if min == max => min.to_string(),
                    (min, max) => format!("{min} to {max}"),
                };
                Some(format!(
                    "read a final balance of {balance} for account {account}, expected {range} \
                     (the initial balance plus the transfers)"
                ))
            });
            if let Some(problem) = problem {
                violations
                    .push_with(|| self.violation(AnomalyKind::WrongBalance, &[*op], &problem));
            }
        }
        violations
    }

    /// Returns the range of each balance that `read` may return. Empty unless it is a final read
    /// and the initial balances are known.
    fn final_ranges(&self, read: u32) -> BTreeMap<&String, (i128, i128)> {
        let Some(initial) = self
            .initial
            .as_ref()
            .filter(|_| self.history.origin(read).is_final)
        else {
            return BTreeMap::new();
        };
        let initial = initial
            .iter()
            .filter_map(|(account, it)| Some((account, ((*it)?, (*it)?))));
        let (mut ranges, read): (BTreeMap<_, _>, _) =
            (initial.collect(), &self.history.ops[read as usize]);
        for transfer in self.transfers.iter().filter(|it| it.op.call < read.ret) {
            let is_certain = transfer.op.ret < read.call;
            for (account, change) in [
                (&transfer.from, -transfer.amount),
                (&transfer.to, transfer.amount),
            ] {
                if let Some((min, max)) = ranges.get_mut(account) {
                    *min += if is_certain { change } else { change.min(0) };
                    *max += if is_certain { change } else { change.max(0) };
                }
            }
        }
        ranges
    }
}
