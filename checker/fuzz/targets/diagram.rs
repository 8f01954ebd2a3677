//! Fuzzes the reader for ASCII timeline notation. Any input must yield a well-formed history, and
//! any error must have a line number.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| checker_fuzz::fuzz_diagram(bytes));
