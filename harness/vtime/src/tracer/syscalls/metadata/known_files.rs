//! The virtual metadata of the files that existed before a run with layers.

use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::time::{Duration, UNIX_EPOCH};

use super::file_key;
use crate::host_time::to_unix_ns;
use crate::model::files::{HostMetadata, VirtualMetadata, Volume, inode_number};
use crate::overlay::shift_time;
use crate::tracer::files::FileView;

/// Enters the files that the overlay has found or copied in the table of observed files. An
/// original and its copy get the same metadata.
pub(super) fn register(files: &mut FileView) {
    for file in files.overlay.get_mut().take_new_files() {
        let mut key = file_key(&file.metadata);
        if key.created_ns < files.earliest_timestamp_ns() {
            key.created_ns = 0;
        }
        let host = HostMetadata {
            key,
            kind: file.metadata.mode() & libc::S_IFMT,
            size: file.metadata.len(),
            modified_ns: file.metadata.modified().map_or(0, to_unix_ns),
            is_recent: false,
        };

        let name = files.visible_name(file.path.as_os_str().as_bytes());
        let seen = VirtualMetadata {
            volume: Volume::Nodes,
            inode: inode_number(&name, 0),
            created_ns: file.times.created_ns,
            modified_ns: to_unix_ns(file.times.modified),
            changed_ns: file.times.changed_ns,
        };
        files.table.insert_known(host, &name, seen);
    }
}

/// Returns the metadata of an installed file such as a C header, whose time Make compares with
/// those of the layers. Returns `None` for any other file, and in a run without layers.
pub(super) fn installed_metadata(
    files: &FileView,
    host: HostMetadata,
    name: &str,
) -> Option<VirtualMetadata> {
    let is_installed = Volume::of_path(name) == Volume::System
        && host.kind == libc::S_IFREG
        && host.key.created_ns == 0;
    if !is_installed || files.overlay.borrow().is_empty() {
        return None;
    }

    let real = UNIX_EPOCH + Duration::from_nanos(u64::try_from(host.modified_ns).unwrap_or(0));
    let modified_ns = to_unix_ns(shift_time(name.as_ref(), real, true));
    Some(VirtualMetadata {
        volume: Volume::System,
        inode: inode_number(name, 0),
        created_ns: modified_ns,
        modified_ns,
        changed_ns: modified_ns,
    })
}
