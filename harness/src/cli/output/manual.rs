//! `splitbrain completions` and `splitbrain man`.

use std::io::Write;

use clap::CommandFactory;
use clap_complete::Shell;
use results::Exit;

use super::help;
use crate::cli::CliError;
use crate::cli::args::Cli;

/// Prints the completion script for `shell` to stdout.
pub(crate) fn print_completions(shell: Shell) -> Result<Exit, CliError> {
    clap_complete::generate(
        shell,
        &mut Cli::command(),
        "splitbrain",
        &mut std::io::stdout(),
    );
    Ok(Exit::Valid)
}

/// Prints the man page of `splitbrain` to stdout, followed by a page for each subcommand.
pub(crate) fn print_man_pages() -> Result<Exit, CliError> {
    let mut stdout = std::io::stdout().lock();
    let mut root = help::build_command(help::Layout::Manual);
    root.build();
    let commands = root.get_subcommands().filter(|sub| !sub.is_hide_set());
    for command in std::iter::once(&root).chain(commands.filter(|sub| sub.get_name() != "help")) {
        clap_mangen::Man::new(command.clone()).render(&mut stdout)?;
        writeln!(stdout, ".SH EXAMPLES")?;
        for (purpose, line) in help::examples(command.get_name()) {
            writeln!(
                stdout,
                ".TP\n\\fB{}\\fR\n{purpose}",
                line.replace('-', "\\-")
            )?;
        }
    }
    Ok(Exit::Valid)
}
