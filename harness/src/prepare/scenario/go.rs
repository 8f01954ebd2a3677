//! Builds the program of a `go run` command in advance. Otherwise the compiler would run under the
//! tracer at every start.

use workloads::Scenario;

/// The flags of `go run` whose value may be a separate argument.
const GO_VALUE_FLAGS: [&str; 7] = [
    "-asmflags",
    "-gcflags",
    "-ldflags",
    "-mod",
    "-modfile",
    "-p",
    "-tags",
];

/// The two commands that replace `go run`.
struct GoRun {
    build: Vec<String>,
    run: Vec<String>,
}

/// Returns the commands that build a process with these `build` and `command` keys.
pub(super) fn build_commands(build: &[String], command: &[String]) -> Vec<Vec<String>> {
    let go_run = split_go_run(command);
    // A build that discards its output only serves to report compile errors.
    let discards_output = is_build(build) && build.iter().any(|arg| arg == "/dev/null");
    let is_redundant = discards_output && go_run.is_some();

    let mut commands = Vec::new();
    if !build.is_empty() && !is_redundant {
        commands.push(build.to_vec());
    }
    if let Some(go_run) = go_run {
        commands.push(go_run.build);
    }
    commands
}

/// Returns whether `scenario` runs `go build`. With `has_bin`, its background processes do not.
pub(crate) fn has_go_build(scenario: &Scenario, has_bin: bool) -> bool {
    scenario
        .processes
        .iter()
        .filter(|process| !(has_bin && process.is_background))
        .flat_map(|process| build_commands(&process.build, &process.command))
        .any(|command| is_build(&command))
}

/// Returns the command that starts a process after its build.
pub(super) fn run_command(command: &[String]) -> Vec<String> {
    match split_go_run(command) {
        Some(go_run) => go_run.run,
        None => command.to_vec(),
    }
}

/// Returns whether `command` is `go build`, which reads only sources and runs none of them.
pub(super) fn is_build(command: &[String]) -> bool {
    is_go_command(command, "build")
}

/// Splits `go run` into a build command and the command that runs its result.
fn split_go_run(command: &[String]) -> Option<GoRun> {
    if !is_go_command(command, "run") {
        return None;
    }
    let words = &command[2..];

    let mut flags_end = 0;
    while words.get(flags_end)?.starts_with('-') {
        let has_value = GO_VALUE_FLAGS.contains(&words[flags_end].as_str());
        flags_end += if has_value { 2 } else { 1 };
    }

    // The flags are followed by files, or else by one package.
    let file_count = words[flags_end..]
        .iter()
        .take_while(|word| word.ends_with(".go"))
        .count();
    let (build_args, run_args) = words.split_at(flags_end + file_count.max(1));

    let hash = blake3::hash(build_args.join(" ").as_bytes()).to_hex();
    let bin = format!("./.go-run-{}", &hash[..8]);
    let go_build = [
        "go",
        "build",
        "-buildvcs=false",
        "-ldflags=-s -w",
        "-o",
        &bin,
    ]
    .map(str::to_owned);
    Some(GoRun {
        build: [&go_build, build_args].concat(),
        run: [&[bin], run_args].concat(),
    })
}

/// Returns whether `command` starts with `go <subcommand>`.
fn is_go_command(command: &[String], subcommand: &str) -> bool {
    command.iter().take(2).eq(["go", subcommand])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn go_run_is_split_between_sources_and_arguments() {
        let split = |command: &str| {
            let words: Vec<String> = command.split(' ').map(str::to_owned).collect();
            split_go_run(&words)
        };

        for (command, sources, args) in [
            ("go run .", ".", ""),
            ("go run -tags x -race ./cmd -v", "-tags x -race ./cmd", "-v"),
            ("go run a.go b.go 7", "a.go b.go", "7"),
        ] {
            let go_run = split(command).unwrap();
            assert_eq!(go_run.build[6..].join(" "), sources);
            assert_eq!(go_run.run[1..].join(" "), args);
        }
        assert!(split("go run -tags").is_none());
        assert!(split("python3 main.py").is_none());
    }
}
