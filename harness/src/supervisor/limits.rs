//! Per-node resource limits, which keep one node from exhausting memory or disk space.

use std::time::Duration;

const MIB: usize = 1024 * 1024;

/// Resource limits of one node.
#[derive(Debug, Clone)]
pub struct NodeLimits {
    /// Size of the queue for the node's stdin at which further lines are rejected.
    pub stdin_backlog_bytes: usize,
    /// Maximum length of a line of stdout.
    pub max_line_bytes: usize,
    /// Maximum total size of the lines that were read from the node but not yet consumed by the
    /// event receiver.
    pub max_unread_bytes: usize,
    /// Maximum size of the stderr log. Further output is dropped, and the log records the
    /// truncation.
    pub max_stderr_bytes: u64,
    /// Number of last lines of stderr kept in memory.
    pub stderr_tail_lines: usize,
    /// Maximum time to keep reading output after a process exits, if a leftover child still holds
    /// its stdout or stderr open.
    pub drain_timeout: Duration,
    /// Maximum total CPU time of an incarnation and its descendants. They are killed when they
    /// reach it.
    pub max_cpu_time: Duration,
}

impl Default for NodeLimits {
    fn default() -> Self {
        Self {
            // Larger than the maximum line length.
            stdin_backlog_bytes: 20 * MIB,
            max_line_bytes: 16 * MIB,
            max_unread_bytes: MIB / 4,
            max_stderr_bytes: 8 * MIB as u64,
            stderr_tail_lines: 32,
            drain_timeout: Duration::from_millis(200),
            max_cpu_time: Duration::MAX,
        }
    }
}
