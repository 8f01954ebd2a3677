//! Groups of flags that several commands share, and parsers for flag values.

pub(super) mod level_name;
pub(super) mod limit_flags;
pub(super) mod model_name;
pub(super) mod report_flags;
pub(super) mod run_flags;
pub(super) mod strictness;
