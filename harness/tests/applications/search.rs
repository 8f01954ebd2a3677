//! Bugs that short faults at random times do not expose.

use support::require;
use support::test_env::TestEnv;

use super::set_up;

const CAMPAIGN: &str = "splitbrain campaign campaign.toml -j1 --fail-fast";

#[test]
fn campaign_draws_long_outages() {
    let env = require!(TestEnv::with_exact_replay());
    env.assert_succeeds("cp -r $FIXTURES/unobserved/long-outage/. .");

    env.assert_prints(
        CAMPAIGN,
        1,
        "timeouts of 1 s\noutage-error\ngave up in t.py:10",
    );
}

#[test]
fn campaign_pauses_a_test() {
    let env = require!(set_up("paused-holder"));

    env.assert_prints(CAMPAIGN, 1, "the lease expired while it was held");
}

#[test]
fn campaign_aims_at_a_rename() {
    let env = require!(set_up("checkpoint"));

    env.assert_prints(
        &format!("{CAMPAIGN} --out c"),
        1,
        "3 kinds of event\nthe data is gone",
    );
    env.assert_prints(
        "cat c/campaign.json",
        0,
        "\"known_pairs\": 3\n\"kill at server: rename backup.*",
    );
}

#[test]
fn fault_lands_between_two_system_calls() {
    let env = require!(set_up("checkpoint"));
    let test = "splitbrain test app.toml --seed 1 --nemesis kill --nemesis-interval 0.3";

    env.assert_prints(test, 0, "PASS");
    env.assert_prints(
        &format!("{test} --option nemesis_after=rename"),
        1,
        "the data is gone",
    );
    env.assert_prints(
        "splitbrain log --type fault",
        0,
        "kill: server (at `server: rename backup.*`)",
    );
    env.assert_prints("splitbrain replay", 0, "identical");
    env.assert_prints(
        &format!("{test} --option nemesis_after=renmae"),
        3,
        "no event matched `nemesis_after`",
    );
}

/// The kernel retransmits the FIN of a killed process. A machine without power sends none.
#[test]
fn peer_learns_of_a_kill_after_a_partition() {
    let env = require!(set_up("checkpoint"));
    env.write(
        "server.py",
        "import socket\nsocket.create_server(('', 7000)).accept()[0].recv(1)",
    );
    env.write(
        "client.py",
        "import select, socket\n\
         select.select([socket.create_connection(('server', 7000))], [], [])",
    );
    let scenario = env.stdout("cat app.toml");

    for (kind, exit_code, expected) in [("kill", 0, "PASS"), ("power", 1, "did not exit")] {
        env.write(
            "s.toml",
            &format!(
                "fault = [
                    {{ kind = 'isolate', node = 'server', at = 1, for = 3 }},
                    {{ kind = '{kind}', node = 'server', at = 2, for = 1 }},
                ]
                {scenario}
                [[process]]
                name = 'other'
                background = true
                command = ['sleep', '999']"
            ),
        );
        env.assert_prints("splitbrain test s.toml --seed 1", exit_code, expected);
    }
}
