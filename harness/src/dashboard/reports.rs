//! Renders the report of one result, with links to the results that contain it.

use std::path::Path;

use axum::http::StatusCode;
use results::campaign::CampaignDir;
use results::outcome::{CLASS_FILE, CommandOutcome, GRADE_FILE, ResultDocument, STAFF_REPORT_FILE};
use results::render::{DashboardQuery, LinkBase, Navigation, notice_page, staff_grade_page};
use results::run_dir::{DirLock, REPORT_FILE, RunDirError};

use super::Page;
use crate::run::report::render_html;

/// Renders the page at the URL path `path`, which must lead to a report inside `root`.
pub(super) fn render(root: &Path, path: &str) -> Page {
    let not_found = || {
        let page = notice_page("No result found", "It may have been deleted.");
        (StatusCode::NOT_FOUND, page, Navigation::default())
    };
    let path = root.join(path);
    let is_staff = path.ends_with(STAFF_REPORT_FILE);
    let Some(dir) = path
        .parent()
        .filter(|_| is_staff || path.ends_with(REPORT_FILE))
    else {
        return not_found();
    };
    // The directory of a campaign's run may be missing, so fall back to the nearest ancestor.
    let existing = dir
        .ancestors()
        .find_map(|it| Some((it.canonicalize().ok()?, it)));
    let Some((real, existing)) = existing.filter(|(real, _)| real.starts_with(root)) else {
        return not_found();
    };
    let dir = real.join(dir.strip_prefix(existing).unwrap_or(Path::new("")));
    if dir.iter().any(|part| part == "..") {
        return not_found();
    }
    let mut navigation = Navigation {
        trail: trail(root, &dir),
        related: Vec::new(),
        is_live: DirLock::is_locked(&dir),
    };
    let rendered = CommandOutcome::open(&dir).and_then(|outcome| {
        navigation.related = related_pages(root, &outcome, is_staff);
        match &outcome.document {
            ResultDocument::Grade(grade) if is_staff => {
                Ok(staff_grade_page(grade, &LinkBase::default()))
            }
            _ => render_html(&outcome, &LinkBase::default()),
        }
    });
    let (status, page) = match rendered {
        Ok(page) => (StatusCode::OK, page),
        Err(RunDirError::NoResult { .. }) => match describe_recorded_run(root, &dir) {
            Some(page) => (StatusCode::OK, page),
            None => return not_found(),
        },
        Err(error) => {
            let page = notice_page("This result is damaged", &error.to_string());
            (StatusCode::UNPROCESSABLE_ENTITY, page)
        }
    };
    (status, page, navigation)
}

/// Returns the links to the campaign, class and grade that contain `dir`, outermost first.
fn trail(root: &Path, dir: &Path) -> Vec<(String, String)> {
    let link = |dir: &Path| {
        let relative = dir.strip_prefix(root).ok()?;
        let (label, file) = if dir.join(CLASS_FILE).is_file() {
            ("Class".to_owned(), REPORT_FILE)
        } else if dir.join(GRADE_FILE).is_file() {
            let is_submission = dir
                .ancestors()
                .nth(2)
                .is_some_and(|it| it.join(CLASS_FILE).is_file());
            let name = dir
                .file_name()
                .filter(|_| is_submission)
                .unwrap_or("Grade".as_ref());
            (name.display().to_string(), STAFF_REPORT_FILE)
        } else {
            (
                format!("Campaign {}", CampaignDir(dir).read_manifest().ok()?.name),
                REPORT_FILE,
            )
        };
        Some((label, LinkBase("/".into()).url(relative.join(file))))
    };
    let mut links: Vec<_> = dir.ancestors().skip(1).filter_map(link).collect();
    links.reverse();
    links
}

fn related_pages(root: &Path, outcome: &CommandOutcome, is_staff: bool) -> Vec<(String, String)> {
    let relative = outcome.dir.strip_prefix(root).unwrap_or(&outcome.dir);
    let relative = relative.to_string_lossy();
    let runs = (
        "All its runs".to_owned(),
        DashboardQuery::runs_url(relative.trim_end_matches('/')),
    );
    match &outcome.document {
        ResultDocument::Run(_) => Vec::new(),
        ResultDocument::Campaign(campaign, _) => {
            vec![
                runs,
                (
                    "History".to_owned(),
                    DashboardQuery::history_url(&campaign.name),
                ),
            ]
        }
        ResultDocument::Grade(grade) if grade.has_hidden_items() => match is_staff {
            true => vec![runs, ("Student view".to_owned(), REPORT_FILE.to_owned())],
            false => vec![("Staff view".to_owned(), STAFF_REPORT_FILE.to_owned())],
        },
        ResultDocument::Grade(_) | ResultDocument::Class(_) => vec![runs],
    }
}

/// Renders what a campaign recorded about the run in `dir`, whose own files are gone.
fn describe_recorded_run(root: &Path, dir: &Path) -> Option<String> {
    let campaign = dir.ancestors().nth(2).filter(|it| it.starts_with(root))?;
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
    Some(notice_page(&title, &text))
}
