//! Tests the clock page's functions by calling them from C.

use std::process::Command;

use support::{host, require};

use crate::arch::tests::run_tool;
use crate::image::page::{PageState, build};

/// A C program that maps the page from a file, calls its functions and prints the results.
const CALLER_SOURCE: &str = r#"
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
int main(int argc, char **argv) {
    void *at = mmap((void *)0x20000, 4096, 7, MAP_PRIVATE | MAP_FIXED, open(argv[1], O_RDONLY), 0);
    if (at != (void *)0x20000) return 1;
    char *code = (char *)at + 0x200;
    struct timespec t; struct timeval v; struct timezone z = {5, 6}; unsigned cpu = 9, node = 9;
    for (int clock = 0; clock < 12; clock++) {
        if (clock == 2 || clock == 3) continue;
        int result = ((int (*)(int, struct timespec *))code)(clock, &t);
        printf("%d %d %ld.%09ld\n", clock, result, t.tv_sec, t.tv_nsec);
    }
    int result = ((int (*)(struct timeval *, struct timezone *))(code + 0xb0))(&v, &z);
    printf("%d %ld.%06ld %d %d\n", result, v.tv_sec, v.tv_usec, z.tz_minuteswest, z.tz_dsttime);
    time_t also, seconds = ((time_t (*)(time_t *))(code + 0x128))(&also);
    printf("%ld %ld\n", seconds, also);
    result = ((int (*)(unsigned *, unsigned *, void *))(code + 0x180))(&cpu, &node, 0);
    printf("%d %u %u\n", result, cpu, node);
    printf("%ld\n", ((long (*)(void *, long, int))(code + 0x1c0))(0, 0, 0));
    result = ((int (*)(int, struct timespec *))code)(3, &t);
    printf("%d %d\n", result, t.tv_sec < 100);
    result = ((int (*)(int, struct timespec *))code)(0, &t);
    int later = ((int (*)(struct timeval *, struct timezone *))(code + 0xb0))(&v, 0);
    seconds = ((time_t (*)(time_t *))(code + 0x128))(0);
    time_t real = 1750000000;
    printf("%d %d %d %d %d\n", result, later, t.tv_sec > real, v.tv_sec > real, seconds > real);
    return 0;
}
"#;

#[test]
fn page_functions_behave_like_the_vdso() {
    let directory = tempfile::tempdir().expect("a directory");
    let path = |name: &str| directory.path().join(name);
    std::fs::write(path("caller.c"), CALLER_SOURCE).expect("failed to write the source");

    let offsets =
        std::array::from_fn(|clock| 1_700_000_000_000_000_000 + clock as u64 * 1_000_000_000);
    let state = PageState {
        local_ns: 500_000_000,
        limit_ns: 500_011_000,
        ..PageState::default()
    };
    std::fs::write(path("page"), &build(state, &offsets)[..]).expect("failed to write the page");

    let mut cc = require!(host::program("cc"));
    cc.arg("-O1")
        .arg(path("caller.c"))
        .arg("-o")
        .arg(path("caller"));
    run_tool(&mut cc);

    let output = run_tool(Command::new(path("caller")).arg(path("page")));
    let expected = "0 0 1700000000.500001000\n\
                    1 0 1700000001.500001001\n\
                    4 0 1700000004.500002000\n\
                    5 0 1700000005.500003000\n\
                    6 0 1700000006.500004000\n\
                    7 0 1700000007.500005000\n\
                    8 0 1700000008.500006000\n\
                    9 0 1700000009.500007000\n\
                    10 0 1700000010.500008000\n\
                    11 0 1700000011.500009000\n\
                    0 1700000000.500010 0 0\n\
                    1700000000 1700000000\n\
                    0 0 0\n\
                    -38\n\
                    0 1\n\
                    0 0 1 1 1\n";
    assert_eq!(String::from_utf8_lossy(&output.stdout), expected);
}
