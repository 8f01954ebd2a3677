//! Conditions that both the seccomp filter and the tracer can evaluate.

/// The features of a run for which further calls are trapped.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Features {
    pub(crate) has_hosts: bool,
    pub(crate) has_disks: bool,
    pub(crate) explores: bool,
    pub(crate) is_precise: bool,
}

/// A condition on a system call. An argument is given by its index. Except in a pointer, only its
/// low 32 bits count.
#[derive(Clone, Copy)]
pub(super) enum Condition {
    Always,
    Never,
    /// The nodes are on a network of hosts.
    OnNetwork,
    /// Disks are simulated.
    WithDisks,
    /// Schedules are explored.
    Exploring,
    /// The argument has this value.
    Equals(usize, i32),
    /// The argument has one of these values, of which there is at least one.
    OneOf(usize, &'static [i32]),
    /// The argument is at least this large.
    AtLeast(usize, u32),
    /// The argument has this flag.
    HasFlag(usize, i32),
    /// The argument is a null pointer.
    IsNull(usize),
    Not(&'static Condition),
    All(&'static [Condition]),
    Any(&'static [Condition]),
}

impl Condition {
    /// Returns whether the condition holds for a call with these arguments.
    pub(super) fn holds(self, features: Features, args: &[u64; 6]) -> bool {
        self.evaluate(features, Some(args)) == Some(true)
    }

    /// Returns the value of the condition, or `None` if it depends on the arguments.
    pub(super) fn constant_value(self, features: Features) -> Option<bool> {
        self.evaluate(features, None)
    }

    /// Evaluates the condition in three-valued logic, in which `None` stands for unknown.
    fn evaluate(self, features: Features, args: Option<&[u64; 6]>) -> Option<bool> {
        let value = match self {
            Self::Always => true,
            Self::Never => false,
            Self::OnNetwork => features.has_hosts,
            Self::WithDisks => features.has_disks,
            Self::Exploring => features.explores,
            Self::Equals(index, value) => args?[index] as i32 == value,
            Self::OneOf(index, values) => values.contains(&(args?[index] as i32)),
            Self::AtLeast(index, min) => args?[index] as u32 >= min,
            Self::HasFlag(index, flag) => args?[index] as i32 & flag != 0,
            Self::IsNull(index) => args?[index] == 0,
            Self::Not(inner) => !inner.evaluate(features, args)?,
            Self::All(parts) => !any_evaluates_to(false, parts, features, args)?,
            Self::Any(parts) => any_evaluates_to(true, parts, features, args)?,
        };
        Some(value)
    }
}

/// Returns whether one of `parts` has the value `wanted`, or `None` if that is unknown.
fn any_evaluates_to(
    wanted: bool,
    parts: &[Condition],
    features: Features,
    args: Option<&[u64; 6]>,
) -> Option<bool> {
    let mut result = Some(false);
    for part in parts {
        match part.evaluate(features, args) {
            Some(value) if value == wanted => return Some(true),
            Some(_) => {}
            None => result = None,
        }
    }
    result
}
