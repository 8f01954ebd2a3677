//! Fuzzes the checker. Fast paths and the search must agree on small histories, and their witnesses
//! must be valid.

#![no_main]

#[expect(dead_code, reason = "the other targets use the rest")]
mod shared;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| shared::fuzz_checker(bytes));
