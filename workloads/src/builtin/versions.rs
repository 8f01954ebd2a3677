//! The `versions` check: no version of a key identifies two values.
//!
//! Two coordinators that assign the same version to different values leave the replicas unable to
//! agree, even if no read has shown it yet. The check applies to HTTP workloads on registers whose
//! responses capture `{version}`.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::RawValue;
use serde_json::Value;

use crate::client::generator::RunSetup;
use crate::client::operations::{OpDef, Operations, ResponseKind};
use crate::event::{Event, MessageEventKind};
use crate::monitor::{Monitor, MonitorSettings};
use crate::rules::RawFields;
use crate::syntax::pattern::{OwnedBindings, to_plain_string};
use crate::timeline::FaultTimeline;
use crate::workload::{CheckDef, CheckKind};

const NAME: &str = "versions";

/// Returns the check if the responses to any of `operations` have a version.
pub(crate) fn check_for(operations: &Arc<Operations>) -> Option<CheckDef> {
    if !operations.ops.iter().any(has_version) {
        return None;
    }

    Some(CheckDef {
        name: NAME.to_owned(),
        doc: "No version of a key identifies two values.".to_owned(),
        kind: CheckKind::ConfiguredMonitor(Arc::new(Settings(Arc::clone(operations)))),
    })
}

fn has_version(op: &OpDef) -> bool {
    op.exchange.is_http()
        && op.model.is_some_and(|model| model.is_plain_register())
        && (op.is_function("read") || op.is_function("write"))
        && op
            .exchange
            .response_variables(ResponseKind::Ok)
            .contains("version")
}

#[derive(Debug)]
struct Settings(Arc<Operations>);

impl MonitorSettings for Settings {
    fn create(&self, _: &RunSetup<'_>) -> Box<dyn Monitor + '_> {
        Box::new(VersionMonitor {
            operations: &self.0,
            response: None,
            unreadable_reason: None,
            first_ops: BTreeMap::new(),
            ties: AnomalyCollector::new(),
        })
    }
}

/// Takes `O(log n)` time per operation, and keeps one operation per version.
struct VersionMonitor<'a> {
    operations: &'a Operations,
    /// The ID and the body of the last message that was delivered to a client.
    response: Option<(u64, Arc<RawValue>)>,
    /// The first operation with each key and version, or `None` once a tie has been reported.
    first_ops: BTreeMap<(String, String), Option<Operation>>,
    ties: AnomalyCollector,
    /// The reason why the response to a successful operation could not be read.
    unreadable_reason: Option<String>,
}

impl VersionMonitor<'_> {
    /// Returns the version in the response to a successful operation on a key that has a value.
    fn find_version(&self, op: &Operation) -> Option<Value> {
        let (id, body) = self.response.as_ref()?;
        if !op.is_ok() || op.completion.value.is_null() || op.completion.message != Some(*id) {
            return None;
        }

        let response = serde_json::from_str(body.get()).ok()?;
        let unbound = OwnedBindings::default();
        let (_, captures) = self
            .operations
            .ops
            .iter()
            .filter(|definition| definition.f == op.invocation.f && has_version(definition))
            .find_map(|definition| definition.exchange.match_response(&response, &unbound))?;
        captures
            .get("version")
            .filter(|version| !version.is_null())
            .cloned()
    }
}

impl Monitor for VersionMonitor<'_> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        match event {
            Event::Message(message)
                if message.kind == MessageEventKind::Deliver && !message.is_internal =>
            {
                self.response = Some((message.id, Arc::clone(&message.body)));
            }
            Event::Complete(op) => self.on_complete(op),
            _ => {}
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let Some(version) = self.find_version(op) else {
            if let Some((_, body)) = &self.response
                && op.is_ok()
                && self.unreadable_reason.is_none()
            {
                self.unreadable_reason = RawFields::from_body(body).unreadable_reason();
            }
            return;
        };

        let on_key = match &op.invocation.key {
            Some(key) => format!(" on key {}", to_plain_string(key)),
            None => String::new(),
        };

        let first_op = self
            .first_ops
            .entry((on_key.clone(), version.to_string()))
            .or_insert_with(|| Some(op.clone()));
        let conflicting_op =
            first_op.take_if(|first| first.completion.value != op.completion.value);
        if let Some(first) = conflicting_op {
            let summary = format!(
                "Version conflict{on_key}: two values have version {version}. {}, and {}.",
                describe(&first),
                describe(op)
            );
            let anomaly = Anomaly::new(AnomalyKind::VersionTie, summary);
            self.ties.push(anomaly.with_op(&first).with_op(op));
        }
    }

    fn is_violated(&self) -> bool {
        !self.ties.is_empty()
    }

    fn is_optional(&self) -> bool {
        // A program need not reveal its versions.
        true
    }

    fn finish(&mut self) -> CheckResult {
        if let Some(reason) = &self.unreadable_reason
            && self.ties.is_empty()
        {
            return CheckResult::unknown(
                NAME,
                format!("The version in a response is unknown, because {reason}."),
            );
        }

        let summary = "Every version identified one value.";
        let evidence = Evidence::new(self.first_ops.len() as u64, "version")
            .ok_or("no response had a version");
        std::mem::take(&mut self.ties).into_result(NAME, summary, evidence)
    }
}

fn describe(op: &Operation) -> String {
    let node = &op.invocation.node;
    let number = op.invocation.index + 1;
    let value = &op.completion.value;
    let is_read = op.invocation.value.is_null();
    if is_read {
        format!("{node} returned {value} with that version (op {number})")
    } else {
        format!("{node} assigned that version to {value} (op {number})")
    }
}
