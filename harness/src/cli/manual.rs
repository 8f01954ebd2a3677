//! `splitbrain completions` and `splitbrain man`.

use std::io::Write;

use clap::CommandFactory;
use clap_complete::Shell;
use results::Exit;

use super::args::Cli;
use super::{Failure, help};

pub(super) fn completions(shell: Shell) -> Result<Exit, Failure> {
    clap_complete::generate(
        shell,
        &mut Cli::command(),
        "splitbrain",
        &mut std::io::stdout(),
    );
    Ok(Exit::Valid)
}

/// The manual: the program's page, then a page for each command.
pub(super) fn man() -> Result<Exit, Failure> {
    let mut stdout = std::io::stdout().lock();
    let mut root = help::command(help::Layout::Manual);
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
