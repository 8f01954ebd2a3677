//! The note in the result of a transcript case.

use checker::run::display_text;
use workloads::transcript::{Case, TranscriptResult};

use super::Ending;
use super::record::Record;
use crate::supervisor::End;

/// All that is known after a program has ended.
pub(super) struct Outcome<'a> {
    pub(super) case: &'a Case,
    pub(super) ending: &'a Ending,
    pub(super) record: &'a Record,
    pub(super) stderr_tail: &'a [String],
    pub(super) flush_hint: Option<&'static str>,
}

impl Outcome<'_> {
    /// Whether the end alone fails the case: the program did not start, or it failed in a case
    /// without expected output.
    pub(super) fn is_fatal(&self) -> bool {
        match self.ending {
            Ending::NotStarted(_) => true,
            Ending::Exited(status) => self.case.expected.is_empty() && status.is_bad(),
            _ => false,
        }
    }

    pub(super) fn note(&self, result: &TranscriptResult) -> String {
        if let Ending::NotStarted(error) = self.ending {
            let text = format!("could not be started: {}", display_text(&error.to_string()));
            return match error.hint() {
                Some(hint) => format!("{text} ({})", display_text(&hint)),
                None => text,
            };
        }
        let failed = !result.missing.is_empty();
        let mut parts = vec![result.note.clone()];
        match self.crash() {
            // Missing output is then a consequence.
            Some(crash) if failed => parts.insert(0, crash),
            Some(crash) => parts.push(crash),
            None => parts.extend(self.stop(failed)),
        }
        parts.extend(self.advice(result));
        parts.retain(|part| !part.is_empty());
        parts.join("; ")
    }

    /// The error that ended the program.
    fn crash(&self) -> Option<String> {
        let Ending::Exited(status) = self.ending else {
            return None;
        };
        let End { how, error } = End::of(*status, self.stderr_tail);
        let ended = format!("the program exited with {}", display_text(&how));
        let text = error.map_or(ended.clone(), |error| {
            format!("{}; {ended}", display_text(&error))
        });
        status.is_bad().then_some(text)
    }

    /// Why the program was stopped, if that is relevant.
    fn stop(&self, failed: bool) -> Option<String> {
        match self.ending {
            Ending::TimedOut if failed => {
                Some(format!("timed out after {} ms", self.case.limit_ms()))
            }
            Ending::TooMuch => Some(format!(
                "stopped because it wrote more than {} lines",
                self.record.lines.len()
            )),
            _ => None,
        }
    }

    fn advice(&self, result: &TranscriptResult) -> Option<String> {
        let how = self
            .flush_hint
            .map_or(String::new(), |h| format!(": {}", display_text(h)));
        let silent = self.record.lines.is_empty() && !result.missing.is_empty();
        let may_be_stuck = silent && *self.ending == Ending::TimedOut;
        if may_be_stuck {
            return Some(format!(
                "the output may be stuck in a buffer, so flush after each line{how}"
            ));
        }
        self.record.is_late().then(|| {
            format!(
                "the responses arrived only after stdin was closed, which never happens in a \
                 cluster. Read line by line and flush after each line{how}"
            )
        })
    }
}
