//! Converts the points of a suite to those of a gradebook's column.

use std::sync::LazyLock;

use regex::Regex;
use results::document::Points;

/// A number with a decimal point, whose thousands may be grouped by commas.
static NUMBER: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"^(?:[0-9]+|[1-9][0-9]{0,2}(?:,[0-9]{3})+)(?:\.[0-9]+)?$";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The maximum of a column, and the way in which it writes numbers.
#[derive(Debug, Clone, Copy)]
pub(super) struct Scale {
    /// `None` if the column takes the points as they are.
    maximum: Option<f64>,
    has_decimal_comma: bool,
}

impl Scale {
    /// Returns the scale of a column without a maximum, in a table with this `delimiter`.
    pub(super) fn unscaled(delimiter: u8) -> Self {
        Self {
            maximum: None,
            has_decimal_comma: delimiter == b';',
        }
    }

    /// Reads a maximum. Returns `None` unless it is a positive number with only one meaning.
    pub(super) fn parse(text: &str, delimiter: u8) -> Option<Self> {
        let swap_separators = |character| match character {
            ',' => '.',
            '.' => ',',
            other => other,
        };
        let swapped = String::from_iter(text.chars().map(swap_separators));
        let usual = Self::unscaled(delimiter).has_decimal_comma;

        let (maximum, has_decimal_comma) = match (read_number(text), read_number(&swapped)) {
            (Some(number), None) => (number, false),
            (None, Some(number)) => (number, true),
            (Some(first), Some(second)) if first == second => (first, usual),
            // As in `10.000`, which has decimals only if the delimiter of the table suggests so.
            (Some(first), Some(second)) if text.contains(',') == usual => {
                (first.min(second), usual)
            }
            _ => return None,
        };
        (maximum > 0.0).then_some(Self {
            maximum: Some(maximum),
            has_decimal_comma,
        })
    }

    /// Returns the column's maximum, if it differs from `max_points`.
    pub(super) fn other_maximum(self, max_points: u32) -> Option<String> {
        let maximum = self
            .maximum
            .filter(|maximum| *maximum != f64::from(max_points));
        maximum.map(|maximum| self.format_number(maximum))
    }

    /// Returns the cell for `points` out of `max_points`, with at most two decimals.
    pub(super) fn format(self, points: Points, max_points: u32) -> String {
        let mut number = f64::from(points);
        if let Some(maximum) = self.maximum {
            number *= maximum / f64::from(max_points.max(1));
        }
        self.format_number(number)
    }

    fn format_number(self, number: f64) -> String {
        let text = ((number * 100.0).round() / 100.0).to_string();
        if self.has_decimal_comma {
            text.replace('.', ",")
        } else {
            text
        }
    }
}

fn read_number(text: &str) -> Option<f64> {
    let number = text.replace(',', "").parse().ok();
    number.filter(|_| NUMBER.is_match(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maximum_is_read_or_refused() {
        for (maximum, delimiter, half) in [
            ("25", b',', Some("12.5")),
            ("25", b';', Some("12,5")),
            ("25,00", b',', Some("12,5")),
            ("1,001.00", b',', Some("500.5")),
            ("1.001,00", b';', Some("500,5")),
            ("25.000", b',', Some("12.5")),
            ("25,000", b',', None),
            ("25.000", b';', None),
            ("20 pts", b',', None),
            ("1e3", b',', None),
            ("0.00", b',', None),
            ("", b',', None),
        ] {
            let cell = Scale::parse(maximum, delimiter).map(|scale| scale.format(2.into(), 4));
            assert_eq!(cell.as_deref(), half, "{maximum}");
        }
    }
}
