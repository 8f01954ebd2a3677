//! Generates seeded concurrent histories that are linearizable by construction, with an optional
//! injected anomaly.

use std::io::{Result, Write};

use rand::{Rng, RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

use crate::anomalies::{Anomaly, inject};
use crate::objects::{ObjectKind, ObjectState};
use crate::operations::{Op, Outcome, Value};

/// The parameters of a generated history.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HistorySpec {
    pub(crate) kind: ObjectKind,
    pub(crate) operations: usize,
    pub(crate) processes: usize,
    /// The fraction of state-changing operations that are indeterminate. Half of those take effect.
    pub(crate) indeterminate: f64,
    pub(crate) anomaly: Anomaly,
}

impl HistorySpec {
    /// Generates operations with their results, sorted by linearization point.
    ///
    /// # Panics
    ///
    /// Panics if the history has no operation into which the anomaly can be injected.
    pub(crate) fn generate(&self, seed: u64) -> Vec<Op> {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut ops = self.generate_intervals(&mut rng);
        ops.sort_by(|a, b| a.effect.total_cmp(&b.effect));
        let mut objects = ObjectState::new(self.kind);
        for op in &mut ops {
            objects.apply(op, &mut rng);
        }
        let injected = inject(self.anomaly, &mut ops);
        assert!(injected, "no operation is suitable for the anomaly");
        ops
    }

    /// Generates operations without arguments or results. Each process runs its operations
    /// sequentially, with exponentially distributed durations and pauses that are about a tenth as
    /// long.
    fn generate_intervals(&self, rng: &mut ChaCha8Rng) -> Vec<Op> {
        let mut ops = Vec::with_capacity(self.operations);
        let mut next_process = self.processes;
        for client in 0..self.processes {
            let count = self.operations / self.processes
                + usize::from(client < self.operations % self.processes);
            let mut now = rng.random_range(0.0..1.0);
            let mut process = client;
            for _ in 0..count {
                let duration = 0.05 + sample_exponential(rng);
                let (function, key) = self.kind.sample_call(rng);
                let mut op = Op {
                    process,
                    call: now,
                    effect: now + duration * rng.random_range(0.0..1.0),
                    ret: now + duration,
                    function,
                    key,
                    argument: Value::Null,
                    result: Value::Null,
                    outcome: Outcome::Ok,
                };
                if ObjectKind::is_mutating(function) && rng.random_bool(self.indeterminate) {
                    op.outcome = Outcome::InfoDropped;
                    if rng.random_bool(0.5) {
                        op.outcome = Outcome::InfoApplied;
                        op.effect = now + duration * rng.random_range(0.0..5.0);
                    }
                    process = next_process;
                    next_process += 1;
                }
                ops.push(op);
                now += duration + 0.1 * sample_exponential(rng);
            }
        }
        ops
    }
}

fn sample_exponential(rng: &mut impl Rng) -> f64 {
    -(1.0 - rng.random_range(0.0..1.0f64)).ln()
}

/// Writes the invocation and completion events of `ops` as JSON Lines, in time order.
pub(crate) fn write_json_lines(ops: &[Op], with_keys: bool, writer: &mut impl Write) -> Result<()> {
    let mut events: Vec<(f64, bool, usize)> = Vec::with_capacity(2 * ops.len());
    for (at, op) in ops.iter().enumerate() {
        events.push((op.call, false, at));
        if matches!(op.outcome, Outcome::Ok | Outcome::Fail) {
            events.push((op.ret, true, at));
        }
    }
    events.sort_by(|a, b| a.0.total_cmp(&b.0).then(a.1.cmp(&b.1)));
    for (index, (time, is_return, at)) in events.into_iter().enumerate() {
        let op = &ops[at];
        let kind = match op.outcome {
            _ if !is_return => "invoke",
            Outcome::Fail => "fail",
            _ => "ok",
        };
        let value = if is_return && op.outcome == Outcome::Ok {
            op.result
        } else {
            op.argument
        };
        let time_ns = (time * 1e6) as u64;
        let Op {
            process, function, ..
        } = op;
        write!(
            writer,
            r#"{{"index":{index},"time":{time_ns},"process":{process},"type":"{kind}","f":"{function}","#
        )?;
        if with_keys {
            write!(writer, r#""key":"k{}","#, op.key)?;
        }
        writeln!(writer, r#""value":{value}}}"#)?;
    }
    Ok(())
}
