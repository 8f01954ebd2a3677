//! Groups of flags that several commands share, and parsers for flag values.

pub(super) mod color_when;
pub(super) mod format;
pub(super) mod model_name;
pub(super) mod option_flags;
pub(super) mod program_args;
pub(super) mod report_flags;
pub(super) mod rerun_program;
pub(super) mod run_flags;
pub(super) mod strictness;
