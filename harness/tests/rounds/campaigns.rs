//! A default campaign injects what a workload requires its programs to survive, and no more.

use support::{is_nightly, require, sample};

use super::{OLD_ACK_CANCELS, edit, set_up};

/// Returns a campaign with `seeds` runs of each cell, which draw their options as by default.
fn campaign_file(seeds: u64, tables: &str) -> String {
    format!("campaign = {{ name = 'c', seeds = {seeds}, vary = true }}\n{tables}")
}

/// The gate takes a sample of the workloads. `vector-kv` has the most demanding closing round.
#[test]
fn reference_node_of_every_workload_passes() {
    let env = require!(set_up(&[]));
    let mut names = Vec::from_iter(workloads::workload_names());
    if !is_nightly() {
        names.retain(|name| *name != "vector-kv");
        names = sample::select(names, 19);
        names.push("vector-kv");
    }

    let mut tables = String::new();
    for &name in &names {
        let (workload, options) = match name {
            "quorum-kv" => ("quorum-kv-http", ""),
            "txn-rw-register" => (name, "level = 'read-committed'"),
            _ => (name, ""),
        };
        tables += &format!(
            "[[program]]
            name = 'node-{name}'
            bin = 'splitbrain'
            args = ['node', '{name}']
            workloads = ['{workload}']
            [[run]]
            workload = '{workload}'
            {options}\n"
        );
    }
    env.write("c.toml", &campaign_file(sample::count(1, 4), &tables));

    let campaign = env.run_json(&format!(
        "campaign c.toml --jobs 2 --seed {}",
        sample::seed() + 1
    ));

    let cells = campaign["cells"].as_array().expect("cells");
    assert_eq!(cells.len(), names.len());
    for cell in cells {
        assert!(cell["runs"].as_u64() > Some(0), "{cell:#}");
        assert_eq!(cell["invalid"], 0, "{cell:#}");
    }
    // Heavy faults can leave a check of a single run with too little to examine.
    let total = |key| {
        cells
            .iter()
            .filter_map(|cell| cell[key].as_u64())
            .sum::<u64>()
    };
    // Fewer than a tenth of the runs may be UNKNOWN, but one always may.
    assert!(
        10 * total("unknown") < total("runs").max(11),
        "{campaign:#}"
    );
    for control in campaign["controls"].as_array().expect("controls") {
        assert_eq!(control["behaves"], true, "{control:#}");
    }
}

#[test]
fn passing_campaign_names_the_faults_that_it_left_out() {
    let env = require!(set_up(&[]));
    let tables = "program = [{ name = 'mine', bin = './counter.py' }]
        [[run]]
        workload = 'g-counter'\n";
    env.write("c.toml", &campaign_file(2, tables));
    env.write(
        "kill.toml",
        &campaign_file(2, &format!("{tables}nemesis = ['kill']")),
    );

    let left_out = "Not tested: kill and power, which g-counter does not require";
    env.assert_prints("splitbrain campaign c.toml --seed 1", 0, left_out);
    env.assert_exits("splitbrain campaign kill.toml --seed 1 --fail-fast", 1);
}

#[test]
#[ignore = "slow"]
fn campaign_finds_a_write_that_later_ones_would_repair() {
    let env = require!(set_up(&[]));
    edit(&env, "lww-kv.py", &[OLD_ACK_CANCELS]);
    env.assert_prints(
        "splitbrain campaign -w lww-kv --time-budget 10m --jobs 1 --seed 1 --bin lww-kv.py \
         --nemesis partition,loss,duplicate,delay --fail-fast",
        1,
        "diverged",
    );
}

#[test]
fn commands_accept_the_layouts_of_grade() {
    let env = require!(set_up(&["go", "tar"]));
    env.assert_succeeds("tar czf roles.tar.gz quorum-kv; mkdir project; cp counter.py project");

    let flags = ["--dir roles.tar.gz", "--dir quorum-kv", "--bin quorum-kv"];
    for flag in sample::select(flags, 3) {
        env.assert_succeeds(&format!("splitbrain test quorum-kv-overwrite {flag}"));
    }
    env.assert_succeeds("splitbrain test -w g-counter --time-limit 2 --dir project");

    let tables = "program = [{ name = 'mine', dir = 'quorum-kv' }]
        run = [{ workload = 'quorum-kv-overwrite', nemesis = ['delay'] }]";
    env.write("c.toml", &campaign_file(1, tables));
    let campaign = env.run_json("campaign c.toml --seed 1");
    assert_eq!(
        campaign["cells"][0]["baseline_failed"], false,
        "{campaign:#}"
    );
    assert_eq!(campaign["cells"][0]["runs"], 1, "{campaign:#}");
}

#[test]
fn scenario_can_state_the_faults_that_its_programs_must_survive() {
    let env = require!(set_up(&["go"]));
    let tables = "program = [{ name = 'mine', dir = 'quorum-kv' }]
        run = [{ workload = 'quorum-kv-overwrite' }]";
    env.write("c.toml", &campaign_file(2, tables));

    env.assert_prints("splitbrain campaign c.toml", 0, "Not tested: partition");
}
