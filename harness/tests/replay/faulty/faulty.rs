//! A node that has the fault in its argument when it gets its first message.

fn main() {
    let (lock, line) = (std::sync::Mutex::new(()), std::io::stdin().lines().next());
    let _guard = lock.lock();
    match std::env::args().nth(1).as_deref() {
        Some("crash") => std::process::abort(), // crash
        Some("deadlock") => drop(lock.lock()),  // deadlock
        _ => while std::hint::black_box(&line).is_some() {}, // loop
    }
}
