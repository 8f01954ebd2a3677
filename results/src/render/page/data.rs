//! A trace for the script: a line of JSON in columns, then a line per body, gzipped, in base64.
//! Numbers that grow are differences, which is what makes it small.

use std::collections::BTreeMap;
use std::io::Write;

use base64::prelude::{BASE64_STANDARD, Engine};
use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;

use crate::trace::{Op, Trace};

/// A JSON object that is being written.
struct Columns(Vec<u8>);

impl Columns {
    fn put(&mut self, name: &str, value: &impl Serialize) {
        self.0.extend(format!(",\"{name}\":").as_bytes());
        // Writing to memory cannot fail.
        let _ = serde_json::to_writer(&mut self.0, value);
    }

    fn plain<T: Serialize>(&mut self, name: &str, values: impl Iterator<Item = T>) {
        self.put(name, &values.collect::<Vec<T>>());
    }

    fn differences(&mut self, name: &str, values: impl Iterator<Item = u64>) {
        let mut last = 0;
        self.plain(
            name,
            values.map(|value| {
                value
                    .wrapping_sub(std::mem::replace(&mut last, value))
                    .cast_signed()
            }),
        );
    }

    /// The different texts, and the number of each value among them.
    fn dictionary<'a>(&mut self, name: &str, values: impl Iterator<Item = &'a String>) {
        let (mut texts, mut numbers) = (Vec::new(), BTreeMap::new());
        let values = values.map(|text| {
            *numbers.entry(text).or_insert_with(|| {
                texts.push(text);
                texts.len() - 1
            })
        });
        let values: Vec<usize> = values.collect();
        self.put(name, &(texts, values));
    }
}

/// See the module, and `script/model.js` for the other side.
pub(super) fn packed(trace: &Trace) -> String {
    let (messages, steps, ops) = (
        || trace.messages.iter(),
        || trace.steps.iter(),
        || trace.ops.iter(),
    );
    let mut out = Columns(br#"{"version":1"#.to_vec());
    out.put("names", &trace.names);
    out.put("nodeCount", &trace.node_count);
    out.put("faults", &trace.faults);
    out.put("findings", &trace.findings);
    out.put("logs", &trace.logs);
    out.differences("id", messages().map(|one| one.id));
    out.plain("src", messages().map(|one| one.src));
    out.plain("dest", messages().map(|one| one.dest));
    out.dictionary("kind", messages().map(|one| &one.kind));
    out.differences("time", steps().map(|one| one.time_ns / 1000));
    out.plain("event", steps().map(|one| one.event as u8));
    out.differences("about", steps().map(|one| one.about as u64));
    out.dictionary("why", steps().map(|one| &one.why));
    out.differences("line", ops().map(|op| op.line));
    out.differences(
        "endLine",
        ops().map(|op| op.end.map_or(0, |(line, _)| line)),
    );
    out.plain("outcome", ops().map(|op| op.end.map(|(_, kind)| kind)));
    out.differences("begin", ops().map(|op| op.times_ns[0] / 1000));
    out.plain(
        "latency",
        ops().map(|op| op.times_ns[1].saturating_sub(op.times_ns[0]) / 1000),
    );
    out.differences(
        "request",
        ops().map(|op| op.messages[0].unwrap_or(u64::MAX)),
    );
    out.differences(
        "response",
        ops().map(|op| op.messages[1].unwrap_or(u64::MAX)),
    );
    out.dictionary("process", ops().map(|op| &op.process));
    out.dictionary("key", ops().map(|op| &op.key));
    out.plain("text", ops().map(Op::text));
    out.plain("order", ops().map(|op| op.order));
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
            .unwrap_or_default(),
    )
}
