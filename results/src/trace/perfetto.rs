//! A trace for Perfetto, in its TrackEvent format: a track per participant, an instant for each
//! step of a message with a flow between them, and slices for operations and faults.

use std::collections::BTreeMap;

use prost::Message;

use super::model::Trace;
use crate::run_dir::JournalEvent;

// The parts of `perfetto.protos` that are used, with their numbers.
#[derive(Message)]
pub(super) struct Packets {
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
struct Writer {
    tracks: BTreeMap<String, u64>,
    events: Vec<(u64, TrackEvent)>,
}

impl Writer {
    fn event(&mut self, track: &str, time_ns: u64, r#type: u32, name: &str) -> &mut TrackEvent {
        let fresh = self.tracks.len() as u64 + 1;
        let track_uuid = *self.tracks.entry(track.to_owned()).or_insert(fresh);
        let event = TrackEvent {
            r#type,
            track_uuid,
            name: name.to_owned(),
            ..TrackEvent::default()
        };
        &mut self.events.push_mut((time_ns, event)).1
    }

    fn slice(&mut self, track: &str, [begin_ns, end_ns]: [u64; 2], name: &str) {
        self.event(track, begin_ns, SLICE_BEGIN, name);
        self.event(track, end_ns, SLICE_END, "");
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
        Packets {
            packets: tracks.chain(events).collect(),
        }
        .encode_to_vec()
    }
}

impl Trace {
    /// The file for `ui.perfetto.dev`.
    #[must_use]
    pub fn to_perfetto(&self) -> Vec<u8> {
        let mut writer = Writer::default();
        for step in self
            .steps
            .iter()
            .filter(|step| step.event != JournalEvent::Fault)
        {
            if step.event == JournalEvent::Node {
                writer.event(&self.names[step.about], step.time_ns, INSTANT, &step.why);
                continue;
            }
            let message = &self.messages[step.about];
            let (track, name, text) = match step.event {
                JournalEvent::Send => (self.names[message.src].as_str(), "body", &message.body),
                JournalEvent::Deliver => (
                    self.names[message.dest].as_str(),
                    "from",
                    &self.names[message.src],
                ),
                _ => ("lost", "why", &step.why),
            };
            let event = writer.event(
                track,
                step.time_ns,
                INSTANT,
                &format!("{} {}", step.event.word(), message.kind),
            );
            event.flow_ids.push(message.id + 1);
            event.debug_annotations.push(DebugAnnotation {
                string_value: text.clone(),
                name: name.to_owned(),
            });
        }
        let end_ns = self.steps.last().map_or(0, |step| step.time_ns);
        for fault in &self.faults {
            let track = format!(
                "nemesis: {}",
                fault.text.split(':').next().unwrap_or_default()
            );
            writer.slice(
                &track,
                [
                    fault.begin_us * 1000,
                    fault.end_us.map_or(end_ns, |us| us * 1000),
                ],
                &fault.text,
            );
        }
        for op in &self.ops {
            let name = format!("op {}: {}", op.line, op.text());
            writer.slice(&format!("process {}", op.process), op.times_ns, &name);
        }
        writer.finish()
    }
}
