//! Tests that one submission cannot fill or hold up its class.

use support::require;

use super::course;
use super::homework::{ECHO, GRADE, SUITE, add_hostile_build, assert_scores, set_up};

#[test]
fn long_response_does_not_fill_the_results() {
    let env = require!(set_up());
    env.write(
        "class/eve/node.py",
        &ECHO.replace("body.get('echo')", "'x' * 300_000"),
    );

    assert_scores(&env, GRADE, &[Some(10), Some(0)]);

    let size = env.file_path("graded/class.json").metadata().unwrap().len();
    assert!(size < 100_000, "{size}");
}

#[test]
fn long_paths_do_not_stop_a_merge() {
    let env = require!(set_up());
    add_hostile_build(
        &env,
        "import os\nfor _ in range(16): os.mkdir('d' * 243); os.chdir('d' * 243)",
    );
    env.write("class/zed/node.py", ECHO);
    assert_scores(&env, GRADE, &[Some(10); 3]);

    let merge = format!(
        "splitbrain grade --merge graded --format json --out {}",
        "m".repeat(250)
    );
    assert_scores(&env, &merge, &[Some(10); 3]);
    env.assert_succeeds("ls m*/submissions/zed/grade.json");
}

#[test]
fn total_time_is_limited() {
    let env = require!(set_up());
    let (header, item) = SUITE.split_once('\n').unwrap();
    let item = item.replace("0.5", "0.01");
    let items = (0..10).map(|number| item.replace("id = 'echo'", &format!("id = 'e{number}'")));
    env.write(
        "suite.toml",
        &format!("{header}\n{}", String::from_iter(items)),
    );
    env.write("class/amy/node.py", "import time\ntime.sleep(1000)");

    let command = format!("{GRADE} --time real --wall-limit 1 --build-limit 1");
    let notes = assert_scores(&env, &command, &[None]);

    assert!(notes.contains("more than 7 s in total"), "{notes}");
}

#[test]
fn message_storm_fails_only_its_item() {
    let env = require!(course::set_up());
    let class = env.run_json("grade gossip-glomers --all storm-class --item 1 --item 3b");
    assert_eq!(course::scores(&class), [("floods.py", 5)]);
    let item = &class["submissions"][0]["grade"]["items"][1];
    assert_eq!(item["verdict"], "invalid");
    assert_eq!(item["cause"], "broadcast: message-storm");
}

#[test]
fn endless_loop_fails_transcripts_by_name() {
    let env = require!(course::set_up());
    let node = env.stdout("cat vector_error20.py");
    let resolve = "if t == \"kv_resolve\":";
    env.write(
        "loops.py",
        &node.replace(
            resolve,
            "while t == 'kv_resolve':\n        pass\n    if False:",
        ),
    );

    let grade =
        env.run_json("grade vector-kv --bin loops.py --item siblings --item resolve --cpu-limit 3");
    assert_eq!(grade["items"][0]["verdict"], "valid", "{grade:#}");
    assert_eq!(grade["items"][1]["kind"], "endless-loop", "{grade:#}");
}
