//! Deterministic stubs for the files in `/proc` and `/sys` that expose host state.
//!
//! Load, memory usage, CPU time and real IDs differ between runs. Programs use them to size pools
//! and to seed random number generators.

pub(crate) mod contents;
pub(crate) mod external;
#[cfg(test)]
mod tests;

/// The virtual state that a stub reports to the thread that opens it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ProcView {
    /// The number of CPUs visible to programs.
    pub(crate) cpus: u32,
    /// The monotonic clock, in nanoseconds.
    pub(crate) monotonic_ns: u64,
    /// The virtual process ID.
    pub(crate) process: i32,
    /// The virtual ID of the parent process.
    pub(crate) parent: i32,
    /// The virtual thread ID.
    pub(crate) thread: i32,
}

/// The replacement for a path that a tracee opens.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Replacement {
    /// The original path, unchanged.
    Keep,
    /// A file with this content.
    Content(Vec<u8>),
    /// A file that contains a fresh UUID.
    Uuid,
    /// A different path.
    Path(Vec<u8>),
}

/// Returns the replacement for an absolute `path`. `to_real` translates a virtual ID to a real one.
pub(crate) fn find_replacement(
    path: &[u8],
    view: &ProcView,
    to_real: impl Fn(i32) -> Option<i32>,
) -> Replacement {
    let Ok(text) = std::str::from_utf8(path) else {
        return Replacement::Keep;
    };
    let parts: Vec<&str> = text.split('/').filter(|part| !part.is_empty()).collect();
    let content = match &parts[..] {
        ["proc", "sys", "kernel", "random", "uuid"] => return Replacement::Uuid,
        // The JVM writes to this file, which fails in a sandbox.
        ["proc", "self", "coredump_filter"] => return Replacement::Path(b"/dev/null".to_vec()),
        ["proc", "sys", rest @ ..] => contents::sysctl_stub(rest),
        ["proc", "pressure", _] => Some(contents::PRESSURE.to_owned()),
        ["proc", rest @ ..] => match contents::proc_stub(rest, view) {
            Some(content) => Some(content),
            None => return process_replacement(rest, view, to_real),
        },
        ["sys", "devices", "system", "cpu", rest @ ..] => contents::cpu_stub(rest, view.cpus),
        ["sys", "fs", "cgroup", groups @ .., name] => contents::cgroup_stub(groups, name, view),
        _ => None,
    };
    content.map_or(Replacement::Keep, |text| {
        Replacement::Content(text.into_bytes())
    })
}

/// Returns the replacement for a path under `/proc/PID` or `/proc/PID/task/TID`.
fn process_replacement(
    parts: &[&str],
    view: &ProcView,
    to_real: impl Fn(i32) -> Option<i32>,
) -> Replacement {
    let Some((process_dir, rest)) = parts.split_first() else {
        return Replacement::Keep;
    };
    let mut id = match *process_dir {
        "self" => view.process,
        "thread-self" => view.thread,
        number => match number.parse() {
            Ok(id) => id,
            Err(_) => return Replacement::Keep,
        },
    };
    let real = |text: &str| text.parse().ok().and_then(&to_real);
    let mut path = vec!["proc".to_owned(), (*process_dir).to_owned()];
    if let Some(real) = real(process_dir) {
        path[1] = real.to_string();
    } else if process_dir.starts_with(|c: char| c.is_ascii_digit()) {
        return Replacement::Keep;
    }
    let mut file = rest;
    if let ["task", thread, after @ ..] = rest {
        let Some(real) = real(thread) else {
            return Replacement::Keep;
        };
        id = thread.parse().unwrap_or(id);
        path.extend(["task".to_owned(), real.to_string()]);
        file = after;
    }
    if let [name] = file
        && let Some(content) = contents::process_stub(name, id, view)
    {
        return Replacement::Content(content.into_bytes());
    }
    path.extend(file.iter().map(|part| (*part).to_owned()));
    if path[1..] == *parts {
        Replacement::Keep
    } else {
        Replacement::Path(format!("/{}", path.join("/")).into_bytes())
    }
}
