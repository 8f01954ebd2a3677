//! Tests that input past a limit of `docs/reference/limits.md` is refused at once.

use support::require;
use support::test_env::TestEnv;

/// Runs `splitbrain` with little memory and CPU time. It must refuse with the `expected` words.
#[track_caller]
fn assert_refused(env: &TestEnv, args: &str, expected: &str) {
    let output = env.run_shell(&format!(
        "ulimit -d 1500000; ulimit -t 30; splitbrain {args}"
    ));
    let message = Vec::from_iter(output.stderr.split_whitespace()).join(" ");

    assert!(
        matches!(output.exit_code, Some(2 | 65 | 78)),
        "{args}: {output}"
    );
    assert!(message.contains(expected), "{args}: {output}");
}

#[test]
fn option_past_its_limit_is_refused() {
    let env = require!(TestEnv::with_any_clock());
    for (flags, expected) in [
        ("--node-count 2001", "--node-count must be from 1 to 2000"),
        (
            "--concurrency 10001",
            "--concurrency must be from 1 to 10000",
        ),
        ("--rate 1000001", "--rate must be from 0 to 1000000"),
        (
            "--time-limit 10000001",
            "--time-limit must be from 0.001 to 10000000",
        ),
        ("--rounds 1001", "--rounds must be from 1 to 1000"),
        (
            "--key-count 1000001",
            "--key-count must be from 1 to 1000000",
        ),
        (
            "--max-txn-length 1001",
            "--max-txn-length must be from 1 to 1000",
        ),
        (
            "--time-limit 1001 --nemesis kill --nemesis-interval 0.01",
            "--nemesis-interval must be",
        ),
        ("--seeds 1000001", "1..=1000000"),
        ("--jobs 65", "1..=64"),
    ] {
        assert_refused(
            &env,
            &format!("test -w txn-list-append --bin true {flags}"),
            expected,
        );
    }
}

#[test]
fn endless_or_deep_file_is_refused() {
    let env = require!(TestEnv::with_any_clock());
    let nested = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    env.write("deep.toml", &format!("a = {nested}"));
    env.write(
        "deep.jsonl",
        &format!(r#"{{"process":0,"type":"invoke","f":"write","value":{nested}}}"#),
    );
    env.write(
        "deep.edn",
        &format!("{{:process 0, :type :invoke, :f :write, :value {nested}}}"),
    );
    env.assert_succeeds("ln -s /dev/zero zero.toml");

    let size = "the limit on the size of a text file is 64 MiB";
    for (args, expected) in [
        ("grade zero.toml --bin true", size),
        ("campaign zero.toml", size),
        ("grade echo --all . --roster zero.toml", size),
        ("grade deep.toml --bin true", "recursion depth"),
        ("check zero.toml", "longer than the limit of 256"),
        ("check deep.jsonl", "more than 127 levels"),
        ("check deep.edn", "more than 127 levels"),
    ] {
        assert_refused(&env, args, expected);
    }
}

#[test]
fn file_that_asks_for_too_much_is_refused() {
    let env = require!(TestEnv::with_any_clock());
    let item =
        |keys: &str| format!("suite = {{ name = 's', title = 't' }}\n[[item]]\nid = 'a'\n{keys}");
    let run = |keys: &str| item(&format!("kind = 'run'\nworkload = 'echo'\n{keys}"));
    let campaign = |seeds: u32, keys: &str| {
        format!(
            "campaign = {{ name = 'c', seeds = {seeds} }}\n\
             program = [{{ name = 'p', bin = 'true' }}]\n\
             [[run]]\nworkload = 'echo'\n{keys}"
        )
    };
    let process = |keys: &str| {
        format!(
            "scenario.name = 's'\n[[process]]\nname = 'a'\ncommand = 'true'\nphase = 'test'\n{keys}"
        )
    };
    let list = format!("{:?}", Vec::from_iter(1..=40));

    let grade = "grade f.toml --bin true";
    for (text, args, expected) in [
        (run("seeds = 10001"), grade, "10000"),
        (run("points = 1000001"), grade, "1000000"),
        (item("kind = 'suite'\nsuite = 'f.toml'"), grade, "deep"),
        (
            campaign(1, &format!("rate = {list}\nlatency = {list}")),
            "campaign f.toml",
            "1000 combinations",
        ),
        (
            campaign(10_000_000, "rate = [1, 2]"),
            "campaign f.toml",
            "10000000 runs",
        ),
        (process("copies = 101"), "test f.toml", "100"),
    ] {
        env.write("f.toml", &text);
        assert_refused(&env, args, expected);
    }
}
