//! Propagates the panics of Tokio tasks, which the runtime would only print.

use tokio::task::JoinError;

/// Returns the output of a finished task, or `None` if it was cancelled.
///
/// # Panics
///
/// Resumes the panic of the task. A run that continued without the task would blame the program for
/// the messages that are then lost.
pub(crate) fn task_output<T>(result: Result<T, JoinError>) -> Option<T> {
    match result {
        Ok(output) => Some(output),
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        Err(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    #[should_panic(expected = "broken pipe reader")]
    async fn panic_is_resumed() {
        task_output(tokio::spawn(async { panic!("broken pipe reader") }).await);
    }

    #[tokio::test]
    async fn cancelled_task_has_no_output() {
        let task = tokio::spawn(std::future::pending::<()>());
        task.abort();
        assert_eq!(task_output(task.await), None);
    }
}
