//! Translates between the paths that programs see and the real ones. See `aliases.rs`.
//!
//! `/dev/shm` leads into the node's directory. Its files would outlive a killed program, and the
//! next run with the same seed would reuse their names. So does `/tmp` if the sandbox cannot mount
//! a private one.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use super::fd_probe::socket_inode;
use super::{Syscall, SyscallAction, fail_with, procfs};
use crate::image::page::PATH_ADDRESSES;
use crate::model::files::NODE_SHM_DIR;
use crate::tracer::World;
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
        match (path.strip_prefix("/proc/self/cwd"), self) {
            (Err(_), At(index)) => (call.fd_link(call.int_arg(index)), path),
            (rest, _) => (call.fd_link(libc::AT_FDCWD), rest.unwrap_or(path)),
        }
    }

    /// Makes `path`, the value of this argument, absolute.
    pub(super) fn resolve(self, call: &Syscall, path: &[u8]) -> Option<PathBuf> {
        match self.split(call, path) {
            (_, rest) if rest.is_absolute() => Some(rest.to_owned()),
            (link, rest) => Some(fs::read_link(link).ok()?.join(rest)),
        }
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
        let real = real_path(world, call, *arg, &given).filter(|it| write_path(call, address, it));
        if real.is_some() {
            call.args[arg.index()] = address;
        }
        if address == PATH_ADDRESSES[0] {
            (call.path, call.given_path) = (real.or_else(|| Some(given.clone())), given);
        }
    }
}

/// Translates the path in the address of a `bind` or `connect` call.
pub(super) fn translate_address(world: &World, call: &mut Syscall) {
    translate_socket_address(world, call, 1);
}

/// Translates the destination of a `sendto` call.
pub(super) fn translate_destination(world: &World, call: &mut Syscall) {
    if call.args[4] == 0 {
        return;
    }
    if is_tcp(world, call) {
        // TCP ignores a destination, which the Unix socket behind it would refuse.
        call.args[4..].fill(0);
    } else {
        translate_socket_address(world, call, 4);
    }
}

fn is_tcp(world: &World, call: &Syscall) -> bool {
    let target = fs::read_link(call.fd_link(call.int_arg(0))).unwrap_or_default();
    socket_inode(target.as_os_str().as_bytes())
        .and_then(|it| world.network.socket(it))
        .is_some_and(|it| it.protocol == Protocol::Tcp)
}

fn translate_socket_address(world: &World, call: &mut Syscall, index: usize) -> Option<()> {
    let family = (libc::AF_UNIX as u16).to_le_bytes();
    let length = (call.int_arg(index + 1) as usize).min(size_of::<libc::sockaddr_un>());
    let address = call.memory.read_vec(call.args[index], length)?;
    let path = address.strip_prefix(&family)?.split(|it| *it == 0).next()?;
    let address = [&family[..], &real_path(world, call, Cwd(index), path)?].concat();
    write_path(call, PATH_ADDRESSES[0], &address).then(|| {
        (call.args[index], call.args[index + 1]) = (PATH_ADDRESSES[0], address.len() as u64 + 1);
    })
}

/// Writes `path` to one of the [`PATH_ADDRESSES`]. Returns `false` if that is impossible.
pub(super) fn write_path(call: &Syscall, address: u64, path: &[u8]) -> bool {
    path.len() < MAX_PATH_BYTES && call.memory.write(address, &[path, &[0]].concat())
}

fn real_path(world: &World, call: &Syscall, arg: PathArg, path: &[u8]) -> Option<Vec<u8>> {
    if let Some(real) = private_path(world, call, path) {
        return Some(real);
    }
    if path.starts_with(b"/proc/") {
        return procfs::real_path(world, call, b"", path);
    }
    let base = || {
        fs::read_link(arg.split(call, path).0)
            .ok()
            .filter(|_| !matches!(arg, Target))
    };
    if let Some(real) = world
        .aliases()
        .real_descendant(OsStr::from_bytes(path).as_ref(), base)
    {
        return Some(real);
    }
    if matches!(arg, At(index) if call.int_arg(index) != libc::AT_FDCWD)
        && path
            .strip_prefix(b"task/")
            .unwrap_or(path)
            .first()?
            .is_ascii_digit()
    {
        return procfs::real_path(world, call, base()?.as_os_str().as_bytes(), path);
    }
    // A relative path that climbs to the root counts the components of the visible directory.
    if path.starts_with(b"../") {
        let start = base()?;
        let depth = world
            .files
            .visible_name(start.as_os_str().as_bytes())
            .matches('/')
            .count();
        let path = [b"/", path.strip_prefix(&b"../".repeat(depth)[..])?].concat();
        return world.aliases().real_path(&path).or(Some(path));
    }
    world.aliases().real_path(path)
}

/// Returns the real path of a file in `/dev/shm` or in an emulated `/tmp`.
fn private_path(world: &World, call: &Syscall, path: &[u8]) -> Option<Vec<u8>> {
    let index = world.node_index(call.thread);
    let (node, given) = (&world.nodes[index], Path::new(OsStr::from_bytes(path)));
    let below = |dir| {
        path.strip_prefix(dir)
            .filter(|it| matches!(it, [] | [b'/', ..]))
    };
    let (tmp, rest) = match (below(&b"/dev/shm"[..]), below(b"/tmp"), &node.tmp_entries) {
        (Some(rest), ..) => (None, rest),
        (_, Some(rest), Some(shared)) if !shared.iter().any(|it| given.starts_with(it)) => {
            (Some(format!("tmp-{index}-{}", node.start_count)), rest)
        }
        _ => return None,
    };
    let mut dir = node.shm_parent.as_ref().unwrap_or(&node.directory).clone();
    for name in [NODE_SHM_DIR].into_iter().chain(tmp.as_deref()) {
        // The node may have planted a link. If this fails, the tracee's system call fails too.
        let _result = (!dir.is_symlink()).then(|| fs::create_dir(dir.join(name)));
        dir.push(name);
    }
    Some([dir.as_os_str().as_bytes(), rest].concat())
}

/// Emulates `getcwd`.
pub(super) fn getcwd(world: &mut World, call: &Syscall) -> SyscallAction {
    let real = fs::read_link(call.fd_link(libc::AT_FDCWD)).unwrap_or_default();
    let visible = world
        .aliases()
        .visible_path(&real.into_os_string().into_vec());
    match visible.filter(|it| !it.ends_with(b" (deleted)")) {
        None => SyscallAction::PassThrough,
        Some(path) if path.len() as u64 >= call.args[1] => fail_with(libc::ERANGE),
        Some(path) => call.return_bytes(0, &[&path[..], &[0]].concat()),
    }
}

/// Runs `readlink` or `readlinkat`, and translates the target.
pub(super) fn readlink(world: &mut World, call: &Syscall) -> SyscallAction {
    let buffer = call.path_index() + 1;
    let mut args = call.args;
    args[buffer] = PATH_ADDRESSES[1];
    args[buffer + 1] = MAX_PATH_BYTES as u64;
    let result = world.inject(call.thread, call.number, args).unwrap_or(0);
    match usize::try_from(result)
        .ok()
        .and_then(|it| call.memory.read_vec(args[buffer], it))
    {
        Some(target) => call.return_bytes(
            buffer,
            &world
                .aliases()
                .visible_path(&target)
                .or_else(|| procfs::visible_link(world, &target))
                .unwrap_or(target),
        ),
        None => SyscallAction::Return(result),
    }
}
