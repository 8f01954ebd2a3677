//! Builds histories in JSON Lines.

/// Formats one line of a history. `value` is JSON.
pub(super) fn event(process: u32, kind: &str, function: &str, value: &str) -> String {
    format!(r#"{{"process":{process},"type":"{kind}","f":"{function}","value":{value}}}"#) + "\n"
}

/// Builds a sequential history from `(function, JSON value)` pairs, with an invocation line and a
/// completion line for each operation.
pub(super) fn history(ops: &[(&str, &str)]) -> String {
    let mut text = String::new();
    for &(function, value) in ops {
        let argument = if function == "read" { "null" } else { value };
        text += &event(0, "invoke", function, argument);
        text += &event(0, "ok", function, value);
    }
    text
}

/// Formats an operation that starts at `start_ns` and takes one millisecond.
pub(super) fn timed_op(process: u32, function: &str, value: &str, start_ns: u64) -> String {
    let timed_event = |kind: &str, value: &str, time_ns: u64| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{function}\",\
             \"value\":{value},\"time\":{time_ns}}}\n"
        )
    };

    let argument = if function == "read" { "null" } else { value };
    timed_event("invoke", argument, start_ns) + &timed_event("ok", value, start_ns + 1_000_000)
}

/// Builds a history of concurrent adds, and a read that matches no subset sum of them.
pub(super) fn subset_sum_history() -> String {
    const ADD_COUNT: u32 = 16;
    let delta = |process: u32| 2 * 3_u64.pow(process);
    let reader = ADD_COUNT;
    let odd_total = delta(ADD_COUNT - 1) + 1;

    let mut text = String::new();
    for process in 0..ADD_COUNT {
        text += &event(process, "invoke", "add", &delta(process).to_string());
    }
    text += &event(reader, "invoke", "read", "null");
    text += &event(reader, "ok", "read", &odd_total.to_string());
    for process in 0..ADD_COUNT {
        text += &event(process, "ok", "add", &delta(process).to_string());
    }
    text
}

/// Builds `count` writes by two processes, which alternate if `overlap` is 0, and overlap if it
/// is 1. Values repeat, so no fast path applies.
pub(super) fn repeated_writes(count: u32, overlap: u32) -> String {
    let write = |index: u32, kind: &str| {
        let value = if index % 4 < 2 { index / 2 % 3 } else { 7 };
        event(index % 2, kind, "write", &value.to_string())
    };

    let mut text = String::new();
    for index in 0..count + overlap {
        if index < count {
            text += &write(index, "invoke");
        }
        if index >= overlap {
            text += &write(index - overlap, "ok");
        }
    }
    text
}
