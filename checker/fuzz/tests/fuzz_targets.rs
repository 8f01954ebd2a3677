//! Runs the invariant checks of the fuzz targets as property tests on random bytes.

use proptest::prelude::*;

fn any_bytes(max_len: usize) -> impl Strategy<Value = Vec<u8>> {
    prop::collection::vec(any::<u8>(), 0..max_len)
}

proptest! {
    #[test]
    fn parsers_handle_arbitrary_bytes(bytes in any_bytes(100)) {
        checker_fuzz::fuzz_json_lines(&bytes);
        checker_fuzz::fuzz_edn(&bytes);
        checker_fuzz::fuzz_diagram(&bytes);
    }

    /// The search takes exponential time, so longer inputs are left to the fuzzer.
    #[test]
    fn fast_paths_agree_with_search(bytes in any_bytes(50)) {
        checker_fuzz::fuzz_checker(&bytes);
    }
}

#[test]
fn set_without_a_completed_read_may_be_unknown() {
    checker_fuzz::fuzz_checker(&[109, 85, 117, 0, 0, 117, 116, 232, 97, 111, 85]);
}
