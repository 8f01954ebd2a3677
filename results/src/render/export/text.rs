//! TAP, CSV and Markdown. Names and notes come from programs, so each format escapes them.

use checker::Verdict;
use serde_json::json;

use super::report::{Case, Report};
use crate::document::QuotedMessage;
use crate::quote::{shorten, visible};

/// Maximum number of failures whose evidence is shown in Markdown, and of messages in a diagram.
const MAX_SHOWN: usize = 10;
const MAX_ARROWS: usize = 24;

impl Report {
    /// In the Test Anything Protocol, version 13, which readers of version 14 take as well.
    #[must_use]
    pub fn to_tap(&self) -> String {
        let mut text = format!("TAP version 13\n1..{}\n", self.cases.len());
        for (number, case) in (1..).zip(&self.cases) {
            let name = visible(&case.name)
                .replace('\\', "\\\\")
                .replace('#', "\\#");
            let [note, replay] = [&case.note, &case.replay].map(|text| json!(visible(text)));
            text += &match case.verdict {
                Verdict::Valid => format!("ok {number} - {name}\n"),
                verdict => format!(
                    "not ok {number} - {name}\n  ---\n  verdict: {verdict}\n  message: {note}\n  replay: {replay}\n  ...\n"
                ),
            };
        }
        text
    }

    /// A row for each case; for a class, with a column for each item.
    #[must_use]
    pub fn to_csv(&self) -> Vec<u8> {
        let mut writer = csv::Writer::from_writer(Vec::new());
        let mut write = |first: [&str; 4], rest: Vec<String>| {
            let cells = first.into_iter().chain(rest.iter().map(String::as_str));
            // Spreadsheets would run a cell that begins like a formula.
            let cells =
                cells.map(
                    |cell| match cell.trim_start().starts_with(['=', '+', '-', '@']) {
                        true => format!("'{}", visible(cell)),
                        false => visible(cell).into_owned(),
                    },
                );
            // Writing to memory cannot fail.
            let _ = writer.write_record(cells);
        };
        let name = if self.parts.is_some() {
            "submission"
        } else {
            "name"
        };
        write(
            [name, "points", "max_points", "verdict"],
            [
                self.parts.clone().unwrap_or_default(),
                vec!["note".to_owned()],
            ]
            .concat(),
        );
        for case in &self.cases {
            let parts = case.parts.iter().map(u32::to_string);
            let rest = parts.chain([case.note.clone()]).collect();
            write(
                [
                    &case.name,
                    &case.points.to_string(),
                    &case.max_points.to_string(),
                    case.verdict.word(),
                ],
                rest,
            );
        }
        writer.into_inner().unwrap_or_default()
    }

    /// A table, and the first failures with a diagram of their messages, in at most this size.
    #[must_use]
    pub fn to_markdown(&self, most_bytes: usize) -> String {
        const CUT: &str = "\nOutput truncated.\n\n";
        let (name, summary) = (escaped(&self.name), escaped(&self.summary));
        let head = format!(
            "## {name}: {}\n\n{summary}\n\n| name | result | points | note |\n|---|---|--:|---|\n",
            self.verdict.label()
        );
        let rows = self.cases.iter().map(|case| {
            let Case {
                verdict,
                points,
                max_points,
                ..
            } = case;
            format!(
                "| {} | {} | {points} / {max_points} | {} |\n",
                escaped(&case.name),
                verdict.label(),
                escaped(&case.note)
            )
        });
        let failures = self
            .cases
            .iter()
            .filter(|case| !case.details.is_empty())
            .take(MAX_SHOWN);
        let mut text = String::new();
        for part in [head].into_iter().chain(rows).chain(failures.map(failure)) {
            if text.len() + part.len() + CUT.len() > most_bytes {
                return if text.is_empty() { text } else { text + CUT };
            }
            text += &part;
        }
        text + "\n"
    }
}

/// One line in which nothing is markup.
fn escaped(text: &str) -> String {
    let mut line = String::new();
    for c in shorten(text, 400).chars() {
        line.extend("\\`*_[]<>|~&#$@!".contains(c).then_some('\\'));
        line.push(c);
    }
    line
}

fn failure(case: &Case) -> String {
    // Nothing ends a block that is code by its indentation.
    let lines = case.details.lines().chain(["", &case.replay]);
    let code: String = lines
        .map(|line| format!("    {}\n", visible(line)))
        .collect();
    format!(
        "\n### {}\n\n{}{code}",
        escaped(&case.name),
        diagram(&case.witness)
    )
}

/// A sequence diagram in Mermaid, in which everything but letters is written by its number.
fn diagram(witness: &[QuotedMessage]) -> String {
    let plain = |text: &str| -> String {
        let letter = |c: char| {
            if c.is_ascii_alphanumeric() || c == ' ' {
                c.to_string()
            } else {
                format!("#{};", u32::from(c))
            }
        };
        shorten(text, 70).chars().map(letter).collect()
    };
    let (mut names, mut head, mut arrows) = (Vec::new(), String::new(), String::new());
    for message in &witness[witness.len().saturating_sub(MAX_ARROWS)..] {
        let [src, dest] = [&message.src, &message.dest].map(|name| {
            names
                .iter()
                .position(|known| *known == name)
                .unwrap_or_else(|| {
                    head += &format!("  participant p{} as {}\n", names.len(), plain(name));
                    names.push(name);
                    names.len() - 1
                })
        });
        let arrow = if message.steps.iter().any(|step| step.event == "drop") {
            "--x"
        } else {
            "->>"
        };
        arrows += &format!("  p{src}{arrow}p{dest}: {}\n", plain(&message.body));
    }
    match witness {
        [] => String::new(),
        _ => format!("```mermaid\nsequenceDiagram\n{head}{arrows}```\n\n"),
    }
}
