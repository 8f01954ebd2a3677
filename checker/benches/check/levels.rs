//! Compares the time to check all weaker consistency levels with the time to check linearizability.

use std::collections::BTreeMap;
use std::time::Instant;

use splitbrain_checker::consistency::build_level_report;
use splitbrain_checker::models::{ModelKind, Settings};
use splitbrain_checker::report::UnsupportedOp;
use splitbrain_checker::{Budget, history};

use crate::anomalies::Anomaly;
use crate::histories::{HistorySpec, write_json_lines};
use crate::objects::ObjectKind;
use crate::operations::{Op, Outcome, Value};

/// The fraction of writes that are indeterminate.
const INDETERMINATE_RATE: f64 = 0.05;

/// The way in which a generated history is corrupted.
#[derive(Clone, Copy)]
enum Injection {
    /// One wrong result.
    Single(Anomaly),
    /// Every third process reads stale values, but monotonically: only real-time order is violated.
    LaggingReplicas,
}

#[rustfmt::skip]
const CASES: [(&str, u32, (usize, usize), Injection); 6] = [
    ("register, a stale read", 1, (100_000, 25), Injection::Single(Anomaly::Stale)),
    ("register, late replicas", 1, (100_000, 25), Injection::LaggingReplicas),
    ("kv of 100 keys, good", 100, (100_000, 25), Injection::Single(Anomaly::None)),
    ("kv of 100 keys, a stale read", 100, (100_000, 25), Injection::Single(Anomaly::Stale)),
    ("kv of 100 keys, late replicas", 100, (100_000, 25), Injection::LaggingReplicas),
    ("kv of 1,000 keys, a stale read", 1_000, (1_000_000, 100), Injection::Single(Anomaly::Stale)),
];

/// Runs all cases and prints the results as a Markdown table.
pub(crate) fn print_table() {
    println!("\n| history, 5 % open | operations | verdict | levels | not decided |");
    println!("|---|--:|--:|--:|---|");
    for (name, keys, (operations, processes), injection) in CASES {
        let spec = HistorySpec {
            kind: ObjectKind::Registers(keys),
            operations,
            processes,
            indeterminate: INDETERMINATE_RATE,
            anomaly: match injection {
                Injection::Single(anomaly) => anomaly,
                Injection::LaggingReplicas => Anomaly::None,
            },
        };
        let mut ops = spec.generate(1);
        if let Injection::LaggingReplicas = injection {
            inject_lagging_reads(&mut ops);
        }
        let mut lines = Vec::new();
        write_json_lines(&ops, keys > 1, &mut lines).expect("writing to a Vec cannot fail");
        let (history, error) = history::read(&lines[..]).expect("reading from a slice cannot fail");
        assert_eq!(error, None);
        let (settings, budget) = (Settings::default(), Budget::DEFAULT);
        let verdict = best_time_ms(|| {
            ModelKind::Kv
                .check(&settings, &history, &budget)
                .map(|_| ())
        });
        let mut undecided = Vec::new();
        let levels = best_time_ms(|| {
            let level_report = build_level_report(&history, &settings, None, &budget)?;
            let unknown = level_report
                .levels
                .iter()
                .filter(|level| level.holds.is_none());
            undecided = unknown.map(|level| level.level.as_str()).collect();
            Ok(())
        });
        let undecided = undecided.join(", ");
        println!("| {name} | {operations} | {verdict:.0} ms | {levels:.0} ms | {undecided} |");
    }
}

/// Runs `check` three times and returns the shortest wall-clock time in milliseconds.
fn best_time_ms(mut check: impl FnMut() -> Result<(), UnsupportedOp>) -> f64 {
    let mut measure = || {
        let start = Instant::now();
        check().expect("the history has only register operations");
        start.elapsed().as_secs_f64() * 1000.0
    };
    (0..3).map(|_| measure()).fold(f64::INFINITY, f64::min)
}

/// Number of operations by which a lagging process is behind. It still observes its own writes.
const LAG_OPS: usize = 200;

/// Makes every third process read from a lagging replica.
fn inject_lagging_reads(ops: &mut [Op]) {
    let mut writes: BTreeMap<u32, Vec<(usize, Value)>> = BTreeMap::new();
    let mut seen: BTreeMap<usize, usize> = BTreeMap::new();
    for (at, op) in ops.iter_mut().enumerate() {
        let seen = seen.entry(op.process).or_default();
        let writes = writes.entry(op.key).or_default();
        if op.function == "write" || op.process % 3 != 0 {
            *seen = at;
        } else {
            *seen = at.saturating_sub(LAG_OPS).max(*seen);
            let known = writes.partition_point(|(index, _)| index <= seen);
            let last = known.checked_sub(1).map(|last| writes[last].1);
            op.result = last.unwrap_or(Value::Null);
        }
        if op.function == "write" && op.outcome != Outcome::InfoDropped {
            writes.push((at, op.argument));
        }
    }
}
