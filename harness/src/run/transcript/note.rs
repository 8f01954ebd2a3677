//! Builds the check and the explanatory note of a transcript case.

use checker::Verdict;
use checker::report::{Anomaly, AnomalyKind, CheckResult, Evidence};
use engine::OutputBuffer;
use workloads::suite::transcript::{Case, TranscriptResult};

use super::Termination;
use crate::program::Settings;
use crate::program::diagnose::summarize_exit;

/// The state of a case after its program has terminated.
pub(super) struct CaseOutcome<'a> {
    pub(super) case: &'a Case,
    pub(super) settings: &'a Settings,
    pub(super) termination: &'a Termination,
    pub(super) output: &'a OutputBuffer,
    pub(super) stderr_tail: &'a [String],
    pub(super) flush_hint: Option<&'static str>,
}

impl CaseOutcome<'_> {
    /// Combines the comparison of the output with the way in which the program terminated.
    pub(super) fn to_check(&self, result: &TranscriptResult) -> CheckResult {
        const NAME: &str = "transcript";

        let note = self.format_note(result);
        let kind = if result.has_wrong_response() {
            AnomalyKind::MalformedReply
        } else if matches!(self.termination, Termination::Cancelled(_)) {
            // The missing output could still have appeared.
            return CheckResult::unknown(NAME, note);
        } else if result.verdict == Verdict::Invalid || self.is_fatal() {
            AnomalyKind::NoAnswer
        } else {
            let evidence =
                Evidence::new(1, "transcript").filter(|_| result.verdict == Verdict::Valid);
            return CheckResult::from_evidence(NAME, &note, evidence.ok_or(note.as_str()));
        };
        CheckResult::invalid(NAME, &note, vec![Anomaly::new(kind, &note)])
    }

    /// Returns true if the termination alone fails the case: the program did not start, or it
    /// crashed in a case that expects no output.
    fn is_fatal(&self) -> bool {
        match self.termination {
            Termination::StartFailed(..) => true,
            Termination::Exited(status) => self.case.expected.is_empty() && status.is_failure(),
            _ => false,
        }
    }

    /// Combines the note in `result` with the cause of termination and any hints.
    pub(super) fn format_note(&self, result: &TranscriptResult) -> String {
        if let Termination::StartFailed(error) = self.termination {
            return format!("could not be started: {}", error.describe_with_hint());
        }

        if *self.termination == Termination::EndlessLoop && !result.missing.is_empty() {
            return "infinite loop: the program kept computing instead of responding to a request"
                .to_owned();
        }

        let lacks_output = !result.missing.is_empty();
        let mut parts = vec![result.note.clone()];
        if let Some(crash) = self.describe_crash() {
            if lacks_output {
                // Report the crash first, because it explains the missing output.
                parts.insert(0, crash);
            } else {
                parts.push(crash);
            }
        } else if let Some(stop) = self.describe_stop(result) {
            parts.push(stop);
        }

        if let Some(hint) = self.buffering_hint(result) {
            parts.push(hint);
        }

        parts.retain(|part| !part.is_empty());
        parts.join("; ")
    }

    /// Describes the crash if the program exited with a failure status.
    fn describe_crash(&self) -> Option<String> {
        let status = match self.termination {
            Termination::Exited(status) if status.is_failure() => status,
            Termination::Cancelled(reason) => return Some(reason.to_string()),
            _ => return None,
        };
        let exit = summarize_exit(*status, self.stderr_tail, self.settings);
        let text = format!("the program exited with {}", exit.describe_status());
        match exit.describe_error() {
            Some(error) => Some(format!("{error}; {text}")),
            None => Some(text),
        }
    }

    /// Describes why the harness stopped the program, if that is relevant to the result.
    fn describe_stop(&self, result: &TranscriptResult) -> Option<String> {
        // A wrong response is not a missing one, although the right one was awaited until the end.
        let lacks_output = result.missing.iter().any(|line| line.nearest.is_none());
        match self.termination {
            Termination::TimedOut if lacks_output => {
                Some(format!("timed out after {} ms", self.case.time_limit_ms()))
            }
            Termination::OutputLimitExceeded => Some(format!(
                "stopped because it wrote more than {} lines",
                self.output.lines.len()
            )),
            _ => None,
        }
    }

    fn buffering_hint(&self, result: &TranscriptResult) -> Option<String> {
        let flush_hint = match self.flush_hint {
            Some(hint) => format!(": {hint}"),
            None => String::new(),
        };

        let is_silent = self.output.lines.is_empty() && !result.missing.is_empty();
        let may_be_stuck = is_silent && *self.termination == Termination::TimedOut;
        if may_be_stuck {
            return Some(format!(
                "the output may be stuck in a buffer, so flush after each line{flush_hint}"
            ));
        }

        self.output.is_all_after_eof().then(|| {
            format!(
                "the responses arrived only after stdin was closed, which never happens in a \
                 cluster. Read line by line and flush after each line{flush_hint}"
            )
        })
    }
}
