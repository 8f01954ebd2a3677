//! Locates `gcController.totalAlloc`, in which Go 1.19 and later count the allocated bytes.
//!
//! `go test` strips the symbols of variables, so the address comes from the code that updates it.

use object::Object;

use super::elf::Image;
use super::pclntab::Module;
use crate::arch::exploration::find_atomic_counter;

/// The counter of one executable.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeapCounterSite {
    /// The distance from the entry point to the counter, which wraps around.
    pub(crate) offset: u64,
    pub(crate) has_race_detector: bool,
}

impl HeapCounterSite {
    /// Searches the contents of an executable, in time linear in its size.
    pub(crate) fn find(bytes: &[u8]) -> Option<Self> {
        let image = Image::parse(bytes)?;
        let module = Module::find(&image)?;
        let find_function = |name: &[u8]| module.functions().find(|function| function.name == name);

        // The counter is the only global variable that this function adds to.
        let refill = find_function(b"runtime.(*mcache).refill")?;
        let address = find_atomic_counter(refill.code, refill.address)?;
        Some(Self {
            offset: address.wrapping_sub(image.file.entry()),
            has_race_detector: find_function(b"runtime.racefuncenter").is_some(),
        })
    }
}
