//! Thin, checked system call wrappers that contain no policy. All `unsafe` code is here or in
//! `arch`.

pub(crate) mod affinity;
pub(crate) mod executable;
pub(crate) mod fd;
pub(crate) mod ipc;
pub(crate) mod launch;
pub(crate) mod procfs;
pub(crate) mod trace;
pub(crate) mod watchdog;
