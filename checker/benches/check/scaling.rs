//! Measures how check time scales with the number of processes and the timeout rate, for valid and
//! invalid histories of each model.

use std::io::Write;

use crate::anomalies::Anomaly;
use crate::histories::HistorySpec;
use crate::objects::ObjectKind;
use crate::{measure_in_child, write_history};

const OPERATIONS: usize = 100_000;
const PROCESSES: [usize; 3] = [5, 25, 100];
/// Fractions of state-changing operations that time out and become indeterminate.
const TIMEOUT_RATES: [f64; 4] = [0.0, 0.01, 0.05, 0.2];
/// Maximum CPU time for reading and checking one history, in seconds.
pub(crate) const MAX_CPU_TIME_S: u32 = 3;

/// The row name, the model name, the object kind, and the anomaly to inject for the invalid case.
const MODELS: [(&str, &str, ObjectKind, Anomaly); 10] = [
    (
        "register",
        "register",
        ObjectKind::Registers(1),
        Anomaly::Stale,
    ),
    (
        "cas-register of 5 values",
        "cas-register",
        ObjectKind::Cas(5),
        Anomaly::OldValue,
    ),
    (
        "counter of ones",
        "counter",
        ObjectKind::Counter(1),
        Anomaly::LowCount,
    ),
    (
        "counter of 1 to 5",
        "counter",
        ObjectKind::Counter(5),
        Anomaly::LowCount,
    ),
    ("set", "set", ObjectKind::Set, Anomaly::MissedValue),
    ("log", "log", ObjectKind::Log, Anomaly::MissedValue),
    (
        "fifo-queue",
        "fifo-queue",
        ObjectKind::Queue,
        Anomaly::Reordered,
    ),
    (
        "unordered queue",
        "queue",
        ObjectKind::Bag,
        Anomaly::Duplicate,
    ),
    ("stack", "stack", ObjectKind::Stack, Anomaly::Reordered),
    (
        "priority-queue",
        "priority-queue",
        ObjectKind::PriorityQueue,
        Anomaly::Reordered,
    ),
];

/// Prints a table of check times in seconds for the models whose names contain `filter`, or for all
/// models.
pub(crate) fn print_table(filter: Option<&str>) {
    let rates = TIMEOUT_RATES
        .map(|rate| format!("{} %", rate * 100.0))
        .join(", ");
    println!("seconds for {OPERATIONS} operations, with {rates} time-outs\n");
    println!(
        "| | {} |",
        PROCESSES
            .map(|count| format!("{count} processes"))
            .join(" | ")
    );
    println!("|---|{}", "---|".repeat(PROCESSES.len()));
    for (name, model, kind, injected) in MODELS {
        if filter.is_some_and(|wanted| !name.contains(wanted)) {
            continue;
        }
        for (anomaly, verdict) in [(Anomaly::None, "valid"), (injected, "invalid")] {
            print!("| {name}, {verdict} |");
            for processes in PROCESSES {
                let cells = TIMEOUT_RATES.map(|indeterminate| {
                    let spec = HistorySpec {
                        kind,
                        operations: OPERATIONS,
                        processes,
                        indeterminate,
                        anomaly,
                    };
                    measure_cell(model, &spec, verdict)
                });
                print!(" {} |", cells.join(", "));
                std::io::stdout().flush().expect("stdout is writable");
            }
            println!();
        }
    }
}

/// Measures one check and formats its time in seconds. The time is in parentheses if the verdict is
/// unknown.
fn measure_cell(model: &str, spec: &HistorySpec, expected: &str) -> String {
    let (path, _) = write_history(spec);
    let measurement = measure_in_child(&["measure-once", model], &path, "1");
    let seconds = format!("{:.2}", measurement.check_ms / 1000.0);
    let verdict = measurement.verdict.split(',').next().unwrap_or_default();
    match verdict {
        "unknown" => format!("({seconds})"),
        verdict => {
            assert_eq!(verdict, expected, "{model}: {spec:?}");
            seconds
        }
    }
}
