//! Searches runs by words, whatever their case and accents. `script/search.js` does the same.

use unicode_normalization::UnicodeNormalization;
use unicode_normalization::char::is_combining_mark;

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
    let letters = text.nfd().filter(|letter| !is_combining_mark(*letter));
    letters.flat_map(char::to_lowercase).collect()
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
    let folded = fold(query);
    let words = folded.split(|letter: char| letter.is_whitespace() || ",…✓✕?".contains(letter));
    serde_json::Value::from_iter(words.filter(|word| !word.is_empty())).to_string()
}
