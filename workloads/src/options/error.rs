//! The errors for names and option values that a user has mistyped.

/// A name that is not among the known ones. The message suggests similar names, or lists them all.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{}", unknown_name_message(noun, name, known.iter().map(String::as_str)))]
pub struct UnknownNameError {
    /// The kind of name, such as `workload`.
    noun: String,
    name: String,
    known: Vec<String>,
}

impl UnknownNameError {
    pub(crate) fn new<'a>(
        noun: &str,
        name: &str,
        known: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        Self {
            noun: noun.to_owned(),
            name: name.to_owned(),
            known: known.into_iter().map(str::to_owned).collect(),
        }
    }

    /// Returns whether a known name is similar, in which case the message ends with a question.
    pub(crate) fn has_suggestion(&self) -> bool {
        let known: Vec<&str> = self.known.iter().map(String::as_str).collect();
        !similar_names(&self.name, &known).is_empty()
    }
}

/// A text that is not a valid value of a numeric option.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ParseOptionError {
    /// The text is not a number of clients.
    #[error(
        "invalid number of clients `{0}`: expected a positive integer such as 10, or 2n for two \
         per node"
    )]
    Concurrency(String),
    /// The text is not a fraction of operations.
    #[error("invalid availability `{0}`: expected `total` or a number from 0 to 1")]
    Availability(String),
    /// The text is not a date.
    #[error(
        "invalid date `{0}`: expected `today`, or a date in the years 2000 to 2199, such as \
         \"2030-06-01\" or \"2030-06-01T12:00:00Z\""
    )]
    Date(String),
}

/// An invalid argument of `--option`, or of an option's own flag.
#[derive(Debug, thiserror::Error)]
pub enum AssignError {
    /// The argument has no `=`.
    #[error("expected KEY=VALUE, such as nemesis_delay=200ms")]
    MissingValue,
    /// No option has the key.
    #[error(transparent)]
    UnknownKey(#[from] UnknownNameError),
    /// The option takes a number.
    #[error("expected a number")]
    NotANumber,
    /// The option takes an integer.
    #[error("expected an integer that is not negative")]
    NotAnInteger,
    /// The value does not have the type of the option.
    #[error(transparent)]
    InvalidValue(#[from] serde_json::Error),
}

/// Formats an error message for an unknown name. Suggests similar names from `known`, or lists them
/// all if none is similar.
#[must_use]
pub fn unknown_name_message<'a>(
    noun: &str,
    text: &str,
    known: impl Iterator<Item = &'a str>,
) -> String {
    let mut names = Vec::new();
    for name in known {
        names.push(name);
    }
    format_unknown_name(noun, text, &names)
}

/// The part of [`unknown_name_message`] that is not compiled again for each type of iterator.
fn format_unknown_name(noun: &str, text: &str, known: &[&str]) -> String {
    let similar = similar_names(text, known);
    let hint = if similar.is_empty() {
        format!("expected one of {}", known.join(", "))
    } else {
        format!("did you mean {}?", similar.join(" or "))
    };
    format!("unknown {noun} `{text}`: {hint}")
}

/// Returns up to three names from `known` that resemble `text`, ordered by decreasing Jaro-Winkler
/// similarity.
#[must_use]
pub fn similar_names<'a>(text: &str, known: &[&'a str]) -> Vec<&'a str> {
    const MIN_SIMILARITY: f64 = 0.75;
    const MAX_NAMES: usize = 3;

    let mut ranking: Vec<(f64, &str)> = Vec::new();
    for &name in known {
        let similarity = strsim::jaro_winkler(text, name);
        if similarity > MIN_SIMILARITY {
            let rank = ranking.partition_point(|&(other, _)| other >= similarity);
            ranking.insert(rank, (similarity, name));
            ranking.truncate(MAX_NAMES);
        }
    }
    ranking.iter().map(|&(_, name)| name).collect()
}
