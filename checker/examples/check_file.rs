//! Checks the history on stdin, with the model that its functions suggest.

#![expect(clippy::print_stdout, reason = "an example prints its result")]

use splitbrain_checker::{Budget, Guarantee, Settings, read};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut history = read(std::io::stdin())?;
    if history.has_key_tuples() {
        history.split_key_tuples()?;
    }

    let guarantee = Guarantee::detect(&history).ok_or("the model is ambiguous")?;
    let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT)?;
    println!("{report}");
    Ok(())
}
