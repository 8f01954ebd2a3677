//! Tests the verdicts under disk faults. `matrix` combines them with each transport.

use crate::scenarios::composition::set_up;
use crate::scenarios::coverage::{assert_unknown, run_set_server};

/// Returns a server that stores each element twice, and executes `on_damage` if the copies differ
/// or a call fails.
fn server(on_damage: &str) -> String {
    format!(
        "log = os.open('log', os.O_CREAT | os.O_RDWR | os.O_APPEND)\n\
         def words(): return memoryview(os.pread(log, 1 << 16, 0)).cast('q')\n\
         if words()[::2] != words()[1::2]: {on_damage}\n\
         def add(it):\n try: os.write(log, it.to_bytes(8, 'little') * 2), os.fsync(log)\n \
         except OSError: {on_damage}\n\
         serve(add, words)"
    )
}

const FAULT: &str = "[[fault]]\nat_s = 0.7\nfor_s = 0.5\n";

#[test]
fn server_may_stop_but_not_ignore_the_damage() {
    let Some(env) = set_up() else { return };
    for (fault, effect) in [
        ("kind = 'corrupt'", "n0 had a bit flipped at offset"),
        (
            "kind = 'disk-error'\nmode = 'write'",
            "EIO from a write to log",
        ),
        ("kind = 'disk-error'\nmode = 'full'", "ENOSPC"),
        (
            "kind = 'disk-error'\nmode = 'sync'\n[[fault]]\nkind = 'power'\nat_s = 1.1\nfor_s = 0",
            "EIO from a sync",
        ),
    ] {
        let run = |on_damage| run_set_server(&env, &server(on_damage), &format!("{FAULT}{fault}"));
        let (careful, careless) = (run("os.abort()"), run("pass"));
        match fault.contains("corrupt") {
            // No other node can show that the data has survived.
            true => assert_unknown(&careful, "set", "which is allowed"),
            false => assert_eq!(careful["verdict"], "valid", "{careful:#}"),
        }
        assert_eq!(careless["verdict"], "invalid", "{careless:#}");
        assert!(careless.to_string().contains(effect), "{careless:#}");
    }
}

#[test]
fn fault_that_touches_no_file_tests_nothing() {
    let Some(env) = set_up() else { return };
    let verdict = run_set_server(
        &env,
        &server("pass"),
        &format!("{FAULT}kind = 'corrupt'\nfile = '.wal'"),
    );
    assert_unknown(&verdict, "coverage", "touched no file");
}

#[test]
fn corruption_does_not_follow_a_link_out_of_the_node() {
    let Some(env) = set_up() else { return };
    env.write("precious", "text");
    let real = env.stdout("realpath precious");
    let code = format!(
        "if not os.path.islink('x'):\n open('x', 'w').write('x'), os.remove('x')\n \
         os.symlink('/.{}', 'x')\nserve()",
        real.trim()
    );
    run_set_server(&env, &code, &format!("{FAULT}kind = 'corrupt'"));
    assert_eq!(env.stdout("cat precious"), "text");
}
