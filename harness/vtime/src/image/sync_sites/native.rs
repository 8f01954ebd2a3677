//! Finds atomic instructions, and calls of the lock functions in shared libraries.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use gimli::{BaseAddresses, CieOrFde, EhFrame, UnwindSection};
use object::elf::Rela64;
use object::read::elf::Sym;
use object::{LittleEndian, Object, ObjectSection};

use super::{Image, SyncSites, has_prefix, name_at};
use crate::arch::Operation;
use crate::arch::exploration::{find_operations, plt_slot};
use crate::switch::SwitchPoint;

/// The prefixes of the imported functions that synchronize.
const SYNC_FUNCTIONS: &[&str] = &[
    "_ZNSt18condition_variable",
    "_ZNSt3__15mutex",
    "__atomic_",
    "__tsan_atomic",
    "cnd_",
    "mtx_",
    "pthread_barrier_",
    "pthread_cond_",
    "pthread_mutex_",
    "pthread_rwlock_",
    "pthread_spin_",
    "sem_",
];

/// Adds the sites of all functions in `.text`.
pub(super) fn add_sites(image: &Image<'_>, path: &Arc<Path>, found: &mut SyncSites) -> Option<()> {
    let slots = find_sync_slots(image).unwrap_or_default();
    let is_sync = |operation| match operation {
        Operation::Atomic => true,
        Operation::CallThrough(slot) => slots.contains(&slot),
        Operation::Call(target) => image
            .tail(target)
            .and_then(|code| plt_slot(code, target))
            .is_some_and(|slot| slots.contains(&slot)),
    };

    let text = image.file.section_by_name(".text")?;
    let mut previous_end = 0;
    for (start, size) in find_functions(image)? {
        if start >= previous_end
            && let Ok(Some(code)) = text.data_range(start, size)
        {
            previous_end = start.checked_add(size)?;
            for (address, operation) in find_operations(code, start) {
                if is_sync(operation) {
                    found.insert(
                        image,
                        address,
                        SwitchPoint::Instruction(Arc::clone(path), address),
                    );
                }
            }
        }
    }
    Some(())
}

/// Returns the size of each function by its address. The unwind tables survive stripping, and do
/// not cover the constants that assembly code keeps in `.text`.
fn find_functions(image: &Image<'_>) -> Option<BTreeMap<u64, u64>> {
    let section = image.file.section_by_name(".eh_frame")?;
    let bases = BaseAddresses::default().set_eh_frame(section.address());
    let frames = EhFrame::new(section.data().ok()?, gimli::LittleEndian);

    let mut common_entries = BTreeMap::new();
    let mut functions = BTreeMap::new();
    let mut entries = frames.entries(&bases);
    while let Some(entry) = entries.next().ok()? {
        match entry {
            CieOrFde::Cie(common) => {
                common_entries.insert(common.offset(), common);
            }
            CieOrFde::Fde(partial) => {
                let common = common_entries.get(&partial.cie_offset().0)?;
                let function = partial.parse(|_, _, _| Ok(common.clone())).ok()?;
                functions.insert(function.initial_address(), function.len());
            }
        }
    }
    Some(functions)
}

/// Returns the entries of the global offset table that point to [`SYNC_FUNCTIONS`].
fn find_sync_slots(image: &Image<'_>) -> Option<BTreeSet<u64>> {
    let section = |name| image.file.section_by_name(name)?.data().ok();
    let names = section(".dynstr")?;
    let symbols = image.file.elf_dynamic_symbol_table().symbols();

    let mut slots = BTreeSet::new();
    for table in [".rela.plt", ".rela.dyn"].into_iter().filter_map(section) {
        let relocations: &[Rela64<LittleEndian>] = object::pod::slice_from_all_bytes(table).ok()?;
        for relocation in relocations {
            let symbol = symbols.get(relocation.r_sym(LittleEndian, false) as usize)?;
            let name = name_at(names, symbol.st_name(LittleEndian) as usize)?;
            if has_prefix(name, SYNC_FUNCTIONS) {
                slots.insert(relocation.r_offset.get(LittleEndian));
            }
        }
    }
    Some(slots)
}
