//! Renders the reference of the run options.

use workloads::options::{DECLARATIONS, Declaration, argument_name};

use super::markdown::{GENERATED_NOTICE, inline_code, paragraph, table};

const INTRO: &str = "These options are the keys of `[options]` in a [workload](workload-files.md) \
    or [scenario](scenarios.md) file, of a [suite's item](suites.md#runs), and of a \
    [campaign's run](campaign-files.md). On the command line, `--option KEY=VALUE` sets any of \
    them. A workload or a scenario can have other defaults. A time is a \
    [duration](formats.md#durations).";

pub(super) fn render_page() -> String {
    let mut options = Vec::from_iter(DECLARATIONS);
    options.sort_by_key(|option| option.key);

    let header = ["Key", "Flag", "Default", "Range", "Description"];
    let rows = table(&header, options.into_iter().map(render_row));
    format!(
        "# Run options\n\n{GENERATED_NOTICE}\n{}\n{rows}",
        paragraph(INTRO)
    )
}

fn render_row(option: &Declaration) -> Vec<String> {
    let flag = option.flag.map(|_| inline_code(&argument_name(option.key)));
    let range = option.range().map(|range| {
        let [min, max] = [range.start(), range.end()].map(|&end| option.format_number(end));
        format!("{min} to {max}")
    });

    vec![
        inline_code(option.key),
        flag.unwrap_or_default(),
        option.default_text().unwrap_or_default(),
        range.unwrap_or_default(),
        option.description().replace("\n\n", " "),
    ]
}
