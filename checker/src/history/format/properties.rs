//! Property tests for the history readers: any input yields a history or an error with a location.

use proptest::prelude::*;
use proptest::sample::Index;
use rand::SeedableRng;
use serde_json::Value;

use crate::budget::Budget;
use crate::history::*;
use crate::models::{ModelKind, Settings};
use crate::testing::oracle::SeededRng;
use crate::testing::random_history::{GeneratedEvent, ObjectKind, build_history, generate_events};

fn random_events(seed: u64) -> Vec<GeneratedEvent> {
    let kinds = [
        ObjectKind::Register,
        ObjectKind::Cas,
        ObjectKind::GSet,
        ObjectKind::Fifo,
    ];
    let kind = kinds[(seed % 4) as usize];
    generate_events(kind, &mut SeededRng::seed_from_u64(seed))
}

fn to_json_lines(events: &[GeneratedEvent]) -> String {
    let mut text = String::new();
    for (time, event) in (1..).zip(events) {
        let GeneratedEvent {
            process,
            kind,
            function,
            value,
        } = event;
        text += &format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{function}\",\
             \"value\":{value},\"time\":{time}}}\n"
        );
    }
    text
}

fn to_edn(events: &[GeneratedEvent]) -> String {
    let mut text = String::new();
    for (time, event) in (1..).zip(events) {
        let value = match &event.value {
            Value::Null => "nil".to_owned(),
            value => value.to_string(),
        };
        text += &format!(
            "{{:process {}, :type :{}, :f :{}, :value {value}, :time {time}}}\n",
            event.process, event.kind, event.function
        );
    }
    text
}

/// Formats each operation as a string, because different readers may intern values in a different
/// order.
fn format_ops(history: &History) -> Vec<String> {
    let format_op = |op: &Op| {
        let show = |value| history.values.display(value);
        let function = history.function_name(op);
        let process = history.processes[op.process as usize];
        format!(
            "{}: {function} {} {} {:?} {} {} {} {} {} {}",
            show(process),
            show(op.argument),
            show(op.response),
            op.outcome,
            op.call,
            op.ret,
            op.call_line,
            op.ret_line,
            op.call_ns,
            op.ret_ns,
        )
    };
    history.ops.iter().map(format_op).collect()
}

/// Runs every reader on `bytes` and checks the invariants of the results.
fn check_all_readers(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let mut reader = HistoryReader::default();
    for block in bytes.chunks(3) {
        reader.feed(block);
    }

    let results = [
        read_json_lines(bytes),
        read_edn(bytes),
        read_diagram(&text),
        reader.finish(),
    ];
    for (history, error) in results {
        assert!(history.ops.is_sorted_by_key(|op| op.call));
        assert!(history.ops.iter().all(|op| op.call < op.ret));
        if let Some(error) = error {
            assert!(error.line >= 1 && !error.to_string().is_empty());
        }
    }
}

/// A corruption of the input at one byte offset.
#[derive(Debug, Clone)]
enum Corruption {
    Replace(u8),
    Insert(u8),
    Truncate,
}

fn arb_corruption() -> impl Strategy<Value = Corruption> {
    let byte = || {
        prop_oneof![
            any::<u8>(),
            prop::sample::select(b"{}[]\":,;#|-.x0\n ".to_vec())
        ]
    };
    prop_oneof![
        byte().prop_map(Corruption::Replace),
        byte().prop_map(Corruption::Insert),
        Just(Corruption::Truncate),
    ]
}

fn corrupt(text: &str, location: Index, corruption: &Corruption) -> Vec<u8> {
    let mut bytes = text.as_bytes().to_vec();
    let offset = location.index(bytes.len());
    match corruption {
        Corruption::Replace(byte) => bytes[offset] = *byte,
        Corruption::Insert(byte) => bytes.insert(offset, *byte),
        Corruption::Truncate => bytes.truncate(offset),
    }
    bytes
}

proptest! {
    #[test]
    fn handles_arbitrary_bytes(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        check_all_readers(&bytes);
    }

    #[test]
    fn handles_arbitrary_punctuation(text in r#"[\[\](){}":,;#|.\\x 0-9a-e\n-]{0,80}"#) {
        check_all_readers(text.as_bytes());
    }

    #[test]
    fn handles_arbitrary_diagrams(text in "([0-3]: [|. xrw0-9-]{0,40}\n){0,4}") {
        check_all_readers(text.as_bytes());
    }

    #[test]
    fn json_and_edn_parse_to_same_history(seed in any::<u64>()) {
        let events = random_events(seed);
        let (json, error) = read_json_lines(to_json_lines(&events).as_bytes());
        prop_assert_eq!(error, None);
        let (edn, error) = read_edn(to_edn(&events).as_bytes());
        prop_assert_eq!(error, None);
        prop_assert_eq!(format_ops(&json), format_ops(&edn));
        prop_assert_eq!(format_ops(&json), format_ops(&build_history(&events)));
    }

    #[test]
    fn corrupt_json_keeps_earlier_events(
        seed in any::<u64>(), location in any::<Index>(), damage in arb_corruption(),
    ) {
        let bytes = corrupt(&to_json_lines(&random_events(seed)), location, &damage);
        check_all_readers(&bytes);
        let (history, error) = read_json_lines(&bytes);
        if let Some(error) = error {
            let lines = bytes.split_inclusive(|byte| *byte == b'\n');
            let before: Vec<u8> = lines.take(error.line as usize - 1).flatten().copied().collect();
            let (kept, error) = read_json_lines(&before);
            prop_assert_eq!(error, None);
            prop_assert_eq!(format_ops(&history), format_ops(&kept));
        }
    }

    #[test]
    fn corrupt_history_yields_verdict_or_located_error(
        seed in any::<u64>(), location in any::<Index>(), damage in arb_corruption(),
        model in prop::sample::select(ModelKind::ALL),
    ) {
        let budget = Budget::new(1 << 20, &|| false);
        for text in [to_json_lines(&random_events(seed)), to_edn(&random_events(seed))] {
            let bytes = corrupt(&text, location, &damage);
            let (history, _) = read(&bytes[..]).expect("reading from a slice cannot fail");
            let result = model.check(&Settings::default(), &history, &budget);
            if let Err(error) = result {
                let before = history.prefix(error.line);
                prop_assert!(error.line > 0 && before.ops.len() < history.ops.len());
            }
        }
    }

    #[test]
    fn corrupt_edn_keeps_earlier_events(
        seed in any::<u64>(), location in any::<Index>(), damage in arb_corruption(),
    ) {
        let events = random_events(seed);
        let text = to_edn(&events);
        let bytes = corrupt(&text, location, &damage);
        check_all_readers(&bytes);

        // Every event before the corruption must be read.
        let intact_lines = text
            .bytes()
            .zip(&bytes)
            .take_while(|(original, actual)| original == *actual)
            .filter(|(byte, _)| *byte == b'\n')
            .count();
        let invocations = events[..intact_lines]
            .iter()
            .filter(|event| event.kind == EventKind::Invoke);
        let (history, _) = read_edn(&bytes);
        prop_assert!(history.ops.len() >= invocations.count());
    }
}
