//! Removes System V IPC objects, which outlive their processes.

#![expect(unsafe_code, reason = "nix does not wrap System V IPC")]

/// Removes the object `id` with its control call: `shmctl`, `semctl` or `msgctl`.
pub(crate) fn remove(control_call: i64, id: i64) {
    let command = i64::from(libc::IPC_RMID);
    // SAFETY: this command takes no pointer. It is 0, so it can fill every argument.
    unsafe { libc::syscall(control_call, id, command, command, command) };
}
