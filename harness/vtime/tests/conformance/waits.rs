//! Tests for blocking on sleeps, threads, timers, file descriptors and signals.

use support::host::{self, Feature};
use support::{Skip, require};
use vtime::{EventKind, Settings};

use crate::run::{
    MAX_DURATION_NS, Program, assert_conforms, collect_output, expected_stdout, run_twice,
    run_until, start_world,
};

#[test]
fn clocks_are_consistent_and_monotonic() {
    require!(host::exact_replay());
    assert_conforms("clocks");
}

#[test]
fn busy_polling_advances_time() {
    assert_conforms("looks");
}

#[test]
fn timed_waits_last_the_requested_duration() {
    assert_conforms("sleeps");
}

#[test]
fn patched_call_sites_are_transparent() {
    assert_conforms("places");
}

/// Without `pidfd_getfd`, every write stops the program, which costs virtual time.
fn buffered_writes() -> Result<(), Skip> {
    host::feature(Feature::PidfdGetfd)
}

#[test]
fn bytewise_writes_cause_few_traps() {
    require!(buffered_writes());
    let program = require!(Program::compile("letters"));
    let mut world = start_world(&Settings::default(), &[program.command(&[])]);
    let mut events = Vec::new();
    run_until(&mut world, &mut events, MAX_DURATION_NS);

    let write_sizes = events.iter().filter_map(|event| match &event.kind {
        EventKind::Stderr(bytes) => Some(bytes.len()),
        _ => None,
    });
    assert_eq!(write_sizes.sum::<usize>(), 10_000);
    let stops = world.stats().traps;
    assert!(stops < 200, "{stops} stops");
}

#[test]
fn clock_reads_without_the_vdso_cause_few_traps() {
    require!(Skip::unless(
        std::env::consts::ARCH == "x86_64",
        "it needs x86-64"
    ));
    let program = require!(Program::compile("raw_clock"));
    let mut world = start_world(&Settings::default(), &[program.command(&[])]);
    let mut events = Vec::new();
    run_until(&mut world, &mut events, MAX_DURATION_NS);

    assert_eq!(collect_output(&world, events).stdout(0), "0\n");
    let stops = world.stats().traps;
    assert!(stops < 200, "{stops} stops");
}

#[test]
fn blocked_read_keeps_its_file_after_close() {
    require!(host::feature(Feature::PidfdGetfd));
    let program = require!(Program::compile("closed"));

    let output = run_twice(&Settings::default(), &program.command(&[]));

    assert_eq!(output.stdout(0), expected_stdout("closed"), "{output:?}");
}

#[test]
fn threads_synchronize() {
    assert_conforms("threads");
}

#[test]
fn timers_notify_through_fds_signals_and_threads() {
    assert_conforms("timers");
}

#[test]
fn signals_interrupt_waits() {
    assert_conforms("signals");
}

#[test]
fn large_write_blocks_on_full_pipe() {
    assert_conforms("pipes");
}

#[test]
fn small_writes_block_on_full_pipe() {
    require!(buffered_writes());
    let program = require!(Program::compile("rooms"));
    let output = run_twice(&Settings::default(), &program.command(&[]));
    assert_eq!(output.stdout(0), expected_stdout("rooms"));
    assert!(!output.is_nondeterministic, "{:?}", output.diagnostics);
}

#[test]
fn siginfo_identifies_sender() {
    assert_conforms("senders");
}

#[test]
fn writer_continues_as_soon_as_a_full_pipe_has_room() {
    assert_conforms("full_pipe");
}

#[test]
fn segv_handler_survives_an_emulated_instruction() {
    assert_conforms("segv");
}

#[test]
fn timers_count_overruns() {
    assert_conforms("overruns");
}

#[test]
fn posix_edge_cases_conform() {
    assert_conforms("forgotten");
}

#[test]
fn blocks_on_locks_semaphores_and_queues() {
    assert_conforms("attempts");
}

#[test]
fn rare_calls_conform() {
    assert_conforms("rare");
}
