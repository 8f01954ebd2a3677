//! Combines each transport with each fault and each command. A broken program must fail, and a
//! correct one must pass.

use support::require;
use support::test_env::TestEnv;
use workloads::fault::Fault;

use super::{TRANSPORTS, check_cells, product, set_up};

/// Runs the scenario without its fault.
const CONTROL: &str = "test s.toml --seed 1 --nemesis=";

/// The arguments of each command. They may use `run`, the first run of `s.toml` that fails, or else
/// the last one.
const COMMANDS: [Case; 5] = [
    Case {
        args: "grade suite.toml --dir . --seed 1",
        correct: (0, "1 / 1"),
        broken: (1, "0 / 1"),
    },
    Case {
        args: "campaign campaign.toml --fail-fast",
        correct: (0, "PASS"),
        broken: (1, "lost-element"),
    },
    Case {
        args: "replay run",
        correct: (0, "identical"),
        broken: (0, "identical"),
    },
    Case {
        args: "check run",
        correct: (0, "PASS"),
        broken: (1, "lost-element"),
    },
    Case {
        args: "shrink run --max-runs 4",
        correct: (65, "PASS"),
        broken: (0, "lost-element"),
    },
];

/// A command, with the exit code and a part of the output for each program.
#[derive(Debug, Clone, Copy)]
struct Case {
    args: &'static str,
    correct: (i32, &'static str),
    broken: (i32, &'static str),
}

/// Returns a bug of `store.py` that only a fault exposes, and the number of nodes for it.
fn bug_for(fault: Fault) -> (&'static str, usize) {
    match fault {
        Fault::Kill | Fault::Restart | Fault::RollingRestart | Fault::Upgrade => ("memory", 1),
        Fault::Power => ("rare-sync", 1),
        Fault::Duplicate => ("list", 2),
        Fault::Corrupt => ("trusting", 3),
        Fault::DiskError | Fault::SlowDisk => ("impatient", 1),
        Fault::Partition
        | Fault::Isolate
        | Fault::Oneway
        | Fault::Loss
        | Fault::Reorder
        | Fault::Delay
        | Fault::Pause
        | Fault::Skew
        | Fault::ClockJump
        | Fault::Wipe => ("hasty", 2),
        Fault::Command => unreachable!("only its scenario can say what a command does"),
    }
}

/// Writes the scenario `s.toml`.
fn write_scenario(env: &TestEnv, transport: &str, fault: Fault, is_broken: bool) {
    let (bug, node_count) = bug_for(fault);
    let template = env.stdout(&format!("rm -rf run* seeds; cat {transport}.toml"));

    let behavior = if is_broken {
        bug
    } else if matches!(fault, Fault::Corrupt | Fault::Wipe) {
        "eager"
    } else {
        "none"
    };
    let options = format!("node_count = {node_count}\nnemesis = ['{fault}']");
    let mut text = template
        .replace("BUG", behavior)
        .replace("node_count = 2", &options);
    if fault == Fault::Wipe {
        // A node that has lost its disk cannot repeat its earlier reads at once.
        env.assert_succeeds("cp $ROOT/workloads/scenarios/servers/final-set.toml .");
        text = text.replace("g-set", "final-set.toml");
    }
    env.write("s.toml", &text);
}

/// Runs `splitbrain`, and returns an error unless it exits with `code` and prints `text`.
fn expect(env: &TestEnv, args: &str, (code, text): (i32, &str)) -> Result<(), String> {
    let output = env.run_shell(&format!("splitbrain {args} 2>&1"));
    if output.exit_code == Some(code) && output.stdout.contains(text) {
        Ok(())
    } else {
        Err(format!(
            "{args}: expected {code} and `{text}`, got {output}"
        ))
    }
}

/// Tests `s.toml`, and leaves the last run in `run`.
fn record_run(env: &TestEnv, is_broken: bool) -> Result<(), String> {
    if !is_broken {
        return expect(env, "test s.toml --seed 1 --out run", (0, "PASS"));
    }
    expect(
        env,
        "test s.toml --seed 1 --seeds 9 --out seeds",
        (1, "-element"),
    )?;
    env.assert_succeeds("ln -s $(ls -d seeds/? | tail -n 1) run");
    Ok(())
}

#[test]
fn every_fault_works_with_every_transport() {
    let env = require!(set_up());

    let mut faults = Fault::ALL.to_vec();
    faults.retain(|&fault| fault != Fault::Command);
    let cells = product(&faults, &TRANSPORTS);
    check_cells(cells, |&(fault, transport)| {
        write_scenario(&env, transport, fault, false);
        if fault == Fault::Duplicate && transport != "stdio" {
            return expect(&env, "test s.toml", (3, "no UDP datagrams"));
        }
        record_run(&env, false)?;

        write_scenario(&env, transport, fault, true);
        // A late thread also exposes `hasty`.
        expect(
            &env,
            &format!("{CONTROL} --option max_stall=1"),
            (0, "PASS"),
        )?;
        record_run(&env, true)
    });
}

#[test]
fn every_command_works_with_every_transport() {
    let env = require!(set_up());
    env.write(
        "suite.toml",
        "suite = { name = 's', title = 't' }\n\
         item = [{ id = 'a', kind = 'run', scenario = 's.toml', seeds = 2 }]",
    );
    env.write(
        "campaign.toml",
        "campaign = { name = 'c', seeds = 4, vary = true }\n\
         run = [{ workload = 's.toml', time_limit = 4 }]",
    );

    let setups = product(&[Fault::Power, Fault::Partition], &TRANSPORTS);
    let cells = product(&setups, &[false, true]);
    check_cells(cells, |&((fault, transport), is_broken)| {
        write_scenario(&env, transport, fault, is_broken);
        record_run(&env, is_broken)?;

        for case in COMMANDS {
            let expected = if is_broken { case.broken } else { case.correct };
            expect(&env, case.args, expected)?;
        }
        Ok(())
    });
}

#[test]
fn crash_points_work_with_every_transport() {
    let env = require!(set_up());
    // A machine without power is silent, so the only client must give up before the run ends.
    let args = format!("{CONTROL} --crash-points=3 --rate 60 --option timeout=300");

    check_cells(TRANSPORTS.into_iter().rev(), |transport| {
        write_scenario(&env, transport, Fault::Power, false);
        expect(&env, &args, (0, "crash-points"))?;

        write_scenario(&env, transport, Fault::Power, true);
        expect(&env, &args, (1, "lost-element"))
    });
}
