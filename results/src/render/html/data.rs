//! Encodes a trace for the viewer script. The format is one line of columnar JSON followed by one
//! line per message body, compressed with gzip and encoded as base64. Increasing numbers are
//! delta-encoded, so they compress well.

use std::collections::BTreeMap;
use std::io::Write;

use base64::prelude::{BASE64_STANDARD, Engine};
use checker::report::Anomaly;
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;
use serde_json::{Value, json};

use crate::render::messages::explanation_steps;
use crate::trace::{Op, Trace};

/// A writer that appends fields to a JSON object. Most fields are columns, which are arrays with
/// one value per message, event or operation.
struct ColumnWriter(Vec<u8>);

impl ColumnWriter {
    fn write_field(&mut self, name: &str, value: &impl Serialize) {
        self.0.extend(format!(",\"{name}\":").as_bytes());
        // Writing to memory cannot fail.
        let _ = serde_json::to_writer(&mut self.0, value);
    }

    fn write_plain<T: Serialize>(&mut self, name: &str, values: impl Iterator<Item = T>) {
        self.write_field(name, &values.collect::<Vec<T>>());
    }

    fn write_deltas(&mut self, name: &str, values: impl Iterator<Item = u64>) {
        let mut last = 0;
        self.write_plain(
            name,
            values.map(|value| {
                value
                    .wrapping_sub(std::mem::replace(&mut last, value))
                    .cast_signed()
            }),
        );
    }

    /// Writes a dictionary-encoded column: the distinct strings, then each value's index among
    /// them.
    fn write_dictionary<'a>(&mut self, name: &str, values: impl Iterator<Item = &'a String>) {
        let (mut strings, mut indexes) = (Vec::new(), BTreeMap::new());
        let values = values.map(|text| {
            *indexes.entry(text).or_insert_with(|| {
                strings.push(text);
                strings.len() - 1
            })
        });
        let values: Vec<usize> = values.collect();
        self.write_field(name, &(strings, values));
    }
}

/// Returns the fields of an anomaly that the viewer script reads.
fn viewer_entry(trace: &Trace, anomaly: &Anomaly) -> Value {
    let (messages, related) = trace.evidence_messages(anomaly);
    json!({
        "kind": anomaly.kind,
        "summary": anomaly.summary,
        "steps": explanation_steps(&anomaly.steps),
        "meaning": anomaly.kind.meaning(),
        "lines": Vec::from_iter(anomaly.ops.iter().map(|index| index + 1)),
        "messages": messages,
        "related": related,
        "node_events": trace.find_node_events(anomaly),
    })
}

/// Encodes `trace` as base64 of gzipped, columnar JSON. `script/model.js` contains the decoder.
pub(super) fn encode_trace(trace: &Trace) -> String {
    let (messages, steps, ops) = (
        || trace.messages.iter(),
        || trace.events.iter(),
        || trace.ops.iter(),
    );
    let mut out = ColumnWriter(br#"{"version":1"#.to_vec());
    out.write_field("names", &trace.names);
    out.write_field("nodeCount", &trace.node_count);
    out.write_field("faults", &trace.faults);
    let anomalies = trace.anomalies.iter();
    out.write_plain(
        "findings",
        anomalies.map(|anomaly| viewer_entry(trace, anomaly)),
    );
    out.write_deltas("logTime", trace.logs.iter().map(|it| it.time_us));
    out.write_plain("log", trace.logs.iter().map(|it| (&*it.process, &it.text)));
    out.write_deltas("id", messages().map(|message| message.id));
    out.write_plain("src", messages().map(|message| message.src));
    out.write_plain("dest", messages().map(|message| message.dest));
    out.write_dictionary("kind", messages().map(|message| &message.kind));
    out.write_deltas("time", steps().map(|step| step.time_ns / 1000));
    out.write_plain("event", steps().map(|step| step.event as u8));
    out.write_deltas("about", steps().map(|step| step.subject as u64));
    out.write_dictionary("description", steps().map(|step| &step.description));
    out.write_deltas("line", ops().map(|op| op.line));
    out.write_deltas(
        "endLine",
        ops().map(|op| op.end.map_or(0, |(line, _)| line)),
    );
    out.write_plain("outcome", ops().map(|op| op.end.map(|(_, kind)| kind)));
    out.write_deltas("begin", ops().map(|op| op.times_ns[0] / 1000));
    out.write_plain(
        "latency",
        ops().map(|op| op.times_ns[1].saturating_sub(op.times_ns[0]) / 1000),
    );
    out.write_deltas(
        "request",
        ops().map(|op| op.messages[0].unwrap_or(u64::MAX)),
    );
    out.write_deltas(
        "response",
        ops().map(|op| op.messages[1].unwrap_or(u64::MAX)),
    );
    out.write_dictionary("process", ops().map(|op| &op.process));
    out.write_dictionary("key", ops().map(|op| &op.key));
    out.write_plain("text", ops().map(Op::describe));
    out.write_plain("order", ops().map(|op| op.order));
    out.write_dictionary("state", ops().map(|op| &op.state));
    out.0.push(b'}');
    for message in messages() {
        out.0.push(b'\n');
        out.0.extend(message.body.as_bytes());
    }
    let mut zipped = GzEncoder::new(Vec::new(), Compression::new(2));
    BASE64_STANDARD.encode(
        zipped
            .write_all(&out.0)
            .and_then(|()| zipped.finish())
            .expect("writing to memory cannot fail"),
    )
}

#[cfg(test)]
mod tests {
    use checker::report::AnomalyKind;

    use super::*;

    #[test]
    fn viewer_receives_steps_and_meaning() {
        let anomaly = Anomaly {
            steps: vec!["First.".to_owned().into()],
            ops: vec![6],
            ..Anomaly::new(AnomalyKind::StaleRead, "")
        };
        let entry = viewer_entry(&Trace::default(), &anomaly);
        assert_eq!(entry["steps"], json!(["First."]));
        assert_eq!(entry["lines"], json!([7]));
        assert_eq!(entry["meaning"], AnomalyKind::StaleRead.meaning());
    }
}
