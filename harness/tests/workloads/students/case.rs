//! Test cases: a program, the flags to run it with, and the expected result.

/// One invocation of `splitbrain test`. Defaults to a short run on three nodes.
pub(crate) struct TestCase {
    /// The name of the program: a key of `patches.toml`, or a path relative to `fixtures/students`.
    pub(crate) program: &'static str,
    pub(crate) workload: &'static str,
    /// Flags that override the defaults.
    pub(crate) flags: Vec<(&'static str, &'static str)>,
    /// The anomaly that must be reported, or `None` for a correct program.
    pub(crate) expected_anomaly: Option<ExpectedAnomaly>,
}

/// The anomaly that a buggy program must trigger.
pub(crate) struct ExpectedAnomaly {
    pub(crate) check: &'static str,
    pub(crate) anomaly: &'static str,
    /// A substring that the anomaly's summary must contain.
    pub(crate) summary_part: &'static str,
}

/// Creates a case for a program that must pass.
pub(crate) fn passing_case(workload: &'static str, program: &'static str) -> TestCase {
    TestCase {
        program,
        workload,
        flags: Vec::new(),
        expected_anomaly: None,
    }
}

/// Creates a case for a program that must fail with `anomaly`, given as `CHECK/KIND`, such as
/// `counter/lost-add`. The anomaly's summary must contain `summary_part`.
pub(crate) fn failing_case(
    workload: &'static str,
    program: &'static str,
    anomaly: &'static str,
    summary_part: &'static str,
) -> TestCase {
    let (check, anomaly) = anomaly.split_once('/').expect("check/anomaly");
    let expected = ExpectedAnomaly {
        check,
        anomaly,
        summary_part,
    };
    TestCase {
        expected_anomaly: Some(expected),
        ..passing_case(workload, program)
    }
}

impl TestCase {
    /// Adds a flag for `splitbrain test`.
    pub(crate) fn flag(mut self, flag: &'static str, value: &'static str) -> Self {
        self.flags.push((flag, value));
        self
    }

    /// Restricts the run to one node.
    pub(crate) fn single_node(self) -> Self {
        self.flag("--node-count", "1")
    }
}
