//! Reference solutions for the exercises. They are written in Python so that teachers can read and
//! change them.

use serde_json::Value;

macro_rules! programs {
    ($($name:literal,)+) => {
        const PROGRAMS: &[(&str, &str)] = &[$(
            ($name, include_str!(concat!("../../programs/exercises/", $name, ".py"))),
        )+];
    };
}

programs! {
    "ack-queue",
    "hash-ring",
    "heartbeats",
    "lamport-clock",
    "leader-election",
    "lease",
    "lock",
    "or-set",
    "rate-limiter",
    "replicated-log",
    "saga",
    "two-phase-commit",
}

/// Returns the reference solution of an exercise, bundled with its `node` module as one script for
/// `python3 -c`. Returns `None` if there is no such exercise.
#[must_use]
pub fn exercise_program(name: &str) -> Option<String> {
    let (_, program) = PROGRAMS.iter().find(|(exercise, _)| *exercise == name)?;
    // The JSON encoding of the source serves as a Python string literal.
    let module = Value::from(include_str!("../../programs/exercises/node.py"));
    Some(format!(
        "import sys\nsys.modules['node'] = type(sys)('node')\n\
         exec({module}, vars(sys.modules['node']))\n{program}"
    ))
}
