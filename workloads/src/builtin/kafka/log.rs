//! The `log` check, which passes sends and polls to [`checker::models::kafka`].

use std::collections::BTreeMap;

use checker::canonical_json;
use checker::history::{Invocation, Operation};
use checker::models::kafka::{KeyLog, Witness};
use checker::report::{AnomalyCollector, CheckResult, Evidence};

use super::wire::{self, POLL, SEND};
use crate::builtin::op_fields::op_key;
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

impl LogCheck {
    fn on_send(&mut self, op: &Operation) {
        let log = get_or_create_log(&mut self.logs, op_key(&op.invocation));
        let message = canonical_json(&op.invocation.value);
        let witness = Witness::from_op(op);

        if let Some(offset) = wire::acked_offset(op) {
            let process = op.invocation.process;
            log.on_send_ok(process, (offset, &message), &witness, &mut self.anomalies);
        } else if op.is_fail() {
            log.on_send_fail(&message, &witness);
        }
    }

    fn on_poll(&mut self, op: &Operation) {
        let start_offsets = &op.invocation.value;
        let result = &op.completion.value;
        let witness = Witness::from_op(op);

        for key in wire::keys(result) {
            let from = start_offsets[key].as_u64().unwrap_or(0);
            let messages: Vec<_> = wire::polled_messages(result, key)
                .map(|(offset, message)| (offset, canonical_json(message)))
                .collect();
            self.polled_count += messages.len() as u64;
            let log = get_or_create_log(&mut self.logs, key);
            log.on_poll(from, &messages, &witness, &mut self.anomalies);
        }

        if op.invocation.is_final {
            for key in wire::keys(start_offsets) {
                let last_offset = wire::polled_messages(result, key)
                    .last()
                    .map(|(offset, _)| offset);
                get_or_create_log(&mut self.logs, key).on_final_poll(last_offset, &witness);
            }
        }
    }
}

impl Monitor for LogCheck {
    fn name(&self) -> &'static str {
        CHECK_NAME
    }

    fn on_invoke(&mut self, op: &Invocation) {
        if op.f == SEND {
            get_or_create_log(&mut self.logs, op_key(op))
                .on_send_invoke(&canonical_json(&op.value));
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        match op.invocation.f.as_str() {
            SEND => self.on_send(op),
            POLL if op.is_ok() => self.on_poll(op),
            _ => {}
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

        if !self.is_interrupted {
            for log in self.logs.values() {
                log.find_unpolled(&mut anomalies);
            }
        }

        if anomalies.is_empty() && !self.has_converged() {
            let reason = "No anomaly was found, but the final polls did not reach every message.";
            return CheckResult::unknown(CHECK_NAME, reason);
        }

        let pass_summary = "Every acknowledged message was polled in order, at exactly one offset.";
        let evidence =
            Evidence::new(self.polled_count, "message").ok_or("no poll returned a message");
        anomalies
            .into_result(CHECK_NAME, pass_summary, evidence)
            .with_stat("keys", self.logs.len())
            .with_stat("polled", self.polled_count)
    }
}
