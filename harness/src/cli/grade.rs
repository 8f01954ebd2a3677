//! `splitbrain grade`: a whole suite against one program, with points.

use std::path::Path;

use checker::Verdict;
use results::document::{GradeDocument, ItemResult};
use results::outcome::{Document, Outcome};
use results::run_dir::Hold;
use results::{Exit, RunDir};
use serde_json::json;
use workloads::Event;
use workloads::suite::Item;

use super::Failure;
use super::args::GradeArgs;
use super::interrupt::Interrupts;
use super::output::Output;
use super::progress::Progress;
use super::report_flags::ReportFlags;
use super::store::{RUNS, directory};
use super::suite::{self, Subject};
use super::test::{draw_seed, program};
use crate::grade::{GradeWatcher, exit_of, grade, telling_run, ungraded};
use crate::run::grade_command;

pub(super) fn run(args: &GradeArgs, output: &Output) -> Result<Exit, Failure> {
    let suite = suite::chosen(suite::load(&args.suite)?, &args.item)?;
    let seed = args.program.seed.unwrap_or_else(draw_seed);
    let subject = Subject {
        program: program(&args.program),
        dir: args.dir.clone(),
        seed,
        clock: args.program.time.clock(),
        verify: args.program.verify,
    };
    if let Some(all) = &args.all {
        return super::class::run(args, all, &suite, &subject, output);
    }
    let mut request = subject.request(suite.clone())?;
    suite::apply(&args.strictness, &mut request)?;
    request.replay = grade_command(
        request.program.as_ref(),
        request.programs.as_deref(),
        seed,
        &args.suite,
        &args.item,
        &args.strictness.to_flags(),
    );
    request.dir = match &args.program.out {
        Some(out) => out.clone(),
        None => directory(&format!("grade-{}", suite.name), seed)?,
    };
    let _hold = Hold::take(&request.dir)?;
    let (reports, so_far) = (
        &args.program.reports,
        ungraded(&suite, Verdict::Unknown, "", "not run"),
    );
    reports.write_early(&so_far)?;
    super::runtime()?.block_on(async {
        let mut interrupts = Interrupts::listen(args.program.limits.budget())?;
        let mut watcher = Watcher::new(output);
        watcher.early = Some((reports, so_far));
        let document = grade(&request, &mut watcher, &mut interrupts.stops).await;
        drop(watcher);
        // They are about the points.
        if let Some(notes) = suite.notes.as_ref().filter(|_| document.start.is_none()) {
            output.say(&format!("{}\n", notes.trim()));
        }
        if let Some(run) = telling_run(&document).filter(|_| args.program.out.is_none()) {
            RunDir::point_latest(Path::new(RUNS), Path::new(&run.run_dir));
        }
        let (table, exit) = (output.grade(&document, args.full), exit_of(&document));
        let outcome = Outcome {
            dir: request.dir,
            document: Document::Grade(document),
        };
        reports.conclude(&outcome, &table, args.program.format, output)?;
        Ok(interrupts.exit().unwrap_or(exit))
    })
}

/// Shows what is under way.
pub(super) struct Watcher<'a> {
    output: &'a Output,
    progress: Option<Progress>,
    /// Where results go as they come, and the grade so far.
    early: Option<(&'a ReportFlags, GradeDocument)>,
}

impl<'a> Watcher<'a> {
    pub(super) fn new(output: &'a Output) -> Self {
        Self {
            output,
            progress: None,
            early: None,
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

    fn ends(&mut self, result: &ItemResult) {
        if let Some((reports, so_far)) = &mut self.early {
            let items = so_far
                .items
                .iter()
                .map(|item| if item.id == result.id { result } else { item });
            *so_far =
                GradeDocument::new(&so_far.suite, &so_far.title, &[], items.cloned().collect());
            let event =
                json!({"name": result.id, "points": result.points, "verdict": result.verdict});
            // A write error is reported by the final write of the same file.
            let _ = reports
                .write_early(so_far)
                .and(reports.event("item", &event));
        }
        self.progress = None;
        if self.output.verbose {
            self.output
                .say(&format!("{}: {}", result.id, result.verdict.label()));
        }
    }
}
