//! Gives the programs of a scenario all the time that the user has not ruled out.
//!
//! A correct queue may hand out a job again only when its lease has expired. Idle time costs little
//! in virtual time, so a campaign waits for that, and reports how long it took.

use toml::{Table, Value};

use super::MatrixCell;
use crate::loader::scenarios::resolve_scenario;
use crate::workload::scenario::TaskPhase;

/// The time that tests and final tasks get, in seconds.
pub const LONG_DEADLINE_S: f64 = 300.0;
/// The time for final reads, which are repeated every second.
const LONG_READ_DEADLINE_S: f64 = 60.0;

impl MatrixCell {
    /// Extends the default deadlines of a scenario with servers. Call this only in virtual time.
    pub fn extend_deadlines(&mut self) {
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        if scenario.needs_bin() || scenario.has_only_tasks() {
            return;
        }

        let text = scenario.text.as_deref().and_then(with_long_tests);
        if !self.has_own_recovery {
            if scenario.has_phase(TaskPhase::Final) {
                self.options.recovery = LONG_DEADLINE_S;
            } else if scenario.transport.is_some() {
                self.options.recovery = self.options.recovery.max(LONG_READ_DEADLINE_S);
            }
        }
        if let Some(text) = text {
            self.options.workload_text = Some(text.into());
        }
    }
}

/// Returns the scenario with a timeout for each test, or `None` if none lacks one.
fn with_long_tests(text: &str) -> Option<String> {
    let mut file: Table = text.parse().ok()?;
    let mut has_changed = false;
    for process in file.get_mut("process")?.as_array_mut()? {
        let process = process.as_table_mut()?;
        let is_test = process.get("phase").and_then(Value::as_str) == Some("test");
        let has_timeout = process.contains_key("timeout") || process.contains_key("timeout_s");
        if is_test && !has_timeout && !process.contains_key("may_time_out") {
            process.insert("timeout".to_owned(), LONG_DEADLINE_S.into());
            has_changed = true;
        }
    }
    has_changed.then(|| file.to_string())
}
