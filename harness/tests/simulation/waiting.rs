//! Waiting in a loop is cheap, or the report says where the loop is.

use support::require;

use super::{assert_verdict, set_up};

#[test]
fn sleep_of_length_zero_takes_the_timer_slack() {
    let env = require!(set_up(&["cc"]));
    env.write(
        "wait.c",
        "#include <pthread.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>
static atomic_int done;
static void *later(void *unused) { sleep(1); done = 1; return unused; }
int main(void) {
    pthread_t thread;
    long turns = 0;
    pthread_create(&thread, 0, later, 0);
    for (; !done; turns++) nanosleep(&(struct timespec){0, 0}, 0);
    return turns < 10000 || turns > 20001;
}",
    );
    env.assert_succeeds("cc -pthread wait.c -o wait");

    assert_verdict(&env, "test --seed 1 --verify -- ./wait", "valid");
}

#[test]
fn report_names_the_line_of_a_loop_that_reads_the_clock() {
    let env = require!(set_up(&["cc", "addr2line", "go"]));
    env.write(
        "spin.c",
        "#include <time.h>
int main(void) {
    struct timespec start, now;
    clock_gettime(CLOCK_REALTIME, &start);
    do clock_gettime(CLOCK_REALTIME, &now);
    while (now.tv_sec < start.tv_sec + 3);
}",
    );
    env.write(
        "spin.go",
        "package main
import \"time\"
func main() {
    end := time.Now().Add(2 * time.Second)
    for time.Now().Before(end) {}
}",
    );
    env.assert_succeeds("cc -g spin.c -o spin-c && go build -o spin-go spin.go");

    for (program, line) in [("spin-c", "spin.c:5"), ("spin-go", "spin.go:5")] {
        let run = assert_verdict(&env, &format!("test --seed 1 -- ./{program}"), "valid");
        let expected = format!("in a loop at {line} that only reads the clock");
        assert!(run["warnings"].to_string().contains(&expected), "{run:#}");
    }
}
