//! Tests the verdicts under disk faults. `matrix` combines them with each transport.

use support::require;

use crate::scenarios::composition::set_up;
use crate::scenarios::coverage::{assert_unknown, run_set_server};

/// Returns a server that fills a block with copies of each element, and executes `on_damage` if the
/// copies differ or a call fails.
fn server(on_damage: &str) -> String {
    format!(
        "
log = os.open('log', os.O_CREAT | os.O_RDWR | os.O_APPEND)
def words():
    return memoryview(os.pread(log, 1 << 20, 0)).cast('q')
if words()[::2] != words()[1::2]:
    {on_damage}
def add(element):
    try:
        os.write(log, element.to_bytes(8, 'little') * 512)
        os.fsync(log)
    except OSError:
        {on_damage}
serve(add, words)"
    )
}

const FAULT: &str = "[[fault]]\nat = 0.7\nfor = 0.5\n";

#[test]
fn server_may_stop_but_not_ignore_the_damage() {
    let env = require!(set_up());
    let failed_sync_then_power_loss = "
        kind = 'disk-error'
        mode = 'sync'

        [[fault]]
        kind = 'power'
        at = 1.1
        for = 0";

    for (fault, effect) in [
        ("kind = 'corrupt'", "n0 had a bit flipped at offset"),
        (
            "kind = 'disk-error'\nmode = 'write'",
            "EIO from a write to log",
        ),
        ("kind = 'disk-error'\nmode = 'full'", "ENOSPC"),
        (failed_sync_then_power_loss, "EIO from a sync"),
    ] {
        let tables = format!("{FAULT}{fault}");
        let careful = run_set_server(&env, &server("os.abort()"), &tables);
        let careless = run_set_server(&env, &server("pass"), &tables);

        if fault.contains("corrupt") {
            // No other node can show that the data has survived.
            assert_unknown(&careful, "set", "stopped serving after a disk fault");
        } else {
            assert_eq!(careful["verdict"], "valid", "{careful:#}");
        }
        assert_eq!(careless["verdict"], "invalid", "{careless:#}");
        assert!(careless.to_string().contains(effect), "{careless:#}");
    }
}

#[test]
fn fault_that_touches_no_file_tests_nothing() {
    let env = require!(set_up());
    let fault = format!("{FAULT}kind = 'corrupt'\nfile = '.wal'");

    let verdict = run_set_server(&env, &server("pass"), &fault);

    assert_unknown(&verdict, "coverage", "touched no file");
}

#[test]
fn corruption_does_not_follow_a_link_out_of_the_node() {
    let env = require!(set_up());
    env.write("precious", "text");
    let target = env.stdout("realpath precious");
    let code = format!(
        "
if not os.path.islink('link'):
    open('link', 'w').write('x')
    os.remove('link')
    os.symlink('/.{}', 'link')
{}",
        target.trim(),
        server("pass")
    );
    let fault = format!("{FAULT}kind = 'corrupt'\nfile = 'link'");

    let verdict = run_set_server(&env, &code, &fault);

    // The fault has run, and has found only the link.
    assert_unknown(&verdict, "coverage", "touched no file");
    assert_eq!(env.stdout("cat precious"), "text");
}
