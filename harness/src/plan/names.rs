//! Formats lists of nodes and links for fault descriptions.

/// Formats node indexes as ids, such as `n0 n3`.
pub(super) fn format_nodes(nodes: &[usize], ids: &[String]) -> String {
    let names: Vec<&str> = nodes.iter().map(|node| ids[*node].as_str()).collect();
    names.join(" ")
}

/// Formats directed links, such as `n0>n1 n2>n0`.
pub(super) fn format_links(links: &[(usize, usize)], ids: &[String]) -> String {
    let names = links
        .iter()
        .map(|(a, b)| format!("{}>{}", ids[*a], ids[*b]));
    names.collect::<Vec<_>>().join(" ")
}

/// Returns the ids `n0`, `n1` and so on.
#[cfg(test)]
pub(super) fn default_ids(count: usize) -> Vec<String> {
    (0..count).map(|node| format!("n{node}")).collect()
}
