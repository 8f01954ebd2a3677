//! Patches applied to a program's memory after exec, as pure functions over bytes.
//!
//! - `stack`: the initial stack and its auxiliary vector.
//! - `vdso`: locates the vDSO functions that would read clocks without the tracer noticing.
//! - `page`: the clock page, which replaces those functions.
//! - `sites`: system call sites that are patched to avoid a ptrace stop.
//! - `elf`, `pclntab`: read executables, and the function table of Go.
//! - `go_heap`: locates the count of a Go program's allocations.

mod elf;
pub(crate) mod go_heap;
pub(crate) mod page;
pub(crate) mod pclntab;
pub(crate) mod sites;
pub(crate) mod stack;
pub(crate) mod sync_sites;
pub(crate) mod vdso;
