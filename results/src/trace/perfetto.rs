//! Exports a trace in Perfetto's TrackEvent format.
//!
//! Each participant gets a track. Sends, deliveries and drops become instant events that are
//! connected by a flow. Operations and faults become slices.

use std::collections::BTreeMap;

use prost::Message;

use super::model::Trace;
use crate::run_dir::JournalEvent;

// The subset of `perfetto.protos` that is used here. The tags must match the upstream schema.
#[derive(Message)]
pub(super) struct PerfettoTrace {
    #[prost(message, repeated, tag = "1")]
    pub(super) packets: Vec<TracePacket>,
}

#[derive(Message)]
pub(super) struct TracePacket {
    #[prost(uint64, optional, tag = "8")]
    timestamp: Option<u64>,
    #[prost(uint32, tag = "10")]
    trusted_packet_sequence_id: u32,
    #[prost(message, optional, tag = "11")]
    pub(super) track_event: Option<TrackEvent>,
    #[prost(message, optional, tag = "60")]
    track_descriptor: Option<TrackDescriptor>,
}

#[derive(Message)]
struct TrackDescriptor {
    #[prost(uint64, tag = "1")]
    uuid: u64,
    #[prost(string, tag = "2")]
    name: String,
}

#[derive(Message)]
pub(super) struct TrackEvent {
    #[prost(message, repeated, tag = "4")]
    debug_annotations: Vec<DebugAnnotation>,
    #[prost(uint32, tag = "9")]
    r#type: u32,
    #[prost(uint64, tag = "11")]
    track_uuid: u64,
    #[prost(string, tag = "23")]
    name: String,
    #[prost(fixed64, repeated, packed = "false", tag = "47")]
    pub(super) flow_ids: Vec<u64>,
}

#[derive(Message)]
struct DebugAnnotation {
    #[prost(string, tag = "6")]
    string_value: String,
    #[prost(string, tag = "10")]
    name: String,
}

const SLICE_BEGIN: u32 = 1;
const SLICE_END: u32 = 2;
const INSTANT: u32 = 3;

#[derive(Default)]
struct PerfettoWriter {
    /// The UUID of each track, by name.
    tracks: BTreeMap<String, u64>,
    /// The events, each with its time in nanoseconds.
    events: Vec<(u64, TrackEvent)>,
}

impl PerfettoWriter {
    fn push_event(
        &mut self,
        track: &str,
        time_ns: u64,
        r#type: u32,
        name: &str,
    ) -> &mut TrackEvent {
        let next_uuid = self.tracks.len() as u64 + 1;
        let track_uuid = *self.tracks.entry(track.to_owned()).or_insert(next_uuid);
        let event = TrackEvent {
            r#type,
            track_uuid,
            name: name.to_owned(),
            ..TrackEvent::default()
        };
        &mut self.events.push_mut((time_ns, event)).1
    }

    fn push_slice(&mut self, track: &str, [start_ns, end_ns]: [u64; 2], name: &str) {
        self.push_event(track, start_ns, SLICE_BEGIN, name);
        self.push_event(track, end_ns, SLICE_END, "");
    }

    fn finish(mut self) -> Vec<u8> {
        self.events.sort_by_key(|(time_ns, _)| *time_ns);
        let packet = |timestamp, track_event, track_descriptor| TracePacket {
            timestamp,
            trusted_packet_sequence_id: 1,
            track_event,
            track_descriptor,
        };
        let tracks = self
            .tracks
            .into_iter()
            .map(|(name, uuid)| packet(None, None, Some(TrackDescriptor { uuid, name })));
        let events = self
            .events
            .into_iter()
            .map(|(time_ns, event)| packet(Some(time_ns), Some(event), None));
        PerfettoTrace {
            packets: tracks.chain(events).collect(),
        }
        .encode_to_vec()
    }
}

impl Trace {
    /// Encodes the trace as a protobuf file that `ui.perfetto.dev` can open.
    #[must_use]
    pub fn to_perfetto(&self) -> Vec<u8> {
        let mut writer = PerfettoWriter::default();
        for step in self
            .events
            .iter()
            .filter(|step| step.event != JournalEvent::Fault)
        {
            if step.event == JournalEvent::Node {
                writer.push_event(
                    &self.names[step.subject],
                    step.time_ns,
                    INSTANT,
                    &step.description,
                );
                continue;
            }
            let message = &self.messages[step.subject];
            let (track, name, text) = match step.event {
                JournalEvent::Send => (self.names[message.src].as_str(), "body", &message.body),
                JournalEvent::Deliver => (
                    self.names[message.dest].as_str(),
                    "from",
                    &self.names[message.src],
                ),
                _ => ("lost", "why", &step.description),
            };
            let event = writer.push_event(
                track,
                step.time_ns,
                INSTANT,
                &format!("{} {}", step.event.as_str(), message.kind),
            );
            event.flow_ids.push(message.id + 1);
            event.debug_annotations.push(DebugAnnotation {
                string_value: text.clone(),
                name: name.to_owned(),
            });
        }
        let end_ns = self.events.last().map_or(0, |step| step.time_ns);
        for (at, fault) in self.faults.iter().enumerate() {
            // Slices on one track must not overlap, but faults of one kind can in a cluster run.
            let overlaps = self.faults[..at].iter().any(|other| {
                other.kind == fault.kind && other.end_us.is_none_or(|us| us > fault.begin_us)
            });
            let name = if overlaps { &fault.text } else { &fault.kind };
            let track = format!("nemesis: {name}");
            writer.push_slice(
                &track,
                [
                    fault.begin_us * 1000,
                    fault.end_us.map_or(end_ns, |us| us * 1000),
                ],
                &fault.text,
            );
        }
        for op in &self.ops {
            let name = format!("op {}: {}", op.line, op.describe());
            writer.push_slice(&format!("process {}", op.process), op.times_ns, &name);
        }
        writer.finish()
    }
}
