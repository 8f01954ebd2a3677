//! Last-writer-wins and multi-value registers, whose values carry timestamps or vector clocks.

mod lww_fast_path;
pub(super) mod lww_register;
mod mv_precheck;
pub(super) mod mv_register;
pub(super) mod object;
pub(super) mod spec;
