//! Tests that stored results last: later versions open them, and no command loses one.

mod formats;
