//! The connection to a model's program, and the ways in which that program can fail.

use std::error::Error;
use std::fmt;

use serde::de::DeserializeOwned;

use crate::formatting::truncate;

/// The length at which a request, response or state is cut off in a message.
pub(super) const MAX_QUOTED_CHARS: usize = 200;

/// The failure of a [`ModelChannel`]. Its message is phrased to follow "the model".
pub type ChannelError = Box<dyn Error + Send + Sync>;

/// The connection to a model's program. This crate starts no processes, so the caller provides it.
pub trait ModelChannel: Send {
    /// Sends one line and returns the response line, both without a newline.
    ///
    /// # Errors
    ///
    /// Fails if the program exits or does not respond.
    fn request(&mut self, line: &str) -> Result<String, ChannelError>;

    /// Announces the line of a future request. Announced lines are requested next, in the same
    /// order, so they can be sent at once.
    fn announce(&mut self, _line: &str) {}
}

/// The failure of a model's program. It is displayed as complete sentences.
#[derive(Debug)]
#[non_exhaustive]
pub enum ModelError {
    /// The channel returned no response.
    Channel {
        /// The line that was sent.
        request: String,
        /// The error of the channel.
        cause: ChannelError,
    },
    /// The response is not a JSON object with the required fields.
    MalformedResponse {
        /// The line that was sent.
        request: String,
        /// The line that was received.
        response: String,
        /// An example of a valid response.
        expected: &'static str,
    },
    /// A function that the model lists as read-only changed the state.
    NotReadOnly {
        /// The line that was sent.
        request: String,
        /// The name of the function.
        function: String,
    },
}

impl fmt::Display for ModelError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let quote = |line: &str| truncate(line.trim(), MAX_QUOTED_CHARS);
        match self {
            Self::Channel { request, cause } => {
                write!(
                    f,
                    "The model {cause}. The request was `{}`.",
                    quote(request)
                )
            }
            Self::MalformedResponse {
                request,
                response,
                expected,
            } => write!(
                f,
                "The model responded with `{}`, expected a line such as {expected}. The request \
                 was `{}`.",
                quote(response),
                quote(request)
            ),
            Self::NotReadOnly { request, function } => write!(
                f,
                "The model lists `{function}` as read-only, but changed the state for `{}`.",
                quote(request)
            ),
        }
    }
}

impl Error for ModelError {}

/// Sends a request and parses the response. `expected` is an example of a valid one.
pub(super) fn exchange<T: DeserializeOwned>(
    channel: &mut dyn ModelChannel,
    request: &str,
    expected: &'static str,
) -> Result<T, ModelError> {
    let response = channel
        .request(request)
        .map_err(|cause| ModelError::Channel {
            request: request.to_owned(),
            cause,
        })?;

    // Serde would also accept an array for a struct.
    let is_object = response.trim_start().starts_with('{');
    match serde_json::from_str(&response) {
        Ok(parsed) if is_object => Ok(parsed),
        _ => Err(ModelError::MalformedResponse {
            request: request.to_owned(),
            response,
            expected,
        }),
    }
}
