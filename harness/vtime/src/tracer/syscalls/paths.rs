//! Translates between the paths that programs see and the real ones. See `aliases.rs`.
//!
//! `/dev/shm` leads into the node's directory. Its files would outlive a killed program, and the
//! next run with the same seed would reuse their names. So does `/tmp` if the sandbox cannot mount
//! a private one.

use std::ffi::OsStr;
use std::fs;
use std::mem::offset_of;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use super::fd_probe::socket_inode;
use super::{Buffer, Syscall, SyscallAction, fail_with, layers, procfs};
use crate::image::page::PATH_ADDRESSES;
use crate::model::files::NODE_SHM_DIR;
use crate::tracer::World;
use crate::tracer::fields::write_u64;
use crate::tracer::network::Protocol;
use PathArg::{At, Cwd, Target};

/// The capacity for a translated path.
const MAX_PATH_BYTES: usize = libc::PATH_MAX as usize;

/// The position of a path among the arguments of a system call.
#[derive(Clone, Copy)]
pub(super) enum PathArg {
    /// The index of a path that is relative to the working directory.
    Cwd(usize),
    /// The index of a directory descriptor, which is followed by the path.
    At(usize),
    /// The target of a new symbolic link, which is the first argument.
    Target,
}

impl PathArg {
    /// Returns the index of the path itself.
    pub(super) fn index(self) -> usize {
        match self {
            Cwd(index) => index,
            At(index) => index + 1,
            Target => 0,
        }
    }

    /// Splits `path` into the link in `/proc` to the directory at which it starts, and the rest.
    pub(super) fn split<'a>(self, call: &Syscall, path: &'a [u8]) -> (PathBuf, &'a Path) {
        let path = Path::new(OsStr::from_bytes(path));
        if let Ok(rest) = path.strip_prefix("/proc/self/cwd") {
            return (call.fd_link(libc::AT_FDCWD), rest);
        }
        (call.fd_link(self.dirfd(call)), path)
    }

    /// Returns the descriptor of the directory at which a relative path starts, or `AT_FDCWD`.
    fn dirfd(self, call: &Syscall) -> i32 {
        match self {
            At(index) => call.int_arg(index),
            Cwd(_) | Target => libc::AT_FDCWD,
        }
    }

    /// Returns the real directory at which `path` starts, or `None` for the target of a link.
    fn base_directory(self, call: &Syscall, path: &[u8]) -> Option<PathBuf> {
        if matches!(self, Target) {
            return None;
        }
        let (link, _) = self.split(call, path);
        fs::read_link(link).ok()
    }

    /// Makes `path`, the value of this argument, absolute.
    pub(super) fn resolve(self, call: &Syscall, path: &[u8]) -> Option<PathBuf> {
        let (link, rest) = self.split(call, path);
        if rest.is_absolute() {
            return Some(rest.to_owned());
        }
        let directory = fs::read_link(link).ok()?;
        Some(directory.join(rest))
    }
}

/// Reads the paths of a call, and points its arguments to the real ones.
pub(super) fn translate(world: &World, call: &mut Syscall) {
    for (arg, address) in call.path_args.iter().zip(PATH_ADDRESSES) {
        let pointer = call.args[arg.index()];
        let Some(given) = call.memory.read_c_string(pointer) else {
            if call.memory.read_vec(pointer, MAX_PATH_BYTES).is_some() {
                call.path_errno = Some(libc::ENAMETOOLONG);
            } else if pointer != 0 {
                call.path_errno = Some(libc::EFAULT);
            }
            continue;
        };

        let mut replacement = None;
        if let Some(real) = real_path(world, call, *arg, &given) {
            let is_written = write_path(call, address, &real);
            if is_written {
                call.args[arg.index()] = address;
                replacement = Some(real);
            }
        }

        let is_first_path = address == PATH_ADDRESSES[0];
        if is_first_path {
            call.path = Some(replacement.unwrap_or_else(|| given.clone()));
            call.given_path = given;
        }
    }
}

/// Translates the path or abstract name in the address of a `bind` or `connect` call.
pub(super) fn translate_address(world: &World, call: &mut Syscall) {
    translate_address_arg(world, call, 1);
}

/// Translates the destination of a `sendto` call.
pub(super) fn translate_destination(world: &World, call: &mut Syscall) {
    const DEST_ADDR: usize = 4;
    if call.args[DEST_ADDR] == 0 {
        return;
    }
    if is_tcp(world, call) {
        // TCP ignores a destination, which the Unix socket behind it would refuse.
        call.args[DEST_ADDR..].fill(0);
    } else {
        translate_address_arg(world, call, DEST_ADDR);
    }
}

/// Translates the destination of a `sendmsg` call, in a copy of its header.
pub(super) fn translate_message(world: &World, call: &mut Syscall) {
    // A `struct msghdr` starts with a pointer and a length, like an `iovec`.
    let header = call.args[1];
    let given = match call.read_iovecs(header, 1).as_deref() {
        Ok(&[name]) if name.address != 0 => name,
        _ => return,
    };
    let real = if is_tcp(world, call) {
        Some(Buffer::default())
    } else {
        real_socket_address(world, call, given)
    };
    if let Some(copy) = real.and_then(|name| copy_header(call, header, name)) {
        call.args[1] = copy;
    }
}

/// Returns the address of a copy of a `struct msghdr` that has another socket address.
pub(super) fn copy_header(call: &Syscall, header: u64, name: Buffer) -> Option<u64> {
    let mut bytes = call.memory.read_vec(header, size_of::<libc::msghdr>())?;
    write_u64(&mut bytes, offset_of!(libc::msghdr, msg_name), name.address);
    write_u64(
        &mut bytes,
        offset_of!(libc::msghdr, msg_namelen),
        name.length,
    );
    let copy = PATH_ADDRESSES[1];
    call.memory.write(copy, &bytes).then_some(copy)
}

fn is_tcp(world: &World, call: &Syscall) -> bool {
    let target = fs::read_link(call.fd_link(call.int_arg(0))).unwrap_or_default();
    socket_inode(target.as_os_str().as_bytes())
        .and_then(|inode| world.network.socket(inode))
        .is_some_and(|socket| socket.protocol == Protocol::Tcp)
}

fn translate_address_arg(world: &World, call: &mut Syscall, index: usize) {
    if let Some(real) = real_socket_address(world, call, call.buffer_arg(index)) {
        call.args[index] = real.address;
        call.args[index + 1] = real.length;
    }
}

/// Writes the `sockaddr_un` that the kernel must get, unless it is the same as `name`.
fn real_socket_address(world: &World, call: &Syscall, name: Buffer) -> Option<Buffer> {
    let family = (libc::AF_UNIX as u16).to_le_bytes();
    let length = (name.length as u32 as usize).min(size_of::<libc::sockaddr_un>());
    let address = call.memory.read_vec(name.address, length)?;
    let sun_path = address.strip_prefix(&family)?;

    let host = world.network.host_index(world.node_index(call.thread));
    let real = if let Some(substitute) = world.network.unix_names().real_name(host, sun_path) {
        substitute.to_vec()
    } else {
        let given = sun_path.split(|byte| *byte == 0).next()?;
        let mut path = real_path(world, call, Cwd(1), given)?;
        path.push(0);
        path
    };
    let real_address = [&family[..], &real].concat();
    write_path(call, PATH_ADDRESSES[0], &real_address).then_some(Buffer {
        address: PATH_ADDRESSES[0],
        length: real_address.len() as u64,
    })
}

/// Writes `path` to one of the [`PATH_ADDRESSES`]. Returns `false` if that is impossible.
pub(super) fn write_path(call: &Syscall, address: u64, path: &[u8]) -> bool {
    path.len() < MAX_PATH_BYTES && call.memory.write(address, &[path, &[0]].concat())
}

/// Returns the path that the kernel must get in place of `path`, or `None` if they are the same.
fn real_path(world: &World, call: &Syscall, arg: PathArg, path: &[u8]) -> Option<Vec<u8>> {
    let real = resolve_alias(world, call, arg, path);
    layers::prepare(world, call, arg, real.as_deref().unwrap_or(path)).or(real)
}

fn resolve_alias(world: &World, call: &Syscall, arg: PathArg, path: &[u8]) -> Option<Vec<u8>> {
    if let Some(real) = private_path(world, call, path) {
        return Some(real);
    }
    if path.starts_with(b"/proc/") {
        return procfs::real_path(world, call, b"", path);
    }

    let base = || arg.base_directory(call, path);
    let given = Path::new(OsStr::from_bytes(path));
    if let Some(real) = world.aliases().real_descendant(given, base) {
        return Some(real);
    }

    // The descriptor may be a directory in `/proc`, in which numbers are virtual IDs.
    let entry = path.strip_prefix(b"task/").unwrap_or(path);
    if arg.dirfd(call) != libc::AT_FDCWD && entry.first()?.is_ascii_digit() {
        return procfs::real_path(world, call, base()?.as_os_str().as_bytes(), path);
    }

    // A relative path that climbs to the root counts the components of the visible directory.
    if path.starts_with(b"../") {
        let start = base()?;
        if world.files.overlay.borrow().is_writable(&start) {
            return None;
        }
        let visible_start = world.files.visible_name(start.as_os_str().as_bytes());
        let depth = visible_start.matches('/').count();
        let climb = b"../".repeat(depth);
        let absolute = [b"/", path.strip_prefix(climb.as_slice())?].concat();
        return Some(world.aliases().real_path(&absolute).unwrap_or(absolute));
    }
    world.aliases().real_path(path)
}

/// Returns the real path of a file in `/dev/shm` or in an emulated `/tmp`.
fn private_path(world: &World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    let index = world.node_index(call.thread);
    let node = &world.nodes[index];
    let parent = node.shm_parent.as_ref().unwrap_or(&node.directory);
    if let Some(rest) = strip_directory(path, b"/dev/shm") {
        let shm = ensure_subdirectory(parent, NODE_SHM_DIR);
        return Some([shm.as_os_str().as_bytes(), rest].concat());
    }

    let (dir, rest) = split_tmp_dir(path)?;
    let shared_entries = node.tmp_entries.as_ref()?;
    let given = Path::new(OsStr::from_bytes(path));
    let is_shared = shared_entries.iter().any(|entry| given.starts_with(entry));
    if is_shared || world.aliases().real_path(path).is_some() {
        return None;
    }

    let shm = ensure_subdirectory(parent, NODE_SHM_DIR);
    let boot = node.power_lost_ns.unwrap_or(0);
    let name = format!("tmp-{index}-{boot}{}", dir.replace('/', "+"));
    let tmp = ensure_subdirectory(&shm, &name);
    Some([tmp.as_os_str().as_bytes(), rest].concat())
}

/// Splits a path into one of [`sandbox::TMP_DIRS`] and the rest.
pub(super) fn split_tmp_dir(path: &[u8]) -> Option<(&'static str, &[u8])> {
    sandbox::TMP_DIRS
        .into_iter()
        .find_map(|dir| Some((dir, strip_directory(path, dir.as_bytes())?)))
}

/// Returns the rest of a path at or below `directory`, which is empty or starts with a slash.
fn strip_directory<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    let rest = path.strip_prefix(directory)?;
    let is_whole_component = rest.is_empty() || rest.starts_with(b"/");
    is_whole_component.then_some(rest)
}

/// Tries to create the directory `name` in `parent`, and returns its path.
fn ensure_subdirectory(parent: &Path, name: &str) -> PathBuf {
    let path = parent.join(name);
    // The node may have planted a link.
    if !parent.is_symlink() {
        // If this fails, the tracee's system call fails too.
        let _result = fs::create_dir(&path);
    }
    path
}

/// Emulates `getcwd`.
pub(super) fn getcwd(world: &mut World, call: &Syscall) -> SyscallAction {
    let real = fs::read_link(call.fd_link(libc::AT_FDCWD)).unwrap_or_default();
    let Some(mut path) = world.aliases().visible_path(real.as_os_str().as_bytes()) else {
        return SyscallAction::PassThrough;
    };
    if path.ends_with(b" (deleted)") {
        return SyscallAction::PassThrough;
    }

    path.push(0);
    let capacity = call.args[1];
    if path.len() as u64 > capacity {
        return fail_with(libc::ERANGE);
    }
    call.return_bytes(0, &path)
}

/// Runs `readlink` or `readlinkat`, and translates the target.
pub(super) fn readlink(world: &mut World, call: &Syscall) -> SyscallAction {
    let buffer_index = call.path_index() + 1;
    let scratch = PATH_ADDRESSES[1];
    let mut args = call.args;
    args[buffer_index] = scratch;
    args[buffer_index + 1] = MAX_PATH_BYTES as u64;

    let result = world.inject(call.thread, call.number, args).unwrap_or(0);
    let Ok(length) = usize::try_from(result) else {
        return SyscallAction::Return(result);
    };
    let Some(target) = call.memory.read_vec(scratch, length) else {
        return SyscallAction::Return(result);
    };

    let visible = match world.aliases().visible_path(&target) {
        Some(path) => path,
        None => procfs::visible_link(world, &target).unwrap_or(target),
    };
    call.return_bytes(buffer_index, &visible)
}
