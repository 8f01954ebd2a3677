//! Runs a command to completion in real time.

use std::path::Path;
use std::time::Duration;

use tokio::sync::mpsc;
use workloads::event::ExitStatus;

use super::error::{CommandError, CommandFailure, classify_end};
use crate::deadline;
use crate::program::Program;
use crate::supervisor::{NodeEventKind, NodeLimits, StderrLog, Supervisor, kill_strays};

/// A command has stalled if it gets less than one part in this many of a CPU.
const MIN_CPU_SHARE: u32 = 100;

/// Returns the limit on the real time of a command that may use `cpu` of CPU time. It is generous,
/// because a busy machine must not make correct builds fail.
pub(crate) fn wall_limit_of_command(cpu: Duration) -> Duration {
    cpu.saturating_mul(3)
        .saturating_add(Duration::from_secs(10))
}

/// Runs a command to completion under the CPU time limit `cpu`. Its output is written to
/// `NAME.stdout.log` and `NAME.stderr.log` in `logs`.
///
/// A command that hangs is stopped once it has been almost idle for a period of length `cpu`, and
/// at the latest after [`wall_limit_of_command`].
pub(crate) async fn run_to_completion(
    program: &Program,
    name: &str,
    logs: &Path,
    cpu: Duration,
) -> Result<(), CommandError> {
    let wall_limit = wall_limit_of_command(cpu);
    let _step = deadline::nested_step(wall_limit);
    let (sender, mut events) = mpsc::channel(64);
    let limits = NodeLimits {
        max_cpu_time: cpu,
        ..NodeLimits::default()
    };
    let log = StderrLog::open(
        &logs.join(format!("{name}.stdout.log")),
        limits.max_stderr_bytes,
        limits.stderr_tail_lines,
    );
    let mut stdout = log?;
    let names = [name.to_owned()];
    let supervisor = Supervisor::new(std::slice::from_ref(program), logs, &names, limits, sender);
    let mut supervisor = supervisor?;
    supervisor.start(0);
    let end = async {
        while let Some(event) = events.recv().await {
            match event.kind {
                NodeEventKind::StartFailed(error) => {
                    return Err(error);
                }
                NodeEventKind::Exited(exit) => return Ok(exit.status),
                NodeEventKind::Lines(batch) => {
                    for line in batch.iter() {
                        stdout.append(line);
                        stdout.append(b"\n");
                    }
                }
                _ => {}
            }
        }
        Ok(ExitStatus::Unknown)
    };
    let ended = tokio::select! {
        ended = tokio::time::timeout(wall_limit, end) => ended.map(Some),
        () = wait_for_stall(&supervisor, cpu) => Ok(None),
    };
    supervisor.shutdown().await;
    kill_strays();

    let output = [stdout.tail(), supervisor.stderr_tail(0)].concat();
    match ended {
        Ok(ended) => classify_end(ended, cpu, logs, output),
        Err(_) => Err(CommandError::new(
            CommandFailure::TimedOut(wall_limit),
            output,
        )),
    }
}

/// Waits until the supervisor's only node has been almost idle for a whole `period`.
async fn wait_for_stall(supervisor: &Supervisor, period: Duration) {
    let mut used = Duration::ZERO;
    loop {
        #[expect(clippy::disallowed_methods, reason = "CPU time can only be polled")]
        tokio::time::sleep(period).await;
        let before = std::mem::replace(&mut used, supervisor.cpu_time(0));
        if used.saturating_sub(before) < period / MIN_CPU_SHARE {
            return;
        }
    }
}
