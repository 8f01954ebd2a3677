//! Tables that can be sorted and searched. On a narrow screen each row becomes a card, so that no
//! column is cut off.

use std::fmt::Display;

use maud::{Markup, PreEscaped, Render, html};

/// Renders the script that makes the tables above it sortable and searchable.
pub(super) fn table_script() -> Markup {
    const SCRIPT: &str = concat!(
        include_str!("script/search.js"),
        include_str!("script/tables.js")
    );
    html! { script { (PreEscaped(SCRIPT)) } }
}

/// The contents of one table cell.
pub(super) struct Cell {
    content: Markup,
    class: &'static str,
    sort_key: Option<String>,
}

impl Cell {
    /// Creates a cell for a name or another short text.
    pub(super) fn new(content: impl Render) -> Self {
        Self {
            content: content.render(),
            class: "",
            sort_key: None,
        }
    }

    /// Creates a cell that never wraps and sorts by `key`.
    pub(super) fn number(content: impl Render, key: impl Display) -> Self {
        Self {
            class: "number",
            sort_key: Some(key.to_string()),
            ..Self::new(content)
        }
    }

    /// Creates a cell that never wraps. All such cells are equal when they are sorted.
    pub(super) fn unbroken(content: impl Render) -> Self {
        Self::number(content, 0)
    }

    /// Creates a cell for sentences, which gets a line of its own on a narrow screen.
    pub(super) fn wide(content: impl Render) -> Self {
        Self::with_class("wide", content)
    }

    /// Creates a cell with a class of `page.css`. The title of its column gets the class too.
    pub(super) fn with_class(class: &'static str, content: impl Render) -> Self {
        Self {
            class,
            ..Self::new(content)
        }
    }
}

/// The controls of a table.
#[derive(Clone, Copy)]
pub(super) enum Controls<'a> {
    None,
    /// Sorting in the browser.
    Sort,
    /// Sorting and a search box in the browser.
    SortAndSearch,
    /// Sorting on the server, with one link for each column.
    Links(&'a [SortLink]),
}

/// A column title that sorts the table on the server.
pub(super) struct SortLink {
    pub(super) url: String,
    /// The current order of the column, as a value of `aria-sort`.
    pub(super) order: &'static str,
}

impl Controls<'_> {
    fn sorts_in_browser(self) -> bool {
        matches!(self, Self::Sort | Self::SortAndSearch)
    }
}

/// Renders a table, or nothing if there are no rows. The first cell of a row is its header.
pub(super) fn table(
    label: &str,
    head: &[&str],
    controls: Controls<'_>,
    rows: &[Vec<Cell>],
) -> Markup {
    if rows.is_empty() {
        return html! {};
    }

    html! {
        @if matches!(controls, Controls::SortAndSearch) {
            input.search type="search" placeholder="Search" aria-label={ "Search " (label) };
        }
        table.cards.sortable[controls.sorts_in_browser()] aria-label=(label) {
            thead {
                tr {
                    @for (column, (name, cell)) in head.iter().zip(&rows[0]).enumerate() {
                        (column_title(column, name, cell.class, controls))
                    }
                }
            }
            tbody {
                @for row in rows { (table_row(row, head)) }
            }
        }
    }
}

/// Renders the title of a column, with the control that sorts by it.
fn column_title(column: usize, name: &str, class: &str, controls: Controls<'_>) -> Markup {
    let link = match controls {
        Controls::Links(links) => links.get(column),
        _ => None,
    };
    html! {
        th scope="col" class=(class) aria-sort=[link.map(|link| link.order)] {
            @if let Some(link) = link {
                a href=(link.url) { (name) }
            } @else if controls.sorts_in_browser() {
                button { (name) }
            } @else {
                span { (name) }
            }
        }
    }
}

/// Renders a row. The column titles in `head` label its cells on a narrow screen.
fn table_row(cells: &[Cell], head: &[&str]) -> Markup {
    html! {
        tr {
            @for (column, (cell, name)) in cells.iter().zip(head).enumerate() {
                @if column == 0 {
                    th scope="row" class=(cell.class) data-sort=[&cell.sort_key] {
                        (cell.content)
                    }
                } @else {
                    td class=(cell.class) data-label=(name) data-sort=[&cell.sort_key] {
                        (cell.content)
                    }
                }
            }
        }
    }
}

/// Renders a sortable table below a heading, or nothing if there are no rows. A long table can also
/// be searched.
pub(super) fn titled_table(title: &str, head: &[&str], rows: &[Vec<Cell>]) -> Markup {
    const MAX_ROWS_WITHOUT_SEARCH: usize = 15;

    let controls = match rows.len() {
        0 => return html! {},
        1 => Controls::None,
        2..=MAX_ROWS_WITHOUT_SEARCH => Controls::Sort,
        _ => Controls::SortAndSearch,
    };
    html! { h2 { (title) } (table(title, head, controls, rows)) }
}
