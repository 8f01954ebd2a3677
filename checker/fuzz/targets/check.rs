//! Fuzzes the checker. Fast paths and the search must agree on small histories, and their witnesses
//! must be valid.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| checker_fuzz::fuzz_checker(bytes));
