//! Formats lists of nodes and links for fault descriptions.

/// Formats node indexes as ids, such as `n0 n3`.
pub(super) fn format_nodes(nodes: &[usize]) -> String {
    nodes
        .iter()
        .map(|i| format!("n{i}"))
        .collect::<Vec<_>>()
        .join(" ")
}

/// Formats directed links, such as `n0>n1 n2>n0`.
pub(super) fn format_links(links: &[(usize, usize)]) -> String {
    links
        .iter()
        .map(|(a, b)| format!("n{a}>n{b}"))
        .collect::<Vec<_>>()
        .join(" ")
}
