//! Pairs invocations with completions.

use rustc_hash::FxHashMap;

use super::{CommonFunction, History, Origin, Recorded, Val};
use crate::EventKind;
use crate::timed::NEVER;

/// An event of a recorded history.
#[derive(Debug, Clone, Copy)]
pub struct Event<'a> {
    /// Its line, from 1.
    pub line: u32,
    /// The process.
    pub process: Val,
    /// An invocation, or the type of completion.
    pub kind: EventKind,
    /// The function's name.
    pub function: &'a str,
    /// The key of the object, or null.
    pub key: Val,
    /// The argument or the answer.
    pub value: Val,
    /// The time, if recorded.
    pub time_ns: Option<u64>,
    /// Of an invocation: its node and phase.
    pub origin: Origin,
}

/// An event that contradicts those before it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Problem {
    /// The process invokes an operation, but another one is pending since this line.
    StillOpen(u32),
    /// The process completes an operation, but none is pending.
    NotOpen,
    /// The process completes another function than it invoked in this line.
    OtherFunction(u32),
    /// There are more events than there are positions for.
    TooMany,
    /// There are more names of functions than there are numbers for.
    TooManyFunctions,
}

/// Number of functions that are searched linearly.
const MAX_LINEAR: usize = 4;

/// Builds operations from events, one after the other.
#[derive(Debug, Default)]
pub struct HistoryBuilder {
    pub(super) history: History,
    processes: FxHashMap<Val, u32>,
    /// By process: its pending operation.
    open: Vec<Option<u32>>,
    functions: FxHashMap<Box<str>, u16>,
    /// By function.
    common: Vec<CommonFunction>,
    pub(super) position: u32,
}

impl HistoryBuilder {
    /// The interned values so far, to add others.
    pub fn values(&mut self) -> &mut super::Values {
        &mut self.history.values
    }

    /// The history so far. Pending operations are indeterminate.
    #[must_use]
    pub fn so_far(&self) -> &History {
        &self.history
    }

    /// Takes the next event. After a problem the history before it is kept.
    ///
    /// # Errors
    /// When the event contradicts those before it.
    pub fn take(&mut self, event: &Event<'_>) -> Result<(), Problem> {
        if self.position >= NEVER - 1 {
            return Err(Problem::TooMany);
        }
        let process = self.process(event.process);
        match (event.kind, self.open[process as usize]) {
            (EventKind::Invoke, None) => self.begin(event, process)?,
            (EventKind::Invoke, Some(open)) => {
                return Err(Problem::StillOpen(self.op(open).call_line));
            }
            (_, None) => return Err(Problem::NotOpen),
            (_, Some(open)) => self.end(event, process, open)?,
        }
        self.position += 1;
        Ok(())
    }

    /// Takes an event of the nemesis.
    pub fn take_nemesis(&mut self, function: &str) {
        self.history.faults.take(function, self.position);
    }

    fn process(&mut self, name: Val) -> u32 {
        let fresh = self.open.len() as u32;
        let number = *self.processes.entry(name).or_insert(fresh);
        if number == fresh {
            self.open.push(None);
            self.history.processes.push(name);
        }
        number
    }

    fn begin(&mut self, event: &Event<'_>, process: u32) -> Result<(), Problem> {
        let function = self.function(event.function)?;
        let number = self.history.ops.len();
        self.open[process as usize] = Some(number as u32);
        self.history.keys.take(number, event.key);
        self.history.open.change(true);
        if event.origin != Origin::default() {
            self.history.origins.resize(number, Origin::default());
            self.history.origins.push(event.origin);
        }
        self.history.ops.push(Recorded {
            process,
            function,
            common: self.common[usize::from(function)],
            end: EventKind::Info,
            key: event.key,
            argument: event.value,
            answer: Val::NULL,
            call: self.position,
            ret: NEVER,
            call_line: event.line,
            ret_line: 0,
            call_ns: event.time_ns.unwrap_or(0),
            ret_ns: event.time_ns.unwrap_or(0),
        });
        Ok(())
    }

    fn end(&mut self, event: &Event<'_>, process: u32, open: u32) -> Result<(), Problem> {
        let line = self.op(open).call_line;
        if *self.history.functions[usize::from(self.op(open).function)] != *event.function {
            return Err(Problem::OtherFunction(line));
        }
        let op = &mut self.history.ops[open as usize];
        op.end = event.kind;
        op.ret_line = event.line;
        op.ret_ns = event.time_ns.unwrap_or(op.call_ns);
        if event.kind != EventKind::Info {
            op.ret = self.position;
            op.answer = event.value;
            self.history.open.change(false);
        }
        self.open[process as usize] = None;
        Ok(())
    }

    fn op(&self, number: u32) -> &Recorded {
        &self.history.ops[number as usize]
    }

    fn function(&mut self, name: &str) -> Result<u16, Problem> {
        // There are few functions mostly: a linear search is faster than a map.
        let mut first = (0..).zip(self.history.functions.iter().take(MAX_LINEAR));
        if let Some((known, _)) = first.find(|(_, known)| ***known == *name) {
            return Ok(known);
        }
        if let Some(known) = self.functions.get(name) {
            return Ok(*known);
        }
        let fresh = u16::try_from(self.history.functions.len());
        let fresh = fresh.map_err(|_| Problem::TooManyFunctions)?;
        self.history.functions.push(name.into());
        self.common.push(CommonFunction::of(name));
        self.functions.insert(name.into(), fresh);
        Ok(fresh)
    }

    /// The history. Pending operations are indeterminate.
    #[must_use]
    pub fn finish(mut self) -> History {
        self.history.keys.finish();
        self.history
    }
}

/// Explains the problem and its solution; the event is quoted elsewhere.
impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::StillOpen(line) => write!(
                f,
                "This process invokes an operation while its previous one (op {line}) is still \
                 pending. Use a separate process for each concurrent operation, and a new process \
                 number after an `info` completion."
            ),
            Self::NotOpen => f.write_str(
                "This completion has no matching invocation. Either the invocation is missing, or \
                 the operation has already completed.",
            ),
            Self::OtherFunction(line) => write!(
                f,
                "This completion has a different `f` than its invocation (op {line}). The two \
                 must match."
            ),
            Self::TooMany => f.write_str("The history has more than 4 billion events."),
            Self::TooManyFunctions => f.write_str(
                "The history has more than 65,536 distinct values of `f`. Use `f` only for the \
                 function name, and put arguments in `key` and `value`.",
            ),
        }
    }
}

impl std::error::Error for Problem {}

#[cfg(test)]
mod tests {
    use super::*;

    fn begin(builder: &mut HistoryBuilder, process: i64, function: &str) -> Result<(), Problem> {
        builder.take(&Event {
            line: 1,
            process: Val::small(process).expect("small"),
            kind: EventKind::Invoke,
            function,
            key: Val::NULL,
            value: Val::NULL,
            time_ns: None,
            origin: Origin::default(),
        })
    }

    #[test]
    fn functions_have_numbers_however_many_there_are() {
        let mut builder = HistoryBuilder::default();
        let names: Vec<String> = (0..=u16::MAX).map(|n| format!("f{n}")).collect();
        for (process, name) in (0..).zip(names.iter().chain(&names)) {
            assert_eq!(begin(&mut builder, process, name), Ok(()));
        }
        let one_more = begin(&mut builder, -1, "one more");
        assert_eq!(one_more, Err(Problem::TooManyFunctions));
        let history = builder.finish();
        let expected = (0..=u16::MAX).chain(0..=u16::MAX);
        assert!(history.ops.iter().map(|op| op.function).eq(expected));
        assert!(history.functions.iter().map(|name| &**name).eq(&names));
    }

    #[test]
    fn common_functions_have_short_names() {
        let mut builder = HistoryBuilder::default();
        let names = ["read", "r", "write", "w", "cas", "c", "Read", ""];
        for (process, name) in (0..).zip(names) {
            begin(&mut builder, process, name).expect("a beginning");
        }
        let history = builder.finish();
        let common: Vec<CommonFunction> = history.ops.iter().map(|op| op.common).collect();
        let (read, write) = ([CommonFunction::Read; 2], [CommonFunction::Write; 2]);
        let rest = [
            CommonFunction::Cas,
            CommonFunction::Other,
            CommonFunction::Other,
            CommonFunction::Other,
        ];
        assert_eq!(common, [&read[..], &write, &rest].concat());
    }
}
