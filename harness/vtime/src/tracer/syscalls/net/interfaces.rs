//! Handles the `ioctl` requests that describe network interfaces. See netdevice(7).

use std::mem::offset_of;

use super::{NetResult, write_memory};
use crate::model::interfaces::{self, IFREQ_BYTES, Interface};
use crate::tracer::World;
use crate::tracer::syscalls::Syscall;

pub(super) fn ioctl(world: &World, call: &Syscall) -> NetResult {
    let request = u64::from(call.args[1] as u32);
    let argument = call.args[2];
    let host = world.network.host(world.node_index(call.thread));
    let interfaces = interfaces::of_host(host);
    if request == libc::SIOCGIFCONF {
        return list_interfaces(call, &interfaces, argument);
    }

    let ifreq = call.memory.read_array(argument).ok_or(libc::EFAULT)?;
    let interface = interfaces
        .iter()
        .find(|interface| interface.is_selected_by(request, &ifreq))
        .ok_or(libc::ENODEV)?;
    let response = interface.ifreq(request).ok_or(libc::EPERM)?;
    write_memory(call, argument, &response)
}

/// Handles `SIOCGIFCONF`.
fn list_interfaces(call: &Syscall, interfaces: &[Interface], ifconf: u64) -> NetResult {
    // A `struct ifconf` has a length and a buffer. Without a buffer, it asks for the length.
    let capacity = call.memory.read_u32(ifconf).ok_or(libc::EFAULT)? as usize;
    let buffer_field = ifconf + offset_of!(libc::ifconf, ifc_ifcu) as u64;
    let buffer = call.memory.read_u64(buffer_field).ok_or(libc::EFAULT)?;

    let mut list = Vec::new();
    for interface in interfaces {
        if let Some(ifreq) = interface.ifreq(libc::SIOCGIFCONF) {
            list.extend(ifreq);
        }
    }

    if buffer != 0 {
        list.truncate(capacity - capacity % IFREQ_BYTES);
        write_memory(call, buffer, &list)?;
    }
    write_memory(call, ifconf, &(list.len() as u32).to_le_bytes())
}
