//! The `log` check, which passes sends and polls to [`checker::models::kafka`].

use std::collections::BTreeMap;

use checker::canonical_json;
use checker::history::{Invocation, Operation};
use checker::models::kafka::{KeyLog, Witness};
use checker::report::{AnomalyCollector, CheckResult};

use super::wire::{self, POLL, SEND};
use crate::monitor::Monitor;

const CHECK_NAME: &str = "log";

/// Checks the sends and polls of all keys.
#[derive(Debug, Default)]
pub(super) struct LogCheck {
    logs: BTreeMap<String, KeyLog>,
    /// The anomalies that were detected as the operations completed.
    anomalies: AnomalyCollector,
    /// Total number of messages that polls returned.
    polled_count: u64,
    is_interrupted: bool,
}

fn get_or_create_log<'a>(logs: &'a mut BTreeMap<String, KeyLog>, key: &str) -> &'a mut KeyLog {
    logs.entry(key.to_owned())
        .or_insert_with(|| KeyLog::new(&format!("{key:?}")))
}

impl Monitor for LogCheck {
    fn name(&self) -> &'static str {
        CHECK_NAME
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if op.f == SEND {
            get_or_create_log(&mut self.logs, wire::key_str(op.key.as_ref()))
                .on_send_invoke(&canonical_json(&op.value));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let (argument, result) = (&op.invocation.value, &op.completion.value);
        let witness = Witness::from_op(op);
        if op.invocation.f == SEND {
            let key = wire::key_str(op.invocation.key.as_ref());
            let (log, message) = (
                get_or_create_log(&mut self.logs, key),
                canonical_json(argument),
            );
            if let Some((_, offset, _)) = wire::parse_acked_send(op) {
                log.on_send_ok(
                    op.invocation.process,
                    (offset, &message),
                    &witness,
                    &mut self.anomalies,
                );
            } else if op.is_fail() {
                log.on_send_fail(&message, &witness);
            }
        } else if op.invocation.f == POLL && op.is_ok() {
            for key in wire::keys(result) {
                let from = argument[key].as_u64().unwrap_or(0);
                let messages = Vec::from_iter(
                    wire::polled_messages(result, key).map(|it| (it.0, canonical_json(it.1))),
                );
                self.polled_count += messages.len() as u64;
                get_or_create_log(&mut self.logs, key).on_poll(
                    from,
                    &messages,
                    &witness,
                    &mut self.anomalies,
                );
            }
            for key in wire::keys(argument).filter(|_| op.invocation.is_final) {
                get_or_create_log(&mut self.logs, key).on_final_poll(
                    wire::polled_messages(result, key).last().map(|it| it.0),
                    &witness,
                );
            }
        }
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn has_converged(&self) -> bool {
        self.is_violated() || self.logs.values().all(KeyLog::is_fully_polled)
    }

    fn finish(&mut self) -> CheckResult {
        let mut anomalies = std::mem::take(&mut self.anomalies);
        for log in self.logs.values() {
            log.find_aborted_and_skipped(&mut anomalies);
        }
        for log in self.logs.values().filter(|_| !self.is_interrupted) {
            log.find_unpolled(&mut anomalies);
        }
        if anomalies.is_empty() && !self.has_converged() {
            let reason = "No anomaly was found, but the final polls did not reach every message.";
            return CheckResult::unknown(CHECK_NAME, reason);
        }
        let pass_summary = "Every acknowledged message was polled in order, at exactly one offset.";
        anomalies
            .into_result(CHECK_NAME, pass_summary)
            .require_coverage(self.polled_count, "no poll returned a message")
            .with_stat("keys", self.logs.len())
            .with_stat("polled", self.polled_count)
    }
}
