//! A server has the ports that it would have on Linux, and may respond in any legal way.

use support::require;

use super::{assert_verdict, set_up};

#[test]
fn port_in_time_wait_needs_reuseaddr_a_minute_or_a_power_loss() {
    let env = require!(set_up(&[]));
    let hint = "Set SO_REUSEADDR before bind";
    env.assert_prints("splitbrain test restart.toml --seed 1", 1, hint);
    env.assert_prints("splitbrain test --seed 1 -- python3 rebind.py", 1, hint);

    env.assert_succeeds(
        "sed 's/\"kill\"/\"power\"/' restart.toml > power.toml
         sed '$i __import__(\"time\").sleep(61)' rebind.py > patient.py
         sed -i 's/^s.bind/s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1); &/' server.py",
    );
    assert_verdict(&env, "test restart.toml --seed 1", "valid");
    assert_verdict(&env, "test --seed 1 -- python3 patient.py", "valid");
    env.assert_succeeds("cp $FIXTURES/simulation/server.py .");
    assert_verdict(&env, "test power.toml --seed 1", "valid");
}

#[test]
fn msync_rejects_an_address_within_a_page() {
    let env = require!(set_up(&[]));
    let flush = "splitbrain test -- python3 -c 'import mmap; mmap.mmap(-1, 4096).flush";
    env.assert_succeeds(&format!("{flush}(0, 8)'"));
    env.assert_prints(&format!("{flush}(8, 8)'"), 1, "Invalid argument");
}

#[test]
fn client_reads_every_legal_response() {
    let env = require!(set_up(&[]));
    let test = "test --node-count 1 --time-limit 1 --rate 10 --seed 1 --bin framing.py -w";
    let styles = "relative dotted authority upper query gzip folded bom chunked continue";
    for style in styles.split(' ') {
        assert_verdict(
            &env,
            &format!("{test} http-counter.toml -- {style}"),
            "valid",
        );
    }

    env.assert_succeeds(
        "sed 's/method =/headers = { Accept-Encoding = \"gzip\" }, &/' \
         http-counter.toml > gzip.toml",
    );
    assert_verdict(&env, &format!("{test} gzip.toml -- gzip"), "valid");
}
