//! The contexts and the unreaped requests of Linux AIO in one process.

use std::collections::{BTreeMap, VecDeque};

use super::footprint::{ENTRY_BYTES, Footprint};
use crate::command::TimeNs;

/// Limit on the requests of all contexts, which is the default of `fs.aio-max-nr`.
const MAX_REQUESTS: usize = 65_536;

/// Linux gives every context room for about this many requests, whatever was asked for.
const MIN_CAPACITY: usize = 128;

/// The fields of a `struct io_event`.
pub(crate) type IoEvent = [u64; 4];

/// A request whose result is known, but not due yet.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Request {
    pub(crate) context: u64,
    pub(crate) event: IoEvent,
    /// The eventfd that counts the completion.
    pub(crate) eventfd: Option<i32>,
}

#[derive(Debug, Default)]
pub(crate) struct Context {
    capacity: usize,
    in_flight: usize,
    pub(crate) completed: VecDeque<IoEvent>,
}

impl Context {
    pub(crate) fn is_full(&self) -> bool {
        self.in_flight + self.completed.len() >= self.capacity
    }
}

/// The contexts of a process, by a number below 512.
#[derive(Debug, Default)]
pub(crate) struct AioState {
    pub(crate) contexts: BTreeMap<u64, Context>,
    /// The requests by their time of completion, and then in the order of submission.
    in_flight: BTreeMap<(TimeNs, u64), Request>,
    submitted: u64,
}

impl AioState {
    /// Creates a context, unless there would be room for too many requests.
    pub(crate) fn create(&mut self, capacity: usize) -> Option<u64> {
        let capacity = capacity.max(MIN_CAPACITY);
        let used: usize = self.contexts.values().map(|context| context.capacity).sum();
        if used + capacity > MAX_REQUESTS {
            return None;
        }
        let id = (0..).find(|id| !self.contexts.contains_key(id))?;
        self.contexts.insert(
            id,
            Context {
                capacity,
                ..Context::default()
            },
        );
        Some(id)
    }

    /// Removes a context, and returns the time at which its last request completes, or 0.
    pub(crate) fn destroy(&mut self, id: u64) -> Option<TimeNs> {
        self.contexts.remove(&id)?;
        let last = self
            .in_flight
            .extract_if(.., |_, request| request.context == id)
            .last();
        Some(last.map_or(0, |((end_ns, _), _)| end_ns))
    }

    pub(crate) fn submit(&mut self, request: Request, end_ns: TimeNs) {
        if let Some(context) = self.contexts.get_mut(&request.context) {
            context.in_flight += 1;
            self.submitted += 1;
            self.in_flight.insert((end_ns, self.submitted), request);
        }
    }

    /// Returns the request that completes next, with that time.
    pub(crate) fn next(&self) -> Option<(TimeNs, Request)> {
        let (&(end_ns, _), &request) = self.in_flight.first_key_value()?;
        Some((end_ns, request))
    }

    pub(crate) fn complete_next(&mut self) {
        if let Some((_, request)) = self.in_flight.pop_first()
            && let Some(context) = self.contexts.get_mut(&request.context)
        {
            context.in_flight -= 1;
            context.completed.push_back(request.event);
        }
    }
}

impl Footprint for AioState {
    fn footprint_bytes(&self) -> usize {
        let completed: usize = self
            .contexts
            .values()
            .map(|context| context.completed.len())
            .sum();
        ENTRY_BYTES * (self.in_flight.len() + completed)
    }
}
