//! Searches runs by words, whatever their case and accents. `script/search.js` does the same.

use deunicode::deunicode_with_tofu;

use super::IndexedRun;

/// The format in which lists show the time of a result.
pub(crate) const TIME_FORMAT: &str = "%F %T";

/// Formats milliseconds since the Unix epoch in the local time zone.
pub(crate) fn format_time(time_ms: i64, format: &str) -> String {
    let time = jiff::Timestamp::from_millisecond(time_ms).unwrap_or_default();
    time.to_zoned_datetime(jiff::tz::TimeZone::system())
        .strftime(format)
        .to_string()
}

fn fold(text: &str) -> String {
    deunicode_with_tofu(text, "").to_ascii_lowercase()
}

/// Returns the text in which a search looks: everything that the row of `run` shows, and its path.
pub(super) fn words_of(run: &IndexedRun) -> String {
    let IndexedRun {
        path,
        program,
        seed,
        anomalies,
        summary,
        ..
    } = run;
    let label = run.label();
    let status = run.status();
    let time = format_time(run.time_ms, TIME_FORMAT);
    fold(&format!(
        "{label} {seed} {status} {program} {time} {anomalies} {summary} {path}"
    ))
}

/// Returns the words of a query as a JSON array. A row adds commas and ellipses of its own.
pub(super) fn parse_query(query: &str) -> String {
    let parts = query.split(|letter: char| letter.is_whitespace() || ",…✓✕?".contains(letter));
    let mut words: Vec<String> = Vec::new();
    for word in parts.filter(|word| !word.is_empty()).map(fold) {
        match words.last_mut() {
            // Every row has that word, and most have any digit.
            Some(last) if last == "seed" => *last = format!("seed {word} "),
            _ => words.push(word),
        }
    }
    serde_json::Value::from(words).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_found_by_their_ascii_spelling() {
        assert_eq!(
            fold("Søren Łukasz O’Brien José"),
            "soren lukasz o'brien jose"
        );
    }
}
