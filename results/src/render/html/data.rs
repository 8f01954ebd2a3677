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

use crate::document::FindingKey;
use crate::render::messages::explanation_steps;
use crate::trace::{Op, Trace};

/// A writer that appends fields to a JSON object. Most fields are columns, which are arrays with
/// one value per message, event or operation.
struct ColumnWriter {
    json: Vec<u8>,
}

impl ColumnWriter {
    fn write_field(&mut self, name: &str, value: &impl Serialize) {
        self.json.extend(format!(",\"{name}\":").as_bytes());
        // Writing to memory cannot fail.
        let _ = serde_json::to_writer(&mut self.json, value);
    }

    /// Writes one `field` of each row.
    fn write_plain<'a, R, T: Serialize>(
        &mut self,
        name: &str,
        rows: &'a [R],
        field: fn(&'a R) -> T,
    ) {
        let values: Vec<T> = rows.iter().map(field).collect();
        self.write_field(name, &values);
    }

    /// Writes the difference between the `field` of each row and that of the row before it.
    fn write_deltas<R>(&mut self, name: &str, rows: &[R], field: fn(&R) -> u64) {
        let mut deltas = Vec::with_capacity(rows.len());
        let mut previous = 0;
        for row in rows {
            let value = field(row);
            deltas.push(value.wrapping_sub(previous).cast_signed());
            previous = value;
        }
        self.write_field(name, &deltas);
    }

    /// Writes a dictionary-encoded column: the distinct strings, then each value's index among
    /// them.
    fn write_dictionary<R>(&mut self, name: &str, rows: &[R], field: fn(&R) -> &str) {
        let mut strings = Vec::new();
        let mut index_by_string = BTreeMap::new();
        let mut indexes = Vec::with_capacity(rows.len());
        for row in rows {
            let text = field(row);
            let index = *index_by_string.entry(text).or_insert(strings.len());
            if index == strings.len() {
                strings.push(text);
            }
            indexes.push(index);
        }
        self.write_field(name, &(strings, indexes));
    }
}

/// Returns the fields of an anomaly that the viewer script reads.
fn viewer_entry(trace: &Trace, anomaly: &Anomaly) -> Value {
    let is_first = trace.anomalies.first() == Some(anomaly);
    let related: &[u64] = if is_first {
        &trace.account_messages
    } else {
        &[]
    };
    let lines: Vec<u64> = anomaly.ops.iter().map(|index| index + 1).collect();
    json!({
        "kind": anomaly.kind,
        "identity": FindingKey::from(anomaly).to_string(),
        "summary": anomaly.details(),
        "steps": explanation_steps(&anomaly.steps),
        "meaning": anomaly.kind.meaning(),
        "lines": lines,
        "messages": trace.witness_messages(anomaly),
        "related": related,
        "node_events": trace.find_node_events(anomaly),
    })
}

/// Encodes `trace` as base64 of gzipped, columnar JSON. `script/model.js` contains the decoder.
pub(super) fn encode_trace(trace: &Trace) -> String {
    let mut bytes = to_columnar_json(trace);
    for message in &trace.messages {
        bytes.push(b'\n');
        bytes.extend(message.body.as_bytes());
    }

    let mut encoder = GzEncoder::new(Vec::new(), Compression::new(2));
    encoder
        .write_all(&bytes)
        .expect("writing to memory cannot fail");
    let compressed = encoder.finish().expect("writing to memory cannot fail");
    BASE64_STANDARD.encode(compressed)
}

/// Returns everything but the message bodies as one JSON object. Times are in microseconds.
fn to_columnar_json(trace: &Trace) -> Vec<u8> {
    const NO_MESSAGE: u64 = u64::MAX;

    let mut out = ColumnWriter {
        json: br#"{"version":1"#.to_vec(),
    };
    out.write_field("names", &trace.names);
    out.write_field("nodeCount", &trace.node_count);
    out.write_field("faults", &trace.faults);
    out.write_field("rounds", &trace.round_starts_us);

    let findings: Vec<Value> = trace
        .anomalies
        .iter()
        .map(|anomaly| viewer_entry(trace, anomaly))
        .collect();
    out.write_field("findings", &findings);

    out.write_deltas("logTime", &trace.logs, |line| line.time_us);
    out.write_plain("log", &trace.logs, |line| (&*line.process, &line.text));

    let messages = &trace.messages;
    out.write_deltas("id", messages, |message| message.id);
    out.write_plain("src", messages, |message| message.src);
    out.write_plain("dest", messages, |message| message.dest);
    out.write_dictionary("kind", messages, |message| &message.kind);

    let events = &trace.events;
    out.write_deltas("time", events, |event| event.time_ns / 1000);
    out.write_plain("event", events, |event| event.event as u8);
    out.write_deltas("about", events, |event| event.subject as u64);
    out.write_dictionary("description", events, |event| &event.description);

    let ops = &trace.ops;
    out.write_deltas("line", ops, |op| op.line);
    out.write_deltas("call", ops, |op| op.position);
    out.write_deltas("return", ops, |op| {
        op.end.map_or(0, |(position, _)| position)
    });
    out.write_plain("outcome", ops, |op| op.end.map(|(_, kind)| kind));
    out.write_deltas("begin", ops, |op| op.start_ns / 1000);
    out.write_plain("latency", ops, |op| {
        op.end_ns.saturating_sub(op.start_ns) / 1000
    });
    out.write_deltas("request", ops, |op| op.request.unwrap_or(NO_MESSAGE));
    out.write_deltas("response", ops, |op| op.response.unwrap_or(NO_MESSAGE));
    out.write_dictionary("process", ops, |op| &op.process);
    out.write_dictionary("key", ops, |op| &op.key);
    out.write_plain("text", ops, Op::describe);
    out.write_plain("order", ops, |op| op.order);
    out.write_dictionary("state", ops, |op| &op.state);

    out.json.push(b'}');
    out.json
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
