//! Paces the input, so that each request is sent after the response to the previous one.
//!
//! Cases expect sequential execution, but a correct program that serves requests concurrently may
//! respond to a read before the preceding write. The wait for a response is short, because a
//! program may read all input first or never respond.

use std::time::Duration;

use protocol::number;
use serde_json::Value;

/// Maximum wait for a response. The first line gets more time, to allow for program startup.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(1);

/// Tracks the input lines of a case, and decides when the next one may be sent.
pub(super) struct Pacer<'a> {
    lines: &'a [String],
    pub(super) sent: usize,
    pending: Option<PendingRequest>,
    /// The time since the program's start after which the pacer no longer waits for any response.
    limit: Duration,
}

/// A request whose response the pacer waits for.
struct PendingRequest {
    msg_id: Value,
    deadline: Duration,
}

impl<'a> Pacer<'a> {
    /// Creates a pacer for `lines`. No wait extends past half of `timeout`.
    pub(super) fn new(lines: &'a [String], timeout: Duration) -> Self {
        Self {
            lines,
            sent: 0,
            pending: None,
            limit: timeout / 2,
        }
    }

    /// Returns the next line and marks it as sent, if it may be sent at `now`. Times are relative
    /// to the program's start.
    pub(super) fn next_line(&mut self, now: Duration) -> Option<&'a str> {
        if self.is_waiting(now) {
            return None;
        }

        let line = self.lines.get(self.sent)?;
        let deadline = match self.sent {
            0 => self.limit,
            _ => self.limit.min(now + RESPONSE_TIMEOUT),
        };
        self.sent += 1;
        self.pending = body_field(line, "msg_id").map(|msg_id| PendingRequest { msg_id, deadline });
        Some(line)
    }

    /// Handles a line of output, and ends the current wait if it is the pending response.
    pub(super) fn on_output(&mut self, line: &str) {
        if let Some(request) = &self.pending
            && let Some(in_reply_to) = body_field(line, "in_reply_to")
            && number::json_eq(&in_reply_to, &request.msg_id)
        {
            self.pending = None;
        }
    }

    /// Returns true if all lines were sent and no response is awaited, so the input can be closed.
    pub(super) fn is_done(&self, now: Duration) -> bool {
        self.sent == self.lines.len() && !self.is_waiting(now)
    }

    /// Returns the time at which the current wait times out, if a response is pending.
    pub(super) fn deadline(&self) -> Option<Duration> {
        self.pending.as_ref().map(|request| request.deadline)
    }

    /// Returns true if a response is pending and its deadline has not passed.
    pub(super) fn is_waiting(&self, now: Duration) -> bool {
        self.deadline().is_some_and(|deadline| now < deadline)
    }
}

/// Returns a field of a message body. The message may have an envelope or be a bare body.
fn body_field(line: &str, name: &str) -> Option<Value> {
    let value: Value = serde_json::from_str(line).ok()?;
    let body = value.get("body").unwrap_or(&value);
    body.get(name).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn lines(texts: &[&str]) -> Vec<String> {
        texts.iter().map(|text| (*text).to_owned()).collect()
    }

    #[test]
    fn request_waits_for_previous_response() {
        let input = lines(&[r#"{"body":{"msg_id":1}}"#, r#"{"msg_id":2}"#]);
        let mut pacer = Pacer::new(&input, ms(5000));
        assert!(pacer.next_line(ms(0)).is_some());
        assert_eq!(pacer.next_line(ms(10)), None);

        pacer.on_output("starting");
        pacer.on_output(r#"{"body":{"in_reply_to":7}}"#);
        assert_eq!(pacer.next_line(ms(20)), None);

        pacer.on_output(r#"{"body":{"in_reply_to":1.0}}"#);
        assert_eq!(pacer.next_line(ms(20)), Some(input[1].as_str()));
        assert!(!pacer.is_done(ms(20)));
        pacer.on_output(r#"{"in_reply_to":2}"#);
        assert!(pacer.is_done(ms(20)));
    }

    #[test]
    fn waits_are_bounded() {
        let input = lines(&[r#"{"msg_id":1}"#, r#"{"msg_id":2}"#, r#"{"msg_id":3}"#]);
        let mut pacer = Pacer::new(&input, ms(5000));
        pacer.next_line(ms(0));
        assert_eq!(pacer.deadline(), Some(ms(2500)), "a slow start");

        pacer.on_output(r#"{"in_reply_to":1}"#);
        pacer.next_line(ms(100));
        assert_eq!(pacer.deadline(), Some(ms(1100)));

        pacer.next_line(ms(2400));
        assert_eq!(pacer.deadline(), Some(ms(2500)), "half of the time at most");
        assert!(pacer.is_done(ms(2500)));
    }

    #[test]
    fn lines_without_msg_id_do_not_wait() {
        let input = lines(&["hello", r#"{"body":{"type":"gossip"}}"#, "[1]"]);
        let mut pacer = Pacer::new(&input, ms(5000));
        for line in &input {
            assert_eq!(pacer.next_line(ms(0)), Some(line.as_str()));
        }
        assert!(pacer.is_done(ms(0)));
        assert_eq!(pacer.next_line(ms(0)), None);
    }
}
