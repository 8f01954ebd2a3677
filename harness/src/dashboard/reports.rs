//! Renders the report of one result, with links to the results that contain it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use axum::http::StatusCode;
use results::campaign::CampaignDir;
use results::document::Submission;
use results::outcome::{
    CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument, STAFF_REPORT_FILE, enter_progress,
};
use results::render::{
    DashboardQuery, HtmlPage, LinkBase, Navigation, comparison_page, running_campaign_page,
    running_class_page, staff_grade_page,
};
use results::run_dir::{DirLock, REPORT_FILE, RunDirError};

use super::live_index::LiveIndex;
use super::{Page, link};
use crate::program::Settings;
use crate::run::report::{own_command, report_page};

/// Renders the page at the URL path `path`, which must lead to a report inside the store.
pub(super) fn render(
    live: &Arc<LiveIndex>,
    path: &str,
    query: &DashboardQuery,
    settings: &Settings,
) -> Page {
    let root = &live.root;
    let file = root.join(path);
    let is_staff = file.ends_with(STAFF_REPORT_FILE);
    if !is_staff && !file.ends_with(REPORT_FILE) {
        return not_found();
    }
    let Some(dir) = resolve_parent(root, &file) else {
        return not_found();
    };

    let mut navigation = Navigation {
        trail: trail(root, &dir),
        related: Vec::new(),
        is_live: DirLock::is_locked(&dir),
    };
    let report = match CommandOutcome::open(&dir) {
        Ok(outcome) if !query.before.is_empty() => {
            let Some(before) = resolve_parent(root, &root.join(&query.before).join(REPORT_FILE))
            else {
                return not_found();
            };
            navigation.related = vec![link("Back to the result", &LinkBase::default().url(path))];
            let to_root = PathBuf::from_iter(Path::new(path).iter().skip(1).map(|_| ".."));
            let before_url = LinkBase::new(to_root).url(Path::new(&query.before).join(REPORT_FILE));
            let urls = [before_url.as_str(), REPORT_FILE];
            CommandOutcome::open(&before).map(|before| comparison_page(&before, &outcome, urls))
        }
        Ok(outcome) if navigation.is_live => {
            navigation.related = related_pages(root, &outcome, is_staff);
            render_running(outcome, is_staff, settings)
        }
        Ok(outcome) => {
            navigation.related = related_pages(root, &outcome, is_staff);
            navigation
                .related
                .extend(link_to_comparison(live, &dir, path));
            render_outcome(outcome, is_staff, settings)
        }
        Err(RunDirError::NoResult { .. }) if navigation.is_live => Ok(HtmlPage::running()),
        Err(error) => Err(error),
    };

    let (status, html) = match report {
        Ok(html) => (StatusCode::OK, html),
        Err(RunDirError::NoResult { .. }) => match describe_recorded_run(root, &dir) {
            Some(html) => (StatusCode::OK, html),
            None => return not_found(),
        },
        Err(error) => {
            let html = HtmlPage::notice("This result is damaged", &error.to_string());
            (StatusCode::UNPROCESSABLE_ENTITY, html)
        }
    };
    Page {
        status,
        html,
        navigation,
    }
}

/// Returns the page for a path that leads to no result inside the store.
fn not_found() -> Page {
    Page::notice(
        StatusCode::NOT_FOUND,
        "No result found",
        "It may have been deleted.",
    )
}

/// Returns the directory of `file` with its links resolved, or `None` if it may be outside `root`.
fn resolve_parent(root: &Path, file: &Path) -> Option<PathBuf> {
    let dir = file.parent()?;
    // The directory of a campaign's run may be missing, so fall back to the nearest ancestor.
    for ancestor in dir.ancestors() {
        let Ok(real_ancestor) = ancestor.canonicalize() else {
            continue;
        };
        if !real_ancestor.starts_with(root) {
            return None;
        }

        let missing_part = dir.strip_prefix(ancestor).unwrap_or(Path::new(""));
        let real_dir = real_ancestor.join(missing_part);
        if real_dir.iter().any(|part| part == "..") {
            return None;
        }
        return Some(real_dir);
    }
    None
}

/// Renders the report of a result as it is on disk. Only a grade has a separate page for the staff.
fn render_outcome(
    mut outcome: CommandOutcome,
    is_staff: bool,
    settings: &Settings,
) -> Result<HtmlPage, RunDirError> {
    own_command::restore(&mut outcome, settings);
    outcome.add_sequences();
    let base = LinkBase::default();
    match &outcome.document {
        ResultDocument::Grade(grade) if is_staff && grade.has_staff_page() => {
            Ok(staff_grade_page(grade, &base))
        }
        _ => report_page(&outcome, &base, settings),
    }
}

/// Renders the page of a result that a command is writing.
fn render_running(
    outcome: CommandOutcome,
    is_staff: bool,
    settings: &Settings,
) -> Result<HtmlPage, RunDirError> {
    let base = LinkBase::default();
    match &outcome.document {
        ResultDocument::Class(class) => {
            let mut class = class.clone();
            enter_progress(&outcome.dir, &mut class);
            Ok(running_class_page(&class, &base))
        }
        ResultDocument::Campaign(campaign, records) => {
            Ok(running_campaign_page(campaign, records, &base))
        }
        // This is the grade that the command will replace.
        ResultDocument::Grade(_) => Ok(HtmlPage::running()),
        ResultDocument::Run(_) => render_outcome(outcome, is_staff, settings),
    }
}

/// Returns the link that compares the result in `dir`, whose page is at `path`, with the previous
/// one of its kind.
fn link_to_comparison(live: &Arc<LiveIndex>, dir: &Path, path: &str) -> Option<(String, String)> {
    let relative = dir.strip_prefix(&live.root).ok()?.to_str()?;
    live.refresh();
    let previous = live.index.previous(relative.trim_end_matches('/')).ok()??;
    let url = LinkBase::default().url(path) + &DashboardQuery::comparison_url(&previous);
    Some(link("Compare with the previous", &url))
}

/// Returns the links to the campaign, class and grade that contain `dir`, outermost first.
fn trail(root: &Path, dir: &Path) -> Vec<(String, String)> {
    let mut links: Vec<_> = dir
        .ancestors()
        .skip(1)
        .filter_map(|ancestor| link_to_batch(root, ancestor))
        .collect();
    links.reverse();
    links
}

/// Returns the link to `dir` if it is a class, a grade or a campaign inside `root`.
fn link_to_batch(root: &Path, dir: &Path) -> Option<(String, String)> {
    let relative = dir.strip_prefix(root).ok()?;
    let url = |file: &str| LinkBase::new(relative).url(file);

    if dir.join(CLASS_FILE).is_file() {
        return Some(link("Class", &url(REPORT_FILE)));
    }

    if dir.join(GRADE_FILE).is_file() {
        let is_submission = dir
            .ancestors()
            .nth(2)
            .is_some_and(|grandparent| grandparent.join(CLASS_FILE).is_file());
        let label = match dir.file_name() {
            Some(name) if is_submission => Submission::name_of_dir(&name.to_string_lossy()),
            _ => "Grade".to_owned(),
        };
        let has_staff_page = dir.join(STAFF_REPORT_FILE).is_file();
        let page = if has_staff_page {
            STAFF_REPORT_FILE
        } else {
            REPORT_FILE
        };
        return Some(link(&label, &url(page)));
    }

    let manifest = CampaignDir(dir).read_manifest().ok()?;
    let label = format!("Campaign {}", manifest.name);
    Some(link(&label, &url(REPORT_FILE)))
}

fn related_pages(root: &Path, outcome: &CommandOutcome, is_staff: bool) -> Vec<(String, String)> {
    let relative = outcome.dir.strip_prefix(root).unwrap_or(&outcome.dir);
    let runs_url = DashboardQuery::runs_url(relative.to_string_lossy().trim_end_matches('/'));
    let runs = link("All its runs", &runs_url);

    match &outcome.document {
        ResultDocument::Run(_) => Vec::new(),
        ResultDocument::Campaign(campaign, _) => {
            let history_url = DashboardQuery::history_url(&campaign.name);
            vec![runs, link("History", &history_url)]
        }
        ResultDocument::Grade(grade) if grade.has_staff_page() => {
            let links = LinkBase::new(relative);
            if is_staff {
                vec![runs, link("Student view", &links.url(REPORT_FILE))]
            } else {
                vec![link("Staff view", &links.url(STAFF_REPORT_FILE))]
            }
        }
        ResultDocument::Grade(_) | ResultDocument::Class(_) => vec![runs],
    }
}

/// Renders what a campaign recorded about the run in `dir`, whose own files are gone.
fn describe_recorded_run(root: &Path, dir: &Path) -> Option<HtmlPage> {
    let campaign = dir.ancestors().nth(2)?;
    if !campaign.starts_with(root) {
        return None;
    }
    let records = CampaignDir(campaign).read().ok()?;
    let (cell, run) = records
        .non_control_runs()
        .find(|(_, run)| dir.ends_with(&run.id))?;

    let seed = results::seed::display(&run.seed);
    let title = format!(
        "{}: {}, {}, seed {seed}",
        run.verdict.label(),
        cell.program,
        cell.label()
    );
    let text = format!("{} The files of this run were not kept.", run.summary);
    Some(HtmlPage::notice(&title, &text))
}
