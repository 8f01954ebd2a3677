//! Fuzzes the EDN reader. Any input must yield a well-formed history, and any error must have a
//! line number.

#![no_main]

#[expect(dead_code, reason = "the other targets use the rest")]
mod shared;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| shared::fuzz_edn(bytes));
