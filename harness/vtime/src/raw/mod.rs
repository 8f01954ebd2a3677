//! Thin, checked wrappers around the kernel's calls. They decide nothing. All `unsafe` is here, and
//! in `arch`.

pub(crate) mod descriptors;
pub(crate) mod launch;
pub(crate) mod trace;
pub(crate) mod watch;
