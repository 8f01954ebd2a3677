//! The macro that turns one declaration of each option into its field, default, range and flag.

use std::ops::RangeInclusive;

use super::RunOptions;

/// The form of an option's own flag, which is named after its key. A text names the flag's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Flag {
    /// It takes one value.
    Value(&'static str),
    /// It takes a comma-separated list, and adds to that list if it is repeated.
    List(&'static str),
    /// It takes a value, which may be left out.
    Optional {
        /// The name of the value.
        name: &'static str,
        /// The value of the flag alone.
        implied: &'static str,
    },
    /// It takes no value, and turns the option on.
    Switch,
}

/// The facts about one option that its type does not have.
#[derive(Debug)]
pub struct Declaration {
    /// The option's key in files, and in `--option`.
    pub key: &'static str,
    /// The lines of its doc comment.
    pub(super) doc_lines: &'static [&'static str],
    /// Its own flag, if it has one.
    pub flag: Option<Flag>,
    pub(super) limits: Option<Limits>,
}

/// The valid values of a numeric option.
#[derive(Debug)]
pub(super) struct Limits {
    pub(super) range: RangeInclusive<f64>,
    /// Returns the option's value, unless it is unset.
    pub(super) value: fn(&RunOptions) -> Option<f64>,
}

impl Declaration {
    /// Returns the description, whose first paragraph is a summary.
    #[must_use]
    pub fn description(&self) -> String {
        let lines = Vec::from_iter(self.doc_lines.iter().map(|line| line.trim()));
        let paragraphs = lines.split(|line| line.is_empty());
        Vec::from_iter(paragraphs.map(|lines| lines.join(" "))).join("\n\n")
    }

    /// Returns the valid values of a numeric option.
    #[must_use]
    pub fn range(&self) -> Option<&RangeInclusive<f64>> {
        Some(&self.limits.as_ref()?.range)
    }
}

/// The type of an option that has a range.
pub(super) trait Numeric: Copy {
    fn to_number(self) -> Option<f64>;
}

impl Numeric for f64 {
    fn to_number(self) -> Option<f64> {
        Some(self)
    }
}

impl Numeric for u32 {
    fn to_number(self) -> Option<f64> {
        Some(self.into())
    }
}

impl Numeric for u64 {
    fn to_number(self) -> Option<f64> {
        Some(self as f64)
    }
}

impl Numeric for usize {
    fn to_number(self) -> Option<f64> {
        Some(self as f64)
    }
}

impl<T: Numeric> Numeric for Option<T> {
    fn to_number(self) -> Option<f64> {
        self?.to_number()
    }
}

/// Expands to `Some` of its argument, or to `None` without one.
macro_rules! optional {
    () => {
        None
    };
    ($value:expr) => {
        Some($value)
    };
}

/// Defines `RunOptions`, its `Default` and `DECLARATIONS`. Each option has this form, in which the
/// attributes of serde, the range and the flag are optional:
///
/// ```text
/// /// The description for the schemas, the help and the reference.
/// #[serde(...)]
/// key: Type = default, range(min, max), flag(Flag::Value("NAME"));
/// ```
macro_rules! run_options {
    ($(
        $(#[doc = $doc:literal])+
        $(#[serde $serde:tt])*
        $key:ident: $type:ty = $default:expr
        $(, range($min:expr, $max:expr))?
        $(, flag($flag:expr))?;
    )*) => {
        /// The options of one run. Options that also exist in Maelstrom have the same names,
        /// meanings and defaults.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(default, deny_unknown_fields)]
        pub struct RunOptions {
            /// The workload to run. See `splitbrain list workloads`.
            pub workload: String,
            /// The contents of a scenario or workload file. A run directory stores it next to the
            /// plan.
            #[serde(skip_serializing_if = "Option::is_none")]
            #[schemars(skip)]
            pub workload_text: Option<SourceText>,
            $(
                $(#[doc = $doc])+
                $(#[serde $serde])*
                $(#[schemars(range(min = $min, max = $max))])?
                pub $key: $type,
            )*
        }

        impl Default for RunOptions {
            fn default() -> Self {
                Self {
                    workload: String::new(),
                    workload_text: None,
                    $($key: $default,)*
                }
            }
        }

        /// All options but the workload.
        pub const DECLARATIONS: &[Declaration] = &[$(
            Declaration {
                key: stringify!($key),
                doc_lines: &[$($doc),+],
                flag: optional!($($flag)?),
                limits: optional!($(Limits {
                    range: $min as f64..=$max as f64,
                    value: |options| options.$key.to_number(),
                })?),
            },
        )*];
    };
}

pub(super) use {optional, run_options};
