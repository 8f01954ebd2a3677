//! Builds the program of a `go run` command in advance. Otherwise the compiler would run under the
//! tracer at every start.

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

/// Returns the commands that build a process with these `build` and `command` keys.
pub(super) fn build_commands(build: &[String], command: &[String]) -> Vec<Vec<String>> {
    let mut steps = vec![build.to_vec()];
    if let Some((build, _)) = split_go_run(command) {
        // A build that discards its output only serves to report compile errors.
        steps.retain(|step| !is_build(step) || step.iter().all(|arg| arg != "/dev/null"));
        steps.push(build);
    }
    steps.retain(|step| !step.is_empty());
    steps
}

/// Returns the command that starts a process after its build.
pub(super) fn run_command(command: &[String]) -> Vec<String> {
    split_go_run(command).map_or_else(|| command.to_vec(), |(_, run)| run)
}

/// Returns whether `command` is `go build`, which reads only sources and runs none of them.
pub(super) fn is_build(command: &[String]) -> bool {
    is_go_command(command, "build")
}

/// Splits `go run` into a build command and the command that runs its result.
fn split_go_run(command: &[String]) -> Option<(Vec<String>, Vec<String>)> {
    let words = command.get(2..).filter(|_| is_go_command(command, "run"))?;
    let mut end = 0;
    while words.get(end)?.starts_with('-') {
        end += 1 + usize::from(GO_VALUE_FLAGS.contains(&words[end].as_str()));
    }
    end += words[end..]
        .iter()
        .take_while(|word| word.ends_with(".go"))
        .count()
        .max(1);
    let (sources, args) = words.split_at(end);
    let bin = format!(
        "./.go-run-{}",
        &blake3::hash(sources.join(" ").as_bytes()).to_hex()[..8]
    );
    let build = [
        "go",
        "build",
        "-buildvcs=false",
        "-ldflags=-s -w",
        "-o",
        &bin,
    ]
    .map(str::to_owned);
    Some(([&build, sources].concat(), [&[bin], args].concat()))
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
            split_go_run(&words).map(|(build, run)| (build[6..].join(" "), run[1..].join(" ")))
        };
        let parts = |sources: &str, args: &str| Some((sources.to_owned(), args.to_owned()));
        assert_eq!(split("go run ."), parts(".", ""));
        assert_eq!(
            split("go run -tags x -race ./cmd -v"),
            parts("-tags x -race ./cmd", "-v")
        );
        assert_eq!(split("go run a.go b.go 7"), parts("a.go b.go", "7"));
        assert_eq!(split("go run -tags"), None);
        assert_eq!(split("python3 main.py"), None);
    }
}
