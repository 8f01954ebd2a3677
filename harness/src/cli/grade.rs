//! `splitbrain grade`: a whole suite against one program, with points.

use std::path::{Path, PathBuf};

use results::run_dir::Hold;
use results::{Exit, RunDir, render};
use workloads::Event;
use workloads::random::Seed;
use workloads::suite::Item;

use super::Failure;
use super::args::{Format, GradeArgs};
use super::interrupt::Interrupts;
use super::output::{Output, write_file};
use super::progress::Progress;
use super::suite::{self, Subject};
use super::test::{RUNS, draw_seed, program};
use crate::grade::{GradeWatcher, exit_of, grade, telling_run};
use crate::run::grade_command;

pub(super) fn run(args: &GradeArgs, output: &Output) -> Result<Exit, Failure> {
    let suite = suite::chosen(suite::load(&args.suite)?, &args.item)?;
    let seed = args.program.seed.unwrap_or_else(draw_seed);
    let subject = Subject {
        program: program(&args.program)?,
        dir: args.dir.clone(),
        seed,
        clock: args.program.time.clock(),
        verify: args.program.verify,
    };
    let mut request = subject.request(suite.clone())?;
    let _hold = args.program.out.as_deref().map(Hold::take).transpose()?;
    request.replay = grade_command(
        request.program.as_ref(),
        request.programs.as_deref(),
        seed,
        &args.suite,
        &args.item,
    );
    request.dir = match &args.program.out {
        Some(out) => out.clone(),
        None => directory(&format!("grade-{}", suite.name), seed)?,
    };
    super::runtime()?.block_on(async {
        let mut interrupts = Interrupts::listen(args.program.limits.budget())?;
        let mut watcher = Watcher::new(output);
        let document = grade(&request, &mut watcher, &mut interrupts.stops).await;
        drop(watcher);
        // They are about the points.
        if let Some(notes) = suite.notes.as_ref().filter(|_| document.start.is_none()) {
            output.say(&format!("{}\n", notes.trim()));
        }
        if let Some(run) = telling_run(&document).filter(|_| args.program.out.is_none()) {
            RunDir::point_latest(Path::new(RUNS), Path::new(&run.run_dir));
        }
        match args.program.format {
            Format::Json => output.print(&render::to_json(&document)?)?,
            Format::Human => output.print(&output.grade(&document, args.full))?,
        }
        if let Some(file) = &args.program.junit {
            write_file(file, &render::grade_as_junit(&document)?)?;
        }
        Ok(interrupts.exit().unwrap_or_else(|| exit_of(&document)))
    })
}

/// A new directory below `runs/`.
pub(super) fn directory(name: &str, seed: Seed) -> Result<PathBuf, Failure> {
    #[expect(
        clippy::disallowed_methods,
        reason = "the date in the directory's name"
    )]
    let now = jiff::Zoned::now();
    let made = RunDir::create(Path::new(RUNS), name, &now, &seed.to_string());
    let made = made.map_err(|e| Failure::new(e.exit(), e.to_string()))?;
    Ok(made.path().to_owned())
}

/// Shows what is under way.
pub(super) struct Watcher<'a> {
    output: &'a Output,
    progress: Option<Progress>,
}

impl<'a> Watcher<'a> {
    pub(super) fn new(output: &'a Output) -> Self {
        Self {
            output,
            progress: None,
        }
    }
}

impl GradeWatcher for Watcher<'_> {
    fn begins(&mut self, item: &Item) {
        self.progress = Some(Progress::new(self.output, &item.id));
    }

    fn event(&mut self, event: &Event) {
        if let Some(progress) = &mut self.progress {
            progress.take(event);
        }
    }

    fn ends(&mut self, result: &results::document::ItemResult) {
        self.progress = None;
        if self.output.verbose {
            self.output
                .say(&format!("{}: {}", result.id, result.verdict));
        }
    }
}
