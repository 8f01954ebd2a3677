//! The sequence of a failure as a Mermaid diagram.

use crate::document::SequenceRow;
use crate::quote::escape_and_truncate_middle;

/// Renders the messages of `rows`, with a background for the witness.
pub(super) fn sequence_diagram(rows: &[SequenceRow]) -> String {
    let mut participants = Vec::new();
    let mut arrows = String::new();
    for row in rows.iter().filter(|row| !row.dests.is_empty()) {
        let src = intern(&mut participants, &row.src);
        let arrow = if row.is_lost { "--x" } else { "->>" };
        let label = match row.outcome.as_str() {
            "" => escape_mermaid(&row.text),
            outcome => escape_mermaid(&format!("{} ⇒ {outcome}", row.text)),
        };

        let mut lines = String::new();
        for dest in &row.dests {
            let dest = intern(&mut participants, dest);
            lines += &format!("  p{src}{arrow}p{dest}: {label}\n");
        }
        if row.is_witness {
            lines = format!("  rect rgba(225, 70, 40, 0.15)\n{lines}  end\n");
        }
        arrows += &lines;
    }
    if participants.is_empty() {
        return String::new();
    }

    let mut declarations = String::new();
    for (index, name) in participants.iter().enumerate() {
        declarations += &format!("  participant p{index} as {}\n", escape_mermaid(name));
    }
    format!("\n```mermaid\nsequenceDiagram\n{declarations}{arrows}```\n")
}

/// Returns the index of `name` in `names`, after adding it if it is new.
fn intern<'a>(names: &mut Vec<&'a str>, name: &'a str) -> usize {
    if let Some(index) = names.iter().position(|known| *known == name) {
        return index;
    }
    names.push(name);
    names.len() - 1
}

/// Truncates a label. Characters other than ASCII letters, digits and spaces become numeric
/// entities.
fn escape_mermaid(text: &str) -> String {
    const MAX_CHARS: usize = 70;

    let mut label = String::new();
    for character in escape_and_truncate_middle(text, MAX_CHARS).chars() {
        if character.is_ascii_alphanumeric() || character == ' ' {
            label.push(character);
        } else {
            label += &format!("#{};", u32::from(character));
        }
    }
    label
}
