//! Prepares the files of the layers for a system call. See `overlay`.

use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use libc::{AT_SYMLINK_FOLLOW, AT_SYMLINK_NOFOLLOW, O_CREAT, O_EXCL};

use super::table::SYS_FCHMODAT2;
use super::{PathArg, Syscall};
use crate::arch::legacy;
use crate::overlay::{Intent, Usage};
use crate::tracer::World;

/// Prepares the files on `path`, the real form of the argument `arg`. Returns the path that the
/// kernel must get instead, if any.
pub(super) fn prepare(world: &World, call: &Syscall, arg: PathArg, path: &[u8]) -> Option<Vec<u8>> {
    let mut overlay = world.files.overlay.borrow_mut();
    if overlay.is_empty() || path.is_empty() {
        return None;
    }

    let is_link_target = matches!(arg, PathArg::Target);
    // Only the links inside the layers are followed. Any other one needs all of its target now.
    if is_link_target && (!path.starts_with(b"/") || overlay.is_writable(&call.absolute_path()?)) {
        return None;
    }

    let usage = usage(call, arg);
    let replacement = match overlay.resolve(&arg.resolve(call, path)?, usage) {
        Ok(replacement) => replacement,
        Err(error) => {
            world.failures.fail_run(&error);
            None
        }
    };
    // An absolute path would break the restrictions of `openat2`.
    if is_link_target || call.number == libc::SYS_openat2 {
        return None;
    }
    replacement
        .map(PathBuf::into_os_string)
        .map(OsStringExt::into_vec)
}

/// Returns the use that a call makes of the path in `arg`.
fn usage(call: &Syscall, arg: PathArg) -> Usage {
    use Intent::{Change, Execute, Inspect, Move, Remove, Watch};

    let follows_unless_flagged = |index| call.int_arg(index) & AT_SYMLINK_NOFOLLOW == 0;
    let (intent, follows_link) = match call.number {
        _ if matches!(arg, PathArg::Target) => (Move, true),
        legacy::SYS_open | libc::SYS_openat => return open_usage(call.open_flags()),
        libc::SYS_execve => (Execute, true),
        libc::SYS_execveat => (Execute, follows_unless_flagged(4)),
        libc::SYS_inotify_add_watch => (Watch, true),

        legacy::SYS_stat | libc::SYS_statfs | libc::SYS_chdir => (Inspect, true),
        libc::SYS_getxattr | libc::SYS_listxattr => (Inspect, true),
        legacy::SYS_lstat | legacy::SYS_readlink | libc::SYS_readlinkat => (Inspect, false),
        libc::SYS_lgetxattr | libc::SYS_llistxattr => (Inspect, false),
        libc::SYS_newfstatat => (Inspect, follows_unless_flagged(3)),
        libc::SYS_statx => (Inspect, follows_unless_flagged(2)),
        legacy::SYS_access | libc::SYS_faccessat => (access_intent(call), true),
        libc::SYS_faccessat2 => (access_intent(call), follows_unless_flagged(3)),

        legacy::SYS_unlink | legacy::SYS_rmdir | libc::SYS_unlinkat => (Remove, false),
        legacy::SYS_rename | libc::SYS_renameat | libc::SYS_renameat2 => (Move, false),

        legacy::SYS_mkdir | legacy::SYS_mknod | legacy::SYS_symlink => (Change, false),
        libc::SYS_mkdirat | libc::SYS_mknodat | libc::SYS_symlinkat => (Change, false),
        legacy::SYS_link | legacy::SYS_lchown => (Change, false),
        libc::SYS_lsetxattr | libc::SYS_lremovexattr => (Change, false),
        libc::SYS_linkat => (Change, call.int_arg(4) & AT_SYMLINK_FOLLOW != 0),
        libc::SYS_fchownat => (Change, follows_unless_flagged(4)),
        libc::SYS_utimensat | SYS_FCHMODAT2 => (Change, follows_unless_flagged(3)),
        _ => (Change, true),
    };
    Usage {
        intent,
        follows_link,
    }
}

fn open_usage(flags: i32) -> Usage {
    let is_read_only = flags & (libc::O_ACCMODE | O_CREAT | libc::O_TRUNC) == libc::O_RDONLY;
    let is_exclusive = flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL;
    Usage {
        intent: if is_read_only {
            Intent::Read
        } else {
            Intent::Change
        },
        follows_link: flags & libc::O_NOFOLLOW == 0 && !is_exclusive,
    }
}

/// The original is read-only, so only a copy can tell whether a file is writable.
fn access_intent(call: &Syscall) -> Intent {
    if call.int_arg(call.path_index() + 1) & libc::W_OK == 0 {
        Intent::Inspect
    } else {
        Intent::Change
    }
}
