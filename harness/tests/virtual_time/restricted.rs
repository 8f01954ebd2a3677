//! Tests virtual time in restricted environments: as an unprivileged user, and in a container.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use support::program::Program;
use support::run::{RunBuilder, RunOutput};
use support::{CommandExt, Skip, binary, host, require, splitbrain_via};

/// A command prefix that runs a program as the user `nobody`, without capabilities.
pub(crate) const AS_NOBODY: &[&str] = &[
    "setpriv",
    "--reuid=65534",
    "--regid=65534",
    "--clear-groups",
    "--no-new-privs",
    "--inh-caps=-all",
    "--bounding-set=-all",
];

/// Returns the reference broadcast node, run from a copy of the binary that all users can execute.
/// A script might not work, because its interpreter may be in a private directory.
fn world_executable_node() -> Program {
    let mut program = Program::missing("splitbrain");
    fs::copy(binary(), &program.path).expect("a copy");
    for path in [program.dir(), &program.path] {
        fs::set_permissions(path, fs::Permissions::from_mode(0o777)).expect("permissions");
    }
    program.args = vec!["node".to_owned(), "broadcast".to_owned()];
    program
}

fn run_wrapped(program: &Program, wrapper: &[&str], seed: &str) -> RunOutput {
    let run = RunBuilder::new("broadcast", program)
        .flag("--node-count", "3")
        .flag("--time-limit", "5")
        .flag("--nemesis", "partition,kill,pause")
        .flag("--nemesis-interval", "1")
        .flag("--time", "virtual")
        .flag("--seed", seed)
        .wrapper(wrapper, &program.path);
    let outcome = run.output();
    let _ = fs::remove_dir_all(&outcome.dir);
    outcome
}

fn journal_hash(outcome: &RunOutput) -> &str {
    outcome.document["journal_hash"]
        .as_str()
        .expect("the verdict has a journal hash")
}

#[test]
fn unprivileged_user_gets_same_journal_as_root() {
    require!(host::exact_replay());
    require!(host::root());
    let program = world_executable_node();

    let nobody = run_wrapped(&program, AS_NOBODY, "7");
    nobody.assert_valid();
    assert_eq!(
        nobody.document["determinism"], "exact",
        "{}",
        nobody.document["determinism_reasons"]
    );

    let root = run_wrapped(&program, &[], "7");
    root.assert_valid();
    assert_eq!(journal_hash(&nobody), journal_hash(&root));

    let other_seed = run_wrapped(&program, AS_NOBODY, "8");
    assert_ne!(journal_hash(&nobody), journal_hash(&other_seed));
}

/// Compiles the helper that imitates a container's restrictions, and returns its path.
fn build_container(program: &Program) -> Result<String, Skip> {
    host::virtual_time()?;

    let container = program.dir().join("container");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/container.c");
    let compilation = host::program("cc")?
        .args(["-O1", source, "-o"])
        .arg(&container)
        .status();
    assert!(compilation.expect("failed to run cc").success());
    Ok(container.to_string_lossy().into_owned())
}

/// Runs `splitbrain doctor` under the `wrapper` command and asserts that its output contains all
/// `parts`.
fn assert_doctor_prints(wrapper: &[&str], parts: &[&str]) {
    // Without toolchains, there are no controls to wait for.
    let argv = [wrapper, &["env", "PATH=", binary(), "doctor"]].concat();
    let stdout = splitbrain_via(&argv).env("COLUMNS", "100").capture().stdout;
    let words: Vec<&str> = stdout.split_whitespace().collect();
    let output = words.join(" ");

    for part in parts {
        assert!(output.contains(part), "`{part}` is not in: {output}");
    }
}

#[test]
fn doctor_suggests_docker_flags_for_each_restriction() {
    let program = Program::reference("echo");
    let container = require!(build_container(&program));

    let flag = "In Docker, add --security-opt seccomp=unconfined";
    let addresses = format!("not deterministic. {flag}");
    let namespaces = format!("(Linux 5.12 or later is required). {flag} --security-opt");
    assert_doctor_prints(
        &[&container],
        &["may not be exact", &addresses, &namespaces],
    );

    let strict = [&container, "--without", "ptrace"];
    let tracing = "use --time real, or allow ptrace. In Docker, add --security-opt seccomp=";
    assert_doctor_prints(&strict, &["real time only", "not permitted", tracing]);

    let run = RunBuilder::echo(&program)
        .wrapper(&strict, &program.path)
        .output();
    run.assert_valid();
    assert_eq!(run.document["determinism"], "real");
}

#[test]
fn doctor_and_verdict_report_unsupported_features() {
    let node = Program::reference("echo");

    let run = RunBuilder::echo(&node).output();

    run.assert_valid();
    let reason = run.document["determinism_reasons"].to_string();
    assert_eq!(
        reason.contains("this build for"),
        !vtime::IS_SUPPORTED,
        "{reason}"
    );

    if !vtime::IS_SUPPORTED {
        assert_doctor_prints(
            &[],
            &["real time only", "are not deterministic", "container"],
        );
        let virtual_run = RunBuilder::echo(&node).flag("--time", "virtual").output();
        assert_eq!(virtual_run.exit_code, Some(2));
    }

    if !sandbox::IS_SUPPORTED {
        assert_doctor_prints(
            &[],
            &[
                "none (not isolated: everything)",
                "without memory, process or file limits",
            ],
        );
        assert_eq!(run.document["sandbox"], "none");
        let sandboxed_run = RunBuilder::echo(&node).flag("--sandbox", "on").output();
        assert_eq!(sandboxed_run.exit_code, Some(78));
    }
}

#[test]
fn container_run_reports_reduced_determinism() {
    let program = world_executable_node();
    let container = require!(build_container(&program));
    let mut wrapper: Vec<&str> = Vec::new();
    if host::is_root() {
        wrapper.extend(AS_NOBODY);
    }
    wrapper.push(&container);

    let first = run_wrapped(&program, &wrapper, "7");

    first.assert_valid();
    assert_eq!(first.document["time_mode"], "virtual");
    assert_eq!(first.document["determinism"], "virtual");
    let reason = first.document["determinism_reasons"].to_string();
    assert!(reason.contains("memory addresses vary"), "{reason}");

    // The node's output does not depend on addresses, so the journal is still reproducible.
    let second = run_wrapped(&program, &wrapper, "7");
    assert_eq!(journal_hash(&first), journal_hash(&second));
}
