//! Conformance tests: programs behave under virtual time as they do on real Linux, with exact
//! timing.
//!
//! Most C programs in `programs/` run twice under each of several world configurations. Both runs
//! must produce the same bytes at the same times. A program's expected output is in `NAME.txt` next
//! to its source. It writes the same output on a real machine, provided that the machine's timing
//! is accurate enough.

mod disks;
mod faults;
mod files;
mod go_runtime;
mod kernel;
mod lifecycle;
mod randomness;
mod relay;
mod run;
mod sockets;
mod unsupported;
mod waits;
