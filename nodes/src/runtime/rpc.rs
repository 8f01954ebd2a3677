//! Remote calls (RPCs), which are retried until they get a reply.

use std::collections::BTreeMap;

/// The RPCs of one node that are waiting for a reply.
#[derive(Debug, Default)]
pub(crate) struct PendingCalls {
    by_id: BTreeMap<u64, PendingCall>,
}

#[derive(Debug)]
struct PendingCall {
    dest: String,
    line: Vec<u8>,
    retry_ns: u64,
    due_ns: u64,
}

impl PendingCalls {
    /// Registers a call that was just sent as `line`. It is retried every `retry_ns` nanoseconds.
    pub(crate) fn insert(
        &mut self,
        id: u64,
        dest: &str,
        line: Vec<u8>,
        now_ns: u64,
        retry_ns: u64,
    ) {
        let call = PendingCall {
            dest: dest.to_owned(),
            line,
            retry_ns,
            due_ns: now_ns + retry_ns,
        };
        self.by_id.insert(id, call);
    }

    /// Completes the call `id` with a reply from `src`. Returns `false` if the call is not pending
    /// or was sent to a different node.
    pub(crate) fn complete(&mut self, id: u64, src: &str) -> bool {
        let is_callee = self.by_id.get(&id).is_some_and(|call| call.dest == src);
        if is_callee {
            self.by_id.remove(&id);
        }
        is_callee
    }

    /// Cancels a call.
    pub(crate) fn cancel(&mut self, id: u64) {
        self.by_id.remove(&id);
    }

    /// Returns the time of the next retry, or `None` if no call is pending.
    pub(crate) fn next_retry_ns(&self) -> Option<u64> {
        self.by_id.values().map(|call| call.due_ns).min()
    }

    /// Appends the lines of all calls that are due to `out`, and schedules their next retry.
    pub(crate) fn retry_due(&mut self, now_ns: u64, out: &mut Vec<u8>) {
        for call in self.by_id.values_mut() {
            if call.due_ns <= now_ns {
                out.extend_from_slice(&call.line);
                call.due_ns = now_ns + call.retry_ns;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retries_until_callee_replies() {
        let mut calls = PendingCalls::default();
        let mut out = Vec::new();
        calls.insert(7, "n1", b"hello\n".to_vec(), 100, 50);
        calls.retry_due(149, &mut out);
        assert!(out.is_empty());
        calls.retry_due(150, &mut out);
        calls.retry_due(151, &mut out);
        assert_eq!(out, b"hello\n");
        assert_eq!(calls.next_retry_ns(), Some(200));

        assert!(!calls.complete(7, "n2"));
        assert!(calls.complete(7, "n1"));
        assert!(!calls.complete(7, "n1"));
        assert_eq!(calls.next_retry_ns(), None);
    }
}
