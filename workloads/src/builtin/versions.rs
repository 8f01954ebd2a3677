//! The `versions` check: no version of a key identifies two values.
//!
//! Two coordinators that assign the same version to different values leave the replicas unable to
//! agree, even if no read has shown it yet. The check applies to HTTP workloads on registers whose
//! responses capture `{version}`.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use protocol::RawValue;
use serde_json::Value;

use crate::client::generator::RunSetup;
use crate::client::operations::{OpDef, Operations, ResponseKind};
use crate::event::{Event, MessageEventKind};
use crate::monitor::{Monitor, MonitorSettings};
use crate::syntax::pattern::{OwnedBindings, to_plain_string};
use crate::workload::{CheckDef, CheckKind};

const NAME: &str = "versions";

/// Returns the check if the responses to any of `operations` have a version.
pub(crate) fn check_for(operations: &Arc<Operations>) -> Option<CheckDef> {
    operations.ops.iter().any(has_version).then(|| CheckDef {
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
}

impl VersionMonitor<'_> {
    /// Returns the version in the response to a successful operation on a key that has a value.
    fn find_version(&self, op: &Operation) -> Option<Value> {
        let (id, body) = self.response.as_ref()?;
        if !op.is_ok() || op.completion.value.is_null() || op.completion.message != Some(*id) {
            return None;
        }
        let response = serde_json::from_str(body.get()).ok()?;
        let ops = self.operations.ops.iter();
        let mut ops = ops.filter(|it| it.f == op.invocation.f && has_version(it));
        let unbound = OwnedBindings::default();
        let (_, captured) = ops.find_map(|it| it.exchange.match_response(&response, &unbound))?;
        captured.get("version").filter(|it| !it.is_null()).cloned()
    }
}

impl Monitor for VersionMonitor<'_> {
    fn name(&self) -> &'static str {
        NAME
    }

    fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(it) if it.kind == MessageEventKind::Deliver && !it.is_internal => {
                self.response = Some((it.id, Arc::clone(&it.body)));
            }
            Event::Complete(op) => self.on_complete(op),
            _ => {}
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let Some(version) = self.find_version(op) else {
            return;
        };
        let key = op
            .invocation
            .key
            .as_ref()
            .map(|key| format!(" on key {}", to_plain_string(key)));
        let on_key = key.unwrap_or_default();
        let entry = self.first_ops.entry((on_key.clone(), version.to_string()));
        let first = entry.or_insert_with(|| Some(op.clone()));
        if let Some(first) = first.take_if(|it| it.completion.value != op.completion.value) {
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

    fn finish(&mut self) -> CheckResult {
        let summary = match self.first_ops.is_empty() {
            true => "No response had a version.",
            false => "Every version identified one value.",
        };
        std::mem::replace(&mut self.ties, AnomalyCollector::new()).into_result(NAME, summary)
    }
}

fn describe(op: &Operation) -> String {
    let (node, number) = (&op.invocation.node, op.invocation.index + 1);
    match (op.invocation.value.is_null(), &op.completion.value) {
        (true, value) => format!("{node} returned {value} with that version (op {number})"),
        (false, value) => format!("{node} assigned that version to {value} (op {number})"),
    }
}
