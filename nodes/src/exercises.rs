//! The reference programs of exercises. They are in Python, for teachers to read and change.

use serde_json::Value;

macro_rules! programs {
    ($($name:literal,)+) => {
        const PROGRAMS: &[(&str, &str)] = &[$(
            ($name, include_str!(concat!("../programs/exercises/", $name, ".py"))),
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

/// The program of an exercise with the module that it imports, as one text for `python3 -c`.
#[must_use]
pub fn exercise_program(name: &str) -> Option<String> {
    let (_, program) = PROGRAMS.iter().find(|(other, _)| *other == name)?;
    let module = Value::from(include_str!("../programs/exercises/node.py"));
    Some(format!(
        "import sys\nsys.modules['node'] = type(sys)('node')\n\
         exec({module}, vars(sys.modules['node']))\n{program}"
    ))
}
