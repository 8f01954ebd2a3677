//! `log`: each message has one offset, and polls return the messages of a key in order and without
//! a gap, although perhaps late.
//!
//! A poll says where it begins, so it is judged by itself against all that is known of its log.
//! Offsets are keys of sorted maps: their size and their gaps cost nothing, and n offsets in
//! answers take `O(n log n)`.

mod one_log;

use std::collections::BTreeMap;

use checker::run::{CheckResult, Findings, Invocation, Operation};

use super::wire::{self, POLL, SEND};
use crate::monitor::Monitor;
use one_log::Log;

const NAME: &str = "log";

/// See the module.
#[derive(Debug, Default)]
pub(super) struct LogCheck {
    logs: BTreeMap<String, Log>,
    /// The anomalies that are certain at once.
    found: Findings,
    /// Number of messages in the answers to polls.
    polled: u64,
    is_interrupted: bool,
}

fn log<'a>(logs: &'a mut BTreeMap<String, Log>, key: &str) -> &'a mut Log {
    logs.entry(key.to_owned()).or_insert_with(|| Log::new(key))
}

impl Monitor for LogCheck {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if op.f == SEND {
            log(&mut self.logs, wire::key(op.key.as_ref())).invoke_send(op);
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let (asked, result) = (&op.invocation.value, &op.completion.value);
        if op.invocation.f == SEND {
            let key = wire::key(op.invocation.key.as_ref());
            log(&mut self.logs, key).complete_send(op, &mut self.found);
        } else if op.invocation.f == POLL && op.is_ok() {
            for key in wire::keys(result) {
                let from = asked[key].as_u64().unwrap_or(0);
                self.polled += result[key].as_array().map_or(0, Vec::len) as u64;
                log(&mut self.logs, key).poll(from, op, &mut self.found);
            }
            for key in wire::keys(asked).filter(|_| op.invocation.is_final) {
                log(&mut self.logs, key).poll_finally(op);
            }
        }
    }

    fn interrupted(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        !self.found.is_empty()
    }

    fn has_converged(&self) -> bool {
        self.is_violated() || self.logs.values().all(Log::is_all_polled)
    }

    fn finish(&mut self) -> CheckResult {
        let mut findings = std::mem::take(&mut self.found);
        for log in self.logs.values() {
            log.find_aborted_and_skipped(&mut findings);
        }
        for log in self.logs.values().filter(|_| !self.is_interrupted) {
            log.find_unpolled(&mut findings);
        }
        if findings.is_empty() && !self.has_converged() {
            let doubt = "No anomaly was found, but the final polls did not reach every message.";
            return CheckResult::unknown(NAME, doubt);
        }
        let all = "Every acknowledged message was polled in order, at exactly one offset.";
        findings
            .into_result(NAME, all)
            .if_tested(self.polled, "no poll returned a message")
            .with_figure("keys", self.logs.len())
            .with_figure("polled", self.polled)
    }
}
